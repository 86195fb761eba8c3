// Package wr infers dependencies between transactions that write and read
// registers. All values that are written to a register must be different. So
// each read shows which transaction wrote its value. The reads do not show
// which of two writes came first. To infer the order of writes too, the caller
// can choose further assumptions, see Options. Source: Kingsbury and Alvaro,
// Elle (VLDB 2020), section 5.
//
// For each key, the time is linear in a product: the number of the key's
// transactions, times the number of transactions that run at the same time.
package wr

import (
	"fmt"
	"slices"
	"sort"
	"sync"

	"github.com/capstan-dev/capstan/checker/internal/txn/decide"
	"github.com/capstan-dev/capstan/checker/internal/txn/graph"
	"github.com/capstan-dev/capstan/checker/internal/txn/infer"
	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
	"github.com/capstan-dev/capstan/checker/isolation"
	"github.com/capstan-dev/capstan/internal/memory"
)

// Options contains further assumptions about registers. Two assumptions always
// hold: a register begins with nil, and its values are unique. If an assumption
// is wrong for the database, the result contains wrong anomalies, or the
// anomaly cyclic-versions.
type Options struct {
	// WritesFollowReads applies to transactions that read a key and then wrote
	// the key: the version that they wrote is later than the version that they
	// read.
	WritesFollowReads bool
	// Sequential means that each process sees the versions of a key in their
	// order. The assumption covers only transactions with the outcome ok. It
	// does not cover transactions of unknown outcome, because a process usually
	// ends after such a transaction.
	Sequential bool
	// Linearizable means that versions respect real time. If one transaction
	// was completed before another one was invoked, the later transaction sees
	// the same version of a key as the earlier one, or a newer one.
	Linearizable bool
	// Orders holds the order of versions that the database reported. For each
	// key, Orders has the values from the oldest to the newest. Keys and values
	// are JSON. Some values may be missing.
	Orders map[string][]string
}

// assumesOrder reports whether the options contain an assumption.
func (o Options) assumesOrder() bool {
	return o.WritesFollowReads || o.Sequential || o.Linearizable || o.Orders != nil
}

// Infer returns the dependencies and anomalies of a log. Infer returns an error
// if the log has other objects than registers, or if a value was written twice.
func Infer(l *txnlog.Log, o Options) (*infer.Inference, error) {
	t, err := indexLog(l)
	if err != nil {
		return nil, err
	}
	t.findAnomalies()
	w := &inference{logIndex: t, options: o}
	w.byKey = sync.OnceValue(w.groupByKey)
	dependencies := sync.OnceValue(w.dependencies)
	if o.assumesOrder() { // this sets w.assumed, and adds an anomaly if an assumption is wrong
		dependencies()
	}
	return &infer.Inference{Found: t.found, Dependencies: dependencies, Evidence: w.findEvidence, History: w.decideInput}, nil
}

// inference finds the dependencies between the transactions of a log.
type inference struct {
	*logIndex
	options Options
	byKey   func() *graph.Rows[int32] // the touches of each key, sorted by completion
	assumed []decide.Pair             // the order of slots that follows from the options
}

func (w *inference) groupByKey() *graph.Rows[int32] {
	return new(graph.NewRows(len(w.log.Keys), func(add func(int32, int32)) {
		for i, x := range w.touches {
			add(w.keyOf(x), int32(i))
		}
	}))
}

func (w *inference) dependencies() infer.Dependencies {
	e := &edgeBuilder{versionOrder: w.newVersionOrder()}
	done, sample := 0, len(w.touches)/16
	for key := range int32(len(w.log.Keys)) {
		e.keyEdges(key)
		before := done
		done += len(w.byKey().Row(key))
		if before < sample && sample <= done {
			e.edges = memory.Reserve(e.edges, float64(done)/float64(len(w.touches)))
		}
	}
	for _, r := range w.inner {
		e.addEdge(w.versionOf(r.mop).writer, r.txn, graph.WR)
	}
	for _, f := range e.cyclic {
		w.found.Add(isolation.CyclicVersions, func() infer.Found { return f })
	}
	out := infer.Dependencies{Edges: e.edges}
	if e.open > 0 {
		out.Open = []string{fmt.Sprintf("%d of the anti-dependencies on the initial versions of keys were not looked at: too many transactions read nil of keys that were written often", e.open)}
	}
	return out
}

func (w *inference) touchesOf(txn int32) []touch {
	first := func(txn int32) int {
		return sort.Search(len(w.touches), func(i int) bool { return w.touches[i].txn >= txn })
	}
	return w.touches[first(txn):first(txn+1)]
}

// findEvidence returns the reason for a dependency.
func (w *inference) findEvidence(from, to int32, c graph.Class) infer.Evidence {
	others := w.touchesOf(to)
	for _, a := range w.touchesOf(from) {
		for _, b := range others {
			if w.keyOf(a) != w.keyOf(b) {
				continue
			}
			if e, ok := w.touchEvidence(a, b, c); ok {
				return e
			}
		}
	}
	for _, r := range w.inner {
		if m, v := w.log.Mops[r.mop], w.versionOf(r.mop); c == graph.WR && r.txn == to && v.writer == from {
			return infer.Evidence{Key: m.Key, FromMop: v.mop, ToMop: r.mop, Value: m.Value, Next: txnlog.Nil}
		}
	}
	return infer.NoEvidence()
}

// touchEvidence returns the reason why b depends on a, and whether it does.
func (w *inference) touchEvidence(a, b touch, c graph.Class) (e infer.Evidence, ok bool) {
	e = infer.Evidence{Key: w.keyOf(a), FromMop: a.write, ToMop: b.write, Next: txnlog.Nil}
	switch c {
	case graph.WR:
		e.ToMop = b.read
	case graph.RW:
		e.FromMop = a.read
	}
	if e.FromMop == infer.None || e.ToMop == infer.None {
		return e, false
	}
	e.Value = w.log.Mops[e.FromMop].Value
	if same := w.slots[e.FromMop] == w.slots[e.ToMop]; same || c == graph.WR {
		return e, same && c == graph.WR
	}
	e.Next = w.log.Mops[e.ToMop].Value
	if e.Value == txnlog.Nil {
		return e, true
	}
	o := w.newVersionOrder() // the arcs were not stored
	o.inferOrder(e.Key)
	at, ok := slices.BinarySearchFunc(o.arcs, arc{from: o.numberOf(e.FromMop), to: o.numberOf(e.ToMop)}, byEnds)
	if ok {
		e.Why = o.describeArc(o.arcs[at])
	}
	return e, ok
}
