package queue

import (
	"math"
	"slices"
	"sort"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
)

// placeEmpty finds, for each dequeue that found the queue empty, the first moment at
// which the queue can have been empty. A value was certainly in the queue between its
// times in1 and out0. If one of these intervals ends when the next one begins, the
// queue may have been empty at that moment.
func (d *decider) placeEmpty() {
	var wrong []int32
	at, values := int64(math.MinInt64), d.byIn1
	for _, e := range d.empties { // sorted by call time
		for at = max(at, d.Ops[e].Call); len(values) > 0 && d.values[values[0]].in1 < at; values = values[1:] {
			at = max(at, d.values[values[0]].out0)
		}
		d.at = append(d.at, at)
		if at > d.Ops[e].Return {
			wrong = append(wrong, e)
		}
	}
	if wrong == nil {
		return
	}
	longest, told, reported := d.longestStaying(), map[int32]bool{}, 0
	for _, e := range spec.ByReturn(d.Ops, wrong) {
		chain := d.coveringChain(e, longest)
		if len(chain) == 1 && d.values[chain[0]].isStuck() { // one conflict for each lost value is enough
			if told[chain[0]] {
				continue
			}
			told[chain[0]] = true
		}
		d.reportNotEmpty(e, chain)
		reported++
		if reported == spec.MaxConflicts {
			return
		}
	}
}

// coveringChain returns values that prove that the queue was never empty during
// operation e: at any moment, one of them was in the queue. coveringChain
// returns as few values as possible. To choose the next value, it considers all
// values that were enqueued before the previous value left. Of these values,
// coveringChain takes the one that stays longest.
func (d *decider) coveringChain(e int32, longest []int32) []int32 {
	var chain []int32
	for at := d.Ops[e].Call; ; {
		n := sort.Search(len(d.byIn1), func(k int) bool { return d.values[d.byIn1[k]].in1 >= at })
		i := longest[n-1]
		chain = append(chain, i)
		at = d.values[i].out0
		if at > d.Ops[e].Return {
			return chain
		}
	}
}

// longestStaying returns one value for each position k in byIn1: the one that
// stays longest in the queue among the first k+1 values of byIn1.
func (d *decider) longestStaying() []int32 {
	out := slices.Clone(d.byIn1)
	for k := 1; k < len(out); k++ {
		if d.values[out[k-1]].out0 >= d.values[out[k]].out0 {
			out[k] = out[k-1]
		}
	}
	return out
}

// neededDequeues returns how many stuck values must have been dequeued if the
// history is legal. These are the first values in d.stuck.
func (d *decider) neededDequeues() int {
	last := int64(math.MinInt64)
	for _, t := range d.at {
		last = max(last, t)
	}
	if d.ordered {
		for i := range d.values {
			if v := &d.values[i]; v.out1 < spec.Never {
				last = max(last, v.in0)
			}
		}
	}
	return sort.Search(len(d.stuck), func(k int) bool { return d.values[d.stuck[k]].in1 >= last })
}
