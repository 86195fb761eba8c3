package redis

import (
	"context"
	"embed"
	"fmt"
	"io/fs"
	"strconv"
	"strings"

	"github.com/capstan-dev/capstan/cluster/docker"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/deploy"
	"github.com/capstan-dev/capstan/targets/internal/packaged"
	"github.com/capstan-dev/capstan/targets/internal/releases"
)

const (
	serverPort   = 6379
	sentinelPort = 26379

	// Each node gets little memory, because many nodes share a machine.
	memory         = 256 << 20
	sentinelMemory = 128 << 20
	cpus           = 1

	sentinels = 3
	// monitorName is the name under which sentinels monitor the servers.
	monitorName = "capstan"
	// storeNode is the node with the data that Redlock's locks protect.
	storeNode = "store"
)

//go:embed image
var imageFiles embed.FS

//go:embed entry.sh
var entry []byte

// image has the one release of Debian. The others come from conda-forge.
func image() docker.Image {
	files, err := fs.Sub(imageFiles, "image")
	if err != nil {
		panic("redis: embedded image files: " + err.Error())
	}
	official := docker.Image{Ref: "redis:7", Variable: "CAPSTAN_REDIS_IMAGE", Name: "capstan-redis", Files: files}
	return packaged.Conda(official, "redis-server", "7.4", "RUN useradd --system redis && install -d -o redis -g redis /data")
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
	if err := releases.Check(spec, "redis", "6.2", "its servers and sentinels cannot find each other by name"); err != nil {
		return nil, err
	}
	s := &system{}
	roles, serving := nodeLayout(spec)
	d, err := deploy.Start(ctx, spec, deploy.Config{
		Target: t.Name(), Portable: true, Images: map[string]docker.Image{"redis": image()},
		Nodes: func(images map[string]docker.ImageFacts) []docker.NodeSpec { return nodes(spec, images["redis"]) },
		Roles: roles, Serving: serving,
		Memory: memory, CPUs: cpus, Now: s.nodeTime, Settings: s.configuration(spec),
	})
	if d == nil {
		return nil, err
	}
	s.Deployment = d
	if err == nil {
		if spec.Topology != redlock {
			s.Cluster().Primaries = s.primaries
		}
		s.Cluster().Members, s.Cluster().Maintenance = s.members(), s.tasks()
	}
	return s, err
}

type system struct {
	*deploy.Deployment
	formed bool   // true if the nodes of a Redis Cluster have met
	run    string // see session
}

var (
	_ targets.Tunable   = (*system)(nil)
	_ targets.Endpoints = (*system)(nil)
)

// Fresh implements targets.Reusable.
func (s *system) Fresh() targets.System { return s.FreshAt(s.Spec.Levels) }

// FreshAt implements targets.Tunable.
func (s *system) FreshAt(levels map[string]string) targets.System {
	s.Spec.Levels = levels
	return &system{Deployment: s.Deployment, formed: s.formed, run: deploy.PlaceName() + ":"}
}

// nodeLayout returns the roles of the nodes, and the nodes that clients connect
// to. Both results are nil if all nodes have the same role.
func nodeLayout(spec targets.Spec) (roles map[string]string, serving []string) {
	for _, n := range docker.BareNodes(spec.Nodes) {
		serving = append(serving, n.Name)
	}
	switch spec.Topology {
	case sentinel:
		roles = map[string]string{}
		for _, n := range serving {
			roles[n] = "server"
		}
		for i := range sentinels {
			roles[sentinelName(i)] = "sentinel"
		}
		return roles, serving
	case sharded:
		// All keys are in one slot, because they contain the constant `tag`.
		// Only these two nodes have this slot: a primary and its replica.
		return nil, []string{serving[0], serving[shards]}
	case redlock:
		roles = map[string]string{storeNode: "store"}
		for _, n := range serving {
			roles[n] = "lock"
		}
		return roles, []string{storeNode}
	}
	return nil, nil
}

func sentinelName(i int) string { return "s" + strconv.Itoa(i+1) }

// isSentinel returns true if a node is a sentinel and has no data.
func (s *system) isSentinel(node string) bool { return s.Cluster().Roles[node] == "sentinel" }

// servers returns the nodes with data, in order.
func (s *system) servers() (names []string) {
	for _, n := range s.Members() {
		if !s.isSentinel(n) {
			names = append(names, n)
		}
	}
	return names
}

func nodes(spec targets.Spec, image docker.ImageFacts) []docker.NodeSpec {
	nodes := docker.BareNodes(spec.Nodes)
	primary := nodes[0].Name
	for i := range nodes {
		conf := serverConf(spec, nodes[i].Name)
		if spec.Topology == sentinel && i > 0 {
			conf = append(conf, fmt.Sprintf("replicaof %s %d", primary, serverPort))
		}
		addServer(spec, image, &nodes[i], "server", serverPort, conf)
	}
	switch spec.Topology {
	case sentinel:
		for i := range sentinels {
			n := docker.NodeSpec{Name: sentinelName(i)}
			addServer(spec, image, &n, "sentinel", sentinelPort, sentinelConf(n.Name))
			n.Server.Memory = sentinelMemory
			n.Server.Env = append(n.Server.Env, "PRIMARY="+primary, "REPLICAS="+strconv.Itoa(spec.Nodes-1))
			nodes = append(nodes, n)
		}
	case redlock:
		n := docker.NodeSpec{Name: storeNode}
		addServer(spec, image, &n, "server", serverPort, serverConf(spec, n.Name))
		nodes = append(nodes, n)
	}
	return nodes
}

func addServer(spec targets.Spec, image docker.ImageFacts, n *docker.NodeSpec, role string, port int, conf []string) {
	volumes := image.Volumes
	if len(volumes) == 0 {
		volumes = []string{"/data"}
	}
	durable := ""
	if spec.Disk != "" && spec.Disk != string(docker.DiskPlain) {
		durable = "1"
	}
	n.Ports = []int{port}
	n.Server = &docker.Server{
		Name: "redis", Image: image.Ref, User: "redis", Volumes: volumes,
		Env:        []string{"ROLE=" + role, "DURABLE=" + durable, "CONF=" + strings.Join(conf, "\n")},
		Entrypoint: []string{"/capstan-entry.sh"},
		Files:      []docker.File{{Path: "/capstan-entry.sh", Mode: 0o755, Content: entry}},
	}
}

// The option in `everywhere` makes the server also listen on IPv6, because node
// names may resolve to IPv6 addresses.
const everywhere = "bind * -::*"

// serverConf returns the part of a server's configuration that is not made of settings.
func serverConf(spec targets.Spec, name string) []string {
	conf := []string{fmt.Sprintf("port %d", serverPort), everywhere, "dir /data"}
	if spec.Topology == sentinel {
		conf = append(conf, "replica-announce-ip "+name)
	}
	return conf
}

// sentinelConf does the same for a sentinel. It has names instead of addresses, because
// the addresses are not known before the network exists. It listens everywhere
// by default; with `everywhere`, Redis 6 would connect from the loopback address.
func sentinelConf(name string) []string {
	return []string{
		fmt.Sprintf("port %d", sentinelPort), "protected-mode no", "dir /data",
		"sentinel resolve-hostnames yes", "sentinel announce-hostnames yes", "sentinel announce-ip " + name,
	}
}

// Endpoints implements targets.Endpoints.
func (s *system) Endpoints(node string) []string {
	addr, err := s.Addr(node, s.port(node))
	if err != nil {
		return nil
	}
	return []string{"redis://" + addr}
}

func (s *system) port(node string) int {
	if s.isSentinel(node) {
		return sentinelPort
	}
	return serverPort
}
