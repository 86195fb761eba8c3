package docker

import (
	"context"
	"fmt"
	"io"
	"log/slog"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/pkg/stdcopy"

	"github.com/capstan-dev/capstan/internal/agent"
)

// startAgent starts a container that was created to run an agent, and connects
// to it.
func (e *Engine) startAgent(ctx context.Context, id, name string, log *slog.Logger) (*agent.Pipe, error) {
	conn, err := e.api.ContainerAttach(ctx, id, container.AttachOptions{Stream: true, Stdin: true, Stdout: true, Stderr: true})
	if err != nil {
		return nil, fmt.Errorf("attach to agent: %w", err)
	}
	if err := e.api.ContainerStart(ctx, id, container.StartOptions{}); err != nil {
		conn.Close()
		return nil, fmt.Errorf("start agent: %w", err)
	}
	return newAgentPipe(name, conn.Conn, conn.Reader, log), nil
}

// newAgentPipe connects to an agent whose output has the format of the engine.
func newAgentPipe(name string, in agent.Input, out io.Reader, log *slog.Logger) *agent.Pipe {
	return agent.NewPipe(name, in, func(stdout, stderr io.Writer) error {
		_, err := stdcopy.StdCopy(stdout, stderr, out)
		return err
	}, log)
}

// startLease renews an agent's lease until the cluster is detached.
func (c *Cluster) startLease(ctx context.Context, a *agent.Pipe) error {
	return c.leases.Start(ctx, c.alive, a)
}
