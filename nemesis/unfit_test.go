package nemesis_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/nemesis"
)

func TestNoFaultFitsABareCluster(t *testing.T) {
	for _, text := range every {
		c, _ := newWorld(3)
		bare := &cluster.Cluster{Nodes: c.Nodes, Roles: c.Roles, Primaries: c.Primaries, Members: &cluster.Members{}}
		if parse(t, text).Applicable(bare) == nil {
			t.Errorf("%s is applicable", text)
		}
	}
	for _, text := range []string{"isolate", "partition", "delay:5ms", "crash"} {
		c, _ := newWorld(1)
		c.Disks = nil
		if parse(t, text).Applicable(c) == nil {
			t.Errorf("%s is applicable to one node without a disk", text)
		}
	}
}

func TestFaultWithoutItsNodes(t *testing.T) {
	for _, text := range []string{
		"kill:primary", "clock:primary", "disk-full:primary", "disk-damage:primary", "isolate:primary", "partition:primary", "clients:primary",
		"delay(5ms, of=primary)", "delay(5ms, between=primary..n1)", "delay(5ms, between=n1..primary)", "cpu(0.1, of=primary)", "kill:n1 + pause:primary",
	} {
		synctest.Test(t, func(t *testing.T) {
			n, _, w := stage(t, 3, 1)
			w.primary = "stranger"
			d, err := n.Start(t.Context(), n.Number(), parse(t, text))
			if err == nil || !strings.Contains(err.Error(), "stranger is not a node") || d.Proven || w.whole() != nil {
				t.Errorf("%s: %v, %s, %v", text, err, d.State, w.whole())
			}
		})
	}
}

// fixedUsage reports the same usage for every node.
type fixedUsage struct {
	cluster.Resources
	usage cluster.Usage
}

func (f fixedUsage) Usage(context.Context, string) (cluster.Usage, error) { return f.usage, nil }

func TestUsageDecidesAboutLimits(t *testing.T) {
	const usual = 1 << 30
	for _, c := range []struct {
		fault  string
		usage  cluster.Usage
		proven bool
		says   string
	}{
		{"cpu:1", cluster.Usage{CPULimit: 1.05, CPU: 1.3, MemoryLimit: usual}, true, "never reached"},
		{"cpu:1", cluster.Usage{CPULimit: 0.95, MemoryLimit: usual, Throttles: 1}, true, "reached its CPU limit 1 time"},
		{"cpu:1", cluster.Usage{CPULimit: 0.94, MemoryLimit: usual}, false, "may use 0.94"},
		{"cpu:1", cluster.Usage{CPULimit: 1.06, MemoryLimit: usual}, false, "may use 1.06"},
		{"cpu:1", cluster.Usage{CPULimit: 1, CPU: 1.31, MemoryLimit: usual}, false, "despite its limit"},
		{"cpu:1", cluster.Usage{CPULimit: 1, MemoryLimit: 1000}, false, "limit of 1000 bytes"},
		{"memory:16MiB", cluster.Usage{CPULimit: 2}, false, "no tighter"},
		{"memory:16MiB", cluster.Usage{CPULimit: 2, MemoryLimit: 1000, Memory: 900}, true, "well below"},
		{"memory:16MiB", cluster.Usage{CPULimit: 2, MemoryLimit: 1000, Memory: 901}, true, "reached its memory"},
		{"memory:16MiB", cluster.Usage{CPULimit: 2, MemoryLimit: 1000, Squeezes: 1}, true, "reached its memory"},
	} {
		synctest.Test(t, func(t *testing.T) {
			n, all, _ := stage(t, 1, 1)
			id := start(t, n, c.fault).ID
			all.Limits = fixedUsage{all.Limits, c.usage}
			if d, err := n.Verify(t.Context(), id); err != nil || d.Proven != c.proven || !strings.Contains(d.Proof+d.Met, c.says) {
				t.Errorf("%+v: %v, %s, %s, %s", c, err, d.State, d.Proof, d.Met)
			}
		})
	}
}

func TestProcessInUnknownState(t *testing.T) {
	c, w := newWorld(1)
	w.blind = errLost
	want := nemesis.DesiredState{Procs: map[string]nemesis.ProcessState{"n1": nemesis.Killed}}
	if err := nemesis.NewReconciler(c, runtime{}).Apply(t.Context(), 1, want); !errors.Is(err, errLost) {
		t.Errorf("got %v", err)
	}
}
