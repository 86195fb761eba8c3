package harness

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/harness/internal/streams"
	"github.com/capstan-dev/capstan/internal/faultkinds"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/internal/suggest"
	"github.com/capstan-dev/capstan/nemesis"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/workloads"
)

// Catalog contains the targets, workloads and faults that a plan can name.
type Catalog struct {
	Targets []targets.Target
	// File, if set, is used if the target of a plan is the path of a file. File
	// returns the target that this file describes.
	File func(path string) (targets.Target, error)
	// Workloads returns new workloads for a plan. claim is the consistency
	// model that the system claims, or empty. It is called for each promised model.
	Workloads func(p plan.Plan, claim string) []workloads.Workload
	Faults    []nemesis.Kind
}

// Experiment is a plan that is ready to run. All fields of the plan are filled in.
type Experiment struct {
	Plan     plan.Plan
	Target   targets.Target
	Topology targets.Topology
	Workload workloads.Workload
	Schedule nemesis.Schedule
	// AnyFaults is true if the plan named no faults. In this case, capstan may
	// choose the faults.
	AnyFaults bool

	catalog   Catalog
	kinds     faultkinds.Set
	endpoints []string          // with their secrets
	settings  map[string]string // see targets.Spec.Settings
	noAdvice  bool              // see Haste.Advice
}

// Spec returns the request for the cluster. run becomes a part of the container
// names.
func (s Experiment) Spec(run string, log *slog.Logger) targets.Spec {
	return targets.Spec{
		Topology: s.Topology.Name, Image: s.Plan.Image, Version: s.Plan.Version, Nodes: s.Plan.Nodes, Levels: s.Plan.Level, Seed: SystemSeed(s.Plan.Seed),
		Disk: s.Plan.Disk, Memory: s.Plan.NodeMemory, CPUs: s.Plan.NodeCPUs, Clients: s.Plan.Concurrency, Endpoints: s.endpoints,
		Settings: s.settings, Config: s.Plan.Resolved,
		RunID: run, Log: log, Workload: s.Plan.Workload, OnKubernetes: s.Plan.On == plan.OnKubernetes,
		Kubernetes: cluster.Kubernetes{Context: s.Plan.Context, Namespace: s.Plan.Namespace, AgentImage: s.Plan.AgentImage, ClientsFrom: s.Plan.ClientsFrom},
	}
}

// Named returns the element of `all` with the given name. If there is no such
// element, the error lists all names. The argument `what` says what the
// elements are, for example "workload".
func Named[T interface{ Name() string }](what, name string, all []T) (T, error) {
	var names []string
	for _, x := range all {
		if x.Name() == name {
			return x, nil
		}
		names = append(names, x.Name())
	}
	var none T
	return none, fmt.Errorf("unknown %s %q%s; there are: %s", what, name, suggest.Hint(name, names), strings.Join(names, ", "))
}

// findTopology finds the target and the topology that a plan names. external is
// true if the plan says where the system runs.
func (c Catalog) findTopology(name string, external bool) (targets.Target, targets.Topology, error) {
	first, rest := plan.SplitTarget(name)
	given, find := first != name, c.File
	if find == nil || !plan.IsFileName(name) {
		find = func(name string) (targets.Target, error) { return Named("target", name, c.Targets) }
	}
	t, err := find(first)
	if err != nil {
		return nil, targets.Topology{}, err
	}
	all := t.Topologies()
	outside := slices.IndexFunc(all, func(t targets.Topology) bool { return t.External })
	if external && !given && outside >= 0 {
		return t, all[outside], nil
	}
	var names []string
	for _, top := range all {
		if !given || top.Name == rest {
			return t, top, nil
		}
		names = append(names, top.Name)
	}
	return nil, targets.Topology{}, fmt.Errorf("target %s has no topology %q%s; there are: %s",
		first, rest, suggest.Hint(rest, names), cmp.Or(strings.Join(names, ", "), "none"))
}

