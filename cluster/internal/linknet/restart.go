package linknet

import (
	"context"
	"errors"

	"github.com/capstan-dev/capstan/internal/agent"
)

// restartDeadAgents restarts the agents that have died, and the agents whose
// node has a new network. restartDeadAgents also restarts the holders and
// servers that ended with these agents. If links were cut or disturbed, the
// next Apply returns cluster.ErrLapsed, because these faults ended too early.
// The caller must not hold w.mu.
func (w *Network) restartDeadAgents(ctx context.Context) error {
	w.mu.Lock()
	healed := isHealed(w.want)
	w.mu.Unlock()
	return w.forEachMember(func(m *Member) error {
		why := m.Agent.GoneError()
		if why == nil && w.CheckNotMoved != nil {
			why = w.CheckNotMoved(ctx, m.Name)
		}
		if why == nil || w.RestartAgent == nil {
			return why
		}
		fresh, err := w.RestartAgent(ctx, m.Name, why)
		if err != nil {
			return errors.Join(why, err)
		}
		if !healed && fresh != nil {
			fresh.NoteLapse(why.Error() + "; started again, and the node's network and server with it if they went, too")
		}
		return nil
	})
}

// measureWithAgents calls a function that asks all agents. If somebody else restarts
// a container, its agent ends. measureWithAgents then starts another agent, or waits
// for it, and calls the function again.
func (w *Network) measureWithAgents(ctx context.Context, measure func() error) error {
	for try := 1; ; try++ {
		err := measure()
		if !errors.Is(err, agent.ErrEnded) || !w.Foreign || try == agentTries {
			return err
		}
		if w.AwaitClients != nil {
			if failed := w.AwaitClients(ctx); failed != nil {
				return failed
			}
		}
		if failed := w.Restore(ctx); failed != nil {
			return errors.Join(err, failed)
		}
	}
}

// agentTries is the maximum number of measurements while containers restart.
const agentTries = 5
