package docker

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	onhost "github.com/capstan-dev/capstan/cluster/internal/agent/host"
)

// DiskBacking is the storage for the servers' data volumes.
type DiskBacking string

const (
	// DiskPlain is an ordinary Docker volume. DiskPlain is fast, but supports
	// only one disk fault: damaged files. An empty DiskBacking has the same
	// meaning.
	DiskPlain DiskBacking = "plain"
	// DiskLoop is a separate ext4 file system on a loop device. A crash loses
	// unsynced data as a power failure does, and the disk can be full.
	DiskLoop DiskBacking = "loop"
	// DiskFUSE is a file system in the agent's own process, see package
	// agent/fusefs. DiskFUSE supports all disk faults.
	DiskFUSE DiskBacking = "fuse"
)

// diskSize is the size of a separate file system. The file system only uses the
// space that is written.
const diskSize = 4 << 30

func (b DiskBacking) backed() bool { return b == DiskLoop || b == DiskFUSE }

// Disks injects disk faults into the servers' volumes. Which faults are
// possible depends on Spec.Disk.
type Disks struct{ c *Cluster }

var (
	errPlain  = errors.New("the volumes are plain folders of the engine, on the host's own disk")
	errNoData = errors.New("no node has a data volume that capstan has created")
)

func (d *Disks) hasVolumes() bool {
	for _, n := range d.c.Nodes {
		if len(n.volumes) > 0 || n.spec.Server != nil && len(n.spec.Server.Volumes) > 0 {
			return true
		}
	}
	return false
}

// Supports implements cluster.Disks.
func (d *Disks) Supports(want cluster.Disk) error {
	switch {
	case want == (cluster.Disk{}):
		return nil
	case !d.hasVolumes():
		return errNoData
	case d.c.disk == DiskFUSE:
		return nil
	case d.c.disk == DiskLoop && want == (cluster.Disk{Full: true}):
		return nil
	case d.c.disk == DiskLoop:
		return errors.New("ext4 on a loop device can be full and can crash; it is read-only only when nothing writes, and errors and delays need the fuse backing")
	}
	return fmt.Errorf("%w: they cannot be full, read-only, slow or broken", errPlain)
}

// CrashLoses implements cluster.Disks.
func (d *Disks) CrashLoses() error {
	switch {
	case !d.hasVolumes():
		return errNoData
	case !d.c.disk.backed():
		return fmt.Errorf("%w: all writes survive a crash of the server, synced or not", errPlain)
	}
	return nil
}

// Apply implements cluster.Disks.
func (d *Disks) Apply(ctx context.Context, node string, want cluster.Disk) error {
	n, err := d.c.findNode(node)
	if err != nil {
		return err
	}
	if err := d.Supports(want); err != nil {
		return fmt.Errorf("%s: change disk: %w", node, err)
	}
	if want == (cluster.Disk{}) && !d.c.host.wasStarted() {
		return nil
	}
	for _, v := range n.volumes {
		args := onhost.Disk{
			Volume: v.name, ReadOnly: want.ReadOnly, Full: want.Full, Delay: int64(want.Delay),
			ReadErrors: want.ReadErrors, WriteErrors: want.WriteErrors, SyncErrors: want.SyncErrors,
		}
		if err := d.c.host.call(ctx, onhost.VerbDisk, args, nil); err != nil {
			return fmt.Errorf("%s: change disk: %w", node, err)
		}
	}
	if err := d.c.host.takeLapse(); err != nil {
		return fmt.Errorf("%s: change disk: %w", node, err)
	}
	return nil
}

// Commit makes all that the nodes have written so far durable, as if it were synced.
func (d *Disks) Commit(ctx context.Context, node string) error {
	if !d.c.disk.backed() {
		return nil
	}
	n, err := d.c.findNode(node)
	if err != nil {
		return err
	}
	for _, v := range n.volumes {
		if err := d.c.host.call(ctx, onhost.VerbCommit, onhost.Volume{Name: v.name}, nil); err != nil {
			return fmt.Errorf("%s: sync disk: %w", node, err)
		}
	}
	return nil
}

// stallTime is how long a disk stalls before the server is killed. In that time, the
// server must not acknowledge what it has not synced.
const stallTime = 500 * time.Millisecond

