package kubernetes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/internal/agent"
	"github.com/capstan-dev/capstan/internal/task"
)

// AttachSpec selects pods of the user as the nodes of a cluster.
type AttachSpec struct {
	RunID    string
	Selector string
	// Port is the port of the servers, or 0. It tells which container of a pod is
	// the server.
	Port int
	// OpenToOthers is true if everybody who is no node counts as a client.
	// Otherwise, only the clients of capstan do.
	OpenToOthers bool
}

// Attached is a cluster of pods that somebody else has started. Its nodes have the
// names of the pods.
type Attached struct {
	*session
	// LeftOut says which other pods cannot be nodes, and why.
	LeftOut []string

	spec  AttachSpec
	began time.Time
	pods  *podWatch
	nodes []*podNode

	choosing sync.Mutex
	taken    map[types.UID]bool // the pods that are or were nodes, or were left out
}

// podNode is a node whose pod may be replaced.
type podNode struct {
	name string

	mu       sync.Mutex
	pod      *core.Pod   // as it was when it became the node
	agent    *agent.Pipe // its latest agent
	agentPod types.UID
	lost     error // why the node is away
	lostAt   time.Time
	ended    incarnation // what a fault has ended last
}

func (n *podNode) current() *core.Pod {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.pod
}

const (
	// The names of capstan's ephemeral containers begin with these.
	agentPrefix      = "capstan-links-"
	terminatorPrefix = "capstan-stop-"
	// MaxPods is the greatest number of nodes.
	MaxPods = 100
	// leaveTimeout is how long the agents of an earlier run may take to end.
	leaveTimeout = 10 * time.Second
)

// CheckSelector returns an error unless the text is a selector of labels.
func CheckSelector(text string) error {
	s, err := labels.Parse(text)
	if err == nil && s.Empty() {
		err = errors.New("it is empty")
	}
	if err != nil {
		return fmt.Errorf("want a selector of labels like app=db, got %q: %w", text, err)
	}
	return nil
}

// usersPods returns a selector that leaves out the pods of capstan.
func usersPods(selector string) string { return selector + ",!" + labelCluster }

// Attach makes a cluster of running pods. Each pod gets an agent as an ephemeral
// container. If Attach fails, it leaves nothing running.
func (c *Client) Attach(ctx context.Context, spec AttachSpec) (*Attached, error) {
	if err := c.CheckRights(ctx, false); err != nil {
		return nil, err
	}
	s, err := c.newSession(ctx, spec.RunID)
	if err != nil {
		return nil, err
	}
	a := &Attached{session: s, spec: spec, began: time.Now(), taken: map[types.UID]bool{}}
	s.links.OpenToOthers, s.links.RestartAgent, s.links.AwaitClients = spec.OpenToOthers, a.leaveOut, a.awaitClients
	if err := a.bringUp(ctx); err != nil {
		return nil, errors.Join(err, s.close(ctx))
	}
	for _, n := range a.nodes {
		s.tasks.Go(func() { a.follow(n) })
	}
	for i := range s.clients {
		if !c.inCluster {
			s.tasks.Go(func() { a.followClients(i) })
		}
	}
	return a, nil
}

func (a *Attached) bringUp(ctx context.Context) (err error) {
	a.pods, err = a.c.watchPods(ctx, a.alive, usersPods(a.spec.Selector))
	if err != nil {
		return err
	}
	pods, leftOut, err := a.c.chooseNodes(a.pods.now(), a.spec.Selector)
	if err != nil {
		return err
	}
	a.LeftOut = leftOut
	for _, p := range a.pods.now() {
		a.taken[p.UID] = true
	}
	for _, p := range pods {
		a.nodes = append(a.nodes, &podNode{name: p.Name, pod: p})
	}
	// An ephemeral container cannot be removed. So find all other mistakes first,
	// such as an image that cannot be pulled.
	if err := a.c.addEphemeral(ctx, pods[0], a.c.ephemeralAgent(), true); err != nil {
		return err
	}
	if err := a.awaitFree(ctx); err != nil {
		return err
	}
	a.c.log.Debug("starting the pod of the clients")
	jobs, err := a.createJobs(ctx, a.clientsSpecAvoiding(""))
	if err == nil {
		err = a.connectAllClients(ctx, jobs)
	}
	if err != nil {
		return err
	}
	a.c.log.Debug("starting the agents")
	if err := task.Each(a.nodes, func(n *podNode) error { return a.join(ctx, n) }); err != nil {
		return err
	}
	return a.waitForLinks(ctx)
}

