// Package harness runs a plan and judges the result. The method Experiment.Run
// does both.
//
// During a run, one goroutine asks the generator for operations and gives them
// to the workers. Each worker has at most one call in flight. The nemesis
// injects faults at the times of its schedule. A run in the simulator uses the
// same code, but its cluster has a Runtime with virtual time.
package harness

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/early"
	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/nemesis"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/workloads"
	"github.com/capstan-dev/capstan/workloads/gen"
)

// These are streams of random numbers, all derived from the seed of the plan.
// The numbers of one stream do not depend on how the other streams are used.
const (
	streamSchedule = 1 + iota
	streamOperations
	streamPace
	streamNemesis
	streamSystem
	streamFaults
)

// Rand returns the random numbers of one stream of a seed.
func Rand(seed uint64, stream uint64) *rand.Rand {
	return rand.New(rand.NewPCG(seed, stream))
}

// SystemSeed returns the seed for a target, derived from the seed of the plan.
func SystemSeed(seed uint64) uint64 { return Rand(seed, streamSystem).Uint64() }

// maxFaults is the largest number of faults in a schedule.
const maxFaults = 1_000_000

// Schedule returns the fault schedule of a plan. The same plan always gives the
// same schedule. Faults that recur at the same interval take turns. Other
// faults may overlap.
func Schedule(p plan.Plan, kinds []nemesis.Kind) (nemesis.Schedule, error) {
	rng := Rand(p.Seed, streamSchedule)
	var s nemesis.Schedule
	var recurring []nemesis.Recurring
	for _, f := range p.Faults {
		fault, err := nemesis.Parse(kinds, f.Name)
		if err != nil {
			return nil, err
		}
		if err := checkTimes(f, p.TimeLimit); err != nil {
			return nil, err
		}
		if f.Once || f.On != (plan.Trigger{}) {
			s = append(s, nemesis.Step{At: f.At, For: f.For, On: f.On, Fault: nemesis.PickFault(fault, rng)})
			continue
		}
		recurring = append(recurring, nemesis.Recurring{Fault: fault, Rhythm: rhythmOf(f, p.TimeLimit)})
	}
	turns, err := nemesis.Recur(rng, recurring)
	if err != nil {
		return nil, err
	}
	s = append(s, turns...)
	s.Sort()
	return s, nil
}

// checkTimes returns an error if a fault does not fit into the time limit of the run.
func checkTimes(f plan.Fault, limit time.Duration) error {
	switch {
	case f.Once && f.At+f.For > limit:
		return fmt.Errorf("fault %s at %v for %v does not end within the time limit of %v", f.Name, f.At, f.For, limit)
	case f.Every > 0 && (f.Every < 10*time.Millisecond || limit/f.Every > maxFaults):
		return fmt.Errorf("fault %s every %v in a time limit of %v: want at least 10ms, and at most %d faults", f.Name, f.Every, limit, maxFaults)
	case f.From >= limit:
		return fmt.Errorf("fault %s from %v begins after the time limit of %v", f.Name, f.From, limit)
	}
	return nil
}

// defaultJitter is the default jitter of recurring faults.
const defaultJitter = 0.2

func rhythmOf(f plan.Fault, limit time.Duration) nemesis.Rhythm {
	r := nemesis.Rhythm{Every: f.Every, For: f.For, Jitter: f.Jitter, From: f.From, Until: limit}
	if f.Jitter == 0 && !f.Steady {
		r.Jitter = defaultJitter
	}
	if f.Until > 0 {
		r.Until = min(limit, f.Until)
	}
	return r
}

