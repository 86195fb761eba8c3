package nemesis

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/history"
)

// Reconciler changes the cluster to the state that the active faults want. Each
// part of a fault has a desired state, which is called a contribution. The
// Reconciler stores and merges all contributions. You can use a Reconciler from
// any task. Changes to the same area of the cluster (links, processes, clocks,
// disks or limits) run one after another.
type Reconciler struct {
	c  *cluster.Cluster
	rt cluster.Runtime

	mu            sync.Mutex // never held while a task waits
	contributions map[int]*contribution
	busy          [areas]bool
	processStates map[string]ProcessState  // the states that were applied last
	usualUsage    map[string]cluster.Usage // for each node, the usage before a fault limited the node
	clockDelay    map[string]time.Duration // for each node, the duration of the last clock change
	whenFrozen    map[string]answers       // see checkSilence
	traffic       traffic
	lastLinks     linkMeasurement
	limitPending  map[string]bool // dead nodes that must be limited after their restart
}

// contribution is the state that one part of a fault wants. This part is called
// the owner.
type contribution struct {
	desired DesiredState
	since   time.Duration
	touched touched // all links and nodes that the owner has changed so far
	lapsed  error   // set if the contribution ended before the heal of its fault
	masks   []history.Mask
}

// area is a group of things that faults change. Each area is locked, changed
// and measured separately.
type area int

const (
	areaLinks area = iota
	areaProcs
	areaClocks
	areaDisks
	areaLimits
	areas
)

// NewReconciler returns a Reconciler without contributions.
func NewReconciler(c *cluster.Cluster, rt cluster.Runtime) *Reconciler {
	return &Reconciler{
		c: c, rt: rt, contributions: map[int]*contribution{}, processStates: map[string]ProcessState{}, whenFrozen: map[string]answers{},
		usualUsage: map[string]cluster.Usage{}, clockDelay: map[string]time.Duration{}, limitPending: map[string]bool{},
	}
}

// DesiredState returns the merged state that all contributions want now.
func (b *Reconciler) DesiredState() DesiredState {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.desiredLocked()
}

func (b *Reconciler) desiredLocked() DesiredState {
	now := b.rt.Now()
	var all []DesiredState
	for _, id := range slices.Sorted(maps.Keys(b.contributions)) {
		s := b.contributions[id]
		all = append(all, s.desired.driftedAfter(now-s.since))
	}
	return Merge(all...)
}

// Apply changes the state that an owner wants to w, and then changes the
// cluster to the new merged state of all faults. Apply changes only links and
// nodes that this owner names now or has named before. After an error, you can
// call Apply again.
func (b *Reconciler) Apply(ctx context.Context, owner int, w DesiredState) error {
	b.mu.Lock()
	s := b.contributions[owner]
	if s == nil {
		s = &contribution{}
		b.contributions[owner] = s
	}
	t := s.touched.union(w.touches())
	held := t.areas()
	waiting := slices.ContainsFunc(t.procs, func(n string) bool { return b.limitPending[n] })
	if waiting && len(t.limit) == 0 {
		held = append(held, areaLimits)
	}
	b.mu.Unlock()
	if err := b.lockAreas(ctx, held); err != nil {
		return err
	}
	defer b.unlockAreas(held)
	b.mu.Lock()
	var before atRisk
	for _, o := range b.contributions {
		w := o.desired
		if len(w.Links.Cut)+len(w.Links.Shape) > 0 {
			before.links = append(before.links, o)
		}
		if len(w.Disks)+len(w.Clocks) > 0 {
			before.host = append(before.host, o)
		}
		if slices.ContainsFunc(slices.Collect(maps.Values(w.Procs)), ProcessState.isFrozen) {
			before.frozen = append(before.frozen, o)
		}
	}
	s.desired, s.since, s.touched = w, b.rt.Now(), t
	all := b.desiredLocked()
	b.noteMasks(false)
	b.mu.Unlock()
	err := b.reconcile(ctx, t, all, before)
	if waiting {
		err = errors.Join(err, b.limitRestarted(ctx, t.procs, all))
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.noteMasks(true)
	return err
}

// Release removes the desired state of an owner. The Reconciler remembers the
// links and nodes that the owner has changed until Forget is called.
func (b *Reconciler) Release(ctx context.Context, owner int) error {
	return b.Apply(ctx, owner, DesiredState{})
}

// Forget deletes all data about an owner whose fault is healed.
func (b *Reconciler) Forget(owner int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.contributions, owner)
}

