package host

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"time"
)

const (
	restTimeout = 5 * time.Second // a thread stops only when it gets a processor
	restTrials  = 20
)

// whileStopped stops the process, usually for less than a millisecond, and
// calls f. At that moment, no thread executes the few bytes that f overwrites.
func (v *vdso) whileStopped(f func() error) error {
	for range restTrials {
		done, err := v.tryWhileStopped(f)
		if done || err != nil {
			return err
		}
	}
	return errors.New("its threads never leave the vDSO's first instructions")
}

func (v *vdso) tryWhileStopped(f func() error) (done bool, err error) {
	s, err := statOf(v.pid)
	if err != nil {
		return false, err
	}
	if !isStopped(s) {
		if err := syscall.Kill(v.pid, syscall.SIGSTOP); err != nil {
			return false, fmt.Errorf("stop it: %w", err)
		}
		defer func() { err = errors.Join(err, syscall.Kill(v.pid, syscall.SIGCONT)) }()
	}
	threads, err := v.awaitStopped()
	if err != nil {
		return false, err
	}
	for _, tid := range threads {
		if v.executesEntry(tid) {
			return false, nil
		}
	}
	return true, f()
}

// awaitStopped waits until all threads have stopped. awaitStopped does not wait
// for threads that no signal can reach, because they are frozen or in a system
// call that cannot be interrupted.
func (v *vdso) awaitStopped() (threads []string, err error) {
	dir := fmt.Sprintf("/proc/%d/task", v.pid)
	for end := time.Now().Add(restTimeout); ; time.Sleep(50 * time.Microsecond) {
		entries, err := os.ReadDir(dir)
		if err != nil {
			return nil, fmt.Errorf("list its threads: %w", err)
		}
		threads = threads[:0]
		moving := ""
		for _, e := range entries {
			s, err := readStat(dir + "/" + e.Name() + "/stat")
			if err != nil {
				continue
			}
			threads = append(threads, e.Name())
			if !strings.ContainsRune("TtDZX", rune(s.state)) {
				moving = e.Name()
			}
		}
		if moving == "" || isFrozen(v.pid) {
			return threads, nil
		}
		if time.Now().After(end) {
			return nil, fmt.Errorf("its thread %s does not stop", moving)
		}
	}
}

// isFrozen asks cgroup v2, whose frozen threads seem to sleep. Those of cgroup v1 are in state D.
func isFrozen(pid int) bool {
	groups, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid))
	_, own, _ := strings.Cut("\n"+string(groups), "\n0::")
	dir := findGroup(GroupsDir, strings.TrimSpace(own), "cgroup.events")
	return dir != "" && readCounter(dir+"/cgroup.events", "frozen") == 1
}

// signalFrames is how much of a thread's stack is searched for the positions at
// which signals interrupted the thread.
const signalFrames = 64 << 10

// executesEntry returns true if a thread would continue in the middle of an
// instruction that is about to be overwritten, at once or after its signal
// handlers.
func (v *vdso) executesEntry(tid string) bool {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%s/syscall", v.pid, tid))
	if err != nil {
		return false // the thread has ended, or the kernel does not show its position
	}
	var stack, next int64
	if f := strings.Fields(string(b)); len(f) < 2 {
		return true // the state is "running": the kernel is about to stop the thread
	} else if _, err := fmt.Sscan(f[len(f)-2]+" "+f[len(f)-1], &stack, &next); err != nil {
		return true
	}
	if v.isInsideEntry(next) {
		return true
	}
	words := make([]byte, signalFrames)
	n, _ := v.mem.ReadAt(words, stack) // the stack may end earlier
	for words = words[:n]; len(words) >= 8; words = words[8:] {
		if v.isInsideEntry(int64(binary.LittleEndian.Uint64(words))) {
			return true
		}
	}
	return false
}

func (v *vdso) isInsideEntry(address int64) bool {
	for _, entry := range v.entry {
		if at := address - v.start - int64(entry); at > 0 && at < jumpSize {
			return true
		}
	}
	return false
}
