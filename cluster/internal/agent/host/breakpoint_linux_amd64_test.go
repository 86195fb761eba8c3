package host

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

const (
	roleVariable = "CAPSTAN_TEST_BREAKPOINT"
	workName     = "host.worker.step"
	patience     = int64(time.Minute)
)

type worker struct{ steps atomic.Int64 }

//go:noinline
func (w *worker) step() {
	w.steps.Add(1)
	for range 20000 {
		w.steps.Add(0)
	}
}

// TestBreakpointRole is no test, but the server or the agent of one. The server answers each line with the steps of its worker.
func TestBreakpointRole(t *testing.T) {
	role := strings.Fields(os.Getenv(roleVariable))
	switch len(role) {
	case 0:
		t.Skip("only runs as a child of other tests")
	case 1:
		debug.SetGCPercent(-1) // a collection would wait for the held thread
		var w worker
		go func() {
			for {
				w.step()
				time.Sleep(time.Millisecond)
			}
		}()
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			fmt.Println(w.steps.Load())
		}
	default:
		pid, _ := strconv.Atoi(role[0])
		_, err := breakpointsOf(pid).hold(t.Context(), Breakpoint{Function: role[1], Within: patience})
		_, _ = io.Copy(io.Discard, os.Stdin)
		t.Fatal(err)
	}
}

type child struct {
	*os.Process
	in  io.Writer
	out *bufio.Reader
}

func startChild(t *testing.T, role string, command ...string) child {
	t.Helper()
	if err := checkBreakpoints(); err != nil {
		t.Skip(err)
	}
	if command == nil {
		command = []string{os.Args[0], "-test.run=^TestBreakpointRole$"}
	}
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Env = append(os.Environ(), roleVariable+"="+role, "GOMAXPROCS=4")
	in, _ := cmd.StdinPipe()
	out, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Skip(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	return child{cmd.Process, in, bufio.NewReader(out)}
}

func (c child) steps(t *testing.T) (n int) {
	t.Helper()
	fmt.Fprintln(c.in)
	if _, err := fmt.Fscanln(c.out, &n); err != nil {
		t.Fatalf("ask the server: %v, want it alive", err)
	}
	return n
}

func breakpointsOf(pid int) *breakpoints {
	b := newBreakpoints()
	b.list = func(string) ([]stat, error) {
		s, err := statOf(pid)
		return []stat{s}, err
	}
	return b
}

func await(t *testing.T, what string, done func() bool) {
	t.Helper()
	for end := time.Now().Add(time.Duration(patience)); !done(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("want that %s, but it did not happen", what)
		}
	}
}

func mustHold(t *testing.T, b *breakpoints, id int, function string) Held {
	t.Helper()
	held, err := b.hold(t.Context(), Breakpoint{ID: id, Function: function, Seed: uint64(id), Within: patience})
	if err != nil || !held.Stopped {
		t.Fatalf("hold at %q: got %+v, %v; want a stopped thread", function, held, err)
	}
	return held
}

func TestBreakpointHoldsOneThread(t *testing.T) {
	server := startChild(t, "server")
	server.steps(t)
	b := breakpointsOf(server.Pid)
	held := mustHold(t, b, 1, workName)
	place, _ := os.ReadFile(fmt.Sprintf("/proc/%d/syscall", held.Thread))
	pc, _ := strconv.ParseUint(strings.TrimSpace(string(place[bytes.LastIndexByte(place, ' ')+1:])), 0, 64)
	p := b.programs.programOf(server.Pid)
	if at := p.nameAt(pc - entryOf(server.Pid) + p.entry); !strings.HasSuffix(at, workName) {
		t.Errorf("the thread is in %q, want %s", at, workName)
	}
	before := server.steps(t)
	if _, err := SetClock(server.Pid, time.Hour, 0); err != nil {
		t.Errorf("shift the clock beside a held thread: %v", err)
	}
	stopped := func() bool {
		s, _ := statOf(server.Pid)
		return isStopped(s)
	}
	_ = server.Signal(syscall.SIGSTOP)
	await(t, "the server counts as suspended", stopped)
	_ = server.Signal(syscall.SIGCONT)
	await(t, "the server counts as running", func() bool { return !stopped() })
	if now := server.steps(t); now != before {
		t.Errorf("the held worker went from step %d to %d, want it to stand still", before, now)
	}
	if after, _ := b.release(t.Context(), HoldID{1}); after.Stopped || after.Ended {
		t.Errorf("after the release: got %+v, want a running thread", after)
	}
	await(t, "the worker goes on", func() bool { return server.steps(t) > before })

	mustHold(t, b, 2, Anywhere)
	_ = server.Kill()
	await(t, "the hold reports the kill", func() bool {
		now, _ := b.check(t.Context(), HoldID{2})
		return now.Ended
	})
}

