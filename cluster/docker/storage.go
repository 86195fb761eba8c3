package docker

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"strings"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/volume"
)

// storageName is the name of the original and of its copy in the containers that CopyStorage uses.
const storageName = "capstan-storage"

// CopyStorage creates a volume with a copy of a source, which it only reads. The source is a volume, or an
// absolute path on the engine's machine. The engine does the reading, so owners and modes stay as they are.
// CopyStorage calls visit with each regular file, named relative to the source; an error ends the copy.
//
// If the source is a single file, CopyStorage returns the path of its copy on the engine's machine.
// The volume stays empty if the source does not exist (fs.ErrNotExist), or holds no data, like a socket
// (errors.ErrUnsupported).
func (e *Engine) CopyStorage(
	ctx context.Context, source, name string, labels map[string]string, visit func(*tar.Header) error,
) (string, error) {
	made, err := e.api.VolumeCreate(ctx, volume.CreateOptions{Name: name, Labels: labels})
	if err != nil {
		return "", fmt.Errorf("create volume: %w", err)
	}
	original := mount.Mount{Type: mount.TypeBind, Source: source, Target: "/" + storageName, ReadOnly: true}
	if !path.IsAbs(source) {
		original.Type = mount.TypeVolume
		if _, err := e.api.VolumeInspect(ctx, source); cerrdefs.IsNotFound(err) { // a mount would create it
			return "", fs.ErrNotExist
		}
	}
	from, remove, err := e.idleContainer(ctx, original, labels)
	if err != nil && (strings.Contains(err.Error(), "path does not exist") || strings.Contains(err.Error(), "no such file")) {
		return "", fs.ErrNotExist
	}
	if err != nil {
		return "", err
	}
	defer remove()
	stat, err := e.api.ContainerStatPath(ctx, from, original.Target)
	if err != nil {
		return "", fmt.Errorf("look at %s: %w", source, err)
	}
	if stat.Mode&(fs.ModeSocket|fs.ModeNamedPipe|fs.ModeCharDevice) != 0 {
		return "", errors.ErrUnsupported
	}
	if !stat.Mode.IsDir() && !stat.Mode.IsRegular() {
		return "", fmt.Errorf("%s is neither a file nor a folder", source)
	}
	folder, file := "/", ""
	if !stat.Mode.IsDir() {
		folder, file = original.Target, path.Join(made.Mountpoint, storageName)
	}
	// The engine locks a container during a copy, so the other end needs its own.
	to, remove, err := e.idleContainer(ctx, mount.Mount{Type: mount.TypeVolume, Source: name, Target: original.Target}, labels)
	if err != nil {
		return "", err
	}
	defer remove()
	return file, e.copyBetween(ctx, from, to, folder, visit)
}

// idleContainer creates a container that never starts, to reach the files of a mount.
func (e *Engine) idleContainer(ctx context.Context, m mount.Mount, labels map[string]string) (id string, remove func(), err error) {
	image, err := e.EnsureImage(ctx, HolderImage())
	if err != nil {
		return "", nil, err
	}
	config := &container.Config{Image: image.Ref, Entrypoint: []string{"true"}, Labels: labels}
	made, err := e.api.ContainerCreate(ctx, config, &container.HostConfig{Mounts: []mount.Mount{m}, NetworkMode: "none"}, nil, nil, "")
	if err != nil {
		return "", nil, fmt.Errorf("mount %s: %w", m.Source, err)
	}
	return made.ID, func() {
		_ = e.api.ContainerRemove(ctx, made.ID, container.RemoveOptions{Force: true}) // else it is removed by its labels
	}, nil
}

func (e *Engine) copyBetween(ctx context.Context, from, to, folder string, visit func(*tar.Header) error) error {
	archive, _, err := e.api.CopyFromContainer(ctx, from, "/"+storageName)
	if err != nil {
		return fmt.Errorf("read the original: %w", err)
	}
	defer archive.Close()
	r, w := io.Pipe()
	visited := make(chan error, 1)
	go func() {
		err := visitFiles(tar.NewReader(io.TeeReader(archive, w)), visit)
		w.CloseWithError(err)
		visited <- err
	}()
	err = e.api.CopyToContainer(ctx, to, folder, r, container.CopyToContainerOptions{})
	r.Close()
	if refused := <-visited; refused != nil && !errors.Is(refused, io.ErrClosedPipe) {
		return refused
	}
	if err != nil {
		return fmt.Errorf("write the copy: %w", err)
	}
	return nil
}

func visitFiles(archive *tar.Reader, visit func(*tar.Header) error) error {
	for {
		entry, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil && entry.Typeflag == tar.TypeReg {
			entry.Name = strings.TrimPrefix(strings.TrimPrefix(entry.Name, storageName), "/")
			err = visit(entry)
		}
		if err != nil {
			return err
		}
	}
}
