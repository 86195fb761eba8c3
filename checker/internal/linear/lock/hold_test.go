package lock_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/checker/internal/linear/lock"
	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/checker/internal/linear/spectest"
	"github.com/capstan-dev/capstan/checker/internal/linear/wgl"
)

type op = spec.Op[lock.In, lock.Out]

func locks() []lock.Lock {
	return []lock.Lock{lock.Mutex(), lock.Owned(), lock.Reentrant(2), lock.Fenced(), lock.ReentrantFenced(2), lock.ReentrantFenced(3)}
}

// shape says what kind of history randomOwners returns.
type shape struct {
	ops, owners int
	spread      int     // the longest time between two operations of an owner
	crash       float64 // share of operations that crash
	same        float64 // share of owners that continue after a crash
	wrong       float64 // share of operations with the wrong verb; the lock may refuse these
}

func small(r *rand.Rand) shape {
	return shape{
		ops: 3 + r.IntN(10), owners: 1 + r.IntN(4), spread: 1 + r.IntN(6),
		crash: []float64{0, 0, .1, .2, .4}[r.IntN(5)], same: .5 * float64(r.IntN(2)), wrong: .1,
	}
}

// randomOwners returns a history of owners that alternately acquire and release
// the lock, sorted by call time. It omits operations that the lock refuses,
// because they failed.
func randomOwners(r *rand.Rand, l lock.Lock, s shape) []op {
	type step struct {
		op
		at     int64
		effect bool
	}
	steps := make([]step, 0, s.ops)
	fresh := int32(s.owners)
	for o := range s.owners {
		owner, now := int32(o), int64(0)
		for range s.ops/s.owners + 1 {
			call := now + 1 + r.Int64N(int64(s.spread))
			ret := call + r.Int64N(int64(2*s.spread))
			now = ret
			st := step{op: op{In: lock.In{Owner: owner}, Call: call, Return: ret}, at: call + r.Int64N(ret-call+1), effect: true}
			if r.Float64() < s.crash {
				st.Crashed, st.Return = true, spec.Never
				st.effect = r.IntN(2) == 0
				if r.Float64() >= s.same {
					owner = fresh
					fresh++
				}
			}
			steps = append(steps, st)
		}
	}
	slices.SortFunc(steps, func(a, b step) int { return cmp.Compare(a.at, b.at) })
	m := lock.Model(l)
	state, holds := m.Init, map[int32]int{}
	var ops []op
	for _, st := range steps {
		if holds[st.In.Owner] > 0 && r.IntN(l.Limit+1) > 0 {
			st.In.Verb = lock.Release
		}
		if r.Float64() < s.wrong {
			st.In.Verb = lock.Release - st.In.Verb
		}
		if !st.effect {
			ops = append(ops, st.op)
			continue
		}
		outs := m.Outs(state, st.In)
		if len(outs) == 0 {
			continue
		}
		out := outs[r.IntN(len(outs))]
		state, _ = m.Step(state, st.In, out)
		holds[st.In.Owner] += 1 - 2*int(st.In.Verb)
		if !st.Crashed {
			st.Out = out
		}
		ops = append(ops, st.op)
	}
	slices.SortStableFunc(ops, func(a, b op) int { return cmp.Compare(a.Call, b.Call) })
	return ops
}

func mutate(r *rand.Rand, ops []op) []op {
	if len(ops) == 0 {
		return ops
	}
	i := r.IntN(len(ops))
	o := &ops[i]
	switch r.IntN(8) {
	case 0:
		return slices.Delete(ops, i, i+1)
	case 1:
		o.In.Owner = r.Int32N(4)
	case 2:
		o.In.Verb = lock.Release - o.In.Verb
	case 3:
		o.Call -= r.Int64N(3)
	case 4, 5:
		if !o.Crashed && o.In.Verb == lock.Acquire {
			o.Out.Token = r.Int64N(5)
		}
	default:
		if !o.Crashed {
			d := r.Int64N(9) - 4
			o.Call, o.Return = o.Call+d, o.Return+d
		}
	}
	return ops
}

func subject(l lock.Lock) spectest.Subject[lock.State, lock.In, lock.Out] {
	return spectest.Subject[lock.State, lock.In, lock.Out]{
		Model: lock.Model(l),
		Draw: func(r *rand.Rand) []op {
			ops := randomOwners(r, l, small(r))
			if r.IntN(3) > 0 {
				for range 1 + r.IntN(2) {
					ops = mutate(r, ops)
				}
			}
			slices.SortStableFunc(ops, func(a, b op) int { return cmp.Compare(a.Call, b.Call) })
			return ops[:min(len(ops), 14)]
		},
		Decide: func(ops []op) spec.Finding[lock.Out] { return lock.Decide(l, ops, spec.Budget{}) },
	}
}

