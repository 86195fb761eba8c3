package search

import (
	"math"
	"slices"
	"unsafe"
)

// Search is a search that can pause. New says how it numbers the operations.
type Search[S any] struct {
	p  Problem[S]
	at []int32 // number -> position in p.Ops
	n  int32   // completed operations

	rank, byRank []int32 // completed operation -> its position in the order of the returns, and the inverse
	window       []int32 // rank -> number of completed operations that were called before that return
	reads        []bool  // the operation counts as a read so far
	kind         []int32 // see findTwins
	class, turn  []int32 // by crashed operation, counted from 0: its class, and its turn in the class
	used         []int32 // by class: number of operations taken

	// These fields are the current configuration: the remaining operations, the
	// operations taken so far, and the state.
	calls, returns, crashed list
	trail                   []int32
	taken                   key
	state                   S

	frames []frame[S]
	spare  []S   // states that the moves of the frames can also lead to
	last   int32 // the operation that was tried last in the current configuration
	buffer []S
	probes []probe[S]
	spans  []span // by position in the trail; empty if the reads are trusted

	memo      memo[S]
	subsets   *subsets
	memoDepth int32 // the highest rank of a first remaining return in the memo
	deepest   int32 // rank of the latest return that was reached
	trails    *trails
	outcome   Outcome
	steps     int64
	fixed     int64 // bytes for everything except the memo and the frames
	held      int64 // bytes that states refer to
	sized     bool
}

// sized is implemented by states that refer to further memory.
type sized interface{ Bytes() int }

// frame is a move: an operation, and the reads that were taken at once after it.
// The first frame has an initial state instead of an operation.
type frame[S any] struct {
	state        S // after the move
	hash         uint64
	trail, spare int32 // lengths before the move
	hashed       bool
	again        bool // one of the reads has turned out to be a write
	read         bool // the operation is a read, and has not changed the state
	narrowing    bool // a read that was not taken can change the state
}

// These values stand in place of an operation.
const (
	none int32 = -1
	all  int32 = -2 // as Search.last: nothing more need be tried
)

func (s *Search[S]) op(i int32) *Op { return &s.p.Ops[s.at[i]] }

func (s *Search[S]) top() *frame[S] { return &s.frames[len(s.frames)-1] }

// Run searches for about this number of steps, or to the end if steps is 0.
// With a limit, it also pauses after each crashed operation, because each of them
// can double the cost of the next step.
func (s *Search[S]) Run(steps int64) Outcome {
	if len(s.frames) == 0 && s.outcome == Paused {
		s.spare = append(s.spare, s.p.Init()...)
		slices.Reverse(s.spare)
		if !s.take(none, 0, false) {
			s.outcome = Illegal
		}
	}
	for until := s.steps + steps; s.outcome == Paused; {
		first := s.returns.first()
		if first == s.n {
			s.outcome = Legal
			break
		}
		s.deepest = max(s.deepest, first)
		if !s.advance(first) && s.outcome == Paused {
			s.retreat()
		}
		if steps > 0 && (s.steps >= until || s.last == none && s.followsCrashed()) {
			break
		}
	}
	return s.outcome
}

// advance makes the next move that leads to a new configuration, if there is
// one. Completed operations come first, then crashed ones in the order of their
// calls. `first` is the rank of the remaining operation that returned first.
func (s *Search[S]) advance(first int32) bool {
	for s.last < s.n {
		if s.last == all || s.outOfBudget() {
			return false
		}
		i := s.nextCandidate(first)
		if i == none {
			break
		}
		if s.try(i, first) {
			return true
		}
	}
	k := s.crashed.first()
	if s.last >= s.n {
		k = s.crashed.next[s.last-s.n]
	}
	until := s.op(s.byRank[first]).Return
	for ; int(k) < len(s.class) && s.op(s.n+k).Call <= until; k = s.crashed.next[k] {
		if s.used[s.class[k]] != s.turn[k] {
			continue
		}
		if s.outOfBudget() {
			return false
		}
		if s.try(s.n+k, first) {
			return true
		}
	}
	return false
}

