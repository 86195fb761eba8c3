package harness

import (
	"context"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/workloads"
	"github.com/capstan-dev/capstan/workloads/gen"
)

// clients make the calls of a run, in this process or in pods. The contexts have
// the same meaning as in Loop.Drive.
type clients interface {
	// runLoad continues the operations of the workload for a time, while goOn returns true.
	runLoad(ctx, stop context.Context, limit time.Duration, goOn func() bool) error
	// runFinal makes the final reads. It calls announce if the workload has any.
	runFinal(ctx context.Context, limit time.Duration, announce func()) error
	// ahead returns how far the clock of the history is ahead of Loop.Now, at least
	// and at most.
	ahead() (least, most time.Duration)
}

func newLoop(c Config, rt cluster.Runtime) *Loop {
	return &Loop{
		Runtime: rt, Nodes: c.System.Cluster().ServingNodes(), Concurrency: c.Plan.Concurrency, OpTimeout: c.Plan.OpTimeout,
		Open: c.System.Open, Bind: clientsOf(c.Workload), Journal: c.Journal, Watch: c.Watch, Judge: c.Judge,
		Rest: backoff(c.Plan.Rate),
	}
}

// localClients are the workers of a loop in this process.
type localClients struct {
	c      Config
	loop   *Loop
	params workloads.Params
	ops    gen.Source
}

func newLocalClients(c Config, loop *Loop) *localClients {
	params := workloads.Params{Seed: Rand(c.Plan.Seed, streamOperations).Uint64(),
		Concurrency: c.Plan.Concurrency, Nodes: len(loop.Nodes), OpsPerKey: c.Plan.OpsPerKey}
	return &localClients{c, loop, params, c.Workload.Source(params)}
}

func (l *localClients) runLoad(ctx, stop context.Context, limit time.Duration, goOn func() bool) error {
	src := l.ops
	if rate := l.c.Plan.Rate; rate != 0 {
		src = gen.Rate(rate, Rand(l.c.Plan.Seed, streamPace), src)
	}
	return l.loop.Drive(ctx, stop, gen.TimeLimit(limit, conditionalSource{src, goOn}))
}

func (l *localClients) runFinal(ctx context.Context, limit time.Duration, announce func()) error {
	final := l.c.Workload.Final(l.params)
	if final == nil {
		return nil
	}
	announce()
	l.loop.Reconnect()
	return l.loop.Drive(ctx, ctx, gen.TimeLimit(limit, final))
}

func (*localClients) ahead() (least, most time.Duration) { return 0, 0 }

// conditionalSource returns the operations of its source as long as `condition`
// returns true.
type conditionalSource struct {
	gen.Source
	condition func() bool
}

// Next implements gen.Source.
func (w conditionalSource) Next(v gen.View) (gen.Step, gen.Status) {
	if !w.condition() {
		return gen.Step{}, gen.Done
	}
	return w.Source.Next(v)
}
