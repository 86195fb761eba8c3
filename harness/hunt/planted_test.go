package hunt_test

import (
	"context"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/harness/catalog"
	"github.com/capstan-dev/capstan/harness/hunt"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/reports/overview"
	"github.com/capstan-dev/capstan/targets/sim"
)

// explore hunts in a simulated system until a promise is broken, and draws all but the planted bug.
func explore(t *testing.T, topology, bug string, runs int) *hunt.Hunt {
	t.Helper()
	p := plan.Default()
	p.Target, p.Workload, p.Faults, p.TimeLimit, p.Level = "sim/"+topology, "", nil, 0, map[string]string{"bug": bug}
	h, err := hunt.Explore(catalog.All(), p, nil, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	stop, cancel := context.WithCancel(t.Context())
	defer cancel()
	began := time.Now()
	err = h.Search(t.Context(), hunt.Options{
		Each: harness.Options{Stop: stop}, Warn: func(err error) { t.Log(err) },
		Found: func(text string) {
			t.Log(text)
			if h.Total(overview.Broken) > 0 {
				cancel()
			}
		},
		Count: func(string) {
			if h.Total() >= runs {
				cancel()
			}
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%v, in %v", h, time.Since(began).Round(time.Millisecond))
	return h
}

// TestPlantedBugsAreFound counts runs, because machines differ. On an idle one, 60 runs take half a minute.
func TestPlantedBugsAreFound(t *testing.T) {
	for _, bug := range sim.PlantedBugs() {
		t.Run(bug.Topology+"/"+bug.Name, func(t *testing.T) {
			t.Parallel()
			if h := explore(t, bug.Topology, bug.Name, 60); h.Total(overview.Broken) == 0 {
				t.Errorf("%v; want a broken promise", h)
			}
		})
	}
}

func TestRightSystemsAreNotAccused(t *testing.T) {
	for _, topology := range (sim.Target{}).Topologies() {
		t.Run(topology.Name, func(t *testing.T) {
			t.Parallel()
			if h := explore(t, topology.Name, "none", 20); h.Total(overview.Broken) > 0 || h.Total(overview.NoneFound, overview.Allowed) < 12 {
				t.Errorf("%v; want no broken promise, and mostly verdicts", h)
			}
		})
	}
}
