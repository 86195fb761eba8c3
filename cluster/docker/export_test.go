package docker

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/api/types/volume"
	"github.com/docker/docker/client"
	"github.com/docker/docker/pkg/stdcopy"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/cluster/internal/agent/links"
	"github.com/capstan-dev/capstan/cluster/internal/linknet"
)

// Exec runs a command in a container and returns its output and exit code.
func (e *Engine) Exec(ctx context.Context, id string, cmd ...string) (string, int, error) {
	made, err := e.api.ContainerExecCreate(ctx, id, container.ExecOptions{Cmd: cmd, AttachStdout: true, AttachStderr: true})
	if err != nil {
		return "", 0, err
	}
	conn, err := e.api.ContainerExecAttach(ctx, made.ID, container.ExecAttachOptions{})
	if err != nil {
		return "", 0, err
	}
	defer conn.Close()
	var out bytes.Buffer
	if _, err := stdcopy.StdCopy(&out, &out, conn.Reader); err != nil {
		return "", 0, err
	}
	done, err := e.api.ContainerExecInspect(ctx, made.ID)
	return out.String(), done.ExitCode, err
}

// KillHolder kills a node's holder, so that its agent cannot heal anything.
func (c *Cluster) KillHolder(ctx context.Context, node string) error {
	n, err := c.findNode(node)
	if err != nil {
		return err
	}
	return c.e.api.ContainerKill(ctx, n.HolderID, "KILL")
}

// OrphanVolume creates a volume with the labels of a run that has nothing else.
func (e *Engine) OrphanVolume(ctx context.Context, name string, labels map[string]string) error {
	_, err := e.api.VolumeCreate(ctx, volume.CreateOptions{Name: name, Labels: labels})
	return err
}

// DeadOwner returns the labels of a run whose process has ended.
func DeadOwner(run string) map[string]string {
	me := currentOwner()
	me.start = "1"
	return withRun(me, run)
}

// LivingOwner returns the labels of a run of this process.
func LivingOwner(run string) map[string]string { return withRun(currentOwner(), run) }

func withRun(o owner, run string) map[string]string {
	l := o.labels(time.Now())
	l[labelRun], l[labelCluster] = run, run
	return l
}

// TestRun describes a run. Each empty field means the value of a run of this
// process.
type TestRun struct {
	Host, Boot, PIDNS, Start string
	Keep, HolderRuns, Old    bool
}

// Abandoned returns true if a sweep would remove the run.
func Abandoned(r TestRun) bool {
	o, now := currentOwner(), time.Now()
	o.host, o.boot = cmp.Or(r.Host, o.host), cmp.Or(r.Boot, o.boot)
	o.pidns, o.start = cmp.Or(r.PIDNS, o.pidns), cmp.Or(r.Start, o.start)
	made := now
	if r.Old {
		made = now.Add(-2 * startupGrace)
	}
	labels := o.labels(made)
	labels[labelCluster], labels[labelRole], labels[labelKeep] = "run", "holder", strconv.FormatBool(r.Keep)
	holder := container.Summary{Labels: labels, State: "exited"}
	if r.HolderRuns {
		holder.State = "running"
	}
	return inventory{containers: []container.Summary{holder}}.abandonedClusters(currentOwner(), now)["run"]
}

// Hang stops renewing the leases, as a harness that hangs does.
func (c *Cluster) Hang() {
	c.stop()
	c.leases.Wait()
}

// Lapsed returns nil if the agents of all nodes have reported that they healed
// by themselves. It sends them no request, because a request would renew their
// leases.
func (c *Cluster) Lapsed() error {
	for _, n := range c.Nodes {
		if n.agent.Lapse() == nil {
			return fmt.Errorf("the lease of %s goes on", n.Name)
		}
	}
	return nil
}

// Volley sends n canaries over a link. It returns a function that reports which
// of them have arrived so far.
func (w *Network) Volley(ctx context.Context, l cluster.Link, n int) (func() cluster.Quality, error) {
	arrivals, err := w.linkControl.(*linknet.Network).Send(ctx, []cluster.Link{l}, n, 0)
	return func() cluster.Quality {
		got, _ := arrivals(ctx)
		return got[l].Quality
	}, err
}

// Watch sends canaries over links for the time d, about one each millisecond.
// It returns a function that reports the arrival of the first and the last
// canary on each link. These times are by Clock.
func (w *Network) Watch(ctx context.Context, ls []cluster.Link, d time.Duration) func() (map[cluster.Link][2]int64, error) {
	times, sent := map[cluster.Link][2]int64{}, make(chan error, 1)
	go func() {
		arrivals, err := w.linkControl.(*linknet.Network).Send(ctx, ls, int(d.Milliseconds()), d)
		got, failed := arrivals(ctx)
		for l, a := range got {
			times[l] = [2]int64{a.First, a.Last}
		}
		sent <- errors.Join(err, failed)
	}()
	return func() (map[cluster.Link][2]int64, error) { return times, <-sent }
}

// Clock returns the time of the clock that all agents read.
func Clock() int64 { return links.Clock() }

// StartIPv4 starts a cluster without IPv6, as on an engine that does not
// support it.
func (e *Engine) StartIPv4(ctx context.Context, spec Spec) (*Cluster, error) {
	image, err := e.EnsureImage(ctx, HolderImage())
	if err != nil {
		return nil, err
	}
	c := e.newCluster(spec)
	return c, c.bringUp(ctx, image.Ref, false)
}

// RemoveImage removes a tag. It also removes the image if this was its last
// tag.
func (e *Engine) RemoveImage(ctx context.Context, ref string) error {
	_, err := e.api.ImageRemove(ctx, ref, image.RemoveOptions{Force: true})
	return err
}

// Pack writes files in the format in which the engine receives them.
func Pack(to io.Writer, files ...File) error { return packFiles(to, files) }

// Others returns a client that acts like another program than capstan.
func (e *Engine) Others() *client.Client { return e.api.Client }

// DescribeEnd describes how a container ended.
var DescribeEnd = describeEnd
