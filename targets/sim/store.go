package sim

import (
	"maps"
	"math/bits"
	"slices"
)

// opKind is the kind of a client's request.
type opKind uint8

const (
	opNone opKind = iota // the first entry of a new primary
	opRead
	opWrite
	opCAS
	opAdd // adds the element to the set, and the same number to the counter
	opAll
	opGet
)

// op is a request, with a key or an element, and up to two values.
type op struct {
	kind      opKind
	key, a, b int
}

func (o op) reads() bool { return o.kind == opRead || o.kind == opAll || o.kind == opGet }

// outcome is what a node knows about the effect of a request when it answers.
type outcome uint8

const (
	done     outcome = iota
	rejected         // certainly no effect
	unknown
)

// result is the answer to a request.
type result struct {
	outcome outcome
	ok      bool
	found   bool // true if a compare-and-set found another value and wrote nothing; value is this other value
	value   int
	all     []int
	why     string
}

func reject(why string) result { return result{outcome: rejected, why: why} }

// store is the state after applying a log of operations.
type store struct {
	registers map[int]int
	set       intset
	counter   int
}

func newStore() *store { return &store{registers: map[int]int{}} }

// apply applies an operation. The result depends only on the operation and the
// current state.
func (s *store) apply(o op) result {
	switch o.kind {
	case opWrite:
		s.registers[o.key] = o.a
	case opCAS:
		v, ok := s.registers[o.key]
		if !ok || v != o.a {
			return result{value: v, found: ok}
		}
		s.registers[o.key] = o.b
	case opAdd:
		s.set.add(o.key)
		s.counter += o.key
	}
	return result{ok: true}
}

// readState answers a read from the state.
func (s *store) readState(o op) result {
	switch o.kind {
	case opRead:
		v, ok := s.registers[o.key]
		return result{value: v, ok: ok}
	case opAll:
		return result{all: s.set.list(), ok: true}
	}
	return result{value: s.counter, ok: true}
}

// intset is a set of non-negative integers that is fast to copy and to merge.
// An intset uses bits for small numbers, and a map for all other numbers.
type intset struct {
	words []uint64
	more  map[int]bool
}

// The set stores numbers below maxBits as bits, and all other numbers in the
// map. This limits the memory for the bits.
const maxBits = 1 << 22

func (s *intset) add(x int) {
	if x < 0 || x >= maxBits {
		if s.more == nil {
			s.more = map[int]bool{}
		}
		s.more[x] = true
		return
	}
	for len(s.words) <= x/64 {
		s.words = append(s.words, 0)
	}
	s.words[x/64] |= 1 << (x % 64)
}

// merge adds all elements of t, and returns true if the set has
// changed.
func (s *intset) merge(t intset) (changed bool) {
	for len(s.words) < len(t.words) {
		s.words = append(s.words, 0)
	}
	for i, w := range t.words {
		changed = changed || w&^s.words[i] != 0
		s.words[i] |= w
	}
	for x := range t.more {
		changed = changed || !s.more[x]
		s.add(x)
	}
	return changed
}

// covers returns true if s has all elements of t.
func (s intset) covers(t intset) bool {
	for i, w := range t.words {
		if w != 0 && (i >= len(s.words) || w&^s.words[i] != 0) {
			return false
		}
	}
	for x := range t.more {
		if !s.more[x] {
			return false
		}
	}
	return true
}

func (s intset) clone() intset {
	var c intset
	c.merge(s)
	return c
}

func (s intset) size() int {
	n := len(s.more)
	for _, w := range s.words {
		n += bits.OnesCount64(w)
	}
	return n
}

// list returns the elements in ascending order.
func (s intset) list() []int {
	all := make([]int, 0, s.size())
	for i, w := range s.words {
		for ; w != 0; w &= w - 1 {
			all = append(all, 64*i+bits.TrailingZeros64(w))
		}
	}
	if len(s.more) > 0 {
		all = append(all, slices.Sorted(maps.Keys(s.more))...)
	}
	return all
}
