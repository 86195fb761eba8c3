package harness_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/harness/catalog"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/targets"
)

// oneValue is the simulator with a level that has only one value.
type oneValue struct{ targets.Target }

func (o oneValue) Topologies() []targets.Topology {
	all := slices.Clone(o.Target.Topologies())
	for i := range all {
		all[i].Levels = append(slices.Clone(all[i].Levels), targets.Level{Name: "only", Values: []string{"this"}})
	}
	return all
}

func TestLevelWithOneValue(t *testing.T) {
	all := catalog.All()
	i := slices.IndexFunc(all.Targets, func(t targets.Target) bool { return t.Name() == "sim" })
	all.Targets[i] = oneValue{all.Targets[i]}
	p := plan.Default()
	p.Target, p.Workload = "sim/async", "register"
	if s, err := all.Resolve(p); err != nil || s.Plan.Level["only"] != "this" {
		t.Errorf("the value is not the default: %v", err)
	}
	p.Level = map[string]string{"only": "that"}
	if _, err := all.Resolve(p); err == nil || !strings.Contains(err.Error(), "it can be: this") {
		t.Errorf("got %v", err)
	}
}
