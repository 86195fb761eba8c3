package counter_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/checker/internal/linear/counter"
	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/checker/internal/linear/spectest"
	"github.com/capstan-dev/capstan/checker/internal/linear/wgl"
)

type op = spec.Op[counter.In, int64]

func decide(ops []op) spec.Finding[int64] { return counter.Decide(ops, spec.Budget{}) }

// randomAdds returns a function that returns a random read or add, each half of
// the time. The delta of an add is one of amounts.
func randomAdds(amounts ...int64) func(*rand.Rand, int) counter.In {
	return func(r *rand.Rand, _ int) counter.In {
		if r.IntN(2) == 0 {
			return counter.In{}
		}
		return counter.In{Verb: counter.Add, Delta: amounts[r.IntN(len(amounts))]}
	}
}

func subject(amounts ...int64) spectest.Subject[int64, counter.In, int64] {
	return spectest.Subject[int64, counter.In, int64]{
		Model: counter.Model(),
		In:    randomAdds(amounts...),
		Mutate: func(r *rand.Rand, in counter.In, out int64) int64 {
			if in.Verb == counter.Read {
				out += amounts[r.IntN(len(amounts))] * (r.Int64N(5) - 2)
				if r.IntN(50) == 0 {
					out++
				}
			}
			return out
		},
		Decide: decide,
	}
}

func TestDiffer(t *testing.T) {
	for k, c := range []struct {
		amounts      []int64
		inapplicable float64
	}{
		{[]int64{1}, 0},
		{[]int64{1, 0}, 0},
		{[]int64{-3}, 0},
		{[]int64{1, 2, 5}, .05},
		{[]int64{-1, -2}, .05},
		{[]int64{1, -1, 2}, .2},
	} {
		t.Run(fmt.Sprint(c.amounts), func(t *testing.T) {
			t.Parallel()
			s := subject(c.amounts...)
			s.Inapplicable = c.inapplicable
			s.Differ(t, spectest.Histories(t), uint64(k))
		})
	}
}

// TestNeeds checks that a part of a legal history is legal if it contains
// everything that its operations need.
func TestNeeds(t *testing.T) {
	s, r := subject(1, 2, -1), rand.New(rand.NewPCG(7, 7))
	for range spectest.Histories(t) / 10 {
		ops := s.Random(r)
		if !spectest.Brute(s.Model, ops) {
			continue
		}
		needs, keep := counter.Needs(ops), make([]bool, len(ops))
		for i := range ops {
			if r.IntN(6) > 0 {
				continue
			}
			keep[i] = true
			for _, j := range needs[i] {
				keep[j] = true
			}
		}
		var part []op
		for i := range ops {
			if keep[i] {
				part = append(part, ops[i])
			}
		}
		if !spectest.Brute(s.Model, part) {
			t.Fatalf("legal:\n%sbut not the part:\n%s", spectest.Format(ops), spectest.Format(part))
		}
	}
}

// TestLaws checks that a legal history stays legal if an operation returns
// later, or if a crashed operation is added.
func TestLaws(t *testing.T) {
	for _, amounts := range [][]int64{{1}, {1, 3}, {1, -1}} {
		s, r := subject(amounts...), rand.New(rand.NewPCG(9, 7))
		for range spectest.Histories(t) / 10 {
			ops := s.Random(r)
			if decide(ops).Outcome != spec.Legal {
				continue
			}
			later := slices.Clone(ops)
			if o := &later[r.IntN(len(ops))]; !o.Crashed {
				o.Return += r.Int64N(20)
			}
			crashed := append(slices.Clone(ops), op{In: counter.In{Verb: counter.Add, Delta: amounts[0]}, Call: r.Int64N(20), Return: spec.Never, Crashed: true})
			for name, changed := range map[string][]op{"completed later": later, "one more crashed": crashed} {
				if got := decide(changed).Outcome; got == spec.Illegal {
					t.Fatalf("%s: legal became illegal:\n%s", name, spectest.Format(changed))
				}
			}
		}
	}
}

