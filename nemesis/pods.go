package nemesis

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"

	"github.com/capstan-dev/capstan/cluster"
)

// Delete returns the fault kind that deletes pods, which their controller replaces.
func Delete() Kind {
	return Kind{Name: "delete", Doc: "for your own pods on Kubernetes: delete pods; the heal waits until their controller has replaced them; now: with a grace period of one second",
		Needs: Pods, Effects: StopsServer | LeavesTraces,
		Params: []Param{nodesParam("of", ""), flagParam("now")},
		make: func(name string, v values) (Fault, error) {
			return deletePods{name: name, spec: v.nodes("of"), now: v.flag("now")}, nil
		}}
}

type deletePods struct {
	name string
	spec nodeSpec
	now  bool
}

func (f deletePods) Name() string { return f.name }

func (f deletePods) Applicable(c *cluster.Cluster) error {
	if c.Pods == nil {
		return errors.New("the target has no pods that a controller replaces; use the fault kill or stop")
	}
	return errors.Join(c.Pods.CanDelete(), f.spec.check(c))
}

// Resolve implements Fault.
func (f deletePods) Resolve(ctx context.Context, c *cluster.Cluster, rng *rand.Rand, before []string) (Action, error) {
	nodes, err := f.spec.chooseNodes(ctx, c, rng, before)
	if err != nil {
		return Action{}, err
	}
	return endServers(c, f.name, nodes, func(ctx context.Context, node string) (string, error) { return c.Pods.Delete(ctx, node, f.now) }), nil
}

// endServers returns the action that ends servers which Kubernetes starts again.
func endServers(c *cluster.Cluster, fault string, nodes []string, end func(ctx context.Context, node string) (string, error)) Action {
	forAll := func(do func(context.Context, string) (string, error)) Verb {
		return func(ctx context.Context) (string, bool, error) {
			seen, errs := make([]string, len(nodes)), make([]error, len(nodes))
			var wg sync.WaitGroup
			for i, n := range nodes {
				wg.Go(func() {
					seen[i], errs[i] = do(ctx, n)
					if errs[i] != nil {
						errs[i] = fmt.Errorf("%s: %w", n, errs[i])
					}
				})
			}
			wg.Wait()
			err := errors.Join(errs...)
			return strings.Join(seen, ", "), err == nil, err
		}
	}
	var seen string
	var ended bool
	return Action{Fault: fault, Nodes: nodes,
		Do: func(ctx context.Context) (_ string, _ bool, err error) {
			seen, ended, err = forAll(end)(ctx)
			return seen, ended, err
		},
		Check: func(context.Context) (string, bool, error) { return seen, ended, nil },
		Undo: forAll(func(ctx context.Context, n string) (string, error) {
			return n + " runs again", c.Pods.AwaitBack(ctx, n)
		}),
	}
}
