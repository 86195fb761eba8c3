package plan

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/internal/suggest"
	"github.com/capstan-dev/capstan/plan/yamlnode"
	"gopkg.in/yaml.v3"
)

// Requirement is a limit for a figure of a run.
type Requirement struct {
	// Figure is the name of the figure that has a limit. The names are listed
	// below. The field Of is an operation, or a side of a partition. If the
	// field Of is empty, the limit applies to all operations and sides.
	Figure, Of string
	// Time is the longest time that the plan allows. Percent is the smallest
	// share that the plan allows.
	Time    time.Duration
	Percent float64
}

// These are the figures that a plan can limit, in addition to the latencies
// p50, p90, p99 and p99.9.
const (
	Available = "available"
	Staleness = "staleness"
	Outage    = "outage"
)

func latencyFigures() []string { return []string{"p50", "p90", "p99", "p99.9"} }

// sides lists the names of all sides on which a call can be
// during a fault.
func sides() []string { return []string{"majority", "minority", "bridge", "hit", "others", "all"} }

// Bound returns the requirement's value, like 200ms or 99%.
func (r Requirement) Bound() string {
	if r.Figure == Available {
		return strconv.FormatFloat(r.Percent, 'f', -1, 64) + "%"
	}
	return r.Time.String()
}

// parsePercent parses "99%" or "99.9 %".
func parsePercent(s string) (float64, error) {
	number, ok := strings.CutSuffix(s, "%")
	v, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if !ok || err != nil || !(v >= 0 && v <= 100) {
		return 0, fmt.Errorf("want a share from 0%% to 100%%, like 99.5%%, got %q", s)
	}
	return math.Abs(v), nil // not -0
}

// readRequirements reads the field require. If the plan extends another file, a
// limit in the plan replaces the limit for the same figure in the other file.
func (d *decoder) readRequirements(n *yaml.Node, at string, base []Requirement) []Requirement {
	n = yamlnode.ResolveAlias(n)
	if n.Kind != yaml.MappingNode {
		d.errorf(n, at, "want a mapping like {p99: 200ms, available: {majority: 99%%}}, got %s", yamlnode.Describe(n))
		return base
	}
	return d.readBounds(d.entries(n, at), at, base, append(latencyFigures(), Available, Staleness, Outage))
}

// defaultStopFor is the default time after which a missed bound of the field
// stop ends the run.
const defaultStopFor = 10 * time.Second

// readStop reads the field stop, which has bounds and a time.
func (d *decoder) readStop(n *yaml.Node, at string) ([]Requirement, time.Duration) {
	n = yamlnode.ResolveAlias(n)
	if n.Kind != yaml.MappingNode {
		d.errorf(n, at, "want a mapping like {p99: 2s, for: 10s}, got %s", yamlnode.Describe(n))
		return nil, 0
	}
	bounds, limit := d.entries(n, at), defaultStopFor
	if i := slices.IndexFunc(bounds, func(e yamlnode.Entry) bool { return e.Key.Value == "for" }); i >= 0 {
		limit = d.readDuration(bounds[i].Value, at+".for")
		bounds = slices.Delete(bounds, i, i+1)
	}
	if len(bounds) == 0 {
		d.errorf(n, at, "want at least one bound, like p99: 2s")
	}
	return d.readBounds(bounds, at, nil, append(latencyFigures(), Available)), limit
}

// readBounds reads the entries of a mapping from figures to bounds.
func (d *decoder) readBounds(entries []yamlnode.Entry, at string, base []Requirement, names []string) []Requirement {
	all := slices.Clone(base)
	for _, e := range entries {
		k, v := e.Key, e.Value
		here := yamlnode.Join(at, k.Value)
		if !slices.Contains(names, k.Value) {
			d.errorf(k, at, "unknown figure %q%s; there are: %s", k.Value, suggest.Hint(k.Value, names), strings.Join(names, ", "))
			continue
		}
		if v.Kind == yaml.MappingNode && len(v.Content) == 0 {
			d.errorf(v, here, "want a bound, or a mapping like {majority: 99%%}, got an empty mapping")
		}
		all = slices.DeleteFunc(all, func(r Requirement) bool { return r.Figure == k.Value })
		if v.Kind != yaml.MappingNode || k.Value == Staleness || k.Value == Outage {
			all = append(all, d.readBound(v, here, Requirement{Figure: k.Value}))
			continue
		}
		for _, part := range d.entries(v, here) {
			of := part.Key.Value
			if k.Value == Available && !slices.Contains(sides(), of) {
				d.errorf(part.Key, here, "unknown side %q%s; there are: %s", of, suggest.Hint(of, sides()), strings.Join(sides(), ", "))
			}
			all = append(all, d.readBound(part.Value, here+"."+of, Requirement{Figure: k.Value, Of: of}))
		}
	}
	return all
}

func (d *decoder) readBound(n *yaml.Node, at string, r Requirement) Requirement {
	d.notePlace(n, at)
	if r.Figure != Available {
		r.Time = d.readDuration(n, at)
		return r
	}
	var err error
	r.Percent, err = parsePercent(d.scalarText(n))
	d.addError(n, at, err)
	return r
}

// requirementLines writes requirements as the entries of the field require.
func requirementLines(all []Requirement) string {
	var b strings.Builder
	for i, r := range all {
		switch {
		case r.Of == "":
			fmt.Fprintf(&b, "  %s: %s\n", r.Figure, r.Bound())
			continue
		case i == 0 || all[i-1].Figure != r.Figure:
			fmt.Fprintf(&b, "  %s:\n", r.Figure)
		}
		fmt.Fprintf(&b, "    %s: %s\n", yamlScalar(r.Of), r.Bound())
	}
	return b.String()
}
