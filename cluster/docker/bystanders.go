package docker

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/go-connections/nat"

	"github.com/capstan-dev/capstan/cluster/internal/agent/links"
	"github.com/capstan-dev/capstan/cluster/internal/linknet"
)

// newMember returns the member of the network for a node.
func (c *Cluster) newMember(n *Node) *linknet.Member {
	m := &linknet.Member{Name: n.Name, IP: n.IP, IP6: n.IP6, Port: c.portOf(n), Agent: n.agent}
	publish := func(port nat.Port, host, number string) {
		at := []string{host}
		if host == "" {
			at = []string{"0.0.0.0", "::"}
		}
		for _, a := range at {
			p, err := netip.ParseAddrPort(net.JoinHostPort(a, number))
			if err == nil && !p.Addr().IsLoopback() { // nodes cannot reach the loopback interface of the host
				m.Published = append(m.Published, links.Detour{At: p, Protocol: port.Proto()})
			}
		}
	}
	for port, published := range n.ports {
		publish(nat.Port(strconv.Itoa(port)+"/tcp"), c.e.access.bind, strconv.Itoa(published))
	}
	if end := n.end.Load(); end != nil {
		for port, all := range end.published {
			for _, b := range all {
				publish(port, b.HostIP, b.HostPort)
			}
		}
	}
	slices.SortFunc(m.Published, func(a, b links.Detour) int { return a.At.Compare(b.At) })
	return m
}

// findHostAddresses finds the addresses of the engine's machine if this process
// runs elsewhere, so that its own addresses are not those of that machine.
func (c *Cluster) findHostAddresses(ctx context.Context) error {
	if c.e.access.self == "" && !c.e.isRemote() {
		return nil
	}
	all, err := c.e.api.NetworkList(ctx, network.ListOptions{})
	if err != nil {
		return fmt.Errorf("find the addresses of the engine's machine: %w", err)
	}
	names := []string{c.e.access.host}
	for _, n := range all {
		for _, subnet := range n.IPAM.Config {
			names = append(names, subnet.Gateway)
		}
	}
	for _, name := range names {
		found, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", name) // some networks have no gateway
		for _, a := range found {
			c.links.HostAddrs = append(c.links.HostAddrs, a.Unmap())
		}
	}
	return nil
}

// findBystanders returns the containers on the nodes' network that are neither
// nodes nor the container of this process. They have nothing to do with the
// faults, so the faults must not disturb them.
func (c *Cluster) findBystanders(ctx context.Context) (map[netip.Addr]string, error) {
	n, err := c.e.api.NetworkInspect(ctx, c.nodesNetwork(), network.InspectOptions{})
	if err != nil {
		return nil, fmt.Errorf("look for other containers on the network: %w", err)
	}
	all := map[netip.Addr]string{}
	for id, end := range n.Containers {
		p, err := netip.ParsePrefix(end.IPv4Address)
		isNode := slices.ContainsFunc(c.Nodes, func(n *Node) bool { return id == n.HolderID || id == n.ServerID() })
		if err == nil && !isNode && id != c.e.access.self && (c.clients == nil || id != c.clients.HolderID) {
			all[p.Addr()] = end.Name
		}
	}
	return all, nil
}

func (c *Cluster) nodesNetwork() string {
	if len(c.Nodes) > 0 && c.Nodes[0].foreign {
		return c.Nodes[0].shared
	}
	return c.network
}