// chooseNodes returns the pods that can be nodes, and says why the others cannot.
func (c *Client) chooseNodes(all podSet, selector string) (pods []*core.Pod, leftOut []string, err error) {
	for _, name := range all.names() {
		if why := whyNoNode(all[name]); why != "" {
			leftOut = append(leftOut, name+" "+why)
		} else {
			pods = append(pods, all[name])
		}
	}
	place := fmt.Sprintf("with %s in namespace %s of context %s", selector, c.Namespace, c.Context)
	switch {
	case len(all) == 0:
		err = fmt.Errorf("there is no pod %s; `kubectl get pods --show-labels` lists the pods, and --namespace chooses another namespace", place)
	case len(pods) == 0:
		err = fmt.Errorf("no pod %s can be a node: %s", place, strings.Join(leftOut, "; "))
	case len(pods) > MaxPods:
		err = fmt.Errorf("there are %d pods %s, and at most %d can be nodes", len(pods), place, MaxPods)
	}
	return pods, leftOut, err
}

// whyNoNode returns why a pod cannot be a node now, as the rest of a sentence.
func whyNoNode(p *core.Pod) string {
	switch {
	case p.Spec.HostNetwork:
		return "has no network of its own (hostNetwork), so a fault would hit its whole machine"
	case p.Name == cluster.Clients:
		return "has the name that faults use for the clients"
	case p.DeletionTimestamp != nil:
		return "is being deleted"
	case p.Status.Phase != core.PodRunning || !addressOf(p).IsValid():
		return "is not running, but " + strings.ToLower(string(p.Status.Phase))
	}
	return ""
}

// podAgents describes the agents that all runs have added to a pod.
type podAgents struct {
	running string // the name of one that runs
	waiting bool   // the kubelet has not started one yet
	killed  bool   // none runs, and the last one did not remove its rules
}

// agentsIn does not rely on the order of the containers, which a patch may change.
func agentsIn(p *core.Pod) (all podAgents) {
	last := &core.ContainerStateTerminated{}
	for _, e := range p.Spec.EphemeralContainers {
		switch s := statusOf(p, e.Name).State; {
		case !strings.HasPrefix(e.Name, agentPrefix):
		case s.Running != nil:
			all.running = e.Name
		case s.Terminated == nil:
			all.waiting = true
		case last.FinishedAt.Before(&s.Terminated.FinishedAt):
			last = s.Terminated
		}
	}
	all.killed = all.running == "" && last.ExitCode != 0
	return all
}

// awaitFree returns an error if the agent of another run stays in one of the pods.
func (a *Attached) awaitFree(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, leaveTimeout, errors.New("attach to the pods"))
	defer cancel()
	return a.pods.await(ctx, func(all podSet) (bool, error) {
		for _, n := range a.nodes {
			if name := agentsIn(cmp.Or(all[n.name], &core.Pod{})).running; name != "" {
				return false, fmt.Errorf("another capstan is attached to pod %s, with the container %s; end that run or use `capstan down`; the agent of a dead run ends within a minute", n.name, name)
			}
		}
		return true, nil
	})
}

func (c *Client) ephemeralAgent() core.EphemeralContainer {
	return core.EphemeralContainer{EphemeralContainerCommon: core.EphemeralContainerCommon(c.linksContainer(agentPrefix + randomName()))}
}

// addEphemeral adds a container to a pod, unless the pod was replaced.
func (c *Client) addEphemeral(ctx context.Context, p *core.Pod, e core.EphemeralContainer, dryRun bool) error {
	r := c.pods(c.api.Patch(types.StrategicMergePatchType), p.Name, "ephemeralcontainers")
	if dryRun {
		r = r.Param("dryRun", meta.DryRunAll)
	}
	patch := map[string]any{"metadata": map[string]any{"uid": p.UID}, "spec": map[string]any{"ephemeralContainers": []any{e}}}
	return c.explainRefusal("add an agent to pod "+p.Name, send(ctx, r, patch, nil))
}