// TestSimulated decides longer histories. Some of them have one wrong read.
func TestSimulated(t *testing.T) {
	for _, amounts := range [][]int64{{1}, {-7}, {1, 2, 3}} {
		for seed := range uint64(10) {
			r := rand.New(rand.NewPCG(seed, 7))
			shape := spectest.Shape{Ops: 2000, Clients: 1 + int(seed), Crash: .01 * float64(seed%3)}
			ops := spectest.Simulate(r, counter.Model(), randomAdds(amounts...), shape)
			f := decide(ops)
			if f.Outcome == spec.Inapplicable && len(amounts) > 1 {
				f = wgl.Decide(counter.Model(), ops, spec.Budget{Steps: 1e7})
				if f.Outcome != spec.Legal {
					t.Errorf("%v, seed %d: the search finds %v %s", amounts, seed, f.Outcome, f.Why)
				}
				continue
			}
			if f.Outcome != spec.Legal {
				t.Fatalf("%v, seed %d: %v %s %+v", amounts, seed, f.Outcome, f.Why, f.Conflicts)
			}
			if err := spec.Verify(ops, f.Order, f.Assumed, counter.Model().Object()); err != nil {
				t.Fatal(err)
			}
			i := len(ops) / 2
			for ops[i].In.Verb == counter.Add || ops[i].Crashed {
				i++
			}
			ops[i].Out += amounts[0] * []int64{40, -40}[seed%2] * int64(1+seed)
			f = decide(ops)
			if f.Outcome != spec.Illegal || len(f.Conflicts) == 0 {
				t.Fatalf("%v, seed %d, planted: %v %s", amounts, seed, f.Outcome, f.Why)
			}
			for _, c := range f.Conflicts {
				var part []op
				for _, i := range c.Ops {
					part = append(part, ops[i])
				}
				if got := wgl.Decide(counter.Model(), part, spec.Budget{}); got.Outcome != spec.Illegal {
					t.Fatalf("conflict %q is %v", c.Explanation, got)
				}
				if len(part) > 10 { // too many operations for porcupine
					continue
				}
				if got := spec.Porcupine(counter.Model(), part, time.Minute); got != spec.Illegal {
					t.Fatalf("conflict %q is %v", c.Explanation, got)
				}
			}
			t.Logf("%v, seed %d: %d conflicts, the first of %d operations: %s", amounts, seed, len(f.Conflicts), len(f.Conflicts[0].Ops), f.Conflicts[0].Explanation)
		}
	}
}

// TestFew checks that a conflict contains only the read and the adds that
// refute it.
func TestFew(t *testing.T) {
	add := func(delta, call, ret int64) op {
		return op{In: counter.In{Verb: counter.Add, Delta: delta}, Call: call, Return: ret}
	}
	for name, c := range map[string]struct {
		ops  []op
		want []int32
	}{
		"too low":  {[]op{add(1, 0, 1), add(5, 0, 2), add(5, 0, 3), {Out: 3, Call: 4, Return: 5}, add(1, 6, 7)}, []int32{1, 3}},
		"too high": {[]op{add(1, 0, 1), add(1, 0, 9), {Out: 9, Call: 4, Return: 5}, add(9, 6, 7)}, []int32{0, 1, 2}},
		"mixed":    {[]op{add(3, 0, 1), add(-1, 0, 1), add(-2, 0, 1), add(-2, 2, 9), {Out: 2, Call: 4, Return: 5}}, []int32{0, 2, 4}},
	} {
		f := decide(c.ops)
		if f.Outcome != spec.Illegal || !slices.Equal(f.Conflicts[0].Ops, c.want) {
			t.Errorf("%s: %v %+v, want %v", name, f.Outcome, f.Conflicts, c.want)
		}
	}
}

