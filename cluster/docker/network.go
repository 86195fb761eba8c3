package docker

import (
	"context"
	"net/netip"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/cluster/internal/agent/links"
	"github.com/capstan-dev/capstan/cluster/internal/linknet"
)

// Network cuts and shapes the links between nodes, and between the nodes and
// the harness. Network uses an agent in each node's network namespace.
type Network struct{ linkControl }

type linkControl interface {
	cluster.Network
	cluster.Mechanism
	// Mechanisms describes how links can be cut and disturbed on this machine,
	// and why other mechanisms do not work. Each string is one line.
	Mechanisms() []string
	// Timings returns the timing of each successful Apply, in order.
	Timings() []Timing
	Answers(ctx context.Context, node string) (map[netip.AddrPort]uint64, error)
	Bypasses(context.Context) (map[cluster.Link]netip.AddrPort, error)
}

// Timing records how long it took to apply one state of the links.
type Timing = linknet.Timing

// addMember adds a node with its current agent to the network.
func (c *Cluster) addMember(ctx context.Context, n *Node) (links.Facts, error) {
	f, err := c.links.AddMember(ctx, c.newMember(n))
	if err != nil {
		return f, &Error{
			Doing: "prepare the node's iptables", Err: err,
			Advice: "the engine must allow containers NET_ADMIN, and its kernel needs nf_tables or ip_tables; see `capstan doctor`",
		}
	}
	return f, nil
}

// waitForLinks waits until canaries arrive over all links of a new cluster.
func (c *Cluster) waitForLinks(ctx context.Context, v6 bool) error {
	if err := c.links.WaitForLinks(ctx, v6); err != nil {
		return &Error{Doing: "measure the nodes' network", Err: err,
			Advice: "a firewall of the machine may drop packets between containers; `iptables -S FORWARD` shows it. " +
				"A running Docker does that to those of Podman."}
	}
	err := c.links.ListenForClients(ctx)
	c.direct.Store(err == nil && c.e.ssh == nil && !c.e.isRemote())
	if err != nil && !c.e.isRootless(ctx) { // without root, published ports may lead past the node's rules
		err = c.startClientsAgent(ctx)
	}
	if err != nil {
		c.log.Info("the links between clients and nodes cannot be probed", "cause", err)
	}
	return nil
}
