package overview

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/reports"
)

// The picture shows whether each system gives up availability, consistency or
// speed (PACELC). For partitions, the picture shows the share of answered calls
// and the consistency. For times without a partition, the picture shows the
// latency. There is a line for each system and level. Lines with the same
// strongest model form a group.
type picture struct {
	Height int
	Groups []group
	Lines  []line
	Ticks  []tick
	More   string
}

type group struct {
	Y, Top int
	Name   string
}

type line struct {
	Y                     int
	Name, Title           string
	Answered, Read, Write *dot
}

type dot struct {
	X     float64
	Title string
}

type tick struct {
	X     float64
	Label string
}

// These are the positions of the picture's panels, from left to right, and the
// distances between lines.
const (
	answeredLeft, answeredRight = 500, 660
	latencyLeft, latencyRight   = 730, 950
	lineHeight, groupHeight     = 20, 26
	mostLines                   = 40
	maxName                     = 62 // characters that fit beside the panels
)

// measured contains the data of one line of the picture.
type measured struct {
	name     string
	models   []string
	minority *Share
	calm     Latencies
}

func (o *Overview) picture() *picture {
	all := o.measuredLines()
	if len(all) < 2 {
		return nil
	}
	slices.SortStableFunc(all, func(a, b measured) int {
		return cmp.Or(cmp.Compare(rank(a.models), rank(b.models)), cmp.Compare(modelNames(a.models), modelNames(b.models)))
	})
	p := &picture{Height: 44}
	if n := len(all); n > mostLines {
		p.More = fmt.Sprintf("Showing %d of %s, the most consistent first.", mostLines, humanize.Count(n, "line"))
		all = all[:mostLines]
	}
	x, ticks := scale(all)
	p.Ticks = ticks
	last := ""
	for _, m := range all {
		if name := modelNames(m.models); name != last {
			last = name
			p.Groups = append(p.Groups, group{p.Height + 17, p.Height, name})
			p.Height += groupHeight
		}
		l := line{Y: p.Height + lineHeight/2, Name: shorten(m.name, maxName)}
		if s := m.minority; s != nil {
			l.Answered = &dot{answeredLeft + s.Of()*(answeredRight-answeredLeft), reports.Percent(s.Of()) + " of the minority's calls answered"}
		}
		l.Read, l.Write = latencyDot(x, "reads", m.calm.Read), latencyDot(x, "writes", m.calm.Write)
		p.Lines = append(p.Lines, l)
		p.Height += lineHeight
	}
	p.Height += 8
	return p
}

func latencyDot(x func(time.Duration) float64, what string, l *Latency) *dot {
	if l == nil {
		return nil
	}
	return &dot{x(l.P50), "median of " + what + ": " + milliseconds(l.P50) + " ms"}
}

// measuredLines returns the systems and levels whose consistency is known. The
// model of each line is the weakest model that the system kept under any of the
// faults.
func (o *Overview) measuredLines() []measured {
	cells := slices.DeleteFunc(slices.Clone(o.Cells), func(c *Cell) bool { _, decided := c.Stands(); return !decided })
	differ := differencesOf(cells, func(r Run) string { return r.Target })
	var all []measured
	at := map[string]int{}
	for _, c := range cells {
		models, _ := c.Stands()
		name := c.Runs[0].Target
		for _, level := range levels(c.Runs[0]) {
			if differ.has(c.Runs[0], level) {
				name += " " + level
			}
		}
		i, known := at[name]
		if !known {
			i = len(all)
			at[name] = i
			all = append(all, measured{name: reports.Clean(name), models: models, calm: c.WithoutFaults})
		}
		m := &all[i]
		m.models = commonModels([][]string{m.models, models})
		if len(c.Runs[0].Faults) == 0 {
			m.calm = c.WithoutFaults
		}
		for _, s := range c.Sides {
			if s.Name == "minority" {
				m.minority = add(m.minority, &s.Share)
			}
		}
	}
	return all
}

// scale returns a logarithmic axis from one power of ten to another.
func scale(all []measured) (x func(time.Duration) float64, ticks []tick) {
	low, high := math.Inf(1), math.Inf(-1)
	for _, m := range all {
		for _, l := range []*Latency{m.calm.Read, m.calm.Write} {
			if l != nil && l.P50 > 0 {
				low, high = min(low, math.Log10(float64(l.P50))), max(high, math.Log10(float64(l.P50)))
			}
		}
	}
	if low > high {
		low, high = 6, 7
	}
	low, high = math.Floor(low), math.Ceil(high)
	if low == high {
		high++
	}
	x = func(d time.Duration) float64 {
		share := (math.Log10(float64(max(d, 1))) - low) / (high - low)
		return math.Round(latencyLeft + max(0, min(1, share))*(latencyRight-latencyLeft))
	}
	for e := low; e <= high; e++ {
		d := time.Duration(math.Pow(10, e))
		t := tick{X: x(d)}
		if high-low < 4 || int(e-low)%2 == 0 { // else the labels would touch
			t.Label = fmt.Sprintf("%g", d.Seconds()*1000)
		}
		ticks = append(ticks, t)
	}
	return x, ticks
}
