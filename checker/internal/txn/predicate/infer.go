package predicate

import (
	"fmt"
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/txn/graph"
	"github.com/capstan-dev/capstan/checker/internal/txn/infer"
	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
	"github.com/capstan-dev/capstan/checker/isolation"
)

// dependency means that the transaction `to` depends on the transaction `from`.
type dependency struct {
	from, to int32
	class    graph.Class
}

type inference struct {
	*Universe
	clues   *clues
	out     infer.Inference
	depends infer.Dependencies
	// `updates` has, for each version, the reads after which the same
	// transaction wrote the key. `updated` lists these versions in the order in
	// which they were found.
	updates map[written][]int32
	updated []written
	// `last` prevents duplicate edges. For each class and each transaction u,
	// it is the last transaction t for which addEdge added an edge of this
	// class between t and u.
	last [graph.RWP + 1][]int32
	// `apart` has, for each key, the last predicate read that checked the key
	// without a clue.
	apart []int32
	// sought is the dependency for which findEvidence looks for the reason. If
	// sought is nil, the search looks for all dependencies.
	sought   *dependency
	evidence *infer.Evidence
}

// Infer finds these dependencies between a first and a second transaction:
//
//   - wr: the first transaction wrote a version. The second transaction read
//     this version by its key, or tested it with a predicate.
//   - rw: the first transaction read a version, by its key or as a result of a
//     predicate. The second transaction wrote a later version.
//   - rwp: the first transaction tested a version with a predicate. The second
//     transaction wrote a later version, and only one of the two versions
//     matches the predicate.
//   - ww: the first transaction wrote the first version of a key. The second
//     transaction wrote a later version.
//
// Infer also finds lost updates: several transactions read the same version of
// a key, and then wrote the key. If a key was written several times after its
// first version, Infer does not know the order of these writes. Infer returns
// an error if two transactions wrote the same value to a key.
func (u *Universe) Infer(*txnlog.Log) (*infer.Inference, error) {
	if err := u.findVersions(); err != nil {
		return nil, err
	}
	x := u.inference(u.clues())
	for i := range x.last {
		x.last[i] = slices.Repeat([]int32{infer.None}, len(u.Log.Txns))
	}
	for k := range u.keys {
		x.addOverwrites(int32(k))
	}
	for t := range u.Log.Txns {
		if u.Log.Txns[t].Outcome == txnlog.OK {
			x.checkTransaction(int32(t))
		}
	}
	for _, v := range x.updated {
		if reads := x.updates[v]; len(reads) > 1 {
			x.out.Found.Add(isolation.LostUpdate, func() infer.Found { return infer.At(u.Log, v.key, reads, v.value) })
		}
	}
	x.out.Evidence = func(from, to int32, c graph.Class) infer.Evidence {
		return u.findEvidence(x.clues, dependency{from, to, c})
	}
	x.out.Dependencies = func() infer.Dependencies { return x.depends }
	return &x.out, nil
}

func (u *Universe) inference(c *clues) *inference {
	return &inference{Universe: u, clues: c, updates: map[written][]int32{}, apart: slices.Repeat([]int32{infer.None}, len(u.keys))}
}

// findEvidence returns the reason for a dependency. To save memory, reasons are
// not stored, and findEvidence infers the dependency again. Only a few of the
// many dependencies are ever explained.
func (u *Universe) findEvidence(c *clues, d dependency) infer.Evidence {
	x := u.inference(c)
	x.sought = &d
	switch d.class {
	case graph.WW:
		for k := range u.keys {
			x.addOverwrites(int32(k))
		}
	case graph.WR:
		x.checkTransaction(d.to)
	default:
		x.checkTransaction(d.from)
	}
	return *x.evidence
}

// addEdge adds a dependency between transaction t and another one.
func (x *inference) addEdge(t, from, to int32, c graph.Class, e infer.Evidence) {
	if from == to || from == infer.None || to == infer.None {
		return
	}
	if x.sought != nil {
		if x.evidence == nil && *x.sought == (dependency{from, to, c}) {
			x.evidence = &e
		}
		return
	}
	if last := &x.last[c][from+to-t]; *last != t {
		*last = t
		x.depends.Edges = append(x.depends.Edges, graph.NewEdge(from, to, c))
	}
}

