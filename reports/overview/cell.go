package overview

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/reports"
)

// Cell contains a run and its repetitions. The plans of these runs differ only
// in the seed.
type Cell struct {
	Runs []Run
	// Outcome is the worst outcome of the runs.
	Outcome Outcome
	// Figures combines the figures of the runs. Counts are sums, and times are
	// medians.
	Figures
	// Changes are the differences from an earlier overview.
	Changes []Change
	key     string
}

// Group puts the runs of the same plan into one cell. The cells are in the
// order of their first runs.
func Group(runs []Run) []*Cell {
	var cells []*Cell
	byKey := map[string]*Cell{}
	for _, r := range runs {
		// One release saved the format of the plan among the settings.
		r.Settings = slices.DeleteFunc(slices.Clone(r.Settings), func(s string) bool { return strings.HasPrefix(s, "format=") })
		key := identity(r)
		c := byKey[key]
		if c == nil {
			c = &Cell{key: key}
			byKey[key], cells = c, append(cells, c)
		}
		c.Runs = append(c.Runs, r)
	}
	for _, c := range cells {
		c.Outcome = c.worst().Outcome
		c.Figures = combineFigures(c.Runs)
	}
	return cells
}

// split returns a cell for each run.
func (c *Cell) split() []*Cell {
	var all []*Cell
	for _, r := range c.Runs {
		all = append(all, &Cell{Runs: []Run{r}, Outcome: r.Outcome})
	}
	return all
}

// identity returns a text that is equal for all runs of the same plan.
func identity(r Run) string {
	if r.Target == "" {
		return "run " + r.Name
	}
	return strings.Join(slices.Concat([]string{r.Title, r.Expect, r.Target, r.Workload}, levels(r), r.Settings, r.Faults), "\n")
}

func levels(r Run) []string {
	var all []string
	for _, k := range slices.Sorted(maps.Keys(r.Level)) {
		all = append(all, k+"="+r.Level[k])
	}
	return all
}

// Name returns the first words that the names of all runs in the cell have in
// common.
func (c *Cell) Name() string {
	words := strings.Fields(c.Runs[0].Name)
	for _, r := range c.Runs[1:] {
		other := strings.Fields(r.Name)
		n := 0
		for n < min(len(words), len(other)) && words[n] == other[n] {
			n++
		}
		words = words[:n]
	}
	return cmp.Or(strings.Join(words, " "), c.Runs[0].Name)
}

// worst returns the run that the cell shows first.
func (c *Cell) worst() Run {
	surprise := map[bool]int{true: 0, false: 1}
	return slices.MinFunc(c.Runs, func(a, b Run) int {
		return cmp.Or(cmp.Compare(slices.Index(Outcomes(), a.Outcome), slices.Index(Outcomes(), b.Outcome)),
			surprise[a.Surprising()]-surprise[b.Surprising()])
	})
}

// word returns the outcome, or the reason why it is unknown.
func (c *Cell) word() string {
	if c.Outcome == NoneFound && c.worst().Finding {
		return "allowed anomaly"
	}
	return cmp.Or(string(c.worst().Shortfall), string(c.Outcome))
}

// Expected says whether the runs ended as expected, or how many of them did.
// The text is empty if the plan expects nothing.
func (c *Cell) Expected() string {
	n := 0
	for _, r := range c.Runs {
		if r.Expected == reports.AsExpected {
			n++
		}
	}
	if n == 0 || n == len(c.Runs) {
		return c.Runs[0].Expected
	}
	return fmt.Sprintf("%s in %d of %d runs", reports.AsExpected, n, len(c.Runs))
}

// Unsure returns true if at least one run has no verdict.
func (c *Cell) Unsure() bool { return c.Violations().All < len(c.Runs) }

// hasPartition is true if clients called a side of a partition.
func (c *Cell) hasPartition() bool {
	return slices.ContainsFunc(c.Sides, func(s Side) bool { return slices.Contains([]string{"majority", "minority", "bridge"}, s.Name) })
}

// Surprising returns true if at least one run is surprising.
func (c *Cell) Surprising() bool { return slices.ContainsFunc(c.Runs, Run.Surprising) }

// Violations returns the number of runs with a violation, and the number of
// runs with a verdict.
func (c *Cell) Violations() Share {
	var s Share
	for _, r := range c.Runs {
		switch r.Verdict {
		case checker.Invalid.String():
			s.N++
			s.All++
		case checker.Valid.String():
			s.All++
		}
	}
	return s
}

