package docker

import (
	"context"
	"errors"
	"fmt"
	"time"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"

	"github.com/capstan-dev/capstan/cluster"
	onhost "github.com/capstan-dev/capstan/cluster/internal/agent/host"
)

// stopTimeout is the time limit for a graceful shutdown.
const stopTimeout = 20 * time.Second

// Processes stops, pauses and starts the servers. The holders keep running, so
// addresses and rules stay. Each method is idempotent.
type Processes struct{ c *Cluster }

var errBare = errors.New("node has no server")

func (p *Processes) server(node string) (string, error) {
	n, err := p.c.findNode(node)
	if err != nil {
		return "", err
	}
	if n.ServerID() == "" {
		return "", fmt.Errorf("%s: %w", node, errBare)
	}
	return n.ServerID(), nil
}

// serverToChange returns the id of the server that is about to be stopped or changed. If capstan
// did not start the server, serverToChange first records that the server must run again at the end.
func (p *Processes) serverToChange(ctx context.Context, node string) (string, error) {
	id, err := p.server(node)
	if err != nil {
		return "", err
	}
	n, err := p.c.findNode(node)
	if err != nil {
		return "", err
	}
	return id, p.c.markForRestore(ctx, n)
}

// Kill implements cluster.Processes. Kill returns when all processes of the
// container are dead, even if they were paused.
func (p *Processes) Kill(ctx context.Context, node string) error {
	id, err := p.serverToChange(ctx, node)
	if err != nil {
		return err
	}
	err = p.c.e.api.ContainerKill(ctx, id, "KILL")
	if err != nil && !cerrdefs.IsConflict(err) { // a conflict means that the server is not running
		return fmt.Errorf("%s: kill server: %w", node, err)
	}
	exited, failed := p.c.e.api.ContainerWait(ctx, id, container.WaitConditionNotRunning)
	select {
	case <-exited:
		return nil
	case err := <-failed:
		return fmt.Errorf("%s: wait for the killed server: %w", node, err)
	}
}

// Stop implements cluster.Processes. Stop first resumes a paused or suspended
// server, which could not shut down otherwise. Stop returns an error if the
// server had to be killed.
func (p *Processes) Stop(ctx context.Context, node string) error {
	id, err := p.serverToChange(ctx, node)
	if err != nil {
		return err
	}
	before, err := p.State(ctx, node)
	if err != nil || before == cluster.Dead {
		return err
	}
	if err := errors.Join(p.Resume(ctx, node), p.Continue(ctx, node), p.c.releaseThreads(ctx, id)); err != nil {
		if now, serr := p.State(ctx, node); serr == nil && now == cluster.Dead {
			return nil // the server has ended in the meantime
		}
		return err
	}
	seconds := int(stopTimeout.Seconds())
	start := time.Now()
	if err := p.c.e.api.ContainerStop(ctx, id, container.StopOptions{Timeout: &seconds}); err != nil {
		return fmt.Errorf("%s: stop server: %w", node, err)
	}
	if time.Since(start) >= stopTimeout {
		return fmt.Errorf("%s: stop server: it did not end within %v and was killed", node, stopTimeout)
	}
	return nil
}

// Start implements cluster.Processes.
func (p *Processes) Start(ctx context.Context, node string) error {
	n, err := p.c.findNode(node)
	if err != nil {
		return err
	}
	before, err := p.State(ctx, node)
	if err != nil || before != cluster.Dead {
		return err
	}
	if err := p.c.ensureNetwork(ctx, n); err != nil {
		return fmt.Errorf("%s: start server: %w", node, err)
	}
	return p.startServer(ctx, n)
}

// startServer starts a dead server in the network of its node.
func (p *Processes) startServer(ctx context.Context, n *Node) error {
	err := p.c.Disks.ensureMounted(ctx, n)
	if err != nil {
		return fmt.Errorf("%s: start server: %w", n.Name, err)
	}
	if n.foreign {
		err = p.c.startForeign(ctx, n)
	} else {
		err = p.c.e.api.ContainerStart(ctx, n.ServerID(), container.StartOptions{})
	}
	if cerrdefs.IsNotFound(err) {
		err = fmt.Errorf("%w: %w", cluster.ErrGone, err)
	}
	if err != nil {
		return fmt.Errorf("%s: start server: %w", n.Name, err)
	}
	return errors.Join(p.c.Limits.reapply(ctx, n), p.c.removeRestoreMark(ctx, n))
}

// Pause implements cluster.Processes: it freezes all processes of the server.
func (p *Processes) Pause(ctx context.Context, node string) error {
	return p.freeze(ctx, node, "pause", cluster.Paused, func(ctx context.Context, id string) error {
		p.c.thaw.call(ctx, verbHold, id)
		return p.c.e.api.ContainerPause(ctx, id)
	})
}

