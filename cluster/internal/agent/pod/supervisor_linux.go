package pod

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/cluster/internal/agent/serving"
	"github.com/capstan-dev/capstan/internal/agent"
	"github.com/capstan-dev/capstan/internal/task"
)

const (
	stopTimeout = 20 * time.Second
	pollEvery   = 2 * time.Millisecond
	everybody   = -1 // as the target of a signal: all other processes of the container
)

// supervisor is process 1 of a server's container. It outlives the server, so the
// container keeps its files, and the kubelet neither restarts nor delays anything.
type supervisor struct {
	log    *os.File
	output *os.File // the standard output and error of the server

	mu      sync.Mutex
	pid     int // 0 while the server is dead
	port    int
	stopBy  syscall.Signal
	ending  bool // a request is ending the server
	paused  bool
	lastEnd Status
}

func newSupervisor() (agent.Part, error) {
	if os.Getpid() != 1 { // it sends signals to all processes that it can see
		return nil, errors.New("the supervisor must be process 1 of a container")
	}
	log, err := os.OpenFile(Folder+"/server.log", os.O_CREATE|os.O_RDWR|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	lines, output, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	if err := output.Chmod(0o666); err != nil { // servers open /dev/stderr as another user
		return nil, err
	}
	s := &supervisor{log: log, output: output}
	ended := make(chan os.Signal, 1)
	signal.Notify(ended, syscall.SIGCHLD)
	go func() {
		for range ended {
			s.reap()
		}
	}()
	go s.stampLines(lines)
	return s, nil
}

func (s *supervisor) stampLines(from io.Reader) {
	for lines := bufio.NewReader(from); ; {
		line, err := lines.ReadBytes('\n')
		if err != nil {
			return
		}
		fmt.Fprintf(s.log, "%s %s", time.Now().UTC().Format("2006-01-02T15:04:05.000000000Z"), line)
	}
}

// reap collects the processes that have ended. With the server, all its processes
// end, as they would with its container.
func (s *supervisor) reap() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		var status syscall.WaitStatus
		pid, _ := syscall.Wait4(everybody, &status, syscall.WNOHANG, nil)
		if pid <= 0 {
			return
		}
		if pid != s.pid {
			continue
		}
		s.lastEnd = Status{End: fmt.Sprintf("exit code %d", status.ExitStatus()), Unasked: !s.ending, Code: status.ExitStatus()}
		if status.Signaled() {
			s.lastEnd.End, s.lastEnd.Code = "signal "+unix.SignalName(status.Signal()), 128+int(status.Signal())
		}
		s.pid = 0
		_ = syscall.Kill(everybody, syscall.SIGKILL) // perhaps nobody is left
	}
}

// Verbs implements agent.Part.
func (s *supervisor) Verbs() map[string]agent.Verb {
	return map[string]agent.Verb{
		VerbPut: do(put), VerbHosts: do(addHosts), VerbWipe: do(wipe),
		VerbStart: do(s.start), VerbEnter: do(s.enter), VerbStop: do(s.stop),
		VerbStatus: agent.Handle(func(context.Context, agent.None) (Status, error) { return s.status(), nil }),
		VerbLog:    agent.Handle(s.readLog),
	}
}

func do[A any](f func(context.Context, A) error) agent.Verb {
	return agent.Handle(func(ctx context.Context, args A) (agent.None, error) { return agent.None{}, f(ctx, args) })
}

// put replaces a file at once, because a starting server may read it.
func put(_ context.Context, f File) error {
	next := f.Path + ".next"
	if err := os.MkdirAll(filepath.Dir(f.Path), 0o755); err != nil {
		return err
	}
	if err := errors.Join(os.WriteFile(next, f.Content, 0o600), os.Chmod(next, fs.FileMode(f.Mode))); err != nil {
		return err
	}
	return os.Rename(next, f.Path)
}

