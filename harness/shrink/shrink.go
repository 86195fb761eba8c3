// Package shrink finds the smallest plan that still shows the anomaly of a run:
// the fewest and shortest faults, and the fewest nodes, clients and operations.
//
// The package makes the plan smaller and runs it, again and again. In the
// simulator, one run decides. On real clusters, anomalies also depend on
// chance. So on real clusters, each plan is repeated until a sequential test is
// sure.
package shrink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/internal/output"
	"github.com/capstan-dev/capstan/internal/stats"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/reports"
)

// Options contains the limits of the search, and the functions that receive its
// progress.
type Options struct {
	// Dir becomes the run directory of the smallest run. During the search, the
	// file plan.yaml in Dir is the smallest plan so far.
	Dir string
	// Budget is the time limit for all runs together.
	Budget time.Duration
	// Each contains the options for every run. Each.Stop ends the
	// search, too.
	Each harness.Options
	// Say is called with the result of each plan that was tried.
	Say func(text string)
}

// Sure is the probability of a correct decision about a plan on a real cluster.
// This probability holds for plans that show the anomaly as often as the first
// plan does, and for plans that show it at most a third as often.
const Sure = 0.95

const (
	// usualRate is the share of runs in which a plan must show the anomaly.
	// usualRate applies if the first repetition of the first run showed the
	// anomaly again.
	usualRate = 0.9
	// replays is the number of runs that measure how often the smallest plan shows the anomaly.
	replays = 10
	// searchShare is the share of the budget that the search may use. The rest
	// of the budget is for the replays.
	searchShare = 0.8
	// maxFailures is how many runs in a row may fail to start, or end without a verdict.
	maxFailures = 3
)

// Run looks for the smallest plan that shows the same anomaly as the first run. After an
// interruption or at the end of the budget, the result is the smallest plan so far.
func Run(ctx context.Context, catalog harness.Catalog, first reports.Run, o Options) (r Result, err error) {
	began := time.Now()
	p, s, err := newSearch(ctx, catalog, first, o, searchShare)
	if err != nil {
		return Result{}, err
	}
	defer func() { err = errors.Join(err, p.close()) }()
	begin, want := s.best, p.want
	if p.exact || !s.tryLikelyCause() { // a correct guess makes the repetition of the long first run unnecessary
		if err := p.reproduceAnomaly(s); err != nil {
			return Result{}, err
		}
	}
	s.run()
	r = Result{Anomaly: want, Before: sizeOf(begin), After: sizeOf(s.best), Exact: p.exact, faults: s.best.Faults, allNeeded: s.allNeeded}
	r.Matters, r.Rest = r.explainFaults(begin, s.best)
	r.parts = s.describeParts(begin)
	p.stopAfter(o.Budget - time.Since(began))
	r.Replays = p.measureRate(s.best.Plan)
	r.Runs = p.runs
	s.best.Title = r.Title()
	r.Run, err = p.finish(s.best.Plan)
	r.Took = time.Since(began)
	return r, errors.Join(withBadData(err), p.err)
}

// newSearch prepares a search. The search begins with the plan of a run and the
// faults that were really injected in that run.
func newSearch(ctx context.Context, catalog harness.Catalog, first reports.Run, o Options, share float64) (*planRunner, *search, error) {
	want, found := AnomalyOf(first)
	if !found {
		return nil, nil, errors.New("the run has no violation")
	}
	if o.Each.Reuse == nil {
		o.Each.Reuse = new(harness.Reuse)
	}
	p, err := newPlanRunner(ctx, catalog, want, o)
	if err != nil {
		return nil, nil, err
	}
	p.exact, p.expectedRate = first.Info.Virtual, usualRate
	p.stopAfter(time.Duration(share * float64(o.Budget)))
	begin := candidate{Plan: first.Plan, nodes: first.Info.Nodes}
	begin.faults, begin.TimeLimit = harness.InjectedFaults(first.History, begin.TimeLimit)
	begin.Title, begin.Expect, begin.Require, begin.Stop, begin.Repeat = "", plan.Violation, nil, nil, 0
	if !p.exact {
		begin.aimAtPrimary() // another node may be primary in the next cluster
	}
	s := &search{kinds: catalog.Faults, best: begin, tried: map[string]state{}, tolerance: 2, margin: 2 * time.Second, shortEnough: 15 * time.Second, seeds: 1, otherSeeds: 1, testPlan: p.testPlan, isOver: p.isOver}
	if p.exact {
		s.tolerance, s.margin, s.shortEnough, s.otherSeeds = 1.5, 0, 0, replays
	}
	if resolved, err := catalog.Resolve(first.Plan); err == nil { // otherwise the first run reports the error
		s.thresholds = resolved.Topology.Thresholds
		for _, l := range resolved.Topology.Levels {
			if len(l.Parts) > 0 {
				s.sets = append(s.sets, l.Name)
			}
		}
	}
	p.sets = s.sets
	s.known, _ = want.shownBy(first)
	return p, s, nil
}

// state tells whether a plan or a release shows the anomaly.
type state int

