package nemesis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/history"
)

// Nemesis injects faults into a cluster, proves that each fault is in force,
// and heals each fault separately. Any number of faults can be active at the
// same time. You can use a Nemesis from any task of the cluster's runtime, with
// or without a run.
type Nemesis struct {
	c          *cluster.Cluster
	rt         cluster.Runtime
	seed       uint64
	reconciler *Reconciler

	mu     sync.Mutex // never held while a task waits
	active []*activeFault
	last   int // number of the latest fault
	owners int
	kinds  []string                 // see Injected
	mayDie map[string]time.Duration // for each node, the time until which its server may die: see RestartLateDeaths
}

// activeFault is a fault that has started and is not healed yet.
type activeFault struct {
	parts  []*activePart
	detail history.FaultDetail
	lapsed error
	// undone is set if the injection failed and the fault was healed at
	// once.
	undone *history.FaultDetail
}

// New returns a Nemesis for a cluster without faults. The random choices of
// each fault depend only on the seed and the fault's number.
func New(c *cluster.Cluster, rt cluster.Runtime, seed uint64) *Nemesis {
	return &Nemesis{c: c, rt: rt, seed: seed, reconciler: NewReconciler(c, rt), mayDie: map[string]time.Duration{}}
}

func (n *Nemesis) newOwner() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.owners++
	return n.owners
}

// Number returns the number for the next fault. The caller passes this number
// to Start.
func (n *Nemesis) Number() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.last++
	return n.last
}

// These are the time limits for the injection of one step and for the heal of a
// fault. A Verb, such as a membership change, may have to move data, so it gets
// more time.
const (
	partTimeout = time.Minute
	verbTimeout = 5 * time.Minute
)

// Start injects a fault and measures whether it is in force. The field Proven
// of the returned detail contains the result. The parameter `id` must come from
// Number. If the injection fails, a part of the fault may be in force. Start then
// heals this part at once, and the error says whether this succeeded. The caller
// must call Heal also in this case. When ctx ends, no further step starts, but a
// step that has already begun is completed.
func (n *Nemesis) Start(ctx context.Context, id int, f Fault) (detail history.FaultDetail, err error) {
	a := &activeFault{detail: history.FaultDetail{ID: id, Fault: f.Name(), State: history.Prepared}}
	n.mu.Lock()
	n.active = append(n.active, a)
	n.mu.Unlock()
	defer func() {
		if p := recover(); p != nil {
			err = panicError("inject "+f.Name(), p)
		}
		if err != nil && len(n.parts(a)) > 0 {
			err = n.undoFailed(ctx, a, err)
		}
		detail = n.updateDetail(a, func(d *history.FaultDetail) {
			if err != nil {
				d.State, d.Proven = history.Invalid, false
			}
		})
	}()
	rng := rand.New(rand.NewPCG(n.seed, uint64(id)))
	var before []string
	var texts stepTexts
	for i, part := range listSteps(f, rng) {
		if i > 0 {
			if err := n.rt.Sleep(ctx, part.After); err != nil {
				return a.detail, err
			}
		}
		action, err := n.resolvePart(ctx, part.Fault, rng, before)
		if err != nil {
			return a.detail, err
		}
		nodes, err := n.startPart(ctx, a, part.Fault, action, rng)
		if err != nil {
			return a.detail, err
		}
		before = nodes
		texts.add(part.After, action)
		n.updateDetail(a, func(d *history.FaultDetail) { d.Drawn = texts.drawn() })
	}
	return a.detail, nil
}

