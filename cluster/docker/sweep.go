package docker

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/volume"

	"github.com/capstan-dev/capstan/internal/task"
)

// startupGrace protects runs that are just starting. If it is unknown whether
// the owner of a run is alive, and no holder runs, Sweep removes the run only
// if it is older than startupGrace.
const startupGrace = 10 * time.Minute

// Removed lists the names of everything that was removed from the engine.
type Removed struct{ Containers, Networks, Volumes, Images []string }

// Empty returns true if nothing was removed.
func (r Removed) Empty() bool {
	return len(r.Containers)+len(r.Networks)+len(r.Volumes)+len(r.Images) == 0
}

// String lists all names by kind.
func (r Removed) String() string {
	var parts []string
	add := func(kind string, names []string) {
		if len(names) > 0 {
			slices.Sort(names)
			parts = append(parts, kind+" "+strings.Join(names, ", "))
		}
	}
	add("containers", r.Containers)
	add("networks", r.Networks)
	add("volumes", r.Volumes)
	add("images", r.Images)
	if parts == nil {
		return "nothing"
	}
	return strings.Join(parts, "; ")
}

// inventory holds the containers, networks, volumes and images that have
// capstan's labels.
type inventory struct {
	containers []container.Summary
	networks   []network.Summary
	volumes    []*volume.Volume
	images     []image.Summary
}

// Sweep removes everything that dead capstan processes have left. Sweep does
// not touch the runs of living processes and clusters that were kept on
// purpose.
func (e *Engine) Sweep(ctx context.Context) (Removed, error) {
	inv, err := e.takeInventory(ctx, labelRun)
	if err != nil {
		return Removed{}, err
	}
	abandoned := inv.abandonedClusters(currentOwner(), time.Now())
	return e.removeAll(ctx, inv.selectLabels(func(labels map[string]string) bool { return abandoned[labels[labelCluster]] }))
}

// Clean removes all containers, networks, volumes and images with capstan's label, in
// any state, whoever created them. If run is not empty, Clean removes only what
// belongs to that run.
func (e *Engine) Clean(ctx context.Context, run string) (Removed, error) {
	return e.removeLabelled(ctx, runLabel(run))
}

// CleanEnded removes what Sweep removes, and also the clusters that were kept on
// purpose. CleanEnded returns the names of the runs that are still going on. If
// run is not empty, CleanEnded looks only at that run.
func (e *Engine) CleanEnded(ctx context.Context, run string) (r Removed, running []string, err error) {
	inv, err := e.takeInventory(ctx, runLabel(run))
	if err != nil {
		return r, nil, err
	}
	me := currentOwner()
	ended := inv.abandonedClusters(me, time.Now())
	for _, l := range inv.labels() {
		if l[labelKeep] == "true" && ownerOf(l).status(me) == dead {
			ended[l[labelCluster]] = true
		}
	}
	for _, l := range inv.labels() {
		if !ended[l[labelCluster]] {
			running = append(running, l[labelRun])
		}
	}
	r, err = e.removeAll(ctx, inv.selectLabels(func(labels map[string]string) bool { return ended[labels[labelCluster]] }))
	slices.Sort(running)
	return r, slices.Compact(running), err
}

// runLabel returns the label of one run. If run is empty, it is the label of all
// runs.
func runLabel(run string) string {
	if run == "" {
		return labelRun
	}
	return labelRun + "=" + run
}

// removeLabelled removes everything with this label.
func (e *Engine) removeLabelled(ctx context.Context, label string) (Removed, error) {
	inv, err := e.takeInventory(ctx, label)
	if err != nil {
		return Removed{}, err
	}
	return e.removeAll(ctx, inv)
}