const (
	// noAnswer means that no run was possible, or none had a verdict.
	noAnswer state = iota
	isGood         // the plan or release does not show the anomaly
	isBad          // the plan or release shows the anomaly
)

// reproduceAnomaly repeats the first run until it shows the anomaly again. If
// several runs are necessary, the anomaly is rare, and smaller plans may also
// show it rarely. In the simulator, each repetition has its own seed, because
// some random details of a fault cannot be repeated.
func (p *planRunner) reproduceAnomaly(s *search) error {
	first := s.best
	first.Faults = harness.RepeatFaults(s.kinds, first.faults)
	answers := 0
	for i := 0; i < replays && !p.isOver(); i++ {
		known, found, _ := p.runOnce(first.Plan)
		if found != noAnswer {
			answers++
		}
		if found == isBad {
			s.best, s.known, p.expectedRate = first, known, usualRate/float64(answers)
			if answers > 1 { // plans that showed the anomaly too rarely may now be good enough
				clear(s.tried)
			}
			p.keepLastRun(first.Plan)
			return nil
		}
		if p.exact {
			first.Seed++
		}
	}
	switch {
	case p.err != nil:
		return p.err
	case p.stop.Err() != nil:
		return fmt.Errorf("%s before the same faults showed %s again", p.describeEnd(), p.want.Kind)
	}
	return errors.Join(fmt.Errorf("the same faults did not show %s again, in %s", p.want.Kind, humanize.Count(p.runs, "run")), p.doubt)
}

// planRunner runs plans, and decides whether they show the anomaly.
type planRunner struct {
	Options
	ctx, stop context.Context
	cancel    context.CancelFunc // ends the context stop
	catalog   harness.Catalog
	want      Anomaly
	exact     bool
	sets      []string // as in search
	// expectedRate is the share of runs in which a plan must show the anomaly.
	expectedRate float64

	runs, failures int
	err            error // why the search ended early
	doubt          error // why the last run without the anomaly does not count

	probes     output.Scratch // has the run directories
	last, best string         // the names of the last run with the anomaly, and of the smallest one
}

// newPlanRunner returns an error if the result would replace a file of somebody else.
func newPlanRunner(ctx context.Context, catalog harness.Catalog, want Anomaly, o Options) (*planRunner, error) {
	o.Each.Stop = cmp.Or(o.Each.Stop, ctx)
	if err := output.CheckRun(o.Dir); err != nil {
		return nil, withBadData(err)
	}
	return &planRunner{ctx: ctx, catalog: catalog, want: want, Options: o, probes: output.NewScratch(o.Dir)}, nil
}

// stopAfter ends all runs after the given time.
func (p *planRunner) stopAfter(d time.Duration) {
	if p.cancel != nil {
		p.cancel()
	}
	p.stop, p.cancel = context.WithTimeout(p.Each.Stop, d)
}

// close removes the folders and the cluster that the runs have left.
func (p *planRunner) close() error {
	p.cancel()
	p.probes.Remove(".")
	output.RemoveEmpty(p.Dir)
	return p.Each.Reuse.Close(p.ctx)
}

// isOver returns true if no more runs can be made.
func (p *planRunner) isOver() bool { return p.err != nil || p.stop.Err() != nil }

// describeEnd says why no more runs can be made, although no run failed.
func (p *planRunner) describeEnd() string {
	if errors.Is(p.stop.Err(), context.Canceled) {
		return "interrupted"
	}
	return "the time ran out"
}

// testPlan runs a plan until it is certain whether the plan shows the anomaly. If several runs in a
// row have no verdict, the result is noAnswer.
func (p *planRunner) testPlan(smaller plan.Plan) (last witness, found state) {
	test := stats.SPRT{Low: p.expectedRate / 3, High: p.expectedRate, Sure: Sure}
	for silent := 0; silent < maxFailures && !p.isOver(); {
		at, answer, err := p.runOnce(smaller)
		if err != nil {
			return last, noAnswer
		}
		if answer == noAnswer {
			silent++
			if p.exact {
				break
			}
			continue
		}
		silent = 0
		if at.to > last.to {
			last = at
		}
		test.Add(answer == isBad)
		high, decided := test.Decided()
		if !decided && !p.exact {
			continue
		}
		found = isGood
		if high {
			found = isBad
			p.keepLastRun(smaller)
		}
		break
	}
	if found != noAnswer || !p.isOver() {
		p.reportPlan(smaller, found, test.Share)
	}
	return last, found
}

// describePlan returns a text that says whether a plan shows the anomaly.
func (p *planRunner) describePlan(found state) string {
	switch found {
	case isBad:
		return "shows " + p.want.Kind
	case isGood:
		return "does not show it"
	}
	return fmt.Sprintf("no answer: %v", p.doubt)
}

// keepLastRun keeps the last run as the smallest run so far.
func (p *planRunner) keepLastRun(smaller plan.Plan) {
	p.probes.Remove(p.best)
	p.best, p.last = p.last, ""
	if err := output.Write(plan.Dir(p.Dir).Plan(), output.Plan, smaller.YAML()); err != nil {
		p.err = withBadData(fmt.Errorf("save plan: %w", err))
	}
}

