// Package search is the one general search for a linearization. Package
// linearize offers it to other programs, and the checkers use it for objects
// without a decider of their own.
//
// The search builds a linearization step by step. It begins with the initial
// state of the object. In each step it takes one of the remaining operations.
// This operation must have been called before the first remaining operation
// returned, and its answer must be right in the current state. If there is no
// such operation, the search undoes the last step and tries another operation.
//
// A configuration is the set of operations taken so far, together with the
// current state. Different steps can lead to the same configuration. So the
// search keeps a memo of the configurations that led nowhere.
//
// This is the search of Wing and Gong, "Testing and Verifying Concurrent
// Objects", 1993, with the memo of Lowe, "Testing for Linearizability", 2017,
// section 4. It differs from these papers in four points:
//
//   - It takes an operation that only reads as soon as its answer is right, and
//     tries no other place for it. It finds out by itself which operations
//     these are, see Search.doubtReads.
//   - The memo compares states exactly, but stores only a hash of the set of
//     operations. This hash has 128 bits, and each step updates it (Zobrist
//     1970). For 1e7 configurations, the probability that two sets have the
//     same hash is below 1e-24.
//   - It first tries the operation that returned first. Of several operations
//     with the same argument and the same answer, it tries only one.
//   - It tries crashed operations last, and only at places where their effect
//     can matter, see Search.isRedundant.
package search

import (
	"cmp"
	"iter"
	"slices"
	"sync/atomic"
)

// Op is what the search knows about an operation.
type Op struct {
	// Operation a precedes b if and only if a.Return < b.Call.
	Call, Return int64
	// A Crashed operation took effect at any time after Call, or never. All
	// other operations are called completed.
	Crashed bool
	// An Optional operation took effect between Call and Return, or never.
	Optional bool
	// Reads means that the operation may be one that never changes the state.
	Reads bool
}

// Problem is a history and the specification of its object. Its functions name
// operations by their positions in Ops.
type Problem[S any] struct {
	Ops  []Op
	Init func() []S
	// Step appends the states that an operation can lead to: none if its answer
	// is wrong in this state.
	Step  func(to []S, from S, op int32) []S
	Equal func(a, b S) bool
	Hash  func(S) uint64 // may be nil

	// Trusted means that an operation with Reads certainly changes no state, and
	// that a state is no set of possible states. It saves some precautions.
	Trusted bool
	// Twins, if set, reports whether two operations do the same in every state.
	// Class then returns a comparable value that crashed twins have in common,
	// or nil.
	Twins func(a, b int32) bool
	Class func(op int32) any
	// Prefer, if set, returns a number for a completed operation. The lowest is
	// tried first. `due` is the remaining operation that returned first.
	Prefer func(op, due int32) int64
	// Guided means that Prefer is expected to give a linearization, so that
	// reads wait for their turn too.
	Guided bool
	// Trails makes the search keep what Furthest and Partials return.
	Trails bool
	Budget
}

// Budget limits a search. Zero means no limit. Bytes are computed, not measured,
// so the same budget always gives the same result. They include the memory to
// which states refer only if S has a method Bytes() int.
type Budget struct {
	Stop         *atomic.Bool
	Bytes, Steps int64
}

// Outcome says why Run returned.
type Outcome uint8

// Only a search that is Paused can go on.
const (
	Paused Outcome = iota
	Legal
	Illegal
	Stopped
	OutOfBytes
	OutOfSteps
)

