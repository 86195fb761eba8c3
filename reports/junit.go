package reports

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/reports/internal/junit"
)

// JUnit writes one test case for each check. Usually, a violation is a failure.
// If the plan expects a violation, a run without a violation is a failure
// instead. An unknown verdict is an error, because a test without a result must
// not look green.
func JUnit(w io.Writer, r Run) error {
	s := junit.Suite{
		Name:      "capstan " + r.Plan.Target,
		Time:      fmt.Sprintf("%.3f", r.Info.Duration.Seconds()),
		Timestamp: r.Info.Started.UTC().Format(time.DateOnly + "T15:04:05"),
		Output:    SizeAndCost(r),
	}
	wanted := r.Plan.Expect == plan.Violation
	checks := slices.Concat(r.Results.Checks, r.Results.Required)
	if wanted && r.Results.Verdict == checker.Valid {
		checks = append(checks, checker.Result{Name: "expected", Verdict: checker.Invalid, Reason: "the plan expects a violation, and none was found"})
	}
	for _, c := range checks {
		jc := junit.Case{
			Name:      fmt.Sprintf("%s/%s seed=%d", r.Plan.Workload, c.Name, r.Plan.Seed),
			Classname: "capstan." + strings.ReplaceAll(r.Plan.Target, "/", "."),
			File:      r.Dir.Plan(), Time: "0.000", Output: "rerun: " + Rerun(r),
		}
		if r.Info.Recorded != nil {
			jc.Name, jc.File = c.Name, r.Dir.History()
		}
		m := &junit.Message{Message: showControls(firstLine(c.Reason)), Text: "\n" + anomalyText(c)}
		whole := m.Text + "\n" + s.Output + "\n" + jc.Output + "\n" // some CI servers show only the text of a failure
		switch c.Verdict {
		case checker.Invalid:
			if wanted && len(c.Anomalies) > 0 {
				jc.Output = "as expected: " + m.Message + m.Text + "\n" + jc.Output
				break
			}
			m.Type = "not as expected"
			if len(c.Anomalies) > 0 {
				m.Type, m.Message = c.Anomalies[0].Kind, headlineOf(r, c)+". "+asSentence(m.Message)
			}
			m.Text, jc.Failure = whole, m
		case checker.Unknown:
			if wanted && r.Results.Verdict == checker.Invalid { // the expected violation is proven, whatever the other checks say
				jc.Output = "unknown: " + m.Message + "\n" + jc.Output
				break
			}
			m.Type = cmp.Or(string(c.Shortfall), "unknown")
			if c.Shortfall == tooBusy {
				jc.Skipped = m
				break
			}
			m.Text, jc.Error = whole, m
		}
		s.Cases = append(s.Cases, jc)
	}
	return junit.Write(w, s)
}

// headlineOf returns the headline of a run that has only this check.
func headlineOf(r Run, c checker.Result) string {
	r.Results.Checks, r.Results.Verdict = []checker.Result{c}, c.Verdict
	return Headline(r)
}

func firstLine(s string) string {
	line, _, _ := strings.Cut(s, "\n")
	return line
}

// anomalyText returns the reason and the anomalies of a check as plain text.
func anomalyText(c checker.Result) string {
	var b strings.Builder
	fmt.Fprintln(&b, showControls(c.Reason))
	for _, a := range c.Anomalies {
		fmt.Fprintf(&b, "\n%s", showControls(a.Kind))
		if a.Key != "" {
			fmt.Fprintf(&b, " on key %s", showControls(a.Key))
		}
		fmt.Fprintf(&b, ":\n%s\n", showControls(a.Text))
		for _, line := range slices.Concat(a.Log, a.SQL) {
			fmt.Fprintln(&b, showControls(line))
		}
	}
	return b.String()
}
