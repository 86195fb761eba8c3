package addremoveset

import (
	"slices"
	"sort"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
)

// Needs is explained in package spec. An operation needs one add or remove of its
// element: the last one that was called before the operation returned. This add or
// remove needs the previous one, and so on.
func Needs(ops []spec.Op[In, Out]) [][]int32 {
	needs := make([][]int32, len(ops))
	d := newDecider(ops, spec.Budget{})
	for _, e := range d.groupByElement() {
		updates := slices.DeleteFunc(e.Calls, func(i int32) bool { return d.kinds[i] <= readPresent })
		for n := 1; n < len(updates); n++ {
			needs[updates[n]] = []int32{updates[n-1]}
		}
		for _, i := range e.Returns {
			n := sort.Search(len(updates), func(n int) bool { return ops[updates[n]].Call > ops[i].Return })
			if d.kinds[i] != anything && n > 0 && updates[n-1] != i {
				needs[i] = append(needs[i], updates[n-1])
			}
		}
	}
	return needs
}