// Lapsed returns an error if the owner's contribution ended before
// its heal.
func (b *Reconciler) Lapsed(owner int) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if s := b.contributions[owner]; s != nil {
		return s.lapsed
	}
	return nil
}

// touchedBy returns the links and nodes that the owner has changed so far.
func (b *Reconciler) touchedBy(owner int) touched {
	b.mu.Lock()
	defer b.mu.Unlock()
	if s := b.contributions[owner]; s != nil {
		return s.touched
	}
	return touched{}
}

func (t touched) areas() []area {
	var all []area
	for a, n := range [areas]int{len(t.links), len(t.procs), len(t.clocks), len(t.disks), len(t.limit)} {
		if n > 0 {
			all = append(all, area(a))
		}
	}
	return all
}

// pollLock is how long a task sleeps between two attempts to lock an area. A
// simulation has no other way to wait.
const pollLock = time.Millisecond

// lockAreas locks several areas. The order is always the same, to prevent
// deadlocks.
func (b *Reconciler) lockAreas(ctx context.Context, held []area) error {
	for i, a := range held {
		for !b.tryLock(a) {
			if err := b.rt.Sleep(ctx, pollLock); err != nil {
				b.unlockAreas(held[:i])
				return fmt.Errorf("wait for another fault: %w", err)
			}
		}
	}
	return nil
}

func (b *Reconciler) tryLock(a area) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.busy[a] {
		return false
	}
	b.busy[a] = true
	return true
}

func (b *Reconciler) unlockAreas(held []area) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, a := range held {
		b.busy[a] = false
	}
}

// reconcile changes everything in t to the merged state of all faults. If one
// change fails, reconcile still makes the other changes. Disks and limits are
// changed first, because processes may need them to start. The parameter
// `before` contains the contributions that were in force until now.
func (b *Reconciler) reconcile(ctx context.Context, t touched, all DesiredState, before atRisk) error {
	var errs []error
	if len(t.links) > 0 {
		errs = append(errs, b.reconcileLinks(ctx, all.Links, before.links))
	}
	if len(t.disks) > 0 {
		errs = append(errs, b.reconcileDisks(ctx, t.disks, all.Disks, before.host))
	}
	for _, n := range t.limit {
		errs = append(errs, b.reconcileLimits(ctx, n, all.Limits[n]))
	}
	for _, n := range t.procs {
		if err := b.reconcileProcess(ctx, n, all.Procs[n], before.frozen); !b.noteLapse(err, before.host) {
			errs = append(errs, err)
		}
	}
	if len(t.clocks) > 0 {
		errs = append(errs, b.reconcileClocks(ctx, t.clocks, all.Clocks, before.host))
	}
	return errors.Join(errs...)
}

// atRisk contains the contributions that end early if an agent heals its node
// by itself. A link agent applies the contributions in the field `links`, and
// the host agent applies those in the field `host`.
// The contributions in the field `frozen` stop servers without ending them.
type atRisk struct{ links, host, frozen []*contribution }

