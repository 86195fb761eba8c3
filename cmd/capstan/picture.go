package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/checker/availability"
	"github.com/capstan-dev/capstan/internal/humanize"
)

// pictureWidth is the number of columns for the time of a run.
const pictureWidth = 72

// drawPicture draws a run as text: when faults were in force, and which share
// of the calls each side answered. The text is empty if there was no fault.
func drawPicture(a *availability.Report) string {
	if a == nil || len(a.DuringFaults()) == 0 {
		return ""
	}
	end := a.Phases[len(a.Phases)-1].To
	var rows []string
	for _, s := range a.DuringFaults() {
		rows = append(rows, s.Side)
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%-9s %s\n", "faults", drawPhases(a, end, func(p availability.Phase) rune {
		if p.Stage == availability.During {
			return '▓'
		}
		return '·'
	}))
	for _, side := range rows {
		fmt.Fprintf(&b, "%-9s %s\n", side, drawPhases(a, end, func(p availability.Phase) rune { return drawBar(answeredIn(a, p, side)) }))
	}
	last := humanize.PreciseTime(end, 0)
	fmt.Fprintf(&b, "%-9s 0 s%*s\n", "", pictureWidth-3, last)
	b.WriteString("The height is the share of calls that were answered.\n")
	return b.String()
}

// drawPhases draws all phases in one row. The width of a phase is proportional to
// its duration.
func drawPhases(a *availability.Report, end time.Duration, draw func(availability.Phase) rune) string {
	row := make([]rune, pictureWidth)
	for i := range row {
		at := end * time.Duration(2*i+1) / (2 * pictureWidth) // the middle of the column
		n := slices.IndexFunc(a.Phases, func(p availability.Phase) bool { return at < p.To })
		row[i] = draw(a.Phases[max(n, 0)])
	}
	return string(row)
}

// answeredIn counts the calls of a side in a phase. Between two faults, the
// nodes are not divided into sides.
func answeredIn(a *availability.Report, p availability.Phase, side string) (c availability.Counts) {
	for _, r := range a.Rates {
		if r.Phase == p.Name && (r.Side == side || r.Side == "all") {
			c.Add(r.Counts)
		}
	}
	return c
}

// drawBar returns a bar whose height is the share of answered calls. The bar is
// empty if there were no calls, and full only if nearly all were answered.
func drawBar(c availability.Counts) rune {
	if c.Total() == 0 {
		return ' '
	}
	return []rune("▁▂▃▄▅▆▇█")[7*c.Answered()/c.Total()]
}