// undoFailed heals a fault whose injection has failed with the given error.
// Otherwise the fault would stay in force on some nodes.
func (n *Nemesis) undoFailed(ctx context.Context, a *activeFault, failed error) error {
	limit, cancel := n.rt.WithTimeout(context.WithoutCancel(ctx), partTimeout)
	defer cancel()
	d, err := n.healOnce(limit, a)
	if err != nil || !d.Proven {
		return fmt.Errorf("%w; parts of the fault may still be in force: %w", failed, cmp.Or(err, errors.New(d.Proof)))
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	a.undone = &d
	return fmt.Errorf("%w; the fault was healed at once", failed)
}

// startPart injects one step and returns its target nodes. If ctx ends before
// the injection begins, the cluster is not changed.
func (n *Nemesis) startPart(ctx context.Context, a *activeFault, f Fault, action Action, rng *rand.Rand) ([]string, error) {
	short, cancel := n.rt.WithTimeout(ctx, partTimeout)
	defer cancel()
	act, err := n.prepare(short, action, rng)
	if err != nil {
		return nil, err
	}
	n.mu.Lock()
	first := len(a.parts) == 0
	a.parts = append(a.parts, act)
	n.kinds = unique(append(n.kinds, KindNames(f)...), cmp.Compare)
	n.mu.Unlock()
	limit, cancel := n.rt.WithTimeout(context.WithoutCancel(ctx), act.timeLimit())
	defer cancel()
	d, err := act.inject(limit)
	n.updateDetail(a, func(all *history.FaultDetail) { joinDetails(all, d, first) })
	return act.action.Nodes, err
}

// panicError turns a panic in a fault into an error, so that the fault is still
// healed. If the value of the panic is neither an error nor a text, panicError
// panics again, because a runtime may end its tasks with such a panic.
func panicError(what string, p any) error {
	switch p.(type) {
	case error, string, fmt.Stringer:
		return fmt.Errorf("%s: panic: %v", what, p)
	}
	panic(p)
}

// updateDetail changes the history's description of a fault, and returns it.
func (n *Nemesis) updateDetail(a *activeFault, change func(*history.FaultDetail)) history.FaultDetail {
	n.mu.Lock()
	defer n.mu.Unlock()
	change(&a.detail)
	return a.detail
}

// joinDetails adds the description of one part to that of the whole fault.
func joinDetails(all *history.FaultDetail, d history.FaultDetail, first bool) {
	if first {
		d.ID = all.ID
		if d.Kind() != all.Kind() || strings.Contains(all.Fault, " + ") {
			d.Fault, d.Proof = all.Fault, d.Fault+": "+d.Proof
		}
		*all = d
		return
	}
	nodes := slices.Concat(all.Nodes, d.Nodes)
	slices.Sort(nodes)
	all.Nodes = slices.Compact(nodes)
	all.Cut = append(all.Cut, d.Cut...)
	if all.Sides == nil {
		all.Sides = d.Sides
	}
	all.Links = append(all.Links, d.Links...)
	all.Before = joinTexts(all.Before, d.Before)
	all.Proof = joinTexts(all.Proof, d.Proof)
	all.Masks = append(all.Masks, d.Masks...)
	if all.Felt != history.WasFelt && d.Felt != "" {
		all.Felt, all.Met = d.Felt, d.Met
	} else if d.Felt == history.WasFelt {
		all.Met = joinTexts(all.Met, d.Met)
	}
	// If another fault hides a part of this fault, the hidden part does not
	// change the result for the whole fault.
	if all.State == history.Masked || !d.Proven && d.State != history.Masked || d.Proven && all.Proven {
		all.Proven, all.State = d.Proven, d.State
	}
}

func joinTexts(a, b string) string {
	if a == "" || b == "" {
		return a + b
	}
	return a + "; then " + b
}

// findActive returns the active fault with this number.
func (n *Nemesis) findActive(id int) (*activeFault, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, a := range n.active {
		if a.detail.ID == id {
			return a, nil
		}
	}
	return nil, fmt.Errorf("no fault %d is in force", id)
}

// Verify measures again whether a fault is in force.
func (n *Nemesis) Verify(ctx context.Context, id int) (history.FaultDetail, error) {
	a, err := n.findActive(id)
	if err != nil {
		return history.FaultDetail{}, err
	}
	all := history.FaultDetail{ID: id, Fault: a.detail.Fault}
	for i, act := range n.parts(a) {
		d, err := act.verify(ctx)
		if err != nil {
			all.State, all.Proven = history.Invalid, false
			return all, fmt.Errorf("verify %s: %w", a.detail.Fault, err)
		}
		joinDetails(&all, d, i == 0)
	}
	all.Fault = a.detail.Fault
	return n.updateDetail(a, func(d *history.FaultDetail) {
		d.Proven, d.Proof, d.Links, d.State = all.Proven, all.Proof, all.Links, all.State
		d.Felt, d.Met, d.Masks = all.Felt, all.Met, all.Masks
		if !all.Proven && all.State != history.Masked {
			d.State = history.Invalid
		}
	}), nil
}

// retryHeal is the pause between two attempts to heal a fault.
const retryHeal = 200 * time.Millisecond

// Heal removes one fault and leaves all other faults in force. Heal tries again
// until the heal is proven, the context ends, or the time limit is reached. If
// the heal failed, the fault stays in the list. If the fault had ended by
// itself before the heal, the field Lapsed of the detail explains this.
func (n *Nemesis) Heal(ctx context.Context, id int) (history.FaultDetail, error) {
	a, err := n.findActive(id)
	if err != nil {
		return history.FaultDetail{}, err
	}
	if a.undone != nil {
		n.forget(a)
		return *a.undone, nil
	}
	long := partTimeout
	for _, act := range n.parts(a) {
		long = max(long, act.timeLimit())
	}
	ctx, cancel := n.rt.WithTimeout(ctx, long)
	defer cancel()
	var last history.FaultDetail
	var lastErr error
	for try := 1; ; try++ {
		d, err := n.healOnce(ctx, a)
		if ctx.Err() != nil && try > 1 {
			d, err = last, lastErr // the last full attempt is more informative than an interrupted one
		}
		last, lastErr = d, err
		if err == nil && d.Proven {
			n.forget(a)
			if a.lapsed != nil {
				d.Lapsed = a.lapsed.Error()
			}
			return d, nil
		}
		if errors.Is(err, cluster.ErrGone) || n.rt.Sleep(ctx, retryHeal) != nil {
			d.State, d.Proven = history.Invalid, false
			return d, err
		}
	}
}

// healOnce heals the parts of a fault in reverse order.
func (n *Nemesis) healOnce(ctx context.Context, a *activeFault) (history.FaultDetail, error) {
	all := history.FaultDetail{ID: a.detail.ID, Fault: a.detail.Fault, Proven: true, State: history.Healed, Proof: "nothing was injected"}
	var errs []error
	parts := n.parts(a)
	for i, act := range slices.Backward(parts) {
		d, err := act.heal(ctx)
		if err != nil {
			errs = append(errs, err)
			d.Proven = false
		}
		joinDetails(&all, d, i == len(parts)-1)
		if err := n.reconciler.Lapsed(act.owner); err != nil {
			a.lapsed = err
		}
	}
	all.Fault, all.Before = a.detail.Fault, ""
	return all, errors.Join(errs...)
}

func (n *Nemesis) parts(a *activeFault) []*activePart {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(a.parts)
}

func (n *Nemesis) forget(a *activeFault) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.active = slices.DeleteFunc(n.active, func(x *activeFault) bool { return x == a })
	for _, act := range a.parts {
		n.reconciler.Forget(act.owner)
	}
}

