package own

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/nemesis"
	"github.com/capstan-dev/capstan/plan/yamlnode"
	"github.com/capstan-dev/capstan/targets"
)

// variant replaces fields of the file if a level has a value.
type variant struct {
	level, value string
	fields       yamlnode.Field
}

var smallName = regexp.MustCompile(`^[a-z][a-z0-9-]*$`)

// isTopology returns true for the name of a topology. With an empty one, it has only the name of the file.
func isTopology(name string) bool { return name == "" || smallName.MatchString(name) }

// readTopologies returns a system for each variant that has a name. A file without
// such variants has one topology, without a name.
func readTopologies(path, name string, root yamlnode.Field, kinds []nemesis.Kind) (all []*system, err error) {
	roots, names := []yamlnode.Field{}, []string{}
	r := yamlnode.Reader{File: path} // readSystem reports its errors
	r.Each(root, func(field string, _, variants yamlnode.Field) {
		if field != "variants" {
			return
		}
		r.Each(variants, func(name string, _, changes yamlnode.Field) {
			if isTopology(name) && changes.IsMapping() {
				roots, names = append(roots, overlay(root, changes, true)), append(names, name)
			}
		})
	})
	if len(roots) == 0 {
		roots, names = append(roots, root), append(names, "")
	}
	for i, root := range roots {
		s, err := readSystem(path, root, kinds)
		if err != nil {
			return nil, err
		}
		s.name, s.topology = name, names[i]
		if err := s.checkVariants(); err != nil {
			return nil, err
		}
		all = append(all, s)
	}
	return all, nil
}

// variableFields returns those that do not change which nodes, faults and workloads there are.
func variableFields() []string {
	return []string{"image", "conda", "debian", "go", "entrypoint", "command", "env", "files", "memory", "logs", "url", "headers", "ready", "leader", "setup", "cleanup", "ok", "fail", "unmet", "error", "client"}
}

func (r *reader) readVariants(f yamlnode.Field, given map[string]*yamlnode.Field) (all []variant) {
	fields := map[string]func(yamlnode.Field){}
	for _, name := range append(variableFields(), workloadNames()...) {
		if given[name] != nil || slices.Contains(variableFields(), name) {
			fields[name] = func(yamlnode.Field) {} // they are read together with the rest of the file
		}
	}
	r.Each(f, func(setting string, at, changes yamlnode.Field) {
		isLevel := slices.ContainsFunc(r.s.levels, func(l targets.Level) bool { return l.Name == setting })
		switch {
		case isLevel || strings.Contains(setting, "="):
			level, value := r.setting(at, setting)
			r.Fields(changes, fields)
			all = append(all, variant{level, value, changes})
		case !isTopology(setting):
			r.Errorf(at, "want LEVEL=VALUE, or the name of a topology in small letters, like single")
		case !changes.IsMapping():
			r.Errorf(changes, "want the fields that this topology changes, or {} for none, got %s", yamlnode.Describe(changes.Node))
		}
	})
	return all
}

// checkVariants reads the file once with each variant.
func (s *system) checkVariants() (err error) {
	for _, v := range s.variants {
		variant, wrong := s.at(map[string]string{v.level: v.value})
		err = errors.Join(err, wrong)
		if wrong == nil {
			s.secrets = append(s.secrets, variant.secrets...)
		}
	}
	return err
}

// at returns the system with the variants for these levels. Later variants win.
func (s *system) at(levels map[string]string) (*system, error) {
	if len(s.variants) == 0 {
		return s, nil
	}
	root := s.root
	for _, v := range s.variants {
		if levels[v.level] == v.value {
			root = overlay(root, v.fields, true)
		}
	}
	variant, err := readSystem(s.path, root, s.kinds)
	if err == nil {
		variant.name, variant.topology, variant.text, variant.variants = s.name, s.topology, s.text, nil
	}
	return variant, err
}

// overlay returns the fields of both mappings. If both have a field, the one of
// `over` counts, and null removes it. If `deep` is true, mappings in this field are
// merged, too.
func overlay(base, over yamlnode.Field, deep bool) yamlnode.Field {
	merged := *base.Node
	merged.Content = nil
	entries, _ := yamlnode.Entries(base.Node)
	changes, _ := yamlnode.Entries(over.Node)
	for _, change := range changes {
		i := slices.IndexFunc(entries, func(e yamlnode.Entry) bool { return e.Key.Value == change.Key.Value })
		if i < 0 {
			entries = append(entries, change)
			continue
		}
		if change.Value.Tag == "!!null" {
			entries = slices.Delete(entries, i, i+1)
			continue
		}
		old, new := yamlnode.Field{Node: entries[i].Value}, yamlnode.Field{Node: change.Value}
		if deep && old.IsMapping() && new.IsMapping() {
			new = overlay(old, new, false)
		}
		entries[i].Value = new.Node
	}
	for _, e := range entries {
		merged.Content = append(merged.Content, e.Key, e.Value)
	}
	return yamlnode.Field{Node: &merged}
}
