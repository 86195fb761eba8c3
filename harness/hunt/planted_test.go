package hunt_test

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/harness/catalog"
	"github.com/capstan-dev/capstan/harness/hunt"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/reports/overview"
	"github.com/capstan-dev/capstan/targets/sim"
)

// needsBug returns true if the plan of a finding is valid without the planted bug, with several seeds.
func needsBug(t *testing.T, dir string) bool {
	t.Helper()
	p, err := plan.Dir(dir).ReadPlan()
	if err != nil {
		t.Fatal(err)
	}
	p.Level["bug"] = "none"
	for range 3 {
		s, err := catalog.All().Resolve(p)
		if err != nil {
			t.Fatal(err)
		}
		run, err := s.Run(t.Context(), harness.Options{Dir: filepath.Join(t.TempDir(), "control"), VerdictOnly: true})
		if err != nil || run.Results.Verdict != checker.Valid {
			return false
		}
		p.Seed++
	}
	return true
}

// explore draws all but the planted bug. It ends at a broken promise, or at another violation that needs the bug.
func explore(t *testing.T, topology, bug string, runs int) (h *hunt.Hunt, found bool) {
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
			last := h.Groups[len(h.Groups)-1]
			if h.Total(overview.Broken) > 0 || bug != "none" && needsBug(t, last.Run.Dir) {
				found = true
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
	return h, found
}

// TestPlantedBugsAreFound counts runs, because machines differ. On an idle one, 80 runs take less than a minute.
func TestPlantedBugsAreFound(t *testing.T) {
	for _, bug := range sim.PlantedBugs() {
		t.Run(bug.Topology+"/"+bug.Name, func(t *testing.T) {
			t.Parallel()
			if h, found := explore(t, bug.Topology, bug.Name, 80); !found {
				t.Errorf("%v; want a finding that needs the bug", h)
			}
		})
	}
}

func TestRightSystemsAreNotAccused(t *testing.T) {
	for _, topology := range (sim.Target{}).Topologies() {
		t.Run(topology.Name, func(t *testing.T) {
			t.Parallel()
			if h, accused := explore(t, topology.Name, "none", 15); accused || h.Total(overview.NoneFound, overview.Allowed) < 10 {
				t.Errorf("%v; want no broken promise, and mostly verdicts", h)
			}
		})
	}
}
