// Package deploy contains the common code of targets in containers. The package
// fetches the images, starts the cluster, waits until the system is ready, and
// removes and adds nodes. A target embeds a Deployment and adds its own
// protocol and health checks. A Deployment can also be a system that somebody
// else runs, see Join.
package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/cluster/docker"
	"github.com/capstan-dev/capstan/cluster/external"
	"github.com/capstan-dev/capstan/internal/settings"
	"github.com/capstan-dev/capstan/targets"
)

// Config describes how a target's topology runs in containers.
type Config struct {
	// Target is the target's name, for messages.
	Target string
	// Images contains the images by the name of their program, e.g. "postgres".
	// The same names appear in the versions of a run.
	Images map[string]docker.Image
	// Nodes returns the nodes of the cluster. The argument describes the
	// images, by the same names as in Images. The limits of the request replace
	// a server's own limits. A server without any limits gets the limits in the
	// fields Memory and CPUs.
	Nodes func(map[string]docker.ImageFacts) []docker.NodeSpec
	// Settings is nil if the servers take no settings.
	Settings *Settings
	// Roles and Serving have the same meaning as in cluster.Cluster.
	Roles   map[string]string
	Serving []string
	// Memory, in bytes, and CPUs are the limits of a node, unless the request
	// has limits.
	Memory int64
	CPUs   float64
	// Portable is true if the target also runs on Kubernetes. Such a target gives each
	// server an Entrypoint, and does not use the fields Engine and Docker. Each pod of
	// the clients calls its Start again, with the same Spec, and then only Open. So Open
	// must not depend on Ready, or on random names other than PlaceOf.
	Portable bool
	// Now asks a node for its time. Now is nil if the system has
	// no command that returns the time.
	Now func(ctx context.Context, node string) (time.Time, error)
}

// Containers are the running nodes of a target, in Docker or on Kubernetes.
type Containers interface {
	Cluster() *cluster.Cluster
	// Addr returns the address at which this process reaches a port of a node. IP
	// returns the address at which other nodes reach it.
	Addr(node string, port int) (string, error)
	IP(node string) netip.Addr
	// Alive returns an error if the server of one of the nodes is dead.
	Alive(ctx context.Context, nodes ...string) error
	// PutFile writes a file to the containers of all servers.
	PutFile(context.Context, docker.File) error
	// WipeVolumes deletes all data of a node whose server is dead.
	WipeVolumes(ctx context.Context, node string) error
	// SetCmd changes the command with which Replace starts a server. Replace stops a
	// server, and starts it with its data from an image, or from its first image.
	SetCmd(node string, cmd []string) error
	Replace(ctx context.Context, node, image string) error
	// Tail returns the last lines of a server's log, formatted for an error message.
	Tail(ctx context.Context, node string, lines int) (string, error)
	Logs(ctx context.Context, dir string) error
	Close(context.Context) error
}

// Deployment is the cluster of a target. Either capstan runs the cluster in
// containers, or somebody else runs it.
type Deployment struct {
	Spec targets.Spec
	Log  *slog.Logger
	// Containers is nil if somebody else runs the system. Procs controls their
	// servers for the target itself, while faults use the Procs of the cluster.
	Containers Containers
	Procs      cluster.Processes
	// Engine and Docker are nil unless capstan runs the system in Docker.
	Engine *docker.Engine
	Docker *docker.Cluster

	// These fields are nil if the system is in containers.
	runData   *RunData
	external  *external.External
	endpoints map[string]Endpoint
	created   bool // true if the run's data may exist in the system
	arrived   bool // true after the data was found on all nodes

	target  string
	cluster *cluster.Cluster

	settings   *Settings
	chosen     settings.List
	usersImage docker.ImageFacts // empty unless the user has chosen the image
	configured atomic.Bool       // true after the servers have reported their settings

	mu       sync.Mutex
	versions map[string]string
	removed  map[string]bool // nodes that were taken out of the system
	// withdrawn lists the reasons why the system's claims do not
	// apply to this run any more.
	withdrawn []string
	ended     map[string]bool // nodes whose servers a fault has ended
}

// Start starts the containers. If Start fails after it has created something,
// it also returns the incomplete deployment. The caller must close this
// deployment.
func Start(ctx context.Context, spec targets.Spec, c Config) (*Deployment, error) {
	d := newDeployment(spec)
	d.target = c.Target
	if spec.Handover != nil {
		d.use(handedOver{nodes: spec.Handover}, c)
		return d, nil
	}
	start := d.startPods
	if !spec.OnKubernetes {
		var err error
		d.Engine, err = docker.Connect(ctx, d.Log)
		if err != nil {
			return nil, err
		}
		start = d.startInDocker
	}
	if err := start(ctx, c); err != nil {
		err = fmt.Errorf("start %s: %w", strings.TrimSuffix(c.Target+"/"+spec.Topology, "/"), err)
		if d.Containers == nil {
			return nil, errors.Join(err, d.closeEngine())
		}
		return d, d.blameSettings(ctx, err)
	}
	return d, nil
}

