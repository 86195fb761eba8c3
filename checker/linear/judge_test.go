package linear

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/capstan-dev/capstan/checker/internal/linear/objects"
	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/checker/internal/linear/spectest"
	"github.com/capstan-dev/capstan/checker/internal/linear/wgl"
)

// randomSteps returns transactions on registers, which have even keys, and on lists.
func randomSteps(keys int) func(*rand.Rand, int) []objects.Step {
	return func(r *rand.Rand, i int) []objects.Step {
		steps := make([]objects.Step, 1+r.IntN(4))
		for n := range steps {
			s := objects.Step{Key: int32(r.IntN(keys))}
			if r.IntN(2) == 0 {
				s.Verb, s.Value = objects.WriteKey+objects.StepVerb(s.Key%2), int32(4*i+n+1)
			}
			if r.IntN(1000) == 0 && keys < 10 { // the judge must notice that it does not apply
				s.Verb, s.Value = objects.WriteKey, 1
			}
			steps[n] = s
		}
		return steps
	}
}

// compareJudge compares the judge with the general search, and with brute force.
func compareJudge[S, In, Out any](t *testing.T, m spec.Model[S, In, Out], in func(*rand.Rand, int) In, mutate func(*rand.Rand, In, Out) Out, judge func([]spec.Op[In, Out], spec.Budget) spec.Finding[Out]) {
	both := func(ops []spec.Op[In, Out]) spec.Finding[Out] {
		f := judge(ops, spec.Budget{})
		if want := wgl.Decide(m, ops, spec.Budget{}).Outcome; f.Outcome != spec.Inapplicable && f.Outcome != want {
			t.Fatalf("the judge found %v, the search %v:\n%s", f.Outcome, want, spectest.Format(ops))
		}
		return f
	}
	spectest.Subject[S, In, Out]{Model: m, In: in, Mutate: mutate, Decide: both, Inapplicable: .05}.Differ(t, spectest.Histories(t), 1)
}

func TestJudgeOfTransactions(t *testing.T) {
	compareJudge(t, objects.Transactions(), randomSteps(4), func(r *rand.Rand, _ []objects.Step, out objects.Lists) objects.Lists {
		out = slices.Clone(out)
		n := r.IntN(len(out))
		list := append([]int32{}, out[n]...)
		switch at := r.IntN(len(list) + 1); {
		case at == len(list):
			list = slices.Insert(list, r.IntN(at+1), 1+r.Int32N(24))
		case r.IntN(3) == 0:
			list = list[:at]
		case r.IntN(2) == 0:
			list[0], list[at] = list[at], list[0]
		default:
			list[at] = 1 + r.Int32N(24)
		}
		out[n] = list
		return out
	}, judgeTransactions)
}

func TestJudgeOfRegisters(t *testing.T) {
	in := func(r *rand.Rand, i int) []objects.Step {
		steps := randomSteps(3)(r, i)
		for n := range steps {
			steps[n].Verb = min(steps[n].Verb, objects.WriteKey)
			if steps[n].Key == 2 && steps[n].Value == 44 {
				steps[n].Value = objects.Empty
			}
		}
		return steps
	}
	compareJudge(t, objects.Transactions(), in, func(r *rand.Rand, _ []objects.Step, out objects.Lists) objects.Lists {
		out = slices.Clone(out)
		out[r.IntN(len(out))] = objects.Lists{{}, {99}, nil, {r.Int32N(24)}, {r.Int32N(24)}}[r.IntN(5)]
		return out
	}, judgeTransactions)
}

// TestJudgeOfManyClients decides a history that is far too hard for the general search.
func TestJudgeOfManyClients(t *testing.T) {
	m := objects.Transactions()
	ops := spectest.Simulate(rand.New(rand.NewPCG(1, 2)), m, randomSteps(200), spectest.Shape{Ops: 10_000, Clients: 50, Crash: .05})
	f := judgeTransactions(ops, spec.Budget{Steps: firstSteps})
	if err := spec.Verify(ops, f.Order, nil, m.Object()); f.Outcome != spec.Legal || err != nil {
		t.Errorf("%v, %s: %v", f.Outcome, f.Why, err)
	}
	if f := judgeTransactions(ops, spec.Budget{Bytes: 1 << 20}); f.Why != spec.OutOfMemory {
		t.Errorf("without memory: %v, %s", f.Outcome, f.Why)
	}
}
