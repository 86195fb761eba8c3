package host

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/capstan-dev/capstan/cluster/internal/agent/serving"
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

// belongsTo returns true if a process is in a container's own control group.
func belongsTo(pid int, container string) bool {
	groups, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/cgroup")
	return err == nil && namesContainer(string(groups), container)
}

// Under systemd, the monitor of Podman and CRI-O has a group whose name has the container's id, too.
func namesContainer(groups, container string) bool {
	return strings.Contains(groups, container) && !strings.Contains(groups, "conmon-"+container)
}

// livingProcesses lists the processes of a container, the oldest first.
func livingProcesses(container string) (all []stat, err error) {
	if len(container) < 12 {
		return nil, fmt.Errorf("%q is no id of a container", container)
	}
	pids, err := listProcesses(container)
	for _, pid := range pids {
		if s, err := statOf(pid); err == nil && s.state != 'Z' {
			file, _ := os.Readlink(fmt.Sprintf("/proc/%d/exe", pid)) // empty if the process has just ended
			s.program = filepath.Base(file)
			all = append(all, s)
		}
	}
	slices.SortFunc(all, byAge)
	return all, err
}

func byAge(a, b stat) int { return cmp.Or(cmp.Compare(a.start, b.start), a.pid-b.pid) }

// findServing returns the server process of a container, and then the others that may answer its clients.
func findServing(c Container) (found []stat, err error) {
	all, err := livingProcesses(c.Container)
	if err != nil || len(all) == 0 {
		return nil, err
	}
	var pids []int
	byPID := map[int]stat{}
	for _, s := range all {
		byPID[s.pid] = s
		if !slices.Contains(helpers, s.name) {
			pids = append(pids, s.pid)
		}
	}
	servers := serving.Listeners(pids, c.Port)
	if len(servers) == 0 {
		now, err := uptime()
		if err != nil {
			return nil, err
		}
		servers = []int{pickServer(all, now).pid}
	}
	for _, pid := range serving.WithDescendants(servers, pids) {
		found = append(found, byPID[pid])
	}
	return found, nil
}

// findServer returns the zero value if the container has no process.
func findServer(c Container) (stat, error) {
	found, err := findServing(c)
	if len(found) == 0 {
		return stat{}, err
	}
	return found[0], nil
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

// pickServer guesses the server process of a container in which nothing listens.
// pickServer starts with the oldest process. As long as the process is a
// wrapper, pickServer continues with the oldest child.
func pickServer(all []stat, now uint64) stat {
	if len(all) == 0 {
		return stat{}
	}
	slices.SortFunc(all, byAge)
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
	s, err := findServer(c)
	return describe(s), err
}

// signalTimeout is long, because a process stops only when it gets a processor.
const signalTimeout = 5 * time.Second

// suspend sends SIGSTOP until none of the serving processes runs. They may fork meanwhile.
func (h *Host) suspend(ctx context.Context, c Container) (Process, error) {
	h.clocks.mu.Lock() // a change of a clock stops and continues processes, too
	defer h.clocks.mu.Unlock()
	h.mu.Lock()
	h.suspended[c.Container] = true
	h.mu.Unlock()
	for end := time.Now().Add(signalTimeout); ; time.Sleep(time.Millisecond) {
		all, err := findServing(c)
		if err != nil || len(all) == 0 {
			return Process{}, cmp.Or(err, fmt.Errorf("container %.12s has no process", c.Container))
		}
		var awake stat
		for i, s := range all {
			if isStopped(s) {
				continue
			}
			if err := sendSignal(s, syscall.SIGSTOP); err != nil {
				return describe(s), err
			}
			if i == 0 || s.state != 'D' { // a child that waits for its disk stops before it does anything else
				awake = s
			}
			if i == 0 { // a server in vfork can stop only while its child runs
				break
			}
		}
		switch {
		case awake.pid == 0:
			return describe(all[0]), nil
		case time.Now().After(end) || ctx.Err() != nil:
			return describe(all[0]), fmt.Errorf("process %d (%s) is still %c, %v after SIGSTOP", awake.pid, awake.name, awake.state, signalTimeout)
		}
	}
}

// resume continues all processes of the container, the youngest first. su and sudo stop themselves while their child is stopped.
func (h *Host) resume(ctx context.Context, c Container) (Process, error) {
	h.clocks.mu.Lock()
	defer h.clocks.mu.Unlock()
	all, err := livingProcesses(c.Container)
	for _, s := range slices.Backward(all) {
		err = cmp.Or(err, sendSignal(s, syscall.SIGCONT))
	}
	if err != nil {
		return Process{}, err
	}
	h.mu.Lock()
	delete(h.suspended, c.Container)
	h.mu.Unlock()
	return h.process(ctx, c)
}

func sendSignal(s stat, sig syscall.Signal) error {
	if err := syscall.Kill(s.pid, sig); err != nil && err != syscall.ESRCH {
		return fmt.Errorf("signal process %d: %w", s.pid, err)
	}
	return nil
}
