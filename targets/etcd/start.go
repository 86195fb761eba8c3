package etcd

import (
	"context"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/cluster/docker"
	"github.com/capstan-dev/capstan/internal/watchstream"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/deploy"
	"github.com/capstan-dev/capstan/targets/internal/packaged"
)

const (
	program    = "/usr/local/bin/etcd"
	clientPort = 2379
	peerPort   = "2380"

	// Each member gets little memory, because several members share a machine.
	memory = 512 << 20
	cpus   = 1
)

// build compiles etcd. Release 3.4 is not a Go module, so it comes from Debian's package.
const build = `mkdir /out \
 && case $VERSION in \
    v3.4*) apt-get install -y --no-install-recommends etcd-server \
        && cp /usr/bin/etcd /out/ ;; \
    *) go get go.etcd.io/etcd/server/v3@$VERSION \
        && go build -trimpath -ldflags='-s -w' -o /out/etcd go.etcd.io/etcd/server/v3 ;; \
    esac \
 && /out/etcd --version | tee /dev/stderr | grep -q "^etcd Version: ${VERSION#v}\(\.\|$\)"`

func image() docker.Image {
	// The official images of etcd are in several registries, and the user must
	// choose one.
	official := docker.Image{Variable: "CAPSTAN_ETCD_IMAGE", Name: "capstan-etcd", Module: "go.etcd.io/etcd/server/v3"}
	return packaged.WithGo(official, "v3.7.3", build, "RUN mkdir -p /var/lib/etcd")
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
	s := &system{}
	d, err := deploy.Start(ctx, spec, deploy.Config{
		Target: t.Name(), Portable: true, Images: map[string]docker.Image{"etcd": image()},
		Nodes:  func(images map[string]docker.ImageFacts) []docker.NodeSpec { return s.nodes(spec, images["etcd"]) },
		Memory: memory, CPUs: cpus, Settings: s.configuration(spec),
	})
	if d == nil {
		return nil, err
	}
	s.Deployment = d
	if err == nil {
		s.Cluster().Primaries = s.primaries
		s.Cluster().Members = s.members()
		s.Cluster().Maintenance = s.maintenance()
	}
	return s, err
}

type system struct {
	*deploy.Deployment
	volume string // the folder in which the members store their data
	prefix string // the prefix of the run's keys; empty if the run has the whole system to itself
	token  token
	flags  []string          // the settings
	tuned  map[string]string // the levels of a later run on the same cluster
}

var (
	_ targets.Tunable   = (*system)(nil)
	_ targets.Endpoints = (*system)(nil)
)

// Fresh implements targets.Reusable.
func (s *system) Fresh() targets.System { return s.FreshAt(s.tuned) }

// FreshAt implements targets.Tunable.
func (s *system) FreshAt(levels map[string]string) targets.System {
	return &system{Deployment: s.Deployment, volume: s.volume, flags: s.flags, prefix: deploy.PlaceName() + "/", tuned: levels}
}

func (s *system) levels() map[string]string {
	if s.tuned != nil {
		return s.tuned
	}
	return s.Spec.Levels
}

func (s *system) watchesHave(part string) bool {
	return slices.Contains(targets.SplitParts(s.levels()[watchstream.Level]), part)
}

func (s *system) nodes(spec targets.Spec, image docker.ImageFacts) []docker.NodeSpec {
	nodes := docker.BareNodes(spec.Nodes)
	var names []string
	for _, n := range nodes {
		names = append(names, n.Name)
	}
	volumes := image.Volumes
	if len(volumes) == 0 {
		volumes = []string{"/var/lib/etcd"}
	}
	s.volume = volumes[0]
	for i := range nodes {
		nodes[i].Ports = []int{clientPort}
		nodes[i].Server = &docker.Server{
			Name: "etcd", Image: image.Ref, Volumes: volumes,
			// The official image has no shell, so all settings are arguments.
			Entrypoint: []string{program},
			Cmd:        arguments(s.volume, nodes[i].Name, "new", names),
		}
	}
	return nodes
}

// arguments returns the arguments that start a member, without its settings. The
// parameter `members` lists all members of the cluster. The parameter `state`
// says whether the cluster is "new" or "existing". The arguments about the
// cluster only have an effect if the disk of the member is empty.
func arguments(volume, node, state string, members []string) []string {
	var urls []string
	for _, m := range members {
		urls = append(urls, m+"="+peerURL(m))
	}
	return []string{
		"--name", node,
		"--data-dir", volume + "/capstan",
		"--listen-client-urls", "http://0.0.0.0:2379", "--advertise-client-urls", "http://" + node + ":2379",
		"--listen-peer-urls", "http://0.0.0.0:" + peerPort, "--initial-advertise-peer-urls", peerURL(node),
		"--initial-cluster", strings.Join(urls, ","), "--initial-cluster-state", state,
	}
}

func peerURL(node string) string { return "http://" + node + ":" + peerPort }

// Endpoints implements targets.Endpoints.
func (s *system) Endpoints(node string) []string {
	addr, err := s.Addr(node, clientPort)
	if err != nil {
		return nil
	}
	return []string{"http://" + addr}
}