func (d *Deployment) closeEngine() error {
	if d.Engine == nil {
		return nil
	}
	return d.Engine.Close()
}

// wantedImages returns the images of the target, or those that the request names.
func (d *Deployment) wantedImages(c Config) (map[string]docker.Image, error) {
	if d.Spec.Image != "" && len(c.Images) > 1 {
		return nil, fmt.Errorf("the image %s is for targets with one image, and this one has %d", d.Spec.Image, len(c.Images))
	}
	all := map[string]docker.Image{}
	for name, img := range c.Images {
		all[name] = img.At(d.Spec.Version)
		if d.Spec.Image != "" {
			all[name] = docker.Image{Ref: d.Spec.Image}
		}
	}
	return all, nil
}

func (d *Deployment) use(nodes Containers, c Config) {
	d.Containers, d.cluster = nodes, nodes.Cluster()
	d.cluster.Roles, d.cluster.Serving = c.Roles, c.Serving
	d.Procs, d.cluster.Procs = d.cluster.Procs, &faults{d.cluster.Procs, d}
}

func (d *Deployment) startInDocker(ctx context.Context, c Config) error {
	facts, err := d.Engine.Facts(ctx)
	if err != nil {
		return err
	}
	d.SetVersion("engine", facts.Version)
	d.SetVersion("kernel", facts.Kernel)
	wanted, err := d.wantedImages(c)
	if err != nil {
		return err
	}
	images := map[string]docker.ImageFacts{}
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		images[name], err = d.Engine.EnsureImage(ctx, wanted[name])
		if err != nil {
			return err
		}
		d.noteImage(name, images[name], len(c.Images) == 1)
	}
	nodes, err := d.configuredNodes(ctx, c, images)
	if err != nil {
		return err
	}
	d.Docker, err = d.Engine.Start(ctx, docker.Spec{
		RunID: d.Spec.RunID, Nodes: nodes, Keep: d.Spec.Keep,
		Disk: docker.DiskBacking(d.Spec.Disk), Now: c.Now,
	})
	if d.Docker != nil {
		d.use(d.Docker, c)
	}
	return err
}

// noteImage adds an image to the versions. The key is "image" if there is only
// one image, and otherwise "NAME-image".
func (d *Deployment) noteImage(name string, f docker.ImageFacts, only bool) {
	key := "image"
	if !only {
		key = name + "-image"
	}
	d.SetVersion(key, f.Ref)
	if f.ID != "" {
		d.SetVersion(key+"-id", f.ID)
	}
	if f.InsteadOf != "" {
		d.SetVersion(key+"-instead-of", f.InsteadOf)
	}
	if f.Digest != "" {
		d.SetVersion(key+"-digest", f.Digest)
	}
}

// withLimits sets the limits of each server. The limits of the request have
// priority. Next come the server's own limits, and last the limits of the
// target.
func (d *Deployment) withLimits(nodes []docker.NodeSpec, c Config) []docker.NodeSpec {
	for _, n := range nodes {
		if s := n.Server; s != nil {
			s.Memory = cmp.Or(d.Spec.Memory, s.Memory, c.Memory)
			s.CPUs = cmp.Or(d.Spec.CPUs, s.CPUs, c.CPUs)
		}
	}
	return nodes
}

// Cluster implements targets.System.
func (d *Deployment) Cluster() *cluster.Cluster { return d.cluster }

// Versions implements targets.System.
func (d *Deployment) Versions() map[string]string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return maps.Clone(d.versions)
}

// SetVersion records the version of a program, e.g. as reported by the server.
func (d *Deployment) SetVersion(name, version string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.versions[name] = version
}

// Logs implements targets.System. The logs of a system that somebody else runs
// are not accessible.
func (d *Deployment) Logs(ctx context.Context, dir string) error {
	if d.runData != nil {
		return nil
	}
	return d.Containers.Logs(ctx, dir)
}

// Close implements targets.System.
func (d *Deployment) Close(ctx context.Context) error {
	if d.runData != nil {
		return d.removeRunData(ctx)
	}
	return errors.Join(d.Containers.Close(ctx), d.closeEngine())
}

// Addr returns the address at which this process reaches a node's port. Call
// Addr again for each new connection, because the address may change.
func (d *Deployment) Addr(node string, port int) (string, error) {
	if d.external != nil {
		return d.external.Endpoint(node), nil
	}
	addr, err := d.Containers.Addr(node, port)
	if err != nil || d.Spec.Route == nil {
		return addr, err
	}
	return d.Spec.Route(node, addr)
}
