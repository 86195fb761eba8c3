package nemesis_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/capstan-dev/capstan/cluster"
)

// TestHealAfterFailedHealAll checks that a fault which HealAll could not heal counts as
// healed only when it is gone.
func TestHealAfterFailedHealAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, c, w := stage(t, 3, 1)
		id := start(t, n, "kill:n1").ID
		c.Procs = neverStarting{c.Procs}
		if err := n.HealAll(t.Context()); !errors.Is(err, errLost) {
			t.Fatalf("heal all: %v", err)
		}
		if d, err := n.Heal(t.Context(), id); err == nil || d.Proven {
			t.Fatalf("the fault is %s, but %v", d.State, w.whole())
		}
		c.Procs = fakeProcs{w}
		if d, err := n.Heal(t.Context(), id); err != nil || d.Proof != "n1 is running" || w.whole() != nil {
			t.Errorf("last heal: %v, %q, %v", err, d.Proof, w.whole())
		}
	})
}

type neverStarting struct{ cluster.Processes }

func (neverStarting) Start(context.Context, string) error { return errLost }

func TestARateThatStaysIsNotHealed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, _, w := stage(t, 3, 1)
		id := start(t, n, "rate(1mbit, between=n1..n2)").ID
		w.stuckRate = 1_000_000
		if d, _ := n.Heal(t.Context(), id); d.Proven || !strings.Contains(d.Proof, "n1→n2 is still limited") {
			t.Errorf("the fault is %s: %s; want it refuted by a burst", d.State, d.Proof)
		}
	})
}

func TestAProofClaimsNoBurstThatWasLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, _, _ := stage(t, 3, 1)
		start(t, n, "loss(99%, between=n1..n2)")
		if d := start(t, n, "rate(1mbit, between=n1..n2)"); !strings.Contains(d.Proof, "no burst could confirm") {
			t.Errorf("the proof is %q, want it to say that no burst was measured", d.Proof)
		}
	})
}
