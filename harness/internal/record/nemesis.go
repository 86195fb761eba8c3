package record

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/harness/internal/load"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/nemesis"
	"github.com/capstan-dev/capstan/plan"
)

// CutShort begins the error of a fault whose injection did not get to its end.
const CutShort = "the run ended before it was in force"

// verifyTimeout is the time limit for the last measurement of a fault.
const verifyTimeout = 30 * time.Second

// nemesisTask injects and heals the faults of a schedule at their times. Each
// fault has its own task.
type nemesisTask struct {
	timeline *load.Timeline
	clients  load.Clients
	cluster  *cluster.Cluster
	nemesis  *nemesis.Nemesis
	schedule nemesis.Schedule
	say      func(string)

	// Heals continue after the end of the run's context, until the context healing
	// ends. giveUp ends it.
	healing context.Context
	giveUp  context.CancelFunc
	end     atomic.Int64 // when the run must be over, on the clock of the history

	mu      sync.Mutex // never held while a task waits
	running int
	missed  []string        // steps whose trigger never occurred
	kinds   map[string]bool // for each kind of fault that was injected, whether it was ever in force
}

// run starts a task for each step of the schedule, at the time of the step.
// Steps with a trigger start at once and wait for the trigger. run returns when
// ctx ends or all tasks have started. isDone reports whether all tasks have
// ended.
func (n *nemesisTask) run(ctx context.Context) {
	for _, step := range n.schedule {
		if step.On != (plan.Trigger{}) {
			n.startTask(func() { n.runTriggered(ctx, step) })
		}
	}
	for _, step := range n.schedule {
		if step.On != (plan.Trigger{}) {
			continue
		}
		if n.timeline.Runtime.Sleep(ctx, step.At-n.timeline.Now()) != nil {
			return
		}
		n.startTask(func() { n.runFault(ctx, step, step.At) })
	}
}

// startTask runs f in a new task, and counts the task until f returns.
func (n *nemesisTask) startTask(f func()) {
	n.count(1)
	n.timeline.Runtime.Go(func() {
		defer n.timeline.Runtime.Wake()
		defer n.count(-1)
		f()
	})
}

func (n *nemesisTask) count(d int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.running += d
}

func (n *nemesisTask) isDone() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.running == 0
}

// runFault injects one fault, waits for its duration, and heals it.
func (n *nemesisTask) runFault(ctx context.Context, step nemesis.Step, at time.Duration) {
	n.timeline.Faults.Add(1)
	defer n.timeline.Faults.Add(-1)
	id := n.nemesis.Number()
	plain := history.FaultDetail{ID: id, Fault: step.Fault.Name()}
	n.recordEvent(history.Invoke, "start", plain, nil)
	detail, err := n.nemesis.Start(ctx, id, step.Fault)
	if err != nil && ctx.Err() != nil && detail.State == history.Invalid {
		err = fmt.Errorf("%s: %w", CutShort, err)
	}
	detail.For = step.For
	n.recordEvent(history.Info, "start", detail, err)

	seen := history.Window{FaultDetail: detail, Started: err == nil}
	last := plain
	if err == nil {
		_ = n.timeline.Runtime.Sleep(ctx, n.remainingDuration(step, at, n.timeline.Now())) // if ctx ends first, the fault is healed early
		last = n.verify(id, detail)
	}
	n.recordEvent(history.Invoke, "stop", last, nil)
	healed, herr := n.nemesis.Heal(n.healing, id)
	if herr != nil && n.healing.Err() != nil {
		herr = errors.New("the run had to end before it was healed")
	}
	n.recordEvent(history.Info, "stop", healed, herr)
	seen.Last, seen.After = last, healed
	n.noteForce(detail.Kind(), seen.Force() == history.InForce)
	n.timeline.Flush()
	n.startTask(func() { n.restartCrashed(ctx) })
}

// remainingDuration returns how much longer a fault lasts. `at` is the time at
// which the fault should have begun, and `now` is the time at which it came
// into force. The fault lasts as long as the plan says, but it ends before the
// next fault that must not overlap with it. If a slow machine delayed the
// fault, it still lasts for at least half of its planned duration.
func (n *nemesisTask) remainingDuration(step nemesis.Step, at, now time.Duration) time.Duration {
	d := step.For
	for _, next := range n.schedule {
		if next.On == (plan.Trigger{}) && next.At >= at+step.For {
			d = min(d, next.At-now)
		}
	}
	return max(d, step.For/2)
}

func (n *nemesisTask) noteForce(kind string, inForce bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.kinds[kind] = n.kinds[kind] || inForce
}

