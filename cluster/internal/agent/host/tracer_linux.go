package host

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A tracer stops the first thread of a server at which an event happens.
//
// A breakpoint instruction, or a debug register that ptrace has set, would outlive the agent, and
// kill the server with SIGTRAP. So each thread gets an event that sends it a harmless signal, and
// ptrace only stops the thread at that signal. The tracer lets go by ending its own thread: the
// kernel then does the same as when the agent dies.
type tracer struct {
	tracees map[int]*tracee
	held    *tracee
	stops   chan os.Signal
}

type tracee struct {
	thread
	signal unix.Signal
	events []event
}

// trace calls f with a new tracer, and returns when the kernel has let go of all its threads.
func trace(f func(*tracer)) {
	done := make(chan int)
	go func() {
		runtime.LockOSThread() // and never unlocked, so that the thread ends
		tid := unix.Gettid()
		if tid == os.Getpid() { // Go never ends the first thread
			trace(f)
			runtime.UnlockOSThread()
			close(done)
			return
		}
		t := &tracer{tracees: map[int]*tracee{}, stops: make(chan os.Signal, 1)}
		signal.Notify(t.stops, unix.SIGCHLD)
		f(t)
		signal.Stop(t.stops)
		for _, e := range t.tracees {
			e.disarm()
		}
		t.serveStops()
		done <- tid
	}()
	for tid := <-done; isOurThread(tid); {
		time.Sleep(100 * time.Microsecond)
	}
}

func isOurThread(tid int) bool { return tid > 0 && unix.Tgkill(os.Getpid(), tid, 0) == nil }

func ptrace(request, tid int, data uintptr) error {
	if _, _, errno := unix.Syscall6(unix.SYS_PTRACE, uintptr(request), uintptr(tid), 0, data, 0, 0); errno != 0 {
		return errno
	}
	return nil
}

// arm traces a thread, which goes on running, and gives it the events.
func (t *tracer) arm(th thread, events []unix.PerfEventAttr) error {
	e := &tracee{thread: th, signal: harmlessSignal(th)}
	if e.signal == 0 {
		return fmt.Errorf("thread %d blocks the signals that could stop it", th.tid)
	}
	if err := ptrace(unix.PTRACE_SEIZE, th.tid, 0); err != nil {
		return fmt.Errorf("trace thread %d: %w", th.tid, err)
	}
	t.tracees[th.tid] = e
	for _, attr := range events {
		ev, err := openEvent(attr, th.tid)
		if err == nil {
			e.events = append(e.events, ev)
			err = ev.signalOnce(th.tid, e.signal)
		}
		if err != nil {
			return fmt.Errorf("set a breakpoint for thread %d: %w", th.tid, err)
		}
	}
	return nil
}

func (e *tracee) disarm() {
	for _, ev := range e.events {
		ev.close()
	}
	e.events = nil
}

// harmlessSignal returns a signal that reaches a thread, and does nothing if no tracer takes it away.
// Go handles all signals, but only SIGURG means something to it.
func harmlessSignal(t thread) unix.Signal {
	s := readStatus(t.tid)
	switch {
	case t.program.isGo || !s.has("SigBlk", unix.SIGWINCH) && !s.has("SigCgt", unix.SIGWINCH):
		return unix.SIGWINCH
	case !s.has("SigBlk", unix.SIGURG):
		return unix.SIGURG
	}
	return 0
}

// serveUntil keeps the threads that are not held running, until a condition holds or ctx ends.
func (t *tracer) serveUntil(ctx context.Context, done func() bool) {
	for t.serveStops(); !done() && ctx.Err() == nil; t.serveStops() {
		select {
		case <-t.stops:
		case <-ctx.Done():
		}
	}
}

func (t *tracer) serveStops() {
	for tid, e := range t.tracees {
		var status unix.WaitStatus
		got, err := unix.Wait4(tid, &status, unix.WNOHANG|unix.WALL, nil)
		switch {
		case err == nil && got == 0:
		case err != nil || !status.Stopped():
			t.forget(e)
		default:
			t.serveStop(e, status)
		}
	}
}

// serveStop ignores the errors of ptrace. They mean that the thread was killed, which the next wait reports.
func (t *tracer) serveStop(e *tracee, status unix.WaitStatus) {
	forSignal := status>>16 == 0 // otherwise the whole process stops, or the tracer has interrupted the thread
	ours := forSignal && status.StopSignal() == e.signal && isFromEvent(e.tid)
	var pass uintptr
	if forSignal && !ours {
		pass = uintptr(status.StopSignal())
	}
	switch {
	case t.held == nil && ours && slices.ContainsFunc(e.events, event.hasCounted):
		t.held = e
		for _, other := range t.tracees {
			other.disarm()
			if other != e {
				_ = ptrace(unix.PTRACE_INTERRUPT, other.tid, 0) // only a stopped thread can be detached
			}
		}
	case t.held == nil && forSignal:
		_ = ptrace(unix.PTRACE_CONT, e.tid, pass)
	default:
		e.disarm()
		if ptrace(unix.PTRACE_DETACH, e.tid, pass) == nil {
			t.forget(e)
		}
	}
}

func (t *tracer) forget(e *tracee) {
	e.disarm()
	delete(t.tracees, e.tid)
}

// isFromEvent returns true if a file has sent the signal at which a thread has stopped.
func isFromEvent(tid int) bool {
	const pollIn, pollHup = 1, 6
	var info unix.Siginfo
	_, _, errno := unix.Syscall6(unix.SYS_PTRACE, unix.PTRACE_GETSIGINFO, uintptr(tid), 0, uintptr(unsafe.Pointer(&info)), 0, 0)
	return errno == 0 && (info.Code == pollIn || info.Code == pollHup)
}

// status has the fields of /proc/TID/status. It is empty if the thread has ended.
type status map[string]string

func readStatus(tid int) status {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", tid))
	s := status{}
	for line := range strings.Lines(string(text)) {
		name, value, _ := strings.Cut(line, ":")
		s[name] = strings.TrimSpace(value)
	}
	return s
}

func (s status) has(set string, sig unix.Signal) bool {
	mask, _ := strconv.ParseUint(s[set], 16, 64)
	return mask>>(sig-1)&1 != 0
}

// isStopped returns true if a whole process is stopped. The kernel reports the state of its
// first thread, which may only be at a breakpoint of ours.
func isStopped(s stat) bool {
	if s.state != 't' {
		return s.state == 'T'
	}
	now := readStatus(s.pid)
	if tracer, _ := strconv.Atoi(now["TracerPid"]); tracer != 0 && !isOurThread(tracer) || now.has("ShdPnd", unix.SIGSTOP) {
		return true
	}
	return slices.ContainsFunc(listThreads(s.pid), func(tid int) bool { return stateOf(tid) == 'T' })
}

// stateOf returns the kernel's letter for the state of a thread, or X if it is gone.
func stateOf(tid int) byte {
	s, err := readStat(fmt.Sprintf("/proc/%d/task/%[1]d/stat", tid))
	if err != nil {
		return 'X'
	}
	return s.state
}

func listThreads(pid int) (tids []int) {
	dir, err := os.Open(fmt.Sprintf("/proc/%d/task", pid))
	if err != nil {
		return nil
	}
	defer dir.Close()
	names, _ := dir.Readdirnames(maxThreads) // the process may end meanwhile
	for _, name := range names {
		if tid, err := strconv.Atoi(name); err == nil {
			tids = append(tids, tid)
		}
	}
	return tids
}