// Crash implements cluster.Disks. Crash kills the server before the disk loses
// anything. Otherwise, the server could see disk errors, which a real power
// failure does not cause.
func (d *Disks) Crash(ctx context.Context, node string) error {
	n, err := d.c.findNode(node)
	if err != nil {
		return err
	}
	if err := d.CrashLoses(); err != nil {
		return fmt.Errorf("%s: crash: %w", node, err)
	}
	if err := d.stallDisks(ctx, n); err != nil {
		return fmt.Errorf("%s: crash: %w", node, err)
	}
	if err := d.c.Procs.Kill(ctx, node); err != nil {
		return err
	}
	for _, v := range n.volumes {
		if err := d.c.host.call(ctx, onhost.VerbCrash, onhost.Volume{Name: v.name}, nil); err != nil {
			return fmt.Errorf("%s: crash: %w", node, err)
		}
	}
	if err := d.c.host.takeLapse(); err != nil {
		return fmt.Errorf("%s: crash: %w", node, err)
	}
	return nil
}

// stallDisks checks that the server uses the disk that will crash. A disk of
// the kind DiskFUSE then stops answering for at least stallTime.
func (d *Disks) stallDisks(ctx context.Context, n *Node) error {
	for _, v := range n.volumes {
		args := onhost.Probe{Volume: v.name, Container: n.ServerID(), Target: v.target}
		if err := d.c.host.call(ctx, onhost.VerbStall, args, nil); err != nil {
			return err
		}
	}
	if d.c.disk != DiskFUSE {
		return nil
	}
	select {
	case <-time.After(stallTime):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// ensureMounted makes sure that a server finds its disk when it starts. If the
// host agent has died, its mounts are gone, and a new agent mounts the disks
// again.
func (d *Disks) ensureMounted(ctx context.Context, n *Node) error {
	if len(n.volumes) == 0 || !d.c.disk.backed() {
		return nil
	}
	_, err := d.c.host.ensureRunning(ctx)
	return err
}

// Damage implements cluster.Disks. When Damage returns, the damage is already
// on the disk.
func (d *Disks) Damage(ctx context.Context, node string, w cluster.Damage) ([]string, error) {
	n, err := d.dataNode(node)
	if err != nil {
		return nil, fmt.Errorf("%s: damage files: %w", node, err)
	}
	others := n.spec.Server.OtherVolumes
	if others < 0 || others >= len(n.volumes) {
		return nil, fmt.Errorf("%s: damage files: OtherVolumes is %d, want 0 to %d", node, others, len(n.volumes)-1)
	}
	// The seed chooses a data folder. If no file there fits, the next one gets its turn.
	data := n.volumes[:len(n.volumes)-others]
	var errs []error
	for i := range uint64(len(data)) {
		v := data[(w.Seed+i)%uint64(len(data))]
		args := onhost.Damage{Volume: v.name, Files: w.Files, Flips: w.Flips, Truncate: w.Truncate, Seed: w.Seed}
		var did []string
		err := d.c.host.call(ctx, onhost.VerbDamage, args, &did)
		if err == nil {
			return did, nil
		}
		errs = append(errs, fmt.Errorf("%s: damage files in %s: %w", node, v.target, err))
	}
	return nil, errors.Join(errs...)
}

// Probe implements cluster.Disks. Probe uses the mount of the server's own
// process, or the agent's mount if the server does not run.
func (d *Disks) Probe(ctx context.Context, node string) (cluster.DiskReport, error) {
	n, err := d.dataNode(node)
	if err != nil {
		return cluster.DiskReport{}, fmt.Errorf("%s: probe disk: %w", node, err)
	}
	v := n.volumes[0]
	args := onhost.Probe{Volume: v.name, Container: n.ServerID(), Target: v.target}
	var got onhost.Probed
	if err := d.c.host.call(ctx, onhost.VerbProbe, args, &got); err != nil {
		return cluster.DiskReport{}, fmt.Errorf("%s: probe disk: %w", node, err)
	}
	r := cluster.DiskReport{Write: time.Duration(got.Write), Sync: time.Duration(got.Sync), Read: time.Duration(got.Read), Err: got.Err}
	if d.c.disk == DiskFUSE {
		r.Met = map[cluster.DiskFault]int64{}
		for what, n := range got.Met {
			r.Met[cluster.DiskFault(what)] = n
		}
	}
	return r, nil
}

// dataNode returns a node with at least one data volume that capstan created.
func (d *Disks) dataNode(node string) (*Node, error) {
	n, err := d.c.findNode(node)
	if err == nil && len(n.volumes) == 0 {
		err = errNoData
	}
	return n, err
}
