package postgres_test

import (
	"errors"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/targets/targettest"
)

// TestFailover kills Patroni's leader. A standby must take over by itself with
// all acknowledged data. The dead leader must follow it after a restart.
func TestFailover(t *testing.T) {
	s := start(t, "patroni", "timing=fast", "synchronous_mode=on")
	c := s.Cluster()
	ctx := t.Context()
	primaries, err := c.Primaries(ctx)
	if err != nil || len(primaries) != 1 {
		t.Fatalf("the primaries are %v, %v", primaries, err)
	}
	old := primaries[0]
	targettest.Must(t, open(t, s, old).Write(ctx, 1, 10))
	targettest.Must(t, c.Procs.Kill(ctx, old))
	began := time.Now()
	var next string
	targettest.Wait(t, 30*time.Second, func() error {
		now, err := c.Primaries(ctx)
		if err == nil && (len(now) != 1 || now[0] == old) {
			err = errors.New("there is no other primary")
		}
		if err == nil {
			next = now[0]
		}
		return err
	})
	t.Logf("%s is primary %v after %s was killed", next, time.Since(began), old)
	wantRead(t, open(t, s, next), 1, 10)
	targettest.Must(t, c.Procs.Start(ctx, old))
	ready(t, s)
	if state, err := c.Procs.State(ctx, old); err != nil || state != cluster.Running {
		t.Errorf("the old primary is %s, %v", state, err)
	}

	// Request a switchover as an operator does. In this mode, Patroni only
	// accepts the synchronous standby.
	for _, n := range c.ServingNodes() {
		if n == next {
			continue
		}
		err = c.Members.Transfer(ctx, n)
		if err == nil {
			next = n
			break
		}
		t.Logf("switchover to %s: %v", n, err)
	}
	targettest.Must(t, err)
	ready(t, s)
	targettest.WantPrimaries(t, s, next)
	wantRead(t, open(t, s, next), 1, 10)
}