func TestBreakpointDrawsARunningFunction(t *testing.T) {
	for name, command := range map[string][]string{"Go": nil, "ELF symbols": {"bash", "-c", "while :; do :; done"}} {
		t.Run(name, func(t *testing.T) {
			b := breakpointsOf(startChild(t, "server", command...).Pid)
			held := mustHold(t, b, 1, "")
			if held.Among == 0 || command == nil && !strings.Contains(held.Function, "capstan") && !strings.HasPrefix(held.Function, "testing.") {
				t.Errorf("got %+v, want a function of the program itself", held)
			}
			_, _ = b.release(t.Context(), HoldID{1})
			_, err := b.hold(t.Context(), Breakpoint{ID: 2, Function: "no.such", Within: int64(10 * time.Millisecond)})
			if err != nil && !strings.Contains(err.Error(), "has no function no.such") {
				t.Errorf("an unknown function: got %v, want an error that names it", err)
			}
		})
	}
}

func TestServerSurvivesTheAgent(t *testing.T) {
	server := startChild(t, "server")
	server.steps(t)
	for function, isReady := range map[string]func(tid int) bool{
		workName:                    func(tid int) bool { return stateOf(tid) == 't' },
		"host.TestNamesOfFunctions": func(tid int) bool { return readStatus(tid)["TracerPid"] != "0" }, // the server never gets there
	} {
		agent := startChild(t, fmt.Sprint(server.Pid, " ", function))
		await(t, "the agent sets its breakpoint", func() bool { return slices.ContainsFunc(listThreads(server.Pid), isReady) })
		_ = agent.Kill()
		_, _ = agent.Wait()
		before := server.steps(t)
		await(t, "the worker goes on without the agent", func() bool { return server.steps(t) > before+3 })
	}
}

func TestDamagedProgramsAreRead(t *testing.T) {
	file, err := os.ReadFile(os.Args[0])
	if err != nil {
		t.Fatal(err)
	}
	if p := readProgram(bytes.NewReader(file)); !p.isGo || len(p.starts(workName)) != 1 {
		t.Fatalf("the intact program has %d functions, want %s among them", len(p.functions), workName)
	}
	rng := rand.New(rand.NewPCG(1, 1))
	places := []int{0, int(table(file).number(0x28, 8)), bytes.Index(file, []byte(go120))}
	for i := range 15 {
		damaged := slices.Clone(file)
		for range 12 {
			damaged[min(len(file)-1, places[i%3]+8+rng.IntN([]int{56, 1024, 64}[i%3]))] = byte(rng.Uint32())
		}
		if p := readProgram(bytes.NewReader(damaged)); len(p.functions) > maxFunctions {
			t.Errorf("damage %d gives %d functions, want at most %d", i, len(p.functions), maxFunctions)
		}
	}
}

func TestNamesOfFunctions(t *testing.T) {
	for name, want := range map[string]string{
		"example.com/db/store.(*Tree[go.shape.struct { a []int }]).Get": "example.com/db/store.Tree.Get",
		"main.run.func1":                       "main.run.func1",
		"go.etcd.io/bbolt.(*Tx).Commit":        "go.etcd.io/bbolt.Tx.Commit",
		"runtime.mallocgc":                     "",
		"net/http.(*conn).serve":               "",
		"google.golang.org/grpc.(*Server).Run": "",
		"example.com/db/raftpb.(*Entry).Size":  "",
	} {
		got := plainGoName(name)
		if !(&program{isGo: true}).isOwn(got) {
			got = ""
		}
		if got != want {
			t.Errorf("%s is drawn as %q, want %q", name, got, want)
		}
	}
}
