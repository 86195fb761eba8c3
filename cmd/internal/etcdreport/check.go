// Package etcdreport judges the report folders of etcd's robustness tests. It
// reads the requests and watch events of the clients, and not the servers' data.
// It first compares pairs of answers by their revisions. If these agree, it
// searches for a linearization.
package etcdreport

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/linearize"
	"github.com/capstan-dev/capstan/reports"
)

// Check judges a folder. The limits do not count reading it. An error means that
// the folder is broken, and names the file and the line. Nothing is judged then,
// because a missing write would make right answers look wrong.
func Check(ctx context.Context, dir string, timeout time.Duration, memory int64) (reports.Results, error) {
	r, err := readReport(ctx, dir)
	if err != nil {
		res := reports.Summarize(nil, nil)
		res.File, res.Reason = dir, err.Error()
		if ctx.Err() != nil {
			return res, nil
		}
		return res, err
	}
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	res := reports.Summarize([]checker.Result{checker.Run(ctx, judge{r, memory}, nil)}, nil)
	res.File, res.Model, res.Checked = dir, "etcd", time.Since(began)
	for _, o := range r.ops {
		res.Operations.Total++
		if o.answered() {
			res.Operations.OK++
		} else {
			res.Operations.Info++
		}
	}
	return res, nil
}

// judge is a checker that brings its own history.
type judge struct {
	report *report
	memory int64
}

func (judge) Name() string { return "linearizable" }

func (j judge) Check(ctx context.Context, _ *history.History) (checker.Result, error) {
	ops := slices.DeleteFunc(slices.Clone(j.report.ops), func(o *operation) bool { return !o.matters() })
	if !slices.ContainsFunc(ops, (*operation).answered) {
		return checker.Result{}, errors.New("no request got an answer")
	}
	k := keysOf(ops)
	f, c := comparePairs(j.report, ops, k)
	if c == nil && !f.empty {
		return checker.Result{}, errors.New("no answer shows revision 1, so it is not known what etcd held at the beginning")
	}
	if c == nil {
		var err error
		c, err = f.findOrder(ctx, k, j.memory)
		if errors.Is(err, linearize.ErrMemory) {
			return checker.Result{}, errors.New("no two answers contradict each other, but the search ran out of memory; --memory gives it more")
		} else if err != nil && ctx.Err() != nil {
			return checker.Result{}, fmt.Errorf("no two answers contradict each other, but the search did not end: %w", ctx.Err())
		} else if err != nil {
			return checker.Result{}, err
		}
	}
	if c != nil && c.orphan && j.report.gap != "" {
		return checker.Result{}, fmt.Errorf("the folder %s seems to be missing: %s", j.report.gap, c.reason())
	}
	if c != nil {
		return checker.Result{Verdict: checker.Invalid, Reason: c.reason(), Anomalies: []checker.Anomaly{c.anomaly()}}, nil
	}
	return checker.Result{
		Verdict: checker.Valid,
		Reason:  fmt.Sprintf("no violation found in %s and %s", humanize.Count(len(ops), "request"), humanize.Count(len(j.report.events), "watch event")),
		Notes: []string{
			"Reads without an answer and defragmentations were left out.",
			"Watch events and reads at earlier revisions were compared with the other answers. The order and completeness of watches were not checked.",
		},
	}, nil
}

// anomaly numbers the operations of the folder in the order of their calls.
func (c *conflict) anomaly() checker.Anomaly {
	a := checker.Anomaly{Kind: c.kind, Text: c.witness(), Events: []int{}}
	for _, s := range c.sources {
		if s.op != nil {
			a.Events = append(a.Events, s.op.index)
		}
	}
	slices.Sort(a.Events)
	return a
}
