package docker

import (
	"context"
	"errors"
	"fmt"

	cerrdefs "github.com/containerd/errdefs"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/internal/agent"
)

// restartAgent restarts a node's agent. If capstan created the node, its
// network has ended together with the agent. Then restartAgent also restarts
// the holder and the server.
func (c *Cluster) restartAgent(ctx context.Context, node string, why error) (*agent.Pipe, error) {
	n, err := c.findNode(node)
	if err != nil {
		return nil, err
	}
	c.log.Warn("starting another agent", "node", node, "cause", why)
	if n.foreign {
		err = c.ensureAgent(ctx, n)
	} else {
		err = c.ensureNetwork(ctx, n)
	}
	return n.agent, err
}

// ensureNetwork starts the agent and the network of a node again if they have ended.
func (c *Cluster) ensureNetwork(ctx context.Context, n *Node) error {
	if n.foreign || n.agent == nil || !n.agent.IsGone() {
		return nil
	}
	c.restarting.Lock()
	defer c.restarting.Unlock()
	if !n.agent.IsGone() { // somebody else was faster
		return nil
	}
	return c.restartNode(ctx, n)
}

func (c *Cluster) restartNode(ctx context.Context, n *Node) error {
	p, err := c.e.program(ctx)
	if err != nil {
		return err
	}
	n.agent.Close()
	if err := c.startAgent(ctx, n, p); cerrdefs.IsNotFound(err) {
		return fmt.Errorf("%w: %w", cluster.ErrGone, err)
	} else if err != nil {
		return err
	}
	if _, err := c.addMember(ctx, n); err != nil {
		return err
	}
	if err := c.startLease(ctx, n.agent); err != nil || n.ServerID() == "" {
		return err
	}
	s, err := c.Procs.State(ctx, n.Name)
	if err != nil || s == cluster.Dead {
		return err
	}
	if err := errors.Join(c.Procs.Kill(ctx, n.Name), c.Procs.startServer(ctx, n)); err != nil {
		return fmt.Errorf("%s: start the server again: %w", n.Name, err)
	}
	return nil
}
