package harness

import (
	"context"
	"slices"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/early"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/guarantee"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/reports"
	"github.com/capstan-dev/capstan/targets"
)

// checksFor returns the checks of a plan's workload for all promises. The last check is
// the one that the workload has under every promise.
func (c Catalog) checksFor(p plan.Plan, promises []plan.Promise) (all []checker.Checker, _ error) {
	for i, model := range modelsToCheck(promises) {
		w, err := Named("workload", p.Workload, c.Workloads(p, model))
		if err != nil {
			return nil, err
		}
		checks, err := w.Checks()
		if err != nil {
			return nil, err
		}
		if i == 0 {
			all = checks
			continue
		}
		for _, check := range checks {
			known := slices.ContainsFunc(all, func(o checker.Checker) bool { return o.Name() == check.Name() })
			if _, differs := check.(interface{ Model() string }); known && differs {
				all = append(all, renamedCheck{check, check.Name() + " " + model})
			} else if !known {
				all = slices.Insert(all, max(0, len(all)-1), check)
			}
		}
	}
	return all, nil
}

// modelsToCheck returns the promised models that no other one implies, or else "". A model
// with fresh reads comes first, because only it makes the checks of sets and counters stricter.
func modelsToCheck(promises []plan.Promise) (models []string) {
	for _, p := range promises {
		switch {
		case slices.ContainsFunc(models, func(m string) bool { return guarantee.Implies(m, p.Model) }):
		case guarantee.IsFresh(p.Model):
			models = slices.Insert(models, 0, p.Model)
		default:
			models = append(models, p.Model)
		}
	}
	if len(models) == 0 {
		return []string{""}
	}
	return models
}

// renamedCheck is a check of transactions that runs once more, for another isolation level.
type renamedCheck struct {
	checker.Checker
	name string
}

func (c renamedCheck) Name() string { return c.name }

// promisesNow returns the promises that the faults have left so far. The early judge asks
// before and after each of its checks, so the answer is kept until the next fault.
func (r *running) promisesNow() plan.Info {
	injected := append([]string{}, r.nemesis.Injected()...)
	if seen := 1 + len(injected) + r.faults.count(); seen != r.promised.seen {
		r.promised.seen, r.promised.info = seen, plan.Info{Versions: r.versions, Boot: r.bootTime, Injected: injected}
		r.recordRemaining(&r.promised.info, r.faults.windows())
	}
	info := r.promised.info
	r.askSystem(&info, r.system)
	return info
}

// knownPromises is the last result of promisesNow, and how much it had seen of the faults.
type knownPromises struct {
	info plan.Info
	seen int
}

// breaksPromise returns true if the violation that a check has found during the run breaks a promise.
func (r *running) breaksPromise(c checker.Result) bool {
	return reports.RefutesClaim(reports.Run{Info: r.promisesNow(), Results: reports.Results{Checks: []checker.Result{c}}})
}

// needsFinalReads returns true if only the final reads can decide a promise.
func (r *running) needsFinalReads() bool {
	return slices.ContainsFunc(r.claim(r.versions).All(), func(c targets.Claim) bool { return c.Model == plan.Durable })
}

// earlyJudge returns a judge that checks the history while it grows. earlyJudge
// returns nil for a run that does not end at a violation, if it is simulated
// or only its verdict counts.
//
// The checks depend on the promises. If a fault ends one, the judge changes its checks,
// so that it stops only for what the final checks find, too.
func (r *running) earlyJudge(virtual bool) *early.Judge {
	if (virtual || r.VerdictOnly) && !r.StopAtFirst && r.StopAt == nil {
		return nil
	}
	models := []string{""}
	if former := formerClaim(r.system, r.Workload); r.Topology.Claims == nil && former != "" {
		models = append(models, former)
	}
	for _, p := range r.claim(r.versions).All() {
		models = append(models, p.Model)
	}
	var checks []checker.Checker
	for _, model := range models {
		applies := func() bool { return slices.Contains(modelsToCheck(r.promisesNow().Promises()), model) }
		its, _ := r.catalog.checksFor(r.Plan, []plan.Promise{{Model: model}}) // the final checks report errors
		for _, c := range its {
			if lasting, ok := c.(early.Lasting); ok {
				checks = append(checks, conditionalCheck{lasting, applies})
			}
		}
	}
	return early.New(checks)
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