// New prepares a search. No completed operation may return before its call. The
// search numbers the operations: first the completed ones, then the crashed
// ones, both sorted by call time.
func New[S any](p Problem[S]) *Search[S] {
	s := &Search[S]{p: p, memo: memo[S]{equal: p.Equal}, last: none, memoDepth: -1}
	s.numberOps()
	n, crashed := int(s.n), len(p.Ops)-int(s.n)
	s.calls, s.returns, s.crashed = newList(n), newList(n), newList(crashed)
	numbers := make([]int32, 3*n+len(p.Ops))
	s.byRank, s.rank, s.window, s.trail = numbers[:n], numbers[n:2*n], numbers[2*n:3*n], numbers[3*n:3*n]
	s.reads = make([]bool, len(p.Ops))
	moves := 1 + len(p.Ops)
	for i := range s.n {
		s.reads[i] = s.op(i).Reads && !s.op(i).Optional
		if s.reads[i] && !p.Guided {
			moves--
		}
	}
	s.sortByReturn()
	end := int32(0)
	for rank, i := range s.byRank {
		s.rank[i] = int32(rank)
		for end < s.n && s.op(end).Call <= s.op(i).Return {
			end++
		}
		s.window[rank] = end
	}
	s.findTwins()
	s.findCrashedTwins()
	s.frames = make([]frame[S], 0, max(moves, min(len(p.Ops)+1, 32)))
	if !p.Trusted {
		s.spans = make([]span, 0, len(p.Ops))
	}
	s.fixed = int64(n)*41 + int64(crashed)*16
	_, s.sized = any(*new(S)).(sized)
	if crashed > 0 && !p.Trusted {
		s.subsets = &subsets{sets: make([]set, 1), byOp: make([]int32, crashed)}
		s.memo.covers = s.subsets.covers
	}
	if p.Trails {
		s.trails = &trails{longest: make([]*link, len(p.Ops))}
	}
	return s
}

func (s *Search[S]) numberOps() {
	ops := s.p.Ops
	s.at = make([]int32, 0, len(ops))
	for i := range ops {
		if !ops[i].Crashed {
			s.at = append(s.at, int32(i))
		}
	}
	s.n = int32(len(s.at))
	for i := range ops {
		if ops[i].Crashed {
			s.at = append(s.at, int32(i))
		}
	}
	byCall := func(a, b int32) int { return cmp.Or(cmp.Compare(ops[a].Call, ops[b].Call), int(a-b)) }
	for _, part := range [][]int32{s.at[:s.n], s.at[s.n:]} {
		if !slices.IsSortedFunc(part, byCall) {
			slices.SortFunc(part, byCall)
		}
	}
}

// sortByReturn fills in s.byRank. Returns mostly have nearly the order of the
// calls, so it tries an insertion sort first.
func (s *Search[S]) sortByReturn() {
	left := 32 * int(s.n)
	for i := range s.n {
		k, ret := i, s.op(i).Return
		for ; left > 0 && k > 0 && s.op(s.byRank[k-1]).Return > ret; k, left = k-1, left-1 {
			s.byRank[k] = s.byRank[k-1]
		}
		s.byRank[k] = i
	}
	if left == 0 {
		slices.SortFunc(s.byRank, func(a, b int32) int { return cmp.Or(cmp.Compare(s.op(a).Return, s.op(b).Return), int(a-b)) })
	}
}

// Start returns the initial state from which the linearization of a legal
// history begins.
func (s *Search[S]) Start() S { return s.frames[0].state }

// Path returns the linearization of a legal history: each operation with the
// state after it.
func (s *Search[S]) Path() iter.Seq2[int32, S] {
	return func(yield func(int32, S) bool) {
		f := 0
		for k, i := range s.trail {
			for f+1 < len(s.frames) && int(s.frames[f+1].trail) <= k {
				f++
			}
			if !yield(s.at[i], s.frames[f].state) {
				return
			}
		}
	}
}

// Passed returns the operations, in the order of their returns, for which the
// search has found a legal order.
func (s *Search[S]) Passed() []int32 {
	passed := make([]int32, s.deepest)
	for rank := range passed {
		passed[rank] = s.at[s.byRank[rank]]
	}
	return passed
}

// Stuck returns the operation whose return the search has reached but not passed.
// In an illegal history, this operation and those of Passed have no legal order,
// whichever other operations took effect.
func (s *Search[S]) Stuck() int32 { return s.at[s.byRank[s.deepest]] }

// Progress returns the length of Passed.
func (s *Search[S]) Progress() int { return int(s.deepest) }

// Steps returns the work done so far, in the unit of Budget.Steps.
func (s *Search[S]) Steps() int64 { return s.steps }
