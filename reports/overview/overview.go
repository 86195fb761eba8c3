package overview

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/internal/humanize"
)

// Overview is a set of finished runs, which can be compared with an earlier
// overview.
type Overview struct {
	// Dir is the folder that the overview is written to.
	Dir   string
	Cells []*Cell
	// Baseline is the name of the earlier overview. Baseline is empty if there
	// is no earlier overview. Removed lists the cells that only the earlier
	// overview has.
	Baseline string
	Removed  []*Cell
	// Strict makes every unexpected violation a failure in junit.xml, even if
	// the violation breaks no promise.
	Strict bool
	// Tables end the page.
	Tables []Table

	// inPlan contains the settings in which the cells of one target and one
	// plan differ.
	inPlan differences
}

// Table is a section of plain texts.
type Table struct {
	Title, Note string
	Columns     []string
	Rows        [][]string
}

// New returns an overview of runs for the folder dir. The directories of the
// runs become relative to dir.
func New(dir string, runs []Run) *Overview {
	runs = slices.Clone(runs)
	for i := range runs {
		if runs[i].Dir != "" {
			runs[i].Dir = relativePath(dir, runs[i].Dir)
		}
	}
	o := &Overview{Dir: dir, Cells: Group(runs)}
	o.findDifferences()
	return o
}

// CompareWith compares each cell with the same cell among earlier runs, and
// stores the differences.
func (o *Overview) CompareWith(name string, runs []Run) {
	o.Baseline = name
	before := map[string]*Cell{}
	for _, c := range Group(runs) {
		before[c.key] = c
		if !slices.ContainsFunc(o.Cells, func(now *Cell) bool { return now.key == c.key }) {
			o.Removed = append(o.Removed, c)
		}
	}
	o.findDifferences()
	for _, c := range o.Cells {
		if old := before[c.key]; old != nil {
			c.Changes = Compare(c, old)
			continue
		}
		c.Changes = []Change{{Kind: Added}}
	}
}

// Notable returns true for a cell that a person should look at. Such a cell has
// a broken promise, an unexpected result, a missed requirement, or no verdict.
func (c *Cell) Notable() bool {
	return c.Surprising() || slices.ContainsFunc(c.Runs, func(r Run) bool { return r.Finding }) || len(c.Missed()) > 0 || c.Unsure() || c.Outcome == Broken || c.Outcome == Violated
}

// Missed returns the requirements that one of the runs missed.
func (c *Cell) Missed() []string {
	for _, r := range c.Runs {
		if len(r.Missed) > 0 {
			return r.Missed
		}
	}
	return nil
}

// Notable returns the notable cells: first those with a surprising result, then
// the others, the worst first.
func (o *Overview) Notable() []*Cell {
	all := slices.DeleteFunc(slices.Clone(o.Cells), func(c *Cell) bool { return !c.Notable() })
	surprise := map[bool]int{true: 0, false: 1}
	slices.SortStableFunc(all, func(a, b *Cell) int {
		return cmp.Or(surprise[a.Surprising()]-surprise[b.Surprising()], slices.Index(Outcomes(), a.Outcome)-slices.Index(Outcomes(), b.Outcome))
	})
	return all
}

// Changed returns the cells that differ from the same cells of the baseline,
// the worst first. Cells whose difference may be accidental come last.
func (o *Overview) Changed() []*Cell {
	all := slices.DeleteFunc(slices.Clone(o.Cells), func(c *Cell) bool { return len(c.Changes) == 0 || c.Changes[0].Kind == Added })
	weight := func(c *Cell) int {
		least := 2 * len(changeKinds())
		for _, change := range c.Changes {
			at := slices.Index(changeKinds(), change.Kind)
			if change.Chance != "" {
				at += len(changeKinds())
			}
			least = min(least, at)
		}
		return least
	}
	slices.SortStableFunc(all, func(a, b *Cell) int { return weight(a) - weight(b) })
	return all
}

