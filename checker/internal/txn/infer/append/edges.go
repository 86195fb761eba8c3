package append

import (
	"sort"

	"github.com/capstan-dev/capstan/checker/internal/txn/graph"
	"github.com/capstan-dev/capstan/checker/internal/txn/infer"
	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
)

// dependencies collects the dependencies of all keys.
type dependencies struct {
	*versions
	edges    []graph.Edge
	barriers int32
	tails    map[int32]tailBarriers
	agreed   []int32 // by key: the result of agreedPrefixes
}

// tailBarriers gives the first barriers of a key with many unobserved appends.
// Each of these appends has two barriers. From the first barrier, edges lead to
// this append and to all earlier ones. From the second barrier, edges lead to
// this append and to all later ones. So a read that saw none of the appends
// needs only two edges. They leave out the appends of its own transaction.
type tailBarriers struct{ before, after int32 }

// fewAppends is the maximum number of unobserved appends for which the edges
// are added one by one, without barriers.
const fewAppends = 8

func (x *versions) findEdges() infer.Dependencies {
	d := dependencies{versions: x, edges: make([]graph.Edge, 0, len(x.elements)+len(x.l.Mops)), tails: map[int32]tailBarriers{}, agreed: x.agreedPrefixes()}
	for k := range x.order {
		d.addWrites(int32(k))
	}
	for t := range x.l.Txns {
		if x.l.Txns[t].Outcome != txnlog.OK {
			continue
		}
		for _, m := range x.l.MopsOf(int32(t)) {
			switch m.Fun {
			case txnlog.List:
				d.addRead(int32(t), m)
			case txnlog.Odd:
				if e := x.elementOf(m.Key, lastElement(x.l.Odd[m.Value])); !x.hasOutcome(e, txnlog.Fail) {
					d.addEdge(e.writer, int32(t), graph.WR)
				}
			}
		}
	}
	return infer.Dependencies{Edges: d.edges, Barriers: int(d.barriers)}
}

func (d *dependencies) addEdge(from, to int32, c graph.Class) {
	if from != to && from != none {
		d.edges = append(d.edges, graph.NewEdge(from, to, c))
	}
}

// agreedPrefixes returns, for each key, with how many elements all its lists begin.
func (x *versions) agreedPrefixes() []int32 {
	out := make([]int32, len(x.order))
	for k := range out {
		out[k] = int32(len(x.order[k]))
	}
	x.eachOdd(func(_ int32, m txnlog.Mop) {
		out[m.Key] = min(out[m.Key], int32(txnlog.CommonPrefix(x.l.Odd[m.Value], x.order[m.Key])))
	})
	return out
}

// addWrites adds the dependencies between the transactions that appended to a
// list. If two lists contradict each other, it stops at the first difference.
// After that place, a list may contain an append that was aborted later. A
// dependency on this append would look like a dirty write, and would wrongly
// refute read uncommitted. The other models are refuted by the contradiction
// itself.
func (d *dependencies) addWrites(key int32) {
	before, sure := int32(none), int32(none) // the last writer, and the last one that succeeded
	overwrite := func(writer int32) {
		d.addEdge(before, writer, graph.WW)
		if sure != before { // the transactions in between may have been aborted
			d.addEdge(sure, writer, graph.WW)
		}
	}
	end := d.first[key] + d.agreed[key]
	for v := d.first[key]; v < end; v++ {
		if e := &d.elements[v]; e.committed == v {
			overwrite(e.writer)
			before = e.writer
			if d.hasOutcome(e, txnlog.OK) {
				sure = before
			}
		}
	}
	if end == d.first[key+1] {
		for _, e := range d.unobserved.Row(key) {
			overwrite(e.writer)
		}
	}
}

// addRead adds the dependencies that a read causes.
func (d *dependencies) addRead(t int32, m txnlog.Mop) {
	if last := d.committedBefore(m.Key, d.endOf(m)); last != none {
		w := d.elements[last].writer
		if w == t {
			return // addWrites already added the edge to the next version
		}
		d.addEdge(w, t, graph.WR)
	}
	if next := d.committedFrom(m.Key, d.endOf(m)); next != none {
		d.addEdge(t, d.elements[next].writer, graph.RW)
		return
	}
	unseen := d.unobserved.Row(m.Key)
	if len(unseen) > fewAppends {
		d.readTail(t, m.Key, unseen)
		return
	}
	for _, e := range unseen {
		d.addEdge(t, e.writer, graph.RW)
	}
}

// readTail adds edges from transaction t to all unobserved appends of a key,
// except to the appends of t itself. `unseen` lists these appends in the order
// of their transactions.
func (d *dependencies) readTail(t, key int32, unseen []element) {
	at, there := d.tails[key]
	if !there {
		at = d.newTailBarriers(unseen)
		d.tails[key] = at
	}
	begin := sort.Search(len(unseen), func(i int) bool { return unseen[i].writer >= t })
	end := sort.Search(len(unseen), func(i int) bool { return unseen[i].writer > t })
	if begin > 0 {
		d.addEdge(t, at.before+int32(begin)-1, graph.RW)
	}
	if end < len(unseen) {
		d.addEdge(t, at.after+int32(end), graph.RW)
	}
}

func (d *dependencies) newTailBarriers(unseen []element) tailBarriers {
	n := int32(len(unseen))
	at := tailBarriers{before: int32(len(d.l.Txns)) + d.barriers}
	at.after = at.before + n
	d.barriers += 2 * n
	for i, e := range unseen {
		before, after := at.before+int32(i), at.after+int32(i)
		d.edges = append(d.edges, graph.NewHop(before, e.writer), graph.NewHop(after, e.writer))
		if i > 0 {
			d.edges = append(d.edges, graph.NewHop(before, before-1), graph.NewHop(after-1, after))
		}
	}
	return at
}
