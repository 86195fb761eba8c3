package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/reports"
	"github.com/capstan-dev/capstan/workloads"
)

const (
	closeTimeout = 2 * time.Minute
)

func (a *app) runCommand() *cobra.Command {
	var f planFlags
	var dir string
	var keep, asJSON, verbose bool
	var repeat int
	var first bool
	var fail failOn
	cmd := &cobra.Command{
		Use:   "run [TARGET[/TOPOLOGY] | FILE]",
		Short: "Run a workload with faults, and judge the result",
		Long: `Starts the target's cluster, runs the workload and injects the faults. Then capstan
heals the faults, reads the data once more, checks the history and writes the
report.

Without arguments, capstan runs the built-in simulator with asynchronous
replication, which loses data. FILE is a plan file, or a file that describes your own
system.`,
		Example: `  capstan run
  capstan run sim/raft --seed 7
  capstan run postgres/async --level read=replica --fault partition:primary
  capstan run sim/async --fault kill --repeat 20`,
		Args: maxArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := checkRepeat(cmd, repeat); err != nil {
				return err
			}
			s, err := f.resolveSingle(cmd, args)
			if err != nil {
				return err
			}
			s.Plan.Repeat = cmp.Or(repeat, s.Plan.Repeat)
			o := harness.Options{Dir: dir, KeepCluster: keep, StopAtFirst: first, OnlyBrokenPromises: fail.waitsForPromise(s.Plan)}
			switch p := s.Plan; {
			case p.Repeat > 1 && keep:
				return usage("--keep is for a single run, and there are to be %d", p.Repeat)
			case p.Repeat > 1:
				cells, err := resolveCells("", p)
				if err != nil {
					return err
				}
				b := batchFlags{exitCode: fail.exitCode, stopAtFirst: first, onlyBrokenPromises: o.OnlyBrokenPromises}
				return a.runMatrix(cells, overviewFlags{dir: dir, json: asJSON, strict: fail == anyViolation}, b)
			}
			if keep && s.Topology.External {
				return usage("--keep is for clusters that capstan starts, and %s runs already", s.Plan.Target)
			}
			if keep && (s.Topology.Pods || s.Plan.On == plan.OnKubernetes) {
				return usage("--keep is for Docker; on Kubernetes, everything of a run ends with capstan")
			}
			if keep && inSim(cell{Experiment: s}) {
				return usage("--keep is for clusters in containers, and %s only exists during the run", s.Plan.Target)
			}
			a.warnOfIdleFields(s)
			return a.run(s, o, printer{asJSON, verbose, fail})
		},
	}
	f.register(cmd)
	fail.register(cmd, anyViolation)
	cmd.Flags().StringVarP(&dir, "output", "o", "", "`DIR` for the run (default: runs/TIME-TARGET-WORKLOAD)")
	cmd.Flags().BoolVar(&keep, "keep", false, "leave the cluster running after the run (remove it with 'capstan clean')")
	cmd.Flags().BoolVar(&asJSON, "json", false, "print results.json instead of text")
	cmd.Flags().IntVar(&repeat, "repeat", 0, repeatDoc)
	cmd.Flags().BoolVar(&first, "stop-at-first", false, "end the run at the first violation that --fail-on counts (workloads register, append, wr, write-skew and lock; others run to their end)")
	cmd.Flags().BoolVarP(&verbose, "verbose", "v", false, "print all checks and figures, not only the most important ones")
	return cmd
}

// warnOfIdleFields names the fields of a plan that its workload ignores.
func (a *app) warnOfIdleFields(s harness.Experiment) {
	if s.Plan.ClientPause > 0 && s.Plan.Workload != "lock" {
		fmt.Fprintf(a.err, "warning: the client pause has no effect on workload %s, only on lock\n", s.Plan.Workload)
	}
	if _, can := s.Workload.(workloads.Crossable); s.Plan.Transactions == plan.Crossed && !can {
		fmt.Fprintf(a.err, "warning: workload %s has no crossed transactions, only append and wr\n", s.Plan.Workload)
	}
}

