package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"time"

	core "k8s.io/api/core/v1"

	"github.com/capstan-dev/capstan/internal/output"
	"github.com/capstan-dev/capstan/internal/task"
)

// Logs saves what the containers of each node's pod have logged since Attach, to
// dir/NODE/CONTAINER.log. The logs of a deleted pod are lost.
func (a *Attached) Logs(ctx context.Context, dir string) error {
	seconds := strconv.Itoa(int(time.Since(a.began).Seconds()) + 1)
	return task.Each(a.nodes, func(n *podNode) error {
		p := a.pods.now().same(n.current())
		if _, err := a.look(n); err != nil || p == nil {
			return nil
		}
		return task.Each(p.Spec.Containers, func(c core.Container) error {
			return saveLog(dir, n.name, c.Name, func(to io.Writer) error {
				read := func(previous bool) error {
					log, err := a.c.pods(a.c.api.Get(), p.Name, "log").Param("container", c.Name).Param("timestamps", "true").
						Param("sinceSeconds", seconds).Param("previous", strconv.FormatBool(previous)).Stream(quiet(ctx))
					if err != nil {
						return err
					}
					_, err = io.Copy(to, log)
					return errors.Join(err, log.Close())
				}
				if statusOf(p, c.Name).RestartCount > 0 {
					_ = read(true) // the kubelet may have removed the previous container
				}
				return read(false)
			})
		})
	})
}

func saveLog(dir, node, name string, write func(io.Writer) error) error {
	err := os.MkdirAll(filepath.Join(dir, node), 0o755)
	var f *os.File
	if err == nil {
		f, err = output.OpenLog(filepath.Join(dir, node, name+".log"), output.NodeLog)
	}
	if err == nil {
		err = errors.Join(write(f), f.Close())
	}
	if err != nil {
		return fmt.Errorf("%s: save log of %s: %w", node, name, err)
	}
	return nil
}