func TestBudgets(t *testing.T) {
	ops := spectest.Simulate(rand.New(rand.NewPCG(1, 7)), counter.Model(), randomAdds(1), spectest.Shape{Ops: 100, Clients: 3})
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
		if f := counter.Decide(ops, c.budget); f.Outcome != spec.Undecided || f.Why != c.why {
			t.Errorf("got %v, %q, want %q", f.Outcome, f.Why, c.why)
		}
	}
}

func TestOddInputs(t *testing.T) {
	huge := op{In: counter.In{Verb: counter.Add, Delta: math.MaxInt64}}
	if f := decide([]op{huge}); f.Outcome != spec.Inapplicable {
		t.Errorf("overflow: %v", f.Outcome)
	}
	some := op{In: counter.In{Verb: counter.Add, Delta: math.MaxInt64 / 5}}
	if f := decide([]op{some, some}); f.Outcome != spec.Inapplicable {
		t.Errorf("overflow of the sum: %v", f.Outcome)
	}
	if f := decide([]op{{Call: 2, Return: 1}}); f.Outcome != spec.Inapplicable {
		t.Errorf("an interval that ends before it begins: %v", f.Outcome)
	}
	for _, out := range []int64{math.MinInt64, math.MaxInt64} {
		ops := []op{{Out: 0, Return: 1}, {Out: out, Call: 2, Return: 3}, {Out: 0, Call: 4, Return: 5}, {In: counter.In{Verb: counter.Add, Delta: 1}, Return: 9}}
		f := decide(ops)
		if f.Outcome != spec.Illegal {
			t.Errorf("%d: %v", out, f.Outcome)
		}
		if err := subject(1).Confirm(ops, f); err != nil {
			t.Error(err)
		}
	}
}

// FuzzDecide decides histories made from random bytes. Each operation has four
// bytes: verb, amount or sum, call time, and length.
func FuzzDecide(f *testing.F) {
	f.Add([]byte{1, 1, 0, 9, 0, 1, 2, 4, 1, 3, 1, 9})
	f.Fuzz(func(t *testing.T, data []byte) {
		var ops []op
		for ; len(data) >= 4 && len(ops) < 12; data = data[4:] {
			o := op{In: counter.In{Verb: counter.Verb(data[0] % 2)}, Call: int64(data[2] % 32)}
			if o.In.Verb == counter.Add {
				o.In.Delta = int64(data[1]%4) - 1
			} else {
				o.Out = int64(data[1]%8) - 2
			}
			o.Return = o.Call + int64(data[3]%32)
			o.Crashed = data[0] >= 200
			if o.Crashed {
				o.Return, o.Out = spec.Never, 0
			}
			ops = append(ops, o)
		}
		found := decide(ops)
		if found.Outcome == spec.Inapplicable {
			return
		}
		if legal := spectest.Brute(counter.Model(), ops); legal != (found.Outcome == spec.Legal) {
			t.Fatalf("found %v, but brute force says legal=%v:\n%s", found.Outcome, legal, spectest.Format(ops))
		}
		if err := subject(1).Confirm(ops, found); err != nil {
			t.Fatal(err)
		}
	})
}

func BenchmarkDecide(b *testing.B) {
	for _, wrong := range []bool{false, true} {
		for _, n := range []int{1e3, 1e4, 1e5, 1e6} {
			b.Run(fmt.Sprintf("wrong=%v/n=%d", wrong, n), func(b *testing.B) {
				ops := spectest.Simulate(rand.New(rand.NewPCG(1, 7)), counter.Model(), randomAdds(1), spectest.Shape{Ops: n, Clients: 10, Crash: .01})
				want := spec.Legal
				if wrong {
					want = spec.Illegal
					for i := n / 2; i < n/2+20; i++ {
						ops[i].Out = 0
					}
				}
				b.ReportAllocs()
				for b.Loop() {
					if f := decide(ops); f.Outcome != want {
						b.Fatal(f.Outcome, f.Why, len(f.Conflicts))
					}
				}
			})
		}
	}
}
