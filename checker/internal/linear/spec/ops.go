package spec

import (
	"iter"
	"math"
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/ranks"
)

// Where returns the positions of the operations that meet a condition.
func Where[In, Out any](ops []Op[In, Out], meets func(*Op[In, Out]) bool) (ids []int32) {
	for i := range ops {
		if meets(&ops[i]) {
			ids = append(slices.Grow(ids, len(ops)-i), int32(i)) // it grows only once
		}
	}
	return ids
}

// Pick returns the items at some positions.
func Pick[T any](all []T, ids []int32) []T {
	some := make([]T, len(ids))
	for n, i := range ids {
		some[n] = all[i]
	}
	return some
}

// ByCall returns the positions of some operations, sorted by call time.
func ByCall[In, Out any](ops []Op[In, Out], ids []int32) []int32 {
	return ranks.Sorted(ids, func(i int32) int64 { return ops[i].Call })
}

// ByReturn returns the positions of some operations, sorted by return time.
func ByReturn[In, Out any](ops []Op[In, Out], ids []int32) []int32 {
	return ranks.Sorted(ids, func(i int32) int64 { return ops[i].Return })
}

// Timeline holds some operations in the order of their calls and of their returns.
type Timeline struct{ Calls, Returns []int32 }

// NewTimeline sorts some operations. Returns leaves out the crashed ones.
func NewTimeline[In, Out any](ops []Op[In, Out], ids []int32) Timeline {
	return Timeline{ByCall(ops, ids), slices.DeleteFunc(ByReturn(ops, ids), func(i int32) bool { return ops[i].Crashed })}
}

// Sweep yields the operations in the order of their returns. Before each one, it
// passes those that have been called by then to `called`. It ends early if the
// time runs out.
func Sweep[In, Out any](ops []Op[In, Out], t Timeline, b Budget, called func(int32)) iter.Seq[int32] {
	return func(yield func(int32) bool) {
		calls := t.Calls
		for _, i := range t.Returns {
			for ; len(calls) > 0 && ops[calls[0]].Call <= ops[i].Return; calls = calls[1:] {
				called(calls[0])
			}
			if b.Stopped() || !yield(i) {
				return
			}
		}
	}
}

// Refusal returns the finding of a decider that needs one step and some bytes for
// each operation, if it cannot even begin.
func Refusal[In, Out any](ops []Op[In, Out], b Budget, bytesEach int) (f Finding[Out], refused bool) {
	switch {
	case Exceeds(b, len(ops), bytesEach):
		f.Why = OutOfMemory
	case b.Steps > 0 && int64(len(ops)) > b.Steps:
		f.Why = OutOfSteps
	case slices.ContainsFunc(ops, func(o Op[In, Out]) bool { return !o.Crashed && o.Return < o.Call }):
		f.Outcome, f.Why = Inapplicable, "an operation returned before it was called"
	}
	return f, f.Why != ""
}

// Until returns the history as it was known at some time, and the former position of
// each operation. An operation that had not returned by then counts as crashed.
func Until[In, Out any](ops []Op[In, Out], t int64, pure func(In, Out) bool) (past []Op[In, Out], ids []int32) {
	ids = Where(ops, func(o *Op[In, Out]) bool { return o.Call <= t && (o.Return <= t || o.Crashed || !pure(o.In, o.Out)) })
	past = Pick(ops, ids)
	for i, o := range past {
		if o.Return > t {
			past[i] = Op[In, Out]{In: o.In, Call: o.Call, Return: Never, Crashed: true}
		}
	}
	return past, ids
}

// Values numbers the values that operations have in their inputs.
type Values struct {
	*ranks.Slots
	By     []int32 // by slot: the first operation with this value
	Unique bool    // no two operations have the same value
}

// NewValues numbers the values that the function `value` finds.
func NewValues[In, Out any](ops []Op[In, Out], value func(In) (int32, bool)) Values {
	low, high, n := int32(math.MaxInt32), int32(math.MinInt32), 0
	for i := range ops {
		if v, ok := value(ops[i].In); ok {
			low, high, n = min(low, v), max(high, v), n+1
		}
	}
	x := Values{Slots: ranks.NewSlots(low, high, n), By: make([]int32, 0, n)}
	for i := range ops {
		if v, ok := value(ops[i].In); ok {
			if _, added := x.Add(v); added {
				x.By = append(x.By, int32(i))
			}
		}
	}
	x.Unique = len(x.By) == n
	return x
}
