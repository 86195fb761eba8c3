// Package addremoveset decides whether the history of a set is linearizable.
// The operations are add, remove and contains, each on one element. The history
// is linearizable if and only if the history of each element is linearizable
// (Herlihy and Wing, locality). So the package decides each element separately.
package addremoveset

import (
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
)

// Verb is the kind of an operation.
type Verb uint8

// These are the operations of a set.
const (
	Contains Verb = iota
	Add
	Remove
)

// In is the input of an operation on element V.
type In struct {
	Verb Verb
	V    int32
}

// Out is the answer to an operation. OK is true if the element was in
// the set before the operation, so the first add of an element returns false.
// If Known is false, the answer is unknown and OK has no meaning.
type Out struct{ OK, Known bool }

// Model returns the specification of the set. The state of the model is the
// sorted list of elements.
func Model() spec.Model[[]int32, In, Out] {
	return spec.Model[[]int32, In, Out]{
		Name: "set",
		Step: transition,
		Outs: func(s []int32, in In) []Out {
			_, there := slices.BinarySearch(s, in.V)
			return []Out{{OK: there, Known: true}}
		},
		Pure:  func(in In, out Out) bool { return kindOf(in, out, false) <= readPresent },
		Equal: slices.Equal[[]int32],
		Hash:  spec.HashAll,
		Object: func() func(In, Out) bool {
			there := map[int32]bool{}
			return func(in In, out Out) bool {
				ok := !out.Known || out.OK == there[in.V]
				if in.Verb != Contains {
					there[in.V] = in.Verb == Add
				}
				return ok
			}
		},
	}
}

func transition(s []int32, in In, out Out) ([]int32, bool) {
	at, there := slices.BinarySearch(s, in.V)
	switch {
	case out.Known && out.OK != there:
		return s, false
	case in.Verb == Add && !there:
		return slices.Insert(slices.Clone(s), at, in.V), true
	case in.Verb == Remove && there:
		return slices.Delete(slices.Clone(s), at, at+1), true
	}
	return s, true
}

// kind says whether an element must be present or absent before an operation,
// and whether it is present or absent after it.
type kind uint8

const (
	anything    kind = iota // contains with an unknown answer
	readAbsent              // the element was absent, and does not change
	readPresent             // the element was present, and does not change
	flipUp                  // the element was absent, and is present afterwards
	flipDown                // the element was present, and is absent afterwards
	blindUp                 // the element is present afterwards; whether it was present before is unknown
	blindDown               // the element is absent afterwards; whether it was present before is unknown
	maybeUp                 // crashed: like blindUp, or no effect at all
	maybeDown               // crashed: like blindDown, or no effect at all
)

func kindOf(in In, out Out, crashed bool) kind {
	switch {
	case in.Verb == Contains && (crashed || !out.Known):
		return anything
	case in.Verb == Add && crashed:
		return maybeUp
	case in.Verb == Remove && crashed:
		return maybeDown
	case in.Verb == Add && !out.Known:
		return blindUp
	case in.Verb == Remove && !out.Known:
		return blindDown
	case in.Verb == Add && !out.OK:
		return flipUp
	case in.Verb == Remove && out.OK:
		return flipDown
	case out.OK:
		return readPresent
	}
	return readAbsent
}

// stateAfter returns 1 if the element is present after the operation, and 0 if
// it is absent.
func (k kind) stateAfter() int {
	switch k {
	case readPresent, flipUp, blindUp, maybeUp:
		return 1
	}
	return 0
}

func (k kind) reads() bool { return k == readAbsent || k == readPresent }
func (k kind) flips() bool { return k == flipUp || k == flipDown }
func (k kind) blind() bool { return k == blindUp || k == blindDown }
func (k kind) maybe() bool { return k == maybeUp || k == maybeDown }