func addHosts(_ context.Context, lines string) error {
	f, err := os.OpenFile("/etc/hosts", os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteString(lines)
	return errors.Join(err, f.Close())
}

func wipe(_ context.Context, folders []string) error {
	for _, folder := range folders {
		entries, err := os.ReadDir(folder)
		for _, e := range entries {
			err = errors.Join(err, os.RemoveAll(filepath.Join(folder, e.Name())))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *supervisor) start(_ context.Context, server Server) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pid != 0 {
		return nil
	}
	user, home, err := lookUpUser(cmp.Or(server.User, "0"))
	for _, folder := range server.Folders {
		err = errors.Join(err, os.MkdirAll(folder, 0o755))
	}
	if err != nil {
		return err
	}
	cmd := exec.Command(server.Command[0], server.Command[1:]...)
	cmd.Env = slices.Concat(os.Environ(), []string{"HOME=" + home}, server.Env)
	cmd.Stdout, cmd.Stderr = s.output, s.output
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: user, Setsid: true}
	if err := cmd.Start(); err != nil {
		return err
	}
	s.pid, s.stopBy, s.ending, s.paused = cmd.Process.Pid, cmp.Or(unix.SignalNum(server.StopSignal), syscall.SIGTERM), false, false
	s.port = server.Port
	return cmd.Process.Release() // reap waits for it
}

// serving returns the server process, and then the others that may answer its clients. The caller holds s.mu.
func (s *supervisor) serving() []int {
	all := otherProcesses()
	servers := serving.Listeners(all, s.port)
	if len(servers) == 0 {
		servers = []int{s.pid}
	}
	return serving.WithDescendants(servers, all)
}

func (s *supervisor) status() Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.pid == 0:
		return Status{State: cluster.Dead, End: s.lastEnd.End, Unasked: s.lastEnd.Unasked, Code: s.lastEnd.Code}
	case stateOf(s.serving()[0]) != 'T':
		return Status{State: cluster.Running}
	case s.paused:
		return Status{State: cluster.Paused}
	}
	return Status{State: cluster.Suspended}
}

func (s *supervisor) enter(ctx context.Context, want cluster.State) error {
	for {
		if reached, err := s.signalFor(want); reached || err != nil {
			return err
		}
		if err := task.Sleep(ctx, pollEvery); err != nil {
			return err
		}
	}
}

// signalFor sends the signal that leads to a state, and returns true if the
// processes are in this state.
func (s *supervisor) signalFor(want cluster.State) (bool, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pid == 0 && want != cluster.Dead && want != cluster.Running {
		return false, errors.New("the server is dead")
	}
	s.paused = want == cluster.Paused
	awake := func(pid int) bool { return stateOf(pid) == 'R' || stateOf(pid) == 'S' }
	// A signal can only fail if its targets have ended, which the states show.
	switch want {
	case cluster.Dead:
		s.ending = true
		_ = syscall.Kill(everybody, syscall.SIGKILL)
		return s.pid == 0 && len(otherProcesses()) == 0, nil
	case cluster.Suspended:
		all := s.serving()
		for _, pid := range all {
			_ = syscall.Kill(pid, syscall.SIGSTOP)
			if stateOf(all[0]) != 'T' { // a server in vfork can stop only while its child runs
				return false, nil
			}
		}
		return !slices.ContainsFunc(s.serving(), awake), nil
	case cluster.Paused: // a process whose child was stopped in vfork stays in state D
		_ = syscall.Kill(everybody, syscall.SIGSTOP)
		return stateOf(s.pid) == 'T' && !slices.ContainsFunc(otherProcesses(), awake), nil
	}
	_ = syscall.Kill(everybody, syscall.SIGCONT)
	return true, nil
}

func (s *supervisor) stop(ctx context.Context, _ agent.None) error {
	s.mu.Lock()
	if s.pid != 0 {
		s.ending = true
		_ = errors.Join(syscall.Kill(everybody, syscall.SIGCONT), syscall.Kill(s.pid, s.stopBy)) // it may have ended just now
	}
	s.mu.Unlock()
	limit, cancel := context.WithTimeout(ctx, stopTimeout)
	defer cancel()
	var late error
	for s.status().State != cluster.Dead && late == nil {
		if task.Sleep(limit, pollEvery) != nil {
			late = fmt.Errorf("it did not end within %v and was killed", stopTimeout)
		}
	}
	return errors.Join(late, s.enter(ctx, cluster.Dead))
}

func (s *supervisor) readLog(_ context.Context, offset int64) ([]byte, error) {
	info, err := s.log.Stat()
	if err != nil {
		return nil, err
	}
	if offset < 0 {
		offset = max(0, info.Size()+offset)
	}
	return io.ReadAll(io.NewSectionReader(s.log, offset, LogChunk))
}

// Heal implements agent.Part. A dead server stays dead.
func (s *supervisor) Heal() error { return s.enter(context.Background(), cluster.Running) }

// Close implements agent.Part. The server ends with process 1.
func (s *supervisor) Close() error { return nil }