func (x *inference) addOverwrites(k int32) {
	all := x.keys[k].installed
	if all[0].txn == infer.None {
		return
	}
	for _, v := range all[1:] {
		x.addEdge(all[0].txn, all[0].txn, v.txn, graph.WW, infer.Evidence{Key: k, FromMop: all[0].mop, ToMop: v.mop, Value: all[0].value, Next: v.value})
	}
}

// checkTransaction checks the reads of a transaction that succeeded.
func (x *inference) checkTransaction(t int32) {
	own := map[int32]int32{} // by key: its last micro-operation so far
	for i := x.Log.Txns[t].First; i < x.Log.Txns[t].Last; i++ {
		m := x.Log.Mops[i]
		if m.Fun == txnlog.Predicate {
			x.predicateRead(t, i)
			continue
		}
		if m.Fun == txnlog.Read {
			if before, ok := own[m.Key]; ok {
				x.checkInner(t, i, before)
			} else {
				x.checkRead(t, i)
			}
		}
		own[m.Key] = i
	}
}

// checkInner checks a read of a key that its transaction has already read or
// written.
func (x *inference) checkInner(t, mop, before int32) {
	want, got := x.Log.Mops[before].Value, x.Log.Mops[mop].Value
	if want == x.dead {
		want = txnlog.Nil
	}
	if want != got {
		x.out.Found.Add(isolation.Internal, func() infer.Found { return infer.At(x.Log, x.Log.Mops[mop].Key, []int32{mop, before}, want, got) })
		x.checkSource(t, mop, x.Log.Mops[mop].Key, got)
	}
}

func (x *inference) checkRead(t, mop int32) {
	m := x.Log.Mops[mop]
	if m.Value != txnlog.Nil && !x.checkSource(t, mop, m.Key, m.Value) {
		return
	}
	v := x.known[written{m.Key, m.Value}]
	if m.Value == txnlog.Nil {
		v = x.absentVersion(t, m.Key)
	}
	if v == nil {
		return
	}
	if rest := x.Log.Mops[mop:x.Log.Txns[t].Last]; slices.ContainsFunc(rest, func(o txnlog.Mop) bool { return o.Key == m.Key && o.Fun.Writes() }) {
		version := written{m.Key, v.value}
		if x.updates[version] == nil {
			x.updated = append(x.updated, version)
		}
		x.updates[version] = append(x.updates[version], mop)
	}
	x.addEdge(t, v.txn, t, graph.WR, infer.Evidence{Key: m.Key, FromMop: v.mop, ToMop: mop, Value: v.value, Next: txnlog.Nil})
	for _, next := range x.laterVersions(m.Key, v) {
		x.addEdge(t, t, next.txn, graph.RW, infer.Evidence{Key: m.Key, FromMop: mop, ToMop: next.mop, Value: v.value, Next: next.value})
	}
}

// predicateRead checks all keys about which a predicate read gives information.
// These are the keys that the read returned, the keys that its own transaction
// wrote, and the keys that give a clue.
func (x *inference) predicateRead(t, mop int32) {
	a := x.reads[mop]
	for _, f := range a.found {
		x.apart[f.key] = mop
		if x.checkReturned(t, mop, f.key, f.value) {
			x.addSeen(t, mop, f.key, x.known[f])
		}
	}
	for _, m := range x.Log.Mops[x.Log.Txns[t].First:x.Log.Txns[t].Last] {
		if !m.Fun.Writes() || x.apart[m.Key] == mop {
			continue
		}
		x.apart[m.Key] = mop
		if v, several := x.onlyMismatch(t, m.Key, a.test); !several && !x.wroteKey(t, mop, m.Key) {
			x.addUnreturned(t, mop, clue{m.Key, v})
		}
	}
	for _, c := range x.clues.forTest(a.test) {
		if x.apart[c.key] != mop {
			x.addUnreturned(t, mop, c)
		}
	}
}

