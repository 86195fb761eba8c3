package nemesis

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/capstan-dev/capstan/cluster"
)

// Kill returns the fault kind that ends server processes with SIGKILL and
// restarts them at the heal.
func Kill() Kind {
	return processKind(Killed, Kind{Name: "kill", Needs: Processes, Effects: EndsServer,
		Doc: "end server processes with SIGKILL; restart them at the heal"})
}

// Stop returns the fault kind that shuts server processes down gracefully.
func Stop() Kind {
	return processKind(Stopped, Kind{Name: "stop", Needs: Shutdown, Effects: StopsServer,
		Doc: "shut server processes down gracefully; restart them at the heal"})
}

// Pause returns the fault kind that freezes all processes of a node.
func Pause() Kind {
	return processKind(Paused, Kind{Name: "pause", Needs: Freezer, Effects: StallsServer,
		Doc: "freeze all processes of nodes, as a stopped virtual machine; resume them at the heal"})
}

// Suspend returns the fault kind that pauses only the server process, with
// SIGSTOP.
func Suspend() Kind {
	return processKind(Suspended, Kind{Name: "suspend", Needs: Signals, Effects: StallsServer,
		Doc: "stop only the process at the port and its children, with SIGSTOP; resume them at the heal"})
}

func processKind(state ProcessState, k Kind) Kind {
	k.Params = []Param{nodesParam("of", "")}
	k.make = func(name string, v values) (Fault, error) {
		return process{name: name, kind: k.Name, spec: v.nodes("of"), state: state}, nil
	}
	return k
}

// process is a fault that keeps server processes in one state. A script can
// change the states while the fault is in force.
type process struct {
	name, kind string
	spec       nodeSpec
	state      ProcessState
	// script changes the states later. script is nil if the states stay the
	// same.
	script func(nodes []string) func(context.Context, *ScriptRunner) error
	// first is the number of nodes that the fault hits at the
	// start. 0 means all nodes.
	first int
}

func (p process) Name() string { return p.name }

// stopsPods returns true if Kubernetes, and not the heal, restarts the servers.
func (p process) stopsPods(c *cluster.Cluster) bool {
	return c.Pods != nil && p.state == Stopped && p.script == nil
}

func (p process) Applicable(c *cluster.Cluster) error {
	if p.stopsPods(c) {
		return errors.Join(c.Pods.CanStop(), p.spec.check(c))
	}
	if c.Procs == nil {
		return missingInterface(c, "Procs", "cannot "+p.kind+" its processes")
	}
	if p.state == Crashed {
		if c.Disks == nil {
			return missingInterface(c, "Disks", "cannot lose unsynced writes in a crash")
		}
		if err := c.Disks.CrashLoses(); err != nil {
			return err
		}
	}
	return p.spec.check(c)
}

// Resolve implements Fault.
func (p process) Resolve(ctx context.Context, c *cluster.Cluster, rng *rand.Rand, before []string) (Action, error) {
	nodes, err := p.spec.chooseNodes(ctx, c, rng, before)
	if err != nil {
		return Action{}, err
	}
	if p.stopsPods(c) {
		return endServers(c, p.name, nodes, c.Pods.Stop), nil
	}
	hit := nodes
	if p.first > 0 {
		hit = nodes[:min(p.first, len(nodes))]
	}
	a := Action{Fault: p.name, Nodes: nodes, Desired: DesiredState{Procs: forEachNode(hit, p.state)}}
	if p.script != nil {
		a.Script = p.script(nodes)
	}
	return a, nil
}

// Crash returns the fault kind that ends server processes and discards all
// writes that they had not synced, as a power failure does.
func Crash() Kind {
	return processKind(Crashed, Kind{Name: "crash", Needs: Processes | Disks, Disk: "loop", Effects: EndsServer | LosesUnsynced,
		Doc: "end server processes and discard their unsynced writes, as a power failure does; restart them at the heal"})
}

