package queue

import (
	"fmt"
	"sort"
	"strings"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
)

// maxPairs is the maximum number of lost values that a conflict shows together
// with the crashed dequeues that may have taken them. Further lost values are
// only counted.
const maxPairs = 4

// findNeverEnqueued reports each dequeue that returned a value before any enqueue
// of this value had begun. Values may be enqueued several times.
func (d *decider) findNeverEnqueued() {
	first := map[int32]int64{} // by value: the first call of an enqueue
	for _, o := range d.Ops {
		if call, known := first[o.In.V]; !o.In.Deq && (!known || o.Call < call) {
			first[o.In.V] = o.Call
		}
	}
	for _, i := range spec.Where(d.Ops, tookValue) {
		o := &d.Ops[i]
		if call, known := first[o.Out.V]; !known {
			d.reportUnknown(i)
		} else if call > o.Return {
			d.Refute(fmt.Sprintf("{%d} returned {=%d}, which nobody had begun to enqueue by then", i, o.Out.V), i)
		}
	}
}

func (d *decider) reportUnknown(deq int32) {
	d.Refute(fmt.Sprintf("{%d} returned {=%d}, which nobody ever enqueued", deq, d.Ops[deq].Out.V), deq)
}

// describeOvertaker says that b was taken, although a came before it.
func (d *decider) describeOvertaker(a, b *value) string {
	x, y := d.Ops[a.enq].In.V, d.Ops[b.enq].In.V
	return fmt.Sprintf("{%d} had returned {%d<%d} before {%d} began, so {=%d} was before {=%d} in the queue; yet {%d} took {=%d}", a.enq, a.enq, b.enq, b.enq, x, y, b.deq, y)
}

func (d *decider) reportOvertaken(a, b *value) {
	say := fmt.Sprintf("%s and returned {%d<%d} before {%d}, which took {=%d}, began", d.describeOvertaker(a, b), b.deq, a.deq, a.deq, d.Ops[a.enq].In.V)
	d.Refute(say, a.enq, b.enq, a.deq, b.deq)
}

// reportLost reports that b overtook a, which no dequeue returned. `matched` lists
// the earlier values that the crashed dequeues took.
func (d *decider) reportLost(a, b *value, matched []int32) {
	if len(d.Conflicts) == spec.MaxConflicts && d.Conflicts[spec.MaxConflicts-1].At <= b.out1 {
		return // all values may be lost
	}
	say := fmt.Sprintf("%s, and nothing had taken {=%d} by then", d.describeOvertaker(a, b), d.Ops[a.enq].In.V)
	if len(matched) > 0 {
		say += fmt.Sprintf(" (%d dequeues without an answer had begun, but as many other values that nobody returned had to leave first)", len(matched))
	}
	d.RefuteShown(max(a.in1, b.out1), say, append(d.lastPairs(matched), a.enq, b.enq, b.deq)...)
}

// lastPairs returns the last few enqueues of some stuck values, and the crashed
// dequeues that took them.
func (d *decider) lastPairs(stuck []int32) (among []int32) {
	for k := max(0, len(stuck)-maxPairs); k < min(len(stuck), len(d.crashed)); k++ {
		among = append(among, d.values[stuck[k]].enq, d.crashed[k])
	}
	return among
}

// reportNotEmpty reports that dequeue e found the queue empty, see coveringChain.
func (d *decider) reportNotEmpty(e int32, chain []int32) {
	among := []int32{e}
	most := 0 // how many stuck values come before those of the chain
	var names []string
	for _, i := range chain {
		v := &d.values[i]
		among, names = append(among, v.enq, v.deq), append(names, fmt.Sprintf("{=%d}", d.Ops[v.enq].In.V))
		if v.isStuck() {
			k := d.stuckRank(i)
			most = max(most, k)
			if k < len(d.crashed) && d.Ops[d.crashed[k]].Call <= d.Ops[e].Return {
				among = append(among, d.crashed[k])
			}
		}
	}
	v := &d.values[chain[0]]
	yet := fmt.Sprintf("{%d} had returned {%d<%d} before it began, and ", v.enq, v.enq, e)
	switch {
	case len(chain) > 1:
		yet = fmt.Sprintf("it always contained one of %s: each was enqueued before the dequeue of the one before it began", strings.Join(names, ", "))
	case v.isStuck():
		yet += fmt.Sprintf("nothing had taken %s by then", names[0])
	default:
		yet += fmt.Sprintf("{%d}, which took %s, began {%d<%d} after it had returned", v.deq, names[0], e, v.deq)
	}
	if most > 0 {
		yet += fmt.Sprintf(" (%d earlier values that nobody returned account for the first %d dequeues without an answer)", most, min(most, len(d.crashed)))
	}
	d.RefuteShown(d.Ops[e].Return, fmt.Sprintf("{%d} found the queue empty, yet %s", e, yet), append(among, d.lastPairs(d.stuck[:most])...)...)
}

// stuckRank returns the position of value i in d.stuck.
func (d *decider) stuckRank(i int32) int {
	k := sort.Search(len(d.stuck), func(k int) bool { return d.values[d.stuck[k]].in1 >= d.values[i].in1 })
	for d.stuck[k] != i {
		k++
	}
	return k
}
