package harness

import (
	"maps"
	"slices"

	"github.com/capstan-dev/capstan/internal/guarantee"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/targets"
)

// strongerSetup returns a setup for which more than the model `now` is promised,
// with this workload and in spite of the faults. It is another topology only if no
// levels of this one help. The result is nil if there is no such setup.
func (s Experiment) strongerSetup(now string, versions map[string]string, faults []string) (best *plan.Setup) {
	most := guarantee.Rank(now)
	spec := s.Spec("", nil)
	spec.Versions = versions
	try := func(name string, t targets.Topology, levels map[string]string) {
		for _, change := range levelChanges(t.Levels, levels) {
			spec.Levels = map[string]string{}
			maps.Copy(spec.Levels, levels)
			maps.Copy(spec.Levels, change)
			c, _ := t.ClaimsOf(spec).Of(s.Workload).Under(faults)
			rank := guarantee.Rank(c.Model)
			if rank <= most || c.Stated && !plan.IsFileName(name) { // --level claim=MODEL changes no system
				continue
			}
			if _, err := s.Workload.NewClient(t.ConnAt(spec.Levels)); err == nil {
				most, best = rank, &plan.Setup{Target: name, Level: change, Claim: c.Model}
			}
		}
	}
	try(s.Plan.Target, s.Topology, s.Plan.Level)
	if best != nil || s.Topology.External {
		return best
	}
	for _, t := range s.Target.Topologies() {
		if t.Name != s.Topology.Name && !t.External {
			spec.Topology, spec.Nodes = t.Name, t.Nodes
			try(s.Target.Name()+"/"+t.Name, t.WithKinds(s.catalog.Faults), defaultLevels(t))
		}
	}
	return best
}

// maxChanges is more levels than any promise depends on.
const maxChanges = 4

// levelChanges returns all ways to change up to maxChanges levels, the smallest first.
func levelChanges(levels []targets.Level, now map[string]string) []map[string]string {
	all := []map[string]string{nil}
	for _, l := range levels {
		for _, earlier := range all {
			for _, v := range l.Values {
				if len(earlier) == maxChanges || v == now[l.Name] {
					continue
				}
				change := map[string]string{l.Name: v}
				maps.Copy(change, earlier)
				all = append(all, change)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b map[string]string) int { return len(a) - len(b) })
	return all
}