// Resolve fills in all missing fields of the plan, and finds its target,
// workload and faults in the catalog. The error describes everything that is
// wrong, not only the first mistake.
func (c Catalog) Resolve(p plan.Plan) (Experiment, error) {
	s := Experiment{catalog: c, kinds: faultkinds.NewSet(c.Faults)}
	var errs []error
	var err error
	p = currentNames(p)
	s.Target, s.Topology, err = c.findTopology(p.Target, !p.Endpoint.IsZero())
	if err != nil {
		errs = append(errs, p.LocateError("target", err))
	} else {
		if t, ok := s.Target.(targets.Secrets); ok {
			p.Endpoint = p.Endpoint.AlsoMask(t.Secrets()...)
		}
		s.Topology = s.Topology.WithKinds(c.Faults)
		c.Faults = faultkinds.ForTasks(nemesis.ForNodes(c.Faults, s.Topology.Names), s.Topology.Maintenance)
		p.Target = strings.TrimSuffix(s.Target.Name()+"/"+s.Topology.Name, "/")
		p = reopenLevels(p, s.Topology)
		given := p.Level
		p, err = fillTopology(p, s.Topology)
		errs = append(errs, err, s.placeNodes(p))
		p, err = s.fillSettings(p, given)
		errs = append(errs, err)
		if len(s.Topology.Names) == 0 {
			c.Faults = nemesis.ForNumbered(c.Faults, p.Nodes)
		}
	}
	if p.Workload == "" {
		p.Workload = c.defaultWorkload(s.Topology)
	}
	s.Workload, err = Named("workload", p.Workload, c.Workloads(p, ""))
	if err != nil {
		errs = append(errs, p.LocateError("workload", err))
	} else {
		errs = append(errs, checkOperations(s.Workload, p, "require", p.Require), checkOperations(s.Workload, p, "stop", p.Stop))
	}
	if s.Workload != nil && s.Target != nil {
		errs = append(errs, p.LocateError("workload", checkSupport(s.Workload, s.Topology, p)))
	}
	if s.Target != nil && !s.startsContainers() {
		for _, f := range []struct {
			name  string
			given bool
		}{{"node-memory", p.NodeMemory > 0}, {"node-cpus", p.NodeCPUs > 0}, {"disk", p.Disk != ""}, {"image", p.Image != ""}, {"version", p.Version != ""}} {
			if f.given {
				errs = append(errs, p.LocateError(f.name, fmt.Errorf("capstan starts no containers for target %s, so the setting %s has no effect", p.Target, f.name)))
			}
		}
	}
	errs = append(errs, p.LocateError("version", checkVersion(p)))
	s.endpoints, err = p.Endpoint.Addresses()
	errs = append(errs, p.LocateError("endpoint", err))
	s.Plan = p
	if s.Topology.OpTimeout != nil && p.OpTimeout == plan.Default().OpTimeout {
		p.OpTimeout = max(p.OpTimeout, s.Topology.OpTimeout(s.Spec("", nil)))
	}
	if p.TimeLimit == 0 {
		p.TimeLimit = s.defaultTimeLimit()
	}
	if p.Faults == nil {
		p.Faults, s.AnyFaults = defaultFaults(s.Topology, s.Spec("", nil), p.TimeLimit), true
	}
	if len(p.Stop) > 0 && p.StopFor >= p.TimeLimit {
		errs = append(errs, p.LocateError("stop", fmt.Errorf("a bound can only be missed for %v in a run that is longer, not in one of %v", p.StopFor, p.TimeLimit)))
	}
	p.FillFaultTimes()
	if p.Disk == "" && s.Target != nil && s.startsContainers() {
		p.Disk = DiskFor(c.Faults, p.Faults)
	}
	errs = append(errs, c.checkFaults(&p, s.Topology)...)
	if err := errors.Join(errs...); err != nil {
		return s, err
	}
	s.Plan = p
	s.Schedule, err = Schedule(p, c.Faults)
	return s, p.LocateError("faults", err)
}

// startsContainers returns true if capstan itself creates the containers of the nodes.
func (s Experiment) startsContainers() bool {
	made, ok := s.Target.(targets.Images)
	return ok && len(made.Images()) > 0 && !s.Topology.External
}

