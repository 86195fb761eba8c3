package shrink

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/lostwrites"
	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/harness/catalog"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/reports"
	"github.com/capstan-dev/capstan/targets"
)

// unstartable is a target whose clusters never start.
type unstartable struct{ targets.Target }

func (unstartable) Start(context.Context, targets.Spec) (targets.System, error) {
	return nil, errors.New("no machine")
}

// unrepeatable returns a very short run with an anomaly that its plan never shows.
func unrepeatable() reports.Run {
	p := plan.Default()
	p.Target, p.Workload, p.TimeLimit, p.Faults, p.Concurrency = "sim/async", "register", 200*time.Millisecond, nil, 1
	return reports.Run{Plan: p, History: &history.History{}, Info: plan.Info{Virtual: true}, Results: reports.Results{
		Checks: []checker.Result{{Name: "set", Verdict: checker.Invalid, Anomalies: []checker.Anomaly{{Kind: "lost"}}}},
	}}
}

// TestSearchWithoutResult checks that such a search says why, and leaves no files.
func TestSearchWithoutResult(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for want, change := range map[string]func(*harness.Catalog, *plan.Plan, *Options){
		"did not show lost again, in 10 runs":     func(*harness.Catalog, *plan.Plan, *Options) {},
		"the time ran out before the same faults": func(_ *harness.Catalog, _ *plan.Plan, o *Options) { o.Budget = 0 },
		"interrupted before the same faults":      func(_ *harness.Catalog, _ *plan.Plan, o *Options) { o.Each.Stop = ended },
		`"nonsense"`:                              func(_ *harness.Catalog, p *plan.Plan, _ *Options) { p.Workload = "nonsense" },
		"3 runs in a row were not possible": func(c *harness.Catalog, _ *plan.Plan, _ *Options) {
			for i := range c.Targets {
				c.Targets[i] = unstartable{c.Targets[i]}
			}
		},
	} {
		all, first := catalog.All(), unrepeatable()
		o := Options{Dir: t.TempDir(), Budget: time.Hour, Each: harness.Options{Stop: t.Context()}, Say: func(string) {}}
		change(&all, &first.Plan, &o)
		if _, err := Run(t.Context(), all, first, o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
		if _, err := os.Stat(o.Dir); !os.IsNotExist(err) {
			t.Errorf("%s: the folder is left: %v", want, err)
		}
	}
}

// TestOneRunDecidesOnlyInTheSimulator checks that a plan for a real cluster is repeated.
func TestOneRunDecidesOnlyInTheSimulator(t *testing.T) {
	for virtual, want := range map[bool]string{true: "does not show it", false: "does not show it (0 of 2 runs)"} {
		first, said := unrepeatable(), ""
		first.Info.Virtual, first.Plan.Concurrency, first.Plan.Rate = virtual, 6, 2000 // enough for a verdict
		o := Options{Dir: t.TempDir(), Budget: time.Hour, Each: harness.Options{Stop: t.Context()}, Say: func(s string) { said = s }}
		p, _, err := newSearch(t.Context(), catalog.All(), first, o, 1)
		if err != nil {
			t.Fatal(err)
		}
		_, found := p.testPlan(first.Plan)
		if err := p.close(); err != nil || found != isGood || !strings.HasSuffix(said, want) {
			t.Errorf("%v, %v, %q; want %q", err, found, said, want)
		}
	}
}

// TestSamePromise checks that a smaller run must break the same promise, and which proof counts.
func TestSamePromise(t *testing.T) {
	r := unrepeatable()
	r.History.Events = []history.Event{{Time: 1}, {Time: 2}, {Time: 3}, {Time: 4}}
	r.Results.Checks[0].Anomalies = []checker.Anomaly{{Kind: "lost", Events: []int{0, 3}}, {Kind: "stale", Events: []int{0}}, {Kind: "lost", Events: []int{2, 1}}}
	r.Info.Claim, r.Results.Durability = plan.Durable, &lostwrites.Report{}
	r.Results.Durability.All.Lost = 1
	a, _ := AnomalyOf(r)
	if want := "lost, found by the check set; it breaks the promise to be durable"; a.String() != want {
		t.Errorf("got %q, want %q", a, want)
	}
	if w, shown := a.shownBy(r); !shown || w != (witness{2, 3}) {
		t.Errorf("shown: %v, by %v", shown, w)
	}
	r.Results.Durability.All.Lost = 0
	if _, shown := a.shownBy(r); shown {
		t.Error("a run that keeps the promise shows the anomaly")
	}
	r.Info.ClaimWithdrawn = "withdrawn"
	if got := (&planRunner{want: a}).whyInconclusive(r); got != "withdrawn" {
		t.Errorf("a run without the promise counts: %q", got)
	}
}
