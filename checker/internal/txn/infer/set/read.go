package set

import (
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/txn/graph"
	"github.com/capstan-dev/capstan/checker/internal/txn/infer"
	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
	"github.com/capstan-dev/capstan/checker/isolation"
)

// checkTransaction checks the reads of a transaction that succeeded.
func (x *sets) checkTransaction(t int32) {
	for i := x.log.Txns[t].First; i < x.log.Txns[t].Last; i++ {
		if x.log.Mops[i].Fun == txnlog.Set {
			x.checkRead(t, i)
			x.checkInternal(t, i)
		}
	}
}

// checkRead checks which elements a read returned, and which ones it missed.
func (x *sets) checkRead(t, mop int32) {
	m := x.log.Mops[mop]
	x.reads++
	for _, v := range x.log.Elements(m) {
		n := x.numbers.Get(m.Key, v)
		if x.read[n] == x.reads {
			x.addFinding(isolation.DuplicateElements, n, mop)
			continue
		}
		x.read[n] = x.reads
		x.sawElement(t, mop, n)
	}
	for _, n := range x.adds[m.Key] {
		if x.read[n] != x.reads {
			x.missedElement(t, mop, n)
		}
	}
}

// sawElement adds what follows if a read returned an element: a dependency or
// an anomaly.
func (x *sets) sawElement(t, mop, n int32) {
	a := &x.added[n]
	switch {
	case a.txn == infer.None:
		x.addFinding(isolation.GarbageRead, n, mop)
	case a.txn == t && a.mop > mop:
		x.addFinding(isolation.FutureRead, n, mop, a.mop)
	case a.txn == t:
	case x.log.Txns[a.txn].Outcome == txnlog.Fail:
		x.addFinding(isolation.G1a, n, mop, a.mop)
	default:
		x.part[a.txn] = x.reads
		if x.sees[a.txn] != t+1 {
			x.sees[a.txn] = t + 1
			x.depends.Edges = append(x.depends.Edges, graph.NewEdge(a.txn, t, graph.WR))
		}
	}
}

// missedElement adds what follows if a read did not return an element: a
// dependency, and also an anomaly if the read returned another element that the
// same transaction had added.
func (x *sets) missedElement(t, mop, n int32) {
	a := &x.added[n]
	if a.txn == t || x.log.Txns[a.txn].Outcome == txnlog.Fail {
		return
	}
	if x.part[a.txn] == x.reads {
		x.part[a.txn] = 0 // report it only once
		x.addFinding(isolation.G1b, n, mop, a.mop)
	}
	if x.misses[a.txn] == t+1 {
		return
	}
	x.misses[a.txn] = t + 1
	if x.room == 0 {
		x.left++
		return
	}
	x.room--
	x.depends.Edges = append(x.depends.Edges, graph.NewEdge(t, a.txn, graph.RW))
}

// addFinding adds an anomaly about an element that the first micro-operation returned, or
// should have returned.
func (x *sets) addFinding(kind string, n int32, mops ...int32) {
	x.out.Found.Add(kind, func() infer.Found { return infer.At(x.log, x.added[n].key, mops, x.added[n].value) })
}

// checkInternal compares a read with the earlier operations of its transaction.
// The read must return exactly two kinds of elements: those of the previous
// read of the set, and those that the transaction added since then.
func (x *sets) checkInternal(t, mop int32) {
	m := x.log.Mops[mop]
	for at := mop - 1; at >= x.log.Txns[t].First; at-- {
		earlier := x.log.Mops[at]
		if earlier.Key != m.Key {
			continue
		}
		want := x.log.Elements(earlier)
		if earlier.Fun == txnlog.Add {
			want = []txnlog.Value{earlier.Value}
		}
		for _, v := range want {
			n := x.numbers.Get(m.Key, v)
			x.before[n] = x.reads
			if x.read[n] != x.reads {
				x.reportInternal(n, mop, at)
				return
			}
		}
		if earlier.Fun == txnlog.Add {
			continue
		}
		got := x.log.Elements(m)
		if i := slices.IndexFunc(got, func(v txnlog.Value) bool { return x.before[x.numbers.Get(m.Key, v)] != x.reads }); i >= 0 {
			x.reportInternal(x.numbers.Get(m.Key, got[i]), mop, at)
		}
		return
	}
}

func (x *sets) reportInternal(n int32, mops ...int32) {
	x.out.Found.Add(isolation.Internal, func() infer.Found { return infer.At(x.log, x.added[n].key, mops, x.added[n].value, txnlog.Nil) })
}

// findEvidence returns the reason why `to` depends on `from`.
func (x *sets) findEvidence(from, to int32, c graph.Class) infer.Evidence {
	a, b := &x.log.Txns[from], &x.log.Txns[to]
	for i := a.First; i < a.Last; i++ {
		for j := b.First; j < b.Last; j++ {
			switch m, n := x.log.Mops[i], x.log.Mops[j]; {
			case m.Key != n.Key:
			case c == graph.WR && m.Fun == txnlog.Add && slices.Contains(x.log.Elements(n), m.Value):
				return infer.Evidence{Key: m.Key, FromMop: i, ToMop: j, Value: m.Value, Next: txnlog.Nil}
			case c == graph.RW && m.Fun == txnlog.Set && n.Fun == txnlog.Add && !slices.Contains(x.log.Elements(m), n.Value):
				return infer.Evidence{Key: m.Key, FromMop: i, ToMop: j, Value: txnlog.Nil, Next: n.Value}
			}
		}
	}
	return infer.NoEvidence()
}
