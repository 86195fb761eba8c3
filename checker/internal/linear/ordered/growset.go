package ordered

import (
	"fmt"
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
)

// SetIn is the input of an operation on a set: an add of V if Add is true, and
// otherwise a read of the whole set.
type SetIn struct {
	Add bool
	V   int32
}

// SetOut is the answer to a read. The elements may have any order. SetOut is
// zero for an add.
type SetOut struct{ Set []int32 }

// SetModel returns the specification of a set that has no operation to remove
// elements. The state of the model is the sorted list of elements.
func SetModel() spec.Model[[]int32, SetIn, SetOut] {
	return spec.Model[[]int32, SetIn, SetOut]{
		Name: "set",
		Step: func(s []int32, in SetIn, out SetOut) ([]int32, bool) {
			if !in.Add {
				return s, slices.Equal(s, slices.Sorted(slices.Values(out.Set)))
			}
			at, found := slices.BinarySearch(s, in.V)
			if found {
				return s, true
			}
			return slices.Insert(slices.Clone(s), at, in.V), true
		},
		Outs: func(s []int32, in SetIn) []SetOut {
			if in.Add {
				return []SetOut{{}}
			}
			return []SetOut{{Set: s}}
		},
		Pure:  func(in SetIn, _ SetOut) bool { return !in.Add },
		Equal: slices.Equal[[]int32],
		Hash:  spec.HashAll,
		Object: func() func(SetIn, SetOut) bool {
			return (&growing{read: map[int32]int{}}).apply
		},
	}
}

// growing implements the set a second time. spec.Verify uses this second
// implementation. The map `read` gives, for each element, the number of the
// last read that returned it.
type growing struct {
	read  map[int32]int
	reads int
}

func (g *growing) apply(in SetIn, out SetOut) bool {
	if in.Add {
		if _, ok := g.read[in.V]; !ok {
			g.read[in.V] = 0
		}
		return true
	}
	g.reads++
	for _, v := range out.Set {
		if last, ok := g.read[v]; !ok || last == g.reads {
			return false
		}
		g.read[v] = g.reads
	}
	return len(out.Set) == len(g.read)
}

func setKind() kind[SetIn, SetOut] {
	return kind[SetIn, SetOut]{
		put:  func(in SetIn) (int32, bool) { return in.V, in.Add },
		got:  func(out SetOut) []int32 { return out.Set },
		verb: "add", done: "added",
		twice: func(r, v, _ int32) string {
			return fmt.Sprintf("{%d} returned {=%d} twice, but a set has an element once", r, v)
		},
	}
}

// DecideSet decides whether the history of a set without removals is
// linearizable. The result is always exact. The time is linear in the total
// length of the reads, and O(n log n) for n operations. The finding is
// Inapplicable if an element is added twice.
//
// Take any two reads of a legal history. The read that returned more elements
// also returned all elements of the other read. So the sizes of the reads
// determine the order of the operations. The add of an element comes after the
// largest read that did not return the element, and before the smallest read
// that returned it.
func DecideSet(ops []spec.Op[SetIn, SetOut], b spec.Budget) spec.Finding[SetOut] {
	return setKind().decide(ops, b, func(c *collection[SetIn, SetOut], reads []int32) {
		for n, size := 0, 0; n < len(reads) && !b.Stopped(); n++ { // size is that of the last level
			r := reads[n]
			switch known, sound := c.isSound(r); {
			case !sound:
				continue
			case known < size:
				reportIncomparable(c, r)
				continue
			case len(c.elements(r)) > size:
				for _, v := range c.elements(r) {
					if level := &c.level[c.Lookup(v)]; *level == 0 {
						*level = int32(len(c.shownBy))
					}
				}
				c.shownBy, size = append(c.shownBy, r), len(c.elements(r))
			}
			c.group[r] = int32(2 * (len(c.shownBy) - 1))
		}
	})
}

// reportIncomparable reports that read r and the read of the last level each
// returned an element that the other one lacks.
func reportIncomparable(c *collection[SetIn, SetOut], r int32) {
	small := c.shownBy[len(c.shownBy)-1]
	x := c.firstOf(small, func(slot int32) bool { return c.lastRead[slot] != r+1 })
	y := c.firstOf(r, func(slot int32) bool { return c.level[slot] == 0 })
	say := fmt.Sprintf("{%d} has {=%d} and not {=%d}, {%d} has {=%d} and not {=%d}: whichever of them was added first, one read missed it", small, x, y, r, y, x)
	c.Refute(say, small, r, c.adder(x), c.adder(y))
}

// SetNeeds is explained in package spec. A read needs the adds of its elements.
func SetNeeds(ops []spec.Op[SetIn, SetOut]) [][]int32 { return setKind().needs(ops) }
