package harness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/harness/internal/record"
	"github.com/capstan-dev/capstan/harness/internal/remote"
	"github.com/capstan-dev/capstan/harness/internal/stall"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/output"
	"github.com/capstan-dev/capstan/internal/settings"
	"github.com/capstan-dev/capstan/nemesis"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/reports"
	"github.com/capstan-dev/capstan/targets"
)

// Options describe how an experiment is run. The zero value is ready to use:
// the run writes to a new folder in ./runs and removes the cluster at the end.
type Options struct {
	// Dir is the run directory. The directory must not contain a history yet.
	Dir string
	// KeepCluster leaves the cluster running. MeasureMemory records how much memory
	// each node uses.
	KeepCluster, MeasureMemory bool
	// VerdictOnly leaves out the figures that the verdict does not need, and the reports.
	VerdictOnly bool
	// Stop, if set, ends the run early when this context ends. No more
	// operations start, the cluster is healed, and the history so far is
	// judged. If the context of Run itself ends, the checks are skipped too.
	Stop context.Context
	// StopAtFirst ends the run at the first violation. StopAt, if set, ends the run at the first
	// violation for which StopAt returns true. If only the final reads of a workload can show its
	// violations, the run continues to its end.
	StopAtFirst bool
	StopAt      func(checker.Result) bool
	// OnlyBrokenPromises lets the run go on after violations that the documentation allows.
	OnlyBrokenPromises bool
	// Reuse, if set, lets the run use the cluster of the run before it. Afterwards, Reuse keeps the
	// cluster of this run.
	Reuse *Reuse
	// Haste shortens the waits of the run. Its plan stays as it is.
	Haste Haste
	// Guard, if set, is called before a run creates data in a system that
	// somebody else runs. If this process is killed, Guard must remove the data.
	// The run calls the function `release` after it has removed the data itself.
	Guard func(t targets.Target, spec targets.Spec) (release func(), err error)
	// Version is the version of capstan, for the report.
	Version string
	// Command is the command that repeats the run, for the report. The default is a
	// command of capstan.
	Command string
	// Progress, if set, receives messages and events during the run.
	Progress Progress
}

// Haste is for callers that would rather make another run than wait. A run that gives up is not valid.
type Haste struct {
	// Boot, if not 0, limits the wait for servers that have been started. Check replaces the plan's limit for each check.
	Boot, Check time.Duration
	// Recovery and Convergence give up after seconds on a system that stays silent, or whose replicas differ.
	// To prove that these are defects takes minutes.
	// Readiness does the same with a system that does not call itself whole.
	Recovery, Convergence, Readiness bool
	// Advice leaves out the search for levels at which more is promised.
	Advice bool
}

// Cause tells what kind of problem made a run fail.
type Cause uint8

// These are the causes of a failed run.
const (
	BadPlan     Cause = iota + 1 // the plan needs something that the system does not support
	BadData                      // a file cannot be read or written
	Environment                  // a problem with the container engine, an image or the cluster
	Interrupted                  // the run was stopped before it had a history to judge
)

// Error tells why a run failed, and what kind of problem caused this.
type Error struct {
	Cause Cause
	Err   error
}

func (e *Error) Error() string { return e.Err.Error() }

// Unwrap implements errors.Unwrap.
func (e *Error) Unwrap() error { return e.Err }

func withCause(c Cause, err error) error {
	if err == nil {
		return nil
	}
	return &Error{c, err}
}

// Run starts the cluster, runs the workload and the faults, heals the cluster,
// judges the history, and writes the reports into the run directory.
//
// If the result has no History, no operation was run. Run can return a result
// together with an error. The verdict of the result still counts, but something
// else failed, for example the removal of the cluster. Errors are of type
// *Error, possibly joined.
func (s Experiment) Run(ctx context.Context, o Options) (reports.Run, error) {
	if o.Stop == nil {
		o.Stop = ctx
	}
	s.noAdvice = o.Haste.Advice
	d, err := makeDir(o.Dir, s.Plan)
	if err != nil {
		return reports.Run{}, withCause(BadData, err)
	}
	file, err := output.OpenLog(d.Log(), output.RunLog)
	if err != nil {
		return reports.Run{}, withCause(BadData, fmt.Errorf("create run log: %w", err))
	}
	defer file.Close()
	r := &running{Experiment: s, Options: o, ctx: ctx, dir: d, release: func() {},
		log: slog.New(slog.NewTextHandler(maskingWriter{file, s.Plan.Endpoint}, nil))}
	failed := r.recordRun()
	r.release()
	if failed != nil {
		r.log.Error("the run failed", "error", failed)
	}
	if _, err := os.Stat(d.History()); err != nil { // no event was recorded, or somebody has removed them
		return reports.Run{}, cmp.Or(failed, withCause(BadData, fmt.Errorf("read the recorded history: %w", err)))
	}
	run, err := r.judgeRun()
	return run, errors.Join(failed, err)
}

