package register

import (
	"math"
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/checker/internal/ranks"
	"github.com/capstan-dev/capstan/internal/search"
)

// opaqueSearch asks the general search for an order in which each opaque operation
// finds another value than it compares with. The judge has already ordered the
// other operations, and what follows from this makes the search much shorter:
//
//   - Of the readers of a version, only the one that was called last matters, if the
//     writer counts as returned when the first of them returned.
//   - No write may replace a version that a read or a cas still has to find.
//   - Writes are interchangeable if no operation depends on their values.
type opaqueSearch struct {
	*search.Search[state]
	t        *translation
	moves    []move      // the operations that matter
	times    []search.Op // by move
	versions []versionUse
	stuck    int32 // the operation whose return the search could not pass
}

// state is a version in the register.
type state struct {
	version          int32
	unread, replaced bool // its last reader has yet to come; a cas will replace it
}

// These stand in place of a version.
const (
	anonymous = -3 // no operation depends on it
	anything  = -4
)

// versionUse describes a version in the order of the judge. The times cover its
// writer, the operations that found it, and the versions that were made from it.
type versionUse struct {
	state                       // directly after it was written
	lastReader, next      int32 // an operation, and the version that a cas made from it; or none
	firstReturn, lastCall int64
}

type move struct {
	op, finds, sets int32 // it sets 0 if it does not write
	opaque          bool
}

func newOpaqueSearch(t *translation, order []int32, b spec.Budget) *opaqueSearch {
	size := min(len(order), 2*len(t.Versions)) + len(t.wild) + len(t.opaque)
	s := &opaqueSearch{t: t, moves: make([]move, 0, size), times: make([]search.Op, 0, size)}
	s.findVersions(order)
	for i := range int32(len(t.ops)) {
		s.addMove(i)
	}
	s.stuck = s.findDenier(order)
	s.Search = search.New(search.Problem[state]{
		Ops: s.times, Init: func() []state { return []state{s.versions[0].state} }, Step: s.step, Trusted: true,
		Equal: spec.Same[state], Hash: func(a state) uint64 { return uint64(a.version) },
		Twins: s.areTwins, Class: func(n int32) any { return [2]int32{s.moves[n].finds, s.versions[s.moves[n].sets].version} },
		Prefer: func(n, _ int32) int64 { return s.lastCall(n) }, Budget: search.Budget(b),
	})
	return s
}

// findVersions also gives versions to the crashed operations that the judge did not get.
func (s *opaqueSearch) findVersions(order []int32) {
	t := s.t
	for n, i := range t.wild {
		t.steps[i].version = int32(len(t.Versions) + n)
	}
	unused := versionUse{state{version: anonymous}, none, none, spec.Never, math.MinInt64}
	s.versions = slices.Repeat([]versionUse{unused}, len(t.Versions)+len(t.wild))
	for _, i := range slices.Backward(order) {
		x, ret, call := t.steps[i], t.ops[i].Return, t.ops[i].Call
		if x.writes {
			v := &s.versions[x.version]
			v.firstReturn, v.lastCall = min(v.firstReturn, ret), max(v.lastCall, call)
			ret, call = v.firstReturn, v.lastCall
		}
		if x.source == none {
			continue
		}
		v := &s.versions[t.versionOf(x.source)]
		v.firstReturn, v.lastCall = min(v.firstReturn, ret), max(v.lastCall, call)
		if x.writes {
			v.next, v.replaced = x.version, true
		} else if !v.unread {
			v.lastReader, v.unread = i, true
		}
	}
}

func (s *opaqueSearch) addMove(i int32) {
	o, x := &s.t.ops[i], s.t.steps[i]
	_, opaque := RequiredValue(o)
	m, ret := move{op: i, finds: anything, sets: x.version, opaque: opaque}, o.Return
	if x.source != none {
		m.finds = s.t.versionOf(x.source)
		s.versions[m.finds].version = m.finds
	}
	switch {
	case opaque:
	case x.source == none && o.In.Verb != Write, !x.writes && s.versions[m.finds].lastReader != i:
		return
	case x.writes:
		ret = s.versions[m.sets].firstReturn
	}
	s.moves = append(s.moves, m)
	s.times = append(s.times, search.Op{Call: o.Call, Return: ret, Crashed: x.writes && !x.happened, Reads: opaque})
}

// findDenier returns an opaque operation that ran while the register certainly held
// the value that it compares with, or none. If it began after that value was set, the
// next value must be set before it returns.
func (s *opaqueSearch) findDenier(order []int32) int32 {
	t := s.t
	first, next := slices.Repeat([]int32{none}, len(s.versions)), make([]int32, len(t.opaque)) // a list for each version
	for n, i := range t.opaque {
		if source := t.steps[i].source; source != none {
			next[n], first[t.versionOf(source)] = first[t.versionOf(source)], int32(n)
		}
	}
	check := func(version int32, setBy int64) (denier int32, replacedBy int64) {
		v := &s.versions[version]
		denier, replacedBy = none, spec.Never
		for n := first[version]; n != none; n = next[n] {
			if o := &t.ops[t.opaque[n]]; o.Call > setBy && o.Return < replacedBy {
				denier, replacedBy = t.opaque[n], o.Return
			}
		}
		if v.unread && t.ops[v.lastReader].Call > replacedBy || v.replaced && t.ops[t.setterOf(v.next)].Call > replacedBy {
			return denier, replacedBy
		}
		return none, replacedBy
	}
	denier, deadline := check(0, math.MinInt64)
	for _, i := range order {
		if x := t.steps[i]; x.writes && denier == none {
			if x.source == none {
				deadline = spec.Never
			}
			denier, deadline = check(x.version, min(deadline, s.versions[x.version].firstReturn))
		}
	}
	return denier
}

