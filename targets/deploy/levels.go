package deploy

import (
	"maps"

	"github.com/capstan-dev/capstan/targets"
)

// SetClientLevels gives the next run other values for those levels that only its clients depend on,
// see targets.Tunable. Configuration then reports them, too.
func (d *Deployment) SetClientLevels(levels []targets.Level, values map[string]string) {
	d.Spec.Levels, d.Spec.Config.Open = maps.Clone(d.Spec.Levels), maps.Clone(d.Spec.Config.Open)
	for _, l := range levels {
		value, given := values[l.Name]
		if !l.OfClients || !given && len(l.Parts) == 0 || value == d.Spec.Levels[l.Name] {
			continue
		}
		d.Spec.Levels[l.Name] = value
		if value == "" {
			delete(d.Spec.Levels, l.Name)
		}
		delete(d.Spec.Config.Open, l.Name)
		if d.settings != nil {
			d.chosen = d.settings.Scheme.Relevel(d.chosen, l.Name, value)
		}
	}
}
