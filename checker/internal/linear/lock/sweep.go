package lock

import (
	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/checker/internal/ranks"
)

// decideUnowned decides the history of a lock that anyone may release, in O(n
// log n) time. It visits the operations in the order of their returns, and lets
// each take effect as late as possible. An operation must take effect when it
// returns. If the lock is in the wrong state for this operation, an operation
// of the other verb must take effect first. Of the operations called so far,
// decideUnowned takes the one that returns first, and crashed operations last.
// This choice is never a disadvantage, because the other operations can wait
// longer.
func decideUnowned(l Lock, ops []op, b spec.Budget) spec.Finding[Out] {
	var pending [2]ranks.Heap // by verb
	var lastCall int64
	called := func(i int32) {
		pending[ops[i].In.Verb].Push(i, ops[i].Return)
		lastCall = ops[i].Call
	}
	done, order := make([]bool, len(ops)), make([]int32, 0, len(ops))
	wants := Acquire // the verb that is legal next
	for i := range spec.Sweep(ops, spec.NewTimeline(ops, ranks.Upto(len(ops))), b, called) {
		for ; !done[i]; wants = Release - wants {
			if len(pending[wants]) == 0 {
				return spec.Finding[Out]{Outcome: spec.Illegal, Frontier: lastCall, Conflicts: findConflict(l, ops, ops[i].Return, b)}
			}
			next := pending[wants].Pop()
			done[next], order = true, append(order, next)
		}
	}
	return spec.Finding[Out]{Outcome: spec.Legal, Order: order}
}
