package docker

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"sync"
	"time"

	cerrdefs "github.com/containerd/errdefs"

	"github.com/capstan-dev/capstan/internal/agent"
)

// The engine pauses containers, and only the engine can resume them properly. If
// this process hangs, it cannot ask the engine. So a second process watches this
// one, and resumes the paused containers if this process hangs or dies. The second
// process is an agent on the machine of this process.

// These are the requests that the thaw agent serves. Their argument is the id of a
// container. The agent resumes a container that it holds when the lease ends.
const (
	verbHold    = "thaw.hold"
	verbRelease = "thaw.release"
)

// thawAgent connects to the thaw agent, which is started when a container is first
// paused.
type thawAgent struct {
	c *Cluster

	mu    sync.Mutex
	agent *agent.Pipe
}

// call sends a request to the thaw agent. A container can be paused without this
// agent, so call only logs errors.
func (t *thawAgent) call(ctx context.Context, verb, id string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if (t.agent == nil || t.agent.IsGone()) && verb == verbRelease {
		return
	}
	var err error
	if t.agent == nil || t.agent.IsGone() {
		t.agent, err = t.start(ctx)
		if err != nil {
			t.agent = nil
		}
	}
	if err == nil {
		err = t.agent.Call(ctx, verb, id, nil)
	}
	if err != nil {
		t.c.log.Warn("a paused server stays paused if this process hangs", "err", err)
	}
}

func (t *thawAgent) close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.agent != nil {
		t.agent.Close()
	}
}

func (t *thawAgent) start(ctx context.Context) (*agent.Pipe, error) {
	p, err := t.c.e.program(ctx)
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(p.local, "agent", "thaw")
	cmd.Env = append(os.Environ(), "DOCKER_HOST="+t.c.e.Host())
	cmd.SysProcAttr = ownSession() // Ctrl-C and Ctrl-Z must not reach it
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	a := newAgentPipe("thaw", processInput{in}, bufio.NewReader(out), t.c.log)
	go func() {
		<-a.Done()
		_ = cmd.Wait() // its exit code does not matter
	}()
	return a, t.c.startLease(ctx, a)
}

// processInput is the agent.Input of a child process.
type processInput struct{ io.WriteCloser }

func (processInput) SetWriteDeadline(time.Time) error { return nil }

// thawPart is the agent.Part of the thaw agent.
type thawPart struct {
	e *Engine

	mu   sync.Mutex
	held map[string]bool
}

func newThawPart(ctx context.Context) (*thawPart, error) {
	e, err := Connect(ctx, slog.New(slog.DiscardHandler))
	return &thawPart{e: e, held: map[string]bool{}}, err
}

// Verbs implements agent.Part.
func (t *thawPart) Verbs() map[string]agent.Verb {
	change := func(held bool) agent.Verb {
		return agent.Handle(func(_ context.Context, id string) (agent.None, error) {
			t.mu.Lock()
			defer t.mu.Unlock()
			t.held[id] = true
			if !held {
				delete(t.held, id)
			}
			return agent.None{}, nil
		})
	}
	return map[string]agent.Verb{verbHold: change(true), verbRelease: change(false)}
}

// Heal implements agent.Part. Heal resumes all containers that are held.
func (t *thawPart) Heal() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	var errs []error
	for id := range t.held {
		now, err := t.e.state(ctx, id)
		if err == nil && now.Paused {
			err = t.e.api.ContainerUnpause(ctx, id)
		}
		if err != nil && !cerrdefs.IsNotFound(err) {
			errs = append(errs, fmt.Errorf("resume container %.12s: %w", id, err))
			continue
		}
		delete(t.held, id)
	}
	return errors.Join(errs...)
}

// Close implements agent.Part.
func (t *thawPart) Close() error { return t.e.Close() }