// running is an experiment in progress.
type running struct {
	Experiment
	Options
	ctx context.Context
	dir plan.Dir
	log *slog.Logger
	// system is nil until the target has returned one. pods is nil if the clients run here.
	system targets.System
	pods   *remote.Clients
	// nemesis is nil until the history begins.
	nemesis *nemesis.Nemesis
	// faults has its events so far. Only the early judge uses promised.
	faults   faultLog
	promised knownPromises
	// isReused is true if an earlier run has started the cluster. reusable is true if the run has left it as it was.
	isReused, reusable bool
	// versions contains the versions that the running system reports.
	versions map[string]string
	// inForce has the settings that it reports. For `planned`, see plan.Info.
	inForce   settings.List
	planned   string
	bootTime  time.Duration
	hasBooted atomic.Bool
	// place is the name of the place for the run's data, if other processes must know it.
	place string
	// reported is true after the first violation was reported.
	reported bool
	// release ends the guard of the run's data, see Options.Guard.
	release func()
}

func exists(file string) bool {
	_, err := os.Stat(file)
	return err == nil
}

// makeDir creates the run directory and saves the plan in it.
func makeDir(dir string, p plan.Plan) (plan.Dir, error) {
	if dir == "" {
		name := fmt.Sprintf("%s-%s-%s", time.Now().UTC().Format("20060102T150405.000"),
			strings.ReplaceAll(p.Target, "/", "-"), p.Workload)
		dir = filepath.Join("runs", name)
	}
	d := plan.Dir(dir)
	if exists(d.History()) {
		return d, fmt.Errorf("run directory %s already holds a history, %s; choose another one", dir, d.History())
	}
	for _, file := range []string{d.Plan(), d.Report(), d.JUnit()} { // a killed run leaves these files too, but also a log
		if info, err := os.Stat(file); err == nil && info.Size() > 0 && !exists(d.Log()) {
			return d, fmt.Errorf("%s is not from a single run, and would be overwritten; choose another folder for the run", file)
		}
	}
	if err := output.CheckRun(dir); err != nil {
		return d, fmt.Errorf("create run directory: %w", err)
	}
	if err := makeFolder(dir, p.Endpoint.Secret()); err != nil {
		return d, fmt.Errorf("create run directory: %w", err)
	}
	if err := output.Write(d.Plan(), output.Plan, p.YAML()); err != nil {
		return d, fmt.Errorf("save plan: %w", err)
	}
	if err := d.ReserveInfo(); err != nil {
		return d, fmt.Errorf("reserve space for the end of the run: %w", err)
	}
	return d, nil
}

// makeFolder creates a folder. If private is true, only the owner of the folder
// can read it. A folder that already has files keeps its mode.
func makeFolder(dir string, private bool) error {
	if err := os.MkdirAll(dir, 0o755); err != nil || !private {
		return err
	}
	if files, err := os.ReadDir(dir); err != nil || len(files) > 0 {
		return err
	}
	return os.Chmod(dir, 0o700)
}

// recordRun starts the cluster, runs the plan on it, and removes the cluster.
// After the first operation, recordRun keeps the history even if something fails.
func (r *running) recordRun() (err error) {
	began := time.Now()
	booting, cancel := context.WithTimeoutCause(r.Stop, r.Plan.BootTimeout, fmt.Errorf("the boot-timeout of %v is over", r.Plan.BootTimeout))
	defer cancel()
	defer func() { err = errors.Join(err, r.takeDown()) }()
	if err := r.boot(booting); err != nil {
		return r.bootError(err)
	}
	info := r.describeStart(began)
	journal, err := history.Create(r.dir.History())
	if err != nil {
		return withCause(BadData, fmt.Errorf("create journal: %w", err))
	}
	out := r.recordHistory(journal, &info)
	info.Injected = append([]string{}, r.nemesis.Injected()...) // nil would mean that they are unknown
	recordValidPromise(&info, r.Experiment, r.system, r.faults.windows())
	r.finishHealth(info, out)
	isIll := out.Ill || info.Health.Vanished != "" || info.Health.Disagreement != ""
	r.reusable = len(out.Problems) == 0 && !isIll && !r.leavesTraces(info.Injected) && withdrawalReason(r.system) == ""
	if r.MeasureMemory {
		info.Memory = measureMemory(r.ctx, r.system.Cluster())
	}
	if err := journal.Close(); err != nil {
		out.AddProblem("%v", err)
	}
	return r.saveInfo(info, out)
}

// describeStart returns what is known about a run when its system is ready.
func (r *running) describeStart(began time.Time) plan.Info {
	cl := r.system.Cluster()
	boot := time.Since(began)
	r.versions, r.bootTime = r.system.Versions(), boot
	return plan.Info{
		Capstan: r.Version, Command: r.Command, Started: began.UTC(), Boot: boot,
		StopAtFirst: r.StopAtFirst, DefaultLevel: defaultLevels(r.Topology), Settings: r.inForce, Planned: r.planned,
		AtDefault: r.fieldsAtDefault(), OnlyBrokenPromises: r.StopAtFirst && r.OnlyBrokenPromises, Health: r.describeHealth(boot),
		Nodes: cl.Nodes, Versions: r.versions, Virtual: cl.Runtime != nil, Relayed: cl.ClientPods != nil && r.pods == nil,
	}
}

