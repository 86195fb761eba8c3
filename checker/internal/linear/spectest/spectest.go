// Package spectest tests deciders of linearizability on random small histories.
// The package compares the verdicts of the deciders with those of brute force
// and porcupine, and checks linearizations with spec.Verify.
package spectest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/internal/testneeds"
)

// Histories returns the number of random histories for a test that compares
// deciders. The environment variable CAPSTAN_HISTORIES sets this number. The
// default is 3,000.
func Histories(t testing.TB) int { return testneeds.Count(t, "CAPSTAN_HISTORIES", 3000) }

// Subject is a decider under test.
type Subject[S, In, Out any] struct {
	Model spec.Model[S, In, Out]
	// In returns a random input for the i-th operation.
	In func(r *rand.Rand, i int) In
	// Mutate returns another answer to `in`, which may be wrong.
	Mutate func(r *rand.Rand, in In, out Out) Out
	// Draw returns a random history. If Draw is set, it replaces Random. Draw
	// is necessary, for example, if clients have their own state. Draw may be
	// nil.
	Draw func(r *rand.Rand) []spec.Op[In, Out]
	// Prepare removes operations that the decider does not accept, such as
	// crashed reads. Prepare may be nil.
	Prepare func([]spec.Op[In, Out]) []spec.Op[In, Out]
	Decide  func([]spec.Op[In, Out]) spec.Finding[Out]
	// Blind returns the operation without the value that it found, see
	// spec.Conflict. Blind may be nil.
	Blind func(spec.Op[In, Out]) spec.Op[In, Out]
	// Undecided is the greatest allowed share of random histories for which the
	// decider returns the outcome spec.Undecided.
	Undecided float64
	// Inapplicable is the greatest allowed share of random histories with the
	// outcome spec.Inapplicable.
	Inapplicable float64
}

// Random returns a random history of 3 to 12 operations, made by 1 to 4
// clients. Many calls and returns happen at equal times. Up to 40 % of the
// operations crash. The history is legal at first. In two of three histories,
// Random then changes one to three operations.
func (s Subject[S, In, Out]) Random(r *rand.Rand) []spec.Op[In, Out] {
	n, clients := 3+r.IntN(10), 1+r.IntN(4)
	crash := []float64{0, 0, .1, .2, .4}[r.IntN(5)]
	spread := 1 + r.IntN(6)
	type effect struct {
		at int64
		op int32
	}
	var ops []spec.Op[In, Out]
	var effects []effect
	free := make([]int64, clients)
	for i := range n {
		c := r.IntN(clients)
		call := free[c] + int64(r.IntN(spread))
		ret := call + int64(r.IntN(2*spread))
		free[c] = ret + int64(r.IntN(2)) // with 0, the next interval may begin when this one ends
		o := spec.Op[In, Out]{In: s.In(r, i), Call: call, Return: ret}
		at := call + r.Int64N(ret-call+1)
		if r.Float64() < crash {
			o.Crashed, o.Return = true, spec.Never
			if r.IntN(3) == 0 {
				at = call + int64(r.IntN(4*spread))
			}
		}
		ops = append(ops, o)
		if !o.Crashed || r.IntN(2) == 0 {
			effects = append(effects, effect{at, int32(i)})
		}
	}
	r.Shuffle(len(effects), func(i, j int) { effects[i], effects[j] = effects[j], effects[i] })
	slices.SortStableFunc(effects, func(a, b effect) int { return int(a.at - b.at) })
	var order []int32
	for _, e := range effects {
		order = append(order, e.op)
	}
	takeEffect(r, s.Model, ops, order)
	if r.IntN(3) > 0 {
		for range 1 + r.IntN(3) {
			s.mutate(r, ops)
		}
	}
	slices.SortStableFunc(ops, func(a, b spec.Op[In, Out]) int { return int(a.Call - b.Call) })
	if s.Prepare != nil {
		ops = s.Prepare(ops)
	}
	return ops
}

func (s Subject[S, In, Out]) drawHistory(r *rand.Rand) []spec.Op[In, Out] {
	if s.Draw != nil {
		return s.Draw(r)
	}
	return s.Random(r)
}

func (s Subject[S, In, Out]) mutate(r *rand.Rand, ops []spec.Op[In, Out]) {
	o := &ops[r.IntN(len(ops))]
	if o.Crashed {
		o.Call += int64(r.IntN(5))
		return
	}
	switch r.IntN(4) {
	case 0:
		o.Return = o.Call + r.Int64N(o.Return-o.Call+1)
	case 1:
		d := int64(r.IntN(7) - 3)
		o.Call, o.Return = max(0, o.Call+d), max(0, o.Return+d)
	default:
		o.Out = s.Mutate(r, o.In, o.Out)
	}
}

