package nemesis

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/capstan-dev/capstan/cluster"
)

// Isolate returns the fault kind that cuts the chosen nodes off from all other
// nodes. The chosen nodes still reach each other.
func Isolate() Kind {
	return Kind{Name: "isolate", Doc: "cut nodes off from all others" + cutDoc,
		Needs: PeerLinks, Effects: CutsPeers,
		Params: append([]Param{nodesParam("of", "")}, cutParams("in", "out", "both")...),
		make: func(name string, v values) (Fault, error) {
			return isolate{name: name, spec: v.nodes("of"), cutOptions: readCut(v)}, nil
		}}
}

type isolate struct {
	name string
	spec nodeSpec
	cutOptions
}

func (f isolate) Name() string { return f.name }

func (f isolate) Applicable(c *cluster.Cluster) error {
	if len(c.Nodes) < 2 {
		return fmt.Errorf("%s needs at least 2 nodes, the cluster has %d", f.name, len(c.Nodes))
	}
	return errors.Join(f.checkNetwork(c, cluster.Link{From: c.Nodes[0], To: c.Nodes[1]}), f.spec.check(c))
}

// Resolve implements Fault.
func (f isolate) Resolve(ctx context.Context, c *cluster.Cluster, rng *rand.Rand, before []string) (Action, error) {
	nodes, err := f.spec.chooseNodes(ctx, c, rng, before)
	if err != nil {
		return Action{}, err
	}
	rest := exceptNodes(c.Nodes, nodes)
	if len(rest) == 0 {
		return Action{}, errors.New("all nodes are chosen, so there is no node to isolate them from")
	}
	var cut []cluster.Link
	for _, l := range cutBetween(rest, nodes) {
		if f.cutsDirection(slices.Contains(nodes, l.To)) {
			cut = append(cut, l)
		}
	}
	return Action{Fault: f.name, Nodes: nodes, Words: describeCut(c.Nodes, cut), Desired: f.desiredState(cut), Reset: f.reset}, nil
}

// cutsDirection returns true if the fault cuts the links to the chosen nodes
// (if `in` is true), or the links from them (if `in` is false).
func (o cutOptions) cutsDirection(in bool) bool {
	switch o.way {
	case "in":
		return in
	case "out":
		return !in
	}
	return true
}
