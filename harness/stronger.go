package harness

import (
	"maps"
	"slices"

	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/targets"
)

// byStrength lists the models that documentations promise, the weakest first. A
// workload compares either models of single operations or models of transactions.
var byStrength = []string{"", "durable", "read-uncommitted", "read-committed", "causal", "regular", "sequential",
	"snapshot-isolation", "serializable", "linearizable", "strict-serializable"}

// strongerSetup returns a setup for which more than the model `now` is promised,
// with this workload and in spite of the faults. It is another topology only if no
// levels of this one help. The result is nil if there is no such setup.
func (s Experiment) strongerSetup(now string, versions map[string]string, faults []string) (best *plan.Setup) {
	most := slices.Index(byStrength, now)
	if most < 0 {
		return nil
	}
	spec := s.Spec("", nil)
	spec.Versions = versions
	try := func(name string, t targets.Topology, levels map[string]string) {
		for _, change := range levelChanges(t.Levels) {
			spec.Levels = map[string]string{}
			maps.Copy(spec.Levels, levels)
			maps.Copy(spec.Levels, change)
			c, _ := t.ClaimsOf(spec).Of(s.Workload).Under(faults)
			rank := slices.Index(byStrength, c.Model)
			if rank <= most || c.Stated && !plan.IsFileName(name) { // --level claim=MODEL changes no system
				continue
			}
			if _, err := s.Workload.NewClient(t.ConnAt(spec.Levels)); err == nil {
				most, best = rank, &plan.Setup{Target: name, Level: change, Claim: c.Model}
			}
		}
	}
	if try(s.Plan.Target, s.Topology, s.Plan.Level); best != nil || s.Topology.External {
		return best
	}
	for _, t := range s.Target.Topologies() {
		if t.Name != s.Topology.Name && !t.External {
			spec.Topology, spec.Nodes = t.Name, t.Nodes
			try(s.Target.Name()+"/"+t.Name, t, defaultLevels(t))
		}
	}
	return best
}

// levelChanges returns all ways to set up to two levels, the smallest first.
func levelChanges(levels []targets.Level) []map[string]string {
	var single, double []map[string]string
	for _, l := range levels {
		earlier := single
		for _, v := range l.Values {
			single = append(single, map[string]string{l.Name: v})
			for _, other := range earlier {
				both := maps.Clone(other)
				both[l.Name] = v
				double = append(double, both)
			}
		}
	}
	return slices.Concat([]map[string]string{nil}, single, double)
}