// addUnreturned adds the dependencies or the anomaly that follow if a predicate
// read did not return a key.
func (x *inference) addUnreturned(t, mop int32, c clue) {
	if c.version == nil {
		x.out.Found.Add(isolation.PredicateReadMiss, func() infer.Found { return x.missedKey(t, mop, c.key) })
		return
	}
	x.addSeen(t, mop, c.key, c.version)
}

// wroteKey reports whether a transaction wrote a key before the micro-operation
// mop. After such a write, the transaction may read its own version of the key.
func (x *inference) wroteKey(t, mop, k int32) bool {
	return slices.ContainsFunc(x.Log.Mops[x.Log.Txns[t].First:mop], func(m txnlog.Mop) bool { return m.Key == k && m.Fun.Writes() })
}

// wroteValue reports whether a transaction wrote a value to a key before the
// micro-operation mop.
func (x *inference) wroteValue(t, mop, k int32, value txnlog.Value) bool {
	return slices.ContainsFunc(x.Log.Mops[x.Log.Txns[t].First:mop], func(m txnlog.Mop) bool { return m.Key == k && m.Value == value && m.Fun.Writes() })
}

// checkReturned reports whether a value that a predicate read returned is a
// version that another transaction wrote.
func (x *inference) checkReturned(t, mop, k int32, value txnlog.Value) bool {
	switch {
	case !x.reads[mop].test.matchesValue(x.Log.FormatValue(value)):
		x.depends.Open = append(x.depends.Open, fmt.Sprintf("%s: %s returned key %s as %s, which does not match: nothing follows from that",
			x.Log.Name(t), x.Log.FormatValue(x.Log.Mops[mop].Value), x.Log.Keys[k], x.Log.FormatValue(value)))
		return false
	case x.wroteValue(t, mop, k, value):
		return false
	}
	return x.checkSource(t, mop, k, value)
}

// addSeen adds the dependencies of a predicate read that saw a version.
func (x *inference) addSeen(t, mop, k int32, v *version) {
	by, why := x.reads[mop].test, ""
	found := x.matches(by, v)
	if !found {
		why = "every other version of the key would have matched"
	}
	x.addEdge(t, v.txn, t, graph.WR, infer.Evidence{Key: k, FromMop: v.mop, ToMop: mop, Value: v.value, Next: txnlog.Nil, Why: why})
	for _, next := range x.laterVersions(k, v) {
		if found {
			x.addEdge(t, t, next.txn, graph.RW, infer.Evidence{Key: k, FromMop: mop, ToMop: next.mop, Value: v.value, Next: next.value})
		}
		if found != x.matches(by, next) {
			x.addEdge(t, t, next.txn, graph.RWP, infer.Evidence{Key: k, FromMop: mop, ToMop: next.mop, Value: v.value, Next: next.value, Why: why})
		}
	}
}

func (x *inference) missedKey(t, mop, k int32) infer.Found {
	f := infer.Found{Key: k, Txns: []int32{t}, Mops: []int32{mop}}
	for _, v := range x.keys[k].installed {
		if v.txn == t {
			continue
		}
		f.Txns, f.Mops, f.Values = append(f.Txns, v.txn), append(f.Mops, v.mop), append(f.Values, v.value)
	}
	return f
}

// checkSource checks who wrote a value that was read. If no read may return
// this value, checkSource adds the anomaly and returns false.
func (x *inference) checkSource(t, mop, k int32, value txnlog.Value) bool {
	if value == txnlog.Nil {
		return true
	}
	kind, v := "", x.known[written{k, value}]
	switch {
	case v == nil:
		kind = isolation.GarbageRead
	case v.failed:
		kind = isolation.G1a
	case v.inner && v.txn != t:
		kind = isolation.G1b
	case v.txn == t && !x.wroteValue(t, mop, k, value):
		kind = isolation.FutureRead
	default:
		return true
	}
	x.out.Found.Add(kind, func() infer.Found {
		if v == nil {
			return infer.At(x.Log, k, []int32{mop}, value)
		}
		return infer.At(x.Log, k, []int32{mop, v.mop}, value)
	})
	return false
}