// Resume implements cluster.Processes.
func (p *Processes) Resume(ctx context.Context, node string) error {
	return p.recordRestored(ctx, node, p.freeze(ctx, node, "resume", cluster.Running, func(ctx context.Context, id string) error {
		defer p.c.thaw.call(ctx, verbRelease, id)
		return p.c.e.api.ContainerUnpause(ctx, id)
	}))
}

func (p *Processes) freeze(ctx context.Context, node, verb string, want cluster.State, do func(context.Context, string) error) error {
	id, err := p.serverToChange(ctx, node)
	if err != nil {
		return err
	}
	for try := 1; ; try++ {
		err := do(ctx, id)
		if err == nil {
			return nil
		}
		// It is no error if the server is already in the wanted state. A dead
		// server stays dead.
		s, serr := p.State(ctx, node)
		if serr == nil && s == want {
			return nil
		}
		if try == freezeTries || serr == nil && s == cluster.Dead {
			return fmt.Errorf("%s: %s server: %w", node, verb, err)
		}
		select { // on a loaded machine, freezing may take longer than the engine waits
		case <-time.After(time.Duration(try) * 100 * time.Millisecond):
		case <-ctx.Done():
			return fmt.Errorf("%s: %s server: %w", node, verb, err)
		}
	}
}

// freezeTries is the maximum number of attempts to freeze or resume a server.
const freezeTries = 10

// Suspend implements cluster.Processes. See onhost.VerbSuspend.
func (p *Processes) Suspend(ctx context.Context, node string) error {
	return p.signal(ctx, node, "suspend", onhost.VerbSuspend)
}

// Continue implements cluster.Processes.
func (p *Processes) Continue(ctx context.Context, node string) error {
	if !p.c.host.wasStarted() {
		return nil // nothing was suspended
	}
	return p.recordRestored(ctx, node, p.signal(ctx, node, "continue", onhost.VerbContinue))
}

// recordRestored removes the restore mark of a server that runs again. If err
// is not nil, recordRestored only returns it.
func (p *Processes) recordRestored(ctx context.Context, node string, err error) error {
	if err != nil {
		return err
	}
	n, err := p.c.findNode(node)
	if err != nil {
		return err
	}
	return p.c.removeRestoreMark(ctx, n)
}

func (p *Processes) signal(ctx context.Context, node, verb, request string) error {
	id, err := p.serverToChange(ctx, node)
	if err != nil {
		return err
	}
	p.c.e.api.want(id, wantFrozen)
	if request == onhost.VerbContinue {
		defer p.c.e.api.want(id, wantRunning)
	}
	if err := p.c.host.call(ctx, request, p.container(node, id), nil); err != nil {
		return fmt.Errorf("%s: %s server: %w", node, verb, err)
	}
	return nil
}

func (p *Processes) container(node, id string) onhost.Container {
	c := onhost.Container{Container: id}
	if n, err := p.c.findNode(node); err == nil {
		c.Port = p.c.portOf(n)
	}
	return c
}

// State implements cluster.Processes.
func (p *Processes) State(ctx context.Context, node string) (cluster.State, error) {
	id, err := p.server(node)
	if err != nil {
		return "", err
	}
	s, err := p.c.e.state(ctx, id)
	if cerrdefs.IsNotFound(err) {
		s, id, err = p.replacementState(ctx, node)
		if errors.Is(err, errRemoved) {
			return cluster.Gone, nil
		}
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w", node, err)
	}
	switch {
	case s.Paused:
		return cluster.Paused, nil
	case s.Running:
		return p.runningState(ctx, node, id)
	}
	return cluster.Dead, nil
}

// replacementState returns the state and the id of a node's current container,
// which may have replaced the old one.
func (p *Processes) replacementState(ctx context.Context, node string) (*container.State, string, error) {
	n, err := p.c.findNode(node)
	if err != nil {
		return nil, "", err
	}
	now, err := p.c.currentContainer(ctx, n)
	if err != nil {
		return nil, "", err
	}
	return now.State, now.ID, nil
}

// runningState tells whether a server process runs, is dead, or was stopped by
// a signal. If there is no host agent, capstan has stopped no process.
func (p *Processes) runningState(ctx context.Context, node, id string) (cluster.State, error) {
	a := p.c.host.runningAgent()
	if a == nil {
		return cluster.Running, nil
	}
	var process onhost.Process
	if err := a.Call(ctx, onhost.VerbProcess, p.container(node, id), &process); err != nil {
		return "", fmt.Errorf("%s: check the server process: %w", node, err)
	}
	switch {
	case process.PID == 0:
		return cluster.Dead, nil
	case process.Stopped:
		return cluster.Suspended, nil
	}
	return cluster.Running, nil
}

func (e *Engine) state(ctx context.Context, id string) (*container.State, error) {
	c, err := e.api.ContainerInspect(ctx, id)
	if err != nil {
		return nil, fmt.Errorf("inspect container: %w", err)
	}
	return c.State, nil
}
