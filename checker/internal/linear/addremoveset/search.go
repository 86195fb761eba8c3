package addremoveset

import (
	"math/bits"
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
)

// defaultSteps is the maximum number of steps of the search, if the budget sets
// none.
const defaultSteps = 20_000_000

// maxFrontier is the maximum number of states that the search keeps at a time.
const maxFrontier = 1 << 14

// state is a possible state of an element while the search runs. `fine` and
// `used` have one bit for each pending operation.
type state struct {
	there int
	fine  uint64   // reads and blind operations that can take effect without a further flip
	used  uint64   // pending operations that have flipped the element
	took  [2]int32 // how many crashed operations have flipped the element to absent, and to present
}

// path is a linked list of flips, with the last one first.
type path struct {
	flip
	before *path
}

// branch is a state together with the flips that led to it.
type branch struct {
	state
	path  *path
	flips int
}

type searcher struct {
	*decider
	pending  [64]int32  // bit -> operation, or -1 if the bit is free
	taken    uint64     // bits that are not free
	crashed  [2][]int32 // crashed operations by the state after the flip, in the order of their calls
	frontier []branch   // all branches after the last return
	next     []branch
	spare    []branch
	seen     map[state]bool // the states of next, if there are many
	now      int64
	crowded  bool // there are too few bits
}

// searchElement decides an element with blind operations. The answer of a blind
// operation is unknown, so the operation may or may not flip the element. It
// may flip the element at any time while it is pending, even if no other
// operation needs the flip.
//
// The search visits the operations in the order of their returns. After each
// return, it has a list of all possible states, the frontier. The search
// removes a state if another state is at least as good. The states contain no
// operations that have returned, so there are few different states.
func (d *decider) searchElement(e element) outcome {
	s := &searcher{decider: d, frontier: make([]branch, 1)}
	for x := range spec.Sweep(d.Ops, e, d.b, s.addCalled) {
		if s.crowded {
			return outcome{failed: -1, why: "more than 64 operations on one element, with unknown answers, were in flight"}
		}
		s.now = d.Ops[x].Return
		if d.kinds[x] == anything {
			continue
		}
		last := s.frontier
		s.next, s.seen = s.spare[:0], nil
		for _, w := range last {
			s.completeOp(w, x)
		}
		s.pruneBranches()
		d.steps -= int64(len(s.next))
		if d.steps < 0 || len(s.next) > maxFrontier {
			return outcome{failed: -1, why: spec.OutOfSteps}
		}
		if len(s.next) == 0 {
			return outcome{failed: x, flips: fewestFlips(last)}
		}
		s.frontier, s.spare, s.taken = s.next, last, s.taken&^(1<<d.bits[x])
	}
	return outcome{failed: -1, flips: fewestFlips(s.frontier)}
}

// maxPruned is the maximum number of branches that pruneBranches compares.
const maxPruned = 256

// pruneBranches removes a branch if another branch is at least as good. In the
// other branch, the element is in the same state, and the same operations still
// have to flip it. Operations that need no further flip in the removed branch
// need none in the other branch either. The other branch has not used more
// operations for its flips, so it has at least as many left that can still flip
// the element.
func (s *searcher) pruneBranches() {
	if len(s.next) < 2 || len(s.next) > maxPruned {
		return
	}
	var known uint64
	for left := s.taken; left != 0; left &= left - 1 {
		if b := bits.TrailingZeros64(left); s.kinds[s.pending[b]].flips() {
			known |= 1 << b
		}
	}
	dominates := func(a, b *state) bool {
		return a.there == b.there && (a.used^b.used)&known == 0 && a.used&^b.used == 0 && b.fine&^a.fine == 0 &&
			a.took[0] <= b.took[0] && a.took[1] <= b.took[1]
	}
	kept := s.next[:0]
	for n := range s.next {
		w := s.next[n]
		if slices.ContainsFunc(kept, func(k branch) bool { return dominates(&k.state, &w.state) }) {
			continue
		}
		kept = slices.DeleteFunc(kept, func(k branch) bool { return dominates(&w.state, &k.state) })
		kept = append(kept, w)
	}
	s.next = kept
}

