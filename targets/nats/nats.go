// Package nats runs a cluster of NATS servers with JetStream. The workload log uses
// a stream with a subject for each key. The workload queue uses a work-queue stream
// with a consumer for each key.
package nats

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/capstan-dev/capstan/cluster/docker"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/deploy"
	"github.com/capstan-dev/capstan/targets/internal/failover"
	"github.com/capstan-dev/capstan/targets/internal/packaged"
	"github.com/capstan-dev/capstan/targets/internal/promise"
)

// Target is NATS with JetStream.
type Target struct{}

var _ targets.Images = Target{}

// Name implements targets.Target.
func (Target) Name() string { return "nats" }

// Doc implements targets.Target.
func (Target) Doc() string { return "NATS JetStream, streams and work queues with Raft, in Docker" }

const (
	port                     = 4222
	levelSync, levelReplicas = "sync_interval", "replicas"
)

// Topologies implements targets.Target.
func (Target) Topologies() []targets.Topology {
	return []targets.Topology{{
		Name: "cluster", Doc: "servers that elect a leader for each stream", Nodes: 3, Min: 3, Max: 5,
		Faults: append(targets.NetworkFaults(), targets.ContainerFaults()...), Conn: (*conn)(nil), Claims: promises().Claims, Settings: scheme,
		DefaultFaults: failover.Faults(),
		Recovery:      recovery,
		Maintenance:   slices.Sorted(maps.Keys(new(system).tasks())),
		Thresholds:    thresholds(),
		Levels: []targets.Level{
			{Name: levelSync, Doc: "how often a server syncs its files; always: before each acknowledgement", Values: []string{"2m", "1s", "always"}},
			{Name: levelReplicas, Doc: "how many servers hold each stream", Values: []string{"3", "1"}, OfClients: true},
		},
	}}
}

// recovery lets a stream do without the replicas beyond its quorum.
func recovery(spec targets.Spec) targets.Recovery {
	r := failover.Timeout{Usual: 9 * time.Second}.Recovery(spec)
	r.Spare = quorum(spec) - 1
	return r
}

func promises() promise.Table {
	const source = `NATS documentation, "JetStream"`
	return promise.Table{
		Operations: []promise.Row{
			{Workloads: "log", Model: plan.ExactlyOnce, Source: source + `, "Exactly once semantics"`,
				Says: "A message is acknowledged when a quorum of servers has it. This client never sends it again, so the stream has it only once."},
			{Model: plan.AtLeastOnce, Source: source,
				Says: "A message is acknowledged when a quorum of servers has it, and is delivered until a consumer acknowledges it."},
		},
		Losses: []promise.Loss{{At: levelSync + "=2m|1s|server", Faults: []string{"crash"}, Copies: quorum,
			Source: source + `, "Syncing data to disk"`,
			Says:   "Unless sync_interval is always, acknowledged messages may be lost if the operating systems of a quorum fail, or one during another fault."}},
	}
}

// quorum returns how many servers have a message when it is acknowledged.
func quorum(spec targets.Spec) int {
	replicas, _ := strconv.Atoi(spec.Levels[levelReplicas])
	return replicas/2 + 1
}

// Images implements targets.Images.
func (Target) Images() []docker.Image {
	return []docker.Image{packaged.Go(docker.Image{Ref: "nats:2.15", Variable: "CAPSTAN_NATS_IMAGE"}, "github.com/nats-io/nats-server/v2", "v2.15.3")}
}

type system struct {
	*deploy.Deployment
	// run counts the earlier runs on this cluster.
	run int
	streams
	// tested is the stream of the run's workload. On a cluster that is used again, only the first message tells.
	tested atomic.Pointer[string]
	// created is true once the streams of this run have existed, and readable if all replicas of the log answer reads.
	created, readable bool
	// whole is true once all replicas have had them.
	whole bool
	// missing has the time since which each node has said that a stream or a consumer does not exist.
	missing  map[string]time.Time
	vanished atomic.Pointer[string]
}

var _ targets.Tunable = (*system)(nil)

// Fresh implements targets.Reusable.
func (s *system) Fresh() targets.System { return s.FreshAt(s.Spec.Levels) }

// FreshAt implements targets.Tunable.
func (s *system) FreshAt(levels map[string]string) targets.System {
	s.Spec.Levels = levels
	next := &system{Deployment: s.Deployment, run: s.run + 1, streams: streamsOf(s.run + 1), missing: map[string]time.Time{}}
	next.equipCluster()
	return next
}

func (s *system) equipCluster() {
	s.Cluster().Primaries = func(ctx context.Context) ([]string, error) { return s.FindNodes(ctx, s.Members(), s.leads) }
	s.Cluster().Maintenance = s.tasks()
}

// Start implements targets.Target.
func (t Target) Start(ctx context.Context, spec targets.Spec) (targets.System, error) {
	if _, err := targets.FindTopology(t, spec); err != nil {
		return nil, err
	}
	s := &system{streams: streamsOf(0), missing: map[string]time.Time{}}
	s.tested.Store(&s.log)
	if spec.Workload == "queue" {
		s.tested.Store(&s.queue)
	}
	d, err := deploy.Start(ctx, spec, deploy.Config{
		Target: t.Name(), Portable: true, Images: map[string]docker.Image{"nats": t.Images()[0]}, Memory: 512 << 20, CPUs: 1,
		Settings: s.configuration(spec),
		Nodes:    func(images map[string]docker.ImageFacts) []docker.NodeSpec { return nodes(spec, images["nats"].Ref) },
	})
	if d == nil {
		return nil, err
	}
	s.Deployment = d
	if err == nil {
		s.equipCluster()
	}
	return s, err
}

func nodes(spec targets.Spec, image string) []docker.NodeSpec {
	nodes := docker.BareNodes(spec.Nodes)
	for i := range nodes {
		nodes[i].Ports = []int{port, monitorPort}
		nodes[i].Server = &docker.Server{
			Name: "nats", Image: image, Volumes: []string{"/data"}, Entrypoint: []string{"nats-server", "--config", "/capstan/nats.conf"},
		}
	}
	return nodes
}