// nextCandidate returns the completed operation to try after s.last, or none.
// It considers only operations that began before the first remaining operation
// ended, in the order in which they ended.
func (s *Search[S]) nextCandidate(first int32) int32 {
	if s.p.Prefer != nil {
		return s.nextPreferred(first)
	}
	after := int32(-1)
	if s.last != none {
		after = s.rank[s.last]
	}
	best, at := none, s.n
	end, reads := s.window[first], s.top().narrowing
	// The returns are in order, and the next one is mostly in the window.
	r := first
	if s.last != none {
		r = s.returns.next[after]
	}
	for n := 0; n < 4 && r < s.n; n, r = n+1, s.returns.next[r] {
		if i := s.byRank[r]; i < end && (reads || !s.reads[i]) && !s.hasEarlierTwin(i, end) {
			return i
		}
	}
	for i := s.calls.first(); i < end; i = s.calls.next[i] {
		if r := s.rank[i]; r > after && r < at && (reads || !s.reads[i]) && !s.hasEarlierTwin(i, end) {
			best, at = i, r
		}
	}
	return best
}

// nextPreferred is like nextCandidate, but follows Problem.Prefer. Among equals,
// an operation that does not claim to read comes first.
func (s *Search[S]) nextPreferred(first int32) int32 {
	due := s.at[s.byRank[first]]
	type place struct{ key, rank int64 }
	placeOf := func(i int32) place {
		p := place{s.p.Prefer(s.at[i], due), int64(s.rank[i])}
		if s.p.Guided && s.op(i).Reads {
			p.rank += int64(s.n)
		}
		return p
	}
	before := func(a, b place) bool { return a.key < b.key || a.key == b.key && a.rank < b.rank }
	after := place{math.MinInt64, -1}
	if s.last != none {
		after = placeOf(s.last)
	}
	best, at := none, place{math.MaxInt64, math.MaxInt64}
	end, reads := s.window[first], s.p.Guided || s.top().narrowing
	for i := s.calls.first(); i < end; i = s.calls.next[i] {
		if s.reads[i] && !reads {
			continue
		}
		if p := placeOf(i); before(after, p) && before(p, at) && !s.hasEarlierTwin(i, end) {
			best, at = i, p
		}
	}
	return best
}

// try takes operation i, if that leads to a new configuration.
func (s *Search[S]) try(i, first int32) bool {
	s.last = i
	base := len(s.spare)
	if state, ok := s.probed(i); ok {
		s.spare = append(s.spare, state)
	} else {
		s.spare = s.p.Step(s.spare, s.state, s.at[i])
	}
	optional := i >= s.n || s.op(i).Optional
	if len(s.spare) == base && !optional {
		return false
	}
	if len(s.spare) == base+1 && !optional && !s.reads[i] && !s.followsCrashed() {
		return s.take(i, int32(base), false)
	}
	read := s.reads[i] && !s.changes(s.spare[base:])
	if s.reads[i] && !read && !s.nearCrashed() {
		s.reads[i] = false
	}
	kept := s.spare[:base]
	for _, next := range s.spare[base:] {
		if !(optional && s.p.Equal(next, s.state)) && !s.isRedundant(i, next) {
			kept = append(kept, next)
		}
	}
	// An optional operation is left out at the last moment, and before the
	// crashed operations.
	s.spare = kept
	if optional && i == s.byRank[first] && !s.followsCrashed() {
		s.spare = append(s.spare, s.state)
	}
	slices.Reverse(s.spare[base:])
	return s.take(i, int32(base), read)
}

// take takes operation i with the first of the spare states above base that
// gives a new configuration.
func (s *Search[S]) take(i, base int32, read bool) bool {
	for n := len(s.spare) - 1; n >= int(base); n-- {
		s.state, s.spare = s.spare[n], s.spare[:n]
		s.frames = append(s.frames, frame[S]{state: s.state, trail: int32(len(s.trail)), spare: base, read: read})
		if i != none {
			s.remove(i)
		}
		if s.enter() {
			return true
		}
		s.pop()
	}
	return false
}

