// Package record is one run in time: load under faults, the heal, and the final reads.
// It gets a system that is ready, and leaves a history.
package record

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/capstan-dev/capstan/harness/internal/health"
	"github.com/capstan-dev/capstan/harness/internal/load"
	"github.com/capstan-dev/capstan/harness/internal/streams"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/nemesis"
	"github.com/capstan-dev/capstan/plan"
)

// Run runs the workload while the nemesis injects the scheduled faults. Then
// Run heals all faults, waits until the system is ready and quiet, and
// performs the final reads.
//
// When the context `stop` ends, Run starts no more operations and continues
// with the heal. When `ctx` ends, Run also cancels the calls in flight and
// skips the final reads, but it still heals all faults.
func Run(ctx, stop context.Context, c Config) Outcome {
	r := begin(ctx, stop, c)
	defer r.close()

	err := r.loadUnderFaults()
	if err == nil {
		err = r.extendIfInconclusive()
	}
	r.endLoad(err)
	healed := r.healAll()
	r.healedAt = r.timeline.Now()
	if r.needsFinalReads() {
		r.finalReads(healed)
	}
	return r.outcome()
}

// run is a run in progress.
type run struct {
	Config
	// ctx and stop are as in Run. stopLoad ends stop.
	ctx, stop context.Context
	stopLoad  context.CancelFunc
	// interrupt is like stop, but outlasts the load.
	interrupt context.Context

	timeline  *load.Timeline
	clients   load.Clients
	nemesis   *nemesisTask
	unplanned *unplanned
	health    *health.Watch
	leaders   func() *plan.Leaders
	// unhealed is true if the last heal has failed.
	unhealed bool
	healedAt time.Duration
	// nonReads counts the calls that are no reads.
	nonReads atomic.Int64
	// recent is nil if the plan has no bounds that end the run.
	recent *recentHistory
	// violation and missedBound say why the load ended early, if it did.
	violation, missedBound atomic.Pointer[string]

	// unwatch ends the tasks that record events or restart servers, and release frees all else.
	unwatch, release []func()
	out              Outcome
}

// begin sets the clock of the history to zero, and starts what watches the run.
func begin(ctx, stop context.Context, c Config) *run {
	if c.Phase == nil {
		c.Phase = func(string) {}
	}
	r := &run{Config: c, ctx: ctx, health: health.NewWatch(c.Plan.OpTimeout)}
	if len(c.Plan.Stop) > 0 {
		r.recent = &recentHistory{open: map[int]history.Event{}}
	}
	cl := c.System.Cluster()
	r.timeline = load.NewTimeline(load.RuntimeOf(cl), c.Journal, c.Judge, r.observe)
	if c.JudgeOnlyTells && c.Plan.Rate == 0 {
		r.timeline.JudgeUpTo = tellUpTo
	}
	r.clients = c.Remote
	if c.Remote == nil {
		r.clients = load.NewLocal(load.NewSetup(c.Plan, c.System, c.Workload), r.timeline)
		r.release = append(r.release, r.clients.Close)
	}
	interrupt, release := mergeContexts(ctx, stop)
	r.interrupt, r.release = interrupt, append(r.release, release)
	r.stop, r.stopLoad = mergeContexts(ctx, stop)
	r.nemesis = &nemesisTask{
		timeline: r.timeline, clients: r.clients, cluster: cl, schedule: c.Schedule, say: c.Phase,
		nemesis: nemesis.New(cl, r.timeline.Runtime, streams.Nemesis.Of(c.Plan.Seed).Uint64()),
		kinds:   map[string]bool{},
	}
	if c.OnBegin != nil {
		c.OnBegin(r.nemesis.nemesis)
	}
	r.release = append(r.release, r.stopLoad, r.nemesis.allowHealing(ctx, c.Removed))
	r.unplanned = &unplanned{n: r.nemesis}
	if c.Remote != nil {
		r.unwatch = append(r.unwatch, c.Remote.Follow(r.timeline, r.unplanned.recordPause))
	}
	r.unplanned.watch(ctx)
	r.release = append(r.release, r.unplanned.stop)
	r.leaders = r.watchLeaders()
	if c.Judge != nil {
		r.timeline.Runtime.Go(r.stopAtViolation)
	}
	if r.recent != nil {
		r.timeline.Runtime.Go(r.stopAtMissedBound)
	}
	return r
}

