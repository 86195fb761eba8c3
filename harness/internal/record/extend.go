package record

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/nemesis"
)

// extendRun continues a run that would otherwise have no verdict. The extension
// ends at twice the time limit of the run at the latest. A run has no verdict if
// there were too few answers, for example on a slow machine. A run also has no
// verdict if faults of some kind were never in force, for example because other
// faults masked them all the time. In this case, extendRun injects one fault of
// each missing kind again, without other faults.
func extendRun(ctx, stop context.Context, c Config, nem *nemesisTask) error {
	short := func() bool { n := nem.timeline.OKs.Load(); return 0 < n && n < MinOK }
	again := nem.neverInForce()
	end := 2 * c.Plan.TimeLimit
	left := min(c.Plan.TimeLimit, end-nem.timeline.Now())
	if c.Short || left <= 0 || stop.Err() != nil || nem.rest.Err() != nil || !short() && len(again) == 0 {
		return nil
	}
	var why []string
	if short() {
		why = append(why, fmt.Sprintf("only %s ok so far", humanize.Count(int(nem.timeline.OKs.Load()), "operation")))
	}
	for _, step := range again {
		why = append(why, "no fault "+history.FaultDetail{Fault: step.Fault.Name()}.Kind()+" was in force")
	}
	c.Phase(fmt.Sprintf("going on for up to %v: %s", left.Round(100*time.Millisecond), strings.Join(why, ", ")))
	nem.endBy(end + c.healBudget(end))
	limit, cancel := context.WithCancel(stop)
	defer cancel()
	var done atomic.Bool
	nem.startTask(func() {
		defer done.Store(true)
		for _, step := range again {
			if at := nem.timeline.Now(); at+step.For <= end && limit.Err() == nil {
				nem.runFault(limit, step, at)
			}
		}
	})
	err := nem.clients.RunLoad(ctx, stop, left, func() bool { return short() || !done.Load() })
	cancel()
	nem.endBy(nem.timeline.Now() + c.healBudget(nem.timeline.Now()))
	nem.wait()
	return err
}

// neverInForce returns one step for each kind of fault that was injected but
// never in force.
func (n *nemesisTask) neverInForce() (steps []nemesis.Step) {
	n.mu.Lock()
	defer n.mu.Unlock()
	seen := map[string]bool{}
	for _, step := range n.schedule {
		kind := history.FaultDetail{Fault: step.Fault.Name()}.Kind()
		if inForce, injected := n.kinds[kind]; injected && !inForce && !seen[kind] {
			seen[kind] = true
			steps = append(steps, step)
		}
	}
	return steps
}
