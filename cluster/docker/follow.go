package docker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/events"
	"github.com/docker/docker/api/types/filters"

	"github.com/capstan-dev/capstan/internal/task"
)

// Other people may restart, replace, add and remove containers that capstan did not start. A
// container gets a new network namespace with each start, so its node then needs a new agent.

// followEvents calls a function for each event of the engine that fits the filter, until ctx ends.
// If the connection breaks, followEvents continues after the last event.
func (e *Engine) followEvents(ctx context.Context, since time.Time, f filters.Args, do func(events.Message)) {
	f.Add("type", string(events.ContainerEventType))
	for ctx.Err() == nil {
		found, failed := e.api.Events(ctx, events.ListOptions{Filters: f, Since: fmt.Sprintf("%d.%09d", since.Unix(), since.Nanosecond())})
		for failed != nil {
			select {
			case m := <-found:
				since = time.Unix(0, m.TimeNano+1)
				do(m)
			case <-failed:
				failed = nil
			}
		}
		_ = task.Sleep(ctx, time.Second)
	}
}

// followRestarts waits for containers that somebody else starts again, and
// applies the state of the links there. followRestarts runs until the cluster
// is detached.
func (c *Cluster) followRestarts() {
	c.e.followEvents(c.alive, c.e.now(c.alive), filters.NewArgs(filters.Arg("event", string(events.ActionStart))), func(m events.Message) {
		if !c.attached.matches(m.Actor.ID, m.Actor.Attributes["name"], m.Actor.Attributes) {
			return
		}
		if c.links.LacksAgent() {
			return // perhaps somebody is removing the cluster; otherwise the next change of the links starts new agents
		}
		if err := c.links.Restore(c.alive); err != nil && c.alive.Err() == nil {
			c.log.Warn("could not follow a container that was started again", "err", err)
		}
	})
}

// Renew returns a cluster of the containers that the labels select now. If
// these are the containers of c, Renew returns c. Otherwise Renew closes c. No
// fault may be in force.
func (c *Cluster) Renew(ctx context.Context) (*Cluster, error) {
	found, err := c.e.selectContainers(ctx, c.attached)
	if err != nil {
		return c, err
	}
	same := c.alive.Err() == nil && len(found.containers) == len(c.Nodes)
	for _, t := range found.containers {
		_, err := c.findNode(nodeName(t, found.containers))
		same = same && err == nil
	}
	if same {
		return c, nil
	}
	if err := c.Close(ctx); err != nil {
		return c, err
	}
	next, err := c.e.Attach(ctx, c.attached)
	if err != nil && next != nil {
		err = errors.Join(err, next.Close(ctx))
	}
	if err != nil {
		return c, err
	}
	return next, nil
}

var errRemoved = errors.New("its container was removed")

// currentContainer returns the container of a node. Compose, for example, replaces a container
// after a change of its configuration. Then currentContainer returns the new one.
func (c *Cluster) currentContainer(ctx context.Context, n *Node) (container.InspectResponse, error) {
	now, err := c.e.api.ContainerInspect(ctx, n.ServerID())
	if !cerrdefs.IsNotFound(err) {
		return now, err
	}
	found, err := c.e.selectContainers(ctx, c.attached)
	if errors.Is(err, errNone) {
		return now, fmt.Errorf("%w: %w", errRemoved, err)
	}
	if err != nil {
		return now, err
	}
	i := slices.IndexFunc(found.containers, func(t container.InspectResponse) bool { return nodeName(t, found.containers) == n.Name })
	if i < 0 {
		return now, errRemoved
	}
	return found.containers[i], nil
}

// checkNotMoved returns an error if somebody else has restarted a node's
// container. The node then has a new network, without an agent. checkNotMoved
// ignores a container that does not run.
func (c *Cluster) checkNotMoved(ctx context.Context, node string) error {
	n, err := c.findNode(node)
	if err != nil || !n.foreign {
		return err
	}
	n.joining.Lock()
	defer n.joining.Unlock()
	now, err := c.currentContainer(ctx, n)
	if err != nil || !now.State.Running || now.State.StartedAt == n.started {
		return nil
	}
	return fmt.Errorf("%s: somebody else has started its container again", node)
}

// isAbsent returns true if somebody else has stopped or removed the container
// of a node. isAbsent always returns false for containers that capstan started.
func (c *Cluster) isAbsent(ctx context.Context, node string) bool {
	n, err := c.findNode(node)
	if err != nil || !n.foreign {
		return false
	}
	now, err := c.currentContainer(ctx, n)
	return errors.Is(err, errRemoved) || err == nil && !now.State.Running
}

// startForeign starts a container that capstan did not create, and applies the state of the links
// there.
func (c *Cluster) startForeign(ctx context.Context, n *Node) error {
	n.joining.Lock()
	err := c.e.api.ContainerStart(ctx, n.ServerID(), container.StartOptions{})
	if err == nil {
		err = c.ensureAgentLocked(ctx, n)
	}
	n.joining.Unlock()
	if err != nil {
		return err
	}
	return errors.Join(c.links.Restore(ctx), c.e.restartGuests(ctx, n.ServerID()))
}

// ensureAgent starts a new agent for a node, unless a working agent is in the node's current
// network.
func (c *Cluster) ensureAgent(ctx context.Context, n *Node) error {
	n.joining.Lock()
	defer n.joining.Unlock()
	return c.ensureAgentLocked(ctx, n)
}

func (c *Cluster) ensureAgentLocked(ctx context.Context, n *Node) error {
	now, err := c.currentContainer(ctx, n)
	if err != nil {
		return fmt.Errorf("%s: inspect container: %w", n.Name, err)
	}
	if now.State.StartedAt == n.started && !n.agent.IsGone() {
		return nil
	}
	if now.NetworkSettings.Networks[n.shared] == nil {
		return fmt.Errorf("%s: container left network %s", n.Name, n.shared)
	}
	if now.ID != n.ServerID() {
		n.forgetRestoreMark()
	}
	n.recordContainer(now)
	n.agent.Close()
	old := n.HolderID
	err = c.startSidecar(ctx, n)
	if err != nil {
		n.agent.Close() // so that the next change of the links starts another agent
	}
	return errors.Join(err, c.e.removeOldAgent(ctx, old))
}

// removeOldAgent removes an agent whose node has a new network. Other containers
// may still use the old network, so the agent first removes its rules there.
func (e *Engine) removeOldAgent(ctx context.Context, id string) error {
	err := e.api.ContainerStop(ctx, id, container.StopOptions{Timeout: new(int(endAgentTimeout.Seconds()))})
	if err == nil {
		err = e.api.ContainerRemove(ctx, id, container.RemoveOptions{Force: true})
	}
	if cerrdefs.IsNotFound(err) {
		return nil
	}
	return err
}
