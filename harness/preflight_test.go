package harness

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/nemesis"
	"github.com/capstan-dev/capstan/targets"
)

// probed is a system of two nodes whose network gives a fixed answer to a probe.
type probed struct {
	targets.System
	cluster.Network
	reach cluster.Reach
}

func (probed) Ready(context.Context) error                    { return nil }
func (p probed) Probe(context.Context) (cluster.Reach, error) { return p.reach, nil }
func (probed) Supports(cluster.LinkState) error               { return nil }
func (p probed) Cluster() *cluster.Cluster {
	return &cluster.Cluster{Nodes: []string{"n1", "n2"}, Net: p}
}

func TestWhatPreventsARun(t *testing.T) {
	for _, c := range []struct {
		fault string
		open  bool
		want  string
	}{
		{"isolate:n1 1s @1s", true, "<nil>"},
		{"isolate:n1 1s @1s", false, "no canary came from n2 to n1"},
		{"kill 1s @1s", true, "not applicable"},
	} {
		step, err := nemesis.ParseStep([]nemesis.Kind{nemesis.Kill(), nemesis.Isolate()}, c.fault)
		if err != nil {
			t.Fatal(err)
		}
		err = preflight(t.Context(), Experiment{Schedule: nemesis.Schedule{step}}, probed{reach: cluster.Reach{{From: "n2", To: "n1"}: c.open}})
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

// slowClocks is a system whose clocks need a program that starts slowly.
type slowClocks struct {
	probed
	cluster.Clocks
	prepared *bool
}

func (s slowClocks) Cluster() *cluster.Cluster {
	c := s.probed.Cluster()
	c.Clocks, c.Prepare = s, func(context.Context) error { *s.prepared = true; return nil }
	return c
}

func TestFaultsDoNotWaitForTheirProgram(t *testing.T) {
	for fault, want := range map[string]bool{"isolate:n1 1s @1s": false, "isolate:n1 + clock 1s @1s": true} {
		step, err := nemesis.ParseStep([]nemesis.Kind{nemesis.Clock(), nemesis.Isolate()}, fault)
		if err != nil {
			t.Fatal(err)
		}
		sys := slowClocks{prepared: new(bool)}
		if err := preflight(t.Context(), Experiment{Schedule: nemesis.Schedule{step}}, sys); err != nil || *sys.prepared != want {
			t.Errorf("%s: prepared: %t, %v", fault, *sys.prepared, err)
		}
	}
}

func TestClusterThatCannotBeReused(t *testing.T) {
	var u Reuse
	u.keepCluster(t.Context(), Experiment{}, probed{})
	if u.HasCluster() {
		t.Error("the cluster was kept")
	}
}