// takeInventory lists everything with this label.
func (e *Engine) takeInventory(ctx context.Context, label string) (inv inventory, err error) {
	f := filters.NewArgs(filters.Arg("label", label))
	inv.containers, err = e.api.ContainerList(ctx, container.ListOptions{All: true, Filters: f})
	if err != nil {
		return inv, fmt.Errorf("list our containers: %w", err)
	}
	inv.networks, err = e.api.NetworkList(ctx, network.ListOptions{Filters: f})
	if err != nil {
		return inv, fmt.Errorf("list our networks: %w", err)
	}
	vols, err := e.api.VolumeList(ctx, volume.ListOptions{Filters: f})
	if err != nil {
		return inv, fmt.Errorf("list our volumes: %w", err)
	}
	inv.volumes = vols.Volumes
	images, err := e.api.ImageList(ctx, image.ListOptions{Filters: f})
	if err != nil {
		return inv, fmt.Errorf("list our images: %w", err)
	}
	inv.images = slices.DeleteFunc(images, func(i image.Summary) bool { return len(tagsOfRun(i)) == 0 })
	return inv, nil
}

// tagsOfRun returns the tags that Docker Compose gave to an image when it built
// the image for a run. The user may have given other tags to the image, or may
// have made a new image from one of the containers. Such an image has the same
// labels, but another name.
func tagsOfRun(i image.Summary) (tags []string) {
	project := i.Labels[labelProject]
	for _, tag := range i.RepoTags {
		name := strings.TrimPrefix(tag, "localhost/") // of Podman
		if project != "" && (strings.HasPrefix(name, project+"-") || strings.HasPrefix(name, project+"_")) {
			tags = append(tags, tag)
		}
	}
	return tags
}

// selectLabels returns everything in the inventory for whose labels `keep`
// returns true.
func (inv inventory) selectLabels(keep func(labels map[string]string) bool) inventory {
	return inventory{
		containers: slices.DeleteFunc(inv.containers, func(c container.Summary) bool { return !keep(c.Labels) }),
		networks:   slices.DeleteFunc(inv.networks, func(n network.Summary) bool { return !keep(n.Labels) }),
		volumes:    slices.DeleteFunc(inv.volumes, func(v *volume.Volume) bool { return !keep(v.Labels) }),
		images:     slices.DeleteFunc(inv.images, func(i image.Summary) bool { return !keep(i.Labels) }),
	}
}

// abandonedClusters returns the ids of the clusters whose owner is dead. A
// holder ends when its owner dies, because this closes the pipe between them.
// So if a holder runs, its owner is alive, even if this process cannot see the
// owner. There is one exception: if the user wanted to keep the cluster, its
// holders run without an owner. Such a cluster is not abandoned either.
func (inv inventory) abandonedClusters(me owner, now time.Time) map[string]bool {
	held := map[string]bool{}
	for _, c := range inv.containers {
		if c.Labels[labelRole] == RoleHolder && c.State == "running" {
			held[c.Labels[labelCluster]] = true
		}
	}
	abandoned := map[string]bool{}
	for _, l := range inv.labels() {
		id, kept := l[labelCluster], l[labelKeep] == "true"
		switch ownerOf(l).status(me) {
		case dead:
			abandoned[id] = !kept || !held[id]
		case foreign:
			created, err := time.Parse(time.RFC3339, l[labelCreated])
			abandoned[id] = !held[id] && (err != nil || now.Sub(created) > startupGrace)
		}
	}
	return abandoned
}

func (inv inventory) labels() (ls []map[string]string) {
	for _, c := range inv.containers {
		ls = append(ls, c.Labels)
	}
	for _, n := range inv.networks {
		ls = append(ls, n.Labels)
	}
	for _, v := range inv.volumes {
		ls = append(ls, v.Labels)
	}
	for _, i := range inv.images {
		ls = append(ls, i.Labels)
	}
	return ls
}

