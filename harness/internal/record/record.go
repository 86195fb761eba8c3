// Package record is one run in time: load under faults, the heal, and the final reads.
// It gets a system that is ready, and leaves a history.
package record

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/early"
	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/harness/internal/load"
	"github.com/capstan-dev/capstan/harness/internal/stall"
	"github.com/capstan-dev/capstan/harness/internal/streams"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/nemesis"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/targets"
)

// MinOK is the smallest number of ok operations for the verdict valid.
const MinOK = 100

// Config describes a run. harness.Config explains the fields that it has, too.
type Config struct {
	Plan       plan.Plan
	System     targets.System
	Workload   load.Workload
	Schedule   nemesis.Schedule
	Journal    history.Recorder
	Watch      func(history.Event)
	Phase      func(string)
	Short      bool
	Judge      *early.Judge
	Found      func(checker.Result) bool
	FinalReads bool
	Boot       time.Duration
	// Removed is true if the cluster is removed after the run, so that an
	// interruption need not wait for the heal.
	Removed bool
	// Remote, if set, makes the calls instead of this process.
	Remote Remote
}

// Remote clients run in other processes.
type Remote interface {
	load.Clients
	// Follow records their events in a timeline and reports their pauses, until `end`
	// is called.
	Follow(*load.Timeline, func(stall.Pause)) (end func())
}

// Outcome describes how a run ended. harness.Outcome explains the fields that it has, too.
type Outcome struct {
	Interrupted    bool
	Stopped, Limit string
	Problems       []string
	Duration, Load time.Duration
	// Unplanned lists what happened without capstan's doing.
	Unplanned []history.FaultDetail
	// Cut is true if the clients were lost.
	Cut bool
}

// AddProblem adds a problem. Lines that an earlier problem has are left out: an
// error of the disk, for example, comes back with each event.
func (o *Outcome) AddProblem(format string, args ...any) {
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
		o.AddProblem("%v", err)
		o.Cut = errors.Is(err, load.ErrClientsLost)
	}
}

// Run runs the workload while the nemesis injects the scheduled faults. Then
// Run heals all faults, waits until the system is ready and quiet, and
// performs the final reads.
//
// When the context `stop` ends, Run starts no more operations and continues
// with the heal. When `ctx` ends, Run also cancels the calls in flight and
// skips the final reads, but it still heals all faults.
func Run(ctx, stop context.Context, c Config) (out Outcome) {
	if c.Phase == nil {
		c.Phase = func(string) {}
	}
	cl := c.System.Cluster()
	rt := load.RuntimeOf(cl)
	watch := c.Watch
	var recent *recentHistory
	if len(c.Plan.Stop) > 0 {
		recent = &recentHistory{open: map[int]history.Event{}}
		watch = func(e history.Event) {
			recent.add(e)
			if c.Watch != nil {
				c.Watch(e)
			}
		}
	}
	timeline := load.NewTimeline(rt, c.Journal, c.Judge, watch)
	var clients load.Clients = c.Remote
	if c.Remote == nil {
		clients = load.NewLocal(load.NewSetup(c.Plan, c.System, c.Workload), timeline)
		defer clients.Close()
	}

	stop, release := mergeContexts(ctx, stop)
	defer release()
	nem := &nemesisTask{timeline: timeline, clients: clients, cluster: cl, nemesis: nemesis.New(cl, rt, streams.Nemesis.Of(c.Plan.Seed).Uint64()), schedule: c.Schedule, say: c.Phase, kinds: map[string]bool{}}
	defer nem.beginRest(ctx, c)()
	others := &unplanned{n: nem}
	defer func() { out.Unplanned = others.close(ctx) }()
	if c.Remote != nil {
		defer c.Remote.Follow(timeline, others.recordPause)()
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
	err := nem.clients.RunLoad(ctx, stop, c.Plan.TimeLimit, func() bool { return true })
	stopNemesis()
	nem.endBy(timeline.Now() + c.healBudget(timeline.Now()))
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
	if out.Cut || out.Stopped != "" && !c.FinalReads { // later answers cannot disprove the violation
		out.Duration = nem.latestNow()
		return out
	}
	finalLimit := shortFinal
	if whole && nem.awaitSystem(ctx, c, &out) {
		finalLimit = max(shortFinal, min(nem.restLeft(), longFinal))
	}
	// If no operation was answered, the final reads would only wait for nothing.
	if ctx.Err() == nil && timeline.OKs.Load() > 0 {
		out.noteClients(nem.clients.RunFinal(ctx, finalLimit, func() { c.Phase("final reads") }))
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
