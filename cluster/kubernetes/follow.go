package kubernetes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/internal/agent"
	"github.com/capstan-dev/capstan/internal/task"
)

// Controllers replace pods at any time. A new pod has a new address and no agent.

const (
	// joinTries limits the ephemeral containers that fail in a row in one pod.
	joinTries = 4
	lookEvery = 100 * time.Millisecond
)

// follow gives a node a new agent whenever its agent ends.
func (a *Attached) follow(n *podNode) {
	for {
		select {
		case <-a.alive.Done():
			return
		case <-n.agent.Done(): // only this goroutine changes the field
		}
		a.markAway(n)
		a.restore() // the old address may soon belong to another pod
		if !a.rejoin(n) {
			return
		}
		a.restore()
		n.mu.Lock()
		n.lost = nil
		n.mu.Unlock()
	}
}

// markAway takes a node out of the network if its agent has ended.
func (a *Attached) markAway(n *podNode) {
	n.mu.Lock()
	pipe, why := n.agent, n.agent.GoneError()
	if why != nil && n.lost == nil {
		n.lost, n.lostAt = why, time.Now().Add(-noticedAfter(why))
	}
	n.mu.Unlock()
	if why != nil {
		a.links.MarkAway(n.name, pipe, time.Now().Add(-noticedAfter(why)))
	}
}

// leaveOut lets the network go on without a node, until follow has brought it back.
func (a *Attached) leaveOut(_ context.Context, node string, _ error) (*agent.Pipe, error) {
	n, err := a.node(node)
	if err == nil {
		a.markAway(n)
	}
	return nil, err
}

func (a *Attached) restore() {
	if err := a.links.Restore(a.alive); err != nil && a.alive.Err() == nil && !errors.Is(err, agent.ErrEnded) {
		a.c.log.Warn("could not follow a pod that was replaced", "err", err)
	}
}

// rejoin waits for a running pod of a node, and starts an agent in it. It returns
// false if the cluster is closed first.
func (a *Attached) rejoin(n *podNode) bool {
	failures := map[types.UID]int{}
	for {
		// The watch may not know yet that the agent has ended because of a deletion.
		if task.Sleep(a.alive, lookEvery<<(2*failures[n.current().UID])) != nil {
			return false
		}
		err := a.pods.await(a.alive, func(all podSet) (bool, error) {
			p := a.successor(n, all)
			return p != nil && whyNoNode(p) == "" && failures[p.UID] < joinTries, nil
		})
		if err != nil {
			return false
		}
		err = a.join(a.alive, n)
		if err == nil {
			return true
		}
		failures[n.current().UID]++
		if failures[n.current().UID] == joinTries {
			a.c.log.Warn("could not start another agent", "node", n.name, "err", err)
		}
	}
}

// successor returns the pod that is the node now, or nil. This is the pod of the
// same name. The pods of a Deployment get new names, so any new pod can follow them.
func (a *Attached) successor(n *podNode, all podSet) *core.Pod {
	a.choosing.Lock()
	defer a.choosing.Unlock()
	old := n.current()
	next := all[old.Name]
	if owner := meta.GetControllerOf(old); (next == nil || next.DeletionTimestamp != nil) && owner != nil && old.GenerateName != "" && owner.Kind != "StatefulSet" {
		for _, name := range all.names() {
			if p := all[name]; !a.taken[p.UID] && whyNoNode(p) == "" {
				next = p
				break
			}
		}
	}
	if next != nil && next.UID != old.UID && next.Spec.NodeName != "" {
		a.taken[next.UID] = true
		n.mu.Lock()
		n.pod = next
		n.mu.Unlock()
	}
	return all.same(n.current())
}

// followClients starts another pod for the clients whenever the one with this index ends.
func (a *Attached) followClients(index int) {
	for {
		old := a.clients[index].Load()
		select {
		case <-a.alive.Done():
			return
		case <-old.agent.Done():
		}
		for {
			limit, cancel := context.WithTimeout(a.alive, 2*jobTimeout)
			j, err := a.createJob(limit, a.clientsSpecAvoiding(old.pod.Spec.NodeName))
			if err == nil {
				err = a.connectClients(limit, index, j)
			}
			cancel()
			if err == nil {
				break
			}
			if task.Sleep(a.alive, jobTimeout/10) != nil {
				return
			}
			a.c.log.Warn("could not start another pod for the clients", "err", err)
		}
	}
}

