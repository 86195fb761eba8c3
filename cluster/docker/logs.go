package docker

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/pkg/stdcopy"

	"github.com/capstan-dev/capstan/internal/output"
	"github.com/capstan-dev/capstan/internal/task"
)

// logConfig selects a log driver whose logs can be read. The engine's default
// may be a driver without this ability.
func logConfig() container.LogConfig { return container.LogConfig{Type: "json-file"} }

// Logs saves the logs of each server and holder to dir/NODE/*.log.
func (c *Cluster) Logs(ctx context.Context, dir string) error {
	return c.forEachNode(func(n *Node) error {
		folder := filepath.Join(dir, n.Name)
		if err := os.MkdirAll(folder, 0o755); err != nil {
			return fmt.Errorf("%s: make folder of logs: %w", n.Name, err)
		}
		save := func(id, name string, earlier []byte) error {
			if id == "" {
				return nil
			}
			if err := c.saveLog(ctx, id, earlier, filepath.Join(folder, name+".log")); err != nil {
				return fmt.Errorf("%s: save log of %s: %w", n.Name, name, err)
			}
			return nil
		}
		return task.All(
			func() error { return save(n.HolderID, "holder", nil) },
			func() error {
				name := "server"
				if n.spec.Server != nil {
					name = n.spec.Server.Name
				}
				return save(n.ServerID(), name, n.earlier)
			},
		)
	})
}

// SaveLogFiles copies log files from each server's container to dir/NODE. A path
// can also be a folder.
func (c *Cluster) SaveLogFiles(ctx context.Context, paths []string, dir string) error {
	return c.forEachNode(func(n *Node) error {
		for _, path := range paths {
			if err := c.saveLogFile(ctx, n, path, filepath.Join(dir, n.Name)); err != nil {
				return fmt.Errorf("%s: save the log %s: %w", n.Name, path, err)
			}
		}
		return nil
	})
}

func (c *Cluster) saveLogFile(ctx context.Context, n *Node, path, folder string) error {
	archive, _, err := c.e.api.CopyFromContainer(ctx, n.ServerID(), path)
	if cerrdefs.IsNotFound(err) {
		return errors.New("the container has no such file")
	} else if err != nil {
		return err
	}
	defer archive.Close()
	in := tar.NewReader(archive)
	for saved := 0; ; saved++ {
		entry, err := in.Next()
		for err == nil && entry.Typeflag != tar.TypeReg {
			entry, err = in.Next()
		}
		if errors.Is(err, io.EOF) && saved == 0 {
			return errors.New("there is no file, only a link or an empty folder")
		} else if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		name := strings.TrimSuffix(strings.ReplaceAll(strings.Trim(entry.Name, "/"), "/", "-"), ".log") + ".log"
		f, err := output.OpenLog(filepath.Join(folder, "file-"+name), output.NodeLog)
		if err == nil {
			_, err = io.Copy(f, in)
			err = errors.Join(err, f.Close())
		}
		if err != nil {
			return err
		}
	}
}

func (c *Cluster) saveLog(ctx context.Context, id string, earlier []byte, path string) error {
	f, err := output.OpenLog(path, output.NodeLog)
	if err != nil {
		return err
	}
	if _, err := f.Write(earlier); err != nil {
		f.Close()
		return err
	}
	if err := c.e.copyLog(ctx, id, "all", true, f); err != nil {
		f.Close()
		return err
	}
	return f.Close()
}

// copyLog writes the last lines of a container's log to w, with both output
// streams in their original order.
func (e *Engine) copyLog(ctx context.Context, id, lines string, stamps bool, w io.Writer) error {
	body, err := e.api.ContainerLogs(ctx, id, container.LogsOptions{
		ShowStdout: true, ShowStderr: true, Timestamps: stamps, Tail: lines,
	})
	if err != nil {
		return err
	}
	defer body.Close()
	_, err = stdcopy.StdCopy(w, w, body)
	return err
}

// Tail returns the last lines of a server's log, formatted for an error
// message. The text is empty if the log is empty.
func (c *Cluster) Tail(ctx context.Context, node string, lines int) (string, error) {
	n, err := c.findNode(node)
	if err != nil {
		return "", err
	}
	text, err := c.e.tail(ctx, n.ServerID(), lines)
	if err != nil {
		return "", fmt.Errorf("%s: %w", node, err)
	}
	return text, nil
}

// tail does the same as Cluster.Tail for any container.
func (e *Engine) tail(ctx context.Context, id string, lines int) (string, error) {
	var buf bytes.Buffer
	if err := e.copyLog(ctx, id, strconv.Itoa(lines), false, &buf); err != nil {
		return "", fmt.Errorf("read log: %w", err)
	}
	text := strings.TrimSpace(buf.String())
	if text == "" {
		return "", nil
	}
	return "; the last lines of its log:\n\t" + strings.ReplaceAll(text, "\n", "\n\t"), nil
}
