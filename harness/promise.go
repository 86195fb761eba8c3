package harness

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capstan-dev/capstan/harness/internal/health"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/faultkinds"
	"github.com/capstan-dev/capstan/nemesis"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/targets"
)

// RecordPromise records what the system's documentation promises for this workload, and for the
// release that info.Versions names. A promise does not count if the faults go beyond its
// conditions. These are the faults in info.Injected or, if this is nil, all that may be injected.
func (s Experiment) RecordPromise(info *plan.Info) { s.recordPromise(info, nil) }

// recordPromise is like RecordPromise, with the faults of the history. What happened
// without capstan's doing ends a promise like the same fault of the plan.
func (s Experiment) recordPromise(info *plan.Info, windows []history.Window) {
	s.recordRemaining(info, windows)
	if s.noAdvice {
		return
	}
	// A run with another setup may inject faults that this one did not reach.
	faults := s.plannedKinds()
	for _, w := range windows {
		if kind := unplannedKind(w); kind != "" {
			faults = append(faults, kind)
		}
	}
	info.Stronger = s.strongerSetup(info.Claim, info.Versions, faults)
}

// leastCatchUp is how long a node may be behind after a fault. It gets twice the time
// that its cluster needed to start, if that is longer.
const leastCatchUp = 30 * time.Second

// recordRemaining records the promises that the faults have left.
func (s Experiment) recordRemaining(info *plan.Info, windows []history.Window) {
	injected := info.Injected
	if injected == nil {
		injected = s.plannedKinds()
	}
	c, faults := s.claim(info.Versions), faultsThatCount(windows, injected)
	var left []plan.Promise
	var ended string
	for _, p := range c.All() {
		_, why := p.During(faults, max(leastCatchUp, 2*info.Boot))
		why = cmp.Or(s.beyondPlan(p, windows), why)
		if why == "" && p.Lag > 0 && p.Lag >= s.Plan.Quiesce {
			why = fmt.Sprintf("The documentation promises %q, but the final reads may be %v old; give the plan a longer quiesce.", p.Model, p.Lag)
		}
		if why == "" {
			left = append(left, plan.Promise{Model: p.Model, Source: p.Source, Condition: p.Condition})
		}
		ended = cmp.Or(ended, why)
	}
	if len(left) == 0 {
		withdraw(info, ended)
		info.ClaimSource, info.ClaimCondition = c.Source, c.Condition
		return
	}
	info.Claim, info.ClaimSource, info.ClaimCondition = left[0].Model, left[0].Source, left[0].Condition
	info.AlsoPromised, info.ClaimWeakened, info.ClaimWithdrawn = slices.Concat(left[1:]), ended, ""
}

// withdraw ends all promises of a run.
func withdraw(info *plan.Info, why string) {
	info.Claim, info.ClaimCondition, info.AlsoPromised, info.ClaimWeakened, info.ClaimWithdrawn = "", "", nil, "", why
}

// faultsThatCount returns the faults that happened, each with one kind. The window of a
// combined fault may also name kinds that were not drawn, or not reached. An injected kind
// without a window counts for all nodes and all times.
func faultsThatCount(windows []history.Window, injected []string) (all []history.Window) {
	for _, w := range windows {
		if kind := unplannedKind(w); kind != "" {
			w.Fault = kind
			all = append(all, w)
		}
	}
	for _, kind := range injected {
		before := len(all)
		for _, w := range windows {
			if !strings.HasPrefix(w.Fault, history.Unplanned+" ") && slices.Contains(faultkinds.InText(w.Fault), kind) {
				w.Fault = kind
				all = append(all, w)
			}
		}
		if len(all) == before {
			all = append(all, history.Window{FaultDetail: history.FaultDetail{Fault: kind}})
		}
	}
	return all
}

// unplannedKind returns the kind of a fault that hit the system without capstan's doing, and else "".
func unplannedKind(w history.Window) string {
	name, unplanned := strings.CutPrefix(w.Fault, history.Unplanned+" ")
	if !unplanned || w.Fault == health.OwnPause { // that is no kind of fault, even if one has its name
		return ""
	}
	return history.FaultDetail{Fault: name}.Kind()
}

// beyondPlan explains why a promise that users stated for the faults of their plan does not count.
func (s Experiment) beyondPlan(p targets.Claim, windows []history.Window) string {
	for _, w := range windows {
		if kind := unplannedKind(w); p.Stated && kind != "" && len(w.Nodes) > 0 && !s.plansAlike(kind) {
			return fmt.Sprintf("You promise %q, but the plan has no fault %s, and %s.", p.Model, kind, w.Proof)
		}
	}
	return ""
}

// faultLog collects the events of the nemesis during a run.
type faultLog struct {
	mu     sync.Mutex
	events []history.Event
}

func (l *faultLog) add(e history.Event) {
	if e.Process != history.Nemesis {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.events = append(l.events, e)
}

func (l *faultLog) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.events)
}

func (l *faultLog) windows() []history.Window {
	l.mu.Lock()
	defer l.mu.Unlock()
	return history.Windows(&history.History{Events: l.events})
}

// claim returns what is promised before the first fault.
func (s Experiment) claim(versions map[string]string) targets.Claim {
	spec := s.Spec("", nil)
	spec.Versions = versions
	return s.Topology.ClaimsOf(spec).Of(s.Workload)
}

// plannedKinds returns the names of all kinds of faults that the run may inject.
func (s Experiment) plannedKinds() []string {
	names := map[string]bool{}
	for _, step := range s.Schedule {
		for _, name := range nemesis.KindNames(step.Fault) {
			names[name] = true
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// plansAlike returns true if the plan has a kind of fault, or a new kind with its effects.
func (s Experiment) plansAlike(kind string) bool {
	planned := s.plannedKinds()
	alike := s.kinds.Alike([]string{kind}, planned)
	return slices.ContainsFunc(alike, func(name string) bool { return slices.Contains(planned, name) })
}

// recordValidPromise records the promise, unless the system itself reports that the promise no
// longer counts.
func recordValidPromise(info *plan.Info, s Experiment, sys targets.System, windows []history.Window) {
	s.recordPromise(info, windows)
	s.askSystem(info, sys)
}

// askSystem adds what the running system says about its promises.
func (s Experiment) askSystem(info *plan.Info, sys targets.System) {
	if s.Topology.Claims == nil {
		info.Claim = formerClaim(sys, s.Workload)
	}
	if why := withdrawalReason(sys); info.Claim != "" && why != "" {
		withdraw(info, why)
	}
}

// withdrawalReason returns the reason why the system's promises no longer
// count. withdrawalReason returns an empty text if the promises still count.
func withdrawalReason(sys targets.System) string {
	if w, ok := sys.(targets.Withdrawal); ok {
		return w.Withdrawn()
	}
	return ""
}