// Repeated describes in how many runs a violation was found, with the 95 %
// confidence interval of this share. If there is only one run, Repeated returns
// an empty text.
func (c *Cell) Repeated() string {
	if len(c.Runs) < 2 {
		return ""
	}
	s := c.Violations()
	if s.All == 0 {
		return fmt.Sprintf("%d runs without a verdict", len(c.Runs))
	}
	low, high := s.Interval()
	text := fmt.Sprintf("Violations in %d of %d runs (95 %%: %.0f–%.0f %%)", s.N, s.All, 100*low, 100*high)
	if rest := len(c.Runs) - s.All; rest > 0 {
		text += fmt.Sprintf(", %d without a verdict", rest)
	}
	return text
}

// Stands returns the strongest models that no run refuted. The
// result `decided` is false if these models are unknown for at least one run.
func (c *Cell) Stands() (models []string, decided bool) {
	var each [][]string
	for _, r := range c.Runs {
		if !r.Decided {
			return nil, false
		}
		each = append(each, r.Stands)
	}
	return commonModels(each), true
}

// combineFigures combines the figures of several runs.
func combineFigures(runs []Run) Figures {
	var f Figures
	for _, r := range runs {
		for _, s := range r.Sides {
			i := slices.IndexFunc(f.Sides, func(o Side) bool { return o.Name == s.Name })
			if i < 0 {
				f.Sides = append(f.Sides, s)
				continue
			}
			o := &f.Sides[i]
			o.Usual = (o.Usual*float64(o.All) + s.Usual*float64(s.All)) / float64(max(1, o.All+s.All))
			o.N, o.All, o.Lasted, o.Silent = o.N+s.N, o.All+s.All, o.Lasted+s.Lasted, o.Silent+s.Silent
		}
		f.Stale, f.Lost = add(f.Stale, r.Stale), add(f.Lost, r.Lost)
		f.Age = max(f.Age, r.Age)
		f.BusyMachine = f.BusyMachine || r.BusyMachine
	}
	latency := func(of func(Run) *Latency) *Latency {
		p50 := median(runs, func(r Run) (time.Duration, bool) { l := of(r); return value(l).P50, l != nil })
		p99 := median(runs, func(r Run) (time.Duration, bool) { l := of(r); return value(l).P99, l != nil })
		if p50 == 0 && p99 == 0 {
			return nil
		}
		return &Latency{p50, p99}
	}
	f.WithoutFaults.Read = latency(func(r Run) *Latency { return r.WithoutFaults.Read })
	f.WithoutFaults.Write = latency(func(r Run) *Latency { return r.WithoutFaults.Write })
	f.DuringFaults.Read = latency(func(r Run) *Latency { return r.DuringFaults.Read })
	f.DuringFaults.Write = latency(func(r Run) *Latency { return r.DuringFaults.Write })
	f.Gap = median(runs, func(r Run) (time.Duration, bool) { return r.Gap, r.Gap > 0 })
	f.GapAtLeast = slices.ContainsFunc(runs, func(r Run) bool { return r.GapAtLeast && r.Gap <= f.Gap })
	f.Ready = median(runs, func(r Run) (time.Duration, bool) { return r.Ready, r.Outcome != NoRun })
	f.Memory = median(runs, func(r Run) (int64, bool) { return r.Memory, r.Memory > 0 })
	f.Rate = median(runs, func(r Run) (float64, bool) { return r.Rate, r.Outcome != NoRun })
	return f
}

func value(l *Latency) Latency {
	if l == nil {
		return Latency{}
	}
	return *l
}

func add(a, b *Share) *Share {
	if a == nil || b == nil {
		return cmp.Or(a, b)
	}
	return &Share{N: a.N + b.N, All: a.All + b.All}
}

// median returns the median over the runs that have the figure. If the number
// of these runs is even, median returns the lower middle value.
func median[T cmp.Ordered](runs []Run, of func(Run) (T, bool)) (none T) {
	var all []T
	for _, r := range runs {
		if x, known := of(r); known {
			all = append(all, x)
		}
	}
	if len(all) == 0 {
		return none
	}
	slices.Sort(all)
	return all[(len(all)-1)/2]
}
