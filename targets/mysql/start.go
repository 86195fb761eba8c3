package mysql

import (
	"context"
	"embed"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/cluster/docker"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/deploy"
	"github.com/capstan-dev/capstan/targets/internal/myclient"
)

const port = 3306

//go:embed image
var imageFiles embed.FS

//go:embed entry.sh
var entry []byte

//go:embed users.sql
var users []byte

func imageFolder() fs.FS {
	files, err := fs.Sub(imageFiles, "image")
	if err != nil {
		panic("mysql: embedded image files: " + err.Error())
	}
	return files
}

// Images implements targets.Images.
func (Target) Images() []docker.Image { return []docker.Image{ofMariaDB().image, ofMySQL().image} }

// Each node gets little memory, because several nodes share a machine.
const (
	memory = 1 << 30
	cpus   = 2
)

type system struct {
	*deploy.Deployment
	dialect dialect
	// database contains the tables of the run.
	database string
	// primary records which node is primary, except for Galera. If
	// another node becomes primary, data that this node does not have is
	// discarded.
	primary *deploy.Primary
	// prepared is true after the tables were prepared for the forms of the run.
	prepared bool
}

var (
	_ targets.Tunable   = (*system)(nil)
	_ targets.Endpoints = (*system)(nil)
)

// Fresh implements targets.Reusable.
func (s *system) Fresh() targets.System {
	next := &system{Deployment: s.Deployment, dialect: s.dialect, database: deploy.PlaceName(), primary: s.primary}
	s.Cluster().Maintenance = next.maintenance()
	return next
}

// FreshAt implements targets.Tunable.
func (s *system) FreshAt(at map[string]string) targets.System {
	s.SetClientLevels(levels(myclient.Reads()), at)
	return s.Fresh()
}

// Start implements targets.Target.
func (t Target) Start(ctx context.Context, spec targets.Spec) (targets.System, error) {
	if _, err := targets.FindTopology(t, spec); err != nil {
		return nil, err
	}
	if spec.Topology == external {
		return join(spec)
	}
	name := dialectName(spec)
	if err := checkRelease(spec); err != nil {
		return nil, err
	}
	s := &system{dialect: dialectOf(spec.Levels[levelServer]), database: "capstan", primary: deploy.NewPrimary("n1")}
	d, err := deploy.Start(ctx, spec, deploy.Config{
		Target: t.Name(), Portable: true, Images: map[string]docker.Image{name: s.dialect.image},
		Nodes:  func(images map[string]docker.ImageFacts) []docker.NodeSpec { return s.nodes(spec, images[name].Ref) },
		Memory: memory, CPUs: cpus, Now: s.nodeTime, Settings: s.configuration(spec),
	})
	if d == nil {
		return nil, err
	}
	s.Deployment = d
	if err == nil {
		s.Cluster().Members = s.members()
		s.Cluster().Maintenance = s.maintenance()
		s.Cluster().Primaries = s.primaries
		if spec.Topology == galera {
			s.Cluster().Primaries = nil
			s.Cluster().Why["Primaries"] = "in a Galera cluster every node accepts writes"
		}
	}
	return s, err
}

func dialectName(spec targets.Spec) string {
	if spec.Levels[levelServer] == mySQL {
		return mySQL
	}
	return mariaDB
}

func (s *system) server() string { return dialectName(s.Spec) }

func (s *system) nodes(spec targets.Spec, image string) []docker.NodeSpec {
	nodes := docker.BareNodes(spec.Nodes)
	var names []string
	for _, n := range nodes {
		names = append(names, n.Name)
	}
	env := []string{}
	if spec.Topology == galera {
		env = append(env, "NODES="+strings.Join(names, ","))
	}
	primary, replica := s.roles(spec)
	env = append(env, "PRIMARY_ARGS="+strings.Join(primary, " "), "REPLICA_ARGS="+strings.Join(replica, " "))
	for i := range nodes {
		nodes[i].Ports = []int{port}
		nodes[i].Server = &docker.Server{
			Name: dialectName(spec), Image: image, User: "mysql", Volumes: []string{"/var/lib/mysql"},
			Env:        append([]string{"NODE=" + nodes[i].Name}, env...),
			Entrypoint: []string{"/capstan-entry.sh"},
			Cmd:        append(s.options(spec), "--report-host="+nodes[i].Name),
			Files: []docker.File{
				{Path: "/capstan-entry.sh", Mode: 0o755, Content: entry},
				{Path: "/capstan-users.sql", Mode: 0o644, Content: users},
				deploy.PrimaryFile(nodes[0].Name),
			},
		}
		if spec.Topology == galera {
			nodes[i].Server.Cmd = append(nodes[i].Server.Cmd, galeraOptions(nodes[i].Name)...)
		}
	}
	return nodes
}

// roles returns the additional options of the primary and of the
// replicas.
func (s *system) roles(spec targets.Spec) (primary, replica []string) {
	primary, replica = []string{"--read-only=0"}, []string{"--read-only=1"}
	if spec.Topology == semisync {
		primary = append(primary, s.dialect.semiPrimaryArg)
	}
	return primary, replica
}

// options returns those that no setting can change.
func (s *system) options(spec targets.Spec) []string {
	set := []string{
		"--socket=/tmp/mysql.sock", "--pid-file=/tmp/mysqld.pid", "--bind-address=0.0.0.0", fmt.Sprintf("--port=%d", port),
		"--skip-name-resolve",
	}
	switch spec.Topology {
	case async:
		return slices.Concat(set, s.dialect.replication)
	case semisync:
		return slices.Concat(set, s.dialect.replication, s.dialect.semi)
	}
	return set
}

// galeraOptions returns the additional options of one node in a Galera cluster.
func galeraOptions(node string) []string {
	return []string{
		"--default-storage-engine=InnoDB", "--wsrep-on=ON",
		"--wsrep-cluster-name=capstan", "--wsrep-node-name=" + node,
	}
}
