package docker

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/volume"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/internal/agent"
	"github.com/capstan-dev/capstan/internal/task"
)

// When a cluster ends, containers that capstan did not start must be as before.
// Agents undo their own changes, see endAgent. For changes that the engine
// makes, capstan creates a restore mark.

// markForRestore records that a container must run again at the end, unless
// capstan started it. Call markForRestore before capstan stops or pauses the
// container. The record is an empty volume with labels: the restore mark.
// Close, Sweep and Clean find the mark and make the container run again, even
// if this process was killed.
func (c *Cluster) markForRestore(ctx context.Context, n *Node) error {
	if !n.foreign {
		return nil
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.marked {
		return nil
	}
	labels := c.labels(n)
	labels[labelTarget] = n.ServerID()
	if _, err := c.e.api.VolumeCreate(ctx, volume.CreateOptions{Name: c.restoreMarkName(n), Labels: labels}); err != nil {
		return fmt.Errorf("%s: record the original state: %w", n.Name, err)
	}
	n.marked = true
	return nil
}

func (c *Cluster) restoreMarkName(n *Node) string {
	return c.resourceName(n.Name, "debt", n.ServerID()[:12])
}

// removeRestoreMark removes the mark when the container runs again. If somebody
// else stops the container later, capstan does not start it again.
func (c *Cluster) removeRestoreMark(ctx context.Context, n *Node) error {
	n.mu.Lock()
	owing := n.marked
	n.mu.Unlock()
	if !owing {
		return nil
	}
	if now, err := c.Procs.State(ctx, n.Name); err != nil || now != cluster.Running {
		return err
	}
	if err := c.e.api.VolumeRemove(ctx, c.restoreMarkName(n), true); err != nil && !cerrdefs.IsNotFound(err) {
		return fmt.Errorf("%s: remove the record of the original state: %w", n.Name, err)
	}
	n.forgetRestoreMark()
	return nil
}

func (n *Node) forgetRestoreMark() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.marked = false
}

// restoreContainers looks for restore marks among the volumes, and makes the
// marked containers run again.
func (e *Engine) restoreContainers(ctx context.Context, volumes []*volume.Volume) error {
	var errs []error
	for _, v := range volumes {
		id := v.Labels[labelTarget]
		if id == "" {
			continue
		}
		restore := e.restoreContainer
		if network := v.Labels[labelJoined]; network != "" {
			restore = func(ctx context.Context, id string) error { return e.api.NetworkDisconnect(ctx, network, id, true) }
		}
		if err := restore(ctx, id); err != nil && !cerrdefs.IsNotFound(err) {
			errs = append(errs, fmt.Errorf("restore the state of container %.12s: %w", id, err))
		}
	}
	return errors.Join(errs...)
}

func (e *Engine) restoreContainer(ctx context.Context, id string) error {
	now, err := e.api.ContainerInspect(ctx, id)
	if err != nil {
		return err
	}
	if now.State.Paused {
		if err := e.api.ContainerUnpause(ctx, id); err != nil {
			return err
		}
	}
	if now.State.Running {
		// The signal has no effect on a process that is running.
		return e.api.ContainerKill(ctx, id, "CONT")
	}
	if err := e.api.ContainerStart(ctx, id, container.StartOptions{}); err != nil {
		return err
	}
	return e.restartGuests(ctx, id)
}

// restartGuests restarts the containers that use the network of another
// container. They have lost this network, because the other container ended and
// was started again.
func (e *Engine) restartGuests(ctx context.Context, id string) error {
	all, err := e.api.ContainerList(ctx, container.ListOptions{})
	if err != nil {
		return fmt.Errorf("look for containers that use the network of %.12s: %w", id, err)
	}
	var restarts []func() error
	for _, c := range all {
		if c.Labels[labelRole] == RoleHolder || e.networkHost(ctx, c) != id {
			continue
		}
		restarts = append(restarts, func() error {
			err := e.api.ContainerRestart(ctx, c.ID, container.StopOptions{Timeout: new(guestStopSeconds)})
			if err != nil && !cerrdefs.IsNotFound(err) {
				return fmt.Errorf("restart %s, which has lost its network: %w", strings.TrimPrefix(c.Names[0], "/"), err)
			}
			return nil
		})
	}
	return task.All(restarts...)
}

// networkHost returns the id of the container whose network another container
// uses. The result is empty if the other container has its own network.
func (e *Engine) networkHost(ctx context.Context, c container.Summary) string {
	mode := container.NetworkMode(c.HostConfig.NetworkMode)
	if e.podman { // the list of Podman does not contain the mode
		if now, err := e.api.ContainerInspect(ctx, c.ID); err == nil {
			mode = now.HostConfig.NetworkMode
		}
	}
	return mode.ConnectedContainer()
}

// guestStopSeconds is the time for a container without a network to shut down.
const guestStopSeconds = 2

// endAgentTimeout is the time limit for an agent to undo its changes.
const endAgentTimeout = 10 * time.Second

// endAgent lets an agent undo its changes, and then ends it. If the agent is
// dead, endAgent first restarts it. The new agent finds the record of the
// changes, and can undo them.
func (e *Engine) endAgent(ctx context.Context, id string) error {
	now, err := e.api.ContainerInspect(ctx, id)
	if err != nil {
		return err
	}
	if !now.State.Running {
		if host := now.HostConfig.NetworkMode; host.IsContainer() {
			beside, err := e.api.ContainerInspect(ctx, host.ConnectedContainer())
			if cerrdefs.IsNotFound(err) || err == nil && !beside.State.Running {
				return nil // the agent's network has ended with the container
			}
		}
		a, err := e.startAgent(ctx, id, containerName(now), e.log)
		if err != nil {
			return err
		}
		defer a.Close()
		if err := a.Call(ctx, agent.VerbRenew, agent.None{}, nil); err != nil {
			return err
		}
	}
	seconds := int(endAgentTimeout.Seconds())
	if err := e.api.ContainerStop(ctx, id, container.StopOptions{Timeout: &seconds}); err != nil {
		return err
	}
	now, err = e.api.ContainerInspect(ctx, id)
	if err == nil && now.State.ExitCode != 0 {
		err = fmt.Errorf("it could not undo everything: exit code %d", now.State.ExitCode)
	}
	return err
}
