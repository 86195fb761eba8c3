package lock

import (
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
)

// Needs is explained in package spec. An acquire and its release need each other. If
// the lock is reentrant, they also need the first and the last operation of their
// hold. If it is unclear which release belongs to which acquire, every operation
// needs all others, but those of a small conflict need only each other.
func Needs(l Lock, ops []spec.Op[In, Out]) [][]int32 {
	w := findHolds(l, ops, spec.Budget{})
	if w.why != "" || w.Refuted() && !l.Owned {
		needs := spec.NeedAll(ops, func(*op) bool { return true })
		for _, c := range decideUnowned(l, ops, spec.Budget{}).Conflicts {
			for _, i := range c.Ops {
				needs[i] = c.Ops
			}
		}
		return needs
	}
	needs := make([][]int32, len(ops))
	for i, hold := range w.in {
		if hold != none {
			needs[i] = slices.DeleteFunc([]int32{w.partner[i], w.holds[hold].first, w.holds[hold].last}, func(j int32) bool { return j == none })
		}
	}
	return needs
}
