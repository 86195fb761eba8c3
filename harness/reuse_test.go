package harness_test

import (
	"context"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/harness/catalog"
	"github.com/capstan-dev/capstan/nemesis"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/targets"
)

// lending is a target whose clusters can be used by several runs. It counts the clusters.
type lending struct {
	targets.Target
	started, closed int
}

func (l *lending) Start(ctx context.Context, s targets.Spec) (targets.System, error) {
	l.started++
	return l.fresh(ctx, s)
}

func (l *lending) fresh(ctx context.Context, s targets.Spec) (targets.System, error) {
	sys, err := l.Target.Start(ctx, s)
	return lent{sys, l, s}, err
}

type lent struct {
	targets.System
	from *lending
	spec targets.Spec
}

func (l lent) Fresh() targets.System {
	sys, err := l.from.fresh(context.Background(), l.spec)
	if err != nil {
		panic(err)
	}
	return sys
}

func (l lent) Close(ctx context.Context) error {
	l.from.closed++
	return l.System.Close(ctx)
}

// TestRunsShareACluster checks that a run uses the cluster of the run before. It must do so only if
// this is the cluster that it needs, and if no fault may have left traces in it.
func TestRunsShareACluster(t *testing.T) {
	all := catalog.All()
	i := slices.IndexFunc(all.Targets, func(t targets.Target) bool { return t.Name() == "sim" })
	l := &lending{Target: all.Targets[i]}
	all.Targets[i] = l
	for _, k := range []nemesis.Kind{nemesis.Kill(), nemesis.Crash()} {
		k.Name = "new-" + k.Name
		all.Faults = append(all.Faults, k)
	}
	reuse := new(harness.Reuse)
	for n, c := range []struct {
		nodes           int
		workload, fault string
		started, closed int
	}{{5, "set", "partition", 1, 0}, {5, "counter", "kill", 1, 0}, {4, "set", "kill", 2, 1}, {4, "set", "clock", 2, 2}, {4, "set", "pause", 3, 2},
		{4, "set", "new-kill", 3, 2}, {4, "set", "new-crash", 3, 3}} {
		p := plan.Default()
		p.Target, p.Workload, p.Nodes, p.TimeLimit, p.Faults = "sim/crdt", c.workload, c.nodes, 5*time.Second, []plan.Fault{{Name: c.fault}}
		s, err := all.Resolve(p)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := s.Run(t.Context(), harness.Options{Dir: filepath.Join(t.TempDir(), strconv.Itoa(n)), Reuse: reuse, VerdictOnly: true}); err != nil {
			t.Fatal(err)
		}
		if l.started != c.started || l.closed != c.closed {
			t.Errorf("after run %d, with %s: %d clusters started and %d closed, want %d and %d", n+1, c.fault, l.started, l.closed, c.started, c.closed)
		}
	}
	if err := reuse.Close(t.Context()); err != nil || l.closed != l.started {
		t.Errorf("%d of %d clusters closed, %v", l.closed, l.started, err)
	}
}

// numbered is a system whose place for data is the number after that of its predecessor.
type numbered struct {
	lent
	place  int
	places *[]int
}

func (n numbered) Fresh() targets.System {
	*n.places = append(*n.places, n.place+1)
	return numbered{n.lent.Fresh().(lent), n.place + 1, n.places}
}

type numbering struct {
	*lending
	places []int
}

func (n *numbering) Start(ctx context.Context, s targets.Spec) (targets.System, error) {
	sys, err := n.lending.Start(ctx, s)
	return numbered{sys.(lent), 0, &n.places}, err
}

// Runs that shared a place would read each other's data, and accuse the system of it.
func TestEachRunOnAClusterHasItsOwnPlace(t *testing.T) {
	all := catalog.All()
	i := slices.IndexFunc(all.Targets, func(t targets.Target) bool { return t.Name() == "sim" })
	target := &numbering{lending: &lending{Target: all.Targets[i]}}
	all.Targets[i] = target
	p := plan.Default()
	p.Target, p.Workload, p.TimeLimit, p.Faults = "sim/crdt", "set", 2*time.Second, []plan.Fault{}
	s, err := all.Resolve(p)
	if err != nil {
		t.Fatal(err)
	}
	reuse := &harness.Reuse{Overlap: true}
	for range 4 {
		if _, err := s.Run(t.Context(), harness.Options{Dir: t.TempDir(), Reuse: reuse, VerdictOnly: true}); err != nil {
			t.Fatal(err)
		}
	}
	if err := reuse.Close(t.Context()); err != nil || !slices.Equal(target.places, []int{1, 2, 3}) {
		t.Errorf("the later runs had the places %v, want 1, 2 and 3; %v", target.places, err)
	}
}
