package register_test

import (
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/checker/internal/linear/register"
	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/internal/testneeds"
)

// BenchmarkRatio reports how many times as fast as porcupine the decider is, on
// the same histories. It reports the median of three seeds. If porcupine does
// not finish in time, the real ratio is higher. The benchmark takes a minute;
// run it with -benchtime 1x.
func BenchmarkRatio(b *testing.B) {
	for _, x := range []struct {
		name string
		load load
	}{
		{"valid", load{clients: 5, n: 5000}},
		{"valid", load{clients: 10, n: 1000}},
		{"valid", load{clients: 10, n: 5000}},
		{"invalid", load{clients: 5, n: 5000, stale: 1}},
		{"invalid, 1 % crashed", load{clients: 5, n: 5000, crash: .01, stale: 1}},
	} {
		var mine, theirs, ratios []float64
		capped := ""
		for seed := range uint64(3) {
			x.load.seed = seed
			ops, n := x.load.simulateOps()
			m := measureTime(ops, n)
			start := time.Now()
			if spec.Porcupine(register.Model(0), ops, 20*time.Second) == spec.Undecided {
				capped = " at least, porcupine did not end in 20 s"
			}
			p := time.Since(start).Seconds()
			mine, theirs, ratios = append(mine, m), append(theirs, p), append(ratios, p/m)
		}
		b.Logf("%s, c=%d, n=%d: porcupine %.1f ms, chain with certificate or conflicts %.3f ms: %.0fx%s",
			x.name, x.load.clients, x.load.n, median(theirs)*1e3, median(mine)*1e3, median(ratios), capped)
	}
}

// measureTime returns the mean time of a decision in seconds.
func measureTime(ops []register.Op, n int) float64 {
	decide(ops, n)
	runtime.GC() // porcupine's garbage must not count against the next round
	start := time.Now()
	for range 20 {
		decide(ops, n)
	}
	return time.Since(start).Seconds() / 20
}

func median(x []float64) float64 {
	slices.Sort(x)
	return x[len(x)/2]
}

// BenchmarkVerify measures the verification of a linearization.
func BenchmarkVerify(b *testing.B) {
	ops, n := load{clients: 10, n: 1e6}.simulateOps()
	f := decide(ops, n)
	for b.Loop() {
		if err := spec.Verify(ops, f.Order, f.Assumed, register.Model(0).Object()); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkIllegal measures how long it takes to find a single stale read.
func BenchmarkIllegal(b *testing.B) {
	for name, n := range map[string]int{"n=1000": 1e3, "n=10000": 1e4, "n=100000": 1e5, "n=1000000": 1e6} {
		b.Run(name, func(b *testing.B) {
			ops, values := load{clients: 10, n: n, crash: .01, stale: 1}.simulateOps()
			b.ReportAllocs()
			for b.Loop() {
				if decide(ops, values).Outcome != spec.Illegal {
					b.Fatal("not illegal")
				}
			}
		})
	}
}

// crowdedHistory returns an illegal history with n opaque operations. With only
// two of them, the history would be legal. n values are written at once. Each
// opaque operation shows that one of them was replaced, but there are only n-1
// other writes. The history begins with `before` legal operations.
func crowdedHistory(before, n int) ([]register.Op, int) {
	ops, values := load{clients: 10, n: before, cas: .5, guess: .5, opaque: true}.simulateOps()
	at := int64(0)
	for i := range ops {
		at = max(at, ops[i].Call)
		if ops[i].Return < spec.Never {
			at = max(at, ops[i].Return)
		}
	}
	v := int32(values)
	first := v
	for range n {
		ops = append(ops, register.Op{In: register.In{Verb: register.Write, A: v}, Call: at + 10, Return: at + 20})
		v++
	}
	for k := range n {
		ops = append(ops, register.Op{In: register.In{Verb: register.CAS, A: first + int32(k), B: v}, Out: register.Out{V: register.Opaque}, Call: at + 30, Return: at + 40 + int64(k*7%n)})
		v++
	}
	return ops, int(v)
}

// TestCrowd checks that the search finds a violation quickly if only a few
// neighboring operations cause it.
func TestCrowd(t *testing.T) {
	for _, before := range []int{1000, 0, 20_000}[:testneeds.Size(1, 3)] {
		for _, n := range []int{2, 8, 14, 30} {
			ops, values := crowdedHistory(before, n)
			start := time.Now()
			f := register.Decide(ops, 0, values, spec.Budget{Steps: 20_000_000})
			t.Logf("%d before, %d at once: %v", before, n, time.Since(start))
			if f.Outcome != spec.Illegal || len(f.Conflicts[0].Ops) != 2*n {
				t.Fatalf("%d before, %d at once: %v %s", before, n, f.Outcome, f.Why)
			}
			checkFinding(t, ops, f)
			if n < 20 { // porcupine tries all orders
				confirm(t, ops, f.Conflicts[0])
			}
		}
	}
}

// TestBudget checks that the finding is Undecided if the budget is too small,
// and that it gives the reason.
func TestBudget(t *testing.T) {
	ops, values := load{clients: 10, n: 2000, cas: .5, guess: .5, opaque: true}.simulateOps()
	if f := register.Decide(ops, 0, values, spec.Budget{Bytes: 100}); f.Outcome != spec.Undecided || f.Why != spec.OutOfMemory {
		t.Errorf("%v %s", f.Outcome, f.Why)
	}
	if f := register.Decide(ops, 0, values, spec.Budget{Steps: 1}); f.Outcome == spec.Illegal || f.Outcome == spec.Undecided && f.Why != spec.OutOfSteps {
		t.Errorf("%v %s", f.Outcome, f.Why)
	}
	if f := register.Decide(ops, 0, 3, spec.Budget{}); f.Outcome != spec.Inapplicable {
		t.Errorf("%v %s", f.Outcome, f.Why)
	}
}

// FuzzDecide decides histories made from random bytes.
func FuzzDecide(f *testing.F) {
	f.Add(uint64(1), uint8(0))
	f.Add(uint64(2), uint8(4))
	f.Fuzz(func(t *testing.T, seed uint64, kind uint8) {
		names := []string{"rw", "told", "cas", "ahead", "opaque", "opaque-cas", "opaque-write", "both", "repeated"}
		s := subject(t, mixes[names[int(kind)%len(names)]])
		ops := s.Random(rand.New(rand.NewPCG(seed, 11)))
		got := s.Decide(ops)
		if got.Outcome == spec.Inapplicable {
			return
		}
		if err := s.Confirm(ops, got); err != nil {
			t.Fatal(err)
		}
	})
}
