package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/cluster/docker"
	"github.com/capstan-dev/capstan/cluster/kubernetes"
	"github.com/capstan-dev/capstan/harness/catalog/parts"
	"github.com/capstan-dev/capstan/harness/live"
	"github.com/capstan-dev/capstan/internal/faultkinds"
	"github.com/capstan-dev/capstan/nemesis"
	"github.com/capstan-dev/capstan/plan"
)

// engineFlags contains the flags that say where the nodes run.
type engineFlags struct {
	on string
	cluster.Kubernetes
}

func (f *engineFlags) register(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.on, "on", "", "`ENGINE` that runs the nodes: docker or kubernetes (default: docker)")
	f.registerPlace(cmd)
	f.registerImage(cmd)
}

func (f *engineFlags) registerPlace(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.Context, "context", "", "`CONTEXT` of Kubernetes (default: that of kubectl)")
	cmd.Flags().StringVar(&f.Namespace, "namespace", "", "`NAMESPACE` of Kubernetes (default: that of kubectl)")
}

func (f *engineFlags) registerImage(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.AgentImage, "agent-image", "", "`IMAGE` of capstan's agents on Kubernetes, see 'capstan images agent' (default: $CAPSTAN_AGENT_IMAGE, or "+kubernetes.DefaultAgentImage+")")
}

func (f *engineFlags) checkEngine() error {
	if f.on != "" && !slices.Contains(plan.Engines(), f.on) {
		return usage("--on %q: want %s", f.on, strings.Join(plan.Engines(), " or "))
	}
	return nil
}

// onKubernetes returns true if the flags choose Kubernetes.
func (f *engineFlags) onKubernetes() (bool, error) {
	if err := f.checkEngine(); err != nil {
		return false, err
	}
	if f.on != plan.OnKubernetes && f.Kubernetes != (cluster.Kubernetes{}) {
		return false, usage("--context, --namespace and --agent-image need --on kubernetes")
	}
	return f.on == plan.OnKubernetes, nil
}

// attachPods attaches to the pods of the user.
func (a *app) attachPods(ctx context.Context, at attachment, srv *live.Server) error {
	k, err := kubernetes.Connect(ctx, at.engine.Kubernetes, a.logger())
	if err != nil {
		return a.bootError(err)
	}
	pods, err := k.Attach(ctx, kubernetes.AttachSpec{RunID: at.name, Selector: at.pods, OpenToOthers: true})
	if err != nil {
		return a.bootError(err)
	}
	srv.Target, srv.Cluster, srv.LeftOut = "pods with "+at.pods+" in namespace "+k.Namespace, pods.Cluster(), pods.LeftOut
	srv.Endpoints, srv.Down = pods.Endpoints, pods.Close
	return nil
}

// findPodPorts returns the ports that the servers in some pods declare.
func (a *app) findPodPorts(where cluster.Kubernetes, selector string) ([]int, error) {
	k, err := kubernetes.Connect(a.stop, where, nil)
	if err != nil {
		return nil, err
	}
	return k.FindPorts(a.stop, selector)
}

// runKubernetesDoctor checks the rights of the user, and then tries all faults on
// three nodes.
func (a *app) runKubernetesDoctor(ctx context.Context, where cluster.Kubernetes) (err error) {
	k, err := kubernetes.Connect(ctx, where, a.logger())
	if err != nil {
		return err
	}
	fmt.Fprintf(a.out, "cluster   Kubernetes %s at %s, context %s, namespace %s\n", k.Version, k.Host, k.Context, k.Namespace)
	forPods, forTargets := k.CheckRights(ctx, false), k.CheckRights(ctx, true)
	if forTargets == nil {
		forTargets = k.CheckAdmission(ctx)
	}
	if forPods == nil {
		forPods = k.CheckAttaching(ctx)
	}
	for _, check := range []struct {
		use string
		err error
	}{{"your pods", forPods}, {"built-in ", forTargets}} {
		if check.err == nil {
			fmt.Fprintf(a.out, "%s ok: the rights are enough\n", check.use)
		} else {
			fmt.Fprintf(a.out, "%s no: %v\n", check.use, withHint(check.err))
		}
	}
	if forPods != nil || forTargets != nil {
		return errors.New("capstan may not do everything that it needs in namespace " + k.Namespace)
	}
	nodes := docker.BareNodes(3)
	for i := range nodes {
		nodes[i].Server = &docker.Server{Name: "sleep", Image: k.AgentImage, Entrypoint: []string{"sleep", "infinity"}, Memory: 64 << 20, CPUs: 0.5}
	}
	c, err := k.Start(ctx, fmt.Sprintf("doctor-%d", time.Now().UnixNano()), nodes)
	if err != nil {
		return fmt.Errorf("start three nodes: %w", err)
	}
	defer func() { err = errors.Join(err, a.closeWith(c.Close)) }()
	fmt.Fprintf(a.out, "agents    ok: %s\n\nfaults on three nodes\n", k.AgentImage)
	for _, line := range c.Mechanisms() {
		fmt.Fprintf(a.out, "  %s\n", line)
	}
	var tried faultTrials
	view := c.Cluster()
	powers := nemesis.PeerLinks | nemesis.Machines | faultkinds.InContainers&^faultkinds.OnlyDocker
	err = a.tryEach(ctx, view, faultsToTry(parts.Faults(), view, docker.DiskPlain, powers), &tried)
	fmt.Fprintf(a.out, "\n%s\n", strings.ReplaceAll(tried.String(), "this machine", "this cluster"))
	return err
}

// cleanKubernetes removes what runs have left in a namespace.
func (a *app) cleanKubernetes(ctx context.Context, where cluster.Kubernetes, run string, all bool) error {
	k, err := kubernetes.Connect(ctx, where, nil)
	if err != nil {
		return err
	}
	removed, running, err := k.Clean(ctx, run, all)
	for _, what := range removed {
		fmt.Fprintf(a.out, "removed %s\n", what)
	}
	if len(removed) == 0 && err == nil {
		fmt.Fprintln(a.out, "nothing to remove")
	}
	a.listRunning(running)
	return err
}

func (a *app) agentImageCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "agent [IMAGE]",
		Short: "Build the image of the agents for Kubernetes",
		Long: `Builds an image with this capstan and iptables, in the Docker engine. Push the image to a
registry that your cluster reaches, and name it with --agent-image. The default IMAGE is
` + kubernetes.DefaultAgentImage + ".",
		Example: `  capstan images agent registry.example.org/capstan-agent:1`,
		Args:    maxArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			ref := append(args, kubernetes.DefaultAgentImage)[0]
			return a.withEngine(func(e *docker.Engine) error {
				err := e.BuildAgentImage(a.stop, ref)
				if err == nil {
					fmt.Fprintln(a.out, ref)
				}
				return err
			})
		},
	}
}