// Config describes a run on a system that has been started and is ready.
type Config struct {
	Plan   plan.Plan
	System targets.System
	// Workload is a workloads.Workload. Instead of NewClient, it may have the method
	// Bind of the first release.
	Workload workload
	Schedule nemesis.Schedule
	Journal  history.Recorder
	// Watch, if set, is called with every event, from any task. Phase, if set,
	// is called with the name of each new phase.
	Watch func(history.Event)
	Phase func(string)
	// If Short is true, a run that would have no verdict is not extended.
	Short bool
	// Judge, if set, judges the history while it grows. Found is called with the
	// violations that Judge finds, and returns true to end the run.
	Judge *early.Judge
	Found func(checker.Result) bool
	// If FinalReads is true, Record makes the final reads even if Found ended
	// the run. These reads show whether a system that promises to keep writes
	// has lost any.
	FinalReads bool
	// Boot is how long the system took to start. On a slow machine, the system
	// may need the same time again to recover from the faults.
	Boot time.Duration
	// If removed is true, the cluster is removed after the run.
	removed bool
	// If pods is set, the calls are made there.
	pods *podClients
	// Log has no effect.
	//
	// Deprecated: Use Phase and Watch.
	Log *slog.Logger
}

// workload is the part of a workloads.Workload that a run needs, besides its
// client.
type workload interface {
	Name() string
	Source(workloads.Params) gen.Source
	Final(workloads.Params) gen.Source
}

// clientsOf returns the method with which a workload makes its clients.
func clientsOf(w workload) func(io.Closer) (workloads.Client, error) {
	switch w := w.(type) {
	case interface {
		NewClient(io.Closer) (workloads.Client, error)
	}:
		return w.NewClient
	case interface {
		Bind(io.Closer) (workloads.Client, error)
	}:
		return w.Bind
	}
	return func(io.Closer) (workloads.Client, error) {
		return nil, fmt.Errorf("open client: workload %s has no method NewClient", w.Name())
	}
}

// Run is the former name of Record.
//
// Deprecated: Use Record.
func Run(ctx, stop context.Context, c Config) Outcome { return Record(ctx, stop, c) }

// Outcome describes how a run ended, apart from its history.
type Outcome struct {
	// Interrupted is true if the run was stopped before its time limit.
	Interrupted bool
	// Stopped describes the violation that ended the run early. Stopped is
	// empty if no violation ended the run.
	Stopped string
	// Limit says which bound of the plan ended the run early. Limit is empty if
	// no bound ended the run.
	Limit string
	// Problems lists reasons not to trust a valid verdict. For example, a heal
	// failed, the system did not recover, or the journal could not be written.
	Problems []string
	// Duration is the duration of the whole history. Load is the duration of
	// the first part of the history, until the heal of all faults. In this
	// part, the clients sent the operations of the workload.
	Duration, Load time.Duration
	// unplanned lists what happened without capstan's doing.
	unplanned []history.FaultDetail
	// cut is true if the clients were lost.
	cut bool
}

// problem adds a problem. Lines that an earlier problem has are left out: an
// error of the disk, for example, comes back with each event.
func (o *Outcome) problem(format string, args ...any) {
	var lines []string
	for line := range strings.SplitSeq(fmt.Sprintf(format, args...), "\n") {
		if !slices.Contains(lines, line) && !slices.ContainsFunc(o.Problems, func(p string) bool { return strings.Contains(p, line) }) {
			lines = append(lines, line)
		}
	}
	if len(lines) > 0 {
		o.Problems = append(o.Problems, strings.Join(lines, "\n"))
	}
}

func (o *Outcome) noteClients(err error) {
	if err != nil {
		o.problem("%v", err)
		o.cut = errors.Is(err, errClientsLost)
	}
}

