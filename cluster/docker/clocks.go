package docker

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/pkg/stdcopy"

	"github.com/capstan-dev/capstan/cluster"
	onhost "github.com/capstan-dev/capstan/cluster/internal/agent/host"
)

// clockQueries is how often a node is asked for its time. The answer that took
// the least time is the most exact one.
const clockQueries = 3

// Clocks shifts the wall clocks of the servers' processes. In the memory of
// each process, Clocks replaces the functions that read the clock, see package
// agent/host. Monotonic time and the time stamps that the kernel writes to
// files stay correct. In images that are made for libfaketime, Clocks uses
// libfaketime instead.
type Clocks struct {
	c   *Cluster
	now func(ctx context.Context, node string) (time.Time, error)

	mu   sync.Mutex
	want map[string]clock
	// sent is when the last change of each clock ended. It is zero during a change.
	sent map[string]time.Time
}

func newClocks(c *Cluster, now func(context.Context, string) (time.Time, error)) *Clocks {
	return &Clocks{c: c, now: now, want: map[string]clock{}, sent: map[string]time.Time{}}
}

// checkSupport returns an error if clocks cannot be shifted on this machine.
func (k *Clocks) checkSupport() error {
	ctx, cancel := context.WithTimeout(context.Background(), connectTimeout)
	defer cancel()
	facts, err := k.c.e.Facts(ctx)
	if err != nil {
		return err
	}
	for _, n := range k.c.Nodes {
		if facts.Arch != "x86_64" && !n.usesFaketime() {
			return fmt.Errorf("%s: clocks can only be shifted on x86_64, or by libfaketime in an image that is made for it; this is %q", n.Name, facts.Arch)
		}
	}
	return nil
}

func (n *Node) usesFaketime() bool { return n.spec.Server != nil && n.spec.Server.Faketime != "" }

// Skew implements cluster.Clocks. Server processes that start later get the
// skew within 0.1 s, even if no server runs now. An error that wraps
// cluster.ErrLapsed means that the previous skew ended before its heal.
func (k *Clocks) Skew(ctx context.Context, node string, s cluster.Skew) error {
	n, err := k.c.findNode(node)
	if err != nil {
		return err
	}
	if n.ServerID() == "" {
		return fmt.Errorf("%s: shift clock: %w", node, errBare)
	}
	if n.usesFaketime() {
		return k.writeFaketime(ctx, n, s)
	}
	if s == (cluster.Skew{}) && !k.c.host.wasStarted() {
		return nil
	}
	c := clock{base: time.Now(), skew: s}
	if err := k.sendSkew(ctx, n, c); err != nil {
		return err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.want[node] = c
	if s == (cluster.Skew{}) {
		delete(k.want, node)
	}
	if err := k.c.host.takeLapse(); err != nil {
		return fmt.Errorf("%s: shift clock: %w", node, err)
	}
	return nil
}

// A clock is a skew, with the time when the skew began. The engine and the
// harness run on one machine, so they have the same time.
type clock struct {
	base time.Time
	skew cluster.Skew
}

func (k *Clocks) sendSkew(ctx context.Context, n *Node, c clock) error {
	k.noteSent(n.Name, time.Time{})
	defer func() { k.noteSent(n.Name, time.Now()) }()
	args := onhost.Skew{Container: n.ServerID(), Base: c.base.UnixNano(), Offset: int64(c.skew.Offset), Drift: c.skew.Drift}
	if err := k.c.host.call(ctx, onhost.VerbSkew, args, nil); err != nil {
		return fmt.Errorf("%s: shift clock: %w", n.Name, err)
	}
	return nil
}

func (k *Clocks) noteSent(node string, at time.Time) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.sent[node] = at
}

// mayHaveStopped returns true if a SIGSTOP on the node after since may be our own.
// The agent stops a process briefly to shift its clock.
func (k *Clocks) mayHaveStopped(node string, since time.Time) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	_, isShifted := k.want[node]
	ended, wasSent := k.sent[node]
	return isShifted || wasSent && (ended.IsZero() || ended.After(since))
}

// reapply shifts the clock in a server's new container as the active faults
// require.
func (k *Clocks) reapply(ctx context.Context, n *Node) error {
	k.mu.Lock()
	c, ok := k.want[n.Name]
	k.mu.Unlock()
	if !ok {
		return nil
	}
	return k.sendSkew(ctx, n, c)
}

