package queue

import "github.com/capstan-dev/capstan/checker/internal/linear/spec"

// Needs is explained in package spec. The enqueue and the dequeue of a value need
// each other. A second or too early dequeue also needs the enqueue, or it would look
// as if nobody had ever enqueued the value. If no completed dequeue returned a value,
// its enqueue needs the crashed dequeue that may have taken it, see Decide.
func Needs(ops []spec.Op[In, Out]) [][]int32 {
	d := newDecider(ops, false, spec.Budget{})
	if !d.enqueues.Unique {
		return spec.NeedSameValue(ops, func(in In) bool { return in.Deq }, func(o *op) (int32, bool) {
			if o.In.Deq {
				return o.Out.V, tookValue(o)
			}
			return o.In.V, true
		})
	}
	d.buildValues()
	d.matchCrashed()
	needs := make([][]int32, len(ops))
	for _, i := range spec.Where(ops, tookValue) {
		if slot := d.enqueues.Lookup(ops[i].Out.V); slot >= 0 {
			needs[i] = []int32{d.enqueues.By[slot]}
		}
	}
	for _, v := range d.values {
		if !v.isStuck() {
			needs[v.enq] = []int32{v.deq}
		}
	}
	for k, i := range d.stuck[:min(len(d.stuck), len(d.crashed))] {
		needs[d.values[i].enq] = []int32{d.crashed[k]}
	}
	return needs
}
