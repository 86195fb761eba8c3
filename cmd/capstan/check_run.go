package main

import (
	"errors"
	"slices"

	"github.com/spf13/pflag"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/consistency"
	"github.com/capstan-dev/capstan/cmd/internal/etcdreport"
	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/harness/catalog"
	"github.com/capstan-dev/capstan/harness/recorded"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/reports"
	"github.com/capstan-dev/capstan/workloads"
)

// checkFolderFlags returns an error if a path is a folder that brings its own checks, and a
// flag is set that these would ignore.
func checkFolderFlags(flags *pflag.FlagSet, paths []string) (err error) {
	hasModel := flags.Lookup("model").Value.String() != ""
	flags.VisitAll(func(f *pflag.Flag) {
		if !f.Changed || slices.Contains([]string{"json", "timeout", "memory"}, f.Name) {
			return
		}
		forRun := hasModel || slices.Contains([]string{"model", "consistency", "certificate", "report"}, f.Name)
		forEtcd := f.Name == "consistency" && f.Value.String() == "linearizable"
		for _, path := range paths {
			if _, isRun := runDirOf(path); isRun && !forRun {
				err = usage("--%s needs --model, because %s is a run, whose workload chooses the checks", f.Name, humanize.Name(path))
			} else if !isRun && etcdreport.Is(path) && !forEtcd {
				err = usage("--%s does not go with %s, a report of etcd's robustness tests; --timeout, --memory and --json do",
					f.Name, humanize.Name(path))
			}
		}
	})
	return err
}

// checkRun judges a run directory for which no model is given.
func (a *app) checkRun(dir string, o recorded.Options, step func(string)) (reports.Results, error) {
	all, limits := catalog.All(), harness.Limits{Timeout: o.Timeout, Memory: o.Memory, Step: step}
	o.AsWritten = true // capstan wrote it
	if o.Consistency == "" {
		run, err := all.Judge(a.stop, dir, limits)
		if err != nil || o.Certificates == nil {
			return run.Results, err
		}
		if !slices.ContainsFunc(run.Results.Checks, func(c checker.Result) bool { return c.Name == consistency.Linearizable }) {
			err = usage("%s: --certificate needs --model, because the workload %s has no check of linearizability", dir, run.Plan.Workload)
			return recorded.Unread(dir, err), err
		}
		_, _, err = a.checkHistory(dir, o, "", step)
		return run.Results, err
	}
	res, _, err := a.checkHistory(dir, o, "", step)
	if len(res.Checks) == 0 {
		return res, err
	}
	run, runErr := withoutChecks(all).Judge(a.stop, dir, limits)
	if runErr != nil {
		return res, errors.Join(err, runErr)
	}
	// What the run says about itself still counts: it may be interrupted, or too weak.
	summary := reports.Summarize(slices.Concat(res.Checks, run.Results.Checks), nil)
	res.Verdict, res.Reason, res.Checks, res.Required = summary.Verdict, summary.Reason, summary.Checks, run.Results.Required
	return res, err
}

// withoutChecks returns a catalog whose workloads have no checks of their own.
func withoutChecks(c harness.Catalog) harness.Catalog {
	checked := c.Workloads
	c.Workloads = func(p plan.Plan, claim string) (all []workloads.Workload) {
		for _, w := range checked(p, claim) {
			all = append(all, unchecked{w})
		}
		return all
	}
	return c
}

type unchecked struct{ workloads.Workload }

func (unchecked) Checks() ([]checker.Checker, error) { return nil, nil }
