package counter

import (
	"cmp"
	"math"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/checker/internal/ranks"
)

type op = spec.Op[In, int64]

// Decide decides whether the history of a counter is linearizable, in O(n log
// n) time. The check has two parts. If sweep finds no linearization,
// findViolations looks for reads whose sums are impossible.
//
// If all adds have the same delta, the result is exact.
//
// If the deltas differ, it is hard to find out which adds make a given sum
// (this is the subset sum problem). For different deltas, the result is Legal
// if sweep finds a linearization, Illegal if findViolations finds an impossible
// read, and Inapplicable in all other cases.
//
// A conflict consists of a read and the adds that make its sum impossible. Some
// conflicts also contain an earlier read. In such a conflict, all adds can have
// taken effect after the earlier read.
func Decide(ops []spec.Op[In, int64], b spec.Budget) spec.Finding[int64] {
	const bytesEach = 60
	if f, refused := spec.Refusal(ops, b, bytesEach); refused {
		return f
	}
	d := &decider{Timeline: spec.NewTimeline(ops, ranks.Upto(len(ops)))}
	d.Ops = ops
	if !d.compareAmounts() {
		return spec.Finding[int64]{Outcome: spec.Inapplicable, Why: "the sum of all adds overflows"}
	}
	order, legal := d.findOrder(b)
	switch {
	case b.Stopped():
		return spec.Finding[int64]{Why: spec.OutOfTime}
	case legal:
		return spec.Finding[int64]{Outcome: spec.Legal, Order: order}
	case d.findViolations():
		return d.Finding()
	case d.unit == 0:
		return spec.Finding[int64]{Outcome: spec.Inapplicable, Why: "the adds are of different amounts"}
	}
	return spec.Finding[int64]{Why: "no order was found, and no reason"}
}

type decider struct {
	spec.Report[In, int64]
	spec.Timeline
	unit, sign int64 // the delta and the sign that all adds have, or 0
}

// largest is the limit for sums, so that no calculation can overflow.
const largest = math.MaxInt64 / 4

// compareAmounts sets unit and sign. It returns false if a sum could overflow.
func (d *decider) compareAmounts() bool {
	d.unit, d.sign = 1, 1
	total := int64(0)
	for n, i := range spec.Where(d.Ops, changes) {
		delta := d.Ops[i].In.Delta
		total += max(delta, -delta)
		if delta < -largest || delta > largest || total > largest {
			return false
		}
		if n == 0 {
			d.unit, d.sign = delta, int64(cmp.Compare(delta, 0))
		}
		if delta != d.unit {
			d.unit = 0
		}
		if delta*d.sign < 0 {
			d.sign = 0
		}
	}
	return true
}

// sweep looks for a linearization. It visits the operations in the order of
// their returns, and lets each add take effect as late as possible: when the
// add returns, or when an earlier read returns whose sum must include the add.
// Waiting is never a disadvantage. If a read needs adds, sweep first uses the
// adds that return first, because the others can wait longer. It uses crashed
// adds last. A read takes effect as soon as the counter has the sum that the
// read returned.
type sweep struct {
	*decider
	pending ranks.Heap        // adds that were called, by their returns
	waiting map[int64][]int32 // reads that were called, by their sums
	done    []bool
	sum     int64
	order   []int32
}

func (d *decider) findOrder(b spec.Budget) (order []int32, legal bool) {
	s := &sweep{decider: d, waiting: map[int64][]int32{}, done: make([]bool, len(d.Ops)), order: make([]int32, 0, len(d.Ops))}
	for i := range spec.Sweep(d.Ops, d.Timeline, b, s.addCalled) {
		switch {
		case s.done[i]:
		case d.Ops[i].In.Verb == Add:
			s.apply(i)
		case !s.reachSum(d.Ops[i].Out):
			return nil, false
		}
	}
	return s.order, true
}

func (s *sweep) addCalled(i int32) {
	switch o := &s.Ops[i]; {
	case changes(o):
		s.pending.Push(i, o.Return)
	case o.Crashed:
	case o.In.Verb == Add || o.Out == s.sum:
		s.apply(i)
	default:
		s.waiting[o.Out] = append(s.waiting[o.Out], i)
	}
}

// apply lets operation i take effect, and then the reads that waited for the new sum.
func (s *sweep) apply(i int32) {
	s.done[i], s.order = true, append(s.order, i)
	if changes(&s.Ops[i]) {
		s.sum += s.Ops[i].In.Delta
		for _, read := range s.waiting[s.sum] {
			s.apply(read)
		}
		delete(s.waiting, s.sum)
	}
}

// takePending removes up to n adds that have not taken effect from the heap.
func (s *sweep) takePending(n int64) (adds []int32) {
	for int64(len(adds)) < n && len(s.pending) > 0 {
		if i := s.pending.Pop(); !s.done[i] {
			adds = append(adds, i)
		}
	}
	return adds
}

// If the adds have different amounts, reachSum chooses among maxOpenAdds of them, in
// at most maxSubsetSteps steps.
const (
	maxOpenAdds    = 24
	maxSubsetSteps = 10_000
)

// reachSum applies pending adds, and reports whether the counter then has the given sum.
func (s *sweep) reachSum(sum int64) bool {
	var chosen []int32
	if s.unit != 0 {
		chosen = s.takePending((sum - s.sum) / s.unit)
	} else {
		open, steps := s.takePending(maxOpenAdds), maxSubsetSteps
		chosen = s.subset(open, sum-s.sum, nil, &steps)
		for _, i := range open {
			s.pending.Push(i, s.Ops[i].Return)
		}
	}
	for _, i := range chosen {
		s.apply(i)
	}
	return s.sum == sum
}

// subset extends `chosen` by open adds that make up the missing sum, or returns nil.
func (s *sweep) subset(open []int32, missing int64, chosen []int32, steps *int) []int32 {
	*steps--
	if missing == 0 {
		return chosen
	} else if *steps < 0 {
		return nil
	}
	for k, i := range open {
		if found := s.subset(open[k+1:], missing-s.Ops[i].In.Delta, append(chosen, i), steps); found != nil {
			return found
		}
	}
	return nil
}
