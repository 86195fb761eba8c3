// Package wgl decides linearizability for every object that has a sequential
// specification (spec.Model). It hands the object to the search behind package
// linearize, which goes back to Wing, Gong and Lowe. Because the search can be
// slow, it is used only if no special decider accepts the object or the history.
package wgl

import (
	"fmt"
	"math"
	"reflect"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/internal/search"
)

// Decide decides whether the operations are linearizable. The operations can be
// in any order. At worst, time and memory are exponential in the number of
// concurrent operations. If the search never has to undo a step, time and
// memory are linear in the number of operations.
//
// The fields of the finding depend on its outcome:
//
//   - Legal: Order is set, and Assumed holds the answers of the crashed
//     operations in it.
//   - Illegal: Frontier is set, and there are no conflicts. To find a conflict,
//     the caller must shrink the history. findFrontier explains where to cut it.
//   - Undecided: Why names the budget that ran out. The bytes of the budget are
//     computed, not measured, so the same operations and budget always give the
//     same result. The computed bytes include the memory to which states refer
//     only if S has a method Bytes() int.
//   - Inapplicable: an operation returned before it was called.
//
// Legal is certain. The outcome Illegal is wrong if two different
// configurations had the same hash, because the search would skip the second
// one. For 1e7 configurations, the probability of such an error is below 1e-24.
func Decide[S, In, Out any](m spec.Model[S, In, Out], ops []spec.Op[In, Out], b spec.Budget) spec.Finding[Out] {
	return DecideWithPreference(m, ops, b, nil)
}

// Prefer returns a number for the completed operation op. The search tries the
// operation with the lowest number first. `due` is the remaining operation that
// returned first. `op` and `due` are positions in ops. The result must depend
// only on `op` and `due`.
type Prefer func(op, due int32) int64

// DecideWithPreference is like Decide, but tries operations in the order that
// prefer gives. This order changes the time that the search takes, never the
// outcome. If prefer is nil, the search tries the operations in the order in
// which they returned.
func DecideWithPreference[S, In, Out any](m spec.Model[S, In, Out], ops []spec.Op[In, Out], b spec.Budget, prefer Prefer) spec.Finding[Out] {
	p := search.Problem[S]{
		Ops: make([]search.Op, len(ops)), Init: func() []S { return []S{m.Init} }, Equal: m.Equal, Hash: m.Hash,
		Trusted: true, Prefer: prefer, Budget: search.Budget(b),
	}
	for i := range ops {
		o := &ops[i]
		if !o.Crashed && o.Return < o.Call {
			return spec.Finding[Out]{Outcome: spec.Inapplicable, Why: "an operation returned before it was called"}
		}
		p.Ops[i] = search.Op{Call: o.Call, Return: o.Return, Crashed: o.Crashed, Reads: !o.Crashed && m.Pure(o.In, o.Out)}
	}
	p.Step = func(to []S, from S, op int32) []S {
		o := &ops[op]
		if !o.Crashed {
			if next, ok := m.Step(from, o.In, o.Out); ok {
				return append(to, next)
			}
			return to
		}
		for _, out := range m.Outs(from, o.In) {
			if next, ok := m.Step(from, o.In, out); ok {
				to = append(to, next)
			}
		}
		return to
	}
	p.Twins, p.Class = twins(ops)
	s := search.New(p)
	switch s.Run(0) {
	case search.Legal:
		return legal(m, ops, s)
	case search.Illegal:
		return spec.Finding[Out]{Outcome: spec.Illegal, Frontier: findFrontier(p.Ops, ops[s.Stuck()].Return)}
	case search.OutOfBytes:
		return spec.Finding[Out]{Why: spec.OutOfMemory}
	case search.OutOfSteps:
		return spec.Finding[Out]{Why: spec.OutOfSteps}
	}
	return spec.Finding[Out]{Why: spec.OutOfTime}
}

// twins returns the functions by which the search recognizes operations with
// the same argument and the same answer.
func twins[In, Out any](ops []spec.Op[In, Out]) (same func(a, b int32) bool, class func(int32) any) {
	if !reflect.TypeFor[In]().Comparable() {
		return func(a, b int32) bool { return ops[a].Crashed && reflect.DeepEqual(ops[a].In, ops[b].In) },
			func(op int32) any { return fmt.Sprintf("%#v", ops[op].In) }
	}
	answers := reflect.TypeFor[Out]().Comparable()
	same = func(a, b int32) bool {
		x, y := &ops[a], &ops[b]
		return any(x.In) == any(y.In) && (x.Crashed || answers && any(x.Out) == any(y.Out))
	}
	return same, func(op int32) any { return ops[op].In }
}

// legal returns the linearization that the search found, with the answers that
// its crashed operations must have had.
func legal[S, In, Out any](m spec.Model[S, In, Out], ops []spec.Op[In, Out], s *search.Search[S]) spec.Finding[Out] {
	f := spec.Finding[Out]{Outcome: spec.Legal, Order: make([]int32, 0, len(ops))}
	before := m.Init
	for op, after := range s.Path() {
		if o := &ops[op]; o.Crashed {
			if f.Assumed == nil {
				f.Assumed = map[int32]Out{}
			}
			for _, out := range m.Outs(before, o.In) {
				if next, ok := m.Step(before, o.In, out); ok && m.Equal(next, after) {
					f.Assumed[op] = out
					break
				}
			}
		}
		f.Order, before = append(f.Order, op), after
	}
	return f
}

// findFrontier returns spec.Finding.Frontier for an illegal history.
//
// D is the latest return that the search reached but could not pass. The
// operations that returned before D have a linearization. The operations that
// were called up to the time D have no linearization. Suppose that only the
// beginning of the history is checked. A beginning that ends at D or earlier
// can still be legal. But a beginning is illegal if all operations that were
// called up to the time D have returned in it. findFrontier returns the time of
// the last call up to the time D.
//
// Often, the history is illegal as soon as the operation that ends at D has
// returned. The history is certainly illegal at that moment if no operation
// that was running at D could have had another answer. Two kinds of operations
// could have had another answer: a failed compare-and-set, which could have
// succeeded, and operations that change the state in a way that depends on
// their answer.
func findFrontier(ops []search.Op, d int64) int64 {
	last := int64(math.MinInt64)
	for _, o := range ops {
		if o.Call <= d {
			last = max(last, o.Call)
		}
	}
	return last
}
