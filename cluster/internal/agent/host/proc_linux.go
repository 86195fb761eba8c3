package host

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// wrappers are programs that start the server and wait for it.
var wrappers = []string{
	"sh", "bash", "dash", "ash", "busybox", "tini", "docker-init", "dumb-init", "catatonit", "s6-svscan",
	"su", "sudo", "runuser", "gosu", "su-exec", "run_erl",
}

// helpers are background programs that a server starts. Helpers may be older
// than the server process itself. epmd is the port mapper of Erlang.
var helpers = []string{"epmd"}

// stat holds the kernel's data about a process.
type stat struct {
	pid, parent int
	name        string
	// program is the executable, if it was looked up. For a script, name is the
	// script, and program is the shell.
	program string
	state   byte
	start   uint64 // in ticks since the boot
}

func readStat(path string) (stat, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return stat{}, err
	}
	return parseStat(string(b))
}

// parseStat parses a line of /proc/PID/stat. The name may contain any
// character.
func parseStat(line string) (s stat, err error) {
	open, end := strings.IndexByte(line, '('), strings.LastIndexByte(line, ')')
	if open < 0 || end < open {
		return s, fmt.Errorf("process status %q has no name", line)
	}
	fields := strings.Fields(line[end+1:])
	if len(fields) < 20 {
		return s, fmt.Errorf("process status %q is short", line)
	}
	s.name, s.state = line[open+1:end], fields[0][0]
	s.pid, _ = strconv.Atoi(strings.TrimSpace(line[:open]))
	s.parent, _ = strconv.Atoi(fields[1])
	s.start, err = strconv.ParseUint(fields[19], 10, 64)
	return s, err
}

func statOf(pid int) (stat, error) { return readStat(fmt.Sprintf("/proc/%d/stat", pid)) }

// listProcesses lists the processes of a container.
func listProcesses(container string) (pids []int, err error) {
	all, err := listPIDs()
	for _, pid := range all {
		if belongsTo(pid, container) {
			pids = append(pids, pid)
		}
	}
	return pids, err
}

func listPIDs() (pids []int, err error) {
	proc, err := os.Open("/proc")
	if err != nil {
		return nil, fmt.Errorf("list processes: %w", err)
	}
	defer proc.Close()
	names, err := proc.Readdirnames(0)
	if err != nil {
		return nil, fmt.Errorf("list processes: %w", err)
	}
	for _, name := range names {
		if pid, err := strconv.Atoi(name); err == nil {
			pids = append(pids, pid)
		}
	}
	return pids, nil
}

// belongsTo returns true if a process belongs to a container, according to its
// control group.
func belongsTo(pid int, container string) bool {
	groups, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/cgroup")
	return err == nil && bytes.Contains(groups, []byte(container))
}

// findServer returns the server process of a container, or the zero value if
// there is none.
func findServer(container string) (stat, error) {
	if len(container) < 12 {
		return stat{}, fmt.Errorf("%q is no id of a container", container)
	}
	pids, err := listProcesses(container)
	if err != nil {
		return stat{}, err
	}
	var all []stat
	for _, pid := range pids {
		if s, err := statOf(pid); err == nil && s.state != 'Z' {
			file, _ := os.Readlink(fmt.Sprintf("/proc/%d/exe", pid)) // empty if the process has just ended
			s.program = filepath.Base(file)
			all = append(all, s)
		}
	}
	now, err := uptime()
	return pickServer(all, now), err
}

// serverAge is the minimum age, in ticks, at which a wrapper's child counts as
// the server. Younger children may be commands that a start script calls.
const serverAge = ticks / 2

// ticks is the number of ticks per second in the kernel's times, on every
// architecture.
const ticks = 100

// uptime returns the time since the boot, in ticks.
func uptime() (uint64, error) {
	b, err := os.ReadFile("/proc/uptime")
	if err != nil {
		return 0, fmt.Errorf("read the uptime: %w", err)
	}
	var seconds float64
	if _, err := fmt.Sscan(string(b), &seconds); err != nil {
		return 0, fmt.Errorf("read the uptime %q: %w", b, err)
	}
	return uint64(seconds * ticks), nil
}

// pickServer returns the server process among the processes of a container.
// pickServer starts with the oldest process. As long as the process is a
// wrapper, pickServer continues with the oldest child.
func pickServer(all []stat, now uint64) stat {
	if len(all) == 0 {
		return stat{}
	}
	slices.SortFunc(all, func(a, b stat) int {
		if a.start != b.start {
			return int(a.start) - int(b.start)
		}
		return a.pid - b.pid
	})
	s := all[0]
	for slices.Contains(wrappers, s.name) || slices.Contains(wrappers, s.program) {
		i := slices.IndexFunc(all, func(c stat) bool {
			return c.parent == s.pid && c.start+serverAge <= now && !slices.Contains(helpers, c.name)
		})
		if i < 0 {
			break
		}
		s = all[i]
	}
	return s
}

func describe(s stat) Process {
	return Process{PID: s.pid, Name: s.name, Stopped: isStopped(s)}
}

func (h *Host) process(_ context.Context, c Container) (Process, error) {
	s, err := findServer(c.Container)
	return describe(s), err
}

// suspend pauses the server process with SIGSTOP, and waits until this has
// taken effect.
func (h *Host) suspend(ctx context.Context, c Container) (Process, error) {
	p, err := h.signal(ctx, c, syscall.SIGSTOP, true)
	if err == nil {
		h.mu.Lock()
		h.suspended[c.Container] = true
		h.mu.Unlock()
	}
	return p, err
}

func (h *Host) resume(ctx context.Context, c Container) (Process, error) {
	h.mu.Lock()
	delete(h.suspended, c.Container)
	h.mu.Unlock()
	return h.signal(ctx, c, syscall.SIGCONT, false)
}

// wakeParents resumes the processes that wait for the server. su and sudo stop
// themselves when the server is stopped. Without this signal, su and sudo would
// not notice the end of the server.
func wakeParents(s stat, container string) {
	for err := error(nil); err == nil && s.parent > 1 && belongsTo(s.parent, container); s, err = statOf(s.parent) {
		_ = syscall.Kill(s.parent, syscall.SIGCONT) // an error means that the parent has ended
	}
}

const signalTimeout = 2 * time.Second

// signal sends a signal to the server process, and waits until it has taken
// effect.
func (h *Host) signal(ctx context.Context, c Container, sig syscall.Signal, stopped bool) (Process, error) {
	// A change of a clock also stops the process for a moment, so wait until no
	// clock is being changed.
	h.clocks.mu.Lock()
	defer h.clocks.mu.Unlock()
	s, err := findServer(c.Container)
	if err != nil {
		return Process{}, err
	}
	if s.pid == 0 {
		if !stopped {
			return Process{}, nil // there is no process
		}
		return Process{}, fmt.Errorf("container %.12s has no process", c.Container)
	}
	if err := syscall.Kill(s.pid, sig); err != nil && err != syscall.ESRCH {
		return describe(s), fmt.Errorf("signal process %d: %w", s.pid, err)
	}
	if !stopped {
		wakeParents(s, c.Container)
	}
	for end := time.Now().Add(signalTimeout); ; {
		now, err := statOf(s.pid)
		if err != nil {
			return Process{}, nil // the process ended
		}
		if p := describe(now); p.Stopped == stopped {
			return p, nil
		} else if time.Now().After(end) || ctx.Err() != nil {
			return p, fmt.Errorf("process %d (%s) is still %c after %v of %v", p.PID, p.Name, now.state, signalTimeout, sig)
		}
		time.Sleep(time.Millisecond)
	}
}