// enter completes the last move with the reads that are right now, and reports
// whether the configuration is new.
func (s *Search[S]) enter() bool {
	if !s.p.Guided {
		s.takeReads()
	}
	if s.returns.first() <= s.memoDepth && s.memo.has(s.taken, s.hash(), s.state) {
		return false
	}
	if s.sized {
		s.held += int64(any(s.state).(sized).Bytes())
	}
	s.last = none
	return true
}

func (s *Search[S]) hash() uint64 {
	f := s.top()
	if !f.hashed && s.p.Hash != nil {
		f.hash, f.hashed = s.p.Hash(f.state), true
	}
	return f.hash
}

// retreat leaves a configuration in which everything has been tried.
func (s *Search[S]) retreat() {
	if s.last != all && !s.p.Trusted {
		s.doubtReads()
	}
	s.memo.add(s.taken, s.hash(), s.state)
	s.memoDepth = max(s.memoDepth, s.returns.first())
	if s.subsets != nil {
		s.subsets.ofEntry = append(s.subsets.ofEntry, s.subsets.current)
	}
	if s.trails != nil {
		s.noteTrail()
		s.noteEntry()
	}
	f := s.top()
	if f.again {
		f.again = false
		s.cutTrail(s.firstRead(len(s.frames) - 1))
		if s.enter() {
			return
		}
	}
	base, read := f.spare, f.read
	if i := s.pop(); !s.take(i, base, read) && i == none && s.outcome == Paused {
		s.outcome = Illegal
	}
}

// firstRead returns the position in the trail at which the reads of a frame
// begin.
func (s *Search[S]) firstRead(frame int) int32 { return s.frames[frame].trail + int32(min(frame, 1)) }

// pop undoes the last move, and returns its operation.
func (s *Search[S]) pop() int32 {
	f, i := s.top(), none
	if len(s.frames) > 1 {
		i = s.trail[f.trail]
		s.state = s.frames[len(s.frames)-2].state
	}
	s.cutTrail(f.trail)
	s.last = i
	if f.read && s.reads[i] {
		s.last = all // no later place is better for a read
	}
	s.frames = s.frames[:len(s.frames)-1]
	return i
}

func (s *Search[S]) remove(i int32) {
	if !s.p.Trusted {
		s.addSpan(i)
	}
	s.trail = append(s.trail, i)
	if i >= s.n {
		s.takeCrashed(i - s.n)
		return
	}
	s.taken.toggle(i)
	s.calls.remove(i)
	s.returns.remove(s.rank[i])
}

// cutTrail puts back all operations but the first `keep`.
func (s *Search[S]) cutTrail(keep int32) {
	for k := int32(len(s.trail)) - 1; k >= keep; k-- {
		i := s.trail[k]
		if i >= s.n {
			s.restoreCrashed(i - s.n)
			continue
		}
		s.taken.toggle(i)
		s.calls.restore(i)
		s.returns.restore(s.rank[i])
	}
	s.trail, s.probes = s.trail[:keep], s.probes[:0]
	if !s.p.Trusted {
		s.spans = s.spans[:keep]
	}
	if s.trails != nil {
		s.trails.cut(int(keep))
	}
}

// outOfBudget counts a step. If the budget has run out, it sets the outcome.
func (s *Search[S]) outOfBudget() bool {
	s.steps++
	switch b := &s.p.Budget; {
	case b.Stop != nil && b.Stop.Load():
		s.outcome = Stopped
	case b.Bytes > 0 && s.bytes() > b.Bytes:
		s.outcome = OutOfBytes
	case b.Steps > 0 && s.steps > b.Steps:
		s.outcome = OutOfSteps
	}
	return s.outcome != Paused
}

func (s *Search[S]) bytes() int64 {
	return s.fixed + s.held + s.memo.countBytes() + int64(len(s.frames))*int64(unsafe.Sizeof(frame[S]{}))
}
