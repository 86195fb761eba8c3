package docker

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"os"
	"regexp"
	"strconv"
	"syscall"
	"time"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/volume"
	"github.com/docker/go-connections/nat"
)

// nodeAccess tells at which addresses this process reaches the nodes.
type nodeAccess struct {
	// bind is the address at which the engine publishes the nodes' ports. host
	// is the address at which this process connects to these ports.
	bind, host string
	// self is the id of the container in which this process runs, for example a
	// CI job that can use the engine's socket. This container joins the nodes'
	// network. self is empty if this process does not run in a container, or if
	// its container uses the network of the machine.
	self string
}

// findNodeAccess finds out how this process reaches the nodes of an engine.
func (e *Engine) findNodeAccess(ctx context.Context) nodeAccess {
	if e.ssh == nil && e.isRemote() { // for example, GitLab starts such an engine beside a job
		u, _ := url.Parse(e.Host())
		return nodeAccess{bind: "0.0.0.0", host: u.Hostname()}
	}
	w := nodeAccess{bind: "127.0.0.1", host: "127.0.0.1"}
	mounts, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		return w
	}
	if id := ownContainer.FindSubmatch(mounts); id != nil {
		c, err := e.api.ContainerInspect(ctx, string(id[1]))
		if err == nil && !c.HostConfig.NetworkMode.IsHost() {
			w.self = c.ID
		}
	}
	return w
}

// ownContainer finds the id of this process's container in the list of its
// mounts. The engine mounts files such as /etc/hostname from a folder that is
// named after the container.
var ownContainer = regexp.MustCompile(`containers/([0-9a-f]{64})/\S* /etc/(?:hostname|hosts) `)

// joinNetwork connects the container of this process to the run's network, and
// returns its addresses in that network.
func (c *Cluster) joinNetwork(ctx context.Context, p subnetPair, v6 bool) ([]netip.Addr, error) {
	addrs := []netip.Addr{addressIn(p.v4, selfNode)}
	ipam := &network.EndpointIPAMConfig{IPv4Address: addrs[0].String()}
	if v6 {
		addrs = append(addrs, addressIn(p.v6, selfNode))
		ipam.IPv6Address = addrs[1].String()
	}
	return addrs, c.e.api.NetworkConnect(ctx, c.network, c.e.access.self, &network.EndpointSettings{IPAMConfig: ipam})
}

// joinForeignNetwork connects the container of this process to a network that
// capstan did not create. A restore mark makes sure that the container is
// disconnected at the end.
func (c *Cluster) joinForeignNetwork(ctx context.Context, name string) error {
	self, err := c.e.api.ContainerInspect(ctx, c.e.access.self)
	if err == nil && self.NetworkSettings.Networks[name] == nil {
		labels := c.labels(nil)
		labels[labelTarget], labels[labelJoined] = self.ID, name
		_, err = c.e.api.VolumeCreate(ctx, volume.CreateOptions{Name: c.resourceName("network", "debt"), Labels: labels})
		if err == nil {
			err = c.e.api.NetworkConnect(ctx, name, self.ID, nil)
		}
		if err == nil {
			self, err = c.e.api.ContainerInspect(ctx, self.ID)
		}
	}
	if err != nil {
		return fmt.Errorf("connect the container of this process to network %s: %w", name, err)
	}
	c.links.Gateways = nil
	for _, text := range []string{self.NetworkSettings.Networks[name].IPAddress, self.NetworkSettings.Networks[name].GlobalIPv6Address} {
		if a, err := netip.ParseAddr(text); err == nil {
			c.links.Gateways = append(c.links.Gateways, a)
		}
	}
	return nil
}

// foreignEnd tells where a container that capstan did not start accepts
// connections.
type foreignEnd struct {
	ip        string
	published nat.PortMap
}

// foreignAddress returns the address at which this process reaches a port of a
// container that capstan did not start. If the port is published, this is an
// address of the engine's machine. Otherwise it is the address of the container.
func (w nodeAccess) foreignAddress(end *foreignEnd, port int) string {
	direct := net.JoinHostPort(end.ip, strconv.Itoa(port))
	if w.self != "" {
		return direct
	}
	for _, b := range end.published[nat.Port(strconv.Itoa(port)+"/tcp")] {
		ip, err := netip.ParseAddr(b.HostIP)
		switch {
		case err != nil || ip == netip.IPv4Unspecified():
			return net.JoinHostPort(w.host, b.HostPort)
		case !ip.IsUnspecified() && (!ip.IsLoopback() || w.host == "127.0.0.1"):
			return net.JoinHostPort(b.HostIP, b.HostPort)
		}
	}
	return direct
}

// PublishedPort returns a port in the syntax of a Compose file. Compose then
// publishes this port at an address that this process can reach.
func (e *Engine) PublishedPort(port int) string { return e.access.bind + "::" + strconv.Itoa(port) }

// reachTimeout is the time limit for a connection to a node.
const reachTimeout = 10 * time.Second

// checkReachable returns an error if this process cannot connect to the nodes
// that capstan has started. One node is enough, because all ports are published
// in the same way.
func (c *Cluster) checkReachable(ctx context.Context) error {
	for _, n := range c.Nodes {
		for port := range n.ports {
			return c.checkPort(ctx, n.Name, port, "a firewall drops the connections, or the engine at "+c.e.Host()+" is on a machine whose ports cannot be reached from here")
		}
	}
	return nil
}

// CheckReachable returns an error if this process cannot connect to a port of
// the nodes.
func (c *Cluster) CheckReachable(ctx context.Context, port int) error {
	return c.forEachNode(func(n *Node) error {
		return c.checkPort(ctx, n.Name, port, fmt.Sprintf("publish port %d of %s at an address that can be reached from here", port, n.Name))
	})
}

// checkPort connects to a port. A refused connection is enough, because perhaps
// no server listens yet.
func (c *Cluster) checkPort(ctx context.Context, node string, port int, advice string) error {
	addr, err := c.Addr(node, port)
	if err != nil {
		return err
	}
	conn, err := (&net.Dialer{Timeout: reachTimeout}).DialContext(ctx, "tcp", addr)
	if err == nil {
		return conn.Close()
	}
	if errors.Is(err, syscall.ECONNREFUSED) {
		return nil
	}
	return &Error{Doing: "reach " + node, Err: err, Advice: advice}
}
