package search

import (
	"iter"
	"math"
	"slices"
)

// link is the end of a trail. Trails share their beginnings.
type link struct {
	before     *link
	op, length int32
}

func (l *link) len() int32 {
	if l == nil {
		return 0
	}
	return l.length
}

func (l *link) ops() []int32 {
	ops := make([]int32, l.len())
	for ; l != nil; l = l.before {
		ops[l.length-1] = l.op
	}
	return ops
}

// trails remembers the best trails that the search has given up.
type trails struct {
	links    []*link // for a beginning of the current trail
	below    []*link // for each of the links: the longest trail that continues it
	longest  []*link // by operation: the longest trail that contains it
	entries  []entry // as in the memo
	furthest *link
	reached  int32 // rank of the first return that `furthest` has not passed
}

// noteTrail offers the current trail to s.trails.
func (s *Search[S]) noteTrail() {
	t := s.trails
	var end *link
	if n := len(t.links); n > 0 {
		end = t.links[n-1]
	}
	for _, i := range s.trail[len(t.links):] {
		end = &link{end, s.at[i], end.len() + 1}
		t.links, t.below = append(t.links, end), append(t.below, end)
	}
	if first := s.returns.first(); first > t.reached || first == t.reached && end.len() > t.furthest.len() && !s.followsCrashed() {
		t.furthest, t.reached = end, first
	}
}

// entry says where in the history a configuration is.
type entry struct {
	first int32 // rank of the first remaining return
	call  int64 // see span
}

func (s *Search[S]) noteEntry() {
	e := entry{s.returns.first(), math.MinInt64}
	if n := len(s.spans); n > 0 {
		e.call = s.spans[n-1].call
	}
	s.trails.entries = append(s.trails.entries, e)
}

// StatesAfter returns all states that the object can have at the moment when the
// first n operations of Passed have taken effect, and perhaps more. Some are
// repeated. It needs Problem.Trails, and an illegal history.
func (s *Search[S]) StatesAfter(n int) iter.Seq[S] {
	return func(yield func(S) bool) {
		until := s.op(s.byRank[n-1]).Return
		for i, e := range s.trails.entries {
			if int(e.first) >= n && e.call <= until && !yield(s.memo.configuration(uint32(i)).state) {
				return
			}
		}
	}
}

func (t *trails) cut(keep int) {
	for k := len(t.links) - 1; k >= keep; k-- {
		best := t.below[k]
		if op := t.links[k].op; best.len() > t.longest[op].len() {
			t.longest[op] = best
		}
		if k > 0 && best.len() > t.below[k-1].len() {
			t.below[k-1] = best
		}
		t.links, t.below = t.links[:k], t.below[:k]
	}
}

// Furthest returns the legal order that passes the most returns. It needs
// Problem.Trails.
func (s *Search[S]) Furthest() []int32 {
	s.noteTrail()
	return s.trails.furthest.ops()
}

// Partials returns legal orders, the longest first: for each operation, the
// longest one in which the search has had it. It needs Problem.Trails.
func (s *Search[S]) Partials() [][]int32 {
	s.noteTrail()
	s.trails.cut(0)
	var partials [][]int32
	seen := map[*link]bool{nil: true}
	for _, l := range s.trails.longest {
		if !seen[l] {
			seen[l] = true
			partials = append(partials, l.ops())
		}
	}
	slices.SortStableFunc(partials, func(a, b []int32) int { return len(b) - len(a) })
	return partials
}
