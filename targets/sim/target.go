// Package sim is the built-in target. The target has small but real replication
// protocols, which run on simulated nodes in virtual time. The topologies cover
// the choices that the CAP theorem allows. Planted bugs test whether the
// checkers find anomalies.
package sim

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	world "github.com/capstan-dev/capstan/cluster/sim"
	"github.com/capstan-dev/capstan/internal/faultkinds"
	"github.com/capstan-dev/capstan/internal/output"
	"github.com/capstan-dev/capstan/nemesis"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/internal/promise"
)

// Target is the built-in target. The zero value is ready for use.
type Target struct{}

// Name implements targets.Target.
func (Target) Name() string { return "sim" }

// Doc implements targets.Target.
func (Target) Doc() string {
	return "replication protocols on simulated nodes in virtual time; needs nothing, and the same seed gives the same history"
}

// Topologies implements targets.Target.
func (Target) Topologies() []targets.Topology {
	var all []targets.Topology
	for _, t := range topologies() {
		all = append(all, t.describe())
	}
	return all
}

// topology describes one of the replication protocols.
type topology struct {
	name, doc string
	nodes     int
	min       int
	levels    []targets.Level
	conn      io.Closer
	// connect limits a connection to the operations of the
	// topology.
	connect func(*conn) io.Closer
	boot    func(levels map[string]string) world.Boot
	// promises lists what the design promises; the first row that fits counts.
	promises []promise.Row
	recovery targets.Recovery
	// hasPrimary is true if the topology has a primary.
	hasPrimary bool
	// transfers is true if the primary can hand over its role.
	transfers bool
}

const (
	defaultNodes = 5
	mostNodes    = 99
)

func (t topology) describe() targets.Topology {
	return targets.Topology{
		Name:     t.name,
		Doc:      t.doc,
		Claims:   t.claims,
		Recovery: func(targets.Spec) targets.Recovery { return t.recovery },
		Nodes:    t.nodes,
		Min:      t.min,
		Max:      mostNodes,
		Levels:   append(t.levels[:len(t.levels):len(t.levels)], bugLevel(t.name)),
		Faults:   t.faults(),
		Conn:     t.conn,
	}
}

func (t topology) claims(spec targets.Spec) targets.Claims {
	rows := slices.Clone(t.promises)
	for i := range rows {
		rows[i].Source = "the design of the simulated protocol"
	}
	return promise.Table{Operations: rows}.Claims(spec)
}

// faults lists the kinds of faults that the simulated nodes can
// have.
func (t topology) faults() []string {
	powers := nemesis.PeerLinks | nemesis.ClientLinks | nemesis.Traffic | faultkinds.OnProcesses | nemesis.Clocks | nemesis.Disks
	all := append(faultkinds.Within(powers), nemesis.Mix().Name)
	if t.transfers {
		all = append(all, faultkinds.Within(nemesis.Handover)...)
	}
	return all
}

func bugLevel(topology string) targets.Level {
	l := targets.Level{Name: "bug", Doc: "a planted bug, for tests of checkers", Values: []string{noBug}, Fixed: true}
	for _, b := range PlantedBugs() {
		if b.Topology == topology {
			l.Values = append(l.Values, b.Name)
		}
	}
	return l
}

// Start implements targets.Target.
func (Target) Start(ctx context.Context, spec targets.Spec) (targets.System, error) {
	for _, t := range topologies() {
		if t.name == spec.Topology {
			return start(ctx, t, spec)
		}
	}
	return nil, fmt.Errorf("start sim: no topology %q", spec.Topology)
}

func start(ctx context.Context, t topology, spec targets.Spec) (targets.System, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if spec.Nodes < t.min || spec.Nodes > mostNodes {
		return nil, fmt.Errorf("start sim/%s: %d nodes, want %d to %d", t.name, spec.Nodes, t.min, mostNodes)
	}
	var nodes []string
	for i := range spec.Nodes {
		nodes = append(nodes, fmt.Sprintf("n%d", i+1))
	}
	return build(t, spec, world.LAN(spec.Seed, nodes)), nil
}

