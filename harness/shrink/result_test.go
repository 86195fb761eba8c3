package shrink

import (
	"strings"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/stats"
	"github.com/capstan-dev/capstan/plan"
)

func TestDescribeFault(t *testing.T) {
	for name, want := range map[string]string{
		"isolate(n1)":                "a partition that isolates n1 for 1.50 s",
		"partition:primary":          "a partition that isolates the primary for 1.50 s",
		"partition(n1 n2 | n3)":      "a partition that isolates n3 for 1.50 s",
		"partition(n1 n2 | n3 n4)":   "a partition that separates n1 n2 from n3 n4 for 1.50 s",
		"partition(n1 | n2 n3 | n4)": "a partition that separates n1 from n2 n3 from n4 for 1.50 s",
		"partition(n1→n2)":           "a partition that cuts the links n1→n2 for 1.50 s",
		"partition":                  "the fault partition for 1.50 s",
		"kill:n2":                    "a kill of n2 for 1.50 s",
		"kill:primary":               "a kill of the primary for 1.50 s",
		"clock(n1, offset=2s)":       "the fault clock(n1, offset=2s) for 1.50 s",
		"kill:n1 + 10ms pause:n2":    "the fault kill:n1 + 10ms pause:n2 for 1.50 s",
		"isolate(n1, way=in)":        "the fault isolate(n1, way=in) for 1.50 s",
	} {
		if got := describeFault(plan.Fault{Name: name, For: 1500 * time.Millisecond}); got != want {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
	}
}

// TestSentences checks everything that a result says, for results with no, one and more faults.
func TestSentences(t *testing.T) {
	windows := func(faults ...string) (all []history.Window) {
		for _, f := range faults {
			all = append(all, history.Window{FaultDetail: history.FaultDetail{Fault: f}})
		}
		return all
	}
	before := candidate{Plan: plan.Plan{TimeLimit: time.Minute, Concurrency: 10, Rate: 100}, nodes: []string{"n1", "n2", "n3"}, faults: windows("kill:n1", "pause:n1", "kill:n2")}
	for _, c := range []struct {
		after   candidate
		needed  bool
		exact   bool
		replays stats.Share
		want    string
	}{
		{before, false, false, stats.Share{}, `
			The violation lost comes with 3 faults. It is not known what matters.
			It is not known what matters: the search ended early, with 3 faults left.

			There was no time to measure how often it comes.
			Nothing is left out so far`},
		{before, true, true, stats.Share{}, `
			The violation lost needs only a kill of n1 for 3.00 s, and a pause of n1 for 3.00 s, and a kill of n2 for 3.00 s.
			What matters: a kill of n1 for 3.00 s, and a pause of n1 for 3.00 s, and a kill of n2 for 3.00 s.

			This plan shows it each time. There was no time to measure how often it comes.
			Nothing could be left out`},
		{candidate{Plan: plan.Plan{TimeLimit: 2 * time.Second, Concurrency: 1, Rate: 2.5}, nodes: []string{"n1"}, faults: windows("kill:n1")}, true, false, stats.Share{N: 1, All: 1}, `
			The violation lost needs only a kill of n1 for 3.00 s.
			What matters: a kill of n1 for 3.00 s.
			2 other faults do not matter: 1 × pause, 1 × kill.
			1 of 1 more run showed it (95 %: 21–100 %).
			1 of 3 faults, 2.00 s instead of 60.0 s, 1 of 3 nodes, 1 of 10 clients, 2.5 of 100 operations a second`},
		{candidate{Plan: before.Plan, nodes: before.nodes, faults: windows("kill:n1", "kill:n2")}, true, true, stats.Share{N: 7, All: 10}, `
			The violation lost needs only a kill of n1 for 3.00 s, and a kill of n2 for 3.00 s.
			What matters: a kill of n1 for 3.00 s, and a kill of n2 for 3.00 s.
			One other fault does not matter: 1 × pause.
			This plan shows it each time. With other seeds, 7 of 10 more runs showed it (95 %: 40–89 %).
			2 of 3 faults`},
		{candidate{Plan: before.Plan, nodes: before.nodes}, true, true, stats.Share{N: 7, All: 10}, `
			The violation lost needs no fault.
			No fault matters: the violation comes without any.
			3 other faults do not matter: 2 × kill, 1 × pause.
			This plan shows it each time. With other seeds, 7 of 10 more runs showed it (95 %: 40–89 %).
			0 of 3 faults`},
	} {
		for _, w := range c.after.faults {
			c.after.Faults = append(c.after.Faults, plan.Fault{Name: w.Fault, For: 3 * time.Second})
		}
		r := Result{Anomaly: Anomaly{Kind: "lost"}, Before: sizeOf(before), After: sizeOf(c.after), Exact: c.exact, Replays: c.replays, faults: c.after.Faults, allNeeded: c.needed}
		matters, rest := r.explainFaults(before, c.after)
		got := strings.Join([]string{r.Title(), matters, rest, r.Rate(), r.Smaller()}, "\n")
		if want := strings.TrimSpace(strings.ReplaceAll(c.want, "\t", "")); got != want {
			t.Errorf("got\n%s\nwant\n%s", got, want)
		}
	}
}
