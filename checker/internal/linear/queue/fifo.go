package queue

import (
	"fmt"
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/checker/internal/ranks"
)

type op = spec.Op[In, Out]

// value is one value that was enqueued, with the intervals in which its enqueue
// and its dequeue took effect.
type value struct {
	enq, deq int32 // operations; deq is -1 if no completed dequeue returned the value
	// The enqueue took effect between in0 and in1, and the dequeue between out0
	// and out1. These intervals may be shorter than the times between the calls
	// and the returns, because the enqueue took effect before the dequeue. out0
	// and out1 are Never if the value was not dequeued.
	in0, in1, out0, out1 int64
}

// isStuck reports whether no completed dequeue returned the value, although it
// was certainly enqueued. Only a crashed dequeue can have taken a stuck value.
func (v *value) isStuck() bool { return v.deq < 0 }

type decider struct {
	spec.Report[In, Out]
	ordered  bool
	b        spec.Budget
	enqueues spec.Values
	values   []value
	// byIn1 lists all values, sorted by in1. `stuck` lists only the stuck
	// values, also sorted by in1. `crashed` lists the crashed dequeues, sorted
	// by call time. crashed[k] took stuck[k], if this value was dequeued at
	// all.
	byIn1, stuck, crashed []int32
	empties               []int32 // dequeues that found the queue empty
	at                    []int64 // when each dequeue in empties took effect, ascending
}

// Decide decides whether the history of a queue is linearizable, in O(n log n)
// time. The result is always exact, even if operations crashed or dequeues
// found the queue empty. If a value is enqueued twice, the finding is
// Inapplicable. There is one exception: the finding is Illegal if a dequeue
// returned a value that nobody had begun to enqueue.
//
// Every illegal history contains one of these patterns (Henzinger, Sezgin and
// Vafeiadis, "Aspect-oriented linearizability proofs", CONCUR 2013):
//
//   - A value was dequeued, but never enqueued, or it was dequeued twice or
//     before its enqueue began.
//   - In an ordered queue, a value was overtaken: it was enqueued before
//     another value, but dequeued after it.
//   - A dequeue found the queue empty, although the queue always contained some
//     value.
//
// A crashed dequeue may have taken a value that no completed dequeue returned.
// Decide matches these values and crashed dequeues in order: the value that was
// enqueued first gets the dequeue that was called first. No other assignment is
// better, because the first enqueued value also had to leave first.
func Decide(ops []spec.Op[In, Out], ordered bool, b spec.Budget) spec.Finding[Out] {
	const bytesEach = 300 // measured
	if spec.Exceeds(b, len(ops), bytesEach) {
		return spec.Finding[Out]{Why: spec.OutOfMemory}
	}
	d := newDecider(ops, ordered, b)
	if !d.enqueues.Unique {
		d.findNeverEnqueued()
		if d.Refuted() {
			return d.Finding()
		}
		return spec.Finding[Out]{Outcome: spec.Inapplicable, Why: "a value is enqueued twice"}
	}
	for _, pass := range []func(){d.buildValues, d.matchCrashed, d.findOvertaken, d.placeEmpty} {
		pass()
		if b.Stopped() {
			return spec.Finding[Out]{Why: spec.OutOfTime}
		}
	}
	if d.Refuted() {
		return d.Finding()
	}
	return d.buildLinearization()
}

func newDecider(ops []op, ordered bool, b spec.Budget) *decider {
	d := &decider{ordered: ordered, b: b, enqueues: spec.NewValues(ops, func(in In) (int32, bool) { return in.V, !in.Deq })}
	d.Ops = ops
	d.crashed = spec.ByCall(ops, spec.Where(ops, func(o *op) bool { return o.In.Deq && o.Crashed }))
	d.empties = spec.ByCall(ops, spec.Where(ops, func(o *op) bool { return o.In.Deq && !o.Crashed && o.Out.Empty }))
	return d
}

func tookValue(o *op) bool { return o.In.Deq && !o.Crashed && !o.Out.Empty }

