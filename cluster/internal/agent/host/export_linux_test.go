package host

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"time"
)

// SetClock sets the clock of one process. If offset and drift are 0, it
// restores the true time.
func SetClock(pid int, offset time.Duration, drift float64) (bool, error) {
	now, err := trueTime()
	if err != nil {
		return false, err
	}
	r := rule{base: now, offset: int64(offset), rate: int64(drift * (1 << 32))}
	if offset == 0 && drift == 0 {
		r = rule{}
	}
	l, err := readLibrary()
	if err != nil {
		return false, err
	}
	_, changed, err := l.setClock(pid, r)
	return changed, err
}

// ReadClock returns the offset of a process's clock, and whether the process
// has the kernel's own clock.
func ReadClock(pid int) (time.Duration, bool, error) {
	l, err := readLibrary()
	if err != nil {
		return 0, false, err
	}
	offset, isTrue, err := l.readClock(pid)
	return time.Duration(offset), isTrue, err
}

// CanPatch is true if clocks can be shifted on this kind of processor.
const CanPatch = canPatch

// ServerOf returns the pid and the name of the server process. lines are lines
// of /proc/PID/stat. now is the time since the boot in hundredths of a second.
func ServerOf(now uint64, lines ...string) (int, string, error) {
	var all []stat
	for _, l := range lines {
		s, err := parseStat(l)
		if err != nil {
			return 0, "", err
		}
		all = append(all, s)
	}
	s := pickServer(all, now)
	return s.pid, s.name, nil
}

// Matches returns true if a file's path matches a pattern.
func Matches(pattern, name string) (bool, error) { return matches(pattern, name) }

// Watcher returns a function that looks once for new processes of a container.
// The container has no processes.
func Watcher(id string) (look func() error) {
	c := newClocks()
	c.want[id] = rule{offset: 1}
	return func() error {
		_, err := c.apply(false)
		return err
	}
}

// LookAtClock returns a function that checks whether capstan has changed this
// process's clock. If short is true, it uses the fast check for known
// processes.
func LookAtClock() (look func(short bool) error, err error) {
	l, err := readLibrary()
	return func(short bool) error {
		if short {
			_ = l.hasClock(os.Getpid(), 1<<40, rule{})
			return nil
		}
		_, _, err := l.setClock(os.Getpid(), rule{})
		return err
	}, err
}

// DoDamage flips a bit and truncates a file in a folder.
func DoDamage(folder, files string) ([]string, error) {
	dir, err := os.OpenRoot(folder)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	return Damage{Files: files, Flips: 1, Truncate: 3, Seed: 1}.apply(dir)
}

// DamageAfter damages the only file of a folder in the same way. It calls
// something after it has listed the files and before it damages them.
func DamageAfter(folder string, something func()) (did []string, err error) {
	dir, err := os.OpenRoot(folder)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	files, err := findTargets(dir, "")
	if err != nil || len(files) != 1 {
		return nil, fmt.Errorf("found %v, %w", files, err)
	}
	something()
	flipped, err1 := flipBit(dir, files, rand.New(rand.NewPCG(1, 1)))
	cut, err2 := truncate(dir, files[0], 3)
	for text, err := range map[string]error{flipped: err1, cut: err2} {
		if err == nil {
			did = append(did, text)
		}
	}
	return did, errors.Join(err1, err2)
}

// ProbeFile is the name of the file that a probe writes.
const ProbeFile = probeFile

// ProbeInside probes a folder of a server that has its own root folder.
func ProbeInside(root, target string) (r Probed, err error) {
	dir, err := openInside(root, target)
	if err != nil {
		return r, err
	}
	defer dir.Close()
	return r, r.timeOperations(int(dir.Fd()))
}

// Limiter returns functions that limit a container and heal it. The container's
// control groups are below the folder groups.
func Limiter(groups, ledger, lines string) (limit func(Limits) (Limited, error), heal func() error) {
	l := newLimiter(groups, ledger)
	l.lines = func(string) (string, error) { return lines, nil }
	return func(want Limits) (Limited, error) { return l.setLimits(context.Background(), want) }, l.heal
}
