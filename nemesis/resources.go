package nemesis

import (
	"context"
	"math/rand/v2"

	"github.com/capstan-dev/capstan/cluster"
)

// CPU returns the fault kind that limits the CPU time of nodes.
func CPU() Kind {
	return limitKind(Kind{Name: "cpu", Doc: "limit the number of CPUs that nodes can use",
		Needs: Limits, Effects: StallsServer | LeavesTraces},
		func(v values) cluster.Limits { return cluster.Limits{CPU: v.number("cpus")} },
		numberParam("cpus", "0.1", 0.01, 1000), nodesParam("of", ""))
}

// Memory returns the fault kind that limits the memory of servers. The kernel kills
// a server that needs more, and the heal starts it again.
func Memory() Kind {
	return limitKind(Kind{Name: "memory", Doc: "limit the memory of servers to their current usage plus headroom",
		Needs: Limits | Processes, Effects: StallsServer | EndsServer | LeavesTraces},
		func(v values) cluster.Limits { return cluster.Limits{Headroom: v.whole("headroom")} },
		sizeParam("headroom", "16MiB"), nodesParam("of", ""))
}

func limitKind(k Kind, limits func(values) cluster.Limits, params ...Param) Kind {
	k.Params = params
	k.make = func(text string, v values) (Fault, error) {
		return limited{name: text, spec: v.nodes("of"), limits: limits(v)}, nil
	}
	return k
}

type limited struct {
	name   string
	spec   nodeSpec
	limits cluster.Limits
}

func (f limited) Name() string { return f.name }

func (f limited) Applicable(c *cluster.Cluster) error {
	if c.Limits == nil {
		return missingInterface(c, "Limits", "cannot limit its nodes")
	}
	return f.spec.check(c)
}

// Resolve implements Fault.
func (f limited) Resolve(ctx context.Context, c *cluster.Cluster, rng *rand.Rand, before []string) (Action, error) {
	nodes, err := f.spec.chooseNodes(ctx, c, rng, before)
	return Action{Fault: f.name, Nodes: nodes, Desired: DesiredState{Limits: forEachNode(nodes, f.limits)}}, err
}