func TestDiffer(t *testing.T) {
	for k, l := range locks() {
		t.Run(fmt.Sprintf("%s-%d", l.Name, l.Limit), func(t *testing.T) {
			t.Parallel()
			s := subject(l)
			if l.Owned {
				s.Inapplicable = .25
			}
			s.Differ(t, spectest.Histories(t), uint64(k))
		})
	}
}

func TestConflictsAreSmall(t *testing.T) {
	for _, l := range []lock.Lock{lock.Mutex(), lock.Owned(), lock.Fenced()} {
		s, r := subject(l), rand.New(rand.NewPCG(3, 7))
		sizes := map[int]int{}
		for range spectest.Histories(t) / 10 {
			ops := s.Draw(r)
			f := lock.Decide(l, ops, spec.Budget{})
			counted := f.Frontier > 0 // if so, the conflict may contain all operations
			for _, c := range f.Conflicts {
				sizes[len(c.Ops)]++
				if len(c.Ops) > 4 && !counted {
					t.Fatalf("%s: %d operations: %q", l.Name, len(c.Ops), c.Explanation)
				}
			}
		}
		t.Logf("%s: conflicts by size: %v", l.Name, sizes)
	}
}

// TestCrashedRelease checks that a conflict mentions a crashed release by
// another owner, and does not claim that the previous owner kept the lock.
func TestCrashedRelease(t *testing.T) {
	ops := []op{
		{In: lock.In{Verb: lock.Release, Owner: 9}, Call: 0, Return: spec.Never, Crashed: true},
		{In: lock.In{Owner: 1}, Call: 1, Return: 2},
		{In: lock.In{Owner: 2}, Call: 3, Return: 4},
		{In: lock.In{Owner: 3}, Call: 5, Return: 6},
		{In: lock.In{Verb: lock.Release, Owner: 3}, Call: 7, Return: 8},
	}
	f := lock.Decide(lock.Mutex(), ops, spec.Budget{})
	if f.Outcome != spec.Illegal || len(f.Conflicts) != 1 || !slices.Equal(f.Conflicts[0].Ops, []int32{0, 1, 2, 3}) {
		t.Fatalf("%v %+v", f.Outcome, f.Conflicts)
	}
	want := "3 acquires, from {1} to {3}, all succeeded, and there must be one release between any two; but only {0} can have come then"
	if got := f.Conflicts[0].Explanation; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

// TestFrontier checks that the history becomes illegal between the call that
// Frontier names and the next call.
func TestFrontier(t *testing.T) {
	s, r := subject(lock.Mutex()), rand.New(rand.NewPCG(5, 7))
	seen, sizes := 0, [2]int{}
	for range max(10_000, spectest.Histories(t)) / 5 {
		ops := s.Draw(r)
		f := s.Decide(ops)
		if f.Outcome != spec.Illegal || f.Frontier == 0 {
			continue
		}
		seen++
		sizes[min(1, len(f.Conflicts))]++
		next := int64(spec.Never)
		var returns []int64
		for _, o := range ops {
			if o.Call > f.Frontier {
				next = min(next, o.Call)
			}
			if !o.Crashed {
				returns = append(returns, o.Return)
			}
		}
		slices.Sort(returns)
		for _, at := range returns {
			var prefix []op
			for _, o := range ops {
				if o.Return > at {
					o.Return, o.Crashed, o.Out = spec.Never, true, lock.Out{}
				}
				if o.Call <= at {
					prefix = append(prefix, o)
				}
			}
			if spectest.Brute(s.Model, prefix) {
				continue
			}
			if at < f.Frontier || at >= next {
				t.Fatalf("frontier %d, but the shortest illegal prefix ends at %d:\n%s", f.Frontier, at, spectest.Format(ops))
			}
			break
		}
	}
	t.Logf("%d of these without a conflict, %d with one", sizes[0], sizes[1])
	if seen < 100 {
		t.Errorf("only %d such histories", seen)
	}
}

// TestNeeds checks that a part of a legal history is legal if it contains
// everything that its operations need.
func TestNeeds(t *testing.T) {
	for _, l := range locks() {
		s, r := subject(l), rand.New(rand.NewPCG(7, 7))
		parts := 0
		for range spectest.Histories(t) / 10 {
			ops := s.Draw(r)
			if len(ops) == 0 || !spectest.Brute(s.Model, ops) {
				continue
			}
			keep := make([]bool, len(ops))
			needs := lock.Needs(l, ops)
			work := []int32{}
			for i := range ops {
				if r.IntN(3) == 0 {
					work = append(work, int32(i))
				}
			}
			for len(work) > 0 {
				i := work[len(work)-1]
				work = work[:len(work)-1]
				if !keep[i] {
					keep[i] = true
					work = append(work, needs[i]...)
				}
			}
			var part []op
			for i := range ops {
				if keep[i] {
					part = append(part, ops[i])
				}
			}
			if len(part) > 0 && len(part) < len(ops) {
				parts++
			}
			if !spectest.Brute(s.Model, part) {
				t.Fatalf("%s is legal:\n%sbut not the part %v:\n%s", l.Name, spectest.Format(ops), keep, spectest.Format(part))
			}
		}
		if parts < spectest.Histories(t)/200 {
			t.Errorf("%s: only %d histories had a part", l.Name, parts)
		}
	}
}

// TestLaws checks that a legal history stays legal if an operation returns
// later, or if a crashed operation is added.
func TestLaws(t *testing.T) {
	for _, l := range locks() {
		s, r := subject(l), rand.New(rand.NewPCG(9, 7))
		for range spectest.Histories(t) / 10 {
			ops := s.Draw(r)
			if len(ops) == 0 || s.Decide(ops).Outcome != spec.Legal {
				continue
			}
			later := slices.Clone(ops)
			if o := &later[r.IntN(len(ops))]; !o.Crashed {
				o.Return += r.Int64N(20)
			}
			crashed := append(slices.Clone(ops), op{In: lock.In{Verb: lock.Verb(r.IntN(2)), Owner: 99}, Call: r.Int64N(20), Return: spec.Never, Crashed: true})
			for name, changed := range map[string][]op{"completed later": later, "one more crashed": crashed} {
				if got := s.Decide(changed).Outcome; got == spec.Illegal {
					t.Fatalf("%s, %s: legal became illegal:\n%s", l.Name, name, spectest.Format(changed))
				}
			}
		}
	}
}

func TestSimulated(t *testing.T) {
	for _, l := range locks() {
		for seed := range uint64(8) {
			r := rand.New(rand.NewPCG(seed, 7))
			ops := randomOwners(r, l, shape{ops: 4000, owners: 1 + int(seed), spread: 50, crash: .001 * float64(seed%3)})
			f := lock.Decide(l, ops, spec.Budget{})
			if f.Outcome != spec.Legal {
				t.Fatalf("%s, seed %d: %v %s %+v", l.Name, seed, f.Outcome, f.Why, f.Conflicts)
			}
			if err := spec.Verify(ops, f.Order, f.Assumed, lock.Model(l).Object()); err != nil {
				t.Fatalf("%s, seed %d: %v", l.Name, seed, err)
			}
			if !plantEarlyAcquire(r, ops) {
				continue
			}
			f = lock.Decide(l, ops, spec.Budget{})
			if f.Outcome != spec.Illegal || len(f.Conflicts) == 0 {
				t.Fatalf("%s, seed %d, planted: %v %s", l.Name, seed, f.Outcome, f.Why)
			}
			for _, c := range f.Conflicts {
				var part []op
				for _, i := range c.Ops {
					part = append(part, ops[i])
				}
				if got := spec.Porcupine(lock.Model(l), part, time.Minute); got != spec.Illegal {
					t.Fatalf("%s: conflict %q is %v", l.Name, c.Explanation, got)
				}
			}
		}
	}
}

// plantEarlyAcquire changes an acquire, so that it returns before the previous
// owner begins to release the lock. It reports whether it found such an
// acquire.
func plantEarlyAcquire(r *rand.Rand, ops []op) bool {
	for range 10_000 {
		i := 1 + r.IntN(len(ops)-1)
		o := &ops[i]
		if o.Crashed || o.In.Verb == lock.Release {
			continue
		}
		for k := i - 1; k > max(0, i-50); k-- {
			p := &ops[k]
			if p.Crashed || p.In.Owner == o.In.Owner || p.In.Verb == lock.Acquire || p.Return >= o.Return || p.Call <= o.Call {
				continue
			}
			o.Return = p.Call - 1
			return o.Return >= o.Call
		}
	}
	return false
}

func TestBudgets(t *testing.T) {
	ops := randomOwners(rand.New(rand.NewPCG(1, 7)), lock.Owned(), shape{ops: 100, owners: 3, spread: 9})
	stop := &atomic.Bool{}
	stop.Store(true)
	for _, c := range []struct {
		budget spec.Budget
		why    string
	}{
		{spec.Budget{Stop: stop}, spec.OutOfTime},
		{spec.Budget{Bytes: 100}, spec.OutOfMemory},
		{spec.Budget{Steps: 10}, spec.OutOfSteps},
	} {
		for _, l := range locks() {
			if f := lock.Decide(l, ops, c.budget); f.Outcome != spec.Undecided || f.Why != c.why {
				t.Errorf("%s: got %v, %q, want %q", l.Name, f.Outcome, f.Why, c.why)
			}
		}
	}
}

// TestSearchAgrees compares the decider with the generic search, on histories
// that are too large for brute force.
func TestSearchAgrees(t *testing.T) {
	for _, l := range locks() {
		r := rand.New(rand.NewPCG(21, 7))
		count := map[spec.Outcome]int{}
		for range spectest.Histories(t) / 50 {
			ops := randomOwners(r, l, shape{ops: 60, owners: 1 + r.IntN(5), spread: 1 + r.IntN(9), crash: .02, wrong: .1})
			if r.IntN(3) > 0 {
				ops = mutate(r, ops)
			}
			f := lock.Decide(l, ops, spec.Budget{})
			count[f.Outcome]++
			if f.Outcome == spec.Inapplicable {
				continue
			}
			if want := wgl.Decide(lock.Model(l), ops, spec.Budget{Steps: 1e6}); want.Outcome != spec.Undecided && want.Outcome != f.Outcome {
				t.Fatalf("%s: %v, but the search says %v:\n%s", l.Name, f.Outcome, want.Outcome, spectest.Format(ops))
			}
		}
		t.Logf("%s: %v", l.Name, count)
	}
}

// FuzzDecide decides histories made from random bytes. Each operation has four
// bytes: verb and owner, token, call time, and length.
func FuzzDecide(f *testing.F) {
	f.Add(byte(1), []byte{0, 1, 3, 2, 1, 0, 9, 2, 2, 2, 4, 3, 200, 0, 1, 1})
	f.Fuzz(func(t *testing.T, kind byte, data []byte) {
		l := locks()[int(kind)%len(locks())]
		var ops []op
		for ; len(data) >= 4 && len(ops) < 12; data = data[4:] {
			o := op{In: lock.In{Verb: lock.Verb(data[0] % 2), Owner: int32(data[0] / 2 % 4)}, Call: int64(data[2] % 32)}
			o.Return, o.Out.Token = o.Call+int64(data[3]%16), int64(data[1]%5)
			o.Crashed = data[0] >= 200
			if o.Crashed {
				o.Return, o.Out = spec.Never, lock.Out{}
			}
			ops = append(ops, o)
		}
		found := lock.Decide(l, ops, spec.Budget{})
		if found.Outcome == spec.Inapplicable {
			return
		}
		if legal := spectest.Brute(lock.Model(l), ops); legal != (found.Outcome == spec.Legal) {
			t.Fatalf("%s: found %v, but brute force says legal=%v:\n%s", l.Name, found.Outcome, legal, spectest.Format(ops))
		}
		if err := subject(l).Confirm(ops, found); err != nil {
			t.Fatal(err)
		}
	})
}

// BenchmarkDecide also measures the search of package wgl on the same
// histories. This package is worth its code only as long as that search takes
// several times as long.
func BenchmarkDecide(b *testing.B) {
	for _, l := range []lock.Lock{lock.Mutex(), lock.ReentrantFenced(3)} {
		for _, wrong := range []bool{false, true} {
			for _, n := range []int{1e3, 1e4, 1e5} {
				ops := randomOwners(rand.New(rand.NewPCG(1, 7)), l, shape{ops: 5 * n, owners: 5, spread: 50})
				ops = ops[:min(n, len(ops))]
				want := spec.Legal
				if wrong {
					want = spec.Illegal
					for i := n / 2; i < n/2+3; i++ {
						ops[i].In.Verb = lock.Acquire
					}
				}
				name := fmt.Sprintf("%s/wrong=%v/n=%d", l.Name, wrong, n)
				b.Run(name+"/decider", func(b *testing.B) {
					b.ReportAllocs()
					for b.Loop() {
						if f := lock.Decide(l, ops, spec.Budget{}); f.Outcome != want {
							b.Fatal(f.Outcome, f.Why, len(f.Conflicts))
						}
					}
				})
				b.Run(name+"/search", func(b *testing.B) {
					for b.Loop() {
						if f := wgl.Decide(lock.Model(l), ops, spec.Budget{Steps: 2e8, Bytes: 2 << 30}); f.Outcome != want {
							b.Skip(f.Outcome, f.Why)
						}
					}
				})
			}
		}
	}
}
