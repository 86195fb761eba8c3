package own

import (
	"cmp"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/checker/isolation"
	"github.com/capstan-dev/capstan/internal/faultkinds"
	"github.com/capstan-dev/capstan/internal/suggest"
	"github.com/capstan-dev/capstan/plan/yamlnode"
	"github.com/capstan-dev/capstan/targets"
)

// claim is a promise of the file. Without a model, it says that nothing is promised.
type claim struct {
	// when has the values that levels must have, and under ofWorkload the workloads.
	when                     map[string][]string
	model, source, condition string
	except                   []string
}

const ofWorkload = "workload"

func transactional() []string {
	return []string{"bank", "append", "wr", "long-fork", "monotonic", "predicate", "write-skew"}
}

// claims returns what the file promises at the levels of a run.
func (s *system) claims(spec targets.Spec) targets.Claims {
	all := s.firstClaim(spec.Levels, "")
	for _, c := range s.claimed {
		for _, w := range c.when[ofWorkload] {
			if all.Workloads == nil {
				all.Workloads = map[string]targets.Claim{}
			}
			its := s.firstClaim(spec.Levels, w)
			all.Workloads[w] = its.Operations
			if slices.Contains(transactional(), w) {
				all.Workloads[w] = its.Transactions
			}
		}
	}
	return all
}

func (s *system) firstClaim(levels map[string]string, workload string) targets.Claims {
	settings := map[string]string{ofWorkload: workload}
	maps.Copy(settings, levels)
	i := slices.IndexFunc(s.claimed, func(c claim) bool {
		for name, values := range c.when {
			if !slices.Contains(values, settings[name]) {
				return false
			}
		}
		return true
	})
	if i < 0 {
		return targets.Claims{}
	}
	c := s.claimed[i]
	all := targets.Stated(c.model, cmp.Or(c.source, filepath.Base(s.path)))
	for _, part := range []*targets.Claim{&all.Operations, &all.Transactions} {
		if part.Model != "" || c.model == "" {
			part.Source, part.Condition, part.Except = cmp.Or(part.Source, c.source), c.condition, c.except
			part.Stated = part.Stated && c.source == ""
		}
	}
	return all
}

// claims reads the field claim: one model, or a model for each value of a level.
func (r *reader) claims(f yamlnode.Field) (all []claim) {
	if !f.IsMapping() {
		return []claim{{model: r.model(f)}}
	}
	r.Each(f, func(setting string, at, model yamlnode.Field) {
		level, value := r.setting(at, setting)
		all = append(all, claim{when: map[string][]string{level: {value}}, model: r.model(model)})
	})
	return all
}

// setting reads LEVEL=VALUE.
func (r *reader) setting(at yamlnode.Field, text string) (level, value string) {
	var settings []string
	for _, l := range r.s.levels {
		for _, v := range l.Values {
			settings = append(settings, l.Name+"="+v)
		}
	}
	if !slices.Contains(settings, text) {
		r.Errorf(at, "%q is no value of a level%s; want LEVEL=VALUE with one of the field levels: %s", text, suggest.Hint(text, settings), strings.Join(settings, ", "))
	}
	level, value, _ = strings.Cut(text, "=")
	return level, value
}

func (r *reader) promises(f yamlnode.Field) (all []claim) {
	faults := append(targets.NetworkFaults(), targets.ContainerFaults()...)
	faults = append(faults, faultkinds.NewSet(r.s.kinds).Unnamed()...)
	for _, item := range r.Items(f) {
		if len(all) > 0 && len(all[len(all)-1].when) == 0 {
			r.Errorf(item, "this promise never counts, because the one before it has no field when; the first one that fits counts")
		}
		var c claim
		r.Fields(item, map[string]func(yamlnode.Field){
			"when":      func(f yamlnode.Field) { c.when = r.settings(f) },
			"model":     func(f yamlnode.Field) { c.model = r.model(f) },
			"source":    func(f yamlnode.Field) { c.source = r.Text(f) },
			"condition": func(f yamlnode.Field) { c.condition = strings.TrimSuffix(strings.TrimSpace(r.Text(f)), ".") + "." },
			"except":    func(f yamlnode.Field) { c.except = r.choices(f, "fault", faults) },
		})
		all = append(all, c)
	}
	return all
}

func (r *reader) settings(f yamlnode.Field) map[string][]string {
	when := map[string][]string{}
	names := slices.Compact(slices.Sorted(slices.Values(slices.Concat(workloadNames(), transactional(), []string{"sequential"}))))
	fields := map[string]func(yamlnode.Field){ofWorkload: func(f yamlnode.Field) { when[ofWorkload] = r.choices(f, "workload", names) }}
	for _, l := range r.s.levels {
		fields[l.Name] = func(f yamlnode.Field) { when[l.Name] = r.choices(f, "value", l.Values) }
	}
	r.Fields(f, fields)
	return when
}

// choices reads one or several of the given names.
func (r *reader) choices(f yamlnode.Field, kind string, names []string) (all []string) {
	for _, item := range r.Items(f) {
		name := r.Text(item)
		all = append(all, name)
		if name != "" && !slices.Contains(names, name) {
			r.Errorf(item, "unknown %s %q%s; there are: %s", kind, name, suggest.Hint(name, names), strings.Join(names, ", "))
		}
	}
	return all
}

func (r *reader) model(f yamlnode.Field) string {
	c, models := r.Text(f), targets.OperationModels()
	for _, m := range isolation.Models() { // some models are in both lists
		if !slices.Contains(models, strings.ToLower(m)) {
			models = append(models, m)
		}
	}
	if c != "" && !slices.Contains(models, c) {
		r.Errorf(f, "unknown consistency model %q%s; there are: %s", c, suggest.Hint(c, models), strings.Join(models, ", "))
	}
	return c
}
