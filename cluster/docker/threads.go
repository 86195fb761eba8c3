package docker

import (
	"context"
	"fmt"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	onhost "github.com/capstan-dev/capstan/cluster/internal/agent/host"
)

// checkThreads returns an error if the engine's processor is one on which capstan sets no breakpoints.
func (c *Cluster) checkThreads() error {
	ctx, cancel := context.WithTimeout(context.Background(), connectTimeout)
	defer cancel()
	facts, err := c.e.Facts(ctx)
	if err == nil && facts.Arch != "x86_64" {
		return fmt.Errorf("breakpoints only work on x86_64; this is %q", facts.Arch)
	}
	return err
}

// holdThread implements cluster.Cluster.HoldThread.
func (c *Cluster) holdThread(ctx context.Context, node string, b cluster.Breakpoint) (*cluster.HeldThread, error) {
	server, err := c.Procs.server(node)
	if err != nil {
		return nil, err
	}
	id := onhost.HoldID{ID: int(c.holds.Add(1))}
	want := onhost.Breakpoint{ID: id.ID, Container: server, Function: b.Function, Seed: b.Seed, Within: int64(b.Within)}
	var first onhost.Held
	if err := c.host.call(ctx, onhost.VerbHold, want, &first); err != nil {
		return nil, fmt.Errorf("%s: hold a thread: %w", node, err)
	}
	if first.Thread == 0 {
		return nil, nil
	}
	what := fmt.Sprintf("thread %d of %q on %s", first.Thread, first.Process, node)
	where := "at " + first.Function
	switch {
	case first.Function == onhost.Anywhere:
		where = "in the middle of its work"
	case first.Among > 0:
		where += fmt.Sprintf(" (one of %d running functions)", first.Among)
	}
	ask := func(ctx context.Context, verb string) (now onhost.Held, length time.Duration, err error) {
		if a := c.host.runningAgent(); a != nil { // the holds of an agent end with it
			err = a.Call(ctx, verb, id, &now)
		}
		return now, time.Duration(now.For).Round(time.Millisecond), err
	}
	return &cluster.HeldThread{
		Function: first.Function,
		Check: func(ctx context.Context) (string, bool, error) {
			now, length, err := ask(ctx, onhost.VerbHeld)
			switch {
			case now.Stopped:
				return fmt.Sprintf("%s is held %s", what, where), true, err
			case now.Ended:
				return fmt.Sprintf("%s was held %s for %v, and its process has ended", what, where, length), true, err
			}
			return what + " runs again before the heal", false, err
		},
		Release: func(ctx context.Context) (string, bool, error) {
			now, length, err := ask(ctx, onhost.VerbRelease)
			switch {
			case now.Stopped:
				return what + " is still stopped", false, err
			case now.Ended || now.Thread == 0:
				return what + " is no longer held", true, err
			}
			return fmt.Sprintf("%s runs again after %v", what, length), true, err
		},
	}, nil
}

// releaseThreads lets a server's threads go on, because it cannot shut down without them.
func (c *Cluster) releaseThreads(ctx context.Context, server string) error {
	a := c.host.runningAgent()
	if a == nil || c.holds.Load() == 0 {
		return nil
	}
	return a.Call(ctx, onhost.VerbReleaseAll, onhost.Container{Container: server}, nil)
}
