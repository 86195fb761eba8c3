package docker

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/docker/docker/pkg/stdcopy"

	"github.com/capstan-dev/capstan/cluster/internal/agent/host"
	"github.com/capstan-dev/capstan/cluster/internal/agent/links"
	"github.com/capstan-dev/capstan/cluster/internal/agent/pod"
	"github.com/capstan-dev/capstan/internal/agent"
)

// agentLinger is how long an agent continues to run after the harness has died.
// When the agent ends, the node loses its network.
const agentLinger = 30 * time.Second

// ServeAgent runs an agent inside a container. kind is "links" for the agent in
// a node's network namespace, and "host" for the host agent. A cluster has only
// one host agent. The other kinds are for Kubernetes. An agent answers requests until its input ends or it gets a
// signal. Then the agent undoes all its changes.
func ServeAgent(kind string, in io.Reader, out, log io.Writer) error {
	stop, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	var part agent.Part
	linger := agentLinger
	switch kind {
	case "thaw": // on the machine of the harness, see thawAgent
		var err error
		part, err = newThawPart(stop)
		if err != nil {
			return fmt.Errorf("serve as agent: %w", err)
		}
		out, linger = stdcopy.NewStdWriter(out, stdcopy.Stdout), 0 // as the engine sends the output of a container
	case "links":
		part = links.New()
	case "host":
		part = host.New()
	default:
		return pod.Serve(stop, kind, in, out, log)
	}
	c := agent.Config{Parts: []agent.Part{part}, Stop: stop, Linger: linger, Log: log}
	if err := agent.Serve(in, out, c); err != nil {
		return fmt.Errorf("serve as agent: %w", err)
	}
	return nil
}