// withBadData marks an error as a problem with a file of the result.
func withBadData(err error) error {
	if err == nil {
		return nil
	}
	return &harness.Error{Cause: harness.BadData, Err: err}
}

// runOnce makes one run. runOnce returns an error if the plan is not possible,
// or if the run did not end normally.
func (p *planRunner) runOnce(smaller plan.Plan) (known witness, found state, err error) {
	defer func() { p.doubt = cmp.Or(err, p.doubt) }()
	s, err := p.catalog.Resolve(smaller)
	if err != nil {
		return known, noAnswer, err
	}
	p.runs++
	o := p.Each
	name := fmt.Sprintf("%s-%d", filepath.Base(p.Dir), p.runs)
	o.Dir, o.Stop = p.probes.Path(name), p.stop
	o.VerdictOnly = len(smaller.Require) == 0
	if !p.exact { // a run in real time takes long, so end it at the anomaly
		o.StopAt, o.OnlyBrokenPromises = p.want.FoundBy, p.want.Claim != ""
	}
	run, err := s.Run(p.ctx, o)
	var e *harness.Error
	if errors.As(err, &e) && e.Cause == harness.BadData { // for example, the disk is full
		p.err = err
		return known, noAnswer, err
	}
	if run.History == nil {
		p.probes.Remove(name)
		p.failures++
		if p.failures >= maxFailures && !(e != nil && e.Cause == harness.BadPlan) {
			p.err = fmt.Errorf("%s in a row were not possible: %w", humanize.Count(p.failures, "run"), err)
		}
		return known, noAnswer, err
	}
	p.failures = 0
	if p.want == (Anomaly{}) {
		p.want, _ = FindingOf(run)
	}
	known, shown := p.want.shownBy(run)
	if err := p.stop.Err(); err != nil && (p.exact || !shown) { // at its normal end, the run might have had another result
		p.probes.Remove(name)
		return known, noAnswer, err
	}
	if !shown {
		p.probes.Remove(name)
		if why := p.whyInconclusive(run); why != "" {
			p.doubt = errors.New(why)
			return known, noAnswer, nil
		}
		return known, isGood, nil
	}
	p.probes.Remove(p.last)
	p.last = name
	return known, isBad, nil
}

func (p *planRunner) reportPlan(smaller plan.Plan, found state, runs stats.Share) {
	what := p.describePlan(found)
	if !p.exact && found != noAnswer {
		what += fmt.Sprintf(" (%d of %s)", runs.N, humanize.Count(runs.All, "run"))
	}
	var sets string
	for _, level := range p.sets {
		if value := smaller.Level[level]; value != "" {
			sets += ", " + level + "=" + value
		}
	}
	p.Say(fmt.Sprintf("%s, %v, %s, %s, %g operations/s%s: %s", humanize.Count(len(smaller.Faults), "fault"), smaller.TimeLimit,
		humanize.Count(smaller.Nodes, "node"), humanize.Count(smaller.Concurrency, "client"), smaller.Rate, sets, what))
}

// measureRate measures how often a plan shows the anomaly. In the simulator, a plan with the same
// seed always has the same result, so measureRate uses other seeds.
func (p *planRunner) measureRate(smallest plan.Plan) stats.Share {
	var s stats.Share
	for i := range replays {
		if p.exact {
			smallest.Seed += uint64(i) + 1
		}
		if p.stop.Err() != nil {
			break
		}
		if _, found, _ := p.runOnce(smallest); found != noAnswer && p.stop.Err() == nil {
			s.Add(found == isBad)
		}
	}
	return s
}

// finish moves the smallest run into the folder of the result, and writes its report.
func (p *planRunner) finish(smallest plan.Plan) (reports.Run, error) {
	err := p.probes.Publish(p.best, p.Dir)
	if err == nil {
		err = output.Write(plan.Dir(p.Dir).Plan(), output.Plan, smallest.YAML())
	}
	if err != nil {
		return reports.Run{}, fmt.Errorf("keep the smallest run: %w", err)
	}
	run, err := p.catalog.Judge(p.ctx, p.Dir, harness.Limits{})
	if err != nil {
		return run, err
	}
	return run, reports.WriteAll(run)
}

// whyInconclusive returns the reason why a run without the anomaly does not
// prove anything. whyInconclusive returns "" if the run does prove something.
func (p *planRunner) whyInconclusive(run reports.Run) string {
	ended := cmp.Or(run.Info.ClaimWithdrawn, run.Info.ClaimWeakened)
	if p.want.Claim != "" && ended != "" && !p.want.isAmong(run.Info.Promises()) {
		return ended
	}
	if why := reports.UnknownPromise(run); p.want.Claim != "" && why != "" {
		return why
	}
	for _, c := range slices.Concat(run.Results.Checks, run.Results.Required) {
		if c.Verdict == checker.Unknown {
			return c.Reason
		}
	}
	return ""
}
