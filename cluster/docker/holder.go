package docker

import (
	"context"
	"embed"
	"fmt"
	"io/fs"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/go-connections/nat"
)

//go:embed holder
var holderFiles embed.FS

// portTrials is the maximum number of attempts to create a holder if another
// process takes its port.
const portTrials = 5

// HolderImage returns the image of the holders, which own the nodes' networks.
func HolderImage() Image {
	files, err := fs.Sub(holderFiles, "holder")
	if err != nil {
		panic("docker: embedded holder files: " + err.Error())
	}
	return Image{Name: "capstan-holder", Files: files}
}

// startHolders creates all holders and connects to their agents.
func (c *Cluster) startHolders(ctx context.Context, image string, v6 bool) error {
	if err := c.choosePorts(); err != nil {
		return err
	}
	err := c.forEachNode(func(n *Node) error { return c.startHolder(ctx, n, image, v6) })
	if err != nil {
		return err
	}
	return c.forEachNode(func(n *Node) error {
		f, err := c.addMember(ctx, n)
		if err != nil {
			return err
		}
		if v6 && !f.V6 {
			return &noIPv6Error{fmt.Errorf("%s: ip6tables does not work in the holder: %s", n.Name, f.Why)}
		}
		return c.startLease(ctx, n.agent)
	})
}

func (c *Cluster) startHolder(ctx context.Context, n *Node, image string, v6 bool) error {
	for trial := 1; ; trial++ {
		err := c.tryHolder(ctx, n, image, v6)
		if err == nil || trial == portTrials || !portTaken(err) {
			return err
		}
		rm := container.RemoveOptions{Force: true}
		if err := c.e.api.ContainerRemove(ctx, n.HolderID, rm); err != nil {
			return fmt.Errorf("%s: remove holder: %w", n.Name, err)
		}
		n.HolderID = ""
		ports, err := freePorts(len(n.spec.Ports))
		if err != nil {
			return err
		}
		n.publish(ports)
	}
}

// portTaken returns true if the engine reports that a port is in use.
func portTaken(err error) bool {
	s := err.Error()
	return strings.Contains(s, "port is already allocated") || strings.Contains(s, "address already in use")
}

func (c *Cluster) tryHolder(ctx context.Context, n *Node, image string, v6 bool) error {
	labels := c.labels(n)
	labels[labelRole] = RoleHolder
	exposed, bound := nat.PortSet{}, nat.PortMap{}
	for port, published := range n.ports {
		p := nat.Port(strconv.Itoa(port) + "/tcp")
		exposed[p] = struct{}{}
		// Publish the port on the loopback interface if that is enough.
		// Otherwise strangers could reach the port, and other nodes could reach
		// it through the gateway in spite of a cut.
		bound[p] = []nat.PortBinding{{HostIP: c.e.access.bind, HostPort: strconv.Itoa(published)}}
	}
	ipam := &network.EndpointIPAMConfig{IPv4Address: n.IP.String()}
	if v6 {
		ipam.IPv6Address = n.IP6.String()
	}
	p, err := c.e.program(ctx)
	if err != nil {
		return err
	}
	made, err := c.e.api.ContainerCreate(ctx,
		&container.Config{
			Image: image, Hostname: n.Name, Labels: labels, ExposedPorts: exposed,
			Entrypoint: append(slices.Clone(p.argv), "agent", "links"),
			// StdinOnce closes the agent's stdin when this process ends.
			OpenStdin: true, StdinOnce: true, AttachStdin: true, AttachStdout: true, AttachStderr: true,
		},
		&container.HostConfig{
			NetworkMode: container.NetworkMode(c.network), PortBindings: bound,
			CapAdd: []string{"NET_ADMIN", "NET_RAW"}, LogConfig: logConfig(),
		},
		&network.NetworkingConfig{EndpointsConfig: map[string]*network.EndpointSettings{
			c.network: {Aliases: []string{n.Name}, IPAMConfig: ipam},
		}}, nil, c.resourceName(n.Name, "holder"))
	if err != nil {
		return fmt.Errorf("%s: create holder: %w", n.Name, err)
	}
	n.HolderID = made.ID
	return c.startAgent(ctx, n, p)
}

// startAgent copies the agent's program into the node's holder, starts the
// holder, and connects to the agent.
func (c *Cluster) startAgent(ctx context.Context, n *Node, p program) error {
	if err := c.copyFiles(ctx, n.HolderID, p.files); err != nil {
		return fmt.Errorf("%s: %w", n.Name, err)
	}
	a, err := c.e.startAgent(ctx, n.HolderID, n.Name, c.log)
	if err != nil {
		return fmt.Errorf("%s: %w", n.Name, err)
	}
	n.agent = a
	return nil
}

// choosePorts assigns free ports on the loopback interface to every node.
// choosePorts opens all ports at the same time, so that no port is assigned
// twice.
func (c *Cluster) choosePorts() error {
	all := 0
	for _, n := range c.Nodes {
		all += len(n.spec.Ports)
	}
	ports, err := freePorts(all)
	if err != nil {
		return err
	}
	for _, n := range c.Nodes {
		n.publish(ports[:len(n.spec.Ports)])
		ports = ports[len(n.spec.Ports):]
	}
	return nil
}

func (n *Node) publish(ports []int) {
	n.ports = map[int]int{}
	for i, port := range n.spec.Ports {
		n.ports[port] = ports[i]
	}
}

func freePorts(n int) (ports []int, err error) {
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, fmt.Errorf("choose a port on the loopback: %w", err)
		}
		defer l.Close()
		ports = append(ports, l.Addr().(*net.TCPAddr).Port)
	}
	return ports, nil
}
