package ordered

import (
	"fmt"
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
)

// ListIn is the input of an operation on a list: an append of V if Append is
// true, and otherwise a read of the whole list.
type ListIn struct {
	Append bool
	V      int32
}

// ListOut is the answer to a read. ListOut is zero for an append.
type ListOut struct{ List []int32 }

// ListModel returns the specification of an append-only list. The state of the
// model is the list of elements.
func ListModel() spec.Model[[]int32, ListIn, ListOut] {
	return spec.Model[[]int32, ListIn, ListOut]{
		Name: "list",
		Step: func(s []int32, in ListIn, out ListOut) ([]int32, bool) {
			if in.Append {
				return append(slices.Clone(s), in.V), true
			}
			return s, slices.Equal(s, out.List)
		},
		Outs: func(s []int32, in ListIn) []ListOut {
			if in.Append {
				return []ListOut{{}}
			}
			return []ListOut{{List: s}}
		},
		Pure:  func(in ListIn, _ ListOut) bool { return !in.Append },
		Equal: slices.Equal[[]int32],
		Hash:  spec.HashAll,
		Object: func() func(ListIn, ListOut) bool {
			var list []int32
			return func(in ListIn, out ListOut) bool {
				if !in.Append {
					return slices.Equal(list, out.List)
				}
				list = append(list, in.V)
				return true
			}
		},
	}
}

func listKind() kind[ListIn, ListOut] {
	return kind[ListIn, ListOut]{
		put:  func(in ListIn) (int32, bool) { return in.V, in.Append },
		got:  func(out ListOut) []int32 { return out.List },
		verb: "append", done: "appended",
		twice: func(r, v, by int32) string {
			return fmt.Sprintf("{%d} returned {=%d} twice, which {%d} appended once", r, v, by)
		},
	}
}

// DecideList decides whether the history of an append-only list is
// linearizable. The result is always exact. The time is linear in the total
// length of the reads, and O(n log n) for n operations. The finding is
// Inapplicable if an element is appended twice.
//
// In a legal history, the result of each read is the beginning of the result of
// the longest read. So the longest read shows the order of the appends. A read
// that returned k elements comes after the k-th append, and before the next one.
func DecideList(ops []spec.Op[ListIn, ListOut], b spec.Budget) spec.Finding[ListOut] {
	return listKind().decide(ops, b, func(c *collection[ListIn, ListOut], reads []int32) {
		longest := int32(-1) // of the reads that are sound
		for n := len(reads) - 1; n >= 0 && !b.Stopped(); n-- {
			r := reads[n]
			if longest < 0 {
				if _, sound := c.isSound(r); !sound {
					continue
				}
				longest = r
				for k, v := range c.elements(r) {
					c.level[c.Lookup(v)], c.shownBy = int32(k+1), append(c.shownBy, r)
				}
			}
			if isPrefix(c, r, longest) {
				c.group[r] = int32(2 * len(c.elements(r)))
			}
		}
	})
}

// isPrefix reports whether the longest read begins with the elements of read r.
func isPrefix(c *collection[ListIn, ListOut], r, longest int32) bool {
	mine, whole := c.elements(r), c.elements(longest)
	if slices.Equal(mine, whole[:len(mine)]) {
		return true
	}
	if _, sound := c.isSound(r); sound {
		k := 0
		for mine[k] == whole[k] {
			k++
		}
		say := fmt.Sprintf("{%d} has {=%d} at position %d and {%d} has {=%d} there: no list can have been both", r, mine[k], k+1, longest, whole[k])
		c.Refute(say, r, longest, c.adder(mine[k]), c.adder(whole[k]))
	}
	return false
}

// ListNeeds is explained in package spec. A read needs the appends of its elements.
func ListNeeds(ops []spec.Op[ListIn, ListOut]) [][]int32 { return listKind().needs(ops) }
