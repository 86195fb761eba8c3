package kubernetes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/cluster/internal/agent/pod"
	"github.com/capstan-dev/capstan/internal/agent"
	"github.com/capstan-dev/capstan/internal/task"
)

const (
	serverContainer  = "server"
	installContainer = "install"
	linksContainer   = "links"
	// cpuRequest is the share of its limit that a server reserves. Servers are idle
	// for most of a test.
	cpuRequest = 0.1
)

// Cluster is a cluster of pods that capstan has started, one for each node. They have
// no controller, which would start again what a fault has ended.
type Cluster struct {
	*session
	nodes []*node
}

type node struct {
	name              string
	port              int // 0 if it has none
	pod               *core.Pod
	links, supervisor *agent.Pipe

	mu     sync.Mutex
	server cluster.Server
}

// Start creates the pods of the nodes, and starts their servers. Each server must
// have an Entrypoint, because Kubernetes does not tell that of an image. Start
// waits until the cluster has room. If Start fails, it leaves nothing behind.
func (c *Client) Start(ctx context.Context, run string, nodes []cluster.NodeSpec) (*Cluster, error) {
	if err := c.CheckRights(ctx, true); err != nil {
		return nil, err
	}
	for {
		k, err := c.startOnce(ctx, run, nodes)
		if !lacksRoom(err) {
			return k, err
		}
		c.log.Info(waitingForRoom, "cause", err)
		if task.Sleep(ctx, retryAfter+rand.N(retryAfter)) != nil {
			return nil, fmt.Errorf("%w: there is no room: %w", context.Cause(ctx), err)
		}
	}
}

func (c *Client) startOnce(ctx context.Context, run string, nodes []cluster.NodeSpec) (*Cluster, error) {
	if err := c.CheckAdmission(ctx); err != nil {
		return nil, err
	}
	s, err := c.newSession(ctx, run)
	if err != nil {
		return nil, err
	}
	k := &Cluster{session: s}
	s.links.RestartAgent = func(_ context.Context, name string, why error) (*agent.Pipe, error) {
		n, err := k.node(name)
		if err == nil { // the containers of a pod without a controller are not started again
			s.links.MarkAway(name, n.links, time.Now().Add(-noticedAfter(why)))
		}
		return nil, err
	}
	for _, n := range nodes {
		k.nodes = append(k.nodes, &node{name: n.Name, port: cmp.Or(n.Ports...), server: *n.Server})
	}
	if err := k.bringUp(ctx); err != nil {
		return nil, errors.Join(err, s.close(ctx))
	}
	return k, nil
}

func (k *Cluster) bringUp(ctx context.Context) error {
	k.c.log.Debug("creating the pods")
	jobs, err := k.createJobs(ctx, k.clientsSpec())
	if err != nil {
		return err
	}
	pods, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan error, 1+len(k.nodes))
	go func() { results <- k.connectAllClients(pods, jobs) }()
	for _, n := range k.nodes {
		go func() { results <- k.createNode(pods, n, jobs[0]) }()
	}
	rival := make(chan error, 1)
	go func() { rival <- k.awaitRival(pods) }()
	for left := 1 + len(k.nodes); left > 0; {
		var failed error
		select {
		case failed = <-results:
			left--
		case failed = <-rival:
		}
		err = cmp.Or(err, failed)
		if err != nil { // the first error is enough
			cancel()
		}
	}
	cancel()
	if err != nil {
		return err
	}
	// The pods keep their addresses, so the names need no Service.
	var hosts strings.Builder
	for _, n := range k.nodes {
		fmt.Fprintf(&hosts, "%s\t%s\n", addressOf(n.pod), n.name)
	}
	k.c.log.Debug("starting the servers")
	return task.All(
		func() error { return k.waitForLinks(ctx) },
		func() error {
			return task.Each(k.nodes, func(n *node) error {
				err := n.supervisor.Call(ctx, pod.VerbHosts, hosts.String(), nil)
				for _, f := range n.server.Files {
					err = errors.Join(err, n.put(ctx, f))
				}
				if err != nil {
					return err
				}
				return n.start(ctx)
			})
		})
}

func (k *Cluster) createNode(ctx context.Context, n *node, owner *job) (err error) {
	p := &core.Pod{ObjectMeta: k.metadata(owner.Name+"-"+n.name, roleNode)}
	p.OwnerReferences = []meta.OwnerReference{{APIVersion: owner.APIVersion, Kind: owner.Kind, Name: owner.Name, UID: owner.UID}}
	p.Spec = k.c.nodeSpec(cluster.NodeSpec{Name: n.name, Server: &n.server}, p.Labels)
	if err := send(ctx, k.c.pods(k.c.api.Post()), p, p); err != nil {
		return k.c.explainRefusal("create the pod of "+n.name, err)
	}
	n.pod, err = k.own.awaitRunning(ctx, p, linksContainer, serverContainer)
	if err != nil {
		return err
	}
	return task.All(
		func() (err error) {
			n.links, err = k.joinLinks(ctx, n.name, n.port, n.pod, linksContainer)
			return err
		},
		func() (err error) {
			n.supervisor, err = k.attachAgent(ctx, n.name, n.pod, serverContainer)
			return err
		})
}

