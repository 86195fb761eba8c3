// Package spec defines what all deciders of linearizability share: operations,
// the sequential specification of an object, the result of a decider, and a
// check of that result.
//
// A history of operations on one object is linearizable if the operations have
// a linearization. A linearization is an order in which every operation gives
// the answer that it gave in the history. If one operation returned before
// another one was called, it must also come first in the linearization. A
// decider is a function that decides whether a history is linearizable.
//
// Most deciders come with a function Needs, which returns the operations that each
// operation needs. Suppose that some operations are removed from a legal
// history. The remaining operations are still legal if none of them needs a
// removed operation. With this rule, the checker finds a small illegal part of
// a history.
package spec

import (
	"fmt"
	"math"
	"sync/atomic"
)

// The time Never is the Return of an operation that did not return.
const Never = math.MaxInt64

// Op is one operation on one object. Before a decider gets the operations, the
// caller removes two kinds: operations that certainly did not happen, and
// crashed operations that cannot have had an effect, such as reads.
type Op[In, Out any] struct {
	In  In
	Out Out // zero if Crashed
	// Call and Return are the ends of the closed interval in which the
	// operation took effect, as positions on one clock. Operation a precedes b
	// if and only if a.Return < b.Call.
	Call, Return int64
	// Crashed means that the client got no answer. The operation took effect
	// once at any time after Call, or not at all. The Return of a crashed
	// operation is Never.
	Crashed bool
}

// Model is the sequential specification of an object: it says which answers are
// right if the operations run one after the other. S is the type of the
// object's state. Values of S must not be modified.
type Model[S, In, Out any] struct {
	Name string
	Init S
	// Step returns the state of the object after operation `in`. The state
	// before the operation was s, and the answer was `out`. ok is false if
	// `out` is a wrong answer in state s.
	Step func(s S, in In, out Out) (next S, ok bool)
	// Outs returns the right answers to `in` in state s. If the object is
	// nondeterministic, there are several right answers. Outs may omit answers
	// that leave the state unchanged.
	Outs func(s S, in In) []Out
	// Pure reports whether the operation `in` leaves the state unchanged, in
	// every state in which `out` is a right answer. Examples of pure operations
	// are a read, a failed compare-and-set, and a dequeue from an empty queue.
	Pure func(in In, out Out) bool
	// Equal compares two states, and Hash returns the hash of a state. Equal
	// states have equal hashes.
	Equal func(a, b S) bool
	Hash  func(s S) uint64
	// Object returns a new object with a mutable state, which is a fast second
	// implementation of the specification. The object takes one operation after
	// the other and reports whether its answer is right. The object shares no
	// code with Step.
	Object func() func(in In, out Out) bool
}

// Same is Model.Equal for a comparable state.
func Same[S comparable](a, b S) bool { return a == b }

// HashAll is Model.Hash for a list of values.
func HashAll(s []int32) uint64 {
	h := uint64(len(s))
	for _, v := range s {
		h = (h ^ uint64(uint32(v))) * 0x9e3779b97f4a7c15
	}
	return h
}

// Outcome is the result of a decider.
type Outcome uint8

// Inapplicable means that the decider cannot handle these operations, because
// they do not meet its precondition.
const (
	Undecided Outcome = iota
	Legal
	Illegal
	Inapplicable
)

// String returns the name of the outcome.
func (o Outcome) String() string {
	return [...]string{"undecided", "legal", "illegal", "inapplicable"}[o]
}

// Finding is a decider's result for the operations of one object.
type Finding[Out any] struct {
	Outcome
	// Order is a linearization if the outcome is Legal. Order has the positions
	// of the operations that took effect. Order contains all completed
	// operations.
	Order []int32
	// Assumed gives the answers that crashed operations must have had, so that
	// Order is a linearization. For example, Assumed says which element a
	// crashed dequeue took.
	Assumed map[int32]Out
	// If the outcome is Illegal, Conflicts lists the reasons. The earliest
	// reason comes first. If Conflicts is empty, Frontier is set.
	Conflicts []Conflict
	// Frontier is set if a search decided that the history is Illegal, but
	// found no conflicts. Frontier is the time of the last call that the search
	// considered. The operations that were called up to this time have no
	// linearization. Frontier is Never if the decider does not know such a time.
	Frontier int64
	// If the outcome is Undecided or Inapplicable, the field Why gives the
	// reason in one clause: the budget that ran out, or the precondition that
	// does not hold.
	Why string
}

// Conflict is a set of operations that have no linearization, even if all other
// operations are removed.
type Conflict struct {
	// Ops lists the positions of the operations, sorted by Call.
	Ops []int32
	// For the operations in Blind, only the effect matters for the conflict,
	// not the value that they found. Ops contains these operations too. For
	// example, a compare-and-set in Blind counts as a write of its new value.
	Blind []int32
	// At is the time when the last operation that the conflict needs
	// has returned. From this time on, the conflict exists.
	At int64
	// Explanation is a text that explains the conflict. The text has
	// placeholders: {3} stands for operation 3, {=7} for value number 7 (if the
	// decider numbers the values), and {3<5} for the time between the return of
	// operation 3 and the call of operation 5. Example: "{3} returned {3<5}
	// before {5} began".
	Explanation string
}

// Budget limits the resources of one decision. If a field is zero, this
// resource has no limit.
type Budget struct {
	Stop  *atomic.Bool // set when the time has run out
	Bytes int64
	Steps int64
}

// Stopped reports whether the time has run out.
func (b Budget) Stopped() bool { return b.Stop != nil && b.Stop.Load() }

// These are the reasons why a decider gives up.
const (
	OutOfTime   = "the time ran out"
	OutOfMemory = "the memory ran out"
	OutOfSteps  = "the steps ran out"
)

// Exceeds reports whether n items of the given size need more memory than b allows.
func Exceeds(b Budget, n, bytesEach int) bool {
	return b.Bytes > 0 && int64(n)*int64(bytesEach) > b.Bytes
}

// Verify returns an error if order is not a linearization. An order is a
// linearization if it meets four conditions:
//
//   - Every completed operation is in the order.
//   - No operation is in the order twice.
//   - If one operation returned before another one was called, it comes first
//     in the order.
//   - In this order, the object gives the same answers as in the history.
//
// Verify calls the function `object` once for each operation. Verify shares no
// code with the deciders.
func Verify[In, Out any](ops []Op[In, Out], order []int32, assumed map[int32]Out, object func(In, Out) bool) error {
	seen := make([]bool, len(ops))
	latest := int64(math.MinInt64) // latest call so far
	for at, i := range order {
		if i < 0 || int(i) >= len(ops) || seen[i] {
			return fmt.Errorf("verify linearization: entry %d: operation %d is unknown or occurs twice", at, i)
		}
		seen[i] = true
		o := &ops[i]
		if o.Return < latest {
			return fmt.Errorf("verify linearization: entry %d: operation %d had returned before an earlier entry was called", at, i)
		}
		latest = max(latest, o.Call)
		out := o.Out
		if o.Crashed {
			out = assumed[i]
		}
		if !object(o.In, out) {
			return fmt.Errorf("verify linearization: entry %d: operation %d, %v, cannot be answered by %v there", at, i, o.In, out)
		}
	}
	for i := range ops {
		if !seen[i] && !ops[i].Crashed {
			return fmt.Errorf("verify linearization: operation %d is missing", i)
		}
	}
	return nil
}