// resolveSingle resolves a plan for one run. resolveSingle returns an error if
// the plan describes a matrix.
func (f *planFlags) resolveSingle(cmd *cobra.Command, args []string) (harness.Experiment, error) {
	s, err := f.resolvedPlan(cmd, args)
	if err != nil {
		return s, err
	}
	return s, refuseMatrix(s.Plan)
}

func refuseMatrix(p plan.Plan) error {
	switch {
	case len(p.Vary) > 0:
		return usage("the plan varies %s: it is for `capstan matrix`", p.Vary[0].Field)
	case len(p.Include) > 0:
		return usage("the plan has several runs: it is for `capstan matrix`")
	}
	return nil
}

// run performs an experiment, prints the result, and returns an error with the
// exit code of the verdict.
func (a *app) run(s harness.Experiment, o harness.Options, p printer) error {
	run, trouble := a.performRun(s, o)
	err := trouble
	if run.History != nil {
		err = worstError(a.printResult(run, p), trouble)
	}
	told := summarizeRun(s.Plan.Target+" "+s.Plan.Workload, s.Plan, run, trouble, codeOf(err))
	return worstError(err, withCode(exitEnvironment, a.publishStep([]runSummary{told}, "")))
}

// performRun runs an experiment and shows its progress on stderr.
func (a *app) performRun(s harness.Experiment, o harness.Options) (reports.Run, error) {
	a.holding.Store(true)
	a.hide(s.Plan.Endpoint)
	a.warnIfUntried(s)
	if o.Progress == nil {
		p := a.err.followRun("")
		defer p.close()
		o.Progress = p
		if !o.StopAtFirst && competesWithServers(s) { // a judge that can stop the run needs its own processor
			one := &oneProcessor{Progress: p}
			defer one.widen()
			o.Progress = one
		}
	}
	o.Stop, o.Version, o.Guard = a.stop, version(), guardRunData
	run, err := s.Run(a.ctx, o)
	return run, withRunCode(err)
}

// withRunCode adds the exit code to an error of a run.
func withRunCode(err error) error {
	var e *harness.Error
	if !errors.As(err, &e) {
		return err
	}
	return withCode(map[harness.Cause]int{
		harness.BadPlan: exitUsage, harness.BadData: fileCode(err), harness.Environment: exitEnvironment, harness.Interrupted: exitInterrupted,
	}[e.Cause], withHint(err))
}

// printer prints a result in the form that the flags choose.
type printer struct {
	json, verbose bool
	failOn        failOn
}

func (p printer) print(w io.Writer, run reports.Run) error {
	switch {
	case p.json:
		b, err := run.Results.JSON()
		if err == nil {
			_, err = w.Write(b)
		}
		return err
	case p.verbose:
		return reports.Text(w, run)
	}
	return reports.Summary(w, run)
}

// printResult prints the result, and returns an error with the exit code of the
// verdict.
func (a *app) printResult(run reports.Run, p printer) error {
	if err := p.print(a.out, run); err != nil {
		return withCode(exitBug, err)
	}
	if code := p.failOn.exitCode(run); code != exitValid {
		return &exitError{code: code}
	}
	return nil
}

// requiredCode returns the exit code for the requirements of the plan.
func requiredCode(r reports.Results) int {
	judged := r.Requirements()
	if len(judged) == 0 {
		return exitValid
	}
	return map[checker.Verdict]int{checker.Valid: exitValid, checker.Invalid: exitMissed, checker.Unknown: exitUnknown}[checker.Worst(judged)]
}

// resultCode returns the exit code for the verdict.
func resultCode(run reports.Run) int {
	switch {
	case run.Results.Shortfall() == checker.Interrupted:
		return exitInterrupted
	case run.Results.Verdict == checker.Unknown:
		return exitUnknown
	case reports.Expected(run) == reports.AsExpected:
		return exitValid
	case reports.Expected(run) == reports.NotAsExpected:
		return exitInvalid
	}
	return verdictCode(run.Results.Verdict)
}