func build(t topology, spec targets.Spec, cfg world.Config) *system {
	s := &system{topology: t, spec: spec, nodes: cfg.Nodes}
	s.world = world.NewWorld(cfg, t.boot(spec.Levels))
	s.cluster = s.world.Cluster()
	if t.transfers {
		s.cluster.Members = &cluster.Members{Transfer: s.transfer}
	}
	if t.hasPrimary {
		s.cluster.Primaries = s.primaries
	} else {
		s.cluster.Why["Primaries"] = "sim/" + t.name + " has no primary: all nodes are alike"
	}
	return s
}

// system is a started topology.
type system struct {
	topology topology
	spec     targets.Spec
	nodes    []string
	world    *world.World
	cluster  *cluster.Cluster
	// Both have a client for each node, which asks for its role. Each client has its own
	// random delays, so what the observers ask changes no history.
	askers, observers []*world.Client
}

// Cluster implements targets.System.
func (s *system) Cluster() *cluster.Cluster { return s.cluster }

// Open implements targets.System.
func (s *system) Open(ctx context.Context, node string, process int) (io.Closer, error) {
	client, err := s.world.Dial(ctx, node, process)
	if err != nil {
		return nil, err
	}
	return s.topology.connect(&conn{node: node, client: client}), nil
}

// Versions implements targets.System.
func (s *system) Versions() map[string]string {
	v := map[string]string{"sim": "built in"}
	info, ok := debug.ReadBuildInfo()
	if !ok || s.topology.name != "raft" {
		return v
	}
	for _, m := range info.Deps {
		if m.Path == "go.etcd.io/raft/v3" {
			v[m.Path] = m.Version
		}
	}
	return v
}

// Logs implements targets.System.
func (s *system) Logs(_ context.Context, dir string) error {
	head := fmt.Appendf(nil, "# virtual seconds since the cluster began; the first client connected at %.6f\n", s.world.Opened().Seconds())
	for _, node := range s.nodes {
		at := filepath.Join(dir, node)
		if err := os.MkdirAll(at, 0o755); err != nil {
			return fmt.Errorf("write logs of %s: %w", node, err)
		}
		text := append(head[:len(head):len(head)], s.world.NodeLog(node)...)
		if err := output.Write(filepath.Join(at, "node.log"), output.NodeLog, text); err != nil {
			return fmt.Errorf("write logs of %s: %w", node, err)
		}
	}
	return nil
}

// Close implements targets.System. Close ignores Spec.Keep, because a simulated
// cluster cannot be kept.
func (s *system) Close(context.Context) error {
	s.world.Close()
	return nil
}

// roleTimeout is the time limit for a node to report its role. A healthy node
// is always faster.
const roleTimeout = 200 * time.Millisecond

// roles asks all nodes for their roles in parallel. The role of a
// node that does not answer is nil.
func (s *system) roles(ctx context.Context, askers *[]*world.Client) ([]*role, error) {
	for _, node := range s.nodes[len(*askers):] {
		c, err := s.world.Watch(node)
		if err != nil {
			return nil, err
		}
		*askers = append(*askers, c)
	}
	limit, cancel := s.world.WithTimeout(ctx, roleTimeout)
	defer cancel()
	var calls []*world.Call
	for _, c := range *askers {
		calls = append(calls, c.Start(askRole{}))
	}
	all := make([]*role, len(calls))
	for i, c := range calls {
		if v, err := c.Finish(limit); err == nil {
			r := v.(role)
			all[i] = &r
		}
	}
	return all, ctx.Err()
}

// primaries returns the nodes that believe that they are primary.
func (s *system) primaries(ctx context.Context) ([]string, error) {
	return s.askPrimaries(ctx, &s.askers)
}

// ObservePrimaries is like primaries, for the harness's count of the changes of leader.
func (s *system) ObservePrimaries(ctx context.Context) ([]string, error) {
	return s.askPrimaries(ctx, &s.observers)
}

func (s *system) askPrimaries(ctx context.Context, askers *[]*world.Client) ([]string, error) {
	roles, err := s.roles(ctx, askers)
	if err != nil {
		return nil, fmt.Errorf("ask for primaries: %w", err)
	}
	var names []string
	for i, r := range roles {
		if r != nil && r.primary == i {
			names = append(names, s.nodes[i])
		}
	}
	return names, nil
}