func (a *Attached) awaitClients(ctx context.Context) error {
	return poll(ctx, func() error { return a.clientsError() })
}

// poll waits until the function returns nil.
func poll(ctx context.Context, try func() error) error {
	for {
		err := try()
		if err == nil {
			return nil
		}
		if task.Sleep(ctx, lookEvery) != nil {
			return fmt.Errorf("%w: %w", context.Cause(ctx), err)
		}
	}
}

// incarnation is one run of a node's server.
type incarnation struct {
	pod      types.UID
	restarts int32
}

var errDeleted = errors.New("was deleted")

// look returns the latest incarnation of a node's server, and an error unless it runs.
func (a *Attached) look(n *podNode) (incarnation, error) {
	last := n.current()
	p := a.pods.now().same(last)
	if p == nil {
		return incarnation{pod: last.UID}, fmt.Errorf("the pod %s %w", last.Name, errDeleted)
	}
	s := statusOf(p, serverOf(p, a.spec.Port).Name)
	now := incarnation{p.UID, s.RestartCount}
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case p.DeletionTimestamp != nil:
		return now, fmt.Errorf("the pod %s %w", p.Name, errDeleted)
	case s.State.Running == nil:
		return now, fmt.Errorf("the container %s of pod %s does not run", s.Name, p.Name)
	case n.lost != nil && n.agentPod == p.UID && time.Since(n.lostAt) >= silentSeconds*time.Second && agentsIn(p).waiting:
		return now, fmt.Errorf("the pod %s on the machine %s %w", p.Name, p.Spec.NodeName, errSilent)
	}
	return now, nil
}

// checkNode returns an error unless the server and the agent of a node run.
func (a *Attached) checkNode(n *podNode) error {
	if _, err := a.look(n); err != nil {
		return err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return cmp.Or(n.lost, n.agent.GoneError())
}

// Await waits until all nodes and the pod of the clients are there.
func (a *Attached) Await(ctx context.Context) error {
	return poll(ctx, func() error { return errors.Join(task.Each(a.nodes, a.checkNode), a.clientsError()) })
}

// reportIncidents implements the function Incidents of cluster.Cluster.
func (a *Attached) reportIncidents(ctx context.Context, report func(cluster.Incident)) {
	known, open, cutOff := map[string]incarnation{}, map[string]string{}, false
	down := map[string]bool{}
	for task.Sleep(ctx, lookEvery) == nil {
		for _, n := range a.nodes {
			now, err := a.look(n)
			if before, seen := known[n.name]; err == nil && seen && now != before && !down[n.name] {
				err = fmt.Errorf("the server of %s was restarted", n.name)
			}
			n.mu.Lock()
			planned := n.ended.pod != "" && (n.ended == now || n.ended == known[n.name])
			n.mu.Unlock()
			switch {
			case err != nil && !down[n.name] && !planned:
				open[n.name] = "kill"
				if errors.Is(err, errDeleted) {
					open[n.name] = "delete"
				}
				report(cluster.Incident{Node: n.name, Fault: open[n.name], What: err.Error(), Ago: noticedAfter(err)})
			case err == nil && open[n.name] != "":
				report(cluster.Incident{Node: n.name, Fault: open[n.name], What: n.name + " runs again", Over: true})
				delete(open, n.name)
			}
			known[n.name], down[n.name] = now, err != nil
		}
		if err := a.clientsError(); cutOff != (err != nil) {
			cutOff = !cutOff
			for _, n := range a.nodes {
				report(clientsIncident(n.name, err))
			}
		}
	}
}

// clientsIncident describes for one node that the pod of the clients was lost for
// some reason, or that it is back.
func clientsIncident(node string, lost error) cluster.Incident {
	if lost == nil {
		return cluster.Incident{Node: node, Fault: "clients", What: "the clients have a new pod", Over: true}
	}
	return cluster.Incident{Node: node, Fault: "clients", What: "the clients lost their pod, and with it the way to " + node, Ago: noticedAfter(lost)}
}

func noticedAfter(err error) time.Duration {
	if errors.Is(err, errSilent) {
		return silentSeconds * time.Second
	}
	return 0
}
