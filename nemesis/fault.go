// Package nemesis injects faults into a cluster and heals them. Each fault
// describes the state of the cluster that it wants. The Reconciler combines the
// states that all active faults want, and changes the cluster accordingly. Then
// the package measures whether each fault is in force, or gone. The package
// also parses the texts of faults and makes schedules.
package nemesis

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/capstan-dev/capstan/cluster"
)

// Fault is one kind of disturbance, with its arguments.
type Fault interface {
	// Name returns the text of the fault, e.g. "partition:primary". Parse turns
	// the text back into the fault.
	Name() string
	// Applicable returns an error if this cluster cannot have the fault. The
	// error explains the reason. Applicable is called before a run starts.
	Applicable(*cluster.Cluster) error
	// Resolve makes the random choices of the fault, for example which nodes it
	// hits. Resolve reads the state of the cluster and changes nothing. The
	// parameter `before` contains the nodes that the previous step hit. The
	// word "same" selects these nodes.
	Resolve(ctx context.Context, c *cluster.Cluster, rng *rand.Rand, before []string) (Action, error)
}

// Action is a fault whose random choices are made.
type Action struct {
	// Fault is the text of the fault with its random choices, e.g.
	// "partition:halves".
	Fault string
	// Nodes are the target nodes.
	Nodes []string
	// Words describes the fault, e.g. "{n1 n2 | n3}". The field Words is only
	// needed if the field Desired does not explain the fault.
	Words string
	// Desired is the state that the fault wants at first. A Script may change
	// this state.
	Desired DesiredState
	// Settle is the time between the injection and the first measurement.
	Settle time.Duration
	// Reset closes the TCP connections over the cut links after the heal.
	// Servers then reconnect at once. Without Reset, the servers may wait for a
	// long time before they reconnect.
	Reset bool
	// Do and Undo are for membership changes and disk damage. These faults are
	// single actions, and not a lasting state.
	Do, Check, Undo Verb
	// Removes is true if the nodes are removed from the system
	// between Do and Undo.
	Removes bool
	// Script changes the fault while the fault is in force, with
	// ScriptRunner.Apply. Script runs in its own task until its context ends.
	// Script is nil if the fault does not change.
	Script func(context.Context, *ScriptRunner) error

	// drawn returns, after Do, the text of the fault with the choices that only Do could make.
	drawn func() string
}

// Verb performs an action, verifies it, and describes what it observed. The
// result `proven` is false if the verification failed.
type Verb func(context.Context) (seen string, proven bool, err error)

// Part is one step of a fault with several steps. The step starts when the
// previous step has been in force for the duration After.
type Part struct {
	After time.Duration
	Fault Fault
}

// listSteps returns the steps of a fault, at least one. From each mix of
// faults, listSteps picks one fault at random.
func listSteps(f Fault, rng *rand.Rand) []Part {
	f = PickFault(f, rng)
	seq, ok := f.(sequence)
	if !ok {
		return []Part{{Fault: f}}
	}
	var all []Part
	for _, p := range seq {
		steps := listSteps(p.Fault, rng)
		steps[0].After += p.After
		all = append(all, steps...)
	}
	return all
}
