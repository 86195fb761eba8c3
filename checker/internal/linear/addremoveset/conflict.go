package addremoveset

import (
	"fmt"
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
)

// illegalElement is an element whose operations have no legal order.
type illegalElement struct {
	element
	outcome
}

// shrinkElement returns a small part of the element's operations that is
// illegal by itself. It leaves out the operations that were called after the
// failed operation had returned. It also leaves out the operations that
// returned before some time t, which is as late as possible. But if these
// operations left the element in the set, the part keeps the last add among
// them.
func (d *decider) shrinkElement(f illegalElement) []int32 {
	var all []int32
	from, first := 0, d.Ops[f.failed].Call
	if last := f.lastFlip(); last >= 0 && !d.Ops[last].Crashed { // a crashed one can take effect at any later time
		first = min(first, d.Ops[last].Call)
	}
	for _, i := range f.Calls {
		if d.Ops[i].Call > d.Ops[f.failed].Return || d.kinds[i] == anything {
			continue
		}
		all = append(all, i)
		if d.Ops[i].Call < first {
			from = len(all)
		}
	}
	part := d.shortenOps(all, from, d.tailFrom)
	if part == nil {
		part = all
	}
	part = d.minimizePart(part, f)
	if len(part) <= maxPart {
		return part
	}
	snap := d.shortenOps(all, from, func(ops []int32, at int) ([]int32, int32) { return d.tailAfterFlips(f, ops, at), -1 })
	if snap == nil || len(snap) >= len(part) {
		return part
	}
	return d.minimizePart(snap, f)
}

// maxPart is the length above which shrinkElement also calls tailAfterFlips to
// find a smaller part. The smaller part is a weaker proof, because it relies on
// the flips that the search found.
const maxPart = 30

// shortenOps returns an illegal part of ops, or nil if it finds none. The
// function `cut` returns the part that begins at a given position. shortenOps
// tries the position `from`, and then earlier and earlier ones. If `cut` also
// returns an operation `maybe`, the part must be illegal with it and without
// it.
func (d *decider) shortenOps(ops []int32, from int, cut func(ops []int32, at int) (part []int32, maybe int32)) []int32 {
	for step := 1; from > 0; from, step = from-step, step+step/4+1 {
		part, add := cut(ops, from)
		if len(part) == 0 || !d.isIllegal(part) {
			continue
		}
		if add >= 0 {
			part = append([]int32{add}, part...)
		}
		if add < 0 || d.isIllegal(part) {
			return part
		}
	}
	return nil
}

// lastFlip returns the operation that flipped the element last, or -1.
func (f outcome) lastFlip() int32 {
	if len(f.flips) == 0 {
		return -1
	}
	return f.flips[len(f.flips)-1].op
}

// tailFrom returns a part of ops that begins with the operation at position
// `at`. ops is sorted by call time. Let t be the time when the operation at
// position `at` was called. The part has three kinds of operations:
//
//   - the operations from position `at` on
//   - the earlier adds and removes that had not returned at t; they may have
//     taken effect before t or after it
//   - the last add that returned before t, if the operations that returned
//     before t left the element in the set
//
// If all operations together are legal, the part is legal too. So if the part
// is illegal, all operations together are illegal. If an illegal part would not
// prove that all operations together are illegal, tailFrom returns an empty
// part.
//
// If blind operations returned before t, it is unknown whether the element was
// in the set. For this case, `maybe` is an add that may have put the element
// into the set. If the part is illegal both with `maybe` and without it, all
// operations together are illegal.
func (d *decider) tailFrom(ops []int32, at int) (part []int32, maybe int32) {
	since := d.Ops[ops[at]].Call
	balance, add, blind, busy := 0, int32(-1), false, false
	for _, i := range ops[:at] {
		k := d.kinds[i]
		switch {
		case d.Ops[i].Return >= since:
			busy = busy || !k.maybe()
			if !k.reads() {
				part = append(part, i)
			}
			continue
		case k == flipDown:
			balance--
		case k == flipUp:
			balance++
		}
		blind = blind || k.blind()
		if k.stateAfter() == 1 && !k.reads() && (add < 0 || d.Ops[i].Return > d.Ops[add].Return) {
			add = i
		}
	}
	switch {
	case blind && busy || !blind && balance&^1 != 0:
		return nil, -1
	case blind:
		return append(part, ops[at:]...), add
	case balance == 1:
		part = append(part, add)
	}
	return append(part, ops[at:]...), -1
}

// tailAfterFlips is like tailFrom, but relies on the flips that the search
// found. tailAfterFlips leaves out every operation that had flipped the element
// before the time t, even if the operation had not returned yet. There is one
// exception: if the element was in the set at the time t, the part includes the
// operation that had put it there.
func (d *decider) tailAfterFlips(f illegalElement, ops []int32, at int) []int32 {
	since := d.Ops[ops[at]].Call
	n := 0
	before := map[int32]bool{}
	for ; n < len(f.flips) && f.flips[n].at < since; n++ {
		before[f.flips[n].op] = true
	}
	var part []int32
	for _, i := range ops[:at] {
		if d.Ops[i].Return >= since && !d.kinds[i].reads() && !before[i] {
			part = append(part, i)
		}
	}
	if n%2 == 1 && !slices.Contains(ops[at:], f.flips[n-1].op) {
		part = append(part, f.flips[n-1].op)
	}
	return append(part, ops[at:]...)
}

func (d *decider) isIllegal(part []int32) bool {
	return d.decideElement(spec.NewTimeline(d.Ops, part)).failed >= 0
}

// maxMinimized is the maximum number of operations that minimizePart accepts.
const maxMinimized = 400

// minimizePart removes reads and crashed operations one by one, if the rest stays
// illegal. It keeps the crashed operations that could make the failed one legal,
// because the conflict would prove nothing without them.
func (d *decider) minimizePart(part []int32, f illegalElement) []int32 {
	for n := len(part) - 1; n >= 0 && len(part) <= maxMinimized; n-- {
		i, k := part[n], d.kinds[part[n]]
		if i != f.failed && i != f.lastFlip() && (k.reads() || k.maybe() && k.stateAfter() != d.missingState(f)) {
			if rest := slices.Concat(part[:n], part[n+1:]); d.isIllegal(rest) {
				part = rest
			}
		}
	}
	return part
}

// missingState returns the state that the element should have had before the
// failed operation: 1 for present, 0 for absent.
func (d *decider) missingState(f illegalElement) int {
	k := d.kinds[f.failed]
	if k.flips() {
		return 1 - k.stateAfter()
	}
	return k.stateAfter()
}

func (d *decider) explainElement(f illegalElement) string {
	x, last := f.failed, f.lastFlip()
	found, did, lacked := "not there", "added", "removed"
	if d.missingState(f) == 1 {
		found, did, lacked = "there", "removed", "added"
	}
	text := fmt.Sprintf("{%d} found {=%d} %s, but ", x, d.Ops[x].In.V, found)
	nothing := fmt.Sprintf("nothing that began before {%d} returned can have %s it", x, lacked)
	if last < 0 {
		return text + nothing
	}
	text += fmt.Sprintf("{%d} had %s it", last, did)
	if d.Ops[last].Return < d.Ops[x].Call {
		text += fmt.Sprintf(" and returned {%d<%d} before", last, x)
	}
	if len(f.flips) > 1 {
		nothing += " again"
	}
	return text + ", and " + nothing + " since"
}
