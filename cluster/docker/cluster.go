package docker

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/cluster/internal/linknet"
	"github.com/capstan-dev/capstan/internal/agent"
	"github.com/capstan-dev/capstan/internal/task"
)

// closeTimeout is the time limit for the removal of a cluster.
const closeTimeout = time.Minute

// Spec is a request for a cluster.
type Spec struct {
	// RunID labels everything that is created. RunID consists of letters,
	// digits and the characters _.- and begins with a letter or digit.
	RunID string
	Nodes []NodeSpec
	// Keep leaves the containers running after Close.
	Keep bool
	// Disk is the storage for the servers' volumes. Disk decides which disk
	// faults are possible.
	Disk DiskBacking
	// Now asks a node for its time, to prove clock faults. Now is nil if the
	// system has no command for that.
	Now func(ctx context.Context, node string) (time.Time, error)
}

// NodeSpec describes one node.
type NodeSpec = cluster.NodeSpec

// Server describes the container of the system under test.
type Server = cluster.Server

// File describes a file to be copied into a container.
type File = cluster.File

func contentOf(f File) *io.SectionReader {
	if f.Source == nil {
		return io.NewSectionReader(bytes.NewReader(f.Content), 0, int64(len(f.Content)))
	}
	return io.NewSectionReader(f.Source, 0, f.Source.Size())
}

// BareNodes returns n nodes without servers: n1, n2, ...
func BareNodes(n int) []NodeSpec {
	nodes := make([]NodeSpec, n)
	for i := range nodes {
		nodes[i].Name = "n" + strconv.Itoa(i+1)
	}
	return nodes
}

// Node is one running node: a holder with an agent, and usually a server.
type Node struct {
	Name string
	// IP and IP6 are the addresses in the run's network.
	IP, IP6 netip.Addr
	// HolderID is the id of the holder's container.
	HolderID string

	spec    NodeSpec
	ports   map[int]int
	agent   *agent.Pipe // the agent in the holder's container
	volumes []nodeVolume
	earlier []byte // the logs of server containers that were replaced

	mu     sync.Mutex
	marked bool // marked is true if markForRestore has recorded the state to restore.

	server atomic.Value // the id of its container, see ServerID

	// foreign is true if capstan did not start the server. Such a server may
	// get a new network namespace with each start. The holder of a foreign
	// server is only the agent in this namespace. shared is the network to
	// which all nodes are connected.
	foreign    bool
	service    string                     // its service in the Compose project
	end        atomic.Pointer[foreignEnd] // how clients reach a node that capstan did not start
	shared     string
	joining    sync.Mutex // held while the container starts, or gets another agent
	started    string     // start time of the container that the agent joined
	generation int        // counts the agents that the node has had
}

// ServerID returns the id of the server's container. The id is empty for a bare
// node.
func (n *Node) ServerID() string {
	id, _ := n.server.Load().(string)
	return id
}

// Cluster is a running set of nodes.
type Cluster struct {
	RunID string
	Nodes []*Node
	Net   *Network
	Procs *Processes
	// Clocks, Disks and Limits act on the servers.
	Clocks *Clocks
	Disks  *Disks
	Limits *Resources

	id      string
	e       *Engine
	log     *slog.Logger
	keep    bool
	owner   map[string]string // labels that identify this process
	network string
	sidecar string // image of the agents for foreign nodes
	// If capstan did not start the containers, the field attached says how they
	// were chosen. LeftOut says which other containers cannot be nodes, and
	// why.
	attached AttachSpec
	LeftOut  []string
	disk     DiskBacking
	host     *hostAgent
	thaw     *thawAgent
	clients  *Node        // nil unless startClientsAgent was needed
	holds    atomic.Int64 // counts the breakpoints
	// direct is true once this process has exchanged packets with the nodes at their own addresses.
	direct atomic.Bool

	restarting sync.Mutex // held while a node's network is started again

	links  *linknet.Network
	leases agent.Leases
	alive  context.Context // ends when the cluster is detached
	stop   context.CancelFunc
}

var validRunID = regexp.MustCompile(`^[a-zA-Z0-9][a-zA-Z0-9_.-]*$`)

