package harness

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/internal/output"
	"github.com/capstan-dev/capstan/internal/settings"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/targets"
)

// reopenLevels takes those levels out of a plan that nobody gave, because they follow the settings.
func reopenLevels(p plan.Plan, t targets.Topology) plan.Plan {
	p.Level = maps.Clone(p.Level)
	maps.DeleteFunc(p.Level, func(name, value string) bool {
		filled, open := p.Resolved.Open[name]
		return open && filled == value || value == settings.Other && t.Settings != nil && isBound(t, name)
	})
	return p
}

func isBound(t targets.Topology, level string) bool {
	scheme := t.Settings(targets.Spec{Topology: t.Name, Nodes: t.Nodes})
	return slices.ContainsFunc(scheme.Levels, func(l settings.Level) bool { return l.Name == level })
}

// fillSettings moves the content of the plan's configuration files into its field Set, so that the plan needs no
// other file. The levels that are not in `given` follow the settings.
func (s *Experiment) fillSettings(p plan.Plan, given map[string]string) (plan.Plan, error) {
	if s.Topology.Settings == nil {
		return p, s.refuseSettings(p)
	}
	s.Plan = p
	scheme := s.Topology.Settings(s.Spec("", nil))
	all, inPlan, err := gatherSettings(p, scheme)
	errs := []error{err}
	screened, err := scheme.Screen(all)
	errs = append(errs, err)
	open := map[string]string{}
	for _, l := range scheme.Levels {
		value, isGiven := given[l.Name]
		levelInPlan := isInFile(p, "level."+l.Name)
		for _, other := range l.Contradicting(value, screened) {
			switch { // flags override the file of the plan
			case levelInPlan && !inPlan[other.Name]:
				isGiven = false
			case !levelInPlan && inPlan[other.Name]:
				all = all.Where(func(s settings.Setting) bool { return s.Name != other.Name })
			default:
				errs = append(errs, other.Errorf("%s contradicts level %s=%s; leave out one of them", other.Value, l.Name, value))
			}
		}
		if !isGiven {
			open[l.Name] = ""
		}
	}
	p.Resolved = settings.Request{Given: all, Open: open}
	chosen, levels, _ := scheme.Choose(p.Resolved, nil, p.Level) // its errors are those of Screen
	for name := range open {
		open[name] = levels[name]
	}
	p.Level, p.Config, p.Set, s.settings = levels, nil, nil, chosen.Values()
	if len(all) > 0 {
		p.Set = all.Values()
	}
	return p, locateSettings(errors.Join(errs...))
}

func (s Experiment) refuseSettings(p plan.Plan) error {
	field := "config"
	if len(p.Set) > 0 {
		field = "set"
	} else if len(p.Config) == 0 {
		return nil
	}
	why := "it does not say how its servers get settings"
	switch {
	case s.Topology.External || s.Topology.Pods || s.Topology.Shared:
		why = "somebody else runs it, so configure it there"
	case plan.IsFileName(p.Target):
		why = "its file has no field settings, which says where they go"
	case !s.startsContainers():
		why = "it has no servers that read a configuration; `capstan list " + p.Target + "` shows its levels"
	}
	return p.LocateError(field, fmt.Errorf("target %s takes no --set and no --config: %s", p.Target, why))
}

// gatherSettings reads the settings of a plan. Later ones of these win: the files and then the field `set` of
// the plan's file, --config, --set. `inPlan` has the names whose values come from the plan's file.
func gatherSettings(p plan.Plan, scheme settings.Scheme) (all settings.List, inPlan map[string]bool, err error) {
	var errs []error
	inPlan = map[string]bool{}
	add := func(l settings.List, err error, fromPlan bool) {
		all, errs = all.With(l...), append(errs, err)
		for _, s := range l {
			inPlan[s.Name] = fromPlan
		}
	}
	for _, fromPlan := range []bool{true, false} {
		for _, file := range p.Config {
			if isInFile(p, "config") == fromPlan {
				l, err := scheme.Read(settings.OnDisk, file)
				add(l, p.LocateError("config", asFileError(err, file, fromPlan)), fromPlan)
			}
		}
		var set settings.List
		for _, name := range slices.Sorted(maps.Keys(p.Set)) {
			if isInFile(p, "set."+name) == fromPlan {
				set = append(set, settingOf(p, name))
			}
		}
		set, err := scheme.Normalize(set)
		add(set, err, fromPlan)
	}
	return all, inPlan, errors.Join(errs...)
}

