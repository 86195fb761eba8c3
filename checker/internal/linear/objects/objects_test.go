package objects_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/capstan-dev/capstan/checker/internal/linear/objects"
	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/checker/internal/linear/spectest"
	"github.com/capstan-dev/capstan/checker/internal/linear/wgl"
)

// compareWithBrute compares s.Decide with brute force, on random histories of a
// model. If s.Decide is nil, it tests the search of package wgl instead.
func compareWithBrute[S, In, Out any](t *testing.T, s spectest.Subject[S, In, Out], seed uint64, needs func([]spec.Op[In, Out]) [][]int32) {
	t.Parallel()
	if needs != nil {
		t.Run("needs", func(t *testing.T) { checkClosedParts(t, s, seed, needs) })
	}
	if s.Decide == nil {
		s.Decide = func(ops []spec.Op[In, Out]) spec.Finding[Out] {
			return wgl.Decide(s.Model, ops, spec.Budget{})
		}
	}
	s.Differ(t, spectest.Histories(t), seed)
}

// prefer is PreferStack, or nil.
type prefer func([]spec.Op[objects.In, int32]) func(op, due int32) int64

// TestGuided checks that the verdict does not depend on the order in which the
// search tries operations.
func TestGuided(t *testing.T) {
	s := subject(objects.Stack(), boxIn, boxMutate)
	s.Decide = func(ops []spec.Op[objects.In, int32]) spec.Finding[int32] {
		return wgl.DecideWithPreference(s.Model, ops, spec.Budget{}, objects.PreferStack(ops))
	}
	compareWithBrute(t, s, 12, objects.Needs)
}

// checkClosedParts checks that a part of a legal history is legal if it
// contains everything that its operations need.
func checkClosedParts[S, In, Out any](t *testing.T, s spectest.Subject[S, In, Out], seed uint64, needs func([]spec.Op[In, Out]) [][]int32) {
	r := rand.New(rand.NewPCG(seed, 9))
	parts := 0
	for range spectest.Histories(t) / 10 {
		ops := s.Random(r)
		if !spectest.Brute(s.Model, ops) {
			continue
		}
		keep, work, n := make([]bool, len(ops)), []int32{}, needs(ops)
		for i := range ops {
			if r.IntN(4) == 0 {
				work = append(work, int32(i))
			}
		}
		for len(work) > 0 {
			i := work[len(work)-1]
			work = work[:len(work)-1]
			if !keep[i] {
				keep[i] = true
				work = append(work, n[i]...)
			}
		}
		var part []spec.Op[In, Out]
		for i := range ops {
			if keep[i] {
				part = append(part, ops[i])
			}
		}
		if len(part) > 0 && len(part) < len(ops) {
			parts++
		}
		if !spectest.Brute(s.Model, part) {
			t.Fatalf("legal:\n%sbut not the part %v:\n%s", spectest.Format(ops), keep, spectest.Format(part))
		}
	}
	if parts < 50 {
		t.Errorf("only %d histories had a part", parts)
	}
}

// boxIn returns a random take, or a random put of one of a few values, so that
// the values repeat.
func boxIn(r *rand.Rand, _ int) objects.In {
	if r.IntN(2) == 0 {
		return objects.In{Verb: objects.Put, Value: r.Int32N(4)}
	}
	return objects.In{Verb: objects.Take}
}

func boxMutate(r *rand.Rand, in objects.In, out int32) int32 {
	switch {
	case in.Verb == objects.Put:
		return out
	case r.IntN(3) == 0:
		return objects.None
	}
	return r.Int32N(4)
}

func TestStack(t *testing.T) {
	compareWithBrute(t, subject(objects.Stack(), boxIn, boxMutate), 1, objects.Needs)
}

func TestPriority(t *testing.T) {
	compareWithBrute(t, subject(objects.Priority(), boxIn, boxMutate), 3, objects.Needs)
}

