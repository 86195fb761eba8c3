package deploy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/capstan-dev/capstan/cluster/docker"
)

// Members returns the nodes that were not removed from the system, in order.
func (d *Deployment) Members() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(d.cluster.Nodes), func(n string) bool { return d.removed[n] })
}

// FindNodes returns the nodes for which the function `ask` returns true, in the
// order of the parameter `nodes`. All nodes are asked in parallel, with
// AskTimeout as the time limit for each call.
func (d *Deployment) FindNodes(ctx context.Context, nodes []string, ask func(ctx context.Context, node string) bool) ([]string, error) {
	yes := make([]bool, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		wg.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, AskTimeout)
			defer cancel()
			yes[i] = ask(ctx, n)
		})
	}
	wg.Wait()
	var found []string
	for i, n := range nodes {
		if yes[i] {
			found = append(found, n)
		}
	}
	return found, ctx.Err()
}

// RemoveNode stops a node's server and removes the node from Members.
func (d *Deployment) RemoveNode(ctx context.Context, node string) error {
	if err := d.StopServer(ctx, node); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.removed[node] = true
	return nil
}

// RestartEmpty starts a removed node again on an empty disk.
func (d *Deployment) RestartEmpty(ctx context.Context, node string) error {
	if err := d.Containers.WipeVolumes(ctx, node); err != nil {
		return err
	}
	d.mu.Lock()
	delete(d.removed, node)
	d.mu.Unlock()
	return d.Procs.Start(ctx, node)
}

// RestartEmptyAs is like RestartEmpty, but starts the server with another
// command. For example, this command can make the node join the existing nodes.
func (d *Deployment) RestartEmptyAs(ctx context.Context, node string, cmd []string) error {
	if err := errors.Join(d.Containers.WipeVolumes(ctx, node), d.Containers.SetCmd(node, cmd)); err != nil {
		return err
	}
	d.mu.Lock()
	delete(d.removed, node)
	d.mu.Unlock()
	return d.Containers.Replace(ctx, node, "")
}

// Upgrade implements cluster.Members. Upgrade restarts a node from another
// image, which must be able to read the existing data, e.g. a minor release.
func (d *Deployment) Upgrade(ctx context.Context, node, image string) error {
	if image != "" && d.Engine != nil {
		got, err := d.Engine.EnsureImage(ctx, docker.Image{Ref: image})
		if err != nil {
			return fmt.Errorf("upgrade %s: %w", node, err)
		}
		image = got.Ref
	}
	if err := d.Containers.Replace(ctx, node, image); err != nil {
		return fmt.Errorf("upgrade %s: %w", node, err)
	}
	return nil
}
