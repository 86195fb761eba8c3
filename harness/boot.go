package harness

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/internal/faultkinds"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/internal/output"
	"github.com/capstan-dev/capstan/internal/settings"
	"github.com/capstan-dev/capstan/internal/startwatch"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/targets"
)

// closeTimeout limits the time for removing a cluster.
const closeTimeout = 2 * time.Minute

// boot starts the system, and prepares it for the first operation. Even after an error,
// there may be something to take down.
func (r *running) boot(ctx context.Context) error {
	defer r.hasBooted.Store(true)
	r.announceStart()
	sys, isNew, err := r.startCluster(ctx)
	r.system, r.isReused = sys, !isNew
	if what := borrowed(sys); what != "" {
		r.phase("%s is running already, so this run uses its containers as they are", what)
	}
	if err != nil {
		return err
	}
	if limit := r.Haste.Boot; limit > 0 { // the images are there by now
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, limit, fmt.Errorf("a hunt waits only for %v, unless it has a boot-timeout", limit))
		defer cancel()
	}
	if r.Plan.BootTimeout == plan.Default().BootTimeout {
		ctx = startwatch.Enable(ctx)
	}
	r.step("waiting until all nodes are ready")
	if err := preflight(ctx, r.Experiment, sys); err != nil {
		return err
	}
	requested := r.Experiment
	if err := r.adoptSettings(ctx); err != nil {
		return err
	}
	r.step("preparing the workload")
	if err := Prepare(ctx, sys, r.Workload); err != nil {
		return err
	}
	if err := syncDisks(ctx, sys.Cluster()); err != nil {
		return err
	}
	r.pods, err = r.placeClients(ctx, sys)
	if err != nil {
		return err
	}
	if n, ok := sys.(interface{ Notice() string }); ok && n.Notice() != "" { // what the user should know about a system
		r.phase("%s", n.Notice())
	}
	if isNew {
		r.Reuse.keepCluster(ctx, requested, sys)
	}
	return nil
}

func (r *running) announceStart() {
	verb, limits := "starting", ""
	if r.Topology.External {
		verb, limits = "connecting to", "; somebody else runs it, so faults can only cut off its clients"
	}
	what := r.Plan.Target + " with " + humanize.Count(r.Plan.Nodes, "node")
	if r.Topology.Pods {
		verb, what = "attaching to", "the pods of "+r.Plan.Target
	}
	r.phase("%s %s, seed %d%s", verb, what, r.Plan.Seed, limits)
}

// borrowed returns which containers were running before the run, or an empty text.
func borrowed(sys targets.System) string {
	if b, ok := sys.(targets.Borrowed); ok {
		return b.Borrowed()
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
	if cl.Prepare != nil && slices.ContainsFunc(s.plannedKinds(), s.needsHostAgent) {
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

func (s Experiment) needsHostAgent(kind string) bool {
	return faultkinds.Needs(s.kinds.Kind(kind))&faultkinds.ByHostAgent != 0
}

// bootError adds the cause to an error that occurred while the cluster started.
func (r *running) bootError(err error) error {
	var known *Error
	var setting *settings.Error
	var lacks *targets.LacksError
	switch {
	case r.Stop.Err() != nil:
		r.log.Info("the start was interrupted", "error", err)
		return withCause(Interrupted, errors.New("interrupted while the cluster was starting"))
	case errors.As(err, &known):
		return err
	case errors.As(err, &setting), errors.As(err, &lacks):
		return withCause(BadPlan, err)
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
	spec := r.Spec(filepath.Base(string(r.dir)), r.targetLog())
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
func (r *running) takeDown() error {
	if r.pods != nil {
		r.pods.Close()
	}
	sys := r.system
	if sys == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.ctx), closeTimeout)
	defer cancel()
	if err := sys.Logs(ctx, r.dir.Nodes()); err != nil {
		r.warn("collect node logs: %v", err)
	}
	if r.Topology.External { // only the data of the run is removed
		return withCause(Environment, sys.Close(ctx))
	}
	if r.reusable && r.Reuse.HasCluster() {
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
	return r.Reuse.remove(ctx, sys)
}

// syncDisks makes the installation of a system durable. A real machine has written it back
// long before its first power failure, even if no installer syncs it.
func syncDisks(ctx context.Context, c *cluster.Cluster) error {
	disks, can := c.Disks.(interface {
		Commit(ctx context.Context, node string) error
	})
	if !can {
		return nil
	}
	for _, node := range c.Nodes {
		if err := disks.Commit(ctx, node); err != nil {
			return err
		}
	}
	return nil
}
