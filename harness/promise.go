package harness

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/early"
	"github.com/capstan-dev/capstan/harness/internal/record"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/nemesis"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/targets"
)

// RecordPromise records what the system's documentation promises for this workload, and for the
// release that info.Versions names. A promise does not count if the faults go beyond its
// conditions. These are the faults in info.Injected or, if this is nil, all that may be injected.
func (s Experiment) RecordPromise(info *plan.Info) { s.recordPromise(info, nil) }

// recordPromise is like RecordPromise. What happened without capstan's doing
// ends a promise like the same fault of the plan.
func (s Experiment) recordPromise(info *plan.Info, unplanned []history.FaultDetail) {
	c := s.claim(info.Versions)
	planned := s.plannedKinds()
	var incidents []string
	for _, d := range unplanned {
		kind := history.FaultDetail{Fault: strings.TrimPrefix(d.Fault, history.Unplanned+" ")}.Kind()
		if c.Model != "" && c.Stated && len(d.Nodes) > 0 && !s.plansAlike(kind) {
			info.ClaimSource = c.Source
			info.ClaimWithdrawn = fmt.Sprintf("You promise %q, but the plan has no fault %s, and %s.", c.Model, kind, d.Proof)
			return
		}
		if d.Fault != record.OwnPause { // it is no kind of fault, even if one has its name
			incidents = append(incidents, kind)
		}
	}
	injected := info.Injected
	if injected == nil {
		injected = planned
	}
	c, info.ClaimWithdrawn = c.Under(slices.Concat(injected, incidents))
	info.Claim, info.ClaimSource, info.ClaimCondition = c.Model, c.Source, c.Condition
	// A run with another setup may inject faults that this one did not reach.
	info.Stronger = s.strongerSetup(c.Model, info.Versions, slices.Concat(planned, incidents))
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
func recordValidPromise(info *plan.Info, s Experiment, sys targets.System, unplanned []history.FaultDetail) {
	s.recordPromise(info, unplanned)
	if s.Topology.Claims == nil {
		info.Claim = formerClaim(sys, s.Workload)
	}
	if why := withdrawalReason(sys); info.Claim != "" && why != "" {
		info.Claim, info.ClaimCondition, info.ClaimWithdrawn = "", "", why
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

// earlyJudge returns a judge that checks the history while it grows. earlyJudge
// returns nil for a simulated run that does not end at a violation, because
// such a run takes very little time anyway.
//
// The checks depend on the promise. If a fault may end it, the judge changes its checks
// when this fault is injected, so that it stops only for what the final checks find, too.
func (r *running) earlyJudge(virtual bool) *early.Judge {
	if virtual && !r.StopAtFirst && r.StopAt == nil {
		return nil
	}
	promised := r.claim(r.versions)
	if left, _ := promised.Under(r.plannedKinds()); left.Model == promised.Model {
		return early.New(r.checksFor(promised.Model))
	}
	var checks []checker.Checker
	for _, model := range []string{promised.Model, ""} {
		applies := func() bool {
			left, _ := promised.Under(r.nemesis.Injected())
			return left.Model == model
		}
		for _, c := range r.checksFor(model) {
			if lasting, ok := c.(early.Lasting); ok {
				checks = append(checks, conditionalCheck{lasting, applies})
			}
		}
	}
	return early.New(checks)
}

// checksFor returns the checks of the workload for a promise. It leaves errors to the final checks.
func (r *running) checksFor(model string) []checker.Checker {
	w, err := Named("workload", r.Plan.Workload, r.catalog.Workloads(r.Plan, model))
	if err != nil {
		return nil
	}
	checks, err := w.Checks()
	if err != nil {
		return nil
	}
	return checks
}

// conditionalCheck decides nothing unless it applies from its beginning to its end.
type conditionalCheck struct {
	check   early.Lasting
	applies func() bool
}

func (c conditionalCheck) Name() string  { return c.check.Name() }
func (c conditionalCheck) Lasting() bool { return c.check.Lasting() }

func (c conditionalCheck) Check(ctx context.Context, h *history.History) (checker.Result, error) {
	if c.applies() {
		if result, err := c.check.Check(ctx, h); c.applies() {
			return result, err
		}
	}
	return checker.Result{Verdict: checker.Unknown}, nil
}