// Offset implements cluster.Clocks. If the system has a command that shows the
// time, Offset asks the node itself. If there is no such command, or if the
// node does not answer, Offset asks the agent for the time that the server
// process reads.
func (k *Clocks) Offset(ctx context.Context, node string) (cluster.ClockReading, error) {
	n, err := k.c.findNode(node)
	if err != nil {
		return cluster.ClockReading{}, err
	}
	if n.ServerID() == "" {
		return cluster.ClockReading{}, fmt.Errorf("%s: ask for the time: %w", node, errBare)
	}
	ask := k.now
	if ask == nil && n.usesFaketime() {
		ask = k.readDate
	}
	if ask == nil {
		return k.readServerClock(ctx, n)
	}
	told, err := askQuickest(ctx, node, ask)
	told.System = k.now != nil
	if err != nil && !n.usesFaketime() && ctx.Err() == nil {
		return k.readServerClock(ctx, n)
	}
	return told, err
}

// askQuickest asks a node several times for its time and returns the quickest
// answer, which is the most exact.
func askQuickest(ctx context.Context, node string, ask func(context.Context, string) (time.Time, error)) (told cluster.ClockReading, err error) {
	var errs []error
	for try := range clockQueries {
		start := time.Now()
		now, err := ask(ctx, node)
		half := time.Since(start) / 2
		if err != nil {
			errs = append(errs, err)
		} else if len(errs) == try || half < told.Within {
			told.Offset, told.Within = now.Sub(start.Add(half)), half
		}
	}
	if len(errs) == clockQueries {
		return told, fmt.Errorf("%s: ask for the time: %w", node, errors.Join(errs...))
	}
	return told, nil
}

func (k *Clocks) readServerClock(ctx context.Context, n *Node) (cluster.ClockReading, error) {
	var clock onhost.Clock
	if err := k.c.host.call(ctx, onhost.VerbClock, k.c.Procs.container(n.Name, n.ServerID()), &clock); err != nil {
		return cluster.ClockReading{}, fmt.Errorf("%s: read clock: %w", n.Name, err)
	}
	return cluster.ClockReading{Offset: time.Duration(clock.Offset)}, nil
}

// writeFaketime writes the offset to libfaketime's file. libfaketime does not
// support a drift that starts at a given moment.
func (k *Clocks) writeFaketime(ctx context.Context, n *Node, s cluster.Skew) error {
	if s.Drift != 0 {
		return fmt.Errorf("%s: shift clock: libfaketime does not support a drift", n.Name)
	}
	content := fmt.Appendf(nil, "%+.9f\n", s.Offset.Seconds())
	if err := k.c.copyFiles(ctx, n.ServerID(), []File{{Path: n.spec.Server.Faketime, Mode: 0o644, Content: content}}); err != nil {
		return fmt.Errorf("%s: shift clock: %w", n.Name, err)
	}
	return nil
}

// readDate runs date(1) in the server's container. readDate reads libfaketime's
// file as the server does.
func (k *Clocks) readDate(ctx context.Context, node string) (time.Time, error) {
	id, err := k.c.Procs.server(node)
	if err != nil {
		return time.Time{}, err
	}
	text, err := k.c.e.commandOutput(ctx, id, "date", "+%s.%N")
	if err != nil {
		return time.Time{}, err
	}
	sec, nsec, _ := strings.Cut(strings.TrimSpace(text), ".")
	s, err := strconv.ParseInt(sec, 10, 64)
	ns, nerr := strconv.ParseInt(nsec, 10, 64)
	if err := errors.Join(err, nerr); err != nil {
		return time.Time{}, fmt.Errorf("read date %q: %w", text, err)
	}
	return time.Unix(s, ns), nil
}

// commandOutput runs a command in a container, with the container's
// environment, and returns its output.
func (e *Engine) commandOutput(ctx context.Context, id string, cmd ...string) (string, error) {
	made, err := e.api.ContainerExecCreate(ctx, id, container.ExecOptions{Cmd: cmd, AttachStdout: true, AttachStderr: true})
	if err != nil {
		return "", fmt.Errorf("run %s: %w", cmd[0], err)
	}
	conn, err := e.api.ContainerExecAttach(ctx, made.ID, container.ExecAttachOptions{})
	if err != nil {
		return "", fmt.Errorf("run %s: %w", cmd[0], err)
	}
	defer conn.Close()
	var out bytes.Buffer
	if _, err := stdcopy.StdCopy(&out, &out, conn.Reader); err != nil {
		return "", fmt.Errorf("run %s: %w", cmd[0], err)
	}
	done, err := e.api.ContainerExecInspect(ctx, made.ID)
	if err == nil && done.ExitCode != 0 {
		err = fmt.Errorf("exit code %d: %s", done.ExitCode, strings.TrimSpace(out.String()))
	}
	if err != nil {
		return "", fmt.Errorf("run %s: %w", cmd[0], err)
	}
	return out.String(), nil
}
