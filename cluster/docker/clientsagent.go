package docker

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/docker/docker/api/types/container"

	"github.com/capstan-dev/capstan/cluster"
)

// startClientsAgent starts a container that sends and receives the canaries of the clients. This process
// cannot do that if the engine has a machine of its own, like Docker Desktop.
func (c *Cluster) startClientsAgent(ctx context.Context) error {
	p, err := c.e.program(ctx)
	if err != nil {
		return err
	}
	image, err := c.e.EnsureImage(ctx, HolderImage())
	if err != nil {
		return err
	}
	labels := c.labels(nil)
	labels[labelRole] = cluster.Clients
	made, err := c.e.api.ContainerCreate(ctx,
		&container.Config{
			Image: image.Ref, Labels: labels, Entrypoint: append(slices.Clone(p.argv), "agent", "links"),
			OpenStdin: true, StdinOnce: true, AttachStdin: true, AttachStdout: true, AttachStderr: true,
		},
		&container.HostConfig{
			NetworkMode: container.NetworkMode(c.nodesNetwork()), LogConfig: logConfig(),
			CapAdd: []string{"NET_ADMIN"}, // for a buffer that holds a burst of canaries
		}, nil, nil, c.resourceName(cluster.Clients, "agent"))
	if err != nil {
		return fmt.Errorf("create the agent of the clients: %w", err)
	}
	c.clients = &Node{Name: cluster.Clients, HolderID: made.ID}
	if err := c.startAgent(ctx, c.clients, p); err != nil {
		return err
	}
	got, err := c.e.api.ContainerInspect(ctx, made.ID)
	if err != nil {
		return fmt.Errorf("inspect the agent of the clients: %w", err)
	}
	for _, end := range got.NetworkSettings.Networks {
		c.clients.IP, _ = netip.ParseAddr(end.IPAddress) // without one, no canary arrives
	}
	if err := c.startLease(ctx, c.clients.agent); err != nil {
		return err
	}
	return c.links.StandInForClients(ctx, c.clients.agent, c.clients.IP)
}
