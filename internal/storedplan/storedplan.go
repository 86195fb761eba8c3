// Package storedplan compares plans that different releases of capstan have saved.
package storedplan

import (
	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/plan"
)

// Meaning returns a text that is the same for all spellings of a plan: with or without the number
// of the format, with former names, and without settings that the release did not have.
// A text that is no plan only means itself.
func Meaning(catalog harness.Catalog, saved []byte) string {
	base := plan.Default()
	base.Target, base.Workload, base.Faults = "", "", []plan.Fault{}
	p, err := plan.Parse("plan.yaml", saved, base)
	if err != nil {
		return string(saved)
	}
	if resolved, err := catalog.Resolve(p); err == nil { // fails, for example, for an endpoint whose password is masked
		p = resolved.Plan
	}
	return string(p.YAML())
}
