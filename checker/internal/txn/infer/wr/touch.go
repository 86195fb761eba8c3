package wr

import (
	"fmt"
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/txn/infer"
	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
	"github.com/capstan-dev/capstan/checker/isolation"
)

// version is one value that a register had.
type version struct {
	value txnlog.Value
	// writer is a transaction that wrote the version and did not fail. `failed`
	// is one that wrote the version and failed. Both may be None.
	writer, failed int32
	mop            int32 // the first write by writer, or by failed if writer is None
	inner          bool  // its writer overwrote it in the same transaction
}

// touch describes how a transaction used one key: the version that it read
// before it wrote the key, and the last version that it wrote. Other
// transactions do not see more than this.
type touch struct {
	txn, key          int32
	read, write       int32 // slots, or None
	readMop, writeMop int32
}

// lastUse describes the last micro-operation on a key.
type lastUse struct {
	touch int32 // its position, or None
	slot  int32 // the slot that the next read of the same transaction must return, or None
	mop   int32
}

// firstVersion returns the first version of the key that the transaction read
// or wrote. lastVersion returns the last such version.
func (t *touch) firstVersion() int32 {
	if t.read != infer.None {
		return t.read
	}
	return t.write
}

func (t *touch) lastVersion() int32 {
	if t.write != infer.None {
		return t.write
	}
	return t.read
}

// innerRead is a read that contradicts an earlier operation of its own
// transaction.
type innerRead struct {
	touch, expected, expectedMop, slot, mop int32
}

// logIndex holds all versions, and how each transaction used each key.
type logIndex struct {
	log      *txnlog.Log
	index    *index
	versions []version // by slot
	touches  []touch   // by transaction, in the order of the log
	begin    []int32   // by transaction: the position of its first touch; the last entry is len(touches)
	inner    []innerRead
	found    infer.Finds
}

// indexLog finds all versions, and how each transaction used each key.
func indexLog(l *txnlog.Log) (*logIndex, error) {
	t := &logIndex{log: l, index: newIndex(l), begin: make([]int32, len(l.Txns)+1)}
	t.versions = make([]version, t.index.slots)
	for i := range t.versions {
		t.versions[i] = version{writer: infer.None, failed: infer.None, mop: infer.None}
	}
	for _, k := range t.index.keys {
		t.versions[k.base].value = txnlog.Nil
	}
	t.touches = make([]touch, 0, len(l.Mops))
	latest := slices.Repeat([]lastUse{{touch: infer.None}}, len(l.Keys))
	for i := range l.Txns {
		t.begin[i] = int32(len(t.touches))
		x := &l.Txns[i]
		for n := x.First; n < x.Last; n++ {
			m := &l.Mops[n]
			if m.Fun == txnlog.Blind {
				continue
			}
			if m.Fun != txnlog.Write && m.Fun != txnlog.Read {
				return nil, fmt.Errorf("infer from registers: %s has a micro-operation that is neither r nor w of a value", l.Name(int32(i)))
			}
			slot := t.versionSlot(m)
			if x.Outcome == txnlog.Fail {
				t.addFailedWrite(int32(i), n, slot)
				continue
			}
			last := &latest[m.Key]
			if last.touch < t.begin[i] {
				last.touch, last.slot = int32(len(t.touches)), infer.None
				t.touches = append(t.touches, touch{txn: int32(i), key: m.Key, read: infer.None, write: infer.None, readMop: infer.None, writeMop: infer.None})
			}
			if m.Fun == txnlog.Read {
				t.addRead(last, n, slot)
			} else if err := t.addWrite(last.touch, n, slot); err != nil {
				return nil, err
			}
			last.slot, last.mop = slot, n
		}
	}
	t.begin[len(l.Txns)] = int32(len(t.touches))
	return t, nil
}

func (t *logIndex) versionSlot(m *txnlog.Mop) int32 {
	s := t.index.slotOf(m.Key, m.Value)
	for int(s) >= len(t.versions) {
		t.versions = append(t.versions, version{writer: infer.None, failed: infer.None, mop: infer.None})
	}
	t.versions[s].value = m.Value
	return s
}

func (t *logIndex) addFailedWrite(txn, mop, slot int32) {
	v := &t.versions[slot]
	if t.log.Mops[mop].Fun != txnlog.Write || v.failed != infer.None {
		return
	}
	v.failed = txn
	if v.writer == infer.None {
		v.mop = mop
	}
}