// noteLapse returns true if `err` means that an agent had healed its faults by
// itself. It then marks the given contributions as lapsed. Despite this error,
// the current change has succeeded.
func (b *Reconciler) noteLapse(err error, of []*contribution) bool {
	if !errors.Is(err, cluster.ErrLapsed) {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, s := range of {
		s.lapsed = err
	}
	return true
}

// reconcileDisks changes the disks of the given nodes. If the agent had healed
// by itself, reconcileDisks also applies the states of all other disks again.
func (b *Reconciler) reconcileDisks(ctx context.Context, nodes []string, all map[string]cluster.Disk, before []*contribution) error {
	return b.applyToNodes(ctx, nodes, slices.Sorted(maps.Keys(all)), before, func(ctx context.Context, n string) error {
		if err := b.c.Disks.Apply(ctx, n, all[n]); err != nil {
			return fmt.Errorf("change the disk of %s: %w", n, err)
		}
		return nil
	})
}

func (b *Reconciler) reconcileClocks(ctx context.Context, nodes []string, all map[string]cluster.Skew, before []*contribution) error {
	return b.applyToNodes(ctx, nodes, slices.Sorted(maps.Keys(all)), before, b.reconcileClock)
}

// nodeTimeout is the time limit for a change of one clock or disk. Without it, a
// node that does not answer would use up the time for the nodes after it.
const nodeTimeout = 10 * time.Second

// applyToNodes calls the function `change` for each node in the list `nodes`. If an
// agent had healed its node by itself, applyToNodes then calls the function for
// every node in the list `all`.
func (b *Reconciler) applyToNodes(ctx context.Context, nodes, all []string, before []*contribution, change func(ctx context.Context, node string) error) error {
	do := func(node string) error {
		limit, cancel := b.rt.WithTimeout(ctx, nodeTimeout)
		defer cancel()
		return change(limit, node)
	}
	var errs []error
	for _, n := range nodes {
		err := do(n)
		if b.noteLapse(err, before) {
			for _, n := range all {
				if err := do(n); !errors.Is(err, cluster.ErrLapsed) {
					errs = append(errs, err)
				}
			}
			continue
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// reconcileLinks applies the state of all links.
func (b *Reconciler) reconcileLinks(ctx context.Context, state cluster.LinkState, before []*contribution) error {
	if err := b.c.Net.Apply(ctx, state); err != nil && !b.noteLapse(err, before) {
		return fmt.Errorf("apply link state: %w", err)
	}
	return nil
}

// reconcileClock sets a clock to the sum of the skews that the faults want.
// reconcileClock also records how long this took. While a drifting clock is
// being set, it does not drift, so it may be behind afterwards.
func (b *Reconciler) reconcileClock(ctx context.Context, node string) error {
	began := b.rt.Now()
	if err := b.c.Clocks.Skew(ctx, node, b.DesiredState().Clocks[node]); err != nil {
		return fmt.Errorf("set the clock of %s: %w", node, err)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.clockDelay[node] = b.rt.Now() - began
	return nil
}

// expectedClock returns the offset `want` that a node's clock should have now.
// A drifting clock may be behind by up to `less`, because it did not drift
// while it was being set.
func (b *Reconciler) expectedClock(node string) (want, less time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	s := b.desiredLocked().Clocks[node]
	return s.Offset, time.Duration(s.Drift * float64(b.clockDelay[node]))
}

// reconcileLimits limits a node. The usage of a dead server cannot be measured,
// so a dead server is limited after its restart.
func (b *Reconciler) reconcileLimits(ctx context.Context, node string, l cluster.Limits) error {
	err := b.c.Limits.Limit(ctx, node, l)
	dead := err != nil && b.isDead(ctx, node)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.limitPending[node] = dead
	if err != nil && !dead {
		return fmt.Errorf("limit %s: %w", node, err)
	}
	return nil
}

// limitRestarted limits those nodes that run now, but were dead when their
// limit was requested.
func (b *Reconciler) limitRestarted(ctx context.Context, nodes []string, all DesiredState) error {
	var errs []error
	for _, n := range nodes {
		b.mu.Lock()
		late := b.limitPending[n]
		b.mu.Unlock()
		if late && all.Procs[n] == Running {
			errs = append(errs, b.reconcileLimits(ctx, n, all.Limits[n]))
		}
	}
	return errors.Join(errs...)
}

func (f ProcessState) isFrozen() bool { return f == Suspended || f == Paused }

// reconcileProcess brings a server process into the wanted state, from any
// other state. If the process should be frozen until now, but runs, the
// contributions in the list `frozen` have ended early.
func (b *Reconciler) reconcileProcess(ctx context.Context, node string, want ProcessState, frozen []*contribution) error {
	p := b.c.Procs
	is, err := p.State(ctx, node)
	if err != nil {
		return fmt.Errorf("check the process of %s: %w", node, err)
	}
	b.mu.Lock()
	was := b.processStates[node]
	for _, s := range frozen {
		if was.isFrozen() && is == cluster.Running && slices.Contains(s.touched.procs, node) {
			s.lapsed = fmt.Errorf("%s: %w: the server runs again", node, cluster.ErrLapsed)
		}
	}
	b.mu.Unlock()
	if is == want.ClusterState() && !(want == Crashed && was != Crashed) {
		b.setProcessState(node, want)
		return nil
	}
	if is == cluster.Gone && want == Running {
		b.setProcessState(node, want)
		return nil // there is nothing left to heal
	}
	if is == cluster.Dead && was < Stopped && want != Running && want < Stopped {
		return nil // the process died by itself, and a dead process cannot be frozen
	}
	// A process can be killed in any state. For all other changes, the process
	// must run first.
	if want < Killed {
		if err := wakeUp(ctx, p, node, is); err != nil {
			return fmt.Errorf("revive %s: %w", node, err)
		}
	}
	err = b.enterProcessState(ctx, node, want)
	if err == nil || errors.Is(err, cluster.ErrLapsed) {
		b.setProcessState(node, want)
	}
	if err != nil {
		return fmt.Errorf("bring %s into the state %s: %w", node, want.ClusterState(), err)
	}
	return nil
}

// restartDead restarts servers that died although no fault wants them dead, for
// example after a disk error. The result lists the nodes of these servers.
func (b *Reconciler) restartDead(ctx context.Context, nodes []string) ([]string, error) {
	if b.c.Procs == nil || len(nodes) == 0 {
		return nil, nil
	}
	held := []area{areaProcs}
	if err := b.lockAreas(ctx, held); err != nil {
		return nil, err
	}
	defer b.unlockAreas(held)
	var revived []string
	for _, n := range nodes {
		if b.DesiredState().Procs[n] != Running {
			continue
		}
		is, err := b.c.Procs.State(ctx, n)
		if err != nil {
			return revived, fmt.Errorf("check the process of %s: %w", n, err)
		}
		if is != cluster.Dead {
			continue
		}
		if err := b.c.Procs.Start(ctx, n); err != nil {
			return revived, fmt.Errorf("start %s, which had died: %w", n, err)
		}
		revived = append(revived, n)
	}
	return revived, nil
}

func (b *Reconciler) setProcessState(node string, f ProcessState) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.processStates[node] = f
	delete(b.whenFrozen, node)
}

// wakeUp makes a process run, from any other state.
func wakeUp(ctx context.Context, p cluster.Processes, node string, is cluster.State) error {
	switch is {
	case cluster.Paused:
		return p.Resume(ctx, node)
	case cluster.Suspended:
		return p.Continue(ctx, node)
	case cluster.Dead:
		return p.Start(ctx, node)
	}
	return nil
}

func (b *Reconciler) enterProcessState(ctx context.Context, node string, want ProcessState) error {
	switch want {
	case Suspended:
		return b.c.Procs.Suspend(ctx, node)
	case Paused:
		return b.c.Procs.Pause(ctx, node)
	case Stopped:
		return b.c.Procs.Stop(ctx, node)
	case Killed:
		return b.c.Procs.Kill(ctx, node)
	case Crashed:
		return b.c.Disks.Crash(ctx, node)
	}
	return nil
}

// HealAll removes all desired states and resets the cluster, even parts that no
// fault has changed. HealAll continues after errors, and returns all of them.
func (b *Reconciler) HealAll(ctx context.Context) error {
	held := []area{areaLinks, areaProcs, areaClocks, areaDisks, areaLimits}
	if err := b.lockAreas(ctx, held); err != nil {
		return err
	}
	defer b.unlockAreas(held)
	b.mu.Lock()
	for owner, s := range b.contributions {
		// If the reset fails, a later heal of this owner must know what to repair and to measure.
		b.contributions[owner] = &contribution{touched: s.touched}
	}
	clear(b.processStates)
	clear(b.limitPending)
	b.mu.Unlock()
	return HealAll(ctx, b.c)
}

// HealAll resets links, disks, limits, processes and clocks of a cluster, no
// matter who changed them. An error that wraps cluster.ErrLapsed means that the
// cluster is healed now, but an agent had died or had healed its node before.
func HealAll(ctx context.Context, c *cluster.Cluster) error {
	var errs []error
	say := func(what string, err error) {
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", what, err))
		}
	}
	briefly := func(what string, step func(context.Context) error) {
		limit, cancel := ctx, func() {}
		if c.Runtime == nil { // simulated nodes always answer
			limit, cancel = context.WithTimeout(ctx, 2*nodeTimeout)
		}
		defer cancel()
		say(what, step(limit))
	}
	if c.Net != nil {
		say("heal network", c.Net.Apply(ctx, cluster.LinkState{}))
	}
	for _, n := range c.Nodes {
		if c.Disks != nil {
			briefly("heal the disk of "+n, func(ctx context.Context) error { return c.Disks.Apply(ctx, n, cluster.Disk{}) })
		}
		if c.Limits != nil {
			briefly("reset the limits of "+n, func(ctx context.Context) error { return c.Limits.Limit(ctx, n, cluster.Limits{}) })
		}
		if c.Procs != nil {
			is, err := c.Procs.State(ctx, n)
			say("check the process of "+n, err)
			say("revive "+n, wakeUp(ctx, c.Procs, n, is))
		}
		if c.Clocks != nil {
			briefly("reset the clock of "+n, func(ctx context.Context) error { return c.Clocks.Skew(ctx, n, cluster.Skew{}) })
		}
	}
	return errors.Join(errs...)
}