// buildValues fills in d.values. If a value is illegal by itself, buildValues
// reports it and leaves it out, because it would cause wrong conflicts later.
func (d *decider) buildValues() {
	deq := slices.Repeat([]int32{-1}, d.enqueues.Len())
	for _, i := range spec.Where(d.Ops, tookValue) {
		v := d.Ops[i].Out.V
		switch slot := d.enqueues.Lookup(v); {
		case slot < 0:
			d.reportUnknown(i)
		case deq[slot] >= 0:
			enq := d.enqueues.By[slot]
			d.Refute(fmt.Sprintf("both {%d} and {%d} returned {=%d}, which only {%d} enqueued, once", deq[slot], i, v, enq), enq, deq[slot], i)
		default:
			deq[slot] = i
		}
	}
	d.values = make([]value, 0, len(deq)+len(d.empties))
	for slot, enq := range d.enqueues.By {
		if v := (value{enq: enq, deq: deq[slot]}); d.setIntervals(&v) {
			d.values = append(d.values, v)
		}
	}
}

// setIntervals fills in the intervals of a value. It returns false if
// buildValues must leave the value out.
func (d *decider) setIntervals(v *value) bool {
	enq := &d.Ops[v.enq]
	v.in0, v.in1, v.out0, v.out1 = enq.Call, enq.Return, spec.Never, spec.Never
	if v.deq < 0 {
		return !enq.Crashed // a crashed enqueue need not have happened
	}
	deq := &d.Ops[v.deq]
	if deq.Return < enq.Call {
		d.RefuteShown(enq.Call, fmt.Sprintf("{%d} returned {=%d}, and did so {%d<%d} before {%d} began to enqueue it", v.deq, deq.Out.V, v.deq, v.enq, v.enq), v.enq, v.deq)
		return false
	}
	v.in1 = min(v.in1, deq.Return)
	v.out0, v.out1 = max(deq.Call, v.in0), deq.Return
	return true
}

func (d *decider) valuesBy(key func(*value) int64) []int32 {
	return ranks.Sorted(ranks.Upto(len(d.values)), func(i int32) int64 { return key(&d.values[i]) })
}

// matchCrashed assigns the crashed dequeues to the stuck values, see Decide.
func (d *decider) matchCrashed() {
	d.byIn1 = d.valuesBy(func(v *value) int64 { return v.in1 })
	for _, i := range d.byIn1 {
		v := &d.values[i]
		if !v.isStuck() {
			continue
		}
		if k := len(d.stuck); k < len(d.crashed) {
			v.out0 = max(d.Ops[d.crashed[k]].Call, v.in0)
		}
		d.stuck = append(d.stuck, i)
	}
}

// findOvertaken reports the values that were overtaken, see Decide. A value that
// overtook several others is the likely cause, so it is reported only once.
func (d *decider) findOvertaken() {
	if !d.ordered {
		return
	}
	overtakers := d.findOvertakers()
	var overtaken, matched []int32
	for _, i := range d.byIn1 {
		switch v, by := &d.values[i], overtakers[i]; {
		case by < 0:
		case !v.isStuck():
			if d.values[by].out1 < v.out0 {
				overtaken = append(overtaken, i)
			}
		// This case assigns the crashed dequeues again, but only to overtaken
		// values. With the old assignment, a single lost value would make every
		// later value look lost, too.
		case len(matched) < len(d.crashed) && d.Ops[d.crashed[len(matched)]].Call <= d.values[by].out1:
			matched = append(matched, i)
		default:
			d.reportLost(v, &d.values[by], matched)
		}
	}
	told := map[int32]bool{}
	for _, i := range ranks.Sorted(overtaken, func(i int32) int64 { return d.values[i].out1 }) {
		if by := overtakers[i]; !told[by] && len(told) < spec.MaxConflicts {
			told[by] = true
			d.reportOvertaken(&d.values[i], &d.values[by])
		}
	}
}

// findOvertakers returns a value for each value v: of all values that were
// enqueued after v, the one that was dequeued first. If there is none, the
// entry is -1.
func (d *decider) findOvertakers() []int32 {
	later, by, best := d.valuesBy(func(v *value) int64 { return v.in0 }), make([]int32, len(d.values)), int32(-1)
	at := len(later)
	for _, i := range slices.Backward(d.byIn1) {
		for ; at > 0 && d.values[later[at-1]].in0 > d.values[i].in1; at-- {
			c := later[at-1]
			if d.values[c].out1 < spec.Never && (best < 0 || d.values[c].out1 < d.values[best].out1) {
				best = c
			}
		}
		by[i] = best
	}
	return by
}
