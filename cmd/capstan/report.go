package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/harness/catalog"
	"github.com/capstan-dev/capstan/harness/hunt"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/internal/output"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/reports"
	"github.com/capstan-dev/capstan/reports/overview"
)

func (a *app) reportCommand() *cobra.Command {
	var p printer
	var v overviewFlags
	cmd := &cobra.Command{
		Use:   "report DIR...",
		Short: "Write the reports of finished runs again, and an overview of them",
		Long: `Writes the report of a finished run again. For several runs, or for a folder that contains
runs, capstan also writes an overview: one page with a cell for each system, level and fault.
Runs that differ only in their seeds share a cell. For the folders of hunts, the page has
each finding once, and all that was tried.`,
		Example: `  capstan report runs/20261122T140311.000-sim-async-register
  capstan report runs
  capstan report runs/today --baseline runs/yesterday`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return usage("report needs at least one run directory")
			}
			hunts := findHunts(args)
			runs, err := findRuns(args)
			if err != nil && hunts == nil { // a hunt without findings has no runs
				return withCode(exitData, err)
			}
			for _, run := range runs {
				if err := output.CheckReports(run); err != nil {
					return withCode(fileCode(err), err)
				}
			}
			if len(runs) == 1 && runs[0] == args[0] && v.dir+v.baseline+v.site == "" {
				run, err := a.renderRun(runs[0])
				if run.History == nil {
					return withCode(exitData, err)
				}
				return worstError(withCode(exitBug, p.print(a.out, run)), withCode(fileCode(err), err))
			}
			if v.dir == "" {
				v.dir = args[0]
				if len(args) > 1 {
					v.dir = filepath.Join("runs", time.Now().UTC().Format("20060102T150405.000")+"-overview")
				}
			}
			if err := v.checkOutputs(runs); err != nil {
				return err
			}
			if err := a.readBaseline(&v); err != nil {
				return err
			}
			if hunts != nil {
				return a.reportHunts(hunts, runs, v)
			}
			return a.reportAll(runs, v)
		},
	}
	cmd.Flags().BoolVarP(&p.verbose, "verbose", "v", false, "print all checks and figures of a single run, not only the most important ones")
	cmd.Flags().StringVarP(&v.dir, "output", "o", "", "`DIR` for the overview (default: the folder of the runs, or runs/TIME-overview for several folders)")
	v.register(cmd)
	return cmd
}

// overviewFlags contains the flags of commands that write an overview of runs.
type overviewFlags struct {
	dir, baseline, site string
	json                bool           // print matrix.json instead of the table
	strict              bool           // any violation is a failure, as in a single run
	before              []overview.Run // the runs of the baseline
	tables              []overview.Table
}

func (v *overviewFlags) register(cmd *cobra.Command) {
	cmd.Flags().StringVar(&v.baseline, "baseline", "", "compare with the earlier runs in `DIR`, or with an earlier matrix.json")
	cmd.Flags().StringVar(&v.site, "site", "", "also write the overview and all reports to `DIR`, as files for a web site")
}

// findRuns lists the runs in folders. If the folders overlap, each run is in the
// list only once.
func findRuns(dirs []string) ([]string, error) {
	var all []string
	seen := map[string]bool{}
	for _, dir := range dirs {
		runs, err := overview.FindRuns(dir)
		if err == nil && len(runs) == 0 {
			err = fmt.Errorf("%s has no runs: want a folder that capstan run or capstan matrix wrote", dir)
		}
		if err != nil {
			return nil, err
		}
		for _, run := range runs {
			path, err := filepath.EvalSymlinks(run)
			if err == nil {
				path, err = filepath.Abs(path)
			}
			if err != nil {
				return nil, fmt.Errorf("find runs: %w", err)
			}
			if !seen[path] {
				all = append(all, run)
			}
			seen[path] = true
		}
	}
	return all, nil
}

// findHunts returns the hunts in folders, or nil if there are runs outside of hunts.
func findHunts(dirs []string) (all []string) {
	for _, dir := range dirs {
		hunts := hunt.Folders(dir)
		runs, _ := overview.FindRuns(dir) // findRuns reports the error
		isOutside := func(run string) bool {
			return !slices.ContainsFunc(hunts, func(h string) bool { return filepath.Clean(h) == filepath.Dir(run) })
		}
		if len(hunts) == 0 || slices.ContainsFunc(runs, isOutside) {
			return nil
		}
		for _, h := range hunts {
			all = append(all, filepath.Clean(h))
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(all)))
}

// reportHunts writes the reports of the findings again, and one page for all hunts.
func (a *app) reportHunts(hunts, findings []string, v overviewFlags) error {
	for _, dir := range findings {
		if _, err := a.renderRun(dir); err != nil {
			fmt.Fprintf(a.err, "warning: %v\n", err)
		}
	}
	runs, tables, err := hunt.Join(hunts)
	if err != nil {
		return withRunCode(err)
	}
	v.tables = tables
	return a.printOverview(runs, v)
}

// renderRun renders a run directory. If the directory has no results that can
// be read, renderRun first checks the run.
func (a *app) renderRun(dir string) (reports.Run, error) {
	run, err := a.load(dir)
	if err == nil {
		err = reports.WriteAll(run)
	}
	if err != nil {
		return run, fmt.Errorf("report %s: %w", dir, err)
	}
	return run, nil
}

func (a *app) load(dir string) (reports.Run, error) {
	run, err := reports.Load(dir)
	if err == nil {
		return run, nil
	}
	if errors.Is(err, reports.ErrEndsEarly) { // the stored results judge more of the history, so keep them
		return run, fmt.Errorf("%w; the stored results stay as they are", err)
	}
	if _, statErr := os.Stat(plan.Dir(dir).Plan()); errors.Is(statErr, fs.ErrNotExist) {
		return reports.Run{}, fmt.Errorf("%s is no run: there is no %s", dir, plan.Dir(dir).Plan())
	}
	if _, statErr := os.Stat(plan.Dir(dir).Info()); errors.Is(statErr, fs.ErrNotExist) {
		if _, statErr := os.Stat(plan.Dir(dir).History()); errors.Is(statErr, fs.ErrNotExist) {
			return reports.Run{Dir: run.Dir, Plan: run.Plan}, fmt.Errorf("the run did not start, or is still starting; see %s", plan.Dir(dir).Log())
		}
	}
	if _, statErr := os.Stat(plan.Dir(dir).Results()); statErr == nil {
		fmt.Fprintf(a.err, "warning: %v; checking again\n", err)
	}
	p := a.err.followRun("checking " + dir + ": ")
	defer p.close()
	return catalog.All().Judge(a.stop, dir, harness.Limits{Step: p.Step})
}

// reportAll writes the reports of many runs, and an overview of them.
func (a *app) reportAll(dirs []string, v overviewFlags) error {
	var runs []overview.Run
	written := 0
	for i, dir := range dirs {
		if a.stop.Err() != nil {
			return withCode(exitInterrupted, fmt.Errorf("interrupted: %d of %d reports were written", i, len(dirs)))
		}
		run, err := a.renderRun(dir)
		if err != nil {
			fmt.Fprintf(a.err, "warning: %v\n", err)
		} else {
			written++
		}
		runs = append(runs, overview.Describe(filepath.Base(dir), run, err))
	}
	fmt.Fprintf(a.err, "wrote report.html, results.json and junit.xml of %d of %s\n", written, humanize.Count(len(dirs), "run"))
	return a.printOverview(runs, v)
}
