package host

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// limiter restricts the CPU time and memory of containers, in their control
// groups. limiter does not change the engine's settings. The heal writes back
// the original values.
type limiter struct {
	groups        string // where the host's control groups are
	originalsFile string // a file with a copy of old, for the next agent in this container
	// lines returns the text in which the kernel lists the control
	// groups of a container's processes. The text is empty if the container has
	// no processes.
	lines func(container string) (string, error)

	mu  sync.Mutex
	old []setting // the original values of the changed settings, in the order of the changes
}

// setting is the value of one file in a control group.
type setting struct{ Container, File, Value string }

func newLimiter(groups, originalsFile string) *limiter {
	l := &limiter{groups: groups, originalsFile: originalsFile, lines: groupLines}
	if b, err := os.ReadFile(originalsFile); err == nil {
		// Ignore errors: if the file is incomplete, the agent died before it
		// made the change.
		_ = json.Unmarshal(b, &l.old)
	}
	return l
}

// cpuPeriod is the period of a CPU quota in microseconds. minQuota is the
// smallest quota that the kernel accepts.
const cpuPeriod, minQuota = 100_000, 1000

// unlimited is greater than any real memory limit. In the first version of
// control groups, a value above it means "no limit".
const unlimited = 1 << 60

// setLimits replaces the earlier limits of a container. A new limit has no
// effect if the container's original limit is lower.
func (l *limiter) setLimits(_ context.Context, want Limits) (Limited, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.restoreOriginals(want.Container); err != nil {
		return Limited{}, err
	}
	g, err := l.findControlGroup(want.Container)
	if err != nil || g == nil {
		return Limited{}, err
	}
	now, err := g.readLimits()
	if err != nil {
		return now, err
	}
	var changes []setting
	if want.CPUs > 0 && (now.CPUs == 0 || want.CPUs < now.CPUs) {
		changes = g.cpuSettings(max(minQuota, int64(want.CPUs*cpuPeriod)))
	}
	if want.Memory > 0 && (now.Memory == 0 || want.Memory < now.Memory) {
		changes = append(changes, g.memorySettings(want.Memory)...)
	}
	for _, c := range changes {
		c.Container = want.Container
		if err := l.changeFile(c); err != nil {
			return now, errors.Join(err, l.restoreOriginals(want.Container))
		}
	}
	return g.readLimits()
}

func (l *limiter) currentLimits(_ context.Context, c Container) (Limited, error) {
	g, err := l.findControlGroup(c.Container)
	if err != nil || g == nil {
		return Limited{}, err
	}
	return g.readLimits()
}

// changeFile saves the current value of a file, and then writes the new value.
func (l *limiter) changeFile(c setting) error {
	before, err := os.ReadFile(c.File)
	if errors.Is(err, fs.ErrNotExist) && slices.Contains([]string{"memory.swap.max", "memory.memsw.limit_in_bytes"}, path.Base(c.File)) {
		return nil // the kernel does not count swap
	}
	if err != nil {
		return fmt.Errorf("read limit: %w", err)
	}
	l.old = append(l.old, setting{c.Container, c.File, strings.TrimSpace(string(before))})
	if err := l.saveOriginals(); err != nil {
		return err
	}
	return write(c)
}

func write(s setting) error {
	f, err := os.OpenFile(s.File, os.O_WRONLY, 0)
	if err != nil {
		return fmt.Errorf("set limit: %w", err)
	}
	_, err = f.WriteString(s.Value)
	err = errors.Join(err, f.Close())
	if err != nil {
		return fmt.Errorf("set limit %s: %w", s.Value, err)
	}
	return nil
}

func (l *limiter) saveOriginals() error {
	b, err := json.Marshal(l.old)
	if err == nil {
		err = os.WriteFile(l.originalsFile+".new", b, 0o600)
	}
	if err == nil {
		err = os.Rename(l.originalsFile+".new", l.originalsFile)
	}
	if err != nil {
		return fmt.Errorf("write down the limits as they were: %w", err)
	}
	return nil
}

// restoreOriginals writes back the original values, the latest change first. A
// restarted container has a control group with the same path. If the container
// has ended, its control group does not exist any more.
func (l *limiter) restoreOriginals(container string) error {
	var left []setting
	var errs []error
	for _, s := range slices.Backward(l.old) {
		if container != "" && s.Container != container {
			left = append(left, s)
			continue
		}
		if err := write(s); err != nil && !errors.Is(err, fs.ErrNotExist) {
			left, errs = append(left, s), append(errs, err)
		}
	}
	slices.Reverse(left)
	if len(left) == len(l.old) {
		return errors.Join(errs...)
	}
	l.old = left
	return errors.Join(append(errs, l.saveOriginals())...)
}

func (l *limiter) heal() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.restoreOriginals("")
}

// controlGroup is a container's control group, in the first or second version
// of the kernel's interface. The fields are the folders of the controllers for
// CPU time and memory.
type controlGroup struct {
	second          bool
	cpu, memoryPath string
}

func groupLines(container string) (string, error) {
	pids, err := listProcesses(container)
	for _, pid := range pids {
		if lines, err := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid)); err == nil {
			return string(lines), nil
		}
	}
	return "", err
}

