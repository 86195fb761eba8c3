package nemesis

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/cluster"
)

// Machine returns the fault kind that cuts all nodes of a machine off from the nodes
// of other machines.
func Machine() Kind {
	of := Param{Name: "of", What: "MACHINE or NODES", read: func(s string) (any, string, error) {
		spec, err := parseNodes("of", s, nil)
		return spec, string(spec), err
	}}
	return Kind{Name: "machine", Doc: "on Kubernetes: cut off a machine with all its nodes; of: its name, or nodes that run on it" + cutDoc,
		Needs: PeerLinks | Machines, Effects: CutsPeers,
		Params: append([]Param{of}, cutParams("in", "out", "both")...),
		make: func(name string, v values) (Fault, error) {
			return machine{isolate{name: name, spec: v.nodes("of"), cutOptions: readCut(v)}}, nil
		}}
}

// machine isolates the nodes that share a machine with the chosen ones.
type machine struct{ isolate }

func (f machine) Applicable(c *cluster.Cluster) error {
	if c.Machines == nil {
		return errors.New("the target runs on one machine; only --on kubernetes has several")
	}
	names := slices.Compact(slices.Sorted(maps.Values(c.Machines())))
	if len(names) < 2 {
		return fmt.Errorf("all nodes run on the machine %s", names[0])
	}
	f.spec = f.nodesFor(c)
	if err := f.spec.check(c); err != nil {
		return fmt.Errorf("%w; the machines are: %s", err, strings.Join(names, ", "))
	}
	return f.isolate.Applicable(c)
}

// nodesFor replaces the names of machines by the names of their nodes.
func (f machine) nodesFor(c *cluster.Cluster) nodeSpec {
	var words []string
	for _, word := range strings.Fields(string(f.spec)) {
		on := nodesOn(c, []string{word})
		if len(on) == 0 {
			on = []string{word}
		}
		words = append(words, on...)
	}
	return nodeSpec(strings.Join(words, " "))
}

func nodesOn(c *cluster.Cluster, machines []string) []string {
	of := c.Machines()
	return slices.DeleteFunc(slices.Clone(c.Nodes), func(n string) bool { return !slices.Contains(machines, of[n]) })
}

// Resolve implements Fault.
func (f machine) Resolve(ctx context.Context, c *cluster.Cluster, rng *rand.Rand, before []string) (Action, error) {
	chosen, err := f.nodesFor(c).chooseNodes(ctx, c, rng, before)
	if err != nil {
		return Action{}, err
	}
	var machines []string
	for _, n := range chosen {
		machines = append(machines, c.Machines()[n])
	}
	f.spec = nodeSpec(strings.Join(nodesOn(c, machines), " "))
	a, err := f.isolate.Resolve(ctx, c, rng, before)
	a.Words = "machine " + strings.Join(slices.Compact(slices.Sorted(slices.Values(machines))), ", ") + " " + a.Words
	return a, err
}
