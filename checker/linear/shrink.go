package linear

import (
	"slices"
	"sort"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/checker/internal/ranks"
)

// probeSteps is the maximum number of search steps to decide whether a part of
// the history is illegal. If these steps are not enough, the part counts as
// legal. So a witness is certainly illegal.
const probeSteps = 300_000

// candidate is a part of a key's history that has no legal order. A candidate
// becomes a witness when it is small enough.
//
// Not every part of a legal history is legal. For example, a read without the
// write of its value looks like a violation. So two rules apply when operations
// are removed from a history. First, an operation may stay only together with
// the operations that it needs, see object.needs. Second, an operation may be
// replaced by a similar one that is legal in every state, see object.relax. For
// example, if only the new value of a cas matters, a write of this value can
// replace the cas. With these rules, every part of a legal history is legal. So
// an illegal part proves that the whole history is illegal.
type candidate[In, Out any] struct {
	ops     []spec.Op[In, Out]
	origin  []int32 // by op: its position in object.ops
	culprit int64   // the time of the completion that made the history illegal
	shrunk  bool    // no operation can be removed
	say     string  // the explanation by the decider, if ops has all operations that it mentions
	suffix  string  // text to add to every explanation
}

// shrinker makes a candidate smaller.
type shrinker[S, In, Out any] struct {
	x      *object[S, In, Out]
	budget spec.Budget
	candidate[In, Out]
	full  []spec.Op[In, Out] // the operations as they were before any was relaxed
	part  bool               // from the beginning, ops lacked some operations of the history
	must  []int32            // positions in object.ops that must stay, because the decider mentions them or because they are excuses
	needs [][]int32
	fixed []bool // the operations that must stay, and all that they need
}

func (s *shrinker[S, In, Out]) illegal(ops []spec.Op[In, Out]) bool {
	s.budget.Steps = probeSteps
	return s.x.isIllegal(ops, s.budget)
}

func (s *shrinker[S, In, Out]) illegalPart(some []int32) bool {
	return s.illegal(spec.Pick(s.ops, some))
}

// needsOf returns what an operation needs in the whole history, see object.needs.
func (x *object[S, In, Out]) needsOf(i int32) []int32 {
	if x.needed == nil {
		x.needed = x.needs(x.ops)
	}
	return x.needed[i]
}

// relaxed is like object.relax, which may be nil.
func (x *object[S, In, Out]) relaxed(o spec.Op[In, Out]) (spec.Op[In, Out], bool) {
	if x.relax == nil {
		return o, false
	}
	return x.relax(o)
}

func (x *object[S, In, Out]) until(ops []spec.Op[In, Out], t int64) []spec.Op[In, Out] {
	past, _ := spec.Until(ops, t, x.model.Pure)
	return past
}

// isIllegal reports whether a part of the history is certainly illegal.
func (x *object[S, In, Out]) isIllegal(ops []spec.Op[In, Out], b spec.Budget) bool {
	if x.special != nil {
		switch x.trySpecial(ops, b).Outcome {
		case spec.Legal:
			return false
		case spec.Illegal:
			return true
		}
	}
	if x.reduce != nil {
		ops = x.reduce(x, ops).ops
	}
	return x.runSearch(ops, b).Outcome == spec.Illegal
}

// fromHistory returns a candidate for the earliest violation. It cuts the history after
// the completion that first made it illegal. A binary search finds this completion among
// the suspects, because every beginning of a linearizable history is linearizable.
func (x *object[S, In, Out]) fromHistory(suspect func(*spec.Op[In, Out]) bool, b spec.Budget) *shrinker[S, In, Out] {
	b.Steps = 100 * probeSteps
	s := &shrinker[S, In, Out]{x: x, budget: b}
	ends := spec.NewTimeline(x.ops, spec.Where(x.ops, suspect)).Returns
	n := sort.Search(len(ends)-1, func(n int) bool { return !b.Stopped() && x.isIllegal(x.until(x.ops, x.ops[ends[n]].Return), b) })
	s.culprit = x.ops[ends[n]].Return
	s.ops, s.origin = spec.Until(x.ops, s.culprit, x.model.Pure)
	return s
}

// maxNeeded is the maximum number of operations that are added to a conflict
// because its operations need them.
const maxNeeded = 300

