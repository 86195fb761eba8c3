package web

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/staleness"
	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/harness/catalog"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/reports"
	"github.com/capstan-dev/capstan/reports/overview"
)

// state is the progress of a run.
type state string

const (
	going    state = state(checker.Running)
	finished state = "finished"
	dead     state = "did not finish"
)

// entry is a run in the list. Its name is the path of its directory in the
// served folder, with slashes.
type entry struct {
	Name    string
	State   state
	Changed time.Time
	overview.Run
}

// maxSilence is how long a run may write nothing before it counts as dead.
// Checks and the start of a cluster may take longer, but they write messages to
// the log.
const maxSilence = 5 * time.Minute

// listRuns returns all runs in the order of overview.FindRuns. It reads each
// finished run only once.
func (s *Server) listRuns() ([]entry, error) {
	dirs, err := overview.FindRuns(s.dir)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	var all []entry
	for _, dir := range dirs {
		name, err := filepath.Rel(s.dir, dir)
		if err != nil {
			return nil, fmt.Errorf("list runs: %w", err)
		}
		name = filepath.ToSlash(name)
		state, changed := stateOf(plan.Dir(dir))
		if e, known := s.known[name]; known && state == finished && e.State == state && e.Changed.Equal(changed) {
			all = append(all, e)
			continue
		}
		e := entry{Name: name, State: state, Changed: changed, Run: describeRun(name, plan.Dir(dir), state)}
		s.known[name] = e
		all = append(all, e)
	}
	return all, nil
}

// stateOf returns the state of a run, and the time at which it last wrote
// something.
func stateOf(d plan.Dir) (state, time.Time) {
	if info, err := os.Stat(d.Results()); err == nil {
		return finished, info.ModTime()
	}
	var last time.Time
	for _, path := range []string{d.Plan(), d.History(), d.Log()} {
		if info, err := os.Stat(path); err == nil && info.ModTime().After(last) {
			last = info.ModTime()
		}
	}
	if time.Since(last) > maxSilence {
		return dead, last
	}
	return going, last
}

// describeRun returns what the list shows about a run. It does not read the
// history.
func describeRun(name string, d plan.Dir, now state) overview.Run {
	r, err := readSummary(d, now)
	return overview.Describe(path.Base(name), r, err)
}

// readSummary reads a run without its history. If the run is not finished,
// readSummary returns its state as an error.
func readSummary(d plan.Dir, now state) (r reports.Run, err error) {
	r.Dir = d
	if now == finished {
		r.Info, err = d.ReadInfo()
		if err != nil {
			return r, err
		}
	}
	if r.Info.Recorded != nil {
		r.Plan = r.Info.Recorded.Plan()
	} else {
		r.Plan, err = d.ReadPlan()
		if err != nil {
			return r, err
		}
	}
	if now != finished {
		return r, errors.New(string(now))
	}
	b, err := os.ReadFile(d.Results())
	if err == nil {
		err = json.Unmarshal(b, &r.Results)
	}
	if err == nil {
		r.History = &history.History{}
	}
	return r, err
}

// renderReport returns the report of a run that has no report.html yet. A
// finished run has none while capstan still writes it.
func renderReport(ctx context.Context, d plan.Dir) ([]byte, error) {
	var r reports.Run
	var err error
	if now, _ := stateOf(d); now == finished {
		r, err = reports.Load(string(d))
	} else {
		r, err = readSoFar(ctx, d, now)
	}
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	if err := reports.HTML(&b, r); err != nil {
		return nil, err
	}
	return b.Bytes(), nil
}

// readSoFar returns an unfinished run with the events that are in the journal
// now, but without a verdict.
func readSoFar(ctx context.Context, d plan.Dir, now state) (reports.Run, error) {
	r := reports.Run{Dir: d}
	var err error
	r.Plan, err = d.ReadPlan()
	if err != nil {
		return r, err
	}
	r.History, err = history.ReadFile(d.History())
	if err != nil && len(r.History.Events) == 0 && !errors.Is(err, fs.ErrNotExist) {
		return r, err
	}
	r.Info = infoSoFar(d, r.Plan, r.History)
	reason := "nothing is judged yet"
	if now == dead {
		reason = "the run did not finish; `capstan check` judges what there is"
	}
	r.Results = reports.Summarize([]checker.Result{{Name: "run", Verdict: checker.Unknown, Shortfall: checker.Shortfall(now), Reason: reason, Anomalies: []checker.Anomaly{}}}, r.History)
	harness.Measure(ctx, &r.Results, r.History, staleness.Options{})
	return r, nil
}

// infoSoFar returns what is known about a run that has no run.json yet.
func infoSoFar(d plan.Dir, p plan.Plan, h *history.History) plan.Info {
	var i plan.Info
	i.DescribeUnfinished(d, h)
	if s, err := catalog.All().Resolve(p); err == nil {
		s.RecordPromise(&i)
	}
	return i
}

// fileExists returns true if a file exists in the served folder.
func fileExists(root fs.FS, name string) bool {
	info, err := fs.Stat(root, name)
	return err == nil && info.Mode().IsRegular()
}
