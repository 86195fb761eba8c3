package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/capstan-dev/capstan/reports"
	"github.com/capstan-dev/capstan/reports/overview"
)

// madeRun contains the data of a finished run that stays in memory. madeRun
// does not include the history, which is large.
type madeRun struct {
	overview.Run
	runSummary
}

func describeRun(c cell, run reports.Run, err error, codeOfRun func(reports.Run) int) madeRun {
	code := codeOf(err)
	if run.History == nil {
		run.Plan = c.Plan
	} else {
		code = worseCode(code, codeOfRun(run))
	}
	return madeRun{overview.Describe(c.name, run, err), summarizeRun(c.name, c.Plan, run, err, code)}
}

// writeOverview writes the overview of a matrix into the folder with its runs.
func (a *app) writeOverview(done []madeRun, v overviewFlags) error {
	var runs []overview.Run
	worst := exitValid
	for _, r := range done {
		runs = append(runs, r.Run)
		worst = worseCode(worst, r.code)
	}
	err := a.printOverview(runs, v)
	if worst != exitValid {
		return worstError(err, &exitError{code: worst})
	}
	return err
}

// printOverview writes the overview and prints its table. It writes the files
// first, because printing may end the program: another program may have closed
// the pipe, as in `capstan matrix | head`.
func (a *app) printOverview(runs []overview.Run, v overviewFlags) error {
	o := overview.New(v.dir, runs)
	o.Strict, o.Tables = v.strict, v.tables
	if v.baseline != "" {
		o.CompareWith(v.baseline, v.before)
	}
	files, err := o.Write()
	site := ""
	if err == nil && v.site != "" {
		site, err = o.WriteSite(v.site)
	}
	err = withWriteCode(err)
	if v.json {
		return worstError(err, withCode(exitBug, o.JSON(a.out)))
	}
	if printErr := o.Text(a.out); printErr != nil {
		return worstError(err, withCode(exitBug, printErr))
	}
	fmt.Fprintf(a.out, "\n%s\n", o.Headline())
	if len(o.Cells) == 1 && o.Cells[0].Repeated() != "" {
		fmt.Fprintf(a.out, "%s\n", o.Cells[0].Repeated())
	}
	if len(files) > 0 {
		fmt.Fprintf(a.out, "Overview  %s\n", files[0])
		fmt.Fprintln(a.out, "          All figures are in matrix.md, matrix.csv, matrix.json and junit.xml beside it.")
	}
	if site != "" {
		fmt.Fprintf(a.out, "Web site  %s\n", site)
	}
	return err
}

// readBaseline reads the earlier runs with which the new runs are compared.
func (a *app) readBaseline(v *overviewFlags) (err error) {
	if v.baseline != "" {
		v.before, err = a.readRuns(v.baseline)
	}
	return err
}

// readRuns reads the runs for an overview from a matrix.json, or from a folder
// of runs.
func (a *app) readRuns(path string) ([]overview.Run, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, withCode(exitData, fmt.Errorf("read runs: %w", err))
	}
	folder := path
	if !info.IsDir() {
		folder = filepath.Dir(path)
	} else {
		path = filepath.Join(path, "matrix.json")
	}
	runs, err := overview.ReadJSON(path)
	// The first release wrote a list that lacks most figures.
	list := new(json.UnmarshalTypeError)
	early := errors.As(err, &list) && list.Value == "array"
	if err == nil || !info.IsDir() && !early {
		return runs, withCode(exitData, err)
	}
	if !early && !errors.Is(err, fs.ErrNotExist) {
		fmt.Fprintf(a.err, "warning: %v; reading the runs instead\n", err)
	}
	runs = nil
	dirs, err := findRuns([]string{folder})
	if early && len(dirs) == 0 {
		return nil, withCode(exitData, fmt.Errorf("%s is from the first release and has too few figures; copy its runs beside it, and capstan will read them", path))
	}
	for _, dir := range dirs {
		run, err := a.load(dir)
		if err != nil {
			fmt.Fprintf(a.err, "warning: %v\n", err)
		}
		runs = append(runs, overview.Describe(filepath.Base(dir), run, err))
	}
	return runs, withCode(exitData, err)
}
