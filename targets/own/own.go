// Package own tests systems that are not built into capstan. The user writes a
// file that describes how the nodes of the system start. The file also
// describes which requests, or which program, perform the operations of a
// workload.
package own

import (
	"cmp"
	"context"
	"io"
	"maps"
	"path/filepath"
	"slices"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/cluster/kubernetes"
	"github.com/capstan-dev/capstan/internal/faultkinds"
	"github.com/capstan-dev/capstan/nemesis"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/internal/mongowire"
)

// Target is the system that a file describes.
type Target struct{ topologies []*system }

var (
	_ targets.Target = (*Target)(nil)
	_ targets.Images = (*Target)(nil)
)

// Name implements targets.Target. The name is the path of the file, or the name in the library.
func (t *Target) Name() string { return cmp.Or(t.topologies[0].name, t.topologies[0].path) }

// Doc implements targets.Target.
func (t *Target) Doc() string { return t.topologies[0].about() }

func (s *system) about() string {
	return cmp.Or(s.doc, "the system that "+filepath.Base(s.path)+" describes")
}

// Topologies implements targets.Target. Unless the file names some, there is one, without a name.
func (t *Target) Topologies() (all []targets.Topology) {
	for _, s := range t.topologies {
		all = append(all, s.describe())
	}
	return all
}

func (s *system) describe() targets.Topology {
	top := targets.Topology{
		Name: s.topology, Doc: s.about(), Nodes: s.nodes, Min: 1, Max: max(s.nodes, 9), Levels: s.levels,
		Claims: s.claims, Conn: &conn{s: s}, Shared: s.project != nil || len(s.endpoints) > 0,
		OpTimeout: s.opTimeout,
	}
	if len(s.endpoints) == 0 { // a copy of a file may point to running servers, which capstan leaves alone
		top.Maintenance = s.taskNames()
	}
	if s.config != nil && s.hasImage() {
		top.Settings, top.Claims, top.Thresholds = s.settingsScheme, s.claimsInForce, s.thresholds
	}
	for _, r := range s.roles {
		top.Roles = append(top.Roles, r.name)
	}
	if s.sql != nil {
		top.Conn = s.sql.conn
	}
	if s.name != "" && s.name != s.path { // the files of the library name their nodes
		top.Min, top.Max = s.nodes, s.nodes
	}
	if s.project != nil {
		top.Min, top.Max, top.Names = s.nodes, s.nodes, s.project.names
	}
	switch {
	case s.pods != "":
		top.Nodes, top.Min, top.Max, top.Pods, top.Shared, top.Faults = 0, 0, kubernetes.MaxPods, true, true, podFaults()
	case len(s.localNodes) > 0:
		top.Min, top.Max = s.nodes, s.nodes
	case len(s.endpoints) == 0:
		top.Faults = s.faults()
	default:
		top.Min, top.Max = s.nodes, s.nodes
		if len(s.client) == 0 { // a program makes its own connections, which capstan cannot cut
			top.Faults = faultkinds.Within(nemesis.ClientLinks)
		}
	}
	s.describeRecovery(&top)
	return top
}

// faults returns the kinds of faults that work on containers with
// any program in them. Clock faults are not among them. Crashes and disk faults
// need the field `data`, because capstan can only break disks that it has
// created.
func (s *system) faults() []string {
	powers := faultkinds.InContainers &^ nemesis.Clocks
	if len(s.data) == 0 || slices.ContainsFunc(s.roles, func(r role) bool { return len(r.data) == 0 }) {
		powers &^= faultkinds.OnDisks
	}
	if s.nodes > 1 || len(s.roles) > 0 {
		powers |= nemesis.PeerLinks
	}
	return faultkinds.Within(powers)
}

// Secrets implements targets.Secrets.
func (t *Target) Secrets() (all []string) {
	for _, s := range t.topologies {
		all = append(all, s.secrets...)
	}
	return all
}

// Images implements targets.Images.
func (t *Target) Images() (all []cluster.Image) {
	for _, s := range t.topologies {
		images := s.images()
		for _, name := range slices.Sorted(maps.Keys(images)) {
			image := images[name]
			if !slices.ContainsFunc(all, func(i cluster.Image) bool {
				return i.Ref == image.Ref && i.Name == image.Name && i.Version == image.Version
			}) {
				all = append(all, image)
			}
		}
	}
	return all
}

// systemFor returns the topology of a request, with the variants for its levels.
func (t *Target) systemFor(spec targets.Spec) (*system, error) {
	if _, err := targets.FindTopology(t, spec); err != nil {
		return nil, err
	}
	return t.topology(spec.Topology).at(spec.Levels)
}

func (t *Target) topology(name string) *system {
	return t.topologies[slices.IndexFunc(t.topologies, func(s *system) bool { return s.topology == name })]
}

// Start implements targets.Target.
func (t *Target) Start(ctx context.Context, spec targets.Spec) (targets.System, error) {
	s, err := t.systemFor(spec)
	switch {
	case err != nil:
		return nil, err
	case spec.Handover != nil:
		return takeOver(*s, spec)
	case s.missing != nil:
		return nil, s.missing
	case len(s.endpoints) > 0:
		return startOutside(s, spec)
	case s.pods != "":
		return attachPods(ctx, s, spec)
	case s.project != nil:
		return startStack(ctx, s, spec)
	case len(s.localNodes) > 0:
		return &inProcess{newClients(s, spec, func(node string) (string, error) { return node, nil }, nil)}, nil
	}
	c, err := startContainers(ctx, s, spec)
	switch {
	case c == nil:
		return nil, err
	case s.separatesRuns():
		return reusable{c, t.topology(spec.Topology)}, err
	}
	return c, err
}

// conn is the connection of one process to one node. If `caller` is nil, conn
// only shows which workloads the system supports.
type conn struct {
	s *system
	caller
	connection
	keySpace
	// If `store` is set, the connection has only this store.
	store any
	// session is only used if the file has the field transactions.
	session *mongowire.Session
}

// connection carries the requests of a caller to one node.
type connection interface {
	io.Closer
	Closed() bool
}

// Stores implements workloads.Stores.
func (c *conn) Stores() (all []any) {
	if c.store != nil {
		return []any{c.store}
	}
	for _, name := range workloadNames() {
		if c.s.supportsWorkload(name) {
			all = append(all, storeOf(name, c.caller, c.keySpace))
		}
	}
	if c.s.collection != "" {
		all = append(all, c.session)
	}
	return all
}

// supportsWorkload returns true if the file describes the operations of a workload.
func (s *system) supportsWorkload(workload string) bool {
	return slices.Contains(s.workloads, workload) || s.requests[workload] != nil
}