// fromConflict returns a candidate for a conflict that a decider found. It begins with
// the operations of the conflict, and all that they need. If possible, it relaxes the
// needed operations, because a relaxed operation needs nothing. ok is false if these
// operations have a legal order.
func (x *object[S, In, Out]) fromConflict(c spec.Conflict, b spec.Budget) (s *shrinker[S, In, Out], ok bool) {
	s = &shrinker[S, In, Out]{x: x, budget: b, part: true, candidate: candidate[In, Out]{say: c.Explanation, culprit: -1}}
	start := func(i int32) (spec.Op[In, Out], bool) {
		if o, can := x.relaxed(x.ops[i]); can && (!slices.Contains(c.Ops, i) || slices.Contains(c.Blind, i)) {
			return o, true
		}
		return x.ops[i], false
	}
	s.origin = spec.WithNeeded(c.Ops, func(i int32) []int32 {
		if _, relaxed := start(i); relaxed {
			return nil
		}
		return x.needsOf(i)
	}, maxNeeded)
	if s.origin == nil {
		// There are too many operations to show, for example because a read of
		// a counter needs all adds. So it is clearer to show only the
		// operations of the conflict, with the decider's explanation.
		s.origin, s.shrunk = slices.Sorted(slices.Values(c.Ops)), true
		s.ops = spec.Pick(x.ops, s.origin)
		return s, s.illegal(s.ops)
	}
	s.full = spec.Pick(x.ops, s.origin)
	for _, i := range s.origin {
		o, _ := start(i)
		s.ops = append(s.ops, o)
	}
	if !s.illegal(s.ops) {
		return nil, false
	}
	if x.tell == nil {
		s.must = mentionedOps(c.Explanation)
	}
	s.runSafely(func() { s.shrinkCandidate(s.keepAll()) })
	return s, true
}

// runSafely calls `shrink`. If `shrink` panics, runSafely restores the
// candidate. Such a bug must not turn a violation into "unknown".
func (s *shrinker[S, In, Out]) runSafely(shrink func()) {
	before := s.candidate
	before.ops = slices.Clone(s.ops)
	defer func() {
		if recover() != nil {
			s.candidate = before
		}
	}()
	shrink()
}

// shrinkCandidate removes operations while the candidate stays illegal.
func (s *shrinker[S, In, Out]) shrinkCandidate(keep []bool) {
	keep = s.minimize(keep)
	if s.restoreRelaxed(keep) {
		keep = s.minimize(keep)
	}
	if s.relaxKept(spec.Kept(keep)) {
		s.computeNeeds()
		keep = s.minimize(keep)
	}
	s.ops, s.origin, s.shrunk = spec.Pick(s.ops, spec.Kept(keep)), spec.Pick(s.origin, spec.Kept(keep)), !s.budget.Stopped()
}

// minimize is Zeller's delta debugging. After it, no single operation can be removed,
// not even together with the operations that need it.
func (s *shrinker[S, In, Out]) minimize(keep []bool) []bool {
	for parts, next := 2, 0; !s.budget.Stopped(); {
		loose := slices.DeleteFunc(spec.Kept(keep), func(i int32) bool { return s.fixed[i] || s.ops[i].Return == s.culprit })
		parts = min(parts, len(loose))
		if next == len(loose) {
			break
		} else if next == parts {
			parts, next = min(2*parts, len(loose)), 0
		}
		try := slices.Clone(keep)
		for _, i := range loose[next*len(loose)/parts : (next+1)*len(loose)/parts] {
			try[i] = false
		}
		next++
		if s.illegalPart(spec.Supported(try, s.needs)) {
			keep, parts, next = try, max(parts-1, 2), 0
		}
	}
	return keep
}

const (
	maxExcused = 8   // maximum number of operations in a witness for which excuses are searched
	maxExcuses = 400 // maximum number of operations that are tried as excuses, the latest first
)