func (s *searcher) addCalled(i int32) {
	switch k := s.kinds[i]; {
	case k == anything:
	case k.maybe():
		s.crashed[k.stateAfter()] = append(s.crashed[k.stateAfter()], i)
	case s.taken == ^uint64(0):
		s.crowded = true
	default:
		s.addPending(i, bits.TrailingZeros64(^s.taken))
	}
}

// addPending lets a bit stand for operation i.
func (s *searcher) addPending(i int32, bit int) {
	s.pending[bit], s.bits[i], s.taken = i, uint8(bit), s.taken|1<<bit
	k := s.kinds[i]
	for n := range s.frontier {
		if w := &s.frontier[n]; !k.flips() && w.there == k.stateAfter() {
			w.fine |= 1 << bit
		}
	}
}

// completeOp adds the branches that are possible after operation x has ended:
// one for each useful way in which x can have taken effect.
func (s *searcher) completeOp(w branch, x int32) {
	k, mask := s.kinds[x], uint64(1)<<s.bits[x]
	to := k.stateAfter()
	done := func(w branch) {
		w.fine, w.used = w.fine&^mask, w.used&^mask
		s.addBranch(w)
	}
	if (w.used|w.fine)&mask != 0 {
		done(w)
	} else if !k.flips() {
		s.tryFlips(w, to, done)
	}
	// x may also flip the element itself. This is its last chance.
	itself := func(w branch) { done(s.applyFlip(w, x)) }
	switch {
	case k.reads() || w.used&mask != 0:
	case w.there != to:
		itself(w)
	default:
		s.tryFlips(w, 1-to, itself)
	}
}

// fewBranches is the number of branches from which addBranch uses a hash table.
// With fewer branches, a linear search is faster.
const fewBranches = 32

func (s *searcher) addBranch(w branch) {
	if len(s.next) < fewBranches {
		if slices.ContainsFunc(s.next, func(o branch) bool { return o.state == w.state }) {
			return
		}
	} else {
		if s.seen == nil {
			s.seen = make(map[state]bool)
			for _, o := range s.next {
				s.seen[o.state] = true
			}
		}
		if s.seen[w.state] {
			return
		}
		s.seen[w.state] = true
	}
	s.next = append(s.next, w)
}

// tryFlips tries the useful ways to flip the element to the state `to`, and
// calls `then` for each. For a flip, it first tries the operation that returns
// first among the operations that must flip the element. If a blind operation
// returns earlier, tryFlips also tries the first blind operation. tryFlips
// tries a crashed operation only if there is no other operation.
func (s *searcher) tryFlips(w branch, to int, then func(branch)) {
	known, blind := int32(-1), int32(-1)
	sooner := func(i, than int32) bool { return than < 0 || s.Ops[i].Return < s.Ops[than].Return }
	for left := s.taken &^ w.used; left != 0; left &= left - 1 {
		i := s.pending[bits.TrailingZeros64(left)]
		switch k := s.kinds[i]; {
		case k.stateAfter() != to:
		case k.flips() && sooner(i, known):
			known = i
		case k.blind() && sooner(i, blind):
			blind = i
		}
	}
	if known >= 0 {
		then(s.applyFlip(w, known))
	}
	if blind >= 0 && sooner(blind, known) {
		then(s.applyFlip(w, blind))
	}
	if n := w.took[to]; known < 0 && blind < 0 && int(n) < len(s.crashed[to]) {
		then(s.applyFlip(w, s.crashed[to][n]))
	}
}

func (s *searcher) applyFlip(w branch, i int32) branch {
	w.there = s.kinds[i].stateAfter()
	if s.kinds[i].maybe() {
		w.took[w.there]++
	} else {
		w.used |= 1 << s.bits[i]
	}
	for left := s.taken; left != 0; left &= left - 1 {
		b := bits.TrailingZeros64(left)
		if k := s.kinds[s.pending[b]]; !k.flips() && k.stateAfter() == w.there {
			w.fine |= 1 << b
		}
	}
	return branch{w.state, &path{flip{i, s.now}, w.path}, w.flips + 1}
}

func fewestFlips(frontier []branch) []flip {
	w := slices.MinFunc(frontier, func(a, b branch) int { return a.flips - b.flips })
	list := make([]flip, w.flips)
	for n, p := w.flips-1, w.path; p != nil; n, p = n-1, p.before {
		list[n] = p.flip
	}
	return list
}
