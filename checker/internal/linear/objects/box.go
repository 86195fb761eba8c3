// Package objects contains the sequential specifications of objects for which
// there is no special algorithm. The search of package wgl decides their
// histories. The search stores many states. To save memory and time, a state is
// immutable, shares common parts with other states, and contains its own hash.
package objects

import (
	"math"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/checker/internal/ranks"
)

// Verb is the kind of an operation on a box. A box is a stack or a priority
// queue.
type Verb uint8

// Put adds a value. Take removes a value.
const (
	Put Verb = iota
	Take
)

// In is the input of an operation on a box.
type In struct {
	Verb  Verb
	Value int32 // what a put adds
}

// The answer None means that a take found the box empty.
const None int32 = math.MinInt32

func isPure(in In, out int32) bool { return in.Verb == Take && out == None }

// boxOuts returns Model.Outs for a box. `next` returns the value that a take gets.
func boxOuts[S any](next func(*S) int32) func(*S, In) []int32 {
	return func(s *S, in In) []int32 {
		switch {
		case in.Verb == Put:
			return []int32{0}
		case s == nil:
			return []int32{None}
		}
		return []int32{next(s)}
	}
}

// Stack returns the specification of a stack: a take returns the latest value.
// The answer to a put is 0. The answer to a take is the value, or None.
func Stack() spec.Model[*cells, In, int32] {
	return spec.Model[*cells, In, int32]{
		Name: "stack",
		Step: func(s *cells, in In, out int32) (*cells, bool) {
			switch {
			case in.Verb == Put:
				return s.push(in.Value), true
			case s == nil:
				return s, out == None
			}
			return s.rest, out == s.value
		},
		Outs:  boxOuts(func(s *cells) int32 { return s.value }),
		Pure:  isPure,
		Equal: (*cells).equal,
		Hash:  (*cells).hash,
		Object: func() func(In, int32) bool {
			var values []int32
			return func(in In, out int32) bool {
				if in.Verb == Put {
					values = append(values, in.Value)
					return true
				}
				last := len(values) - 1
				if last < 0 {
					return out == None
				}
				v := values[last]
				values = values[:last]
				return out == v
			}
		},
	}
}

// Priority returns the specification of a priority queue: a take returns the
// least value. The answer to a put is 0. The answer to a take is the value, or
// None.
func Priority() spec.Model[*tree[number], In, int32] {
	return spec.Model[*tree[number], In, int32]{
		Name: "priority-queue",
		Step: func(s *tree[number], in In, out int32) (*tree[number], bool) {
			switch {
			case in.Verb == Put:
				return increment(s, in.Value), true
			case s == nil:
				return s, out == None
			}
			v := s.least()
			return decrement(s, v), out == v
		},
		Outs:  boxOuts((*tree[number]).least),
		Pure:  isPure,
		Equal: equalTrees[number],
		Hash:  (*tree[number]).hash,
		Object: func() func(In, int32) bool {
			var values ranks.Heap
			return func(in In, out int32) bool {
				if in.Verb == Put {
					values.Push(in.Value, int64(in.Value))
					return true
				}
				if len(values) == 0 {
					return out == None
				}
				return values.Pop() == out
			}
		},
	}
}

// increment and decrement change the number of times that a value is in the
// queue.
func increment(t *tree[number], v int32) *tree[number] {
	n, _ := t.get(v)
	return t.set(v, n+1)
}

func decrement(t *tree[number], v int32) *tree[number] {
	if n, _ := t.get(v); n > 1 {
		return t.set(v, n-1)
	}
	return t.remove(v)
}
