// Package queue decides whether the history of a queue is linearizable. The
// queue is either ordered (first in, first out) or a bag, from which any value
// can be dequeued. No value may be enqueued twice.
package queue

import (
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
)

// In is the input of an operation: a dequeue if Deq is true, and
// otherwise an enqueue of V.
type In struct {
	Deq bool
	V   int32
}

// Out is the answer to a dequeue: V, or Empty if the queue was empty.
// Out is zero for an enqueue.
type Out struct {
	V     int32
	Empty bool
}

// Model returns the specification of the queue. The state of the model is the
// list of values in the queue. If the queue is ordered, the oldest value comes
// first. For a bag, the values are sorted.
func Model(ordered bool) spec.Model[[]int32, In, Out] {
	m := spec.Model[[]int32, In, Out]{
		Name:   "queue",
		Pure:   func(in In, out Out) bool { return in.Deq && out.Empty },
		Equal:  slices.Equal[[]int32],
		Hash:   spec.HashAll,
		Step:   transition,
		Outs:   oldest,
		Object: func() func(In, Out) bool { return new(queue).apply },
	}
	if !ordered {
		m.Name, m.Step, m.Outs = "bag", bagTransition, anyValue
		m.Object = func() func(In, Out) bool { return bag{}.apply }
	}
	return m
}

func transition(s []int32, in In, out Out) ([]int32, bool) {
	switch {
	case !in.Deq:
		return append(slices.Clone(s), in.V), true
	case out.Empty:
		return s, len(s) == 0
	case len(s) == 0 || s[0] != out.V:
		return s, false
	}
	return s[1:], true
}

func oldest(s []int32, in In) []Out {
	switch {
	case !in.Deq:
		return []Out{{}}
	case len(s) == 0:
		return []Out{{Empty: true}}
	}
	return []Out{{V: s[0]}}
}

func bagTransition(s []int32, in In, out Out) ([]int32, bool) {
	if out.Empty {
		return s, len(s) == 0
	}
	v := in.V
	if in.Deq {
		v = out.V
	}
	at, found := slices.BinarySearch(s, v)
	if !in.Deq {
		return slices.Insert(slices.Clone(s), at, v), true
	}
	if !found {
		return s, false
	}
	return slices.Delete(slices.Clone(s), at, at+1), true
}

func anyValue(s []int32, in In) []Out {
	if !in.Deq || len(s) == 0 {
		return oldest(s, in)
	}
	var outs []Out
	for _, v := range slices.Compact(slices.Clone(s)) {
		outs = append(outs, Out{V: v})
	}
	return outs
}

// queue is a second implementation of an ordered queue, which spec.Verify uses.
type queue struct{ values []int32 }

func (q *queue) apply(in In, out Out) bool {
	switch {
	case !in.Deq:
		q.values = append(q.values, in.V)
		return true
	case out.Empty || len(q.values) == 0:
		return out.Empty == (len(q.values) == 0)
	}
	first := q.values[0]
	q.values = q.values[1:]
	return first == out.V
}

// bag is a second implementation of a bag, which spec.Verify uses. The map says
// for each value how often the bag contains it.
type bag map[int32]int32

func (b bag) apply(in In, out Out) bool {
	switch {
	case !in.Deq:
		b[in.V]++
		return true
	case out.Empty:
		return len(b) == 0
	case b[out.V] == 0:
		return false
	}
	b[out.V]--
	if b[out.V] == 0 {
		delete(b, out.V)
	}
	return true
}
