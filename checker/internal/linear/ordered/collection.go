package ordered

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/checker/internal/ranks"
)

// collection is a list or a set. Its states are numbered by levels, from 0 for the
// empty one. Group 2k-1 adds the elements that are new in level k, and group 2k reads
// level k. If no read returned an element, it is added after all reads.
type collection[In, Out any] struct {
	grouping[In, Out]
	spec.Values
	kind[In, Out]
	level    []int32 // by slot: the first level with the element, or 0
	shownBy  []int32 // by level: a read that returned its elements; -1 for level 0
	lastRead []int32 // by slot: 1 + the last read for which isSound found the element
}

// kind says how a list differs from a set.
type kind[In, Out any] struct {
	put        func(In) (int32, bool) // the element that an operation adds
	got        func(Out) []int32
	verb, done string // for example, "add" and "added"
	twice      func(read, v, by int32) string
}

// decide passes the reads to `place`, the shortest first. `place` must give each element
// its level, and each read its group.
func (k kind[In, Out]) decide(ops []spec.Op[In, Out], b spec.Budget, place func(c *collection[In, Out], reads []int32)) spec.Finding[Out] {
	if spec.Exceeds(b, len(ops), bytesEach) {
		return spec.Finding[Out]{Why: spec.OutOfMemory}
	}
	c := &collection[In, Out]{grouping: newGrouping(ops), Values: spec.NewValues(ops, k.put), kind: k, shownBy: []int32{-1}}
	if !c.Unique {
		return spec.Finding[Out]{Outcome: spec.Inapplicable, Why: "an element is " + k.done + " twice"}
	}
	c.level, c.lastRead = make([]int32, c.Len()), make([]int32, c.Len())
	reads := spec.Where(ops, func(o *spec.Op[In, Out]) bool { _, adds := k.put(o.In); return !adds && !o.Crashed })
	place(c, ranks.Sorted(reads, func(r int32) int64 { return int64(len(c.elements(r))) }))
	for slot, i := range c.By {
		if level := c.level[slot]; level > 0 || !ops[i].Crashed {
			c.group[i] = 2*cmp.Or(level, int32(len(c.shownBy))) - 1
		}
	}
	return c.grouping.decide(2*len(c.shownBy), b, c.describePair)
}

func (c *collection[In, Out]) elements(read int32) []int32 { return c.got(c.Ops[read].Out) }
func (c *collection[In, Out]) adder(v int32) int32         { return c.By[c.Lookup(v)] }

// isSound returns false if read r is illegal by itself: an element occurs twice, or
// nobody added it. Otherwise it also counts the elements that have a level.
func (c *collection[In, Out]) isSound(r int32) (known int, sound bool) {
	slots, level, lastRead := c.Slots, c.level, c.lastRead
	for _, v := range c.elements(r) {
		slot := slots.Lookup(v)
		if slot < 0 || lastRead[slot] == r+1 {
			c.reportUnsound(r, v)
			return 0, false
		}
		lastRead[slot] = r + 1
		if level[slot] > 0 {
			known++
		}
	}
	return known, true
}

func (c *collection[In, Out]) reportUnsound(r, v int32) {
	if c.Lookup(v) < 0 {
		c.Refute(fmt.Sprintf("{%d} returned {=%d}, which nobody ever %s", r, v, c.done), r)
	} else {
		c.Refute(c.twice(r, v, c.adder(v)), r, c.adder(v))
	}
}

// firstOf returns the first element of a read whose slot meets a condition.
func (c *collection[In, Out]) firstOf(read int32, meets func(slot int32) bool) int32 {
	all := c.elements(read)
	return all[slices.IndexFunc(all, func(v int32) bool { return meets(c.Lookup(v)) })]
}

func (c *collection[In, Out]) describePair(x, y int32) (string, []int32) {
	before := fmt.Sprintf("{%d} returned {%d<%d} before {%d} began", x, x, y, y)
	u, xAdds := c.put(c.Ops[x].In)
	v, yAdds := c.put(c.Ops[y].In)
	switch {
	case xAdds && yAdds:
		r, but := c.shownBy[c.level[c.Lookup(v)]], "and not"
		if c.group[x] < c.group[r] {
			but = "before"
		}
		return fmt.Sprintf("%s, yet {%d} has {=%d} %s {=%d}", before, r, v, but, u), []int32{r}
	case xAdds:
		return fmt.Sprintf("%s, yet {%d} does not have {=%d}", before, y, u), nil
	case yAdds:
		return fmt.Sprintf("{%d} had {=%d} and returned {%d<%d} before {%d} began to %s it", x, v, x, y, y, c.verb), nil
	}
	u = c.firstOf(x, func(slot int32) bool { return 2*c.level[slot] > c.group[y] })
	return fmt.Sprintf("%s and had {=%d}, yet {%d} does not", before, u, y), []int32{c.adder(u)}
}

// needs returns, for each read, the operations that added its elements.
func (k kind[In, Out]) needs(ops []spec.Op[In, Out]) [][]int32 {
	values := spec.NewValues(ops, k.put)
	by, needs := make([][]int32, values.Len()), make([][]int32, len(ops))
	for i := range ops {
		if v, adds := k.put(ops[i].In); adds {
			by[values.Lookup(v)] = append(by[values.Lookup(v)], int32(i))
		}
	}
	for i := range ops {
		got := k.got(ops[i].Out)
		needs[i] = make([]int32, 0, len(got))
		for _, v := range got {
			if slot := values.Lookup(v); slot >= 0 {
				needs[i] = append(needs[i], by[slot]...)
			}
		}
	}
	return needs
}