// releaseName matches the names that can be the tag of an image.
var releaseName = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.-]{0,127}$`)

func checkVersion(p plan.Plan) error {
	switch {
	case p.Version == "":
		return nil
	case p.Image != "":
		return fmt.Errorf("version %s and image %s exclude each other", p.Version, p.Image)
	case !releaseName.MatchString(p.Version):
		return fmt.Errorf("version %q: want a release like 7.2", p.Version)
	}
	return nil
}

// checkSupport returns an error if the topology does not support the workload
// at the plan's levels. The error names levels at which the topology supports
// the workload.
func checkSupport(w workloads.Workload, t targets.Topology, p plan.Plan) error {
	_, err := w.NewClient(t.ConnAt(p.Level))
	if err == nil {
		return nil
	}
	var others []string
	for _, l := range t.Levels {
		for _, v := range l.Values {
			levels := maps.Clone(p.Level)
			levels[l.Name] = v
			if _, err := w.NewClient(t.ConnAt(levels)); err == nil {
				others = append(others, l.Name+"="+v)
			}
		}
	}
	if len(others) > 0 {
		return fmt.Errorf("target %s cannot do workload %s at these levels; it can with level %s", p.Target, p.Workload, strings.Join(others, " or "))
	}
	return fmt.Errorf("target %s cannot do workload %s: %w", p.Target, p.Workload, err)
}

// defaultWorkload returns the first workload that the topology supports.
func (c Catalog) defaultWorkload(t targets.Topology) string {
	all := c.Workloads(plan.Default(), "")
	i := slices.IndexFunc(all, func(w workloads.Workload) bool {
		_, err := w.NewClient(t.Conn)
		return err == nil
	})
	return all[max(i, 0)].Name()
}

func defaultLevels(t targets.Topology) map[string]string {
	levels := map[string]string{}
	for _, l := range t.Levels {
		if len(l.Parts) > 0 && l.Default == "" { // a plan leaves out an empty set
			continue
		}
		levels[l.Name] = l.Default
		if len(l.Values) > 0 {
			levels[l.Name] = l.Values[0]
		}
	}
	return levels
}

// WithSeed returns the experiment with another seed. If the plan named no faults, WithSeed also
// chooses new random faults.
func (s Experiment) WithSeed(seed uint64) (Experiment, error) {
	s.Plan.Seed = seed
	if s.AnyFaults {
		s.Plan.Faults = s.drawFaults(streams.Faults.Of(seed))
	}
	return s.catalog.Resolve(s.Plan)
}

// drawFaults returns random faults that this topology and this machine support.
// Each fault gets a random interval, so some faults are rare and long, and
// others are frequent and short.
func (s Experiment) drawFaults(rng *rand.Rand) []plan.Fault {
	faults := []plan.Fault{}
	for _, name := range []string{"partition", "clients", "kill", "kill:all", "pause", "delay", "loss"} {
		p := s.Plan
		p.Faults = []plan.Fault{{Name: name, Every: (p.TimeLimit / time.Duration(2+rng.IntN(9))).Round(time.Millisecond)}}
		if rng.IntN(3) == 0 && errors.Join(s.catalog.checkFaults(&p, s.Topology)...) == nil {
			faults = append(faults, p.Faults[0])
		}
	}
	return faults
}

// fillTopology sets missing nodes and levels to their defaults, and checks the
// given values.
func fillTopology(p plan.Plan, t targets.Topology) (plan.Plan, error) {
	var errs []error
	if n := len(p.Endpoint.Shown()); t.External {
		if p.Nodes != 0 && p.Nodes != n {
			errs = append(errs, p.LocateError("nodes", fmt.Errorf("%s, but %s; want an endpoint for each node", humanize.Count(p.Nodes, "node"), humanize.Count(n, "endpoint"))))
		}
		p.Nodes = n
	}
	if p.Nodes == 0 {
		p.Nodes = t.Nodes
	}
	if p.Nodes < t.Min || p.Nodes > t.Max {
		possible := fmt.Sprintf("can have %d to %d nodes", t.Min, t.Max)
		if t.Min == t.Max {
			possible = "has " + humanize.Count(t.Min, "node")
		}
		errs = append(errs, p.LocateError("nodes", fmt.Errorf("target %s %s, not %d", p.Target, possible, p.Nodes)))
	}
	switch {
	case t.External && p.Endpoint.IsZero():
		errs = append(errs, p.LocateError("target", fmt.Errorf("target %s is run by somebody else; tell `capstan run` where, with --endpoint ADDRESS", p.Target)))
	case !t.External && !p.Endpoint.IsZero():
		errs = append(errs, p.LocateError("endpoint", fmt.Errorf("target %s starts a cluster of its own and takes no endpoint; those that take one are TARGET/external, see `capstan list targets`", p.Target)))
	}
	given := p.Level
	p.Level = defaultLevels(t)
	var names []string
	for _, l := range t.Levels {
		names = append(names, l.Name)
		if l.OfVersion != nil {
			p.Level[l.Name] = cmp.Or(l.OfVersion(p.Version), p.Level[l.Name])
		}
		v, ok := given[l.Name]
		if !ok {
			continue
		}
		if len(l.Values) > 0 && !slices.Contains(l.Values, v) {
			errs = append(errs, p.LocateError("level."+l.Name, fmt.Errorf("level %s of %s cannot be %q%s; it can be: %s",
				l.Name, p.Target, v, suggest.Hint(v, l.Values), strings.Join(l.Values, ", "))))
		}
		for _, part := range targets.SplitParts(v) {
			if len(l.Parts) > 0 && !slices.Contains(l.Parts, part) {
				errs = append(errs, p.LocateError("level."+l.Name, fmt.Errorf("level %s of %s has no %q%s; want some of these, joined by +: %s",
					l.Name, p.Target, part, suggest.Hint(part, l.Parts), strings.Join(l.Parts, ", "))))
			}
		}
		if v != "" || len(l.Parts) == 0 {
			p.Level[l.Name] = v
		}
	}
	for name := range given {
		if !slices.Contains(names, name) {
			errs = append(errs, p.LocateError("level."+name, fmt.Errorf("target %s has no level %q%s; there are: %s",
				p.Target, name, suggest.Hint(name, names), cmp.Or(strings.Join(names, ", "), "none"))))
		}
	}
	return p, errors.Join(errs...)
}

// DiskFor returns the kind of disk that the faults need. DiskFor returns "" if
// the faults work with any disk.
func DiskFor(kinds []nemesis.Kind, faults []plan.Fault) string {
	best := 0 // each kind of disk supports all faults of the kinds before it
	for _, entry := range faults {
		f, err := nemesis.Parse(kinds, entry.Name)
		if err != nil {
			continue // checkFaults reports the error
		}
		for _, name := range nemesis.KindNames(f) {
			k, _ := faultkinds.Find(kinds, name)
			best = max(best, slices.Index(plan.Disks(), faultkinds.Disk(k)))
		}
	}
	if best == 0 {
		return ""
	}
	return plan.Disks()[best]
}

// checkOperations returns an error if a bound is for an operation that the workload does not have.
func checkOperations(w workloads.Workload, p plan.Plan, field string, bounds []plan.Requirement) error {
	var errs []error
	names := w.Operations()
	for _, b := range bounds {
		if b.Figure != plan.Available && b.Of != "" && !slices.Contains(names, b.Of) {
			errs = append(errs, p.LocateError(field+"."+b.Figure+"."+b.Of, fmt.Errorf("workload %s has no operation %q%s; there are: %s",
				w.Name(), b.Of, suggest.Hint(b.Of, names), strings.Join(names, ", "))))
		}
	}
	return errors.Join(errs...)
}

// checkFaults returns an error for each fault that is unknown or that the
// target does not support. checkFaults replaces the names of all other faults
// by their canonical form.
func (c Catalog) checkFaults(p *plan.Plan, t targets.Topology) []error {
	var errs []error
	for i, entry := range p.Faults {
		f, err := nemesis.Parse(c.Faults, entry.Name)
		if err == nil {
			p.Faults[i].Name = f.Name()
			err = c.checkFaultSupport(*p, f, t)
			if least := nemesis.MinNodes(f); err == nil && t.Max > 0 && !t.Pods && p.Nodes < least {
				err = fmt.Errorf("fault %s needs at least %d nodes, the cluster has %d", f.Name(), least, p.Nodes)
			}
		}
		errs = append(errs, p.LocateError(fmt.Sprintf("faults[%d]", i), err))
	}
	return errs
}

func (c Catalog) checkFaultSupport(p plan.Plan, f nemesis.Fault, t targets.Topology) error {
	if t.Max == 0 { // the target is unknown
		return nil
	}
	for _, name := range nemesis.KindNames(f) {
		if !slices.Contains(t.Faults, name) {
			return explainRefusal(p, faultkinds.NewSet(c.Faults), name, t)
		}
	}
	return nil
}

// explainRefusal says why a topology does not offer a kind of fault, and what to do instead.
func explainRefusal(p plan.Plan, kinds faultkinds.Set, name string, t targets.Topology) error {
	missing := kinds.Missing(t.Faults, kinds.Kind(name))
	err := explainByEngine(p, name, missing, t)
	switch {
	case err != nil:
	case t.External:
		err = fmt.Errorf("fault %s needs power over the nodes, and capstan does not run %s: it can only cut its clients off, "+
			"with fault clients. If the nodes are containers, `capstan attach` can break them", name, p.Target)
	case plan.IsFileName(p.Target) && kinds.Powers(t.Faults) == nemesis.ClientLinks:
		err = fmt.Errorf("fault %s needs power over the nodes: use compose, build or image in %s instead of endpoints, "+
			"or choose the fault clients", name, p.Target)
	default:
		err = fmt.Errorf("target %s cannot have fault %s; it can have: %s",
			p.Target, name, strings.Join(append(slices.Clone(t.Faults), "none"), ", "))
	}
	if missing == 0 || strings.Contains(err.Error(), missing.String()) { // 0: the topology has left out the name
		return err
	}
	return fmt.Errorf("%w (%s needs %v)", err, name, missing)
}
