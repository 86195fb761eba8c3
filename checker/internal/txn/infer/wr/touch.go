package wr

import (
	"fmt"
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/txn/infer"
	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
	"github.com/capstan-dev/capstan/checker/isolation"
	"github.com/capstan-dev/capstan/internal/memory"
)

// version is one value that a register had.
type version struct {
	writer int32 // the transaction that wrote the version and did not fail, or None
	mop    int32 // the first write by writer, or else by a failed transaction, or None
	inner  bool  // its writer overwrote it in the same transaction
}

// touch describes how a transaction used one key: its read before it wrote the key,
// and its last write. Other transactions do not see more than this. Both are
// micro-operations, and one of them may be None.
type touch struct{ txn, read, write int32 }

// innerRead is a read that contradicts the previous micro-operation of its own
// transaction on the key.
type innerRead struct{ txn, mop, previous int32 }

// logIndex holds all versions, and how each transaction used each key. The number of
// a version is called its slot. The slot of an initial version is the number of its key.
type logIndex struct {
	log      *txnlog.Log
	versions []version // by slot
	slots    []int32   // by micro-operation: the version that it read or wrote
	touches  []touch   // in the order of the log
	inner    []innerRead
	found    infer.Finds
}

func (t *logIndex) keyOf(x touch) int32 { return t.log.Mops[x.lastMop()].Key }

// versionOf returns the version that a micro-operation read or wrote.
func (t *logIndex) versionOf(mop int32) *version { return &t.versions[t.slots[mop]] }

// firstMop and lastMop return the micro-operations with the first and the last version
// that the transaction read or wrote.
func (x touch) firstMop() int32 {
	if x.read != infer.None {
		return x.read
	}
	return x.write
}

func (x touch) lastMop() int32 { return max(x.read, x.write) }

// indexLog finds all versions, and how each transaction used each key.
func indexLog(l *txnlog.Log) (*logIndex, error) {
	t := &logIndex{log: l, touches: memory.Large[touch](0, len(l.Mops))}
	t.numberVersions()
	type use struct{ txn, touch, mop int32 }
	latest := slices.Repeat([]use{{txn: infer.None}}, len(l.Keys))
	for txn := range int32(len(l.Txns)) {
		x := &l.Txns[txn]
		for mop := x.First; mop < x.Last; mop++ {
			m := l.Mops[mop]
			switch {
			case m.Fun == txnlog.Blind:
				continue
			case m.Fun != txnlog.Write && m.Fun != txnlog.Read:
				return nil, fmt.Errorf("infer from registers: %s has a micro-operation that is neither r nor w of a value", l.Name(txn))
			case x.Outcome == txnlog.Fail:
				t.addFailed(mop)
				continue
			}
			last := &latest[m.Key]
			if last.txn != txn {
				*last = use{txn, int32(len(t.touches)), infer.None}
				t.touches = append(t.touches, touch{txn, infer.None, infer.None})
			}
			switch {
			case m.Fun == txnlog.Write:
				if err := t.addWrite(&t.touches[last.touch], mop); err != nil {
					return nil, err
				}
			case last.mop == infer.None:
				t.touches[last.touch].read = mop
			case t.slots[last.mop] != t.slots[mop]:
				t.inner = append(t.inner, innerRead{txn, mop, last.mop})
			}
			last.mop = mop
		}
	}
	return t, nil
}

// numberVersions gives a slot to each value that was read or written.
func (t *logIndex) numberVersions() {
	index, unwritten := infer.NewValueIndex(t.log), version{writer: infer.None, mop: infer.None}
	t.slots, t.versions = memory.Large[int32](len(t.log.Mops), len(t.log.Mops)), memory.Large[version](0, len(t.log.Keys)+index.Writes)
	for range t.log.Keys {
		t.versions = append(t.versions, unwritten)
	}
	for i, m := range t.log.Mops {
		t.slots[i] = m.Key
		if m.Value == txnlog.Nil || m.Fun != txnlog.Write && m.Fun != txnlog.Read {
			continue
		}
		t.slots[i] = index.Get(m.Key, m.Value)
		if t.slots[i] == infer.None {
			t.slots[i], t.versions = int32(len(t.versions)), append(t.versions, unwritten)
			index.Set(m.Key, m.Value, t.slots[i])
		}
	}
}

func (t *logIndex) addFailed(mop int32) {
	if v := t.versionOf(mop); t.log.Mops[mop].Fun == txnlog.Write && v.mop == infer.None {
		v.mop = mop
	}
}

func (t *logIndex) addWrite(x *touch, mop int32) error {
	m, v := t.log.Mops[mop], t.versionOf(mop)
	if v.writer != infer.None && v.writer != x.txn {
		return fmt.Errorf("infer from registers: key %s: both %s and %s write %s, but the values of a key must be unique to tell its versions apart",
			t.log.Keys[m.Key], t.log.Name(v.writer), t.log.Name(x.txn), t.log.FormatValue(m.Value))
	}
	if m.Value == txnlog.Nil {
		return fmt.Errorf("infer from registers: key %s: %s writes nil, which is the initial value", t.log.Keys[m.Key], t.log.Name(x.txn))
	}
	if x.write != infer.None {
		t.versionOf(x.write).inner = true
	}
	if v.writer == infer.None { // a transaction may write the same value again
		v.writer, v.mop = x.txn, mop
	}
	v.inner, x.write = false, mop
	return nil
}

// findAnomalies finds the anomalies that do not depend on the order of
// versions.
func (t *logIndex) findAnomalies() {
	for _, r := range t.inner {
		m, previous := t.log.Mops[r.mop], t.log.Mops[r.previous]
		t.found.Add(isolation.Internal, func() infer.Found { return infer.At(t.log, m.Key, []int32{r.mop, r.previous}, previous.Value, m.Value) })
		t.checkRead(r.txn, r.mop)
	}
	updates := infer.NewUpdates(len(t.versions))
	for _, x := range t.touches {
		if x.read == infer.None {
			continue
		}
		t.checkRead(x.txn, x.read)
		if x.write != infer.None && t.log.Txns[x.txn].Outcome == txnlog.OK && t.versionOf(x.read).writer != x.txn {
			updates.Add(t.slots[x.read], x.read)
		}
	}
	for _, slot := range updates.Lost {
		t.report(isolation.LostUpdate, updates.Reads[slot]...)
	}
}

// report adds an anomaly about the value that the first micro-operation read.
func (t *logIndex) report(kind string, mops ...int32) {
	m := t.log.Mops[mops[0]]
	t.found.Add(kind, func() infer.Found { return infer.At(t.log, m.Key, mops, m.Value) })
}

// checkRead adds an anomaly if a read returned a value that it must not see.
func (t *logIndex) checkRead(txn, mop int32) {
	switch v := t.versionOf(mop); {
	case int(t.slots[mop]) < len(t.log.Keys):
	case v.mop == infer.None:
		t.report(isolation.GarbageRead, mop)
	case v.writer == infer.None:
		t.report(isolation.G1a, mop, v.mop)
	case v.writer == txn && v.mop > mop:
		t.report(isolation.FutureRead, mop, v.mop)
	case v.inner && v.writer != txn:
		t.report(isolation.G1b, mop, v.mop)
	}
}