// Storm returns the fault kind that kills and restarts servers repeatedly.
func Storm() Kind {
	return Kind{Name: "storm", Doc: "kill and restart server processes repeatedly, at the interval every",
		Needs: Processes, Effects: EndsServer | LeavesTraces,
		Params: []Param{nodesParam("of", ""), durationParam("every", "1s")},
		make: func(name string, v values) (Fault, error) {
			every := v.duration("every")
			if every < 10*time.Millisecond {
				return nil, errors.New("every: want at least 10ms")
			}
			return process{name: name, kind: "kill", spec: v.nodes("of"), state: Killed, script: stormScript(every)}, nil
		}}
}

func stormScript(every time.Duration) func([]string) func(context.Context, *ScriptRunner) error {
	return func(nodes []string) func(context.Context, *ScriptRunner) error {
		return func(ctx context.Context, s *ScriptRunner) error {
			for {
				if err := s.Sleep(ctx, every/2); err != nil {
					return err
				}
				if err := s.applyAndProve(ctx, DesiredState{}); err != nil {
					return err
				}
				if err := s.Sleep(ctx, every/2); err != nil {
					return err
				}
				if err := s.applyAndProve(ctx, DesiredState{Procs: forEachNode(nodes, Killed)}); err != nil {
					return err
				}
			}
		}
	}
}

// applyAndProve changes the desired state, and measures whether the cluster has
// reached it.
func (s *ScriptRunner) applyAndProve(ctx context.Context, w DesiredState) error {
	if err := s.Apply(ctx, w); err != nil {
		return err
	}
	return s.Prove(ctx)
}

// Rolling returns the fault kind that restarts one node after the other.
func Rolling() Kind {
	return Kind{Name: "rolling", Doc: "restart one node after the other gracefully, as for an update; down: how long each node is stopped, gap: the pause before the next one",
		Needs: Processes, Effects: StopsServer | LeavesTraces,
		Params: []Param{nodesParam("of", "all"), durationParam("down", "1s"), durationParam("gap", "1s")},
		make: func(name string, v values) (Fault, error) {
			return process{name: name, kind: "stop", spec: v.nodes("of"), state: Stopped, first: 1, script: rollingScript(v.duration("down"), v.duration("gap"))}, nil
		}}
}

func rollingScript(down, gap time.Duration) func([]string) func(context.Context, *ScriptRunner) error {
	return func(nodes []string) func(context.Context, *ScriptRunner) error {
		return func(ctx context.Context, s *ScriptRunner) error {
			for i := range nodes {
				if i > 0 {
					if err := s.applyAndProve(ctx, DesiredState{Procs: forEachNode(nodes[i:i+1], Stopped)}); err != nil {
						return err
					}
				}
				if err := s.Sleep(ctx, down); err != nil {
					return err
				}
				if err := s.applyAndProve(ctx, DesiredState{}); err != nil {
					return err
				}
				if err := s.Sleep(ctx, gap); err != nil {
					return err
				}
			}
			return nil
		}
	}
}

// Rekill returns the fault kind that kills a server again while it recovers.
func Rekill() Kind {
	return Kind{Name: "rekill", Doc: "kill server processes, restart them after the time down, and kill them again after the time after, while they recover",
		Needs: Processes, Effects: EndsServer | LeavesTraces,
		Params: []Param{nodesParam("of", ""), durationParam("down", "500ms"), durationParam("after", "200ms")},
		make: func(name string, v values) (Fault, error) {
			return process{name: name, kind: "kill", spec: v.nodes("of"), state: Killed, script: rekillScript(v.duration("down"), v.duration("after"))}, nil
		}}
}

func rekillScript(down, after time.Duration) func([]string) func(context.Context, *ScriptRunner) error {
	return func(nodes []string) func(context.Context, *ScriptRunner) error {
		return func(ctx context.Context, s *ScriptRunner) error {
			if err := s.Sleep(ctx, down); err != nil {
				return err
			}
			if err := s.Apply(ctx, DesiredState{}); err != nil {
				return err
			}
			if err := s.Sleep(ctx, after); err != nil {
				return err
			}
			return s.applyAndProve(ctx, DesiredState{Procs: forEachNode(nodes, Killed)})
		}
	}
}
