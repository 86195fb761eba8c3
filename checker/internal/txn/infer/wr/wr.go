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
	"sync"

	"github.com/capstan-dev/capstan/checker/internal/txn/graph"
	"github.com/capstan-dev/capstan/checker/internal/txn/infer"
	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
	"github.com/capstan-dev/capstan/checker/isolation"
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
	dependencies := sync.OnceValue(w.dependencies)
	if o.assumesOrder() { // this adds an anomaly if an assumption is wrong
		dependencies()
	}
	return &infer.Inference{Found: t.found, Dependencies: dependencies, Evidence: w.findEvidence, History: w.decideInput}, nil
}

func (w *inference) dependencies() infer.Dependencies {
	w.keys, w.local = w.byKey(), make([]int32, len(w.versions))
	if w.options.Sequential {
		w.process = processes(w.log)
	}
	edges, cyclic, open := w.inferEdges()
	for _, r := range w.inner {
		if x, writer := &w.touches[r.touch], w.versions[r.slot].writer; writer != infer.None && writer != x.txn {
			edges = append(edges, graph.NewEdge(writer, x.txn, graph.WR))
		}
	}
	for _, c := range cyclic {
		w.found.Add(isolation.CyclicVersions, func() infer.Found { return w.cyclicVersions(c) })
	}
	out := infer.Dependencies{Edges: edges}
	if open > 0 {
		out.Open = []string{fmt.Sprintf("%d of the anti-dependencies on the initial versions of keys were not looked at: too many transactions read nil of keys that were written often", open)}
	}
	return out
}

// inference finds the dependencies between the transactions of a log.
type inference struct {
	*logIndex
	options Options
	// The method dependencies sets the following fields.
	keys    groups
	process []int32
	local   []int32
}

// The type `groups` lists the touches of each key, sorted by completion. A
// touch describes how a transaction used a key, see touch.
type groups struct{ start, touches []int32 }

func (g groups) touchesOf(key int32) []int32 { return g.touches[g.start[key]:g.start[key+1]] }

func (t *logIndex) byKey() groups {
	g := groups{start: make([]int32, len(t.log.Keys)+2), touches: make([]int32, len(t.touches))}
	for i := range t.touches {
		g.start[t.touches[i].key+2]++
	}
	for k := 2; k < len(g.start); k++ {
		g.start[k] += g.start[k-1]
	}
	for i := range t.touches {
		at := &g.start[t.touches[i].key+1]
		g.touches[*at] = int32(i)
		*at++
	}
	return g
}

// processes returns the process of each transaction. The processes are numbered
// from 0 without gaps.
func processes(l *txnlog.Log) []int32 {
	out := make([]int32, len(l.Txns))
	number := map[int32]int32{}
	for i := range l.Txns {
		p := l.Txns[i].Process
		n, ok := number[p]
		if !ok {
			n = int32(len(number))
			number[p] = n
		}
		out[i] = n
	}
	return out
}

func (w *inference) newOrderSearch() *versionOrderSearch {
	return &versionOrderSearch{logIndex: w.logIndex, options: w.options, process: w.process, local: w.local, latest: make([]seen, len(w.process))}
}

// inferEdges infers the dependencies of all keys, in two goroutines. The result
// does not depend on how the goroutines share the work.
func (w *inference) inferEdges() (edges []graph.Edge, cyc []cyclicKey, open int) {
	type part struct {
		edges  []graph.Edge
		cyclic []cyclicKey
		open   int
	}
	half, _ := slices.BinarySearch(w.keys.start[1:len(w.log.Keys)+1], int32(len(w.touches)/2))
	half = min(half, len(w.log.Keys))
	work := func(from, to int) (p part) {
		e := &edgeBuilder{versionOrderSearch: w.newOrderSearch()}
		e.edges = make([]graph.Edge, 0, len(w.touches)-int(w.keys.start[from])) // the first part later gets the others
		for k := from; k < to; k++ {
			e.keyEdges(int32(k), w.keys.touchesOf(int32(k)))
		}
		return part{e.edges, e.cyclic, e.open}
	}
	second := make(chan part, 1)
	go func() { second <- work(half, len(w.log.Keys)) }()
	a := work(0, half)
	b := <-second
	return append(a.edges, b.edges...), append(a.cyclic, b.cyclic...), a.open + b.open
}

// cyclicVersions returns the anomaly for a key whose versions are in a cyclic
// order. The anomaly has the transactions that prove the cycle, and the writers
// of the versions.
func (w *inference) cyclicVersions(c cyclicKey) infer.Found {
	f := infer.Found{Key: c.key, Why: c.why}
	add := func(txn, mop int32) {
		if txn != infer.None && !slices.Contains(f.Txns, txn) {
			f.Txns, f.Mops = append(f.Txns, txn), append(f.Mops, mop)
		}
	}
	for _, i := range c.touches {
		x := &w.touches[i]
		if x.read != infer.None {
			add(x.txn, x.readMop)
		}
		add(x.txn, x.writeMop)
	}
	for _, s := range c.versions {
		v := &w.versions[s]
		f.Values = append(f.Values, v.value)
		add(v.writer, v.mop)
	}
	return f
}

// findEvidence returns the reason for a dependency.
func (w *inference) findEvidence(from, to int32, c graph.Class) infer.Evidence {
	for i := w.begin[from]; i < w.begin[from+1]; i++ {
		a := &w.touches[i]
		for j := w.begin[to]; j < w.begin[to+1]; j++ {
			b := &w.touches[j]
			if a.key != b.key {
				continue
			}
			if e, ok := w.touchEvidence(a, b, c); ok {
				return e
			}
		}
	}
	for _, r := range w.inner {
		if x, v := &w.touches[r.touch], &w.versions[r.slot]; c == graph.WR && x.txn == to && v.writer == from {
			return infer.Evidence{Key: x.key, FromMop: v.mop, ToMop: r.mop, Value: v.value, Next: txnlog.Nil}
		}
	}
	return infer.NoEvidence()
}

// touchEvidence returns the reason why b depends on a, and whether it does.
func (w *inference) touchEvidence(a, b *touch, c graph.Class) (infer.Evidence, bool) {
	e := infer.Evidence{Key: a.key, FromMop: a.writeMop, ToMop: b.writeMop, Next: txnlog.Nil}
	u := a.write
	switch c {
	case graph.WR:
		e.ToMop = b.readMop
		if u == infer.None || u != b.read {
			return e, false
		}
		e.Value = w.versions[u].value
		return e, true
	case graph.RW:
		u, e.FromMop = a.read, a.readMop
	}
	if u == infer.None || b.write == infer.None || u == b.write {
		return e, false
	}
	e.Value, e.Next = w.versions[u].value, w.versions[b.write].value
	if u == w.index.keys[a.key].base {
		return e, true
	}
	var ok bool
	e.Why, ok = w.explainOrder(a.key, u, b.write)
	return e, ok
}

// explainOrder explains why one version came before another. explainOrder
// infers the order of the key again, because the arcs were not stored.
func (w *inference) explainOrder(key, u, v int32) (string, bool) {
	o := w.newOrderSearch()
	o.local = make([]int32, len(w.versions))
	o.numberVersions(key, w.keys.touchesOf(key))
	o.inferOrder()
	a, ok := o.findArc(o.local[u]-1, o.local[v]-1)
	if !ok {
		return "", false
	}
	return o.describeArc(a), true
}
