package lock

import (
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/checker/internal/ranks"
)

type op = spec.Op[In, Out]

// holding is the time during which an owner has the lock. A hold begins with an
// acquire by an owner that does not have the lock. A hold ends with the release
// after which the owner no longer has the lock. No operation of another owner
// can take effect during a hold, so a linearization can keep the operations of
// a hold together.
type holding struct {
	first, last int32 // first: the first acquire, or none if the hold is ignored; last: the last release, or none
	// from is the time when the first operation of the hold
	// returned. `until` is the time when the last operation of the hold was
	// called, or Never if the lock was not released. If from < until, the owner
	// had the lock during this whole time. If from >= until, the hold may take
	// place at a single moment between `until` and `from`.
	from, until int64
	token       int64
	nested      bool  // it has more than one acquire
	tokenBy     int32 // the acquire that returned the token
}

const none int32 = -1

// isLasting reports whether the hold is a lasting hold, which means that the
// owner certainly had the lock for some time. All other holds are brief holds.
func (h *holding) isLasting() bool { return h.from < h.until }

// owner stores what findHolds knows so far about one owner of the lock.
type owner struct {
	open   []int32 // acquires that have not been released
	held   int32   // its latest hold, or none
	latest int32   // its latest operation
	broken bool    // it did something illegal; its other operations are ignored
}

// holdFinder visits the operations in the order of their calls, and assigns
// each to a hold of its owner.
type holdFinder struct {
	spec.Report[In, Out]
	lock    Lock
	byCall  []int32
	holds   []holding
	partner []int32 // by acquire: its release; by release: its acquire
	in      []int32 // by operation: its hold
	why     string  // why the holds cannot be determined
}

// findHolds finds the holds of all owners. If it cannot determine the holds, it
// sets holdFinder.why. There are two possible reasons. One reason is that
// operations of one owner overlap. The other reason is that an owner continued
// after a crashed operation, and its next operation does not show whether the
// crashed operation took effect.
//
// If the last operation of an owner crashed, findHolds ignores this operation,
// unless it is a release that ends a hold. A linearization does not need the
// ignored operation.
func findHolds(l Lock, ops []op, b spec.Budget) *holdFinder {
	w := &holdFinder{lock: l, byCall: spec.ByCall(ops, ranks.Upto(len(ops))), partner: slices.Repeat([]int32{none}, len(ops))}
	w.Ops, w.in = ops, slices.Clone(w.partner)
	var owners []*owner
	byName := map[int32]*owner{}
	for _, i := range w.byCall {
		o := byName[ops[i].In.Owner]
		if o == nil {
			o = &owner{held: none, latest: none}
			owners, byName[ops[i].In.Owner] = append(owners, o), o
		}
		w.addOp(o, i)
		if w.why != "" || b.Stopped() {
			return w
		}
		o.latest = i
	}
	for _, o := range owners {
		if last := &ops[o.latest]; last.Crashed && last.In.Verb == Release && !o.broken {
			w.lastRelease(o)
		}
		switch {
		case len(o.open) == 0:
		case o.broken: // the owner's later operations were ignored, so the end of the hold is unknown
			w.holds[o.held].first = none
		default:
			w.holds[o.held].until = spec.Never
		}
	}
	return w
}

// lastRelease decides what to do with a crashed release, if it is the last
// operation of its owner.
func (w *holdFinder) lastRelease(o *owner) {
	switch {
	case len(o.open) == 1:
		w.addToHold(o, o.latest)
	case !w.lock.Owned:
		w.why = "a crashed release may belong to the acquire of another owner"
	}
}

// addOp processes operation i, the next operation of its owner. If the owner's
// previous operation crashed, addOp first finds out whether that operation took
// effect.
func (w *holdFinder) addOp(o *owner, i int32) {
	if o.latest != none {
		switch p := &w.Ops[o.latest]; {
		case p.Crashed && o.broken:
			return
		case p.Crashed && !w.provesCrashed(o, i):
			w.why = "it is unknown whether a crashed operation took effect, as its owner continued"
			return
		case p.Crashed:
			w.addToHold(o, o.latest)
		case p.Return >= w.Ops[i].Call:
			w.why = "operations of one owner overlap"
			return
		}
	}
	if !w.Ops[i].Crashed && !o.broken {
		w.addToHold(o, i)
	}
}

// provesCrashed reports whether operation i proves that the operation before it
// took effect. Both operations belong to the same owner, and the earlier one
// crashed. If anyone may release the lock, operation i cannot prove this,
// because another owner may have acquired or released the lock.
func (w *holdFinder) provesCrashed(o *owner, i int32) bool {
	if w.Ops[i].Crashed || !w.lock.Owned {
		return false
	}
	if w.Ops[o.latest].In.Verb == Acquire {
		return len(o.open) == 0 && w.Ops[i].In.Verb == Release
	}
	return len(o.open) == w.lock.Limit && w.Ops[i].In.Verb == Acquire
}

// addToHold adds an operation that took effect to a hold of its owner.
func (w *holdFinder) addToHold(o *owner, i int32) {
	if w.Ops[i].In.Verb == Acquire {
		if len(o.open) == w.lock.Limit {
			w.reportTooManyAcquires(o, i)
			o.broken = true
			return
		}
		o.open = append(o.open, i)
		if len(o.open) == 1 {
			o.held = int32(len(w.holds))
			w.holds = append(w.holds, holding{first: i, last: none, from: spec.Never, until: w.Ops[i].Call, tokenBy: none})
		} else {
			w.holds[o.held].nested = true
		}
		w.extendHold(o.held, i)
		w.setToken(o.held, i)
		return
	}
	if len(o.open) == 0 {
		w.reportNotHeld(o, i)
		o.broken = true
		return
	}
	a := o.open[len(o.open)-1]
	o.open = o.open[:len(o.open)-1]
	w.partner[a], w.partner[i] = i, a
	w.extendHold(o.held, i)
	if len(o.open) == 0 {
		w.holds[o.held].last = i
	}
}

func (w *holdFinder) extendHold(hold, i int32) {
	h := &w.holds[hold]
	h.from, h.until = min(h.from, w.Ops[i].Return), max(h.until, w.Ops[i].Call)
	w.in[i] = hold
}

func (w *holdFinder) setToken(hold, i int32) {
	t := w.Ops[i].Out.Token
	if !w.lock.Fenced || t == 0 || w.Ops[i].Crashed {
		return
	}
	h := &w.holds[hold]
	if h.token == 0 {
		h.token, h.tokenBy = t, i
	} else if h.token != t {
		w.reportTwoTokens(h, i)
	}
}