// removeAll removes the containers, then the networks, volumes and images. removeAll
// continues after errors, and works even if ctx was cancelled before.
func (e *Engine) removeAll(ctx context.Context, inv inventory) (Removed, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()
	var mu sync.Mutex
	var r Removed
	note := func(list *[]string, name string, err error) error {
		if err != nil && !cerrdefs.IsNotFound(err) {
			return fmt.Errorf("remove %s: %w", name, err)
		}
		mu.Lock()
		defer mu.Unlock()
		*list = append(*list, name)
		return nil
	}
	// Servers go first, because they use the holders' addresses and the host
	// agent's mounts. Podman removes a container only after the containers that use its
	// network.
	var guests, joined, servers, agents, holders, networks, volumes []func() error
	for _, c := range inv.containers {
		name := strings.TrimPrefix(c.Names[0], "/")
		rm := func() error { return note(&r.Containers, name, e.removeContainer(ctx, c)) }
		if c.Labels[labelTarget] != "" {
			guests = append(guests, func() error {
				if err := e.endAgent(ctx, c.ID); err != nil && !cerrdefs.IsNotFound(err) {
					return fmt.Errorf("end agent %s: %w", name, err)
				}
				return nil
			})
		}
		switch role := c.Labels[labelRole]; {
		case e.networkHost(ctx, c) != "":
			joined = append(joined, rm)
		case role == RoleHolder:
			holders = append(holders, rm)
		case role == roleHost:
			agents = append(agents, rm)
		default:
			servers = append(servers, rm)
		}
	}
	for _, n := range inv.networks {
		networks = append(networks, func() error {
			return note(&r.Networks, n.Name, e.removeNetwork(ctx, n.ID))
		})
	}
	for _, v := range inv.volumes {
		volumes = append(volumes, func() error {
			return note(&r.Volumes, v.Name, e.removeVolume(ctx, v.Name))
		})
	}
	images := func() (err error) { // one after the other, because images share their layers
		for _, i := range inv.images {
			for _, tag := range tagsOfRun(i) {
				err = errors.Join(err, note(&r.Images, tag, e.removeImage(ctx, tag)))
			}
		}
		return err
	}
	// End the agents of containers that capstan did not start, and only then
	// start these containers again. Otherwise, an agent would follow its
	// restarted container.
	err := errors.Join(task.All(guests...), e.restoreContainers(ctx, inv.volumes), task.All(joined...), task.All(servers...), task.All(agents...), e.unmount(ctx, inv.volumes),
		task.All(holders...), task.All(networks...), task.All(volumes...), images())
	return r, err
}

// unmountAll is a shell script that unmounts everything from the given folders.
// A folder may have several mounts, some of them dead.
const unmountAll = `for d; do while umount -l "$d" 2>/dev/null; do :; done; done; ! grep -E " /volumes/[0-9]+/_data " /proc/self/mountinfo`

// unmount unmounts the file systems that a host agent has mounted on volumes,
// in case the agent died before it could do so. The kernel detaches a loop
// device when its last user ends.
func (e *Engine) unmount(ctx context.Context, volumes []*volume.Volume) error {
	mounted := slices.DeleteFunc(slices.Clone(volumes), func(v *volume.Volume) bool { return v.Labels[labelDisk] == "" })
	for len(mounted) > 0 {
		err := e.runCleaner(ctx, mounted)
		if err == nil {
			return nil
		}
		left := e.existingVolumes(ctx, mounted)
		if len(left) == len(mounted) {
			return fmt.Errorf("unmount volumes: %w", err)
		}
		mounted = left // another process is removing the same volumes
	}
	return nil
}

func (e *Engine) existingVolumes(ctx context.Context, volumes []*volume.Volume) (left []*volume.Volume) {
	for _, v := range volumes {
		if _, err := e.api.VolumeInspect(ctx, v.Name); !cerrdefs.IsNotFound(err) {
			left = append(left, v)
		}
	}
	return left
}

