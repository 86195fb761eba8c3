package reports

import (
	_ "embed"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/plan"
)

// These are the results of Expected. If the verdict is unknown, the run did not
// end as expected.
const (
	AsExpected    = "as expected"
	NotAsExpected = "not as expected"
)

// Expected returns AsExpected or NotAsExpected. If the plan expects nothing,
// Expected returns an empty text.
func Expected(r Run) string {
	want := map[string]checker.Verdict{plan.Violation: checker.Invalid, plan.NoViolation: checker.Valid}
	v, ok := want[r.Plan.Expect]
	switch {
	case !ok:
		return ""
	case v == r.Results.Verdict:
		return AsExpected
	}
	return NotAsExpected
}

// Found returns the number of anomalies of each kind, sorted by
// name, like "lost (3)".
func Found(r Run) string { return found(r.Results) }

func found(res Results) string {
	counts := map[string]int{}
	for _, c := range res.Checks {
		if c.Verdict != checker.Invalid {
			continue
		}
		for kind, n := range c.Totals() {
			counts[kind] += n
		}
	}
	var parts []string
	for kind, n := range counts {
		parts = append(parts, fmt.Sprintf("%s (%d)", kind, n))
	}
	slices.Sort(parts)
	return strings.Join(parts, ", ")
}

// Clean makes control characters, direction marks and invalid UTF-8 in a text
// visible.
func Clean(s string) string { return showControls(s) }

// Duration formats a time as the report does, like "3.67 ms".
func Duration(d time.Duration) string { return humanize.Duration(d) }

//go:embed page/base.css
var baseStyle string

// Style returns the colours and basic rules that all pages share.
func Style() string { return baseStyle }