func TestNumber(t *testing.T) {
	in := func(r *rand.Rand, _ int) objects.NumberIn {
		in := objects.NumberIn{Verb: objects.NumberVerb(r.IntN(3)), N: r.Int64N(4) - 1}
		if in.Verb == objects.WriteNumber && r.IntN(4) == 0 {
			in.N = objects.NoNumber
		}
		return in
	}
	mutate := func(r *rand.Rand, _ objects.NumberIn, _ int64) int64 {
		return []int64{objects.NoNumber, objects.AnyNumber, r.Int64N(4), r.Int64N(4)}[r.IntN(4)]
	}
	for seed, initial := range []int64{objects.NoNumber, 2} {
		t.Run(fmt.Sprint(initial), func(t *testing.T) {
			compareWithBrute(t, subject(objects.Number(initial), in, mutate), uint64(20+seed), objects.NeedsNumber)
		})
	}
}

func TestSet(t *testing.T) {
	in := func(r *rand.Rand, _ int) objects.SetIn {
		return objects.SetIn{Verb: objects.SetVerb(r.IntN(4)), Element: r.Int32N(3)}
	}
	mutate := func(r *rand.Rand, in objects.SetIn, out objects.SetOut) objects.SetOut {
		if in.Verb == objects.ReadAll {
			return objects.Elements([]int32{r.Int32N(3), r.Int32N(3)})
		}
		return objects.SetOut{Known: r.IntN(3) > 0, There: !out.There}
	}
	compareWithBrute(t, subject(objects.Set(), in, mutate), 22, objects.NeedsSet)
}

// TestRegisters has transactions that write the initial value again.
func TestRegisters(t *testing.T) {
	in := func(r *rand.Rand, _ int) (in []objects.Step) {
		for range 1 + r.IntN(3) {
			s := objects.Step{Key: r.Int32N(3)}
			if r.IntN(2) == 0 {
				s.Verb, s.Value = objects.WriteKey, []int32{objects.Empty, 0, 1}[r.IntN(3)]
			}
			in = append(in, s)
		}
		return in
	}
	mutate := func(r *rand.Rand, in []objects.Step, out objects.Lists) objects.Lists {
		changed, k := make(objects.Lists, len(in)), r.IntN(len(in))
		copy(changed, out)
		if r.IntN(6) == 0 {
			return changed[:k]
		}
		changed[k] = objects.Lists{nil, {}, {0}, {1}}[r.IntN(4)]
		return changed
	}
	compareWithBrute(t, subject(objects.Transactions(), in, mutate), 6, objects.NeedsTransactions)
}

func TestTransactions(t *testing.T) {
	in := func(r *rand.Rand, i int) []objects.Step {
		var in []objects.Step
		for k := range 1 + r.IntN(3) {
			in = append(in, objects.Step{Verb: objects.StepVerb(r.IntN(3)), Key: r.Int32N(2), Value: int32((i + k) % 5)})
		}
		return in
	}
	mutate := func(r *rand.Rand, in []objects.Step, out objects.Lists) objects.Lists {
		changed := make(objects.Lists, len(in))
		copy(changed, out)
		switch k := r.IntN(len(in)); r.IntN(6) {
		case 0:
			return changed[:k]
		case 1:
			changed[k] = nil
		case 2:
			changed[k] = []int32{r.Int32N(5)}
		default:
			if in[k].Verb == objects.ReadKey && len(changed[k]) > 0 {
				changed[k] = changed[k][:len(changed[k])-1]
			} else {
				changed[k] = []int32{}
			}
		}
		return changed
	}
	compareWithBrute(t, subject(objects.Transactions(), in, mutate), 7, objects.NeedsTransactions)
}

