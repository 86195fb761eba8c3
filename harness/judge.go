package harness

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/availability"
	"github.com/capstan-dev/capstan/checker/consistency"
	"github.com/capstan-dev/capstan/checker/faults"
	"github.com/capstan-dev/capstan/checker/lostwrites"
	"github.com/capstan-dev/capstan/checker/recovery"
	"github.com/capstan-dev/capstan/checker/staleness"
	"github.com/capstan-dev/capstan/checker/strength"
	"github.com/capstan-dev/capstan/harness/internal/health"
	"github.com/capstan-dev/capstan/harness/internal/record"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/reports"
)

// Limits limit the time and the memory of each check. If a limit is 0, the
// limit of the plan is used.
type Limits struct {
	Timeout time.Duration
	Memory  int64
	// VerdictOnly leaves out the figures that the verdict does not need.
	VerdictOnly bool
	// Step, if set, is called when a check begins.
	Step func(text string)
}

// Judge judges the history in a run directory. Judge runs the checks of the
// workload, and checks that the faults were in force and that there were enough
// operations.
func (c Catalog) Judge(ctx context.Context, dir string, o Limits) (reports.Run, error) {
	if o.Step == nil {
		o.Step = func(string) {}
	}
	o.Step("reading the history")
	r := reports.Run{Dir: plan.Dir(dir)}
	r.Results = reports.Results{Version: reports.ResultsVersion, Verdict: checker.Unknown, Checks: []checker.Result{}}
	var err error
	r.Plan, err = r.Dir.ReadPlan()
	if err != nil {
		r.Results.Reason = err.Error()
		return r, err
	}
	if o.Timeout > 0 {
		r.Plan.CheckTimeout = o.Timeout
	}
	if o.Memory > 0 {
		r.Plan.CheckMemory = o.Memory
	}
	var notes []string
	ended := checker.Result{Name: "run"}
	r.Info, err = r.Dir.ReadInfo()
	if err != nil {
		r.Info.ClaimUnknown = "the run ended before capstan recorded the promise"
		ended.Shortfall = checker.Interrupted
		notes = append(notes, whyNoEnd(r.Dir, err))
	}
	if err == nil && r.Info.Format == 0 && r.Info.Recorded == nil {
		c.renewPromise(r.Dir, r.Plan, &r.Info)
	}
	if r.Info.Interrupted {
		ended.Shortfall = checker.Interrupted
		notes = append(notes, fmt.Sprintf("interrupted %s: there may be violations that nobody saw", r.Info.InterruptedAfter(r.Plan.TimeLimit)))
	}
	if r.Info.Limit != "" {
		ended.Shortfall = checker.EndedEarly
		notes = append(notes, fmt.Sprintf("the plan ended the run after %v of %v: %s; there may be violations that nobody saw", r.Info.Load.Round(100*time.Millisecond), r.Plan.TimeLimit, r.Info.Limit))
	}
	if r.Info.Cut {
		ended.Shortfall = cmp.Or(ended.Shortfall, checker.EndedEarly)
	}
	notes = append(notes, r.Info.Problems...)
	h, judged, readErr := reports.ReadHistory(r.Dir)
	if h == nil || len(h.Events) == 0 && readErr != nil {
		r.Results.Reason = readErr.Error()
		return r, readErr
	}
	if readErr != nil {
		notes = append(notes, readErr.Error())
	}
	h.Cut = h.Cut || r.Info.Cut || err != nil // the run ended too early to write its info: later events may be missing
	r.History = h
	if err != nil {
		r.Info.DescribeUnfinished(r.Dir, h)
	}
	if early := reports.CheckEnd(r, judged); early != nil {
		h.Cut = true
		notes = append(notes, early.Error())
	}
	checks, err := c.checksFor(r.Plan, r.Info.Promises())
	if err != nil {
		return r, err
	}
	checks = append(checks,
		faults.New(faults.Options{Expect: len(r.Plan.Faults) > 0}),
		strength.New(strength.Options{MinOK: record.MinOK, FinalReads: len(r.Plan.Faults) > 0}))
	if len(notes) > 0 {
		ended.Verdict, ended.Reason = checker.Unknown, strings.Join(notes, "; ")
	}
	sick := health.Check(health.Run{Dir: r.Dir, Plan: r.Plan, Info: r.Info, History: h, Kinds: c.Faults})
	r.Results = runChecks(ctx, r, checks, sick, ended, o)
	r.Results.Leaders = r.Info.Leaders
	r.Results.Judged = judged
	r.Results.Settings = r.Info.Settings
	r.Results.Machine = reports.MeasureMachine(r.Info)
	r.Results.Required = reports.Require(r.Plan.Require, r.Results)
	r.Results.Promise, r.Results.Broken = reports.JudgePromise(r), reports.BrokenPromises(r)
	return r, nil
}

// whyNoEnd explains why a run has no valid run.json. `err` is the error of
// reading this file.
func whyNoEnd(d plan.Dir, err error) string {
	if !errors.Is(err, fs.ErrNotExist) {
		return "the run did not end by itself: " + err.Error()
	}
	text := "the run did not end by itself: there is no run.json, so capstan was killed, or is still running"
	log, _ := os.ReadFile(d.Log()) // it only adds to the explanation
	for line := range bytes.Lines(log) {
		if _, cause, failed := bytes.Cut(line, []byte("level=ERROR ")); failed {
			text = "the run did not end by itself; its log says: " + string(bytes.TrimSpace(cause))
		}
	}
	return text
}