// Record runs the workload while the nemesis injects the scheduled faults. Then
// Record heals all faults, waits until the system is ready and quiet, and
// performs the final reads.
//
// When the context `stop` ends, Record starts no more operations and continues
// with the heal. When `ctx` ends, Record also cancels the calls in flight and
// skips the final reads, but it still heals all faults.
func Record(ctx, stop context.Context, c Config) (out Outcome) {
	if c.Phase == nil {
		c.Phase = func(string) {}
	}
	cl := c.System.Cluster()
	rt := cl.Runtime
	if rt == nil {
		rt = RealTime()
	}
	loop := newLoop(c, rt)
	var recent *recentHistory
	if len(c.Plan.Stop) > 0 {
		recent = &recentHistory{open: map[int]history.Event{}}
		loop.Watch = func(e history.Event) {
			recent.add(e)
			if c.Watch != nil {
				c.Watch(e)
			}
		}
	}
	loop.Start()
	defer loop.Close()

	stop, release := mergeContexts(ctx, stop)
	defer release()
	nem := &nemesisTask{loop: loop, cluster: cl, nemesis: NewNemesis(cl, Rand(c.Plan.Seed, streamNemesis).Uint64()), schedule: c.Schedule, say: c.Phase, kinds: map[string]bool{}}
	defer nem.beginRest(ctx, c)()
	others := &unplanned{n: nem}
	defer func() { out.unplanned = others.close(ctx) }()
	nem.clients = c.pods
	if c.pods == nil {
		nem.clients = newLocalClients(c, loop)
	} else {
		defer c.pods.follow(loop, others.recordPause)()
	}
	others.watch(ctx)
	stop, endEarly := context.WithCancel(stop)
	defer endEarly()
	var witness, limit atomic.Value
	if c.Judge != nil {
		rt.Go(func() { c.judgeEarly(stop, rt, func(text string) { witness.Store(text); endEarly() }) })
	}
	if recent != nil {
		rt.Go(func() {
			c.watchLimits(stop, rt, recent, nem.latestNow, func(why string) { limit.Store(why); c.Phase("ending the run: " + why); endEarly() })
		})
	}
	nemCtx, stopNemesis := context.WithCancel(stop)
	nem.startTask(func() { nem.run(nemCtx) })

	c.Phase(fmt.Sprintf("running %s for %v, %s planned", c.Workload.Name(), c.Plan.TimeLimit, humanize.Count(len(c.Schedule), "fault")))
	err := nem.clients.runLoad(ctx, stop, c.Plan.TimeLimit, func() bool { return true })
	stopNemesis()
	nem.endBy(loop.Now() + c.healBudget(loop.Now()))
	nem.wait()
	if err == nil {
		err = extendRun(ctx, stop, c, nem)
	}
	out.noteClients(err)
	out.Stopped, _ = witness.Load().(string)
	if out.Stopped == "" {
		out.Limit, _ = limit.Load().(string)
	}
	whole := stop.Err() == nil
	out.Load, out.Interrupted = nem.latestNow(), !whole && out.Stopped+out.Limit == ""
	endEarly() // the early judge does not see the final reads
	if whole {
		out.Problems = append(out.Problems, nem.missed...)
	}
	ended, end := context.WithCancel(ctx)
	defer end()
	whole = nem.healAll(ctx, ended, c, &out)
	if out.cut || out.Stopped != "" && !c.FinalReads { // later answers cannot disprove the violation
		out.Duration = nem.latestNow()
		return out
	}
	finalLimit := shortFinal
	if whole && nem.awaitSystem(ctx, c, &out) {
		finalLimit = max(shortFinal, min(nem.restLeft(), longFinal))
	}
	// If no operation was answered, the final reads would only wait for nothing.
	if ctx.Err() == nil && loop.oks.Load() > 0 {
		out.noteClients(nem.clients.runFinal(ctx, finalLimit, func() { c.Phase("final reads") }))
	}
	out.Duration = nem.latestNow()
	return out
}

// judgeEvery is how often the growing history is judged.
const judgeEvery = time.Second

// judgeEarly judges the growing history again and again, until the function
// Found ends the run.
func (c Config) judgeEarly(ctx context.Context, rt cluster.Runtime, end func(witness string)) {
	for rt.Sleep(ctx, judgeEvery) == nil {
		for _, r := range c.Judge.Look(ctx) {
			if ctx.Err() == nil && c.Found(r) {
				end(early.Describe(r))
				return
			}
		}
	}
}

// mergeContexts returns a context that ends when a or b ends, or when release is
// called.
func mergeContexts(a, b context.Context) (ctx context.Context, release func()) {
	ctx, cancel := context.WithCancel(a)
	forget := context.AfterFunc(b, cancel)
	return ctx, func() { forget(); cancel() }
}
