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

// extendIfInconclusive continues a run that would otherwise have no verdict. The extension
// ends at twice the time limit of the run at the latest. A run has no verdict if
// there were too few answers, for example on a slow machine. A run also has no
// verdict if faults of some kind were never in force, for example because other
// faults masked them all the time. In this case, the run injects one fault of
// each missing kind again, without other faults.
func (r *run) extendIfInconclusive() error {
	nem := r.nemesis
	short := func() bool { n := r.timeline.OKs.Load(); return 0 < n && n < MinOK }
	again := nem.neverInForce()
	end := 2 * r.Plan.TimeLimit
	left := min(r.Plan.TimeLimit, end-r.timeline.Now())
	if r.Short || left <= 0 || r.stop.Err() != nil || nem.healing.Err() != nil || !short() && len(again) == 0 {
		return nil
	}
	var why []string
	if short() {
		why = append(why, fmt.Sprintf("only %s ok so far", humanize.Count(int(r.timeline.OKs.Load()), "operation")))
	}
	for _, step := range again {
		why = append(why, "no fault "+history.FaultDetail{Fault: step.Fault.Name()}.Kind()+" was in force")
	}
	r.Phase(fmt.Sprintf("going on for up to %v: %s", left.Round(100*time.Millisecond), strings.Join(why, ", ")))
	nem.endBy(end + r.healBudget(end))
	limit, cancel := context.WithCancel(r.stop)
	defer cancel()
	var done atomic.Bool
	nem.startTask(func() {
		defer done.Store(true)
		for _, step := range again {
			if at := r.timeline.Now(); at+step.For <= end && limit.Err() == nil {
				nem.runFault(limit, step, at)
			}
		}
	})
	err := r.clients.RunLoad(r.ctx, r.stop, left, func() bool { return short() || !done.Load() })
	cancel()
	r.awaitHeals()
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
