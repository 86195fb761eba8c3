package kubernetes

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/cluster/internal/linknet"
	"github.com/capstan-dev/capstan/internal/agent"
	"github.com/capstan-dev/capstan/internal/task"
)

// capstan marks its Jobs and pods with these.
const (
	labelCluster  = "capstan.dev/cluster"
	labelRole     = "capstan.dev/role"
	annotationRun = "capstan.dev/run"
	roleNode      = "node"
)

// session is what clusters of the user's pods and of capstan's pods have in common:
// the agents, the links, and the way of the clients.
type session struct {
	c       *Client
	id, run string
	links   *linknet.Network
	own     *podWatch // the pods that capstan has created
	clients []atomic.Pointer[clientPod]
	started atomic.Bool // true after canaries have passed all links
	leases  agent.Leases
	alive   context.Context // ends when the session is closed
	stop    context.CancelFunc
	tasks   sync.WaitGroup

	mu        sync.Mutex
	pipes     []*agent.Pipe
	jobs      []string
	listeners map[endpoint]net.Listener
}

type endpoint struct {
	node string
	port int
}

func randomName() string { return strings.ToLower(rand.Text()[:8]) }

func (c *Client) newSession(ctx context.Context, run string) (s *session, err error) {
	s = &session{c: c, id: randomName(), run: run, links: linknet.New(c.log), listeners: map[endpoint]net.Listener{}}
	s.alive, s.stop = context.WithCancel(context.Background())
	s.links.Foreign, s.clients = true, make([]atomic.Pointer[clientPod], c.ClientsFrom)
	s.own, err = c.watchPods(ctx, s.alive, labelCluster+"="+s.id)
	if err != nil {
		s.stop()
		return nil, err
	}
	if c.inCluster {
		ip, err := c.ownAddress()
		if err == nil {
			err = s.links.AddLocalClients(ip)
		}
		if err != nil {
			s.stop()
			return nil, fmt.Errorf("prepare the canaries of the clients: %w", err)
		}
	}
	return s, nil
}

// ownAddress returns the address of the pod in which this process runs.
func (c *Client) ownAddress() (netip.Addr, error) {
	conn, err := net.Dial("udp", strings.TrimPrefix(c.Host, "https://")) // this sends nothing
	if err != nil {
		return netip.Addr{}, err
	}
	defer conn.Close()
	return conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap(), nil
}

// clientsError returns an error while the clients have no way to the nodes.
func (s *session) clientsError() error {
	if s.c.inCluster {
		return nil
	}
	for i := range s.clients {
		if err := s.clients[i].Load().agent.GoneError(); err != nil {
			return err
		}
	}
	return nil
}

func (s *session) metadata(name, role string) meta.ObjectMeta {
	return s.c.options.addToMetadata(meta.ObjectMeta{
		Name: name, Labels: map[string]string{labelCluster: s.id, labelRole: role},
		// The proxy of a service mesh would keep the Job from ending.
		Annotations: map[string]string{annotationRun: s.run, "sidecar.istio.io/inject": "false", "linkerd.io/inject": "disabled"},
	})
}

// barePod returns the settings that all pods of capstan have. Without a grace
// period, a pod is removed even if its machine is dead.
func (c *Client) barePod(containers ...core.Container) core.PodSpec {
	spec := core.PodSpec{
		Containers: containers, RestartPolicy: core.RestartPolicyNever, TerminationGracePeriodSeconds: new(int64(0)),
		AutomountServiceAccountToken: new(false), EnableServiceLinks: new(false),
	}
	for _, taint := range []string{core.TaintNodeNotReady, core.TaintNodeUnreachable} {
		spec.Tolerations = append(spec.Tolerations, core.Toleration{Key: taint, Operator: core.TolerationOpExists, Effect: core.TaintEffectNoExecute, TolerationSeconds: new(int64(5))})
	}
	return c.options.addToSpec(spec)
}

func (s *session) keepPipe(a *agent.Pipe) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pipes = append(slices.DeleteFunc(s.pipes, (*agent.Pipe).IsGone), a)
}

