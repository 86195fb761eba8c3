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

func TestClusterThatCannotBeReused(t *testing.T) {
	var u Reuse
	if u.keepCluster(t.Context(), Experiment{}, probed{}); u.hasCluster() {
		t.Error("the cluster was kept")
	}
}
