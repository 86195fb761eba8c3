package spec

import "slices"

// NeedAll is a function Needs by which each operation needs all that meet a
// condition: usually, those that can change the state.
func NeedAll[In, Out any](ops []Op[In, Out], meets func(*Op[In, Out]) bool) [][]int32 {
	return slices.Repeat([][]int32{Where(ops, meets)}, len(ops))
}

// NeedSameValue is a function Needs for an object into which operations put values,
// and from which others take them. All operations on a value need each other, and
// the crashed takes, because any of them may have taken the value. This is enough:
// without all operations on a value, the order of the other values stays the same.
// The take of a value that nobody put needs nothing, because nothing can make it
// legal. The function `value` returns false for a take that returned no value.
func NeedSameValue[In, Out any](ops []Op[In, Out], takes func(In) bool, value func(*Op[In, Out]) (int32, bool)) [][]int32 {
	groups := map[int32][]int32{}
	for i := range ops {
		if v, ok := value(&ops[i]); ok {
			groups[v] = append(groups[v], int32(i))
		}
	}
	crashed := Where(ops, func(o *Op[In, Out]) bool { return o.Crashed && takes(o.In) })
	needs := make([][]int32, len(ops))
	for _, group := range groups {
		if slices.ContainsFunc(group, func(i int32) bool { return !takes(ops[i].In) }) {
			all := append(group, crashed...)
			for _, i := range group {
				needs[i] = all
			}
		}
	}
	return needs
}

// WithNeeded returns some operations and all that they need, in ascending order. It
// returns nil if it would have to add more than `most`.
func WithNeeded(some []int32, needs func(int32) []int32, most int) (all []int32) {
	in := map[int32]bool{}
	add := func(i int32) {
		if !in[i] {
			in[i], all = true, append(all, i)
		}
	}
	for _, i := range some {
		add(i)
	}
	for n, given := 0, len(all); n < len(all); n++ {
		for _, i := range needs(all[n]) { // it can be the whole history
			add(i)
			if len(all) > given+most {
				return nil
			}
		}
	}
	slices.Sort(all)
	return all
}

// AddNeeded adds to the kept operations all operations that they need.
func AddNeeded(keep []bool, needs [][]int32) {
	for work := Kept(keep); len(work) > 0; work = work[1:] {
		for _, j := range needs[work[0]] {
			if !keep[j] {
				keep[j], work = true, append(work, j)
			}
		}
	}
}

// Kept returns the positions of the kept operations.
func Kept(keep []bool) (ids []int32) {
	for i, kept := range keep {
		if kept {
			ids = append(ids, int32(i))
		}
	}
	return ids
}

// Supported removes from the kept operations each one that needs a removed one, and
// returns the positions of the rest.
func Supported(keep []bool, needs [][]int32) []int32 {
	for again := true; again; {
		again = false
		for i := range keep {
			if keep[i] && slices.ContainsFunc(needs[i], func(j int32) bool { return !keep[j] }) {
				keep[i], again = false, true
			}
		}
	}
	return Kept(keep)
}
