package harness

import (
	"fmt"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/harness/internal/record"
	"github.com/capstan-dev/capstan/harness/internal/streams"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/nemesis"
	"github.com/capstan-dev/capstan/plan"
)

// maxFaults is the largest number of faults in a schedule.
const maxFaults = 1_000_000

// Schedule returns the fault schedule of a plan. The same plan always gives the
// same schedule. Faults that recur at the same interval take turns. Other
// faults may overlap.
func Schedule(p plan.Plan, kinds []nemesis.Kind) (nemesis.Schedule, error) {
	rng := streams.Schedule.Of(p.Seed)
	var s nemesis.Schedule
	var recurring []nemesis.Recurring
	for _, f := range p.Faults {
		fault, err := nemesis.Parse(kinds, f.Name)
		if err != nil {
			return nil, err
		}
		if err := checkTimes(f, p.TimeLimit); err != nil {
			return nil, err
		}
		if f.Once || f.On != (plan.Trigger{}) {
			s = append(s, nemesis.Step{At: f.At, For: f.For, On: f.On, Fault: nemesis.PickFault(fault, rng)})
			continue
		}
		recurring = append(recurring, nemesis.Recurring{Fault: fault, Rhythm: rhythmOf(f, p.TimeLimit)})
	}
	turns, err := nemesis.Recur(rng, recurring)
	if err != nil {
		return nil, err
	}
	s = append(s, turns...)
	s.Sort()
	return s, nil
}

// checkTimes returns an error if a fault does not fit into the time limit of the run.
func checkTimes(f plan.Fault, limit time.Duration) error {
	switch {
	case f.Once && f.At+f.For > limit:
		return fmt.Errorf("fault %s at %v for %v does not end within the time limit of %v", f.Name, f.At, f.For, limit)
	case f.Every > 0 && (f.Every < 10*time.Millisecond || limit/f.Every > maxFaults):
		return fmt.Errorf("fault %s every %v in a time limit of %v: want at least 10ms, and at most %d faults", f.Name, f.Every, limit, maxFaults)
	case f.From >= limit:
		return fmt.Errorf("fault %s from %v begins after the time limit of %v", f.Name, f.From, limit)
	}
	return nil
}

// defaultJitter is the default jitter of recurring faults.
const defaultJitter = 0.2

func rhythmOf(f plan.Fault, limit time.Duration) nemesis.Rhythm {
	r := nemesis.Rhythm{Every: f.Every, For: f.For, Jitter: f.Jitter, From: f.From, Until: limit}
	if f.Jitter == 0 && !f.Steady {
		r.Jitter = defaultJitter
	}
	if f.Until > 0 {
		r.Until = min(limit, f.Until)
	}
	return r
}

// InjectedFaults returns the faults that a run injected, with their times and nodes,
// and the time limit that a plan needs to repeat them. This limit is longer than the
// run's own if the run was extended.
func InjectedFaults(h *history.History, limit time.Duration) (all []history.Window, needed time.Duration) {
	for _, w := range history.Windows(h) {
		w.Begin = w.Begin.Round(time.Millisecond)
		if w.For == 0 { // recorded by an older capstan
			w.For = w.Stop.Round(time.Millisecond) - w.Begin
		}
		if w.Begin >= limit {
			limit = w.Begin + w.For
		}
		w.For = min(w.For, limit-w.Begin)
		what, unplanned := strings.CutPrefix(w.Fault, history.Unplanned+" ")
		if unplanned && len(w.Nodes) == 0 {
			continue // nothing happened to the system
		}
		w.Fault = what
		// The first steps of a sequence may have done their harm, although the last never began.
		begun := strings.HasPrefix(w.StartErr, record.CutShort) && len(w.Nodes)+len(w.Cut) > 0
		if (begun || w.StartErr == "" && w.Started) && w.For > 0 {
			all = append(all, w)
		}
	}
	return all, limit
}

// RepeatFaults returns plan entries that repeat the faults of an earlier run.
func RepeatFaults(kinds []nemesis.Kind, ran []history.Window) []plan.Fault {
	faults := []plan.Fault{}
	for _, w := range ran {
		faults = append(faults, plan.Fault{Name: nemesis.RecordedFault(kinds, w), Once: true, At: w.Begin, For: w.For})
	}
	return faults
}