// shrinkWithExcuses makes the candidate smaller. An excuse is an operation that
// was removed, although it would make the witness legal. Without this
// operation, a reader would not believe the witness. So shrinkWithExcuses keeps
// the excuse and begins again. There can be excuses, because object.needs is
// correct only for legal histories. For example, an illegal history may keep a
// release without its acquire.
func (s *shrinker[S, In, Out]) shrinkWithExcuses() {
	all, origin := s.ops, s.origin
	for range 4 {
		s.ops, s.full, s.origin = slices.Clone(all), all, origin
		s.shrinkCandidate(s.smallStart())
		i, found := s.findExcuse(all, origin)
		if !found {
			return
		}
		s.must = append(s.must, i)
	}
}

func (s *shrinker[S, In, Out]) findExcuse(all []spec.Op[In, Out], origin []int32) (at int32, found bool) {
	for i := len(all) - 1; i >= max(0, len(all)-maxExcuses) && len(s.ops) <= maxExcused && !s.budget.Stopped(); i-- {
		if n, kept := slices.BinarySearch(s.origin, origin[i]); !kept && !s.illegal(slices.Concat(s.ops[:n], all[i:i+1], s.ops[n:])) {
			return origin[i], true
		}
	}
	return 0, false
}

// computeNeeds finds out which other operations each operation needs.
func (s *shrinker[S, In, Out]) computeNeeds() {
	s.needs, s.fixed = s.x.needs(s.ops), make([]bool, len(s.ops))
	for n, i := range s.origin {
		s.fixed[n] = slices.Contains(s.must, i)
	}
	spec.AddNeeded(s.fixed, s.needs)
}

func (s *shrinker[S, In, Out]) keepAll() []bool {
	s.computeNeeds()
	return slices.Repeat([]bool{true}, len(s.ops))
}

// smallStart returns a small illegal part, from which shrinkCandidate can
// start. smallStart takes the last few operations that returned, and the
// operations that they need. smallStart doubles the number of these last
// operations until the part is illegal.
func (s *shrinker[S, In, Out]) smallStart() []bool {
	ends := spec.NewTimeline(s.ops, ranks.Upto(len(s.ops))).Returns
	for size := 4; size < len(ends) && !s.budget.Stopped(); size *= 2 {
		last := ends[len(ends)-size:]
		if size == 4 || s.x.relax != nil { // the others count as relaxed
			for i, o := range s.full {
				s.ops[i], _ = s.x.relaxed(o)
			}
			for _, i := range last {
				s.ops[i] = s.full[i]
			}
			s.computeNeeds()
		}
		keep := slices.Clone(s.fixed)
		for _, i := range last {
			keep[i] = true
		}
		spec.AddNeeded(keep, s.needs)
		if s.illegalPart(spec.Kept(keep)) {
			return keep
		}
	}
	copy(s.ops, s.full)
	return s.keepAll()
}

// restoreRelaxed restores relaxed operations if all operations that the
// originals need are kept. `some` says whether it restored any. After this, the
// candidate may no longer need some of its other operations.
func (s *shrinker[S, In, Out]) restoreRelaxed(keep []bool) (some bool) {
	if s.x.relax == nil {
		return false
	}
	kept := spec.Kept(keep)
	for _, i := range kept {
		if _, can := s.x.relax(s.full[i]); !can {
			continue
		}
		now := s.ops[i]
		s.ops[i] = s.full[i]
		s.computeNeeds()
		if s.isUnsupported(i, keep) || !s.illegalPart(kept) {
			s.ops[i] = now
		} else {
			some = true
		}
	}
	s.computeNeeds()
	return some
}

// isUnsupported reports whether an operation needs another operation that is
// not in the candidate.
func (s *shrinker[S, In, Out]) isUnsupported(i int32, keep []bool) bool {
	if slices.ContainsFunc(s.needs[i], func(j int32) bool { return !keep[j] }) {
		return true
	}
	return s.part && slices.ContainsFunc(s.x.needsOf(s.origin[i]), func(j int32) bool {
		at, there := slices.BinarySearch(s.origin, j)
		return !there || !keep[at]
	})
}

// relaxKept relaxes each kept operation if the candidate is still illegal after
// this change, and reports whether it relaxed any.
func (s *shrinker[S, In, Out]) relaxKept(kept []int32) (some bool) {
	for _, i := range kept {
		was, can := s.ops[i], false
		s.ops[i], can = s.x.relaxed(was)
		if can && s.illegalPart(kept) {
			some = true
		} else {
			s.ops[i] = was
		}
	}
	return some
}