// recordHistory runs the workload and the faults. It adds to info how busy the machines were.
func (r *running) recordHistory(journal history.Recorder, info *plan.Info) record.Outcome {
	c := record.Config{
		Plan: r.Plan, System: r.system, Workload: r.Workload, Schedule: r.Schedule,
		Journal: maskJournal(journal, r.Plan.Endpoint), Watch: r.event, Phase: func(s string) { r.phase("%s", s) },
		Judge: r.earlyJudge(info.Virtual), Found: r.reportViolation, JudgeOnlyTells: !r.StopAtFirst && r.StopAt == nil,
		Short:      r.VerdictOnly && !info.Virtual, // the caller makes another run instead
		FinalReads: r.needsFinalReads(),
		OnBegin:    func(n *nemesis.Nemesis) { r.nemesis = n },
		Boot:       info.Boot,
		NoRecovery: r.Haste.Recovery, NoConvergence: r.Haste.Convergence, NoReadiness: r.Haste.Readiness,
		Removed: !r.KeepCluster && !r.Topology.External && r.Reuse == nil && borrowed(r.system) == "",
	}
	if r.StopAtFirst && c.Judge == nil {
		r.phase("only the final reads show the violations of workload %s, so the run goes on to its end", r.Workload.Name())
	}
	schedstat := stall.OwnSchedstat
	if r.pods != nil {
		c.Remote, schedstat = r.pods, r.pods.Schedstat
	}
	c.Health = func() plan.Info { return *info }
	if !info.Virtual {
		meter := stall.Measure(r.system.Cluster().EchoTime, schedstat)
		c.Health = func() plan.Info { return meter.AddTo(*info) }
		defer func() { *info = meter.End(*info) }()
	}
	return record.Run(r.ctx, r.Stop, c)
}

func (r *running) saveInfo(info plan.Info, out record.Outcome) error {
	info.Duration, info.Load = out.Duration, out.Load
	info.Interrupted, info.Stopped, info.Limit = out.Interrupted, out.Stopped, out.Limit
	info.Problems, info.Cut, info.Leaders = out.Problems, out.Cut, out.Leaders
	info.Mask(r.Plan.Endpoint)
	return withCause(BadData, r.dir.WriteInfo(info))
}

// measureMemory measures the memory of each node. measureMemory leaves out
// nodes that do not answer.
func measureMemory(ctx context.Context, c *cluster.Cluster) map[string]int64 {
	if c.Limits == nil {
		return nil
	}
	var mu sync.Mutex
	var wg sync.WaitGroup
	memory := map[string]int64{}
	for _, n := range c.Nodes {
		wg.Go(func() {
			if u, err := c.Limits.Usage(ctx, n); err == nil {
				mu.Lock()
				defer mu.Unlock()
				memory[n] = u.Memory
			}
		})
	}
	wg.Wait()
	return memory
}

// judgeRun checks the history and writes all reports. If the check worked but a
// report could not be written, the result still counts.
func (r *running) judgeRun() (reports.Run, error) {
	r.phase("checking")
	run, err := r.catalog.Judge(r.ctx, string(r.dir), Limits{Step: r.step, VerdictOnly: r.VerdictOnly, Timeout: r.Haste.Check})
	if err != nil {
		run.History = nil
		return run, withCause(BadData, err)
	}
	if r.VerdictOnly {
		return run, nil
	}
	r.phase("writing the report")
	return run, withCause(BadData, reports.WriteAll(run))
}

// maskingJournal removes the secrets of an endpoint from the errors that it records.
type maskingJournal struct {
	history.Recorder
	endpoint plan.Endpoint

	mu sync.Mutex
	// masked has recent errors. Most come again, and masking one takes longer than a fast call.
	masked map[string]string
}

func maskJournal(journal history.Recorder, endpoint plan.Endpoint) *maskingJournal {
	return &maskingJournal{Recorder: journal, endpoint: endpoint, masked: map[string]string{}}
}

// Append implements history.Recorder.
func (m *maskingJournal) Append(e history.Event) error {
	if e.Err != "" {
		e.Err = m.mask(e.Err)
	}
	return m.Recorder.Append(e)
}

func (m *maskingJournal) mask(text string) string {
	const most = 1000
	m.mu.Lock()
	defer m.mu.Unlock()
	masked, known := m.masked[text]
	if !known {
		if len(m.masked) == most {
			clear(m.masked)
		}
		masked = m.endpoint.Mask(text)
		m.masked[text] = masked
	}
	return masked
}

// maskingWriter removes the secrets of an endpoint from what it writes.
type maskingWriter struct {
	w        io.Writer
	endpoint plan.Endpoint
}

// Write implements io.Writer.
func (m maskingWriter) Write(b []byte) (int, error) {
	if _, err := io.WriteString(m.w, m.endpoint.Mask(string(b))); err != nil {
		return 0, err
	}
	return len(b), nil
}