// restartCrashed restarts servers that die late: because of a fault, but after
// its heal.
func (n *nemesisTask) restartCrashed(ctx context.Context) {
	n.nemesis.RestartLateDeaths(ctx, func(node string, err error) {
		if err != nil {
			n.say(fmt.Sprintf("cannot start a server again that a fault had killed: %v", err))
			return
		}
		n.say(fmt.Sprintf("%s had died of a fault after its heal and was started again", node))
	})
}

// verify measures a fault again right before its heal. A fault that cannot be
// measured is not proven.
func (n *nemesisTask) verify(id int, start history.FaultDetail) history.FaultDetail {
	limit, cancel := n.timeline.Runtime.WithTimeout(n.healing, verifyTimeout)
	defer cancel()
	d, err := n.nemesis.Verify(limit, id)
	if err != nil {
		d = start
		d.Proven, d.Proof, d.State, d.Links = false, err.Error(), history.Invalid, nil
	}
	// These fields do not change, and the start event already has them.
	d.Cut, d.Sides, d.Before, d.For = nil, nil, "", 0
	return d
}

// recordEvent writes an event. When an injection begins, most details of the
// fault are not known yet.
func (n *nemesisTask) recordEvent(kind history.Kind, verb string, d history.FaultDetail, err error) {
	n.recordEventAt(n.timeline.Now(), kind, verb, d, err)
}

// latestNow returns a time that the clock of the history has not passed yet.
func (n *nemesisTask) latestNow() time.Duration {
	_, most := n.clients.Ahead()
	return n.timeline.Now() + most
}

// recordEventAt takes a time of Timeline.Now. If the history has another clock, each action
// begins as early and ends as late as that clock may have shown.
func (n *nemesisTask) recordEventAt(at time.Duration, kind history.Kind, verb string, d history.FaultDetail, err error) {
	least, most := n.clients.Ahead()
	if kind == history.Invoke {
		at = max(0, at+least)
	} else {
		at = max(0, at+most)
	}
	d.Masks = slices.Clone(d.Masks)
	for i := range d.Masks { // convert the times to the clock of the history
		d.Masks[i].From += least - n.timeline.Origin
		d.Masks[i].To += most - n.timeline.Origin
	}
	value, merr := json.Marshal(d)
	if merr != nil {
		err = errors.Join(err, merr)
	}
	e := history.Event{Time: at, Process: history.Nemesis, Kind: kind, F: verb + "-" + d.Kind(), Value: value}
	if err != nil {
		e.Err = err.Error()
	}
	n.timeline.Record(e)
}

// These are the intervals at which triggers are checked. Only the system itself
// knows its leader, so each check for a new leader sends a request to it.
const (
	pollCount  = time.Millisecond
	pollLeader = 100 * time.Millisecond
)

// runTriggered waits until the trigger of a step occurs, and then injects the fault of the step.
func (n *nemesisTask) runTriggered(ctx context.Context, step nemesis.Step) {
	if err := n.waitForTrigger(ctx, step.On); err != nil {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.missed = append(n.missed, fmt.Sprintf("fault %v never began: %v", step, err))
		return
	}
	n.runFault(ctx, step, n.timeline.Now())
}

func (n *nemesisTask) waitForTrigger(ctx context.Context, t plan.Trigger) error {
	switch t.Event {
	case plan.LeaderChange:
		return n.waitForLeaderChange(ctx)
	case plan.NthInfo:
		return n.waitForCount(ctx, func() int64 { return n.timeline.Infos.Load() }, t)
	}
	return n.waitForCount(ctx, func() int64 { return n.timeline.Invoked.Load() }, t)
}

func (n *nemesisTask) waitForCount(ctx context.Context, count func() int64, t plan.Trigger) error {
	for count() < int64(t.N) {
		if n.timeline.Runtime.Sleep(ctx, pollCount) != nil {
			return fmt.Errorf("there were %d of %d", count(), t.N)
		}
	}
	return nil
}

// waitForLeaderChange waits until the primaries of the system have changed. If
// the system has no primary, for example during an election, this does not
// count as a change.
func (n *nemesisTask) waitForLeaderChange(ctx context.Context) error {
	if n.cluster.Primaries == nil {
		return errors.New("the target does not say which node is primary")
	}
	var first []string
	for {
		now, err := n.cluster.Primaries(ctx)
		slices.Sort(now)
		switch {
		case err != nil || len(now) == 0:
		case first == nil:
			first = now
		case !slices.Equal(first, now):
			return nil
		}
		if n.timeline.Runtime.Sleep(ctx, pollLeader) != nil {
			return errors.New("the leader did not change")
		}
	}
}
