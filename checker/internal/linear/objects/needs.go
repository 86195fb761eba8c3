package objects

import (
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
)

// Needs is for a stack or a priority queue. It is explained in package spec, like
// the other functions of this file.
func Needs(ops []spec.Op[In, int32]) [][]int32 {
	return spec.NeedSameValue(ops, func(in In) bool { return in.Verb == Take }, func(o *spec.Op[In, int32]) (int32, bool) {
		if o.In.Verb == Take {
			return o.Out, !o.Crashed && o.Out != None
		}
		return o.In.Value, true
	})
}

// NeedsSemaphore lets each operation need all that change the semaphore.
func NeedsSemaphore(ops []spec.Op[Permits, bool]) [][]int32 {
	return spec.NeedAll(ops, func(o *spec.Op[Permits, bool]) bool { return o.Crashed || o.Out })
}

// NeedsNumber lets each operation need all that change the number.
func NeedsNumber(ops []spec.Op[NumberIn, int64]) [][]int32 {
	return spec.NeedAll(ops, func(o *spec.Op[NumberIn, int64]) bool { return o.In.Verb != ReadNumber })
}

// NeedsSet is explained in package spec. Each operation needs all adds and removes,
// because a read returns the whole set.
func NeedsSet(ops []spec.Op[SetIn, SetOut]) [][]int32 {
	return spec.NeedAll(ops, func(o *spec.Op[SetIn, SetOut]) bool { return o.In.Verb == Add || o.In.Verb == Remove })
}

// NeedsTransactions lets a read need all operations that set one of its values in its key.
func NeedsTransactions(ops []spec.Op[[]Step, Lists]) [][]int32 {
	setters := map[[2]int32][]int32{}
	for i := range ops {
		for _, s := range ops[i].In {
			if cell := [2]int32{s.Key, s.Value}; s.Verb != ReadKey {
				setters[cell] = append(setters[cell], int32(i))
			}
		}
	}
	needs := make([][]int32, len(ops))
	for i := range ops {
		for n, seen := range ops[i].Out {
			if seen != nil && len(seen) == 0 {
				seen = []int32{Empty}
			}
			for _, v := range seen {
				if by := setters[[2]int32{ops[i].In[n].Key, v}]; needs[i] == nil {
					needs[i] = slices.Clip(by) // no copy, as there can be many
				} else {
					needs[i] = append(needs[i], by...)
				}
			}
		}
	}
	return needs
}