// List returns the faults that are not healed, in the order of their start,
// with their latest measurements.
func (n *Nemesis) List() []history.FaultDetail {
	n.mu.Lock()
	defer n.mu.Unlock()
	var all []history.FaultDetail
	for _, a := range n.active {
		if a.undone == nil {
			all = append(all, a.detail)
		}
	}
	return all
}

// Injected returns the sorted names of the kinds whose injection has begun, even
// if it failed, was not proven, or is healed. A fault that a mix did not draw is
// not among them, nor is a step that never began.
func (n *Nemesis) Injected() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.kinds)
}

// DesiredState returns the merged desired state of all active faults.
func (n *Nemesis) DesiredState() DesiredState { return n.reconciler.DesiredState() }

// HealAll heals all faults in the list. Then HealAll resets links, disks,
// limits, processes and clocks, no matter who changed them. HealAll continues
// after errors, and returns all of them.
func (n *Nemesis) HealAll(ctx context.Context) error {
	n.mu.Lock()
	left := slices.Clone(n.active)
	n.mu.Unlock()
	var errs []error
	for _, a := range slices.Backward(left) {
		if a.undone != nil {
			n.forget(a)
			continue
		}
		d, err := n.healOnce(ctx, a)
		if err == nil && !d.Proven {
			err = errors.New(d.Proof)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("heal fault %d %s: %w", d.ID, d.Fault, err))
			continue
		}
		n.forget(a)
	}
	return errors.Join(append(errs, n.reconciler.HealAll(ctx))...)
}