// Comparable returns the number of cells that the baseline has too.
func (o *Overview) Comparable() (n int) {
	for _, c := range o.Cells {
		if len(c.Changes) == 0 || c.Changes[0].Kind != Added {
			n++
		}
	}
	return n
}

// Coverage describes how many cells can be compared with the baseline.
func (o *Overview) Coverage() string {
	n := o.Comparable()
	if n == 0 {
		return "No case can be compared, because no earlier run has the same plan. Only the seeds may differ."
	}
	return fmt.Sprintf("%d of %s can be compared, %d are new.", n, humanize.Count(len(o.Cells), "case"), len(o.Cells)-n)
}

// Count returns the number of cells with an outcome.
func (o *Overview) Count(outcome Outcome) (n int) {
	for _, c := range o.Cells {
		if c.Outcome == outcome {
			n++
		}
	}
	return n
}

// Runs returns the number of runs that took place.
func (o *Overview) Runs() (n int) {
	for _, c := range o.Cells {
		for _, r := range c.Runs {
			if r.Outcome != NoRun {
				n += max(1, r.Times)
			}
		}
	}
	return n
}

// Headline describes the result in a few words. The text sounds positive only
// if all runs have a verdict.
func (o *Overview) Headline() string {
	if len(o.Cells) == 0 {
		return "? NO RUNS"
	}
	cells, unit := o.Cells, "CASES"
	if len(cells) == 1 {
		cells, unit = cells[0].split(), "RUNS"
	}
	var parts []string
	add := func(text string, applies func(*Cell) bool) {
		n, all := 0, 0
		for _, c := range cells {
			weight := 1
			if unit == "RUNS" {
				weight = max(1, c.Runs[0].Times)
			}
			all += weight
			if applies(c) {
				n += weight
			}
		}
		if n > 0 && all > 1 {
			text += fmt.Sprintf(" IN %d OF %d %s", n, all, unit)
		}
		if n > 0 {
			parts = append(parts, text)
		}
	}
	add("✗ PROMISE BROKEN", func(c *Cell) bool { return c.Outcome == Broken })
	add("✗ VIOLATION", func(c *Cell) bool { return c.Outcome == Violated })
	add("! NOT AS EXPECTED", func(c *Cell) bool {
		return c.Surprising() && c.Outcome != Broken && c.Outcome != Violated && !c.Unsure()
	})
	add("▲ REQUIREMENT NOT MET", func(c *Cell) bool { return len(c.Missed()) > 0 })
	unsure := "? NO VERDICT"
	if unit == "CASES" && slices.ContainsFunc(o.Cells, func(c *Cell) bool { return c.Unsure() && c.Outcome != Unknown && c.Outcome != NoRun }) {
		unsure = "? RUNS WITHOUT A VERDICT" // the other runs of the case have one
	}
	add(unsure, (*Cell).Unsure)
	if len(parts) == 0 {
		add("◇ NO PROMISE BROKEN, BUT VIOLATIONS", func(c *Cell) bool { return c.Outcome == Allowed })
	}
	if len(parts) == 0 {
		return "✓ NO VIOLATION FOUND"
	}
	return strings.Join(parts, " · ")
}

// HeadlineClass returns the CSS class of the headline. The class depends on the
// worst outcome.
func (o *Overview) HeadlineClass() string {
	switch {
	case o.Count(Broken)+o.Count(Violated) > 0:
		return "broken"
	case strings.HasPrefix(o.Headline(), "◇"):
		return "allowed"
	case !strings.HasPrefix(o.Headline(), "✓"):
		return "unknown"
	}
	return "clean"
}

// relativePath returns the path from one folder to another, for a link. If
// there is no such path, relativePath returns the second path unchanged.
func relativePath(from, to string) string {
	a, err := filepath.Abs(from)
	b, err2 := filepath.Abs(to)
	path, err3 := filepath.Rel(a, b)
	if errors.Join(err, err2, err3) != nil {
		path = to
	}
	return filepath.ToSlash(path)
}