// Start creates a cluster: network, holders and servers. First, Start removes
// everything that dead runs have left behind. Start returns when every server's
// process has started and canaries pass over every link. Start does not check
// whether a server answers, because only the target can do this. If Start fails
// after it has created something, it returns the incomplete cluster with the
// error, and the caller must close it.
func (e *Engine) Start(ctx context.Context, spec Spec) (*Cluster, error) {
	if err := e.checkSpec(spec); err != nil {
		return nil, err
	}
	removed, err := e.Sweep(ctx)
	if err != nil {
		e.log.Warn("could not remove everything that dead runs left", "err", err)
	}
	if !removed.Empty() {
		e.log.Info("removed what dead runs left", "what", removed.String())
	}
	image, err := e.EnsureImage(ctx, HolderImage())
	if err != nil {
		return nil, err
	}
	c := e.newCluster(spec)
	err = c.bringUp(ctx, image.Ref, true)
	var no6 *noIPv6Error
	if errors.As(err, &no6) {
		e.log.Info("the cluster does not use IPv6", "cause", no6.Err)
		if err := c.remove(ctx); err != nil {
			return c, err
		}
		c = e.newCluster(spec)
		err = c.bringUp(ctx, image.Ref, false)
	}
	return c, err
}

func (e *Engine) checkSpec(spec Spec) error {
	if !validRunID.MatchString(spec.RunID) {
		return fmt.Errorf("run id %q is not valid in the names of containers", spec.RunID)
	}
	if n := len(spec.Nodes); n < 1 || n > maxNodes {
		return fmt.Errorf("%d nodes, want 1 to %d", n, maxNodes)
	}
	return nil
}

func (e *Engine) newCluster(spec Spec) *Cluster {
	id := strings.ToLower(rand.Text())
	c := &Cluster{
		RunID: spec.RunID, id: id, e: e, log: e.log, keep: spec.Keep,
		owner: currentOwner().labels(time.Now()), disk: cmp.Or(spec.Disk, DiskPlain),
	}
	for _, n := range spec.Nodes {
		c.Nodes = append(c.Nodes, &Node{Name: n.Name, spec: n})
	}
	c.alive, c.stop = context.WithCancel(context.Background())
	c.links = linknet.New(c.log)
	c.Net = &Network{c.links}
	c.links.RestartAgent, c.links.CheckNotMoved, c.links.IsAbsent, c.links.FindBystanders = c.restartAgent, c.checkNotMoved, c.isAbsent, c.findBystanders
	c.Procs = &Processes{c: c}
	c.host, c.thaw = &hostAgent{c: c}, &thawAgent{c: c}
	c.Clocks, c.Disks, c.Limits = newClocks(c, spec.Now), &Disks{c: c}, newResources(c)
	return c
}

func (c *Cluster) bringUp(ctx context.Context, holder string, v6 bool) error {
	id, plan, err := c.e.createNetwork(ctx, c.resourceName(), c.RunID, c.labels(nil), v6)
	if err != nil {
		if v6 && !errors.Is(err, errNoSubnet) {
			return &noIPv6Error{err}
		}
		return err
	}
	c.network, c.links.Gateways = id, plan.gateways(v6)
	if c.e.access.self != "" {
		c.links.Gateways, err = c.joinNetwork(ctx, plan, v6)
		if err != nil {
			return fmt.Errorf("join the nodes' network from the container of this process: %w", err)
		}
	}
	if err := c.findHostAddresses(ctx); err != nil {
		return err
	}
	for i, n := range c.Nodes {
		n.IP, n.IP6 = addressIn(plan.v4, firstNode+i), addressIn(plan.v6, firstNode+i)
	}
	c.log.Debug("creating the containers")
	if err := task.All(
		func() error { return c.startHolders(ctx, holder, v6) },
		func() error { return c.createVolumes(ctx) },
	); err != nil {
		return err
	}
	if err := c.checkReachable(ctx); err != nil {
		return err
	}
	c.log.Debug("starting the servers")
	// The first canaries must wait until the kernel has checked the IPv6
	// addresses. The servers start in the meantime.
	return task.All(
		func() error { return c.waitForLinks(ctx, v6) },
		func() error { return c.forEachNode(func(n *Node) error { return c.startServer(ctx, n) }) },
	)
}

// labels returns the labels of the owner and the run. If n is not
// nil, the labels of the node are added.
func (c *Cluster) labels(n *Node) map[string]string {
	l := maps.Clone(c.owner)
	l[labelRun], l[labelCluster] = c.RunID, c.id
	l[labelKeep] = strconv.FormatBool(c.keep)
	if n != nil {
		l[labelNode] = n.Name
	}
	return l
}

// resourceName returns the name for a container, network or volume. The name is
// unique even if several runs have the same id.
func (c *Cluster) resourceName(of ...string) string {
	return strings.Join(append([]string{"capstan", c.RunID, c.id[:4]}, of...), "-")
}

func (c *Cluster) findNode(name string) (*Node, error) {
	for _, n := range c.Nodes {
		if n.Name == name {
			return n, nil
		}
	}
	return nil, fmt.Errorf("no node %s", name)
}

// portOf returns the port of a node's server, or 0 if it is unknown.
func (c *Cluster) portOf(n *Node) int {
	if len(n.spec.Ports) > 0 {
		return n.spec.Ports[0]
	}
	return c.attached.Port
}

