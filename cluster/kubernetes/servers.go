package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/cluster/internal/agent/pod"
	"github.com/capstan-dev/capstan/internal/agent"
	"github.com/capstan-dev/capstan/internal/task"
)

// processes implements cluster.Processes through the supervisors.
type processes struct{ k *Cluster }

func (k *Cluster) call(ctx context.Context, node, verb string, args, result any) error {
	n, err := k.node(node)
	if err != nil {
		return err
	}
	return n.call(ctx, verb, args, result)
}

func (n *node) call(ctx context.Context, verb string, args, result any) error {
	err := n.supervisor.Call(ctx, verb, args, result)
	if errors.Is(err, agent.ErrEnded) {
		return fmt.Errorf("%w: %w", cluster.ErrGone, err)
	}
	return err
}

func (n *node) start(ctx context.Context) error {
	n.mu.Lock()
	s := n.server
	n.mu.Unlock()
	return n.call(ctx, pod.VerbStart, pod.Server{
		Command: slices.Concat(s.Entrypoint, s.Cmd), Env: s.Env, User: s.User, StopSignal: s.StopSignal, Folders: s.Volumes, Port: n.port,
	}, nil)
}

func (n *node) put(ctx context.Context, f cluster.File) (err error) {
	if f.Source != nil {
		f.Content, err = io.ReadAll(io.NewSectionReader(f.Source, 0, f.Source.Size()))
		if err != nil {
			return fmt.Errorf("read the file for %s: %w", f.Path, err)
		}
	}
	return n.call(ctx, pod.VerbPut, pod.File{Path: f.Path, Mode: f.Mode, Content: f.Content}, nil)
}

func (n *node) status(ctx context.Context) (s pod.Status, err error) {
	err = n.call(ctx, pod.VerbStatus, agent.None{}, &s)
	if errors.Is(err, cluster.ErrGone) {
		return pod.Status{State: cluster.Gone, End: "its pod or its machine has ended", Unasked: true}, nil
	}
	return s, err
}

func (p processes) Kill(ctx context.Context, node string) error {
	return p.k.call(ctx, node, pod.VerbEnter, cluster.Dead, nil)
}

func (p processes) Stop(ctx context.Context, node string) error {
	return p.k.call(ctx, node, pod.VerbStop, agent.None{}, nil)
}

func (p processes) Start(ctx context.Context, node string) error {
	n, err := p.k.node(node)
	if err != nil {
		return err
	}
	return n.start(ctx)
}

func (p processes) Pause(ctx context.Context, node string) error {
	return p.k.call(ctx, node, pod.VerbEnter, cluster.Paused, nil)
}

func (p processes) Resume(ctx context.Context, node string) error {
	return p.k.call(ctx, node, pod.VerbEnter, cluster.Running, nil)
}

func (p processes) Suspend(ctx context.Context, node string) error {
	return p.k.call(ctx, node, pod.VerbEnter, cluster.Suspended, nil)
}

func (p processes) Continue(ctx context.Context, node string) error { return p.Resume(ctx, node) }

func (p processes) State(ctx context.Context, node string) (cluster.State, error) {
	n, err := p.k.node(node)
	if err != nil {
		return "", err
	}
	s, err := n.status(ctx)
	return s.State, err
}

// PutFile writes a file to every server's container.
func (k *Cluster) PutFile(ctx context.Context, f cluster.File) error {
	return task.Each(k.nodes, func(n *node) error { return n.put(ctx, f) })
}