// runCleaner unmounts the volumes in a container that has access to their
// folders.
func (e *Engine) runCleaner(ctx context.Context, volumes []*volume.Volume) error {
	config := &container.HostConfig{
		NetworkMode: "none", CapAdd: []string{"SYS_ADMIN"}, SecurityOpt: []string{"apparmor=unconfined"}, LogConfig: logConfig(),
	}
	cmd := []string{"sh", "-c", unmountAll, "sh"}
	// The cleaner belongs to this process and not to the run, so that other
	// processes that sweep at the same time do not remove it.
	labels := currentOwner().labels(time.Now())
	labels[labelRun] = "sweep"
	labels[labelCluster], labels[labelRole] = strings.ToLower(rand.Text()), roleHost
	for i, v := range volumes {
		target := fmt.Sprintf("/volumes/%d", i)
		e.mountFolder(config, path.Dir(v.Mountpoint), target, mount.PropagationRShared)
		cmd = append(cmd, target+"/_data")
	}
	image, err := e.EnsureImage(ctx, HolderImage())
	if err != nil {
		return err
	}
	made, err := e.api.ContainerCreate(ctx, &container.Config{Image: image.Ref, Entrypoint: cmd, Labels: labels}, config, nil, nil, "")
	if err != nil {
		return err
	}
	ran := e.runToEnd(ctx, made.ID)
	if err := e.removeContainer(ctx, container.Summary{ID: made.ID}); err != nil && !cerrdefs.IsNotFound(err) {
		return errors.Join(ran, fmt.Errorf("remove cleaner: %w", err))
	}
	return ran
}

// runToEnd starts a container and waits until it has ended.
func (e *Engine) runToEnd(ctx context.Context, id string) error {
	if err := e.api.ContainerStart(ctx, id, container.StartOptions{}); err != nil {
		return err
	}
	exited, failed := e.api.ContainerWait(ctx, id, container.WaitConditionNotRunning)
	select {
	case end := <-exited:
		if end.StatusCode != 0 {
			return errors.New("something is still mounted")
		}
		return nil
	case err := <-failed:
		return err
	}
}

// removeContainer removes a container and its anonymous volumes, in any state.
func (e *Engine) removeContainer(ctx context.Context, c container.Summary) error {
	if c.State == "paused" {
		// An error means that the container is not paused any more.
		_ = e.api.ContainerUnpause(ctx, c.ID)
	}
	err := e.api.ContainerRemove(ctx, c.ID, container.RemoveOptions{Force: true, RemoveVolumes: true})
	if !cerrdefs.IsConflict(err) {
		return err
	}
	// Another process is already removing the container. Wait until the
	// container is gone.
	gone, failed := e.api.ContainerWait(ctx, c.ID, container.WaitConditionRemoved)
	select {
	case <-gone:
		return nil
	case err := <-failed:
		return err
	}
}

// removeVolume removes a volume. If the volume is in use, removeVolume tries
// again for a while, because another process may be cleaning up at the same
// time.
func (e *Engine) removeVolume(ctx context.Context, name string) error {
	for try := 1; ; try++ {
		err := e.api.VolumeRemove(ctx, name, true)
		if !cerrdefs.IsConflict(err) || try == volumeTrials {
			return err
		}
		if err := task.Sleep(ctx, 200*time.Millisecond); err != nil {
			return err
		}
	}
}

// volumeTrials is the maximum number of attempts to remove a volume that is in
// use.
const volumeTrials = 25

// removeImage removes a tag, and the image if it has no other tag. If another
// process removes the same image at the same time, the engine reports an error
// although the tag is gone.
func (e *Engine) removeImage(ctx context.Context, tag string) error {
	_, err := e.api.ImageRemove(ctx, tag, image.RemoveOptions{PruneChildren: true})
	if err == nil {
		return nil
	}
	if _, gone := e.api.ImageInspect(ctx, tag); cerrdefs.IsNotFound(gone) {
		return nil
	}
	return err
}

// removeNetwork removes a network. If the first attempt fails, removeNetwork
// disconnects containers that are not capstan's, e.g. one that a user has
// attached.
func (e *Engine) removeNetwork(ctx context.Context, id string) error {
	err := e.api.NetworkRemove(ctx, id)
	if err == nil || cerrdefs.IsNotFound(err) {
		return err
	}
	n, ierr := e.api.NetworkInspect(ctx, id, network.InspectOptions{})
	if ierr != nil {
		return errors.Join(err, ierr)
	}
	for endpoint := range n.Containers {
		if derr := e.api.NetworkDisconnect(ctx, id, endpoint, true); derr != nil {
			err = errors.Join(err, derr)
		}
	}
	if e.api.NetworkRemove(ctx, id) == nil {
		return nil
	}
	return err
}
