package nemesis

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/capstan-dev/capstan/cluster"
)

// DiskFull returns the fault kind that makes writes fail for lack of space.
func DiskFull() Kind {
	return diskKind(Kind{Name: "disk-full", Doc: "make every write that needs space fail with ENOSPC",
		Needs: DiskErrors, Effects: RefusesWrites},
		func(values) cluster.Disk { return cluster.Disk{Full: true} }, nodesParam("of", ""))
}

// DiskReadOnly returns the fault kind that makes all writes fail.
func DiskReadOnly() Kind {
	return diskKind(Kind{Name: "disk-readonly", Doc: "make every write fail with EROFS", Needs: DiskErrors, Effects: RefusesWrites},
		func(values) cluster.Disk { return cluster.Disk{ReadOnly: true} }, nodesParam("of", ""))
}

// DiskSlow returns the fault kind that makes disks slow.
func DiskSlow() Kind {
	return diskKind(Kind{Name: "disk-slow", Doc: "add a delay to each read, write and sync", Needs: Disks, Effects: SlowsDisk},
		func(v values) cluster.Disk { return cluster.Disk{Delay: v.duration("delay")} },
		durationParam("delay", "10ms"), nodesParam("of", ""))
}

// DiskError returns the fault kind that makes disk operations fail at random.
func DiskError() Kind {
	return diskKind(Kind{Name: "disk-error", Doc: "make reads, writes and syncs fail with EIO at random",
		Needs: DiskErrors, Effects: FailsDisk},
		func(v values) cluster.Disk {
			return cluster.Disk{ReadErrors: v.number("read"), WriteErrors: v.number("write"), SyncErrors: v.number("sync")}
		},
		nodesParam("of", ""), chanceParam("read", "0"), chanceParam("write", "0"), chanceParam("sync", "0.1"))
}

func diskKind(k Kind, state func(values) cluster.Disk, params ...Param) Kind {
	k.Params, k.Disk = params, "fuse"
	k.make = func(text string, v values) (Fault, error) {
		f := disk{name: text, spec: v.nodes("of"), state: state(v)}
		if f.state == (cluster.Disk{}) {
			return nil, errors.New("it would have no effect")
		}
		return f, nil
	}
	return k
}

type disk struct {
	name  string
	spec  nodeSpec
	state cluster.Disk
}

func (f disk) Name() string { return f.name }

func (f disk) Applicable(c *cluster.Cluster) error {
	if c.Disks == nil {
		return missingInterface(c, "Disks", "does not support disk faults")
	}
	return errors.Join(c.Disks.Supports(f.state), f.spec.check(c))
}

// Resolve implements Fault.
func (f disk) Resolve(ctx context.Context, c *cluster.Cluster, rng *rand.Rand, before []string) (Action, error) {
	nodes, err := f.spec.chooseNodes(ctx, c, rng, before)
	return Action{Fault: f.name, Nodes: nodes, Desired: DesiredState{Disks: forEachNode(nodes, f.state)}}, err
}

// DiskDamage returns the fault kind that damages data files.
func DiskDamage() Kind {
	return Kind{Name: "disk-damage",
		Doc: "flip bits in the data files of nodes, or truncate them; files: a pattern like *.wal; " +
			"the damage cannot be undone: the heal replaces the nodes if the system supports that, and otherwise leaves them as they are",
		Needs: Files, Effects: DamagesData,
		Params: []Param{nodesParam("of", "minority"), wholeParam("flips", "1", 0, 1_000_000), sizeParam("truncate", ""), textParam("files", "PATTERN", "")},
		make: func(name string, v values) (Fault, error) {
			f := damage{name: name, spec: v.nodes("of"), what: cluster.Damage{
				Files: v.text("files"), Flips: int(v.whole("flips")), Truncate: v.whole("truncate")}}
			if f.what.Flips == 0 && f.what.Truncate == 0 {
				return nil, errors.New("it would have no effect")
			}
			return f, nil
		}}
}

type damage struct {
	name string
	spec nodeSpec
	what cluster.Damage
}

// maxDamageListed is the maximum number of damaged places that the proof names.
// The seed of the run determines all damaged places, not only those that are
// named.
const maxDamageListed = 5

func (f damage) Name() string { return f.name }

func (f damage) Applicable(c *cluster.Cluster) error {
	if c.Disks == nil {
		return missingInterface(c, "Disks", "cannot damage its nodes' files")
	}
	return f.spec.check(c)
}

// Resolve implements Fault.
func (f damage) Resolve(ctx context.Context, c *cluster.Cluster, rng *rand.Rand, before []string) (Action, error) {
	nodes, err := f.spec.chooseNodes(ctx, c, rng, before)
	if err != nil {
		return Action{}, err
	}
	seeds := map[string]uint64{}
	for _, n := range nodes {
		seeds[n] = rng.Uint64()
	}
	do := func(ctx context.Context) (string, bool, error) {
		var seen []string
		proven := true
		for _, n := range nodes {
			what := f.what
			what.Seed = seeds[n]
			did, err := c.Disks.Damage(ctx, n, what)
			if err != nil {
				return "", false, fmt.Errorf("damage files of %s: %w", n, err)
			}
			proven = proven && len(did) > 0
			if more := len(did) - maxDamageListed; more > 0 {
				did = append(did[:maxDamageListed:maxDamageListed], fmt.Sprintf("and %d more", more))
			}
			seen = append(seen, fmt.Sprintf("%s: %s", n, strings.Join(did, ", ")))
		}
		return strings.Join(seen, "; "), proven, nil
	}
	healing := &replacement{c: c, nodes: nodes}
	undo := func(ctx context.Context) (string, bool, error) {
		if c.Members == nil || c.Members.Remove == nil || c.Members.Add == nil {
			return "the damage stays: the target cannot replace a node", true, nil
		}
		if seen, _, err := healing.replaceNodes(ctx); err != nil || healing.done < len(nodes) {
			return seen, false, err
		}
		return healing.finish(ctx)
	}
	return Action{Fault: f.name, Nodes: nodes, Do: do, Undo: undo}, nil
}