// joinLinks makes a pod with a running agent a member of the network.
func (s *session) joinLinks(ctx context.Context, node string, port int, p *core.Pod, container string) (*agent.Pipe, error) {
	a, err := s.attachAgent(ctx, node, p, container)
	if err != nil {
		return nil, err
	}
	if _, err := s.links.AddMember(ctx, &linknet.Member{Name: node, IP: addressOf(p), Port: port, Agent: a}); err != nil {
		a.Close()
		return nil, &cluster.Error{Doing: "prepare the pod's iptables", Err: err, Advice: "the kernel of the machine needs nf_tables or ip_tables, and the image of the agents needs iptables"}
	}
	return a, nil
}

func (s *session) waitForLinks(ctx context.Context) error {
	if err := s.links.WaitForLinks(ctx, false); err != nil {
		return &cluster.Error{Doing: "measure the network", Err: err, Advice: fmt.Sprintf(
			"a NetworkPolicy must allow UDP port %d among the nodes and the pod with the label %s=clients, and let this pod connect to the nodes", linknet.CanaryPort, labelRole)}
	}
	s.started.Store(true)
	return s.links.CompareClocks(ctx)
}

// route returns the address at which this process reaches a port of a node. Outside
// the cluster, this is an address on this machine whose connections go through the
// pod of the clients.
func (s *session) route(to endpoint, address func() netip.Addr) (string, error) {
	if ip := address(); !ip.IsValid() {
		return "", fmt.Errorf("%s has no running pod", to.node)
	} else if s.c.inCluster {
		return netip.AddrPortFrom(ip, uint16(to.port)).String(), nil
	}
	if err := s.clients[0].Load().agent.GoneError(); err != nil {
		return "", err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if l := s.listeners[to]; l != nil {
		return l.Addr().String(), nil
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", fmt.Errorf("open a port for %s: %w", to.node, err)
	}
	s.listeners[to] = l
	context.AfterFunc(s.alive, func() { l.Close() })
	go func() {
		for s.alive.Err() == nil {
			conn, err := l.Accept()
			if err != nil {
				_ = task.Sleep(s.alive, 10*time.Millisecond)
			} else if ip := address(); !ip.IsValid() {
				conn.Close()
			} else { // the client learns of an error by the end of its connection
				go func() {
					_ = s.clients[0].Load().relay.Forward(s.alive, conn, netip.AddrPortFrom(ip, uint16(to.port)).String())
				}()
			}
		}
	}()
	return l.Addr().String(), nil
}

// view returns the parts of the cluster that need no power over the servers.
func (s *session) view(nodes []string, ip func(node string) netip.Addr) *cluster.Cluster {
	const why = "on Kubernetes, capstan has no access to the machines; use Docker for this fault"
	v := &cluster.Cluster{Nodes: nodes, Net: s.links, EchoTime: s.leases.EchoTime, Why: map[string]string{"Clocks": why, "Disks": why, "Limits": why}}
	if !s.c.inCluster {
		v.ClientPods = clientPods{s, nodes, ip}
	}
	return v
}

// Mechanisms describes how links can be cut and disturbed in this cluster.
func (s *session) Mechanisms() []string { return s.links.Mechanisms() }

// Versions describes the cluster in which the nodes run.
func (s *session) Versions() map[string]string {
	return map[string]string{"kubernetes": s.c.Version, "context": s.c.Context, "namespace": s.c.Namespace, "agent-image": s.c.AgentImage}
}

// close heals the links and removes what capstan has created. It works even if
// ctx has ended.
func (s *session) close(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()
	s.stop()
	s.tasks.Wait()
	s.links.Close()
	s.leases.Wait()
	s.mu.Lock()
	pipes, jobs := s.pipes, s.jobs
	s.pipes, s.jobs = nil, nil
	s.mu.Unlock()
	endAgents(ctx, pipes)
	if len(jobs) == 0 {
		return nil
	}
	return errors.Join(task.Each(jobs, func(name string) error { return s.c.deleteJob(ctx, name) }), s.c.deletePods(ctx, s.id))
}
