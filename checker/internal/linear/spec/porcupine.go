package spec

import (
	"math"
	"time"

	"github.com/anishathalye/porcupine"
)

// Porcupine checks the operations with porcupine, an independent checker of
// linearizability. Porcupine returns Undecided if the timeout expires. If the
// timeout is 0, there is no limit. Porcupine needs exponential time and memory,
// so use it only for few operations.
func Porcupine[S, In, Out any](m Model[S, In, Out], ops []Op[In, Out], timeout time.Duration) Outcome {
	model, history := forPorcupine(m, ops)
	return outcomeOf(porcupine.CheckOperationsTimeout(model, history, timeout))
}

// SecondOpinion is like Porcupine, but counts steps and not time. So the same operations
// have the same outcome on every machine. It also returns the steps that it used.
func SecondOpinion[S, In, Out any](m Model[S, In, Out], ops []Op[In, Out], b Budget) (Outcome, int64) {
	model, history := forPorcupine(m, ops)
	meter := newMeter(b, len(ops))
	result := porcupine.CheckOperationsTimeout(meter.limit(model), history, 0)
	return meter.outcome(result), meter.used
}

// LeastSteps returns the steps that SecondOpinion needs for n operations if it never goes back.
func LeastSteps(n int) int64 { return int64(n) * (stepsToPrepare + stepsToTake(n)) }

// stepsToPrepare is what each operation costs before the search begins.
const stepsToPrepare = 12

// stepsToTake is what it costs to take one of n operations, if trying one costs 1. porcupine
// then stores a set of all operations, and the state.
func stepsToTake(n int) int64 { return 8 + int64(n)/64 }

// meter counts the steps of porcupine.
type meter struct {
	Budget
	take, used int64
	exhausted  bool
}

func newMeter(b Budget, ops int) *meter {
	if b.Steps == 0 {
		b.Steps = math.MaxInt64
	}
	return &meter{Budget: b, take: stepsToTake(ops), used: int64(ops) * stepsToPrepare}
}

// limit returns a model that refuses every operation once the budget is used up. That ends the
// search at once.
func (m *meter) limit(model porcupine.Model) porcupine.Model {
	step := model.Step
	model.StepContext = nil
	model.Step = func(state, input, output any) (bool, any) {
		if m.used >= m.Steps || m.Stopped() {
			m.exhausted = true
			return false, nil
		}
		ok, next := step(state, input, output)
		m.used++
		if ok {
			m.used += m.take - 1 + stepsToKeep(next)
		}
		return ok, next
	}
	return model
}

// stepsToKeep is what a large state costs. porcupine compares each of several possible
// states with all others.
func stepsToKeep(state any) (steps int64) {
	switch s := state.(type) {
	case []int32:
		return int64(len(s)) / 16
	case string:
		return int64(len(s)) / 64
	case []any:
		for _, possible := range s {
			steps += int64(len(s)) - 1 + stepsToKeep(possible)
		}
	}
	return steps
}

func (m *meter) outcome(r porcupine.CheckResult) Outcome {
	if m.exhausted {
		return Undecided
	}
	return outcomeOf(r)
}

func outcomeOf(r porcupine.CheckResult) Outcome {
	switch r {
	case porcupine.Ok:
		return Legal
	case porcupine.Illegal:
		return Illegal
	}
	return Undecided
}

// forPorcupine translates a model and its operations. Each input is an *Op.
//
// porcupine assumes that every operation takes effect. But a crashed operation may
// never take effect. So there is a marker after all operations that returned, with the
// input nil. Operations after the marker have no effect. A crashed operation has no end,
// so porcupine can always place it after the marker.
func forPorcupine[S, In, Out any](m Model[S, In, Out], ops []Op[In, Out]) (porcupine.Model, []porcupine.Operation) {
	history := make([]porcupine.Operation, 0, len(ops)+1)
	last, crashed := int64(0), false
	for i := range ops {
		o := &ops[i]
		history = append(history, porcupine.Operation{ClientId: i, Input: o, Call: o.Call, Return: o.Return})
		last = max(last, o.Call)
		if o.Return < Never {
			last = max(last, o.Return)
		}
		crashed = crashed || o.Crashed
	}
	if !crashed {
		return completed(m), history
	}
	nondeterministic := withCrashes(m)
	marker := porcupine.Operation{ClientId: len(ops), Input: (*Op[In, Out])(nil), Call: last + 1, Return: Never}
	return nondeterministic.ToModel(), append(history, marker)
}

func completed[S, In, Out any](m Model[S, In, Out]) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return m.Init },
		Step: func(state, input, _ any) (bool, any) {
			o := input.(*Op[In, Out])
			next, ok := m.Step(state.(S), o.In, o.Out)
			return ok, next
		},
		Equal: func(a, b any) bool { return m.Equal(a.(S), b.(S)) },
		Hash:  func(s any) uint64 { return m.Hash(s.(S)) },
	}
}

// ended is the state after the marker, see forPorcupine.
type ended struct{}

func withCrashes[S, In, Out any](m Model[S, In, Out]) porcupine.NondeterministicModel {
	return porcupine.NondeterministicModel{
		Init: func() []any { return []any{m.Init} },
		Step: func(state, input, _ any) []any {
			o := input.(*Op[In, Out])
			s, going := state.(S)
			if o == nil || !going {
				return []any{ended{}}
			}
			outs := []Out{o.Out}
			if o.Crashed {
				outs = m.Outs(s, o.In)
			}
			var next []any
			for _, out := range outs {
				if n, ok := m.Step(s, o.In, out); ok && !(o.Crashed && m.Equal(n, s)) {
					next = append(next, n)
				}
			}
			return next
		},
		Equal: func(a, b any) bool {
			x, ok := a.(S)
			y, both := b.(S)
			return ok == both && (!ok || m.Equal(x, y))
		},
		Hash: func(s any) uint64 {
			if s, ok := s.(S); ok {
				return m.Hash(s)
			}
			return 0
		},
	}
}