// SetCmd changes the command of a node's server, from its next start on.
func (k *Cluster) SetCmd(node string, cmd []string) error {
	n, err := k.node(node)
	if err != nil {
		return err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.server.Cmd = cmd
	return nil
}

// Replace restarts a node's server. The image must be empty, because the data is in
// the container.
func (k *Cluster) Replace(ctx context.Context, node, image string) error {
	if image != "" {
		return errors.New("on Kubernetes, a node cannot change its image")
	}
	if err := (processes{k}).Stop(ctx, node); err != nil {
		return err
	}
	return processes{k}.Start(ctx, node)
}

// WipeVolumes deletes all data of a node whose server is dead.
func (k *Cluster) WipeVolumes(ctx context.Context, node string) error {
	n, err := k.node(node)
	if err != nil {
		return err
	}
	if s, err := n.status(ctx); err != nil || s.State != cluster.Dead {
		return errors.Join(err, fmt.Errorf("%s: wipe: server is %s", node, s.State))
	}
	return n.call(ctx, pod.VerbWipe, n.server.Volumes, nil)
}

// Alive returns an error if the server or an agent of a node is dead. If no nodes
// are given, Alive checks all nodes.
func (k *Cluster) Alive(ctx context.Context, nodes ...string) error {
	if err := k.clientsError(); err != nil {
		return fmt.Errorf("the pod of the clients has ended, and with it the cluster: %w", err)
	}
	return task.Each(k.nodes, func(n *node) error {
		if len(nodes) > 0 && !slices.Contains(nodes, n.name) {
			return nil
		}
		s, err := n.status(ctx)
		if err == nil && (s.State == cluster.Dead || s.State == cluster.Gone) {
			lines, _ := k.Tail(ctx, n.name, tailLines) // the error is clear enough without them
			return fmt.Errorf("%s: server is dead (%s)%s", n.name, s.End, lines)
		}
		return errors.Join(err, n.links.GoneError())
	})
}

const (
	tailLines = 15
	tailBytes = 16 << 10
)

// Tail returns the last lines of a server's log, formatted for an error message.
func (k *Cluster) Tail(ctx context.Context, node string, lines int) (string, error) {
	var end []byte
	if err := k.call(ctx, node, pod.VerbLog, -tailBytes, &end); err != nil || len(end) == 0 {
		return "", err
	}
	all := strings.Split(strings.TrimSpace(string(end)), "\n")
	text := "; the last lines of its log:"
	for _, line := range all[max(0, len(all)-lines):] {
		_, line, _ = strings.Cut(line, " ") // its time
		text += "\n\t" + line
	}
	return text, nil
}

// Logs saves the log of each server to dir/NODE/SERVER.log. The log of a pod that
// has ended is lost.
func (k *Cluster) Logs(ctx context.Context, dir string) error {
	return task.Each(k.nodes, func(n *node) error {
		return saveLog(dir, n.name, n.server.Name, func(to io.Writer) error {
			for offset := 0; !n.supervisor.IsGone(); {
				var chunk []byte
				if err := n.call(ctx, pod.VerbLog, offset, &chunk); err != nil {
					return err
				}
				if _, err := to.Write(chunk); err != nil || len(chunk) < pod.LogChunk {
					return err
				}
				offset += len(chunk)
			}
			return nil
		})
	})
}

// askEvery is how often the supervisors are asked whether their servers have died.
const askEvery = 500 * time.Millisecond

// reportIncidents implements the function Incidents of cluster.Cluster.
func (k *Cluster) reportIncidents(ctx context.Context, report func(cluster.Incident)) {
	_ = task.Each(k.nodes, func(n *node) error {
		for dead, cutOff := false, false; task.Sleep(ctx, askEvery) == nil; {
			if err := k.clientsError(); err != nil && !cutOff {
				cutOff = true
				report(clientsIncident(n.name, err))
			}
			s, err := n.status(ctx)
			switch {
			case err == nil && s.Unasked && !dead:
				dead = true
				report(cluster.Incident{
					Node: n.name, Fault: "kill", What: fmt.Sprintf("the server of %s died (%s)", n.name, s.End),
					Exit: cluster.ExitOf(s.Code), Ago: noticedAfter(n.supervisor.GoneError()),
				})
			case err == nil && s.State == cluster.Running && dead:
				dead = false
				report(cluster.Incident{Node: n.name, What: "the server of " + n.name + " was started again", Over: true})
			}
		}
		return nil
	})
}