// Brute reports whether a history is legal, by trying every order.
func Brute[S, In, Out any](m spec.Model[S, In, Out], ops []spec.Op[In, Out]) bool {
	if len(ops) > 30 {
		panic("too many operations for brute force")
	}
	dead := map[uint32][]S{}
	var try func(done uint32, s S) bool
	try = func(done uint32, s S) bool {
		if slices.ContainsFunc(dead[done], func(d S) bool { return m.Equal(d, s) }) {
			return false
		}
		left, deadline := false, int64(spec.Never)
		for i := range ops {
			if done&(1<<i) == 0 && !ops[i].Crashed {
				left, deadline = true, min(deadline, ops[i].Return)
			}
		}
		if !left {
			return true
		}
		for i := range ops {
			if done&(1<<i) != 0 || ops[i].Call > deadline {
				continue
			}
			outs := []Out{ops[i].Out}
			if ops[i].Crashed {
				outs = m.Outs(s, ops[i].In)
			}
			for _, out := range outs {
				if next, ok := m.Step(s, ops[i].In, out); ok && try(done|1<<i, next) {
					return true
				}
			}
		}
		dead[done] = append(dead[done], s)
		return false
	}
	return try(0, m.Init)
}

// Differ judges n random histories with the decider and by brute force.
// Porcupine judges one in eight of these histories. All verdicts must agree,
// and Confirm must accept each finding.
func (s Subject[S, In, Out]) Differ(t *testing.T, n int, seed uint64) {
	t.Helper()
	r := rand.New(rand.NewPCG(seed, 7))
	count := map[spec.Outcome]int{}
	for i := range n {
		ops := s.drawHistory(r)
		f := s.Decide(slices.Clone(ops))
		count[f.Outcome]++
		if f.Outcome == spec.Undecided || f.Outcome == spec.Inapplicable {
			continue
		}
		legal := Brute(s.Model, ops)
		if i%8 == 0 {
			if got := spec.Porcupine(s.Model, ops, 0) == spec.Legal; got != legal {
				t.Fatalf("history %d: brute force found legal=%v, porcupine %v:\n%s", i, legal, got, Format(ops))
			}
		}
		if (f.Outcome == spec.Legal) != legal {
			t.Fatalf("history %d: found %v, but brute force found legal=%v:\n%s%+v", i, f.Outcome, legal, Format(ops), f)
		}
		if err := s.Confirm(ops, f); err != nil {
			t.Fatalf("history %d: %v:\n%s%+v", i, err, Format(ops), f)
		}
	}
	t.Logf("%d histories: %v", n, count)
	if got := float64(count[spec.Undecided]); got > s.Undecided*float64(n) {
		t.Errorf("%v of %d histories undecided", got, n)
	}
	if got := float64(count[spec.Inapplicable]); got > s.Inapplicable*float64(n) {
		t.Errorf("%v of %d histories inapplicable", got, n)
	}
	if count[spec.Legal] < n/20 || count[spec.Illegal] < n/20 {
		t.Errorf("the generator is too one-sided to test anything: %v", count)
	}
}

// Confirm returns an error if the finding is not proven. A finding is proven if
// its linearization passes spec.Verify, and if each of its conflicts is illegal
// by itself.
func (s Subject[S, In, Out]) Confirm(ops []spec.Op[In, Out], f spec.Finding[Out]) error {
	if f.Outcome == spec.Legal {
		return spec.Verify(ops, f.Order, f.Assumed, s.Model.Object())
	}
	for _, c := range f.Conflicts {
		if len(c.Ops) == 0 {
			return fmt.Errorf("conflict without operations: %q", c.Explanation)
		}
		var sub []spec.Op[In, Out]
		for _, i := range c.Ops {
			o := ops[i]
			if slices.Contains(c.Blind, i) {
				o = s.Blind(o)
			}
			sub = append(sub, o)
		}
		if Brute(s.Model, sub) {
			return fmt.Errorf("conflict %v is legal by itself", c.Ops)
		}
	}
	return nil
}

// Format returns the operations as text, one on each line.
func Format[In, Out any](ops []spec.Op[In, Out]) string {
	text := ""
	for i, o := range ops {
		if o.Crashed {
			text += fmt.Sprintf("%3d [%d..] %+v crashed\n", i, o.Call, o.In)
		} else {
			text += fmt.Sprintf("%3d [%d..%d] %+v -> %+v\n", i, o.Call, o.Return, o.In, o.Out)
		}
	}
	return text
}
