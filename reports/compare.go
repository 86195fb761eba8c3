package reports

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/capstan-dev/capstan/checker/availability"
	"github.com/capstan-dev/capstan/checker/phase"
	"github.com/capstan-dev/capstan/internal/humanize"
)

// comparison is a table that compares the operations before, during and after
// the faults, for each side. All cells have the same axes.
type comparison struct {
	Columns []string
	Rows    []comparedOperation
}

type comparedOperation struct {
	F     string
	Cells []comparedCell
}

// comparedCell describes the calls of one operation on one side in one stage:
// before, during or after the faults. Positions are percentages of the cell's
// width.
type comparedCell struct {
	Asked                         int
	Share, UsualShare             string
	Answered, Usual               float64
	HasUsual                      bool
	P50, P99                      string
	Median, Spread, BaselineDelay float64
	HasDelay, HasBaseline         bool
}

// compare builds the comparison from the measured availability.
func compare(r availability.Report) comparison {
	type column struct{ stage, side string }
	var columns []column
	var fs []string
	for _, t := range r.Totals {
		if c := (column{t.Phase, t.Side}); t.Phase != availability.Changing && !slices.Contains(columns, c) {
			columns = append(columns, c)
		}
		if !slices.Contains(fs, t.F) {
			fs = append(fs, t.F)
		}
	}
	order := []string{phase.Whole, phase.Before, phase.During, phase.After}
	slices.SortStableFunc(columns, func(a, b column) int {
		return cmp.Or(cmp.Compare(slices.Index(order, a.stage), slices.Index(order, b.stage)), cmp.Compare(sideRank(a.side), sideRank(b.side)))
	})
	var c comparison
	for _, at := range columns {
		name := at.stage
		if at.side != "all" {
			name += ", " + SideName(at.side)
		}
		c.Columns = append(c.Columns, name)
	}
	position := delayAxis(r.LatencyTotals)
	for _, f := range fs {
		row := comparedOperation{F: showControls(f)}
		baseline := latencyOf(r, phase.Before, "all", f)
		for _, at := range columns {
			cell := comparedCell{}
			if i := slices.IndexFunc(r.Totals, func(t availability.Rate) bool { return t.Phase == at.stage && t.Side == at.side && t.F == f }); i >= 0 {
				cell.fillShare(r.Totals[i])
			}
			if l := latencyOf(r, at.stage, at.side, f); l != nil {
				cell.HasDelay, cell.P50, cell.P99 = true, humanize.Duration(l.Service.P50), humanize.Duration(l.Service.P99)
				cell.Median = position(l.Service.P50)
				cell.Spread = roundCoordinate(max(position(l.Service.P99)-cell.Median, 1))
				if baseline != nil && at.stage != phase.Before {
					cell.HasBaseline, cell.BaselineDelay = true, position(baseline.Service.P50)
				}
			}
			row.Cells = append(row.Cells, cell)
		}
		c.Rows = append(c.Rows, row)
	}
	return c
}

func (c *comparedCell) fillShare(t availability.Rate) {
	c.Asked, c.Share = t.Total(), percent(t.Answered(), t.Total())
	c.Answered = roundCoordinate(100 * float64(t.Answered()) / float64(max(t.Total(), 1)))
	if t.Compared > 0 {
		c.HasUsual, c.UsualShare, c.Usual = true, usualShare(t), roundCoordinate(100*t.Usual/float64(t.Compared))
	}
}

func latencyOf(r availability.Report, stage, side, f string) *availability.Latency {
	for i := range r.LatencyTotals {
		l := &r.LatencyTotals[i]
		if l.Phase == stage && cmp.Or(l.Side, "all") == side && l.F == f && l.N > 0 {
			return l
		}
	}
	return nil
}

// delayAxis returns a function for the position of a latency on a logarithmic
// axis. The axis is long enough for all latencies.
func delayAxis(all []availability.Latency) func(time.Duration) float64 {
	low, high := math.Inf(1), math.Inf(-1)
	for _, l := range all {
		if l.N > 0 {
			low, high = min(low, logMillis(l.Service.P50)), max(high, logMillis(l.Service.P99))
		}
	}
	return func(d time.Duration) float64 {
		if high <= low {
			return 0
		}
		return roundCoordinate(98 * min(max((logMillis(d)-low)/(high-low), 0), 1))
	}
}
