package record

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/availability"
	"github.com/capstan-dev/capstan/checker/early"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/reports"
)

// judgeEvery is how often the growing history is judged.
const judgeEvery = time.Second

// tellUpTo is the number of calls a second up to which a run without a rate is judged only to
// tell the user early. Judging takes a fifth of the time of fast clients.
const tellUpTo = 2000

// stopAtViolation judges the growing history again and again, until Found wants the
// run to end.
func (r *run) stopAtViolation() {
	for r.timeline.Runtime.Sleep(r.stop, judgeEvery) == nil {
		for _, result := range r.Judge.Look(r.stop) {
			if r.stop.Err() == nil && r.Found(result) {
				r.violation.Store(new(early.Describe(result)))
				r.stopLoad()
				return
			}
		}
	}
}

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

// boundsEvery is how often a run is compared with the bounds that end it.
const boundsEvery = time.Second

// stopAtMissedBound compares the latest calls with the bounds in the plan's field stop,
// until the run has missed one of them for the whole time StopFor.
func (r *run) stopAtMissedBound() {
	since := make([]time.Duration, len(r.Plan.Stop)) // for each bound, the time since which the run has missed it, or 0
	for r.timeline.Runtime.Sleep(r.stop, boundsEvery) == nil {
		at := r.nemesis.latestNow()
		// Every call in this period has ended, even if it got no answer.
		report, err := availability.MeasureAt(r.stop, r.recent.historySince(at-2*r.Plan.OpTimeout), availability.Options{})
		if err != nil {
			continue
		}
		for i, result := range reports.Require(r.Plan.Stop, reports.Results{Availability: &report}) {
			silent := r.Plan.Stop[i].Time > 0 && result.Verdict == checker.Unknown // no call was answered, so there is no latency
			switch {
			case result.Verdict != checker.Invalid && !silent:
				since[i] = 0
			case since[i] == 0:
				since[i] = at
			case at-since[i] >= r.Plan.StopFor:
				why := fmt.Sprintf("for %v, %s", r.Plan.StopFor, result.Reason)
				r.missedBound.Store(&why)
				r.Phase("ending the run: " + why)
				r.stopLoad()
				return
			}
		}
	}
}
