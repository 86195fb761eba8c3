package riak

import (
	"context"
	_ "embed"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/cluster/docker"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/deploy"
)

const (
	port = 8098

	// The limits are chosen so that five nodes fit into 8 GiB.
	memory = 1536 << 20
	cpus   = 2

	admin = "/capstan-admin.sh"
	data  = "/var/lib/riak"
)

//go:embed entry.sh
var entry []byte

//go:embed admin.sh
var adminScript []byte

// image has no default, because the official images end before release 3.
func image() docker.Image {
	return docker.Image{Variable: "CAPSTAN_RIAK_IMAGE"}
}

// Images implements targets.Images.
func (Target) Images() []docker.Image { return []docker.Image{image()} }

type system struct {
	*deploy.Deployment
	// formed is true if the ring is formed and its bucket types are
	// created.
	formed atomic.Bool
	// damaged is true if a disk was damaged during the run, or if a
	// node was killed, because its last record may then be incomplete.
	damaged atomic.Bool
}

var (
	_ targets.System    = (*system)(nil)
	_ targets.Endpoints = (*system)(nil)
)

// Start implements targets.Target.
func (t Target) Start(ctx context.Context, spec targets.Spec) (targets.System, error) {
	if _, err := targets.FindTopology(t, spec); err != nil {
		return nil, err
	}
	if err := checkQuorums(spec.Levels); err != nil {
		return nil, err
	}
	s := &system{}
	d, err := deploy.Start(ctx, spec, deploy.Config{
		Target: t.Name(), Images: map[string]docker.Image{"riak": image()},
		Nodes:  func(images map[string]docker.ImageFacts) []docker.NodeSpec { return nodes(spec, images["riak"]) },
		Memory: memory, CPUs: cpus, Settings: s.configuration(spec),
	})
	if d == nil {
		return nil, err
	}
	s.Deployment = d
	if err == nil {
		c := d.Cluster()
		c.Why["Primaries"] = "every node accepts writes"
		c.Why["Members"] = "a node must hand over all its data before it leaves the ring, which capstan does not support"
		c.Disks, c.Procs = recordingDisks{c.Disks, &s.damaged}, recordingKills{c.Procs, &s.damaged}
	}
	return s, err
}

// checkQuorums returns an error if a request would need more replicas than
// there are. Riak refuses all of these requests.
func checkQuorums(levels map[string]string) error {
	if levels[levelResolve] == resolveStrong { // consensus has quorums of its own
		return nil
	}
	replicas, err := strconv.Atoi(levels[levelReplicas])
	if err != nil {
		return nil
	}
	for _, name := range []string{levelR, levelW, levelDW, levelPR, levelPW} {
		if n, err := strconv.Atoi(levels[name]); err == nil && n > replicas {
			return fmt.Errorf("level %s=%d needs more replicas than n_val=%d; want at most %d", name, n, replicas, replicas)
		}
	}
	return nil
}

// recordingDisks is a cluster.Disks that records when a disk is damaged.
type recordingDisks struct {
	cluster.Disks
	damaged *atomic.Bool
}

// Damage implements cluster.Disks.
func (w recordingDisks) Damage(ctx context.Context, node string, d cluster.Damage) ([]string, error) {
	w.damaged.Store(true)
	return w.Disks.Damage(ctx, node, d)
}

// recordingKills is a cluster.Processes that records when a process is killed.
type recordingKills struct {
	cluster.Processes
	damaged *atomic.Bool
}

// Kill implements cluster.Processes.
func (w recordingKills) Kill(ctx context.Context, node string) error {
	w.damaged.Store(true)
	return w.Processes.Kill(ctx, node)
}

func nodes(spec targets.Spec, image docker.ImageFacts) []docker.NodeSpec {
	nodes := docker.BareNodes(spec.Nodes)
	volumes := slices.Clone(image.Volumes)
	if !slices.Contains(volumes, data) {
		volumes = append(volumes, data)
	}
	for i := range nodes {
		nodes[i].Ports = []int{port}
		nodes[i].Server = &docker.Server{
			Name: "riak", Image: image.Ref, User: "root", Volumes: volumes, Env: environment(spec),
			Entrypoint: []string{"/bin/sh", "/capstan-entry.sh"},
			Files: []docker.File{
				{Path: "/capstan-entry.sh", Mode: 0o755, Content: entry},
				{Path: admin, Mode: 0o755, Content: adminScript},
			},
		}
	}
	return nodes
}

// environment returns the variables for the entry script.
func environment(spec targets.Spec) []string {
	strong := "off"
	if spec.Levels[levelResolve] == resolveStrong {
		strong = "on"
	}
	// Riak's documentation requires at least 3 here, even with fewer replicas.
	replicas, err := strconv.Atoi(spec.Levels[levelReplicas])
	if err != nil {
		replicas = 3
	}
	return []string{
		"STRONG=" + strong,
		"NET_TICKTIME=" + spec.Levels[levelTick],
		"DISTINCT=" + strconv.Itoa(min(max(replicas, 3), spec.Nodes)),
	}
}

// Endpoints implements targets.Endpoints.
func (s *system) Endpoints(node string) []string {
	addr, err := s.Addr(node, port)
	if err != nil {
		return nil
	}
	return []string{"http://" + addr}
}