// join starts an agent in the pod of a node.
func (a *Attached) join(ctx context.Context, n *podNode) error {
	p, container := n.current(), a.c.ephemeralAgent()
	if err := a.c.addEphemeral(ctx, p, container, false); err != nil {
		return err
	}
	p, err := a.pods.awaitRunning(ctx, p, container.Name)
	if err != nil {
		return err
	}
	pipe, err := a.joinLinks(ctx, n.name, a.spec.Port, p, container.Name)
	if err != nil {
		return err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.pod, n.agent, n.agentPod = p, pipe, p.UID
	return nil
}

// clientsSpecAvoiding returns a pod for the clients that may run where the nodes
// run, but prefers other machines than `avoid`.
func (a *Attached) clientsSpecAvoiding(avoid string) core.PodSpec {
	spec, like := a.clientsSpec(), a.nodes[0].current().Spec
	spec.ImagePullSecrets = like.ImagePullSecrets
	for _, t := range like.Tolerations {
		if t.Key != core.TaintNodeNotReady && t.Key != core.TaintNodeUnreachable {
			spec.Tolerations = append(spec.Tolerations, t)
		}
	}
	if avoid != "" {
		spec.Affinity.NodeAffinity = &core.NodeAffinity{PreferredDuringSchedulingIgnoredDuringExecution: []core.PreferredSchedulingTerm{{
			Weight:     100,
			Preference: core.NodeSelectorTerm{MatchFields: []core.NodeSelectorRequirement{{Key: "metadata.name", Operator: core.NodeSelectorOpNotIn, Values: []string{avoid}}}},
		}}}
	}
	return spec
}

func (a *Attached) node(name string) (*podNode, error) {
	if i := slices.IndexFunc(a.nodes, func(n *podNode) bool { return n.name == name }); i >= 0 {
		return a.nodes[i], nil
	}
	return nil, fmt.Errorf("no node %s", name)
}

// Cluster returns the cluster as the harness and the faults see it.
func (a *Attached) Cluster() *cluster.Cluster {
	var names []string
	for _, n := range a.nodes {
		names = append(names, n.name)
	}
	v := a.view(names, a.liveIP)
	v.Pods, v.Incidents = podFaults{a}, a.reportIncidents
	v.Why["Procs"] = "the kubelet runs the containers of these pods, and starts them again at once; use the fault delete or stop"
	v.Machines = func() map[string]string {
		all := map[string]string{}
		for _, n := range a.nodes {
			all[n.name] = n.current().Spec.NodeName
		}
		return all
	}
	return v
}

// liveIP returns the address of a node. The address is not valid while the node has no
// pod, because the old one may belong to another pod by then.
func (a *Attached) liveIP(node string) netip.Addr {
	n, err := a.node(node)
	if err != nil {
		return netip.Addr{}
	}
	return addressOf(cmp.Or(a.pods.now().same(n.current()), &core.Pod{}))
}

// Addr returns the address at which this process reaches a port of a node.
func (a *Attached) Addr(node string, port int) (string, error) {
	if _, err := a.node(node); err != nil {
		return "", err
	}
	return a.route(endpoint{node, port}, func() netip.Addr { return a.liveIP(node) })
}

// Endpoints returns addresses on this machine for the TCP ports that a node declares.
func (a *Attached) Endpoints(node string) (all []string) {
	n, err := a.node(node)
	if err != nil {
		return nil
	}
	for _, port := range tcpPorts(serverOf(n.current(), a.spec.Port)) {
		if addr, err := a.Addr(node, port); err == nil {
			all = append(all, addr)
		}
	}
	return all
}

func tcpPorts(c core.Container) (all []int) {
	for _, p := range c.Ports {
		if p.Protocol == core.ProtocolTCP {
			all = append(all, int(p.ContainerPort))
		}
	}
	return all
}

// serverOf returns the container that declares the port, or else the container
// that kubectl would choose.
func serverOf(p *core.Pod, port int) core.Container {
	all := p.Spec.Containers
	i := slices.IndexFunc(all, func(c core.Container) bool { return slices.Contains(tcpPorts(c), port) })
	if i < 0 {
		i = slices.IndexFunc(all, func(c core.Container) bool { return c.Name == p.Annotations["kubectl.kubernetes.io/default-container"] })
	}
	return all[max(i, 0)]
}

// FindPorts returns the TCP ports that the server in the selected pods declares.
func (c *Client) FindPorts(ctx context.Context, selector string) ([]int, error) {
	all, _, err := c.listPods(ctx, usersPods(selector))
	if err != nil {
		return nil, err
	}
	pods, _, err := c.chooseNodes(all, selector)
	if err != nil {
		return nil, err
	}
	return tcpPorts(serverOf(pods[0], 0)), nil
}

// Close heals the links, ends the agents, and removes the pod of the clients.
func (a *Attached) Close(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()
	killed := slices.ContainsFunc(a.nodes, func(n *podNode) bool { _, err := a.look(n); return err == nil && a.checkNode(n) != nil })
	err := a.close(ctx)
	if killed {
		_, failed := a.c.removeLeftRules(ctx, a.spec.Selector)
		err = errors.Join(err, failed)
	}
	return err
}
