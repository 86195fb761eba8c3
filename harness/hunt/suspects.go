package hunt

import (
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/harness/hunt/internal/swarm"
	"github.com/capstan-dev/capstan/harness/shrink"
)

// Different isolation bugs often cause the same anomaly. To tell them apart, each
// finding has suspects: the forms of statements that appear in all its witnesses.

func suspectsOf(checks []checker.Result, a shrink.Anomaly) (suspects []string) {
	isFirst := true
	for _, c := range checks {
		for _, witness := range c.Anomalies {
			if c.Name != a.Check || witness.Kind != a.Kind {
				continue
			}
			forms := slices.Compact(slices.Sorted(swarm.FormsIn(strings.Join(witness.SQL, "\n"))))
			if isFirst {
				suspects, isFirst = forms, false
			}
			suspects = intersection(suspects, forms)
		}
	}
	return suspects
}

// mayExplain returns true if a later violation may have the same cause as this finding.
func (g group) mayExplain(later group) bool {
	hasItsFaults := len(g.Faults) > 0 && containsAll(later.Faults, g.Faults)
	return len(g.Suspects) == 0 || hasItsFaults || len(intersection(g.Suspects, later.Suspects)) > 0
}

// addRepeat counts a later violation, which may clear some suspects.
func (g *group) addRepeat(later group) {
	g.Run.Times++
	if both := intersection(g.Suspects, later.Suspects); len(both) > 0 {
		g.Suspects = both
	}
}

func intersection(a, b []string) []string {
	return slices.DeleteFunc(slices.Clone(a), func(s string) bool { return !slices.Contains(b, s) })
}
