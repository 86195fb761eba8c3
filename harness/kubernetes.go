package harness

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/harness/internal/load"
	"github.com/capstan-dev/capstan/harness/internal/remote"
	"github.com/capstan-dev/capstan/internal/clientpod"
	"github.com/capstan-dev/capstan/internal/faultkinds"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/nemesis"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/targets"
)

// DockerFaults lists the kinds of faults that capstan cannot cause on Kubernetes,
// because they need the machine of a node or replace its container.
func DockerFaults() []string { return faultkinds.DockerOnly(faultkinds.Named()) }

// placeNodes checks where the plan wants the nodes to run, and gives the topology
// the faults that are possible there.
func (s *Experiment) placeNodes(p plan.Plan) error {
	var errs []error
	refuse := func(field, format string, args ...any) {
		errs = append(errs, p.LocateError(field, fmt.Errorf(format, args...)))
	}
	if p.ClientsFrom > p.Concurrency {
		refuse("clients-from", "%d pods need at least as many clients, and the concurrency is %d", p.ClientsFrom, p.Concurrency)
	}
	if p.ClientsFrom > 0 && !s.Topology.Pods && p.On != plan.OnKubernetes {
		refuse("clients-from", "the setting clients-from only has an effect on Kubernetes; add --on kubernetes")
	}
	switch {
	case s.Topology.Pods && p.On == plan.OnDocker:
		refuse("on", "the nodes of %s are pods, which only run on kubernetes", p.Target)
	case s.Topology.Pods:
	case p.On != "" && !s.startsContainers() && (p.On == plan.OnKubernetes || !plan.IsFileName(p.Target)):
		refuse("on", "capstan starts no containers for target %s, so the setting on has no effect", p.Target)
	case p.On == plan.OnKubernetes && plan.IsFileName(p.Target):
		refuse("on", "capstan starts the image of %s only in Docker; on Kubernetes, start the pods yourself, and select them with the field pods", p.Target)
	case p.On == plan.OnKubernetes:
		if p.Disk != "" && p.Disk != plan.Disks()[0] {
			refuse("disk", "disks of the kind %s only work in Docker", p.Disk)
		}
		s.moveFaultsToKubernetes()
	default:
		for _, f := range [][2]string{{"context", p.Context}, {"namespace", p.Namespace}, {"agent-image", p.AgentImage}} {
			if f[1] != "" {
				refuse(f[0], "the setting %s only has an effect on Kubernetes; add --on kubernetes", f[0])
			}
		}
	}
	return errors.Join(errs...)
}

// moveFaultsToKubernetes takes the powers of Docker from the topology, and gives it machines.
func (s *Experiment) moveFaultsToKubernetes() {
	t := s.Topology
	t.Faults = slices.DeleteFunc(slices.Clone(t.Faults), func(name string) bool {
		return faultkinds.Needs(s.kinds.Kind(name))&faultkinds.OnlyDocker != 0
	})
	if machine := nemesis.Machine(); s.kinds.Missing(t.Faults, machine) == nemesis.Machines {
		t.Faults = append(t.Faults, machine.Name)
	}
	s.Topology = t.WithKinds(s.catalog.Faults)
}

// explainByEngine returns an error if the engine is the reason why a topology lacks
// the powers for a kind of fault.
func explainByEngine(p plan.Plan, kind string, missing nemesis.Powers, t targets.Topology) error {
	switch {
	case (t.Pods || p.On == plan.OnKubernetes) && missing&faultkinds.OnlyDocker != 0:
		return fmt.Errorf("fault %s only works in Docker, because capstan has no access to the machines of Kubernetes", kind)
	case t.Pods && missing&faultkinds.OnProcesses != 0:
		return fmt.Errorf("fault %s cannot work in your own pods: the first process of a container ignores SIGKILL and SIGSTOP "+
			"from inside its pod, and the kubelet decides when it starts again; use stop, delete or delete(now)", kind)
	case missing == nemesis.Machines && p.On != plan.OnKubernetes:
		return fmt.Errorf("fault %s needs nodes on several machines, which only Kubernetes has", kind)
	}
	return nil
}

// placeClients starts the clients in pods, if the cluster has any. The result is nil
// if the clients must run in this process.
func (r *running) placeClients(ctx context.Context, sys targets.System) (pods *remote.Clients, err error) {
	if sys.Cluster().ClientPods == nil {
		return nil, nil
	}
	run := remote.Run{Plan: r.Plan, Place: r.place}
	if s, ok := sys.(clientpod.Stateful); ok {
		run.File, run.State, err = s.HandOver()
		err = withCause(BadPlan, err)
	}
	if err == nil {
		pods, err = remote.Start(ctx, sys.Cluster(), run, r.log)
	}
	switch {
	case err == nil:
		machines := pods.Machines()
		slices.Sort(machines)
		r.phase("the clients run in %s, on %s", humanize.Count(len(machines), "pod"), strings.Join(slices.Compact(machines), ", "))
	case r.Plan.ClientsFrom > 1 || ctx.Err() != nil:
		return nil, fmt.Errorf("run the clients in %s: %w", humanize.Count(max(1, r.Plan.ClientsFrom), "pod"), err)
	default:
		r.warn("the clients run outside the cluster, so each latency contains the way to the API server: %v", err)
	}
	return pods, nil
}

// ServeClients makes the calls of a run on Kubernetes, in a pod near the nodes.
// It answers the requests of the harness until the input ends.
func (c Catalog) ServeClients(in io.Reader, out, log io.Writer) error {
	return remote.Serve(c.resolveInPod, load.RealTime(), in, out, log)
}

func (c Catalog) resolveInPod(p plan.Plan) (remote.Resolved, error) {
	e, err := c.Resolve(p)
	if err != nil {
		return remote.Resolved{}, err
	}
	return remote.Resolved{Plan: e.Plan, Target: e.Target, Spec: e.Spec("", slog.New(slog.DiscardHandler)), Workload: e.Workload}, nil
}