func (t *logIndex) addRead(last *lastUse, mop, slot int32) {
	switch x := &t.touches[last.touch]; {
	case last.slot == infer.None:
		x.read, x.readMop = slot, mop
	case last.slot != slot:
		t.inner = append(t.inner, innerRead{last.touch, last.slot, last.mop, slot, mop})
	}
}

func (t *logIndex) addWrite(at, mop, slot int32) error {
	x, v := &t.touches[at], &t.versions[slot]
	if v.writer != infer.None && v.writer != x.txn {
		return fmt.Errorf("infer from registers: key %s: both %s and %s write %s, but the values of a key must be unique to tell its versions apart",
			t.log.Keys[x.key], t.log.Name(v.writer), t.log.Name(x.txn), t.log.FormatValue(t.log.Mops[mop].Value))
	}
	if t.log.Mops[mop].Value == txnlog.Nil {
		return fmt.Errorf("infer from registers: key %s: %s writes nil, which is the initial value", t.log.Keys[x.key], t.log.Name(x.txn))
	}
	if x.write != infer.None && x.write != slot {
		t.versions[x.write].inner = true
	}
	if v.writer == infer.None { // a transaction may write the same value again
		v.writer, v.mop = x.txn, mop
	}
	v.inner = false
	x.write, x.writeMop = slot, mop
	return nil
}

// findAnomalies finds the anomalies that do not depend on the order of
// versions.
func (t *logIndex) findAnomalies() {
	for _, r := range t.inner {
		x := &t.touches[r.touch]
		t.found.Add(isolation.Internal, func() infer.Found {
			return infer.Found{Key: x.key, Txns: []int32{x.txn, x.txn}, Mops: []int32{r.mop, r.expectedMop}, Values: []txnlog.Value{t.versions[r.expected].value, t.versions[r.slot].value}}
		})
		t.checkRead(x, r.slot, r.mop)
	}
	first := map[int32][]int32{} // by slot: the touches that read this version and then wrote the key
	latest := make([]int32, len(t.versions))
	var order []int32
	for i := range t.touches {
		x := &t.touches[i]
		if x.read == infer.None {
			continue
		}
		t.checkRead(x, x.read, x.readMop)
		if x.write == infer.None || t.log.Txns[x.txn].Outcome != txnlog.OK || t.versions[x.read].writer == x.txn {
			continue
		}
		before := latest[x.read] - 1
		latest[x.read] = int32(i) + 1
		switch all := first[x.read]; {
		case before < 0:
		case all == nil:
			first[x.read] = []int32{before, int32(i)}
			order = append(order, x.read)
		default:
			first[x.read] = append(all, int32(i))
		}
	}
	for _, slot := range order {
		t.lostUpdate(slot, first[slot])
	}
}

// lostUpdate reports that several transactions read one version and then wrote
// the key.
func (t *logIndex) lostUpdate(slot int32, touches []int32) {
	t.found.Add(isolation.LostUpdate, func() infer.Found {
		f := infer.Found{Key: t.touches[touches[0]].key, Values: []txnlog.Value{t.versions[slot].value}}
		for _, i := range touches {
			f.Txns, f.Mops = append(f.Txns, t.touches[i].txn), append(f.Mops, t.touches[i].readMop)
		}
		return f
	})
}

// checkRead adds an anomaly if a read returned a value that it must not see.
func (t *logIndex) checkRead(x *touch, slot, mop int32) {
	if slot == t.index.keys[x.key].base {
		return
	}
	v := &t.versions[slot]
	add := func(kind string, writer int32) {
		t.found.Add(kind, func() infer.Found {
			f := infer.Found{Key: x.key, Txns: []int32{x.txn}, Mops: []int32{mop}, Values: []txnlog.Value{v.value}}
			if writer != infer.None {
				f.Txns, f.Mops = append(f.Txns, writer), append(f.Mops, v.mop)
			}
			return f
		})
	}
	switch {
	case v.writer == infer.None && v.failed == infer.None:
		add(isolation.GarbageRead, infer.None)
	case v.writer == infer.None:
		add(isolation.G1a, v.failed)
	case v.writer == x.txn && v.mop > mop:
		add(isolation.FutureRead, x.txn)
	case v.inner && v.writer != x.txn:
		add(isolation.G1b, v.writer)
	}
}
