// Package hunt makes run after run, each with other choices, lists what they find, and then looks for the causes.
package hunt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"time"

	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/harness/hunt/internal/swarm"
	"github.com/capstan-dev/capstan/internal/guarantee"
	"github.com/capstan-dev/capstan/internal/output"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/reports"
)

// Options contains the limits of a hunt, and the functions that receive its
// progress.
type Options struct {
	// Runs is the number of runs after which the hunt ends. 0 means no limit.
	Runs int
	// Each contains the options for every run. Each.Stop ends the
	// hunt.
	Each harness.Options
	// Found is called with each new finding. Count is called before each run, with the numbers
	// of findings and runs so far. Warn is called with each problem that does not end the
	// hunt.
	Found, Count func(text string)
	Warn         func(error)
}

// Hunt makes runs, and keeps one for each finding.
type Hunt struct {
	Options
	catalog harness.Catalog
	dir     string
	first   harness.Experiment
	// swarm is nil if the hunt only repeats the first experiment.
	swarm *swarm.Swarm
	savedState
}

// Open starts a hunt in an empty folder, or continues the hunt in this folder.
// The hunt repeats the experiment `first` with new seeds, and with random faults if its plan named none.
func Open(catalog harness.Catalog, first harness.Experiment, dir string) (*Hunt, error) {
	h := &Hunt{catalog: catalog, first: first, dir: dir}
	if err := h.load(); err != nil {
		return nil, badData(err)
	}
	return h, nil
}

// Explore is like Open, for a hunt that draws all that a plan leaves open: topology, nodes, workload, levels,
// load, faults and small thresholds. `named` lists fields of the plan that shall keep their defaults,
// like "rate". A hunt that Open has begun goes on as it was.
func Explore(catalog harness.Catalog, p plan.Plan, named []string, dir string) (*Hunt, error) {
	s, err := swarm.New(catalog, p, named)
	if err != nil {
		return nil, &harness.Error{Cause: harness.BadPlan, Err: err}
	}
	h := &Hunt{catalog: catalog, first: s.First(), dir: dir, swarm: s}
	if err := h.load(); err != nil {
		return nil, badData(err)
	}
	return h, nil
}

// First returns the plan of the hunt, with the defaults of its first topology.
func (h *Hunt) First() harness.Experiment { return h.first }

func badData(err error) error {
	if err == nil {
		return nil
	}
	return &harness.Error{Cause: harness.BadData, Err: err}
}

// maxFailures is how many runs in a row may fail to start for unknown reasons.
const maxFailures = 3

// Search makes runs until their number is o.Runs, or o.Each.Stop ends.
func (h *Hunt) Search(ctx context.Context, o Options) (err error) {
	top := h.first.Topology
	o.Each.Reuse = &harness.Reuse{
		AnyPrimary: h.swarm != nil && h.first.AnyFaults,
		Overlap:    h.swarm != nil && !top.Shared && !top.Pods && !plan.IsFileName(h.first.Plan.Target), // a file may name fixed ports
	}
	defer func() { err = errors.Join(err, o.Each.Reuse.Close(ctx)) }()
	h.Options = o
	if o.Each.Stop.Err() != nil {
		return nil
	}
	if err := h.findCauses(ctx, h.isTimeToShrink); err != nil {
		return badData(err)
	}
	failed, end := 0, h.Total()+cmp.Or(o.Runs, math.MaxInt/2)
	for o.Each.Stop.Err() == nil && h.Total() < end {
		h.Count(h.String())
		next, err := h.draw()
		if err != nil {
			return err
		}
		began := time.Now()
		run, trouble := h.makeRun(ctx, next, h.runDir("run"))
		if run.History == nil && h.isExplained(next, trouble, time.Since(began)) {
			_ = output.RemoveRun(string(run.Dir)) // the next run has the same folder
			continue
		}
		if trouble != nil && o.Each.Stop.Err() == nil {
			h.Warn(trouble)
		}
		err = errors.Join(h.addRun(ctx, attempt{next, run, trouble, began}), h.save())
		if err := cmp.Or(err, h.findCauses(ctx, h.isTimeToShrink)); err != nil {
			return badData(err)
		}
		failed++
		if run.History != nil {
			failed = 0
		}
		if failed >= h.patience() {
			return trouble
		}
	}
	return badData(h.findCauses(ctx, func() bool { return o.Each.Stop.Err() == nil }))
}

// patience returns how many runs in a row may fail to start. If some have worked, others may again.
func (h *Hunt) patience() int {
	if h.swarm != nil && h.Swarm.Total.Runs > 0 {
		return 3 * maxFailures
	}
	return maxFailures
}

func (h *Hunt) draw() (swarm.Run, error) {
	seed := h.Seed + uint64(h.Total())
	if h.swarm != nil {
		return h.swarm.Next(seed, h.Each.Reuse.HasCluster())
	}
	s, err := h.first.WithSeed(seed)
	return swarm.Run{Experiment: s}, err
}

// isExplained returns true if a run did not start because the release lacks something that was drawn.
func (h *Hunt) isExplained(drawn swarm.Run, trouble error, took time.Duration) bool {
	return h.swarm != nil && trouble != nil && h.Each.Stop.Err() == nil && h.swarm.Blame(drawn, trouble, took)
}

// runDir returns the folder for the next run.
func (h *Hunt) runDir(name string) string {
	return filepath.Join(h.dir, fmt.Sprintf("%04d-%s", h.Total()+1, name))
}

const (
	// shortRun is the length up to which a run is not judged before its end. That leaves the processors to the servers.
	shortRun = 15 * time.Second
	// checkTime limits each check. One that needs longer rarely decides anything.
	checkTime = 20 * time.Second
)

// makeRun makes a run that ends at its first violation. If the system promises something,
// violations that it allows do not end the run, because they would hide a broken promise.
func (h *Hunt) makeRun(ctx context.Context, s swarm.Run, dir string) (reports.Run, error) {
	o := h.Each
	o.Dir, o.VerdictOnly = dir, true
	promised := s.Promise()
	o.StopAtFirst, o.OnlyBrokenPromises = h.swarm == nil || s.Plan.TimeLimit > shortRun, promised != ""
	if h.swarm != nil {
		o.Haste = h.hasteFor(s, promised)
	}
	_ = output.RemoveRun(o.Dir) // left by a hunt that was killed
	run, err := s.Run(ctx, o)
	run.Dir = plan.Dir(o.Dir)
	if run.History == nil {
		run.Plan = s.Plan
	}
	return run, err
}

// hasteFor spares a run the minutes that prove a system ill, if that proof is known, impossible, or not needed.
func (h *Hunt) hasteFor(s swarm.Run, claim string) harness.Haste {
	isKnown := func(kind string) bool {
		return slices.ContainsFunc(h.Groups, func(g group) bool { return g.Anomaly.Kind == kind && g.Run.Target == s.Plan.Target })
	}
	haste := harness.Haste{
		Boot:        s.Boot,
		Advice:      !s.Edge,
		Recovery:    s.MayBreak || isKnown("no-recovery"),
		Convergence: s.MayBreak || isKnown("no-convergence") || guarantee.IsFresh(claim), // a stale final read is a violation already
	}
	// Only silence is a finding, and the run waits for that by itself.
	haste.Readiness = haste.Recovery || s.Edge || slices.Contains(h.Swarm.Unready, s.Plan.Target)
	if !slices.Contains(h.Swarm.Named, "check-timeout") {
		haste.Check = checkTime
	}
	return haste
}
