package addremoveset

import (
	"cmp"
	"slices"
	"sort"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/checker/internal/ranks"
)

type op = spec.Op[In, Out]

// element holds the operations on one element of the set.
type element = spec.Timeline

// flip is a change of an element from absent to present, or from present to
// absent. The operation `op` makes the change at the time `at`.
type flip struct {
	op int32
	at int64
}

// outcome is the result for one element of the set.
type outcome struct {
	flips  []flip // changes to present, absent, present, ...; up to the failure, if there is one
	failed int32  // the operation that no flips can make legal, or -1
	why    string // why the element is undecided
}

type decider struct {
	spec.Report[In, Out]
	kinds []kind
	used  []bool  // by operation: whether it flipped its element
	bits  []uint8 // by operation: its bit in the fields of state
	b     spec.Budget
	steps int64 // steps left
	// `order` lists the operations that take effect. They are sorted by their times,
	// and at equal times by their turns.
	order        []int32
	times, turns []int64 // by operation
}

func newDecider(ops []op, b spec.Budget) *decider {
	n := len(ops)
	d := &decider{b: b, steps: cmp.Or(b.Steps, defaultSteps), kinds: make([]kind, n), used: make([]bool, n), bits: make([]uint8, n)}
	d.Ops = ops
	for i, o := range ops {
		d.kinds[i] = kindOf(o.In, o.Out, o.Crashed)
	}
	return d
}

// Decide decides whether ops are linearizable. If all answers of completed adds
// and removes are known, the result is exact and takes O(n log n) time.
//
// If some answers of an element are unknown, Decide needs a search for this
// element. The budget limits the steps of the search. If the budget sets no
// limit, the search takes at most defaultSteps steps. The finding is Undecided
// if the steps run out. The finding is also Undecided if more than 64
// operations on one of these elements run at once.
//
// The finding has at most one conflict for each element.
func Decide(ops []spec.Op[In, Out], b spec.Budget) spec.Finding[Out] {
	const bytesEach = 200 // measured
	if spec.Exceeds(b, len(ops), bytesEach) {
		return spec.Finding[Out]{Why: spec.OutOfMemory}
	}
	d := newDecider(ops, b)
	d.order, d.times, d.turns = make([]int32, 0, len(ops)), make([]int64, len(ops)), make([]int64, len(ops))
	var failed []illegalElement
	why := ""
	for _, e := range d.groupByElement() {
		switch f := d.decideElement(e); {
		case b.Stopped():
			return spec.Finding[Out]{Why: spec.OutOfTime}
		case f.why != "":
			why = f.why
		case f.failed >= 0:
			failed = append(failed, illegalElement{e, f})
		case len(failed) == 0 && why == "":
			d.scheduleOps(e, f.flips)
		}
	}
	slices.SortStableFunc(failed, func(a, b illegalElement) int { return cmp.Compare(ops[a.failed].Return, ops[b.failed].Return) })
	for _, f := range failed[:min(len(failed), spec.MaxConflicts)] {
		d.Refute(d.explainElement(f), d.shrinkElement(f)...)
	}
	switch {
	case d.Refuted():
		return d.Finding()
	case why != "":
		return spec.Finding[Out]{Why: why}
	}
	order := ranks.Sorted(d.order, func(i int32) int64 { return d.turns[i] })
	return spec.Finding[Out]{Outcome: spec.Legal, Order: ranks.Sorted(order, func(i int32) int64 { return d.times[i] })}
}

// decideElement looks for a legal order of the operations on one element.
func (d *decider) decideElement(e element) outcome {
	if slices.ContainsFunc(e.Calls, func(i int32) bool { return d.kinds[i].blind() }) {
		return d.searchElement(e)
	}
	return d.decideGreedily(e)
}

