package queue

import (
	"math"
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/checker/internal/ranks"
)

// buildLinearization returns the finding with a linearization. Such a
// linearization exists, because Decide found no conflict.
func (d *decider) buildLinearization() spec.Finding[Out] {
	f := spec.Finding[Out]{Outcome: spec.Legal, Assumed: map[int32]Out{}}
	needed := d.neededDequeues()
	for k, i := range d.stuck {
		if v := &d.values[i]; k < needed { // it must leave before the values that are never dequeued
			v.deq, v.out1 = d.crashed[k], spec.Never-1
			f.Assumed[v.deq] = Out{V: d.Ops[v.enq].In.V}
		} else {
			v.out0 = spec.Never
		}
	}
	if !d.ordered {
		f.Order = d.orderBag()
		return f
	}
	for n, e := range d.empties { // like a value that was enqueued and dequeued at one moment
		t := d.at[n]
		d.values = append(d.values, value{enq: e, deq: e, in0: t, in1: t, out0: t, out1: t})
	}
	line := d.orderValues()
	switch {
	case d.b.Stopped():
		return spec.Finding[Out]{Why: spec.OutOfTime}
	case len(line) < len(d.values):
		return spec.Finding[Out]{Why: "no order of the values was found"} // cannot happen
	}
	f.Order = mergeOps(d.values, line, len(d.Ops))
	return f
}

// orderValues puts the values into an order that agrees with real time, for their
// enqueues and for their dequeues. In each step, it takes a value that can come
// before all other remaining values.
//
// Such a value always exists. If there were no such value, the real-time order
// of the enqueues and dequeues would form a cycle. But each enqueue and each
// dequeue is an interval in time. So a cycle is possible only if two of the
// values already contradict each other. Decide would have found such a
// contradiction.
func (d *decider) orderValues() []int32 {
	values := d.values
	in0, in1 := d.valuesBy(func(v *value) int64 { return v.in0 }), d.valuesBy(func(v *value) int64 { return v.in1 })
	out0, out1 := d.valuesBy(func(v *value) int64 { return v.out0 }), d.valuesBy(func(v *value) int64 { return v.out1 })
	free := make([]uint8, len(values)) // by value: 1 if its enqueue or its dequeue need not wait for a remaining value, 2 if neither must wait, 3 if the value was taken
	var ready []int32
	release := func(i int32) {
		free[i]++
		if free[i] == 2 {
			ready = append(ready, i)
		}
	}
	line := make([]int32, 0, len(values))
	for a, b, p, q := 0, 0, 0, 0; len(line) < len(values); {
		for free[in1[a]] == 3 {
			a++
		}
		for ; p < len(in0) && values[in0[p]].in0 <= values[in1[a]].in1; p++ {
			release(in0[p])
		}
		for free[out1[b]] == 3 {
			b++
		}
		for ; q < len(out0) && values[out0[q]].out0 <= values[out1[b]].out1; q++ {
			release(out0[q])
		}
		if len(ready) == 0 || d.b.Stopped() {
			break
		}
		i := ready[len(ready)-1]
		ready, free[i] = ready[:len(ready)-1], 3
		line = append(line, i)
	}
	return line
}

// mergeOps returns the enqueues and the dequeues of the values, merged by
// time. `line` gives the order of the values. If a dequeue found the queue
// empty, it comes after the dequeues of all earlier values.
func mergeOps(values []value, line []int32, n int) []int32 {
	order := make([]int32, 0, n)
	came := make([]int64, len(line))
	in, out := int64(math.MinInt64), int64(math.MinInt64)
	for i, j := 0, 0; j < len(line); {
		if i < len(line) {
			it := &values[line[i]]
			if it.enq == it.deq && i == j {
				in = max(in, out, it.in0)
				out = in
				order = append(order, it.enq)
				i, j = i+1, j+1
				continue
			}
			if it.enq != it.deq && (i == j || max(in, it.in0) <= max(out, values[line[j]].out0, came[j])) {
				in = max(in, it.in0)
				came[i] = in
				order = append(order, it.enq)
				i++
				continue
			}
		}
		it := &values[line[j]]
		if it.deq >= 0 {
			out = max(out, it.out0, came[j])
			order = append(order, it.deq)
		}
		j++
	}
	return order
}

// orderBag returns the operations of a bag in a legal order. When a dequeue
// found the bag empty, no value was in the bag. So the enqueue of a value comes
// after the last such moment before the dequeue of the value.
func (d *decider) orderBag() []int32 {
	// Operations can take effect at the same time as such a dequeue. Then their
	// turns decide, which count the dequeues that come before them.
	times, turns := make([]int64, len(d.Ops)), make([]int64, len(d.Ops))
	var order []int32
	add := func(i int32, at int64, turn int) {
		order, times[i], turns[i] = append(order, i), at, int64(turn)
	}
	for n, e := range d.empties {
		add(e, d.at[n], 3*n+2)
	}
	for _, v := range d.values {
		n, _ := slices.BinarySearch(d.at, v.out0)
		if n > 0 {
			v.in0 = max(v.in0, d.at[n-1])
		}
		add(v.enq, v.in0, 3*n)
		if v.deq >= 0 {
			add(v.deq, v.out0, 3*n+1)
		}
	}
	order = ranks.Sorted(order, func(i int32) int64 { return turns[i] })
	return ranks.Sorted(order, func(i int32) int64 { return times[i] })
}
