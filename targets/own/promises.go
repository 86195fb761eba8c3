package own

import (
	"cmp"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/capstan-dev/capstan/checker/isolation"
	"github.com/capstan-dev/capstan/internal/faultkinds"
	"github.com/capstan-dev/capstan/internal/suggest"
	"github.com/capstan-dev/capstan/plan/yamlnode"
	"github.com/capstan-dev/capstan/targets"
)

// claim is an entry of the file's promises. Without a model, it says that nothing is promised.
type claim struct {
	// when has the values that levels must have, and under ofWorkload the workloads.
	when              map[string][]string
	models            []string
	source, condition string
	except            []string
	extents           []extent
	// also has further promises, all of which count if they fit.
	also []claim
}

// extent is an exception that needs more than one fault on one node.
type extent struct {
	faults, with []string
	// nodes returns how many of a system's nodes the faults must hit.
	nodes func(of int) int
}

const ofWorkload = "workload"

func transactional() []string {
	return []string{"bank", "append", "wr", "long-fork", "monotonic", "predicate", "write-skew"}
}

// claims returns what the file promises at the levels of a run.
func (s *system) claims(spec targets.Spec) targets.Claims {
	all := s.firstClaim(spec, "")
	for _, entry := range s.claimed {
		for _, c := range append([]claim{entry}, entry.also...) {
			for _, w := range c.when[ofWorkload] {
				if all.Workloads == nil {
					all.Workloads = map[string]targets.Claim{}
				}
				its := s.firstClaim(spec, w)
				all.Workloads[w] = its.Operations
				if slices.Contains(transactional(), w) {
					all.Workloads[w] = its.Transactions
				}
			}
		}
	}
	if s.collection != "" { // the entries for single operations say nothing about these transactions
		all.Transactions = s.firstClaim(spec, "append").Transactions
	}
	return all
}

func (c claim) fits(settings map[string]string) bool {
	for name, values := range c.when {
		if !slices.Contains(values, settings[name]) {
			return false
		}
	}
	return true
}

func (s *system) firstClaim(spec targets.Spec, workload string) targets.Claims {
	settings := map[string]string{ofWorkload: workload}
	maps.Copy(settings, spec.Levels)
	i := slices.IndexFunc(s.claimed, func(c claim) bool { return c.fits(settings) })
	if i < 0 {
		return targets.Claims{}
	}
	entry := s.claimed[i]
	none := targets.Claim{Source: entry.source, Condition: entry.condition}
	all := targets.Claims{Operations: none, Transactions: none}
	for _, c := range append([]claim{entry}, entry.also...) {
		if !c.fits(settings) {
			continue
		}
		for _, model := range c.models {
			stated := targets.Stated(model, cmp.Or(c.source, filepath.Base(s.path)))
			c.addTo(&all.Operations, stated.Operations, cmp.Or(spec.Nodes, s.nodes))
			c.addTo(&all.Transactions, stated.Transactions, cmp.Or(spec.Nodes, s.nodes))
		}
	}
	return all
}

// addTo adds a promise with the entry's conditions. If p has no model, it says why.
func (c claim) addTo(all *targets.Claim, p targets.Claim, nodes int) {
	if p.Model != "" {
		p.Condition, p.Except, p.Stated = c.condition, c.except, c.source == ""
		for _, e := range c.extents {
			p.Extents = append(p.Extents, targets.Extent{Faults: e.faults, With: e.with, Nodes: e.nodes(nodes)})
		}
	}
	if all.Model == "" {
		*all = p
	} else if p.Model != "" {
		all.Also = append(all.Also, p)
	}
}

// claims reads the field claim: models, or models for each value of a level.
func (r *reader) claims(f yamlnode.Field) (all []claim) {
	if !f.IsMapping() {
		return []claim{{models: r.models(f)}}
	}
	r.Each(f, func(setting string, at, models yamlnode.Field) {
		level, value := r.setting(at, setting)
		all = append(all, claim{when: map[string][]string{level: {value}}, models: r.models(models)})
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
	for _, item := range r.Items(f) {
		if len(all) > 0 && len(all[len(all)-1].when) == 0 {
			r.Errorf(item, "this promise never counts, because the one before it has no field when; the first one that fits counts, with its field also")
		}
		var c claim
		fields := r.promiseFields(&c)
		fields["also"] = func(f yamlnode.Field) { c.also = r.furtherPromises(f) }
		r.Fields(item, fields)
		all = append(all, c)
	}
	return all
}

func (r *reader) furtherPromises(f yamlnode.Field) (all []claim) {
	for _, item := range r.Items(f) {
		var c claim
		if item.IsMapping() {
			r.Fields(item, r.promiseFields(&c))
		}
		if len(c.models) == 0 {
			r.Errorf(item, "want a promise with a model, like {model: durable}")
		}
		all = append(all, c)
	}
	return all
}

func (r *reader) promiseFields(c *claim) map[string]func(yamlnode.Field) {
	return map[string]func(yamlnode.Field){
		"when":      func(f yamlnode.Field) { c.when = r.settings(f) },
		"model":     func(f yamlnode.Field) { c.models = r.models(f) },
		"source":    func(f yamlnode.Field) { c.source = r.Text(f) },
		"condition": func(f yamlnode.Field) { c.condition = strings.TrimSuffix(strings.TrimSpace(r.Text(f)), ".") + "." },
		"except": func(f yamlnode.Field) {
			items := []yamlnode.Field{f}
			if !f.IsMapping() {
				items = r.Items(f)
			}
			for _, item := range items {
				if item.IsMapping() {
					c.extents = append(c.extents, r.extent(item))
				} else {
					c.except = append(c.except, r.faultKinds(item)...)
				}
			}
		},
	}
}

func (r *reader) extent(f yamlnode.Field) extent {
	e := extent{nodes: func(int) int { return 1 }}
	r.Fields(f, map[string]func(yamlnode.Field){
		"faults": func(f yamlnode.Field) { e.faults = r.faultKinds(f) },
		"with":   func(f yamlnode.Field) { e.with = r.faultKinds(f) },
		"nodes":  func(f yamlnode.Field) { e.nodes = r.share(f) },
	})
	if len(e.faults) == 0 {
		r.Errorf(f, "want the field faults, as in {faults: crash, nodes: majority}")
	}
	return e
}

// share reads a number of nodes.
func (r *reader) share(f yamlnode.Field) func(of int) int {
	switch r.Text(f) {
	case "majority":
		return func(of int) int { return of/2 + 1 }
	case "all":
		return func(of int) int { return of }
	}
	n, err := strconv.Atoi(r.Text(f))
	if err != nil || n < 1 {
		r.Errorf(f, "want majority, all, or a number of at least 1, got %q", r.Text(f))
	}
	return func(int) int { return n }
}

// anyFault stands for all faults of the servers and of the links between them.
const anyFault = "any"

func (r *reader) faultKinds(f yamlnode.Field) []string {
	known := slices.Concat(targets.NetworkFaults(), targets.ContainerFaults(), faultkinds.NewSet(r.s.kinds).Unnamed(), []string{anyFault})
	names := r.choices(f, "fault", known)
	if i := slices.Index(names, anyFault); i >= 0 {
		return slices.Replace(names, i, i+1, faultkinds.Disturbing()...)
	}
	return names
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

// models reads one or several models.
func (r *reader) models(f yamlnode.Field) (all []string) {
	for _, item := range r.Items(f) {
		if m := r.model(item); m != "" && !slices.Contains(all, m) {
			all = append(all, m)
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