func (r *run) observe(e history.Event) {
	r.health.Add(e)
	if e.Kind == history.Invoke && e.Process != history.Nemesis && e.F != "read" {
		r.nonReads.Add(1)
	}
	if r.recent != nil {
		r.recent.add(e)
	}
	if r.Watch != nil {
		r.Watch(e)
	}
}

// loadUnderFaults returns after the time limit, when the tasks of all faults have ended.
func (r *run) loadUnderFaults() error {
	faults, stopFaults := context.WithCancel(r.stop)
	r.nemesis.startTask(func() { r.nemesis.run(faults) })
	r.Phase(fmt.Sprintf("running %s for %v, %s planned", r.Workload.Name(), r.Plan.TimeLimit, humanize.Count(len(r.Schedule), "fault")))
	err := r.clients.RunLoad(r.ctx, r.stop, r.Plan.TimeLimit, func() bool { return true })
	stopFaults()
	r.awaitHeals()
	return err
}

// endLoad notes when and why the load ended. err is the error of the clients.
func (r *run) endLoad(err error) {
	r.out.noteClients(err)
	r.out.Load = r.nemesis.latestNow()
	switch violation, bound := r.violation.Load(), r.missedBound.Load(); {
	case violation != nil:
		r.out.Stopped = *violation
	case bound != nil:
		r.out.Limit = *bound
	case r.stop.Err() != nil:
		r.out.Interrupted = true
	default:
		r.out.Problems = append(r.out.Problems, r.nemesis.missed...)
	}
	r.stopLoad() // the early judge does not see the final reads
}

// needsFinalReads is false after a violation, which later answers cannot disprove.
func (r *run) needsFinalReads() bool {
	return !r.out.Cut && (r.out.Stopped == "" || r.FinalReads)
}

// finalReads waits for a healed system, and reads. A system that is not ready gets
// little time for that.
func (r *run) finalReads(healed bool) {
	limit := shortFinal
	if healed && r.awaitSystem() {
		limit = max(shortFinal, min(r.nemesis.healTimeLeft(), longFinal))
	}
	// If no operation was answered, the final reads would only wait for nothing.
	if r.ctx.Err() != nil || r.timeline.OKs.Load() == 0 {
		return
	}
	calls, nonReads := r.timeline.Invoked.Load(), r.nonReads.Load()
	r.out.noteClients(r.clients.RunFinal(r.ctx, limit, func() { r.Phase("final reads") }))
	if healed && r.timeline.Invoked.Load() > calls && r.nonReads.Load() == nonReads { // only reads can be repeated
		r.awaitReads(limit)
	}
}

// outcome ends the history.
func (r *run) outcome() Outcome {
	r.out.Duration = r.nemesis.latestNow()
	r.out.Leaders = r.leaders()
	undo(r.unwatch)
	r.unwatch = nil
	r.unplanned.close(r.ctx)
	return r.out
}

func (r *run) close() {
	undo(r.unwatch)
	undo(r.release)
}

func undo(steps []func()) {
	for _, step := range slices.Backward(steps) {
		step()
	}
}

// mergeContexts returns a context that ends when a or b ends, or when release is
// called.
func mergeContexts(a, b context.Context) (ctx context.Context, release context.CancelFunc) {
	ctx, cancel := context.WithCancel(a)
	forget := context.AfterFunc(b, cancel)
	return ctx, func() { forget(); cancel() }
}
