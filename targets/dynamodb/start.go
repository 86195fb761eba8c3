package dynamodb

import (
	"context"
	_ "embed"
	"fmt"
	"net"

	"github.com/aws/aws-sdk-go-v2/aws"

	"github.com/capstan-dev/capstan/cluster/docker"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/deploy"
	"github.com/capstan-dev/capstan/targets/internal/packaged"
)

const port = 8000

//go:embed pom.xml
var pom []byte

//go:embed entry.sh
var entry []byte

func image() docker.Image {
	official := docker.Image{Ref: "amazon/dynamodb-local:2.6.1", Variable: "CAPSTAN_DYNAMODB_IMAGE", Name: "capstan-dynamodb"}
	return packaged.Maven(official, pom, "2.6.1", "/opt/dynamodb/lib")
}

// scyllaImage returns the image of ScyllaDB. This image cannot be built
// locally, because there are no packages of ScyllaDB.
func scyllaImage() docker.Image {
	return docker.Image{Ref: "scylladb/scylla:6.2", Variable: "CAPSTAN_SCYLLA_IMAGE"}
}

// Images implements targets.Images.
func (Target) Images() []docker.Image { return []docker.Image{image(), scyllaImage()} }

// Start implements targets.Target.
func (t Target) Start(ctx context.Context, spec targets.Spec) (targets.System, error) {
	if _, err := targets.FindTopology(t, spec); err != nil {
		return nil, err
	}
	switch spec.Topology {
	case topologyExternal:
		return join(ctx, spec)
	case topologyAlternator:
		return start(ctx, t.Name(), spec, "scylla", scyllaImage(), scyllaNodes)
	}
	return start(ctx, t.Name(), spec, "dynamodb-local", image(), localNode)
}

// Each node gets little memory, because several nodes share a machine.
const (
	memory = 1 << 30
	cpus   = 2
)

type system struct {
	*deploy.Deployment
	*service
}

var _ targets.System = (*system)(nil)

// newSystem returns a system without its deployment.
func newSystem(spec targets.Spec, url string, settings aws.Config) *system {
	s := &system{}
	s.service = &service{spec: spec, table: deploy.PlaceOf(spec), url: url, settings: settings,
		dial: func(ctx context.Context, node string) (net.Conn, error) { return s.Dial(ctx, node, port) }}
	return s
}

func start(ctx context.Context, target string, spec targets.Spec, name string, image docker.Image, nodes func(targets.Spec, string) []docker.NodeSpec) (targets.System, error) {
	s := newSystem(spec, "http://localhost", dummyCredentials())
	d, err := deploy.Start(ctx, spec, deploy.Config{
		Target: target, Portable: true, Images: map[string]docker.Image{name: image}, Memory: memory, CPUs: cpus,
		Settings: configuration(spec),
		Nodes:    func(images map[string]docker.ImageFacts) []docker.NodeSpec { return nodes(spec, images[name].Ref) },
	})
	if d == nil {
		return nil, err
	}
	s.Deployment = d
	return s, err
}

// Ready implements targets.System. Ready creates the table if it is missing.
// Then Ready waits until every node has the table, accepts a write, and returns
// the written value.
func (s *system) Ready(ctx context.Context) error {
	return s.Await(ctx, func(ctx context.Context) error {
		for _, n := range s.Cluster().Nodes {
			if err := s.checkReady(ctx, n); err != nil {
				return deploy.NotReady(n, err)
			}
		}
		return nil
	})
}

// Endpoints implements targets.Endpoints.
func (s *system) Endpoints(node string) []string {
	addr, err := s.Addr(node, port)
	if err != nil {
		return nil
	}
	return []string{"http://" + addr}
}

// localNode returns a node with DynamoDB Local. The node runs as root, because
// the user of the official image cannot write to a new volume.
func localNode(spec targets.Spec, image string) []docker.NodeSpec {
	nodes := docker.BareNodes(1)
	nodes[0].Ports = []int{port}
	nodes[0].Server = &docker.Server{
		Name: "dynamodb-local", Image: image, User: "root", Volumes: []string{"/data"},
		Entrypoint: []string{"/capstan-entry.sh"},
		Cmd:        []string{"-port", fmt.Sprint(port), "-sharedDb", "-dbPath", "/data", "-disableTelemetry"},
		Files:      []docker.File{{Path: "/capstan-entry.sh", Mode: 0o755, Content: entry}},
	}
	return nodes
}

// scyllaNodes returns nodes with ScyllaDB. Every write is a lightweight
// transaction, as the documentation of ScyllaDB recommends for conditional
// writes.
func scyllaNodes(spec targets.Spec, image string) []docker.NodeSpec {
	nodes := docker.BareNodes(spec.Nodes)
	for i := range nodes {
		nodes[i].Ports = []int{port}
		nodes[i].Server = &docker.Server{
			Name: "scylla", Image: image, Volumes: []string{"/var/lib/scylla"},
			Cmd: []string{
				"--listen-address=" + nodes[i].Name, // the image would take all addresses of the host for one
				"--seeds=" + nodes[0].Name, "--smp=1", "--memory=512M", "--overprovisioned=1", "--developer-mode=1",
				fmt.Sprintf("--alternator-port=%d", port), "--alternator-write-isolation=always_use_lwt",
			},
		}
	}
	return nodes
}
