// Package stall measures how long the process of the clients did not run, because the
// machine was busy or somebody stopped it. The system is not to blame for such times.
package stall

import (
	"context"
	"time"

	"github.com/capstan-dev/capstan/internal/task"
)

// Pause is a time in which this process did not run. Stopped is its length on
// the clock of the history. This clock stops while the machine is suspended, so
// this time is in the field Suspended.
type Pause struct{ Stopped, Suspended time.Duration }

// shortestPause is the shortest pause that counts. On a busy machine, a process
// often waits for a part of a second.
const (
	pauseTick     = 100 * time.Millisecond
	shortestPause = time.Second
)

// clocks is what watchPauses needs to know about the time.
type clocks interface {
	// sleep waits, and returns false if the context has ended.
	sleep(context.Context, time.Duration) bool
	// now returns the time on the clock of the history, and the time that also
	// passes while the machine is suspended.
	now() (running, passed time.Duration)
}

// WatchPauses reports each time in which this process did not run, until ctx ends.
func WatchPauses(ctx context.Context, report func(Pause)) {
	watchPauses(ctx, realClocks{time.Now()}, report)
}

func watchPauses(ctx context.Context, c clocks, report func(Pause)) {
	running, passed := c.now()
	for c.sleep(ctx, pauseTick) {
		r, p := c.now()
		gap := Pause{Stopped: r - running - pauseTick, Suspended: (p - passed) - (r - running)}
		running, passed = r, p
		if gap.Suspended < shortestPause {
			gap.Suspended = 0
		}
		if gap.Stopped >= shortestPause || gap.Suspended > 0 {
			report(gap)
		}
	}
}

// realClocks has the time since its start.
type realClocks struct{ start time.Time }

func (realClocks) sleep(ctx context.Context, d time.Duration) bool {
	return task.Sleep(ctx, d) == nil
}

func (c realClocks) now() (running, passed time.Duration) {
	running = time.Since(c.start)
	return running, sinceBoot(running)
}
