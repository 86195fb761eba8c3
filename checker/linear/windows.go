package linear

import (
	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/checker/internal/ranks"
)

const (
	windowMost  = 5       // how many operations a window may need, in multiples of its width
	windowSteps = 100_000 // steps of the search for each part
)

// findViolationInWindows looks for a violation in small parts of a history that
// is too hard to decide as a whole. A part begins as a window: some operations
// that were called one after the other. Then findViolationInWindows adds all
// operations that the operations of the window need (see object.needs). If the
// history is legal, every part of this kind is legal. So one illegal part
// proves that the history is illegal. If all parts are legal, the history
// remains undecided.
func (x *object[S, In, Out]) findViolationInWindows(b spec.Budget) (c spec.Conflict, ok bool) {
	b.Steps = windowSteps
	all := ranks.Upto(len(x.ops))
	for _, width := range []int{12, 40} {
		for start := 0; start < len(all) && !b.Stopped(); start += width / 2 {
			part := spec.WithNeeded(all[start:min(start+width, len(all))], x.needsOf, windowMost*width)
			if part != nil && x.isIllegal(spec.Pick(x.ops, part), b) {
				return spec.Conflict{Ops: part}, true
			}
		}
	}
	return c, false
}
