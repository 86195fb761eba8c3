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
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/early"
	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/internal/output"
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
	// Reuse, if set, lets the run use the cluster of the run before it. Afterwards, Reuse keeps the
	// cluster of this run.
	Reuse *Reuse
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

// Progress receives messages and events during a run. The methods of Progress
// may be called from any goroutine.
type Progress interface {
	// Phase is called when a new phase begins. Step is called when a part of a
	// phase begins, like the build of an image or a check. Warn is called when
	// something failed that does not affect the verdict.
	Phase(text string)
	Step(text string)
	Warn(text string)
	// Found is called with the first violation, as soon as it is known.
	Found(text string)
	// Event is called with each event of the history.
	Event(history.Event)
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

// closeTimeout limits the time for removing a cluster.
const closeTimeout = 2 * time.Minute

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
	// versions contains the versions that the running system reports.
	versions map[string]string
	// place is the name of the place for the run's data, if other processes must know it.
	place string
	// reported is true after the first violation was reported.
	reported bool
	// release ends the guard of the run's data, see Options.Guard.
	release func()
}

func (r *running) phase(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	r.log.Info(text)
	if r.Progress != nil {
		r.Progress.Phase(text)
	}
}

func (r *running) warn(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	r.log.Warn(text)
	if r.Progress != nil {
		r.Progress.Warn(text)
	}
}

func (r *running) step(text string) {
	if r.Progress != nil {
		r.Progress.Step(text)
	}
}

func (r *running) event(e history.Event) {
	if e.Process == history.Nemesis && e.Kind != history.Invoke {
		r.log.Info("fault", "f", e.F, "detail", string(e.Value), "error", e.Err)
	}
	if r.Progress != nil {
		r.Progress.Event(e)
	}
}

// reportViolation reports the first violation of a run to the user.
// reportViolation returns true if the run must end.
func (r *running) reportViolation(c checker.Result) bool {
	if !r.reported {
		r.reported = true
		text := early.Describe(c)
		r.log.Info("first violation", "check", c.Name, "anomaly", text, "witness", c.Anomalies[0].Text)
		if r.Progress != nil {
			r.Progress.Found(text)
		}
	}
	return r.StopAtFirst || r.StopAt != nil && r.StopAt(c)
}

