package shrink_test

import (
	"context"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/harness/catalog"
	"github.com/capstan-dev/capstan/harness/shrink"
	"github.com/capstan-dev/capstan/internal/testneeds"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/reports"
	"github.com/capstan-dev/capstan/targets/sim"
)

const everyday = 3

// TestPlantedBugs shrinks runs with many mixed faults until only the one or two faults are left
// that show a planted bug. Then it repeats each smallest run. CAPSTAN_SHRINKS sets the number of
// bugs. 24 bugs take half an hour.
func TestPlantedBugs(t *testing.T) {
	testneeds.Asked(t, testneeds.Long)
	bugs := sim.PlantedBugs()
	n := testneeds.Count(t, "CAPSTAN_SHRINKS", everyday)
	for i := range min(n, len(bugs)) {
		b := bugs[(i*7+2)%len(bugs)]
		t.Run(b.Topology+"/"+b.Name, func(t *testing.T) {
			first := findBug(t, b)
			began := time.Now()
			r, err := shrink.Run(t.Context(), catalog.All(), first, shrink.Options{
				Dir: filepath.Join(t.TempDir(), "smallest"), Budget: 10 * time.Minute, Say: func(s string) { t.Log(s) }, Each: harness.Options{Stop: context.Background()},
			})
			if err != nil {
				t.Fatal(err)
			}
			fmt.Printf("%s/%s: %s; %d runs, %.1f s\n  %s %s\n  %s\n", b.Topology, b.Name, r.Smaller(), r.Runs, time.Since(began).Seconds(), r.Matters, r.Rest, r.Rate())
			if !slices.ContainsFunc(r.Run.Results.Checks, r.Anomaly.FoundBy) {
				t.Errorf("the smallest run does not show %s", r.Anomaly)
			}
			same := 0
			replays := map[bool]int{true: 3, false: 100}[n == everyday]
			for i := range replays {
				run := runPlan(t, r.Run.Plan, fmt.Sprint("replay-", i))
				if reflect.DeepEqual(run.History.Events, r.Run.History.Events) {
					same++
				}
			}
			fmt.Printf("  %d of %d replays are the same run\n", same, replays)
			if same < replays {
				t.Errorf("%d of %d replays are the same run", same, replays)
			}
			if r.Before.Faults < 14 || r.After.Faults > 2 {
				t.Errorf("%d of %d faults are left", r.After.Faults, r.Before.Faults)
			}
		})
	}
}

// findBug runs a plan with many mixed faults until it shows the bug.
func findBug(t *testing.T, b sim.Bug) reports.Run {
	t.Helper()
	p := plan.Default()
	p.Target, p.Workload, p.Level = "sim/"+b.Topology, b.Workload, map[string]string{"bug": b.Name}
	p.Faults = nil
	harmless := "clock"
	if b.Topology == "quorum" { // it promises nothing if clocks are wrong
		harmless = "loss"
	}
	for _, name := range []string{b.Fault, "partition", "kill:one", "pause", harmless, "delay"} {
		if name != "none" {
			i := time.Duration(len(p.Faults))
			// With equal intervals, the faults would take turns.
			p.Faults = append(p.Faults, plan.Fault{Name: name, Every: 16*time.Second + i*time.Millisecond, For: 4 * time.Second, From: i * 2 * time.Second})
		}
	}
	for range 20 {
		run := runPlan(t, p, fmt.Sprint(p.Seed))
		if _, found := shrink.AnomalyOf(run); found {
			return run
		}
		p.Seed++
	}
	t.Fatal("random faults do not show this bug with 20 seeds, so there is nothing to shrink")
	return reports.Run{}
}

func runPlan(t *testing.T, p plan.Plan, name string) reports.Run {
	t.Helper()
	s, err := catalog.All().Resolve(p)
	if err != nil {
		t.Fatal(err)
	}
	run, err := s.Run(t.Context(), harness.Options{Dir: filepath.Join(t.TempDir(), name), VerdictOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	return run
}
