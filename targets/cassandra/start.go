package cassandra

import (
	"context"
	_ "embed"
	"sync/atomic"
	"time"

	"github.com/capstan-dev/capstan/cluster/docker"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/deploy"
	"github.com/capstan-dev/capstan/targets/internal/packaged"
	"github.com/capstan-dev/capstan/targets/internal/releases"
)

const port = 9042

//go:embed pom.xml
var pom []byte

//go:embed entry.sh
var entry []byte

//go:embed logback.xml
var logback []byte

func image() docker.Image {
	official := docker.Image{Ref: "cassandra:5.0", Variable: "CAPSTAN_CASSANDRA_IMAGE", Name: "capstan-cassandra"}
	const java = `[ "${VERSION%%.*}" -lt 5 ] && echo 8 || echo 17`
	return packaged.MavenOnJava(java, official, pom, "5.0.9", "/opt/cassandra/lib",
		"ENV CASSANDRA_HOME=/opt/cassandra",
		"RUN groupadd -r cassandra --gid=999 && useradd -r -g cassandra --uid=999 cassandra && install -d -o cassandra -g cassandra -m 1777 /var/lib/cassandra")
}

// Images implements targets.Images.
func (Target) Images() []docker.Image { return []docker.Image{image()} }

// Start implements targets.Target.
func (t Target) Start(ctx context.Context, spec targets.Spec) (targets.System, error) {
	if _, err := targets.FindTopology(t, spec); err != nil {
		return nil, err
	}
	if spec.Topology == external {
		return join(spec)
	}
	if err := releases.Check(spec, "cassandra", "3.0", "it keeps its schema in other tables"); err != nil {
		return nil, err
	}
	s := &system{ring: newRing(spec), keyspace: "capstan"}
	d, err := deploy.Start(ctx, spec, deploy.Config{
		Target: t.Name(), Portable: true, Images: map[string]docker.Image{"cassandra": image()},
		Nodes: func(images map[string]docker.ImageFacts) []docker.NodeSpec {
			return nodes(spec, s.ring, images["cassandra"])
		},
		Roles: s.ring.roles(), Memory: memory, CPUs: cpus, Now: s.nodeTime, Settings: s.configuration(spec),
	})
	if d == nil {
		return nil, err
	}
	s.Deployment = d
	if err == nil {
		s.Cluster().Members, s.Cluster().Maintenance = s.members(), s.tasks()
		s.Cluster().Why["Primaries"] = "Cassandra has no leader: every node takes requests"
	}
	return s, err
}

// Each node gets little memory, because several nodes share a machine. A Java
// virtual machine needs about as much memory outside of its heap as for the
// heap.
const (
	memory = 1400 << 20
	cpus   = 2
	heap   = "448M"
)

type system struct {
	*deploy.Deployment
	ring     ring
	keyspace string // the keyspace of the run
	// schemaWait is how long the driver waits until all nodes have a changed
	// schema. schemaWait is 0 if Ready can ask each node.
	schemaWait time.Duration
	// oldProtocol is true after a node has refused version 5 of the protocol, as those before Cassandra 4 do.
	oldProtocol atomic.Bool
}

var _ targets.Tunable = (*system)(nil)

// Fresh implements targets.Reusable.
func (s *system) Fresh() targets.System { return s.FreshAt(s.Spec.Levels) }

// FreshAt implements targets.Tunable.
func (s *system) FreshAt(levels map[string]string) targets.System {
	s.Spec.Levels = levels
	next := &system{Deployment: s.Deployment, ring: s.ring, keyspace: deploy.PlaceName()}
	if s.Cluster().Maintenance != nil {
		s.Cluster().Maintenance = next.tasks()
	}
	return next
}

func nodes(spec targets.Spec, r ring, image docker.ImageFacts) []docker.NodeSpec {
	nodes := docker.BareNodes(spec.Nodes)
	for i := range nodes {
		name := nodes[i].Name
		nodes[i].Ports = []int{port}
		nodes[i].Server = &docker.Server{
			Name: "cassandra", Image: image.Ref, User: "cassandra", Volumes: []string{"/var/lib/cassandra"},
			Env:        []string{"HEAP=" + heap},
			Entrypoint: []string{"/capstan/entry.sh"},
			Cmd:        startFlags(),
			Files: []docker.File{
				{Path: "/capstan/entry.sh", Mode: 0o755, Content: entry},
				{Path: "/capstan/logback.xml", Mode: 0o644, Content: logback},
				{Path: "/capstan/cassandra-rackdc.properties", Mode: 0o644, Content: r.rackFile(name)},
			},
		}
	}
	return nodes
}

// startFlags returns options that shorten the start of a new cluster. These
// options are safe because no node has data yet.
func startFlags() []string {
	return []string{
		"-Dcassandra.skip_wait_for_gossip_to_settle=0",
		"-Dcassandra.ring_delay_ms=2000",
		"-Dcassandra.superuser_setup_delay_ms=0",
		// If a node has missed a schema change, it asks for this change after 5
		// s instead of a minute.
		"-Dcassandra.migration_delay_ms=5000",
		"-Dcassandra.schema_pull_interval_ms=10000",
		// 60 s is the usual value in Cassandra. Without this option, the short
		// ring delay above would reduce the value to 4 s. The other nodes would
		// then remove a node that starts slowly, and this node would miss all
		// schema changes.
		"-Dcassandra.gossip_quarantine_delay_ms=60000",
	}
}