// findControlGroup returns the control group of a container, or nil if the
// container does not run.
func (l *limiter) findControlGroup(container string) (*controlGroup, error) {
	lines, err := l.lines(container)
	if err != nil || lines == "" {
		return nil, err
	}
	g := controlGroupOf(l.groups, lines, container)
	if g.cpu == "" || g.memoryPath == "" {
		return nil, fmt.Errorf("container %.12s has no control groups that limit its CPUs and memory", container)
	}
	return &g, nil
}

// controlGroupOf returns the control group of a container. `lines` is
// /proc/PID/cgroup of one of its processes, which may be in a subgroup.
func controlGroupOf(root, lines, container string) (g controlGroup) {
	for line := range strings.Lines(lines) {
		f := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(f) != 3 {
			continue
		}
		at := strings.Index(f[2], container)
		if at < 0 {
			continue
		}
		own := f[2]
		if end := strings.IndexByte(own[at:], '/'); end >= 0 {
			own = own[:at+end]
		}
		controllers := strings.Split(f[1], ",")
		if slices.Contains(controllers, "cpu") {
			g.cpu = findGroup(filepath.Join(root, f[1]), own, "cpu.cfs_quota_us")
		}
		if slices.Contains(controllers, "memory") {
			g.memoryPath = findGroup(filepath.Join(root, f[1]), own, "memory.limit_in_bytes")
		}
		if dir := findGroup(root, own, "cpu.max"); f[1] == "" && dir != "" {
			return controlGroup{second: true, cpu: dir, memoryPath: dir}
		}
	}
	return g
}

// findGroup returns the folder of the control group `own` if it has the given
// file. An engine that runs in a container sees only the end of the path, so
// findGroup also tries shorter paths.
func findGroup(root, own, file string) string {
	if strings.HasPrefix(own, "/../") { // Podman gives the agent a namespace of its own, which hides the beginning of the path
		for depth := range 6 {
			if found, _ := filepath.Glob(root + strings.Repeat("/*", depth) + path.Join(own, file)); len(found) == 1 {
				return filepath.Dir(found[0])
			}
		}
		return ""
	}
	for own = path.Clean("/" + own); own != "/" && own != ""; {
		dir := filepath.Join(root, own)
		if _, err := os.Stat(filepath.Join(dir, file)); err == nil {
			return dir
		}
		next := strings.IndexByte(own[1:], '/')
		if next < 0 {
			return ""
		}
		own = own[1+next:]
	}
	return ""
}

func (g *controlGroup) cpuSettings(quota int64) []setting {
	if g.second {
		return []setting{{File: filepath.Join(g.cpu, "cpu.max"), Value: fmt.Sprintf("%d %d", quota, cpuPeriod)}}
	}
	return []setting{
		{File: filepath.Join(g.cpu, "cpu.cfs_period_us"), Value: strconv.Itoa(cpuPeriod)},
		{File: filepath.Join(g.cpu, "cpu.cfs_quota_us"), Value: strconv.FormatInt(quota, 10)},
	}
}

// memorySettings returns the settings for a memory limit without swap.
func (g *controlGroup) memorySettings(limit int64) []setting {
	all := strconv.FormatInt(limit, 10)
	if g.second {
		return []setting{
			{File: filepath.Join(g.memoryPath, "memory.swap.max"), Value: "0"},
			{File: filepath.Join(g.memoryPath, "memory.max"), Value: all},
		}
	}
	return []setting{
		{File: filepath.Join(g.memoryPath, "memory.limit_in_bytes"), Value: all},
		{File: filepath.Join(g.memoryPath, "memory.memsw.limit_in_bytes"), Value: all},
	}
}

// readLimits reads the limits in force.
func (g *controlGroup) readLimits() (now Limited, err error) {
	read := func(dir, file string) []string {
		b, e := os.ReadFile(filepath.Join(dir, file))
		err = errors.Join(err, e)
		return append(strings.Fields(string(b)), "", "")
	}
	number := func(s string) int64 {
		n, _ := strconv.ParseInt(s, 10, 64) // "max" means no limit
		return n
	}
	var quota, period, memory int64
	if g.second {
		cpu := read(g.cpu, "cpu.max")
		quota, period = number(cpu[0]), number(cpu[1])
		memory = number(read(g.memoryPath, "memory.max")[0])
		now.Squeezes = readCounter(filepath.Join(g.memoryPath, "memory.events"), "max")
	} else {
		quota, period = number(read(g.cpu, "cpu.cfs_quota_us")[0]), number(read(g.cpu, "cpu.cfs_period_us")[0])
		memory = number(read(g.memoryPath, "memory.limit_in_bytes")[0])
	}
	if quota > 0 && period > 0 {
		now.CPUs = float64(quota) / float64(period)
	}
	if memory < unlimited {
		now.Memory = memory
	}
	if err != nil {
		err = fmt.Errorf("read limits: %w", err)
	}
	return now, err
}

// readCounter reads a file with lines like "max 3". It returns 0 if the line is missing.
func readCounter(file, name string) (n uint64) {
	text, _ := os.ReadFile(file)
	_, rest, _ := strings.Cut("\n"+string(text), "\n"+name+" ")
	_, _ = fmt.Sscan(rest, &n)
	return n
}