// nodeSpec returns the pod of a node. The first container copies capstan into a
// volume, from which it runs as the supervisor in the image of the server. The pods
// with the given labels are spread over the machines.
func (c *Client) nodeSpec(n cluster.NodeSpec, spread map[string]string) core.PodSpec {
	mounts := []core.VolumeMount{{Name: "capstan", MountPath: pod.Folder}}
	install := core.Container{
		Name: installContainer, Image: c.AgentImage, ImagePullPolicy: core.PullIfNotPresent, VolumeMounts: mounts, Resources: smallResources("256Mi"),
		Command: []string{"sh", "-c", "cp -r " + program + "* " + pod.Folder}, TerminationMessagePolicy: core.TerminationMessageFallbackToLogsOnError,
	}
	links := c.linksContainer(linksContainer)
	links.Resources = smallResources("256Mi")
	server := c.agentContainer(serverContainer, pod.Supervisor, &core.SecurityContext{RunAsUser: new(int64(0))})
	server.Image, server.Command[0], server.VolumeMounts = n.Server.Image, pod.Folder+program, mounts
	server.Resources = core.ResourceRequirements{Requests: core.ResourceList{}, Limits: core.ResourceList{}}
	if bytes := n.Server.Memory; bytes > 0 {
		server.Resources.Limits[core.ResourceMemory] = *resource.NewQuantity(bytes, resource.BinarySI)
	}
	if millis := 1000 * n.Server.CPUs; millis > 0 {
		server.Resources.Limits[core.ResourceCPU] = *resource.NewMilliQuantity(int64(millis), resource.DecimalSI)
		server.Resources.Requests[core.ResourceCPU] = *resource.NewMilliQuantity(int64(millis*cpuRequest), resource.DecimalSI)
	}
	volumes := []core.Volume{{Name: "capstan", VolumeSource: core.VolumeSource{EmptyDir: &core.EmptyDirVolumeSource{}}}}
	if bytes := n.Server.ShmSize; bytes > 0 {
		shm := &core.EmptyDirVolumeSource{Medium: core.StorageMediumMemory, SizeLimit: resource.NewQuantity(bytes, resource.BinarySI)}
		volumes = append(volumes, core.Volume{Name: "shm", VolumeSource: core.VolumeSource{EmptyDir: shm}})
		server.VolumeMounts = append(slices.Clone(mounts), core.VolumeMount{Name: "shm", MountPath: "/dev/shm"})
	}
	links.Env = []core.EnvVar{{Name: pod.OwnedVariable, Value: "true"}}
	server.Env = links.Env
	spec := c.barePod(links, server)
	spec.Hostname, spec.InitContainers, spec.Volumes = n.Name, []core.Container{install}, volumes
	spec.Affinity = spreadOver(spread)
	return spec
}

// spreadOver asks the scheduler to put the pods with these labels on different machines.
func spreadOver(labels map[string]string) *core.Affinity {
	return &core.Affinity{PodAntiAffinity: &core.PodAntiAffinity{PreferredDuringSchedulingIgnoredDuringExecution: []core.WeightedPodAffinityTerm{{
		Weight: 100, PodAffinityTerm: core.PodAffinityTerm{TopologyKey: core.LabelHostname, LabelSelector: &meta.LabelSelector{MatchLabels: labels}},
	}}}}
}

func (k *Cluster) node(name string) (*node, error) {
	if i := slices.IndexFunc(k.nodes, func(n *node) bool { return n.name == name }); i >= 0 {
		return k.nodes[i], nil
	}
	return nil, fmt.Errorf("no node %s", name)
}

// Cluster returns the cluster as the harness and the faults see it.
func (k *Cluster) Cluster() *cluster.Cluster {
	var names []string
	machines := map[string]string{}
	for _, n := range k.nodes {
		names, machines[n.name] = append(names, n.name), n.pod.Spec.NodeName
	}
	v := k.view(names, k.liveIP)
	v.Procs, v.Incidents, v.Machines = processes{k}, k.reportIncidents, func() map[string]string { return machines }
	return v
}

// IP returns the address of a node in the cluster.
func (k *Cluster) IP(node string) netip.Addr {
	n, err := k.node(node)
	if err != nil {
		return netip.Addr{}
	}
	return addressOf(n.pod)
}

// liveIP is like IP, but the address is not valid after the end of the pod, because
// it may belong to another pod by then.
func (k *Cluster) liveIP(node string) netip.Addr {
	if n, err := k.node(node); err != nil || n.supervisor.IsGone() {
		return netip.Addr{}
	}
	return k.IP(node)
}

// Addr returns the address at which this process reaches a port of a node.
func (k *Cluster) Addr(node string, port int) (string, error) {
	if _, err := k.node(node); err != nil {
		return "", err
	}
	return k.route(endpoint{node, port}, func() netip.Addr { return k.liveIP(node) })
}

// Close removes the pods.
func (k *Cluster) Close(ctx context.Context) error { return k.close(ctx) }