func (d *decider) groupByElement() []element {
	values := spec.NewValues(d.Ops, func(in In) (int32, bool) { return in.V, true })
	all, whole := make([]element, values.Len()), spec.NewTimeline(d.Ops, ranks.Upto(len(d.Ops)))
	sizes := make([]int, len(all))
	for i := range d.Ops {
		sizes[values.Lookup(d.Ops[i].In.V)]++
	}
	for slot, n := range sizes {
		all[slot] = element{Calls: make([]int32, 0, n), Returns: make([]int32, 0, n)}
	}
	for _, i := range whole.Calls {
		e := &all[values.Lookup(d.Ops[i].In.V)]
		e.Calls = append(e.Calls, i)
	}
	for _, i := range whole.Returns {
		e := &all[values.Lookup(d.Ops[i].In.V)]
		e.Returns = append(e.Returns, i)
	}
	return all
}

// decideGreedily decides an element if the answers of all its completed adds
// and removes are known. It visits the operations in the order of their
// returns, and flips the element as late as possible: when an operation returns
// that needs the flip. For the flip, it uses the pending operation that returns
// first, or a crashed operation if there is no other. No other choice is
// better, because every completed add or remove that flips the element must
// flip it exactly once. Crashed operations remain available for later flips.
func (d *decider) decideGreedily(e element) outcome {
	f := outcome{failed: -1}
	var pending [2]ranks.Heap // by the state after the flip
	var crashed [2][]int32
	called := func(i int32) {
		if k := d.kinds[i]; k.flips() {
			d.used[i] = false
			pending[k.stateAfter()].Push(i, d.Ops[i].Return)
		} else if k.maybe() {
			crashed[k.stateAfter()] = append(crashed[k.stateAfter()], i)
		}
	}
	state := 0
	change := func(to int, at int64) bool {
		var i int32
		switch {
		case len(pending[to]) > 0:
			i = pending[to].Pop()
		case len(crashed[to]) > 0:
			i, crashed[to] = crashed[to][0], crashed[to][1:]
		default:
			return false
		}
		d.used[i], state, f.flips = true, to, append(f.flips, flip{i, at})
		return true
	}
	for x := range spec.Sweep(d.Ops, e, d.b, called) {
		now := d.Ops[x].Return
		k, ok := d.kinds[x], true
		switch to := k.stateAfter(); {
		case k.flips():
			// Other operations that return at the same time may flip the
			// element before x.
			for ok && !d.used[x] {
				ok = (state != to || change(1-to, now)) && change(to, now)
			}
		case k.reads() && state != to:
			before := len(f.flips) > 0 && f.flips[len(f.flips)-1].at >= d.Ops[x].Call
			ok = before || change(to, now)
		}
		if !ok {
			f.failed = x
			return f
		}
	}
	return f
}

// scheduleOps determines when each operation on an element takes effect. An
// operation that flips the element takes effect at the time of the flip. Every
// other operation takes effect as soon as the element is in the state that the
// operation needs.
func (d *decider) scheduleOps(e element, flips []flip) {
	for _, i := range e.Calls {
		d.used[i] = false
	}
	for k, f := range flips {
		d.used[f.op] = true
		d.scheduleOp(f.op, f.at, 2*k+2)
	}
	for _, i := range e.Calls {
		if d.Ops[i].Crashed || d.used[i] {
			continue
		}
		o := &d.Ops[i]
		if d.kinds[i] == anything {
			d.scheduleOp(i, o.Call, 0)
			continue
		}
		// After k flips, the element is in the set if k is odd.
		k := sort.Search(len(flips), func(k int) bool { return flips[k].at >= o.Call })
		if k%2 != d.kinds[i].stateAfter() {
			k++
		}
		at := o.Call
		if k > 0 {
			at = max(at, flips[k-1].at)
		}
		d.scheduleOp(i, at, 2*k+1)
	}
}

func (d *decider) scheduleOp(i int32, at int64, turn int) {
	d.order, d.times[i], d.turns[i] = append(d.order, i), at, int64(turn)
}
