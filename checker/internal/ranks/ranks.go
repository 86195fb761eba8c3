// Package ranks numbers the values of a history, and orders its operations.
package ranks

import (
	"cmp"
	"math"
	"slices"
)

// Slots gives each distinct value a number. This number is called the slot of
// the value. Slots are numbered from 0, in the order of their first Add. Slots
// uses a table if the values are close together, and a hash map otherwise.
type Slots struct {
	low    int64
	table  []int32 // slot + 1, or 0
	hashed map[int32]int32
	len    int32
}

// NewSlots returns empty Slots for up to n values between low and high.
func NewSlots(low, high int32, n int) *Slots {
	s := &Slots{low: int64(low)}
	if span := int64(high) - s.low + 1; span <= 8*int64(n)+1024 {
		s.table = make([]int32, max(0, span))
	} else {
		s.hashed = make(map[int32]int32, n)
	}
	return s
}

// Add assigns the next slot to v. If v already has a slot, `added` is false.
func (s *Slots) Add(v int32) (slot int32, added bool) {
	if slot := s.Lookup(v); slot >= 0 {
		return slot, false
	}
	s.len++
	if s.hashed != nil {
		s.hashed[v] = s.len
	} else {
		s.table[int64(v)-s.low] = s.len
	}
	return s.len - 1, true
}

// Lookup returns the slot of v, or -1.
func (s *Slots) Lookup(v int32) int32 {
	if s.hashed != nil {
		return s.hashed[v] - 1
	}
	if i := int64(v) - s.low; i >= 0 && i < int64(len(s.table)) {
		return s.table[i] - 1
	}
	return -1
}

// Len returns the number of slots assigned.
func (s *Slots) Len() int { return int(s.len) }

const (
	digit = 11 // bits per pass
	small = 256
)

// Upto returns the numbers from 0 to n-1.
func Upto(n int) []int32 {
	all := make([]int32, n)
	for i := range all {
		all[i] = int32(i)
	}
	return all
}

// Sorted returns the items in ascending order of their keys, like Ascending.
func Sorted(items []int32, key func(int32) int64) []int32 {
	keys := make([]int64, len(items))
	for n, i := range items {
		keys[n] = key(i)
	}
	order := Ascending(keys)
	for n, at := range order {
		order[n] = items[at]
	}
	return order
}

// Ascending returns the positions of the keys in ascending order of the keys.
// Equal keys keep their order. Ascending uses a radix sort, which is faster if
// the keys are close together. The key math.MaxInt64 can stand for "never" and
// does not make the sort slower.
func Ascending(keys []int64) []int32 { return AscendingIn(nil, keys) }

// AscendingIn is like Ascending, and may use the memory of an earlier result.
func AscendingIn(order []int32, keys []int64) []int32 {
	order = slices.Grow(order[:0], len(keys))
	for i := range int32(len(keys)) {
		order = append(order, i)
	}
	switch {
	case slices.IsSorted(keys):
	case len(keys) < small:
		slices.SortStableFunc(order, func(a, b int32) int { return cmp.Compare(keys[a], keys[b]) })
	default:
		return radix(keys, order)
	}
	return order
}

func radix(keys []int64, order []int32) []int32 {
	low, high := int64(math.MaxInt64), int64(math.MinInt64)
	for _, k := range keys {
		if k < math.MaxInt64 {
			low, high = min(low, k), max(high, k)
		}
	}
	reduced := make([]uint64, len(keys))
	last := uint64(high) - uint64(low) + 1
	for i, k := range keys {
		reduced[i] = last
		if k < math.MaxInt64 {
			reduced[i] = uint64(k) - uint64(low)
		}
	}
	other := make([]int32, len(order))
	for shift := 0; shift < 64 && last>>shift > 0; shift += digit {
		var start [1 << digit]int32
		for _, k := range reduced {
			start[k>>shift&(1<<digit-1)]++
		}
		sum := int32(0)
		for d, n := range start {
			start[d] = sum
			sum += n
		}
		for _, i := range order {
			d := reduced[i] >> shift & (1<<digit - 1)
			other[start[d]] = i
			start[d]++
		}
		order, other = other, order
	}
	return order
}