// asFileError makes a file that cannot be read a mistake in a file, as for a plan.
func asFileError(err error, file string, fromPlan bool) error {
	var path *fs.PathError
	switch {
	case fromPlan:
		return err
	case errors.As(err, &path):
		return &plan.Error{File: path.Path, Msg: "read the configuration: " + path.Err.Error()}
	case errors.Is(err, fs.ErrNotExist):
		return &plan.Error{File: file, Msg: "read the configuration: there is no such file"}
	}
	return err
}

// settingOf returns an entry of the field Set, with the place where the user wrote it.
func settingOf(p plan.Plan, name string) settings.Setting {
	if earlier, found := p.Resolved.Given.Find(name); found && earlier.Value == p.Set[name] {
		return earlier
	}
	s := settings.Setting{Name: name, Value: p.Set[name], By: settings.ByUser}
	if at := placeOf(p, "set."+name); at != nil {
		s.From, s.Line = at.File, at.Line
	}
	return s
}

// placeOf returns where the plan's file has a field, or nil.
func placeOf(p plan.Plan, field string) (at *plan.Error) {
	errors.As(p.LocateError(field, errors.ErrUnsupported), &at)
	return at
}

func isInFile(p plan.Plan, field string) bool { return placeOf(p, field) != nil }

// locateSettings turns the errors about settings in files into mistakes in these files.
func locateSettings(err error) error {
	switch e := err.(type) {
	case interface{ Unwrap() []error }:
		var errs []error
		for _, part := range e.Unwrap() {
			errs = append(errs, locateSettings(part))
		}
		return errors.Join(errs...)
	case *settings.Error:
		if s := e.Setting; s.Line > 0 {
			return &plan.Error{File: s.From, Line: s.Line, Col: 1, Field: s.Name, Msg: e.Msg}
		}
	}
	return err
}

// adoptSettings asks a system that is ready for its settings. From then on, the plan of the run has the levels
// and the image in force, so that it repeats the run.
func (r *running) adoptSettings(ctx context.Context) error {
	found, err := settings.Of(ctx, r.system)
	if err != nil {
		return err
	}
	r.inForce, r.settings = found.Settings, found.Settings.Values()
	if names := found.Settings.Replaced().Names(); len(names) > 0 {
		const most = 8
		list := strings.Join(names[:min(most, len(names))], ", ")
		if len(names) > most {
			list += ", and more that the report lists"
		}
		r.phase("capstan has replaced %s of yours: %s", humanize.Count(len(names), "setting"), list)
	}
	planned := r.Plan.YAML()
	if found.Levels != nil {
		r.Plan.Level = r.withClientLevels(found.Levels)
	}
	if found.Image != "" {
		r.Plan.Image, r.Plan.Version = found.Image, ""
	}
	if string(r.Plan.YAML()) == string(planned) {
		return nil
	}
	r.planned = string(planned)
	if err := output.Write(r.dir.Plan(), output.Plan, r.Plan.YAML()); err != nil {
		return withCause(BadData, fmt.Errorf("save plan: %w", err))
	}
	return withCause(BadPlan, checkSupport(r.Workload, r.Topology, r.Plan))
}

// withClientLevels corrects the levels that a cluster reports. If an earlier run has started it, it
// knows only the levels of that run's clients.
func (r *running) withClientLevels(reported map[string]string) map[string]string {
	if !r.isReused {
		return reported
	}
	levels := maps.Clone(reported)
	for _, l := range r.Topology.Levels {
		if _, isTunable := r.system.(targets.Tunable); !l.OfClients || !isTunable {
			continue
		}
		delete(levels, l.Name)
		if value, has := r.Plan.Level[l.Name]; has {
			levels[l.Name] = value
		}
	}
	return levels
}