// forEachNode runs f for all nodes in parallel.
func (c *Cluster) forEachNode(f func(*Node) error) error { return task.Each(c.Nodes, f) }

// Addr returns the address at which clients reach a published port of a node. If it can, it leaves
// out the engine's proxy, which would add its own work and delay to each call.
func (c *Cluster) Addr(node string, port int) (string, error) {
	return c.address(node, port, c.direct.Load())
}

func (c *Cluster) address(node string, port int, direct bool) (string, error) {
	n, err := c.findNode(node)
	if err != nil {
		return "", err
	}
	addr := ""
	if end := n.end.Load(); end != nil {
		addr = c.e.access.foreignAddress(end, port)
	} else if p, ok := n.ports[port]; !ok {
		return "", fmt.Errorf("%s: port %d is not published", node, port)
	} else if direct || c.e.access.self != "" {
		addr = net.JoinHostPort(n.IP.String(), strconv.Itoa(port))
	} else {
		addr = net.JoinHostPort(c.e.access.host, strconv.Itoa(p))
	}
	if c.e.ssh != nil {
		return c.e.ssh.forward(addr)
	}
	return addr, nil
}

// IP returns the address of a node in the run's network.
func (c *Cluster) IP(node string) netip.Addr {
	n, err := c.findNode(node)
	if err != nil {
		return netip.Addr{}
	}
	return n.IP
}

// Endpoints returns the addresses at which clients reach a node.
func (c *Cluster) Endpoints(node string) (all []string) {
	n, err := c.findNode(node)
	if err != nil {
		return nil
	}
	for _, port := range slices.Sorted(maps.Keys(n.ports)) {
		if addr, err := c.address(node, port, false); err == nil {
			all = append(all, addr)
		}
	}
	return all
}

// Cluster returns the cluster as the harness and the faults see it.
func (c *Cluster) Cluster() *cluster.Cluster {
	v := &cluster.Cluster{
		Net: c.Net, Procs: c.Procs, Clocks: c.Clocks, Disks: c.Disks, Limits: c.Limits,
		Incidents: c.watchServers, EchoTime: c.leases.EchoTime, HoldThread: c.holdThread, Why: map[string]string{},
		Exec: func(ctx context.Context, node string, command ...string) (string, error) {
			n, err := c.findNode(node)
			if err != nil {
				return "", err
			}
			return c.e.commandOutput(ctx, n.ServerID(), command...)
		},
		Prepare: func(ctx context.Context) error {
			_, err := c.host.ensureRunning(ctx)
			return err
		},
	}
	if err := c.checkThreads(); err != nil {
		v.HoldThread, v.Why["HoldThread"] = nil, err.Error()
	}
	if err := c.Clocks.checkSupport(); err != nil {
		v.Clocks, v.Why["Clocks"] = nil, err.Error()
	}
	for _, n := range c.Nodes {
		v.Nodes = append(v.Nodes, n.Name)
		if n.service != "" && n.service != n.Name { // the service has several containers
			if v.Roles == nil {
				v.Roles = map[string]string{}
			}
			v.Roles[n.Name] = n.service
		}
	}
	return v
}

// Families returns the IP versions that canaries use.
func (c *Cluster) Families() string {
	if c.links.UsesIPv6() {
		return "IPv4 and IPv6"
	}
	return "IPv4"
}

// Close heals the cluster and removes it, unless Spec.Keep is set. Close works
// even if ctx has ended. Close may be called twice.
func (c *Cluster) Close(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()
	if c.keep {
		return c.healAndKeep(ctx)
	}
	return c.remove(ctx)
}

func (c *Cluster) healAndKeep(ctx context.Context) error {
	err := c.forEachNode(func(n *Node) error {
		if n.agent == nil {
			return nil
		}
		return n.agent.Call(ctx, agent.VerbKeep, agent.None{}, nil)
	})
	if a := c.host.runningAgent(); a != nil {
		err = errors.Join(err, a.Call(ctx, agent.VerbKeep, agent.None{}, nil))
	}
	c.detach()
	return err
}

func (c *Cluster) remove(ctx context.Context) error {
	c.detach()
	_, err := c.e.removeLabelled(ctx, labelCluster+"="+c.id)
	return err
}

func (c *Cluster) detach() {
	c.stop()
	c.links.Close()
	c.leases.Wait()
	c.host.close()
	c.thaw.close()
	for _, n := range append([]*Node{c.clients}, c.Nodes...) {
		if n != nil && n.agent != nil {
			n.agent.Close()
		}
	}
}

// noIPv6Error means that the cluster cannot be created with IPv6.
type noIPv6Error struct{ Err error }

func (e *noIPv6Error) Error() string { return e.Err.Error() }
func (e *noIPv6Error) Unwrap() error { return e.Err }
