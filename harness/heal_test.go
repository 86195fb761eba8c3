package harness_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/harness"
)

// neverReady is a system that does not recover from a run.
type neverReady struct{ *system }

func (s neverReady) Ready(ctx context.Context) error {
	s.readies++
	<-ctx.Done()
	return ctx.Err()
}

// TestRunEndsInTime checks that a run takes at most twice its time limit and
// half a minute, and does not wait for a server that cannot come back.
func TestRunEndsInTime(t *testing.T) {
	for _, c := range []struct {
		state   cluster.State
		readies int
		limit   time.Duration
		says    string
	}{
		{cluster.Running, 1, 52 * time.Second, "did not become ready after the heal: context deadline exceeded"},
		{cluster.Gone, 0, 20 * time.Second, "somebody has removed the server of n2"},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := neverReady{newSystem(sleepy(100 * time.Millisecond))}
			s.cluster.Procs = servers{states: map[string]cluster.State{"n1": cluster.Running, "n2": c.state, "n3": cluster.Running}}
			began := time.Now()
			cfg := config(s.system, &tape{})
			cfg.System = s
			out := harness.Record(t.Context(), t.Context(), cfg)
			if took := time.Since(began); took > c.limit || s.readies != c.readies || !strings.Contains(fmt.Sprint(out.Problems), c.says) {
				t.Errorf("it took %v, with %d questions: %v", took, s.readies, out.Problems)
			}
		})
	}
}