// runChecks runs each check within the plan's time limit, and then makes the
// measurements. `ended` says whether the run ended normally. The results
// contain `ended` only if its verdict is not valid.
func runChecks(
	ctx context.Context, r reports.Run, checks []checker.Checker, sick []checker.Result, ended checker.Result, o Limits,
) reports.Results {
	p, h, stopped := r.Plan, r.History, r.Info.Stopped
	began := time.Now()
	var results []checker.Result
	for i, c := range checks {
		o.Step(fmt.Sprintf("%s, %d of %d, at most %v", c.Name(), i+1, len(checks), p.CheckTimeout))
		limited, cancel := context.WithTimeout(ctx, p.CheckTimeout)
		results = append(results, checker.Run(limited, c, h))
		cancel()
	}
	if stopped != "" && checker.Worst(results) != checker.Invalid {
		ended.Verdict, ended.Reason = checker.Unknown, fmt.Sprintf("the run ended early, at %s, which the whole history does not confirm", stopped)
	}
	if ended.Verdict != checker.Valid { // this result may explain the results of the checks
		ended.Anomalies = []checker.Anomaly{}
		results = slices.Insert(results, 0, ended)
	}
	if checker.Worst(sick) >= checker.Worst(results) { // the state of the system may explain them, too
		results = append(sick, results...)
	} else {
		results = append(results, sick...)
	}
	addStatements(results, h)
	res := reports.Summarize(results, h)
	if o.VerdictOnly { // this figure shows whether a system that promises to keep writes has lost any
		if r, ok, err := lostwrites.Measure(ctx, h, lostwrites.Options{Level: level(p)}); ok && err == nil {
			res.Durability = &r
		}
		return res
	}
	o.Step("availability, latency and what was lost")
	measure(ctx, &res, h, staleness.Options{Level: level(p)}, availability.Options{Load: cmp.Or(r.Info.Load, p.TimeLimit), Quiet: p.Quiesce})
	limited, cancel := context.WithTimeout(ctx, p.CheckTimeout)
	defer cancel()
	Classify(limited, &res, h, consistency.Options{Memory: p.CheckMemory})
	res.Checked = time.Since(began)
	return res
}

// Measure adds all measurements that the history allows: availability, staleness,
// convergence, durability and recovery.
func Measure(ctx context.Context, res *reports.Results, h *history.History, o staleness.Options) {
	measure(ctx, res, h, o, availability.Options{})
}

// measure is like Measure. `load` says which calls belong to the workload.
func measure(ctx context.Context, res *reports.Results, h *history.History, o staleness.Options, load availability.Options) {
	load.Level = o.Level
	if r, err := availability.MeasureAt(ctx, h, load); err == nil {
		res.Availability = &r
	}
	if r, ok, err := staleness.Measure(ctx, h, o); ok && err == nil {
		res.Staleness = &r
	}
	if r, ok, err := recovery.MeasureConvergence(ctx, h); ok && err == nil {
		res.Convergence = &r
	}
	lasting := lostwrites.Options{Init: o.Init, IgnoreNilReads: o.IgnoreNilReads, Level: o.Level}
	if r, ok, err := lostwrites.Measure(ctx, h, lasting); ok && err == nil {
		res.Durability = &r
	}
	if r, ok, err := recovery.Measure(ctx, h, recovery.Options{Level: o.Level}); ok && err == nil {
		res.Recovery = &r
		if res.Availability != nil {
			res.Availability.Recovery = firstAnswers(r)
		}
	}
}

// firstAnswers returns when each node answered again after each fault.
func firstAnswers(r recovery.Report) []availability.Recovery {
	all := []availability.Recovery{}
	for _, f := range r.Faults {
		nodes := map[string]time.Duration{}
		for _, row := range f.Rows {
			if row.By != recovery.ByNode {
				continue
			}
			nodes[row.Name] = -1
			if row.First.After != nil {
				nodes[row.Name] = *row.First.After
			}
		}
		all = append(all, availability.Recovery{Fault: f.Fault, Name: f.Name, Nodes: nodes})
	}
	return all
}

// Classify adds the consistency models below linearizability that the history
// violates. Classify adds models only for registers, and only if a check found
// a violation.
func Classify(ctx context.Context, res *reports.Results, h *history.History, o consistency.Options) {
	if !staleness.Registers(h) {
		return
	}
	fell := false
	var r consistency.Report
	for _, c := range res.Checks {
		if c.Name == "linearizable" {
			o.Linearizable = c.Verdict.String()
		} else if slices.Contains(consistency.Models(), c.Name) {
			fell = true
			_ = json.Unmarshal(c.Data, &r) // without a report, the history is classified below
		}
	}
	if !fell && (o.Linearizable == "" || o.Linearizable == checker.Valid.String()) {
		return
	}
	if r.Operations == 0 || o.Linearizable != "" {
		var err error
		r, err = consistency.Classify(ctx, h, o)
		if err != nil {
			return
		}
	}
	// Linearizability was not checked, but it implies the refuted model. So
	// linearizability is refuted, too.
	if o.Linearizable == "" && len(r.Refuted) > 0 && consistency.Implies(consistency.Linearizable, r.Refuted[0].Model) {
		r.AlsoRefuted = append(r.AlsoRefuted, consistency.Linearizable)
	}
	res.Models = &r
}

// level returns the consistency level of the run in the target's own words.
func level(p plan.Plan) string {
	var parts []string
	for _, k := range slices.Sorted(maps.Keys(p.Level)) {
		parts = append(parts, k+"="+p.Level[k])
	}
	return strings.Join(parts, ",")
}