// earlyJudge returns a judge that checks the history while it grows. earlyJudge
// returns nil for a simulated run that does not end at a violation, because
// such a run takes very little time anyway.
func (r *running) earlyJudge(virtual bool) *early.Judge {
	if virtual && !r.StopAtFirst && r.StopAt == nil {
		return nil
	}
	w, err := Named("workload", r.Plan.Workload, r.catalog.Workloads(r.Plan, r.claimedModel()))
	if err != nil {
		return nil
	}
	checks, err := w.Checks()
	if err != nil {
		return nil
	}
	return early.New(checks)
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
	info := plan.Info{Capstan: r.Version, Command: r.Command, Started: began.UTC(), StopAtFirst: r.StopAtFirst, DefaultLevel: defaultLevels(r.Topology)}
	verb, limits := "starting", ""
	if r.Topology.External {
		verb, limits = "connecting to", "; somebody else runs it, so faults can only cut off its clients"
	}
	what := r.Plan.Target + " with " + humanize.Count(r.Plan.Nodes, "node")
	if r.Topology.Pods {
		verb, what = "attaching to", "the pods of "+r.Plan.Target
	}
	r.phase("%s %s, seed %d%s", verb, what, r.Plan.Seed, limits)
	boot, cancel := context.WithTimeoutCause(r.Stop, r.Plan.BootTimeout, fmt.Errorf("the boot-timeout of %v is over", r.Plan.BootTimeout))
	defer cancel()
	sys, isNew, err := r.startCluster(boot)
	asBefore := false // true if another run can use the cluster
	if sys != nil {
		defer func() { err = errors.Join(err, r.takeDown(sys, asBefore)) }()
	}
	if what := borrowed(sys); what != "" {
		r.phase("%s is running already, so this run uses its containers as they are", what)
	}
	if err == nil {
		r.step("waiting until all nodes are ready")
		err = preflight(boot, r.Experiment, sys)
	}
	if err == nil {
		r.step("preparing the workload")
		err = Prepare(boot, sys, r.Workload)
	}
	var pods *podClients
	if err == nil {
		pods, err = r.placeClients(boot, sys)
		defer pods.close()
	}
	if err != nil {
		return r.bootError(err)
	}
	if n, ok := sys.(interface{ Notice() string }); ok && n.Notice() != "" { // what the user should know about a system
		r.phase("%s", n.Notice())
	}
	if isNew {
		r.Reuse.keepCluster(boot, r.Experiment, sys)
	}
	info.Boot = time.Since(began)
	cl := sys.Cluster()
	info.Virtual, info.Nodes = cl.Runtime != nil, cl.Nodes
	r.versions = sys.Versions()
	info.Versions = r.versions
	info.Relayed = cl.ClientPods != nil && pods == nil

	journal, err := history.Create(r.dir.History())
	if err != nil {
		return withCause(BadData, fmt.Errorf("create journal: %w", err))
	}
	judge := r.earlyJudge(info.Virtual)
	if r.StopAtFirst && judge == nil {
		r.phase("only the final reads show the violations of workload %s, so the run goes on to its end", r.Workload.Name())
	}
	recordLoad := func(*plan.Info) {}
	if pods != nil {
		recordLoad = watchMachineLoad(cl.EchoTime, pods.readSchedstat)
	} else if !info.Virtual {
		recordLoad = watchMachineLoad(cl.EchoTime, ownSchedstat)
	}
	out := Record(r.ctx, r.Stop, Config{
		Plan: r.Plan, System: sys, Workload: r.Workload, Schedule: r.Schedule,
		Journal: maskingJournal{journal, r.Plan.Endpoint}, Watch: r.event, Phase: func(s string) { r.phase("%s", s) },
		Judge: judge, Found: r.reportViolation,
		Short:      r.VerdictOnly && !info.Virtual, // the caller makes another run instead
		FinalReads: r.claimedModel() == plan.Durable,
		Boot:       info.Boot,
		removed:    !r.KeepCluster && !r.Topology.External && r.Reuse == nil && borrowed(sys) == "",
		pods:       pods,
	})
	recordLoad(&info)
	recordValidPromise(&info, r.Experiment, sys, out.unplanned)
	asBefore = len(out.Problems) == 0 && leavesNoTraces(r.Experiment) && withdrawalReason(sys) == ""
	if r.MeasureMemory {
		info.Memory = measureMemory(r.ctx, cl)
	}
	if err := journal.Close(); err != nil {
		out.problem("%v", err)
	}
	info.Duration, info.Load, info.Interrupted, info.Stopped, info.Limit, info.Problems = out.Duration, out.Load, out.Interrupted, out.Stopped, out.Limit, out.Problems
	info.Cut = out.cut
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

// RecordPromise records what the system's documentation promises for this workload, and for the
// release that info.Versions names. A promise does not count if the faults go beyond its
// conditions, for example by a forced failover.
func (s Experiment) RecordPromise(info *plan.Info) { s.recordPromise(info, nil) }

// recordPromise is like RecordPromise. What happened without capstan's doing
// ends a promise like the same fault of the plan.
func (s Experiment) recordPromise(info *plan.Info, unplanned []history.FaultDetail) {
	spec := s.Spec("", nil)
	spec.Versions = info.Versions
	c := s.Topology.ClaimsOf(spec).Of(s.Workload)
	var faults []string
	for _, step := range s.Schedule {
		faults = append(faults, step.Fault.Name())
	}
	for _, d := range unplanned {
		kind := history.FaultDetail{Fault: strings.TrimPrefix(d.Fault, history.Unplanned+" ")}.Kind()
		planned := slices.ContainsFunc(s.Schedule, func(step nemesis.Step) bool {
			return history.FaultDetail{Fault: step.Fault.Name()}.Kind() == kind
		})
		if c.Model != "" && c.Stated && len(d.Nodes) > 0 && !planned {
			info.ClaimSource, info.ClaimWithdrawn = c.Source, fmt.Sprintf("You promise %q, but the plan has no fault %s, and %s.", c.Model, kind, d.Proof)
			return
		}
		faults = append(faults, d.Fault)
	}
	c, info.ClaimWithdrawn = c.Under(faults)
	info.Claim, info.ClaimSource, info.ClaimCondition = c.Model, c.Source, c.Condition
	info.Stronger = s.strongerSetup(c.Model, info.Versions, faults)
}

// recordValidPromise records the promise, unless the system itself reports that the promise no
// longer counts.
func recordValidPromise(info *plan.Info, s Experiment, sys targets.System, unplanned []history.FaultDetail) {
	s.recordPromise(info, unplanned)
	if s.Topology.Claims == nil {
		info.Claim = formerClaim(sys, s.Workload)
	}
	if why := withdrawalReason(sys); info.Claim != "" && why != "" {
		info.Claim, info.ClaimCondition, info.ClaimWithdrawn = "", "", why
	}
}

// borrowed returns which containers were running before the run, or an empty text.
func borrowed(sys targets.System) string {
	if b, ok := sys.(targets.Borrowed); ok {
		return b.Borrowed()
	}
	return ""
}

// withdrawalReason returns the reason why the system's promises no longer
// count. withdrawalReason returns an empty text if the promises still count.
func withdrawalReason(sys targets.System) string {
	if w, ok := sys.(targets.Withdrawal); ok {
		return w.Withdrawn()
	}
	return ""
}

// preflight waits until the system is ready. Then preflight checks that every
// fault can be injected, and that test packets arrive on every link.
func preflight(ctx context.Context, s Experiment, sys targets.System) error {
	if err := sys.Ready(ctx); err != nil {
		return fmt.Errorf("%s is not ready: %w", s.Plan.Target, err)
	}
	cl := sys.Cluster()
	for _, step := range s.Schedule {
		if err := step.Fault.Applicable(cl); err != nil {
			return withCause(BadPlan, fmt.Errorf("fault %s is not applicable to %s: %w", step.Fault.Name(), s.Plan.Target, err))
		}
		if step.On.Event == plan.LeaderChange && cl.Primaries == nil {
			return withCause(BadPlan, fmt.Errorf("fault %s waits for %s, and %s does not say which node is primary", step.Fault.Name(), step.On, s.Plan.Target))
		}
	}
	if cl.Prepare != nil && slices.ContainsFunc(s.Schedule, needsPreparing) {
		_ = cl.Prepare(ctx) // the fault tries again, and reports the error as its own
	}
	if cl.Net == nil {
		return nil
	}
	reach, err := cl.Net.Probe(ctx)
	if err != nil {
		return fmt.Errorf("probe the network before the run: %w", err)
	}
	for _, l := range cluster.Links(cl.Nodes) {
		if arrived, measured := reach[l]; measured && !arrived {
			return fmt.Errorf("network is not whole before the run: no canary came from %s to %s", l.From, l.To)
		}
	}
	return nil
}

func needsPreparing(step nemesis.Step) bool {
	return slices.ContainsFunc(append(targets.ClockFaults(), "suspend", "cpu", "memory"), func(kind string) bool { return strings.Contains(step.Fault.Name(), kind) })
}

// bootError adds the cause to an error that occurred while the cluster started.
func (r *running) bootError(err error) error {
	var known *Error
	switch {
	case r.Stop.Err() != nil:
		r.log.Info("the start was interrupted", "error", err)
		return withCause(Interrupted, errors.New("interrupted while the cluster was starting"))
	case errors.As(err, &known):
		return err
	case errors.Is(err, output.ErrForeign):
		return withCause(BadData, err)
	}
	return withCause(Environment, err)
}

// startCluster returns the cluster of an earlier run if this run can use it.
// Otherwise startCluster starts a new cluster.
func (r *running) startCluster(ctx context.Context) (sys targets.System, isNew bool, err error) {
	sys, err = r.Reuse.takeCluster(ctx, r.Experiment)
	if err != nil {
		return nil, false, err
	}
	if sys != nil {
		r.phase("using the cluster of an earlier run, without its data")
		return sys, false, nil
	}
	spec := r.Spec(filepath.Base(string(r.dir)), ForwardSteps(r.log, r.step))
	spec.Keep = r.KeepCluster
	if spec.OnKubernetes {
		r.place = targets.PlaceName()
		spec.Place = r.place
	}
	if r.Topology.External && r.Guard != nil {
		spec.Place = targets.PlaceName()
		release, err := r.Guard(r.Target, spec)
		if err != nil {
			return nil, false, err
		}
		r.release = release
	}
	sys, err = r.Target.Start(ctx, spec)
	return sys, true, err
}

// takeDown collects the logs and removes the cluster. If the next run can use the cluster, takeDown
// keeps it. takeDown also works after a signal.
func (r *running) takeDown(sys targets.System, asBefore bool) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.ctx), closeTimeout)
	defer cancel()
	if err := sys.Logs(ctx, r.dir.Nodes()); err != nil {
		r.warn("collect node logs: %v", err)
	}
	if r.Topology.External { // only the data of the run is removed
		return withCause(Environment, sys.Close(ctx))
	}
	if asBefore && r.Reuse.hasCluster() {
		return nil
	}
	r.Reuse.forgetCluster()
	if what := borrowed(sys); what != "" {
		r.phase("leaving %s running", what)
	} else if r.KeepCluster {
		r.phase("leaving the cluster running (--keep); remove it with `capstan clean`")
	} else {
		r.phase("taking the cluster down")
	}
	return closeSystem(ctx, sys)
}

// judgeRun checks the history and writes all reports. If the check worked but a
// report could not be written, the result still counts.
func (r *running) judgeRun() (reports.Run, error) {
	r.phase("checking")
	run, err := r.catalog.Judge(r.ctx, string(r.dir), Limits{Step: r.step, VerdictOnly: r.VerdictOnly})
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
}

// Append implements history.Recorder.
func (m maskingJournal) Append(e history.Event) error {
	e.Err = m.endpoint.Mask(e.Err)
	return m.Recorder.Append(e)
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

// claimedModel returns the consistency model that the system claims, or "".
func (r *running) claimedModel() string {
	info := plan.Info{Versions: r.versions}
	r.RecordPromise(&info)
	return info.Claim
}
