package main

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/harness/catalog"
	"github.com/capstan-dev/capstan/harness/catalog/parts"
	"github.com/capstan-dev/capstan/internal/testneeds"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/reports"
	"github.com/capstan-dev/capstan/targets"
)

// TestPromisesOnRealClusters makes short runs of all topologies with all
// workloads, at the default levels and with each other value of a level, without
// faults and with partitions. No system may break a promise. If one does, then
// either the claim says more than the documentation, or the system has a defect.
// CAPSTAN_PROMISES sets the number of runs for each topology. The runs are chosen
// at random. Each run takes about 15 s, so 100 need -timeout 12h.
func TestPromisesOnRealClusters(t *testing.T) {
	testneeds.Asked(t, testneeds.Docker)
	if os.Getenv("CAPSTAN_PROMISES") == "" {
		t.Skip("this takes hours; CAPSTAN_PROMISES=100 makes 100 runs for each topology")
	}
	most := testneeds.Count(t, "CAPSTAN_PROMISES", 100)
	eachTopology(catalog.Targets(), func(target targets.Target, top targets.Topology) {
		if target.Name() == "sim" || top.External {
			return
		}
		t.Run(topologyName(target, top), func(t *testing.T) {
			t.Parallel()
			reuse := new(harness.Reuse)
			defer func() {
				if err := reuse.Close(t.Context()); err != nil {
					t.Error(err)
				}
			}()
			runs, err := os.MkdirTemp("", "promises-")
			if err != nil {
				t.Fatal(err)
			}
			made := map[string]int{}
			for i, p := range promisePlans(topologyName(target, top), top, most) {
				s, err := catalog.All().Resolve(p)
				if err != nil { // the topology does not support the workload at these levels
					made["impossible"]++
					continue
				}
				dir := filepath.Join(runs, fmt.Sprint(i))
				run, err := s.Run(t.Context(), harness.Options{Dir: dir, VerdictOnly: true, Reuse: reuse})
				if run.History == nil {
					t.Logf("%s: %v", describePlan(p), err)
					made["not made"]++
					if len(made) == 1 { // for example, there is no image
						t.Skip("the system does not start")
					}
					continue
				}
				outcome := string(run.Results.Verdict.String())
				if promise := reports.JudgePromise(run); promise != "" {
					outcome = "promise " + promise
				}
				made[outcome]++
				t.Logf("%s: %s; promised: %q", describePlan(p), outcome, run.Info.Claim)
				if reports.JudgePromise(run) == reports.PromiseBroken {
					t.Errorf("%s\n%s %s\nThe run is in %s.", run.Results.Reason, run.Info.ClaimCondition, run.Info.ClaimSource, dir)
				} else if err := os.RemoveAll(dir); err != nil {
					t.Error(err)
				}
			}
			t.Logf("runs: %v", made)
		})
	})
}

// promisePlans returns plans for a topology. Plans with the same levels follow
// each other, so that they can use the same cluster.
func promisePlans(name string, top targets.Topology, most int) []plan.Plan {
	settings := []map[string]string{{}}
	for _, l := range top.Levels {
		for _, v := range l.Values[min(1, len(l.Values)):] {
			settings = append(settings, map[string]string{l.Name: v})
		}
	}
	faults := []string{"none", "partition"}
	if top.Max == 1 {
		faults[1] = "clients"
	}
	var all []plan.Plan
	for _, levels := range settings {
		for _, w := range parts.Workloads(plan.Default(), "") {
			if _, err := w.NewClient(top.ConnAt(levels)); err != nil {
				continue
			}
			for _, fault := range faults {
				p := plan.Default()
				p.Target, p.Workload, p.Level, p.TimeLimit, p.Faults = name, w.Name(), maps.Clone(levels), 4*time.Second, []plan.Fault{}
				p.Rate, p.Quiesce = 100, 500*time.Millisecond
				if fault != "none" {
					p.Faults = append(p.Faults, plan.Fault{Name: fault, Once: true, At: time.Second, For: 2 * time.Second})
				}
				all = append(all, p)
			}
		}
	}
	chosen := rand.Perm(len(all))[:min(most, len(all))]
	slices.Sort(chosen)
	plans := make([]plan.Plan, len(chosen))
	for i, n := range chosen {
		plans[i] = all[n]
	}
	return plans
}

func describePlan(p plan.Plan) string {
	words := []string{p.Target, p.Workload}
	for _, k := range slices.Sorted(maps.Keys(p.Level)) {
		words = append(words, k+"="+p.Level[k])
	}
	for _, f := range p.Faults {
		words = append(words, f.Name)
	}
	return strings.Join(words, " ")
}
