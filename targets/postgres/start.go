package postgres

import (
	"context"
	"embed"
	"io/fs"
	"sync"
	"time"

	"github.com/capstan-dev/capstan/cluster/docker"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/deploy"
	"github.com/capstan-dev/capstan/targets/internal/packaged"
	"github.com/capstan-dev/capstan/targets/internal/pgclient"
	"github.com/capstan-dev/capstan/targets/internal/releases"
)

const port = 5432

//go:embed image patroni
var imageFiles embed.FS

//go:embed entry.sh
var entry []byte

func folder(name string) fs.FS {
	files, err := fs.Sub(imageFiles, name)
	if err != nil {
		panic("postgres: embedded image files: " + err.Error())
	}
	return files
}

// image has Debian's only release of PostgreSQL. The others come from conda-forge.
func image() docker.Image {
	official := docker.Image{Ref: "postgres:17", Variable: "CAPSTAN_POSTGRES_IMAGE", Name: "capstan-postgres", Files: folder("image")}
	others := packaged.Conda(official, "postgresql", "17",
		"RUN useradd --system --home-dir /var/lib/postgresql --create-home postgres",
		"RUN install -d -o postgres -g postgres -m 1777 /var/lib/postgresql/data",
		"ENV PGDATA=/var/lib/postgresql/data")
	official.Version, official.Releases = "17", &others
	return official
}

// Images implements targets.Images.
func (Target) Images() []docker.Image {
	return []docker.Image{image(), patroniImage(""), patroniImage(fastTiming)}
}

// Start implements targets.Target.
func (t Target) Start(ctx context.Context, spec targets.Spec) (targets.System, error) {
	if _, err := targets.FindTopology(t, spec); err != nil {
		return nil, err
	}
	if spec.Topology == external {
		return join(spec)
	}
	if err := checkRelease(spec); err != nil {
		return nil, err
	}
	s := &system{primary: deploy.NewPrimary("n1"), missing: map[string]time.Time{}}
	d, err := deploy.Start(ctx, spec, s.config(t.Name(), spec))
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

func checkRelease(spec targets.Spec) error {
	if err := releases.Check(spec, "postgres", "9.6", "it lacks functions that capstan's clients call"); err != nil {
		return err
	}
	if err := checkStandbyRelease(spec); err != nil && spec.Topology != "single" {
		return &targets.LacksError{Field: "target", Values: []string{"postgres/" + spec.Topology}, Why: err.Error() + ", or postgres/single"}
	}
	return nil
}

func checkStandbyRelease(spec targets.Spec) error {
	return releases.Check(spec, "postgres", "12", "its standbys are configured in another way")
}

// config describes how the topology runs in containers.
func (s *system) config(target string, spec targets.Spec) deploy.Config {
	c := deploy.Config{Target: target, Portable: true, Memory: memory, CPUs: cpus, Now: s.nodeTime, Settings: s.configuration(spec)}
	img, make := image(), nodes
	if spec.Topology == patroni {
		img, make = patroniImage(spec.Levels[levelTiming]), patroniNodes
		c.Roles, c.Serving = patroniRoles(spec)
	}
	c.Images = map[string]docker.Image{"postgres": img}
	c.Nodes = func(images map[string]docker.ImageFacts) []docker.NodeSpec { return make(spec, images["postgres"]) }
	return c
}

// Each node gets little memory, because several nodes share a machine.
const (
	memory = 1 << 30
	cpus   = 2
)

type system struct {
	*deploy.Deployment

	primary *deploy.Primary // nil for Patroni
	schema  string          // the schema of the run; empty if the run has the whole system to itself
	// prepared is true after the tables were prepared for the forms of the run.
	prepared bool

	mu sync.Mutex
	// For each node that does not stream from the primary, the field `missing`
	// contains the time at which this began.
	missing map[string]time.Time
}

var _ targets.Tunable = (*system)(nil)

// Fresh implements targets.Reusable.
func (s *system) Fresh() targets.System {
	next := &system{Deployment: s.Deployment, primary: s.primary, schema: deploy.PlaceName(), missing: map[string]time.Time{}}
	s.Cluster().Maintenance = next.maintenance()
	return next
}

// FreshAt implements targets.Tunable.
func (s *system) FreshAt(at map[string]string) targets.System {
	s.SetClientLevels(levels(pgclient.Reads()), at)
	return s.Fresh()
}

func nodes(spec targets.Spec, image docker.ImageFacts) []docker.NodeSpec {
	nodes := docker.BareNodes(spec.Nodes)
	durable := ""
	if spec.Disk != "" && spec.Disk != string(docker.DiskPlain) {
		durable = "1"
	}
	for i := range nodes {
		nodes[i].Ports = []int{port}
		nodes[i].Server = &docker.Server{
			Name: "postgres", Image: image.Ref, User: "postgres", Volumes: dataVolumes(image),
			Env:        append(dataVariable(image), "NODE="+nodes[i].Name, "DURABLE="+durable),
			StopSignal: "SIGINT", // the fast shutdown does not wait for clients
			Entrypoint: []string{"/capstan-entry.sh"},
			Files:      []docker.File{{Path: "/capstan-entry.sh", Mode: 0o755, Content: entry}, deploy.PrimaryFile(nodes[0].Name)},
			ShmSize:    256 << 20,
		}
	}
	return nodes
}

// dataVolumes returns the paths at which the image stores its data.
func dataVolumes(image docker.ImageFacts) []string {
	if len(image.Volumes) > 0 {
		return image.Volumes
	}
	return []string{usualData}
}

const usualData = "/var/lib/postgresql/data"

// dataVariable keeps the data in dataVolumes if the volumes of the image are unknown, as on Kubernetes.
func dataVariable(image docker.ImageFacts) []string {
	if len(image.Volumes) > 0 {
		return nil
	}
	return []string{"PGDATA=" + usualData}
}
