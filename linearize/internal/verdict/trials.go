package verdict

import (
	"context"
	"iter"
	"slices"
	"sync/atomic"

	"github.com/capstan-dev/capstan/internal/search"
)

// trials decides variants of one history. They mostly make the same steps, so
// the model is asked only once for each step.
type trials[S any] struct {
	part    Part[S]
	relaxed []search.Op
	recent  bool
	begin   int64   // if recent: the time of the initial states
	at      []int32 // the operations that were called before the search was stuck

	states []S // by number
	hashes []uint64
	byHash map[uint64][]int32
	init   []int32
	next   map[step][]int32

	stop         *atomic.Bool
	calls, steps int64 // what is left for the model, and for the search
}

type step struct{ state, op int32 }

func newTrials[S any](ctx context.Context, p Part[S], proof *search.Search[S], init iter.Seq[S], effort int64) *trials[S] {
	t := &trials[S]{
		part: p, relaxed: relax(p.Ops), byHash: map[uint64][]int32{}, next: map[step][]int32{},
		stop: stopFlag(ctx), calls: effort, steps: 32 * effort,
	}
	for i, o := range p.Ops {
		if o.Call <= p.Ops[proof.Stuck()].Return {
			t.at = append(t.at, int32(i))
		}
	}
	for state := range init {
		if len(t.init) > int(effort) {
			t.stop.Store(true)
			break
		}
		t.init = append(t.init, t.number(state))
	}
	return t
}

func wholeTrials[S any](ctx context.Context, p Part[S], proof *search.Search[S], effort int64) *trials[S] {
	t := newTrials(ctx, p, proof, slices.Values(p.Init()), effort)
	t.calls, t.steps = t.calls+proof.Steps(), t.steps+8*proof.Steps()
	return t
}

// recentTrials begins with all states that the first `past` returns can lead to.
// Operations that were running then may or may not be still to come. This allows
// more than the history does, so what it finds illegal is illegal.
func recentTrials[S any](ctx context.Context, p Part[S], proof *search.Search[S], past int, effort int64) *trials[S] {
	t, over := newTrials(ctx, p, proof, proof.StatesAfter(past), effort), make([]bool, len(p.Ops))
	for _, op := range proof.Passed()[:past] {
		over[op], t.begin = true, p.Ops[op].Return
	}
	share := proof.Steps() * recent / int64(proof.Progress())
	t.calls, t.steps = t.calls+min(share, mostSteps), t.steps+16*min(share, mostSteps)
	t.at, t.recent = slices.DeleteFunc(t.at, func(op int32) bool { return over[op] }), true
	return t
}

// number returns the number of a state. Without a hash, equal states may get
// different numbers.
func (t *trials[S]) number(state S) int32 {
	n, hash := int32(len(t.states)), uint64(0)
	if t.part.Hash != nil {
		hash = t.part.Hash(state)
		for _, known := range t.byHash[hash] {
			if t.part.Equal(t.states[known], state) {
				return known
			}
		}
		t.byHash[hash] = append(t.byHash[hash], n)
	}
	t.states, t.hashes = append(t.states, state), append(t.hashes, hash)
	return n
}

func (t *trials[S]) step(to []int32, from, op int32) []int32 {
	next, known := t.next[step{from, op}]
	if !known {
		t.calls--
		if t.calls < 0 {
			t.stop.Store(true)
		}
		for _, state := range t.part.Step(nil, t.states[from], t.at[op]) {
			if t.part.Equal(state, t.states[from]) {
				next = append(next, from)
			} else {
				next = append(next, t.number(state))
			}
		}
		t.next[step{from, op}] = next
	}
	return append(to, next...)
}

// run decides the history in which only these operations must have taken effect.
func (t *trials[S]) run(given, witness []int32) search.Outcome {
	if t.stop.Load() {
		return search.Stopped
	}
	required := make([]bool, len(t.part.Ops))
	for _, ops := range [][]int32{given, witness} {
		for _, op := range ops {
			required[op] = !t.recent || t.part.Ops[op].Call > t.begin
		}
	}
	ops := make([]search.Op, len(t.at))
	for k, op := range t.at {
		ops[k] = t.part.Ops[op]
		if !required[op] {
			ops[k].Crashed, ops[k].Optional = t.relaxed[op].Crashed, !t.relaxed[op].Crashed
		}
	}
	p := search.Problem[int32]{
		Ops: ops, Init: func() []int32 { return t.init }, Step: t.step,
		Equal:  func(a, b int32) bool { return a == b || t.part.Hash == nil && t.part.Equal(t.states[a], t.states[b]) },
		Hash:   func(state int32) uint64 { return t.hashes[state] },
		Budget: search.Budget{Stop: t.stop, Steps: max(1, t.steps)},
	}
	if t.part.Twins != nil {
		p.Twins = func(a, b int32) bool { return t.part.Twins(t.at[a], t.at[b]) }
		p.Class = func(op int32) any { return t.part.Class(t.at[op]) }
	}
	if t.part.Order != nil {
		p.Prefer, p.Guided = func(op, _ int32) int64 { return t.part.Order[t.at[op]] }, true
	}
	s := search.New(p)
	outcome := s.Run(0)
	t.steps -= s.Steps() + int64(len(ops))
	if t.part.Doubt != nil && t.part.Doubt() != nil {
		return search.Stopped
	}
	return outcome
}
