package docker

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strconv"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/volume"

	"github.com/capstan-dev/capstan/cluster"
	onhost "github.com/capstan-dev/capstan/cluster/internal/agent/host"
)

// startServer creates and starts the container of the node's server.
func (c *Cluster) startServer(ctx context.Context, n *Node) error {
	if n.spec.Server == nil {
		return nil
	}
	if err := c.createServer(ctx, n, n.spec.Server.Image); err != nil {
		return err
	}
	return c.Procs.Start(ctx, n.Name)
}

// createServer creates the container of the node's server, with the node's
// volumes.
func (c *Cluster) createServer(ctx context.Context, n *Node, image string) error {
	s := n.spec.Server
	var mounts []mount.Mount
	for _, v := range n.volumes {
		mounts = append(mounts, mount.Mount{Type: mount.TypeVolume, Source: v.name, Target: v.target})
	}
	labels := c.labels(n)
	labels[labelRole] = RoleServer
	made, err := c.e.api.ContainerCreate(ctx,
		&container.Config{
			Image: image, User: s.User, Env: s.Env, Entrypoint: s.Entrypoint, Cmd: s.Cmd, Labels: labels,
			StopSignal: s.StopSignal,
		},
		&container.HostConfig{
			NetworkMode: container.NetworkMode("container:" + n.HolderID),
			Mounts:      mounts,
			LogConfig:   logConfig(),
			ShmSize:     s.ShmSize,
			Resources:   initialLimits(s),
		}, nil, nil, c.resourceName(n.Name))
	if err != nil {
		return fmt.Errorf("%s: create server: %w", n.Name, err)
	}
	n.server.Store(made.ID)
	if err := c.copyFiles(ctx, made.ID, s.Files); err != nil {
		return fmt.Errorf("%s: %w", n.Name, err)
	}
	return nil
}

// Replace replaces the node's server by a server from another image, with the
// same volumes. Replace is for an upgrade or a downgrade.
func (c *Cluster) Replace(ctx context.Context, node, image string) error {
	n, err := c.findNode(node)
	if err != nil {
		return err
	}
	if n.spec.Server == nil {
		return fmt.Errorf("%s: replace server: %w", node, errBare)
	}
	if err := c.Procs.Stop(ctx, node); err != nil {
		return err
	}
	if err := c.saveEarlierLog(ctx, n); err != nil {
		return err
	}
	if err := c.e.api.ContainerRemove(ctx, n.ServerID(), container.RemoveOptions{Force: true, RemoveVolumes: true}); err != nil {
		return fmt.Errorf("%s: remove server: %w", node, err)
	}
	if err := c.createServer(ctx, n, cmp.Or(image, n.spec.Server.Image)); err != nil {
		return err
	}
	return errors.Join(c.Procs.Start(ctx, node), c.Clocks.reapply(ctx, n))
}

// SetCmd changes the command of the node's server. The new command applies to
// the next container, see Replace.
func (c *Cluster) SetCmd(node string, cmd []string) error {
	n, err := c.findNode(node)
	if err != nil {
		return err
	}
	if n.spec.Server == nil {
		return fmt.Errorf("%s: set command: %w", node, errBare)
	}
	n.spec.Server.Cmd = cmd
	return nil
}

// saveEarlierLog saves the log of a server before its container is removed.
func (c *Cluster) saveEarlierLog(ctx context.Context, n *Node) error {
	var buf bytes.Buffer
	if err := c.e.copyLog(ctx, n.ServerID(), "all", true, &buf); err != nil {
		return fmt.Errorf("%s: read log: %w", n.Name, err)
	}
	n.earlier = append(n.earlier, buf.Bytes()...)
	return nil
}

// WipeVolumes deletes all data of a node whose server is dead, as if its disk
// had been replaced.
func (c *Cluster) WipeVolumes(ctx context.Context, node string) error {
	n, err := c.findNode(node)
	if err != nil {
		return err
	}
	if s, err := c.Procs.State(ctx, node); err != nil || s != cluster.Dead {
		return errors.Join(err, fmt.Errorf("%s: wipe: server is %s", node, s))
	}
	for _, v := range n.volumes {
		if err := c.host.call(ctx, onhost.VerbWipe, onhost.Volume{Name: v.name}, nil); err != nil {
			return fmt.Errorf("%s: %w", node, err)
		}
	}
	return nil
}

// nodeVolume is one of a node's data volumes.
type nodeVolume struct {
	name, target string
	// mountpoint is the volume's folder on the engine's host.
	mountpoint string
	// behind is the volume that stores the files if another file system is
	// mounted over this volume.
	behind string
}

