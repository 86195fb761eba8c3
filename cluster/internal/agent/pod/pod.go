// Package pod contains the agents that only run on Kubernetes: the supervisor of a
// server, the relay for the connections of the clients, and the agent that asks a
// container to stop.
package pod

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"sync/atomic"
	"time"

	"github.com/capstan-dev/capstan/cluster/internal/agent/links"
	"github.com/capstan-dev/capstan/internal/agent"
)

// These are the kinds of agents, as in `capstan agent KIND`.
const (
	Links      = "pod-links"
	Supervisor = "pod-supervisor"
	Relay      = "pod-relay"
	// Terminator sends SIGTERM to the container whose id is in ContainerVariable.
	Terminator = "pod-terminator"
)

// ContainerVariable is the environment variable for the Terminator.
const ContainerVariable = "CAPSTAN_CONTAINER"

// OwnedVariable is set for the agents of a pod that ends with its owner. They wait
// for the harness without a limit, because the pod may take long to pull its images.
const OwnedVariable = "CAPSTAN_OWNED"

// VerbProtocol answers with Protocol. The harness and the image of the agents may
// come from different releases, so raise Protocol whenever a request changes.
const (
	VerbProtocol = "pod.protocol"
	Protocol     = 2
)

// longestSilence is the time without a request after which an agent ends. Its
// input does not end if the harness has never attached, or has lost its network.
const longestSilence = 45 * time.Second

// Serve runs an agent until its input or ctx ends.
func Serve(ctx context.Context, kind string, in io.Reader, out, log io.Writer) error {
	var part agent.Part
	switch kind {
	case Relay:
		return serveRelay(in, out)
	case Terminator:
		return terminate(os.Getenv(ContainerVariable))
	case Links:
		part = links.New()
	case Supervisor:
		var err error
		part, err = newSupervisor()
		if err != nil {
			return err
		}
	default:
		return fmt.Errorf("unknown kind of agent %q", kind)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if os.Getenv(OwnedVariable) == "" {
		in = watchedInput{in, time.AfterFunc(longestSilence, cancel)}
	}
	return agent.Serve(in, out, agent.Config{Parts: []agent.Part{&withProtocol{Part: part}}, Stop: ctx, Log: log})
}

type watchedInput struct {
	io.Reader
	silence *time.Timer
}

func (w watchedInput) Read(p []byte) (int, error) {
	defer w.silence.Reset(longestSilence)
	return w.Reader.Read(p)
}

// withProtocol adds the first request of a harness to a part.
type withProtocol struct {
	agent.Part
	used atomic.Bool
}

func (p *withProtocol) Verbs() map[string]agent.Verb {
	all := map[string]agent.Verb{VerbProtocol: agent.Handle(func(context.Context, agent.None) (int, error) {
		p.used.Store(true)
		return Protocol, nil
	})}
	maps.Copy(all, p.Part.Verbs())
	return all
}

// Close leaves the rules in the pod alone if no harness has ever attached. They may
// belong to a later run.
func (p *withProtocol) Close() error {
	if !p.used.Load() {
		return errors.New("capstan has not attached to this agent")
	}
	return p.Part.Close()
}
