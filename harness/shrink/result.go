package shrink

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/internal/stats"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/reports"
	"github.com/capstan-dev/capstan/targets"
)

// Result contains the smallest plan that was found, and the conclusions from
// it.
type Result struct {
	Anomaly Anomaly `json:"anomaly"`
	// The text Matters says which faults the anomaly needs. The text Rest says
	// which faults the anomaly does not need.
	Matters string `json:"matters"`
	Rest    string `json:"rest,omitempty"`
	Before  Size   `json:"before"`
	After   Size   `json:"after"`
	// Replays counts the repeated runs of the smallest plan, and how many of
	// them showed the anomaly. If Exact is true, the same seed always shows the
	// anomaly, and the replays had other seeds.
	Replays stats.Share `json:"replays"`
	Exact   bool        `json:"exact"`
	// Runs is the number of runs that the search made.
	Runs int           `json:"runs"`
	Took time.Duration `json:"took_ns"`
	// Run is the smallest run that shows the anomaly.
	Run reports.Run `json:"-"`

	faults []plan.Fault
	// parts says what is left of the levels with parts, and of the settings.
	parts []string
	// allNeeded is false if the search ended before it had tried to leave out
	// each fault.
	allNeeded bool
}

// Size contains the numbers that the search tries to reduce.
type Size struct {
	Faults  int           `json:"faults"`
	Time    time.Duration `json:"time_ns"`
	Nodes   int           `json:"nodes"`
	Clients int           `json:"clients"`
	Rate    float64       `json:"rate"`
}

func sizeOf(c candidate) Size {
	return Size{len(c.faults), c.TimeLimit, len(c.nodes), c.Concurrency, c.Rate}
}

// explainFaults says which faults the anomaly needs, and which it does not
// need.
func (r Result) explainFaults(before, after candidate) (matters, rest string) {
	matters = "No fault matters: the violation comes without any."
	if needed := describeFaults(after.Faults); !r.allNeeded {
		matters = fmt.Sprintf("It is not known what matters: the search ended early, with %s left.", humanize.Count(len(after.Faults), "fault"))
	} else if needed != "" {
		matters = "What matters: " + needed + "."
	}
	counts := map[string]int{}
	for _, w := range before.faults {
		counts[w.Kind()]++
	}
	for _, w := range after.faults {
		counts[w.Kind()]--
	}
	var kinds []string
	for kind, n := range counts {
		if n > 0 {
			kinds = append(kinds, fmt.Sprintf("%d × %s", n, kind))
		}
	}
	slices.SortFunc(kinds, func(a, b string) int { return cmp.Compare(b, a) })
	if gone := len(before.faults) - len(after.faults); gone > 0 {
		rest = fmt.Sprintf("%s not matter: %s.", map[bool]string{true: "One other fault does", false: fmt.Sprintf("%d other faults do", gone)}[gone == 1], strings.Join(kinds, ", "))
	}
	return matters, rest
}

func describeFaults(faults []plan.Fault) string {
	var all []string
	for _, f := range faults {
		all = append(all, describeFault(f))
	}
	return strings.Join(all, ", and ")
}

// describeFault says what a fault does, like "a partition that isolates n1 for
// 1.1 s".
func describeFault(f plan.Fault) string {
	kind, args, _ := strings.Cut(strings.TrimSuffix(f.Name, ")"), "(")
	if plain, nodes, found := strings.Cut(kind, ":"); found {
		kind, args = plain, nodes
	}
	shape, more, _ := strings.Cut(args, ", ")
	groups := strings.Split(shape, " | ")
	single := slices.IndexFunc(groups, func(g string) bool { return !strings.Contains(g, " ") })
	text, nodes := "the fault "+f.Name, shape
	if nodes == "primary" {
		nodes = "the primary"
	}
	switch {
	case strings.Contains(f.Name, " + "):
	case kind == "partition" && args == "primary", kind == "isolate" && more == "":
		text = "a partition that isolates " + nodes
	case kind == "partition" && len(groups) == 2 && single >= 0:
		text = "a partition that isolates " + groups[single]
	case kind == "partition" && len(groups) > 1:
		text = "a partition that separates " + strings.Join(groups, " from ")
	case kind == "partition" && args != "":
		text = "a partition that cuts the links " + shape
	case args != "" && more == "":
		text = fmt.Sprintf("a %s of %s", kind, nodes)
	}
	return fmt.Sprintf("%s for %s", text, reports.Duration(f.For))
}

// Title describes in one sentence what causes the anomaly in the smallest plan.
func (r Result) Title() string {
	if needed := describeFaults(r.faults); !r.allNeeded {
		return fmt.Sprintf("The violation %s comes with %s. It is not known what matters.", r.Anomaly.Kind, humanize.Count(len(r.faults), "fault"))
	} else if needed != "" {
		return fmt.Sprintf("The violation %s needs only %s.", r.Anomaly.Kind, needed)
	}
	return fmt.Sprintf("The violation %s needs no fault.", r.Anomaly.Kind)
}

// Rate says how often the smallest plan shows the anomaly.
func (r Result) Rate() string {
	low, high := r.Replays.Interval()
	text := fmt.Sprintf("%d of %s showed it (95 %%: %.0f–%.0f %%).", r.Replays.N, humanize.Count(r.Replays.All, "more run"), 100*low, 100*high)
	switch {
	case r.Replays.All == 0:
		text = "There was no time to measure how often it comes."
	case r.Exact:
		text = "With other seeds, " + text
	}
	if r.Exact {
		text = "This plan shows it each time. " + text
	}
	return text
}

// Smaller says in which ways the plan has become smaller.
func (r Result) Smaller() string {
	a, b := r.After, r.Before
	var parts []string
	add := func(smaller bool, format string, args ...any) {
		if smaller {
			parts = append(parts, fmt.Sprintf(format, args...))
		}
	}
	add(a.Faults != b.Faults, "%d of %s", a.Faults, humanize.Count(b.Faults, "fault"))
	add(a.Time != b.Time, "%s instead of %s", reports.Duration(a.Time), reports.Duration(b.Time))
	add(a.Nodes != b.Nodes, "%d of %s", a.Nodes, humanize.Count(b.Nodes, "node"))
	add(a.Clients != b.Clients, "%d of %s", a.Clients, humanize.Count(b.Clients, "client"))
	add(a.Rate != b.Rate, "%g of %g operations a second", a.Rate, b.Rate)
	parts = append(parts, r.parts...)
	switch {
	case parts != nil:
		return strings.Join(parts, ", ")
	case !r.allNeeded:
		return "Nothing is left out so far"
	}
	return "Nothing could be left out"
}

// describeParts says what the best plan has kept of the parts of levels and of the settings, if it has left out some.
func (s *search) describeParts(before candidate) (all []string) {
	for _, level := range s.sets {
		was, now := targets.SplitParts(before.Level[level]), targets.SplitParts(s.best.Level[level])
		if len(now) < len(was) {
			all = append(all, strings.TrimSuffix(fmt.Sprintf("%d of %d %s (%s)", len(now), len(was), level, strings.Join(now, "+")), " ()"))
		}
	}
	if len(s.best.Set) < len(before.Set) {
		all = append(all, fmt.Sprintf("%d of %s", len(s.best.Set), humanize.Count(len(before.Set), "setting")))
	}
	return all
}
