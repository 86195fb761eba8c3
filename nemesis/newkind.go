package nemesis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/capstan-dev/capstan/cluster"
)

// NewKind returns the kind that the exported fields of k describe. For each fault
// of this kind, capstan chooses the nodes and then calls resolve, which changes
// nothing, and returns what the fault wants.
//
// Most faults only set the Action's Desired state, which capstan applies, proves and
// heals. A fault that does something else sets the verbs Do, Check and Undo, and
// each verb returns its own proof. The fields Fault and Nodes may stay empty.
//
// If the Desired state goes beyond the kind's Needs or Effects, the injection fails.
// capstan cannot see what a verb does, so Effects must say that.
//
// The first parameter whose What is NODES chooses the nodes. If there is none, the
// kind gets the first parameter "of", whose default is one random node.
func NewKind(k Kind, resolve func(context.Context, Choice) (Action, error)) Kind {
	if !slices.ContainsFunc(k.Params, Param.choosesNodes) {
		k.Params = append([]Param{nodesParam("of", "")}, k.Params...)
	}
	k.make, k.makeList = nil, nil
	if resolve == nil {
		return k
	}
	if k.Disk != "" && k.Disk != "plain" || k.Effects&LosesUnsynced != 0 {
		k.Needs |= Disks
	}
	k.hits = k.Params[slices.IndexFunc(k.Params, Param.choosesNodes)].Name
	k.make = func(name string, v values) (Fault, error) {
		return described{name: name, kind: k, spec: v.nodes(k.hits), args: v, resolve: resolve}, nil
	}
	return k
}

// Choice is what is known about one fault before it is injected. Its methods
// return the argument for a parameter, or else the default, or else zero.
// Asking for a parameter that the kind lacks is an error of the injection.
type Choice struct {
	Cluster *cluster.Cluster
	// Nodes are the nodes that the fault hits.
	Nodes []string
	// Rand is the source of all further choices, so that a seed repeats them.
	// A repetition on the same Nodes, as by `run --as-run`, may choose otherwise.
	Rand *rand.Rand

	args values
	ask  func(param string)
}

func (c Choice) argsWith(param string) values {
	if c.ask != nil {
		c.ask(param)
	}
	return c.args
}

// Duration returns the value of a parameter whose What is DURATION.
func (c Choice) Duration(param string) time.Duration { return c.argsWith(param).duration(param) }

// Number returns the value of a parameter whose What is NUMBER, PROBABILITY or SIZE.
// A size is in bytes.
func (c Choice) Number(param string) float64 {
	if n, whole := c.argsWith(param)[param].(int64); whole {
		return float64(n)
	}
	return c.args.number(param)
}

// Text returns the value of a parameter that has Words, or whose value is free text.
func (c Choice) Text(param string) string { return c.argsWith(param).text(param) }

// described is a fault of a kind from NewKind.
type described struct {
	name    string
	kind    Kind
	spec    nodeSpec
	args    values
	resolve func(context.Context, Choice) (Action, error)
}

func (f described) Name() string { return f.name }

func (f described) Applicable(c *cluster.Cluster) error {
	if err := f.kind.Needs.check(c); err != nil {
		return err
	}
	return errors.Join(f.checkDisks(c), f.spec.check(c))
}

// checkDisks returns an error if the user has chosen a kind of disk that is too simple.
func (f described) checkDisks(c *cluster.Cluster) error {
	switch {
	case f.kind.Needs&(Disks|DiskErrors) == 0:
		return nil
	case f.kind.Effects&FailsDisk != 0:
		return c.Disks.Supports(cluster.Disk{SyncErrors: 1})
	case f.kind.Effects&SlowsDisk != 0:
		return c.Disks.Supports(cluster.Disk{Delay: time.Millisecond})
	case f.kind.Needs&DiskErrors != 0:
		return c.Disks.Supports(cluster.Disk{Full: true})
	}
	return c.Disks.CrashLoses()
}

func (f described) Resolve(ctx context.Context, c *cluster.Cluster, rng *rand.Rand, before []string) (Action, error) {
	nodes, err := f.spec.chooseNodes(ctx, c, rng, before)
	if err != nil {
		return Action{}, err
	}
	var misspelled error
	ask := func(param string) {
		if !f.kind.hasParam(param) {
			misspelled = fmt.Errorf("the action asks for the parameter %q; want one of %s", param, f.kind.Usage())
		}
	}
	a, err := f.resolve(ctx, Choice{Cluster: c, Nodes: slices.Clone(nodes), Rand: rng, args: f.args, ask: ask})
	if err := cmp.Or(err, misspelled); err != nil {
		return Action{}, err
	}
	a.Fault = f.name // reports and repetitions parse it again
	if a.Nodes == nil {
		a.Nodes = nodes
	}
	wanted := a.Desired.powers()
	if wanted == 0 && a.Do == nil && a.Script == nil {
		return Action{}, errors.New("the action does nothing; want a state in Desired, a verb in Do, or a Script")
	}
	if err := wanted.check(c); err != nil {
		return Action{}, fmt.Errorf("the action needs more than the field Needs of its kind says: %w", err)
	}
	return a, errors.Join(f.kind.Needs.cover(wanted), f.kind.Effects.check(a.Desired))
}