// createVolumes creates the volumes of all nodes. If the volumes have file
// systems of their own, createVolumes also starts the host agent, which mounts
// these file systems.
func (c *Cluster) createVolumes(ctx context.Context) error {
	any := false
	for _, n := range c.Nodes {
		if n.spec.Server == nil {
			continue
		}
		for i, target := range n.spec.Server.Volumes {
			v, err := c.createVolume(ctx, n, i, target)
			if err != nil {
				return fmt.Errorf("%s: create volume: %w", n.Name, err)
			}
			n.volumes = append(n.volumes, v)
			any = true
		}
	}
	if !any || !c.disk.backed() {
		return nil
	}
	_, err := c.host.ensureRunning(ctx)
	return err
}

func (c *Cluster) createVolume(ctx context.Context, n *Node, i int, target string) (v nodeVolume, err error) {
	v = nodeVolume{name: c.resourceName(n.Name, strconv.Itoa(i)), target: target}
	labels := c.labels(n)
	if c.disk.backed() {
		v.behind = v.name + "-behind"
		if _, err := c.e.api.VolumeCreate(ctx, volume.CreateOptions{Name: v.behind, Labels: labels}); err != nil {
			return v, err
		}
		labels = maps.Clone(labels)
		labels[labelDisk] = string(c.disk)
	}
	made, err := c.e.api.VolumeCreate(ctx, volume.CreateOptions{Name: v.name, Labels: labels})
	v.mountpoint = made.Mountpoint
	return v, err
}

// copyFiles copies files into a container. The files are packed while they are
// sent, so they are never all in memory.
func (c *Cluster) copyFiles(ctx context.Context, id string, files []File) error {
	if len(files) == 0 {
		return nil
	}
	archive, w := io.Pipe()
	packed := make(chan error, 1)
	go func() {
		err := packFiles(w, files)
		w.CloseWithError(err)
		packed <- err
	}()
	err := c.e.api.CopyToContainer(ctx, id, "/", archive, container.CopyToContainerOptions{})
	archive.CloseWithError(errNotRead)
	failed := <-packed
	if stopped := errors.Is(failed, errNotRead) || errors.Is(failed, io.ErrClosedPipe); failed != nil && !stopped {
		return failed
	}
	if err != nil {
		return fmt.Errorf("copy files into the server: %w", err)
	}
	return nil
}

// errNotRead ends the packing of files when the engine has stopped reading.
var errNotRead = errors.New("the engine has stopped reading")

func packFiles(to io.Writer, files []File) error {
	w := tar.NewWriter(to)
	for _, f := range files {
		content := contentOf(f)
		h := tar.Header{Name: path.Clean(f.Path)[1:], Mode: f.Mode, Size: content.Size()}
		err := w.WriteHeader(&h)
		if err == nil {
			_, err = io.Copy(w, content)
		}
		if err != nil {
			return fmt.Errorf("pack file %s: %w", f.Path, err)
		}
	}
	if err := w.Close(); err != nil {
		return fmt.Errorf("pack files: %w", err)
	}
	return nil
}

// Alive returns an error if the server or the agent of a node is dead. For a
// dead server, the error contains the exit code and the last lines of the log.
// If no nodes are given, Alive checks all nodes.
func (c *Cluster) Alive(ctx context.Context, nodes ...string) error {
	return c.forEachNode(func(n *Node) error {
		if n.ServerID() == "" || len(nodes) > 0 && !slices.Contains(nodes, n.Name) {
			return nil
		}
		s, err := c.e.state(ctx, n.ServerID())
		if err != nil {
			return fmt.Errorf("%s: %w", n.Name, err)
		}
		switch {
		case !s.Running:
			return fmt.Errorf("%s: server is dead %s", n.Name, c.e.howEnded(ctx, n.ServerID(), s))
		case n.agent != nil && n.agent.GoneError() != nil:
			return fmt.Errorf("%w; the node has lost its network", n.agent.GoneError())
		}
		return nil
	})
}

// howEnded returns the exit code of a container and the last lines of its log.
func (e *Engine) howEnded(ctx context.Context, id string, s *container.State) string {
	how := "exit code " + strconv.Itoa(s.ExitCode)
	if s.OOMKilled {
		how += ", out of memory"
	}
	if s.Error != "" {
		how += ", " + s.Error
	}
	lines, err := e.tail(ctx, id, outputKept)
	if err != nil {
		lines = "; " + err.Error()
	}
	return "(" + how + ")" + lines
}
