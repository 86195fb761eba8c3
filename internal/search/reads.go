package search

import (
	"math"
	"slices"
)

// takeReads takes all reads whose answer is right in the current state. An
// operation that would change the state is no read from then on.
func (s *Search[S]) takeReads() {
	s.probes = s.probes[:0]
	first := s.returns.first()
	if first == s.n {
		return
	}
	end := s.window[first]
	for i := s.calls.first(); i < end; i = s.calls.next[i] {
		if !s.reads[i] {
			continue
		}
		if s.p.Trusted {
			s.steps++
		} else if s.outOfBudget() {
			return
		}
		next := s.p.Step(s.buffer[:0], s.state, s.at[i])
		if len(next) == 0 {
			continue
		}
		s.buffer = next
		if !s.p.Trusted && s.changes(next) {
			s.reads[i] = s.nearCrashed()
			if s.reads[i] {
				s.top().narrowing = true
			}
			if len(next) == 1 {
				s.probes = append(s.probes, probe[S]{i, next[0]})
			}
			continue
		}
		s.remove(i)
		if s.rank[i] == first {
			first = s.returns.first()
			if first == s.n {
				return
			}
			end = s.window[first]
		}
	}
}

// nearCrashed reports whether a crashed operation was taken a moment ago. If
// states are sets of possible states, a true read can then change the state, by
// narrowing the set. The search takes it like a write, but it stays a read.
func (s *Search[S]) nearCrashed() bool {
	return slices.ContainsFunc(s.frames[max(1, len(s.frames)-longestRow):], func(f frame[S]) bool { return s.trail[f.trail] >= s.n })
}

// changes reports whether one of the states is not the current one.
func (s *Search[S]) changes(states []S) bool {
	for _, state := range states {
		if !s.p.Equal(state, s.state) {
			return true
		}
	}
	return false
}

// probe is a step that takeReads has made in the current configuration.
type probe[S any] struct {
	op   int32
	next S
}

func (s *Search[S]) probed(i int32) (next S, ok bool) {
	for _, p := range s.probes {
		if p.op == i {
			return p.next, true
		}
	}
	return next, false
}

// span sums up a trail: the latest call of an operation that is fixed in its
// place, and the latest return of a read.
type span struct{ call, read int64 }

func (s *Search[S]) addSpan(i int32) {
	next := span{math.MinInt64, math.MinInt64}
	if n := len(s.spans); n > 0 {
		next = s.spans[n-1]
	}
	if o := s.op(i); s.reads[i] {
		next.read = max(next.read, o.Return)
	} else if !o.Optional {
		next.call = max(next.call, o.Call)
	}
	s.spans = append(s.spans, next)
}

// doubtReads makes it safe to take for a read whatever has changed no state so
// far. A write of the value that is already there looks like a read, but a
// linearization may need it later.
//
// So before the search gives up a configuration, it tries each read of the trail
// that could also be here: one that had not returned when the last write was
// called. If none changes the state, then every linearization has the same
// writes, in the same order, as one with the reads at their early places. If
// one does, it is a write from now on, and the search later repeats the move
// that took it. The memo stays true, because each entry holds for all places of
// the operations that are still reads.
func (s *Search[S]) doubtReads() {
	if len(s.spans) == 0 {
		return
	}
	since, f := s.spans[len(s.spans)-1].call, len(s.frames)-1
	for k := s.top().trail - 1; k >= 0 && s.spans[k].read >= since; k-- {
		i := s.trail[k]
		if !s.reads[i] || s.op(i).Return < since {
			continue
		}
		if s.outOfBudget() {
			return
		}
		s.buffer = s.p.Step(s.buffer[:0], s.state, s.at[i])
		if !s.changes(s.buffer) {
			continue
		}
		if len(s.buffer) == 1 && s.isWasteful(i, s.buffer[0], 1) {
			continue
		}
		s.reads[i] = false
		for s.frames[f].trail > k {
			f--
		}
		if k >= s.firstRead(f) {
			s.frames[f].again = true
		}
	}
}
