package consistency

import (
	"context"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/capstan-dev/capstan/checker/internal/linear/spectest"
	"github.com/capstan-dev/capstan/checker/internal/txn/decide"
)

// TestSearchOfAllOrders compares the judge of transactions with brute force. Small histories
// hardly ever need its search, so the test calls it directly.
func TestSearchOfAllOrders(t *testing.T) {
	r := rand.New(rand.NewPCG(7, 8))
	verdicts := map[bool]int{}
	for range max(10_000, spectest.Histories(t)) / 10 {
		ops, init := randomOps(r)
		c := judged(t, ops, init)
		if slices.Contains(c.t.writerOf, thinAir) {
			continue
		}
		b := newBrute(ops, init)
		for model, m := range map[string]decide.Model{Sequential: decide.Serial, CausalConvergence: decide.Causal, Causal: decide.WeakCausal} {
			_, core, err := c.t.ask(t.Context(), c.t.asTransactions(len(init), m), m, thorough)
			if want := b.allows(model); err != nil || (core == nil) != want {
				t.Fatalf("%s: found %v, %v; brute force allows it: %t\n%s", model, core, err, want, show(c.t.ops))
			}
			if core != nil {
				checkAlone(t, c, model, violation{ops: c.t.selfContained(core)}, init)
			}
		}
		want := b.allows(Sequential)
		verdicts[want]++
		// An order proves that the history is sequential only if it is whole.
		order := make([]int32, len(c.t.ops))
		for i, at := range r.Perm(len(order)) {
			order[i] = int32(at)
		}
		proven := c.t.verifyOrder(order, len(init)) == nil
		if proven && !want {
			t.Fatalf("%v is no order\n%s", order, show(c.t.ops))
		}
		if len(order) > 1 && (c.t.verifyOrder(order[1:], len(init)) == nil || c.t.verifyOrder(append(order, order[0]), len(init)) == nil) {
			t.Fatalf("%v is accepted without its first operation, or with a second one like it\n%s", order, show(c.t.ops))
		}
	}
	if verdicts[true] < 50 || verdicts[false] < 50 {
		t.Errorf("the histories are too alike: %v", verdicts)
	}
}

// countdown is a context that ends when it was asked often enough whether it has ended.
type countdown struct {
	context.Context
	left int
}

func (c *countdown) Err() error {
	c.left--
	if c.left < 0 {
		return context.DeadlineExceeded
	}
	return nil
}

// TestEachDecisionWithoutTime ends the time at each point at which a decision looks. Each model
// must then be undecided, or decided as with enough time.
func TestEachDecisionWithoutTime(t *testing.T) {
	r := rand.New(rand.NewPCG(9, 10))
	undecided := 0
	for range 1000 {
		ops, init := randomOps(r)
		whole := judged(t, slices.Clone(ops), init)
		for looks := 0; ; looks++ {
			ctx := &countdown{t.Context(), looks}
			c, err := decideModels(ctx, slices.Clone(ops), init, Options{})
			if err != nil {
				t.Fatal(err)
			}
			for _, m := range Models() {
				if c.states[m] == open {
					undecided++
				} else if c.states[m] != whole.states[m] {
					t.Fatalf("%s after %d looks: %d, with enough time %d\n%s", m, looks, c.states[m], whole.states[m], show(ops))
				}
			}
			if ctx.left >= 0 {
				break
			}
		}
	}
	if undecided < 1000 {
		t.Errorf("only %d decisions without time", undecided)
	}
}

// TestCausalOfLongerHistories compares the judge with the vector clocks, for histories that are
// too long for brute force. Their replicas do not converge.
func TestCausalOfLongerHistories(t *testing.T) {
	r := rand.New(rand.NewPCG(11, 12))
	verdicts := map[bool]int{}
	for n := range 200 {
		s := shape{ops: 200, processes: 3 + r.IntN(4), keys: 1 + r.IntN(6), lag: 1 + r.Int64N(50), metric: n%2 == 0, fifo: n%2 == 1, crash: .01}
		tr, err := newTrace(simulateStore(r, s))
		if err != nil {
			t.Fatal(err)
		}
		c, err := judgeCausal(t.Context(), clocks{tr, len(tr.chains), make([]int32, len(tr.ops)*len(tr.chains))})
		if err != nil {
			t.Fatal(err)
		}
		_, core, err := tr.ask(t.Context(), tr.asTransactions(s.keys, decide.WeakCausal), decide.WeakCausal, thorough)
		if err != nil || (core == nil) != (c.causal.count == 0) {
			t.Fatalf("%+v: the judge found %v, %v; the clocks found %d violations", s, core, err, c.causal.count)
		}
		verdicts[core == nil]++
	}
	if verdicts[true] < 10 || verdicts[false] < 10 {
		t.Errorf("the histories are too alike: %v", verdicts)
	}
}