func TestSemaphore(t *testing.T) {
	in := func(r *rand.Rand, _ int) objects.Permits {
		return objects.Permits([]int32{1, 1, 1, 2, 3, -1, -1, -2}[r.IntN(8)])
	}
	mutate := func(r *rand.Rand, _ objects.Permits, out bool) bool { return r.IntN(2) == 0 }
	compareWithBrute(t, subject(objects.Semaphore(3), in, mutate), 8, objects.NeedsSemaphore)
}

func subject[S, In, Out any](m spec.Model[S, In, Out], in func(*rand.Rand, int) In, mutate func(*rand.Rand, In, Out) Out) spectest.Subject[S, In, Out] {
	return spectest.Subject[S, In, Out]{Model: m, In: in, Mutate: mutate}
}

// TestSimulated decides longer histories of every object.
func TestSimulated(t *testing.T) {
	decided := map[string]int{}
	for seed := range uint64(10) {
		shape := spectest.Shape{Ops: 300, Clients: 2 + int(seed)%4, Crash: .005 * float64(seed%2)}
		simulate(t, decided, objects.Stack(), distinctBox, seed, shape, objects.PreferStack)
		simulate(t, decided, objects.Priority(), distinctBox, seed, shape, nil)
		simulate(t, decided, objects.Semaphore(3), func(r *rand.Rand, _ int) objects.Permits { return objects.Permits(1 - 2*r.IntN(2)) }, seed, shape, nil)
	}
	t.Logf("decided: %v of 10", decided)
	for _, name := range []string{"stack", "priority-queue", "semaphore"} {
		if decided[name] < 8 {
			t.Errorf("%s: only %d of 10 decided", name, decided[name])
		}
	}
}

func distinctBox(r *rand.Rand, i int) objects.In {
	return objects.In{Verb: objects.Verb(r.IntN(2)), Value: int32(i)}
}

func simulate[S, In, Out any](t *testing.T, decided map[string]int, m spec.Model[S, In, Out], in func(*rand.Rand, int) In, seed uint64, shape spectest.Shape, prefer func([]spec.Op[In, Out]) func(op, due int32) int64) {
	t.Helper()
	ops := spectest.Simulate(rand.New(rand.NewPCG(seed, 7)), m, in, shape)
	var order wgl.Prefer
	if prefer != nil {
		order = prefer(ops)
	}
	f := wgl.DecideWithPreference(m, ops, spec.Budget{Steps: 1e6}, order)
	if f.Outcome == spec.Undecided {
		return
	}
	decided[m.Name]++
	if f.Outcome != spec.Legal {
		t.Fatalf("%s, seed %d: %v", m.Name, seed, f.Outcome)
	}
	if err := spec.Verify(ops, f.Order, f.Assumed, m.Object()); err != nil {
		t.Fatalf("%s, seed %d: %v", m.Name, seed, err)
	}
}

func BenchmarkDecide(b *testing.B) {
	for _, n := range []int{1e3, 1e4, 1e5, 1e6} {
		shape := spectest.Shape{Ops: n, Clients: 5}
		bench(b, objects.Priority(), shape, nil)
	}
	bench(b, objects.Stack(), spectest.Shape{Ops: 1e3, Clients: 3}, objects.PreferStack)
	bench(b, objects.Stack(), spectest.Shape{Ops: 1e4, Clients: 3}, objects.PreferStack)
}

func bench[S any](b *testing.B, m spec.Model[S, objects.In, int32], shape spectest.Shape, p prefer) {
	b.Run(fmt.Sprintf("%s/n=%d", m.Name, shape.Ops), func(b *testing.B) {
		ops := spectest.Simulate(rand.New(rand.NewPCG(1, 7)), m, distinctBox, shape)
		b.ReportAllocs()
		for b.Loop() {
			var order wgl.Prefer
			if p != nil {
				order = p(ops)
			}
			if f := wgl.DecideWithPreference(m, ops, spec.Budget{Bytes: 4 << 30, Steps: 1e8}, order); f.Outcome != spec.Legal {
				b.Skip(f.Outcome, f.Why)
			}
		}
	})
}
