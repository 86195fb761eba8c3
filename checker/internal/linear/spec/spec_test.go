package spec_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/capstan-dev/capstan/checker/internal/linear/register"
	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/checker/internal/linear/spectest"
)

// TestVerify checks that Verify accepts an order if and only if it is a
// linearization. All proofs of linearizability rely on Verify alone.
func TestVerify(t *testing.T) {
	m := register.Model(0)
	r := rand.New(rand.NewPCG(1, 1))
	subject := spectest.Subject[int32, register.In, register.Out]{
		Model: m,
		In: func(r *rand.Rand, i int) register.In {
			return register.In{Verb: register.Verb(r.IntN(3)), A: int32(r.IntN(3)), B: int32(r.IntN(3))}
		},
		Mutate: func(r *rand.Rand, in register.In, _ register.Out) register.Out {
			return register.Out{V: int32(r.IntN(3)), OK: in.Verb == register.CAS && r.IntN(2) == 0}
		},
	}
	right, wrong := 0, 0
	for range spectest.Histories(t) {
		ops := subject.Random(r)
		order := make([]int32, 0, len(ops))
		for i := range ops {
			if !ops[i].Crashed || r.IntN(2) == 0 {
				order = append(order, int32(i))
			}
		}
		slices.SortStableFunc(order, func(a, b int32) int { return int(ops[a].Return>>1 - ops[b].Return>>1) })
		damageOrder(r, &order)
		assumed := map[int32]register.Out{}
		for i := range ops {
			if ops[i].Crashed {
				assumed[int32(i)] = register.Out{OK: true}
			}
		}
		got := spec.Verify(ops, order, assumed, m.Object()) == nil
		if want := isLinearization(m, ops, order, assumed); got != want {
			t.Fatalf("order %v: accepted is %t, want %t\n%s", order, got, want, spectest.Format(ops))
		} else if want {
			right++
		} else {
			wrong++
		}
	}
	if right < 100 || wrong < 100 {
		t.Errorf("too one-sided: %d right, %d wrong", right, wrong)
	}
}

// damageOrder changes the order randomly: it swaps, removes or repeats an
// entry, or does nothing.
func damageOrder(r *rand.Rand, order *[]int32) {
	o := *order
	if len(o) == 0 {
		return
	}
	switch i, j := r.IntN(len(o)), r.IntN(len(o)); r.IntN(8) {
	case 0:
		o[i], o[j] = o[j], o[i]
	case 1:
		*order = slices.Delete(o, i, i+1)
	case 2:
		*order = append(o, o[i])
	case 3:
		*order = append(o, int32(len(o)+5))
	}
}

// isLinearization checks an order step by step as the definition says, in
// quadratic time.
func isLinearization(m spec.Model[int32, register.In, register.Out], ops []register.Op, order []int32, assumed map[int32]register.Out) bool {
	at := map[int32]int{}
	s := m.Init
	for n, i := range order {
		if _, twice := at[i]; twice || i < 0 || int(i) >= len(ops) {
			return false
		}
		at[i] = n
		out := ops[i].Out
		if ops[i].Crashed {
			out = assumed[i]
		}
		next, ok := m.Step(s, ops[i].In, out)
		if !ok {
			return false
		}
		s = next
	}
	for i := range ops {
		n, in := at[int32(i)]
		if !in && !ops[i].Crashed {
			return false
		}
		for j := range ops {
			if k, also := at[int32(j)]; in && also && ops[i].Return < ops[j].Call && n > k {
				return false
			}
		}
	}
	return true
}

// The checker calls WithNeeded for each window of a history. So it must stop at its
// limit, even if one operation needs all others.
func TestWithNeededStopsEarly(t *testing.T) {
	all := make([]int32, 100_000)
	for i := range all {
		all[i] = int32(i)
	}
	allocations := func(n int) float64 {
		return testing.AllocsPerRun(3, func() {
			if part := spec.WithNeeded(all[:2], func(int32) []int32 { return all[:n] }, 60); part != nil {
				t.Errorf("got %d operations, want none", len(part))
			}
		})
	}
	if short, long := allocations(100), allocations(len(all)); long > 2*short {
		t.Errorf("%v allocations in a long history, %v in a short one", long, short)
	}
}