// lastCall returns the earliest time when a move can be over, together with those
// that must directly follow it. The search tries the earliest first, like the judge.
func (s *opaqueSearch) lastCall(n int32) int64 {
	if v := s.moves[n].sets; v > 0 {
		return s.versions[v].lastCall
	}
	return s.times[n].Call
}

func (s *opaqueSearch) step(to []state, from state, n int32) []state {
	m := &s.moves[n]
	found := from.version == m.finds
	switch {
	case m.opaque && !found:
		return append(to, from)
	case m.opaque || !found && m.finds != anything:
		return to
	case m.sets == 0:
		from.unread = false
		return append(to, from)
	case from.unread || from.replaced && (s.times[n].Crashed || !found):
		return to
	}
	return append(to, s.versions[m.sets].state)
}

func (s *opaqueSearch) areTwins(a, b int32) bool {
	x, y := &s.moves[a], &s.moves[b]
	return x.finds == y.finds && min(x.sets, y.sets) > 0 && s.versions[x.sets].version == anonymous && s.versions[y.sets].version == anonymous
}

// noneCanBeLast proves that there is no order, where the search would try all
// orders of many concurrent writes. Of the writes that were called up to some time,
// one comes last. What it and the cas after it leave stays until the next write is
// called. This is impossible if, for each such write, an opaque operation did not
// find that value.
func (s *opaqueSearch) noneCanBeLast(upTo int64) bool {
	until := int64(spec.Never)
	for n, m := range s.moves {
		if at := s.times[n]; at.Call > upTo && (at.Crashed || !m.opaque && m.finds == anything) {
			until = min(until, at.Call-1)
		}
	}
	denied := map[int32]int64{} // by version: the last call of an opaque operation that did not find it
	var writes []int
	latest, second := int64(math.MinInt64), int64(math.MinInt64) // of lastCall among the writes
	for n, m := range s.moves {
		switch at := s.times[n]; {
		case at.Call > until:
		case at.Crashed:
			return false
		case m.opaque && at.Return <= until:
			if call, some := denied[m.finds]; !some || at.Call > call {
				denied[m.finds] = at.Call
			}
		case !m.opaque && m.finds == anything:
			call := s.lastCall(int32(n))
			writes, latest, second = append(writes, n), max(latest, call), max(second, min(latest, call))
		}
	}
	return writes != nil && !slices.ContainsFunc(writes, func(n int) bool {
		if ret := s.times[n].Return; ret < second || ret < latest && s.lastCall(int32(n)) < latest {
			return false // another write must come after it
		}
		last := s.moves[n].sets
		for s.versions[last].replaced {
			last = s.versions[last].next
		}
		call, some := denied[last]
		return !some || call <= s.versions[last].firstReturn
	})
}

// patience is the number of steps after which a search without progress counts
// as stalled for the first time.
const patience = 1000

// run searches until it is decided, or the budget runs out. If the search stalls,
// run tries noneCanBeLast, and later also isIllegal, which may know better.
func (s *opaqueSearch) run(isIllegal func() bool) spec.Finding[Out] {
	progress, since, wait := 0, int64(0), int64(patience)
	for illegal := s.stuck != none; !illegal; {
		switch s.Run(patience) {
		case search.Legal:
			return spec.Finding[Out]{Outcome: spec.Legal, Order: s.order()}
		case search.Illegal:
			illegal = true
		case search.Stopped:
			return spec.Finding[Out]{Why: spec.OutOfTime}
		case search.OutOfBytes:
			return spec.Finding[Out]{Why: spec.OutOfMemory}
		case search.OutOfSteps:
			return spec.Finding[Out]{Why: spec.OutOfSteps}
		}
		s.stuck = s.moves[s.Stuck()].op
		if s.Progress() > progress {
			progress, since = s.Progress(), s.Steps()
		} else if !illegal && s.Steps()-since >= wait {
			illegal = s.noneCanBeLast(s.times[s.Stuck()].Return) || wait > patience && isIllegal()
			wait *= 8
		}
	}
	return spec.Finding[Out]{Outcome: spec.Illegal}
}

// order adds the other readers to the order that the search found. After each
// writer come the operations that found its version, by their calls.
func (s *opaqueSearch) order() []int32 {
	t := s.t
	places, place := make([]int64, len(t.ops)), int64(0)
	order := make([]int32, 0, len(t.ops))
	for n := range s.Path() {
		if m := &s.moves[n]; m.sets > 0 {
			place += 2
			places[m.op] = place - 1
		} else if m.opaque {
			places[m.op] = place
		}
	}
	for i, x := range t.steps {
		if x.happened && !x.writes && x.source != initial {
			places[i] = places[x.source] + 1
		}
		if places[i] > 0 || !t.ops[i].Crashed {
			order = append(order, int32(i))
		}
	}
	return ranks.Sorted(spec.ByCall(t.ops, order), func(i int32) int64 { return places[i] })
}
