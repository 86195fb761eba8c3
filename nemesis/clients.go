package nemesis

import (
	"context"
	"errors"
	"math/rand/v2"
	"strings"

	"github.com/capstan-dev/capstan/cluster"
)

// Clients returns the fault kind that cuts the links between the clients and
// nodes.
func Clients() Kind {
	return Kind{Name: "clients", Doc: "cut the links between the clients and nodes; the nodes still reach each other; way: in cuts requests, out cuts answers" + cutDoc,
		Needs: ClientLinks, Effects: CutsClients,
		Params: append([]Param{nodesParam("of", "")}, cutParams("in", "out", "both")...),
		make: func(name string, v values) (Fault, error) {
			return clients{name: name, spec: v.nodes("of"), cutOptions: readCut(v)}, nil
		}}
}

type clients struct {
	name string
	spec nodeSpec
	cutOptions
}

func (f clients) Name() string { return f.name }

func (f clients) Applicable(c *cluster.Cluster) error {
	return errors.Join(f.checkNetwork(c, cluster.Link{From: cluster.Clients, To: c.Nodes[0]}), f.spec.check(c))
}

// Resolve implements Fault.
func (f clients) Resolve(ctx context.Context, c *cluster.Cluster, rng *rand.Rand, before []string) (Action, error) {
	nodes, err := f.spec.chooseNodes(ctx, c, rng, before)
	if err != nil {
		return Action{}, err
	}
	var cut []cluster.Link
	var words []string
	for _, l := range cutBetween([]string{cluster.Clients}, nodes) {
		if f.cutsDirection(l.To != cluster.Clients) {
			cut = append(cut, l)
			words = append(words, arrow(l))
		}
	}
	return Action{Fault: f.name, Nodes: nodes, Words: "{" + strings.Join(words, " ") + " cut}", Desired: f.desiredState(cut), Reset: f.reset}, nil
}
