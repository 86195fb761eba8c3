package docker

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/client"
)

// ownClient is a client of the engine that remembers in which state this
// process wants each container. So capstan can tell its own actions from those of
// others.
type ownClient struct {
	*client.Client
	mu     sync.Mutex
	wanted map[string][]wantedState // by container, in the order of time
}

// wantedState is the state in which capstan wants a container from a time on.
type wantedState struct {
	from  time.Time
	state containerState
}

type containerState uint8

const (
	wantRunning containerState = iota
	wantStopped
	wantFrozen
)

// want records the state in which this process wants a container from now on.
func (c *ownClient) want(id string, s containerState) { c.wantFrom(id, time.Now(), s) }

func (c *ownClient) wantFrom(id string, from time.Time, s containerState) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.wanted == nil {
		c.wanted = map[string][]wantedState{}
	}
	c.wanted[id] = append(c.wanted[id], wantedState{from, s})
	slices.SortStableFunc(c.wanted[id], func(a, b wantedState) int { return a.from.Compare(b.from) })
}

// wantedAt returns the state in which this process wanted a container at some
// time. A container should run as long as this process has not changed it.
func (c *ownClient) wantedAt(id string, at time.Time) containerState {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, w := range slices.Backward(c.wanted[id]) {
		if !w.from.After(at) {
			return w.state
		}
	}
	return wantRunning
}

// ContainerStart implements client.APIClient, like the following methods.
func (c *ownClient) ContainerStart(ctx context.Context, id string, o container.StartOptions) error {
	c.want(id, wantRunning)
	return c.Client.ContainerStart(ctx, id, o)
}

func (c *ownClient) ContainerKill(ctx context.Context, id, signal string) error {
	if signal == "KILL" {
		c.want(id, wantStopped)
	}
	return c.Client.ContainerKill(ctx, id, signal)
}

func (c *ownClient) ContainerStop(ctx context.Context, id string, o container.StopOptions) error {
	c.want(id, wantStopped)
	return c.Client.ContainerStop(ctx, id, o)
}

func (c *ownClient) ContainerRestart(ctx context.Context, id string, o container.StopOptions) error {
	c.want(id, wantStopped)
	defer c.want(id, wantRunning)
	return c.Client.ContainerRestart(ctx, id, o)
}

func (c *ownClient) ContainerRemove(ctx context.Context, id string, o container.RemoveOptions) error {
	c.want(id, wantStopped)
	return c.Client.ContainerRemove(ctx, id, o)
}

func (c *ownClient) ContainerPause(ctx context.Context, id string) error {
	c.want(id, wantFrozen)
	return c.Client.ContainerPause(ctx, id)
}

func (c *ownClient) ContainerUnpause(ctx context.Context, id string) error {
	c.want(id, wantRunning)
	return c.Client.ContainerUnpause(ctx, id)
}
