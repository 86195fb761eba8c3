package record

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/availability"
	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/reports"
)

// recentHistory contains the latest calls of a run, and all faults of the run.
type recentHistory struct {
	mu     sync.Mutex
	open   map[int]history.Event // invocations, by process
	calls  [][2]history.Event
	faults []history.Event
}

func (l *recentHistory) add(e history.Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case e.Process == history.Nemesis:
		l.faults = append(l.faults, e)
	case e.Kind == history.Invoke:
		l.open[e.Process] = e
	default:
		l.calls = append(l.calls, [2]history.Event{l.open[e.Process], e})
		delete(l.open, e.Process)
	}
}

// historySince returns a history without the calls that ended before the given
// time, and forgets these calls.
func (l *recentHistory) historySince(from time.Duration) *history.History {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.calls = slices.DeleteFunc(l.calls, func(c [2]history.Event) bool { return c[1].Time < from })
	h := &history.History{Events: slices.Clone(l.faults)}
	for _, c := range l.calls {
		h.Events = append(h.Events, c[:]...)
	}
	h.Sort()
	for i := range h.Events {
		h.Events[i].Index = i
	}
	return h
}

// limitsEvery is how often a run is compared with the bounds that end it.
const limitsEvery = time.Second

// watchLimits compares the latest calls with the bounds in the plan's field stop. If the run misses
// a bound for the whole time StopFor, watchLimits calls end.
func (c Config) watchLimits(ctx context.Context, rt cluster.Runtime, l *recentHistory, now func() time.Duration, end func(why string)) {
	since := make([]time.Duration, len(c.Plan.Stop)) // for each bound, the time since which the run has missed it, or 0
	for rt.Sleep(ctx, limitsEvery) == nil {
		at := now()
		// Every call in this period has ended, even if it got no answer.
		report, err := availability.MeasureAt(ctx, l.historySince(at-2*c.Plan.OpTimeout), availability.Options{})
		if err != nil {
			continue
		}
		for i, r := range reports.Require(c.Plan.Stop, reports.Results{Availability: &report}) {
			silent := c.Plan.Stop[i].Time > 0 && r.Verdict == checker.Unknown // no call was answered, so there is no latency
			switch {
			case r.Verdict != checker.Invalid && !silent:
				since[i] = 0
			case since[i] == 0:
				since[i] = at
			case at-since[i] >= c.Plan.StopFor:
				end(fmt.Sprintf("for %v, %s", c.Plan.StopFor, r.Reason))
				return
			}
		}
	}
}
