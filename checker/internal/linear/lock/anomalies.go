package lock

import (
	"fmt"
	"slices"
)

// report adds a conflict that exists when the operation `at` has returned.
func (w *holdFinder) report(at int32, say string, among ...int32) {
	w.RefuteAt(w.Ops[at].Return, say, among...)
}

func (w *holdFinder) reportTooManyAcquires(o *owner, i int32) {
	first := o.open[0]
	say := fmt.Sprintf("{%d} returned {%d<%d} before {%d} began, and the same owner had not released in between", first, first, i, i)
	if w.lock.Limit > 1 {
		say = fmt.Sprintf("the owner of {%d} had acquired %d times without a release by {%d<%d} later, which is the limit; yet {%d} succeeded", first, w.lock.Limit, first, i, i)
	}
	w.report(i, say, append(slices.Clone(o.open), i)...)
}

func (w *holdFinder) reportNotHeld(o *owner, i int32) {
	if o.held == none {
		w.report(i, fmt.Sprintf("{%d} succeeded, but its owner had never acquired", i), i)
		return
	}
	last := w.holds[o.held].last
	say := fmt.Sprintf("{%d} ended the last hold of its owner {%d<%d} before {%d} began; yet {%d} succeeded, with nothing to release", last, last, i, i, i)
	if w.Ops[last].Crashed {
		say = fmt.Sprintf("{%d} ended the last hold of its owner; yet {%d} succeeded, with nothing to release", last, i)
	}
	w.report(i, say, w.partner[last], last, i)
}

func (w *holdFinder) reportTwoTokens(h *holding, i int32) {
	say := fmt.Sprintf("{%d} got token %d and {%d<%d} later {%d}, in the same hold, got token %d", h.tokenBy, h.token, h.tokenBy, i, i, w.Ops[i].Out.Token)
	w.report(i, say, h.first, h.tokenBy, i)
}

// reportOverlap explains that hold b began during hold a.
func (w *holdFinder) reportOverlap(a, b *holding) {
	say := fmt.Sprintf("{%d} holds the lock, and no release of it had begun when {%d} returned with the lock too", a.first, b.first)
	switch {
	case a.last != none:
		say = fmt.Sprintf("{%d} holds the lock until {%d} at least, which began {%d<%d} after {%d} had returned with the lock too", a.first, a.last, b.first, a.last, b.first)
	case a.nested:
		say = fmt.Sprintf("{%d} holds the lock and it had not been released as often as acquired; yet {%d} returned with it", a.first, b.first)
	}
	w.report(b.first, say, a.first, a.last, b.first)
}

// reportNested explains that hold b must take place during hold a. The acquire
// of b crashed, but the release of b returned.
func (w *holdFinder) reportNested(a, b *holding) {
	say := fmt.Sprintf("{%d} began {%d<%d} after {%d} had returned with the lock, which had not been released when it returned; yet it released it, as if {%d} had succeeded in between", b.last, a.first, b.last, a.first, b.first)
	if a.last != none {
		say = fmt.Sprintf("{%d} began {%d<%d} after {%d} had returned with the lock and returned {%d<%d} before its release {%d} began; so {%d} cannot have succeeded in between", b.last, a.first, b.last, a.first, b.last, a.last, a.last, b.first)
	}
	w.report(b.last, say, a.first, a.last, b.first, b.last)
}

// reportStaleToken explains that hold b came after hold a, but its token is not
// greater.
func (w *holdFinder) reportStaleToken(a, b *holding) {
	say := fmt.Sprintf("{%d} got token %d and {%d} ended its hold before {%d} returned; yet that got token %d, which is not greater", a.tokenBy, a.token, a.last, b.tokenBy, b.token)
	w.report(b.tokenBy, say, a.tokenBy, a.last, b.tokenBy)
}
