package harness_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/faults"
	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/nemesis"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/workloads"
	"github.com/capstan-dev/capstan/workloads/gen"
)

// tape is a journal in memory. It counts calls of Flush.
type tape struct {
	mu      sync.Mutex
	events  []history.Event
	flushes int
	fail    error
}

func (t *tape) Append(e history.Event) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	e.Index = len(t.events)
	t.events = append(t.events, e)
	return t.fail
}

func (t *tape) Flush() error { t.flushes++; return nil }

func (t *tape) count(k history.Kind) int {
	n := 0
	for _, e := range t.events {
		if e.Kind == k && e.Process >= 0 {
			n++
		}
	}
	return n
}

// conn is a connection whose calls are made by a function.
type conn struct {
	invoke func(context.Context, gen.Op) (json.RawMessage, error)
	closed *atomic.Int32
	broken bool
}

func (c *conn) Close() error { c.closed.Add(1); return nil }
func (c *conn) Closed() bool { return c.broken }
func (c *conn) Invoke(ctx context.Context, op gen.Op) (json.RawMessage, error) {
	return c.invoke(ctx, op)
}

// system is a target that runs in this process.
type system struct {
	cluster *cluster.Cluster
	invoke  func(context.Context, gen.Op) (json.RawMessage, error)
	openErr error
	opening time.Duration // how long a new connection takes
	stuck   chan struct{} // if set, connections open only after it is closed
	readies int
	opened  atomic.Int32
	closed  atomic.Int32
	mu      sync.Mutex
	at      map[int]string // the node of each process
}

func (s *system) Cluster() *cluster.Cluster   { return s.cluster }
func (s *system) Ready(context.Context) error { s.readies++; return nil }
func (s *system) Open(ctx context.Context, node string, process int) (io.Closer, error) {
	if s.stuck != nil {
		<-s.stuck
	}
	if s.opening > 0 {
		if _, err := sleepy(s.opening)(ctx, gen.Op{}); err != nil {
			return nil, err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.openErr != nil {
		return nil, s.openErr
	}
	s.opened.Add(1)
	s.at[process] = node
	return &conn{invoke: s.invoke, closed: &s.closed}, nil
}
func (s *system) Versions() map[string]string        { return nil }
func (s *system) Logs(context.Context, string) error { return nil }
func (s *system) Close(context.Context) error        { return nil }

func newSystem(invoke func(context.Context, gen.Op) (json.RawMessage, error)) *system {
	return &system{cluster: &cluster.Cluster{Nodes: []string{"n1", "n2", "n3"}}, invoke: invoke, at: map[int]string{}}
}

// load is a workload that repeats one operation endlessly. At the end, each
// worker makes one final read.
type load struct{}

func (load) Name() string { return "load" }
func (load) Doc() string  { return "" }

func (load) Operations() []string { return []string{"w", "final"} }

func (load) Source(workloads.Params) gen.Source {
	return gen.Repeat(gen.Op{F: "w", Value: json.RawMessage("1")})
}
func (load) Final(workloads.Params) gen.Source {
	return gen.AskWorkers(0, gen.Op{F: "final"})
}
func (load) NewClient(c io.Closer) (workloads.Client, error) { return c.(*conn), nil }
func (load) Checks() ([]checker.Checker, error)              { return nil, nil }

func config(s *system, j history.Recorder) harness.Config {
	p := plan.Default()
	p.Concurrency, p.Rate, p.TimeLimit, p.OpTimeout, p.Quiesce = 4, 0, 10*time.Second, time.Second, time.Second
	return harness.Config{Plan: p, System: s, Workload: load{}, Journal: j, Phase: func(string) {}}
}

// sleepy returns a function that answers after the time d. If its context ends
// first, it returns the context's error.
func sleepy(d time.Duration) func(context.Context, gen.Op) (json.RawMessage, error) {
	return func(ctx context.Context, _ gen.Op) (json.RawMessage, error) {
		select {
		case <-time.After(d):
			return nil, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func TestRunRecordsEveryCallOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var j tape
		s := newSystem(sleepy(100 * time.Millisecond))
		out := harness.Record(t.Context(), t.Context(), config(s, &j))
		if len(out.Problems) > 0 || out.Interrupted {
			t.Errorf("outcome %+v", out)
		}
		if inv, ok := j.count(history.Invoke), j.count(history.OK); inv != ok || inv != 4*100+4 {
			t.Errorf("%d invocations, %d ok, want 404 of each", inv, ok)
		}
		// Each worker opens one connection, and another one for the final reads.
		if s.opened.Load() != 8 || s.closed.Load() != 8 {
			t.Errorf("%d connections opened, %d closed, want 8", s.opened.Load(), s.closed.Load())
		}
		if s.at[0] != "n1" || s.at[1] != "n2" || s.at[3] != "n1" {
			t.Errorf("processes are pinned to %v", s.at)
		}
		wellFormed(t, j.events)
	})
}

// wellFormed checks that each process has at most one call in flight, and none
// after a call with an unknown outcome.
func wellFormed(t *testing.T, events []history.Event) {
	t.Helper()
	open, gone := map[int]bool{}, map[int]bool{}
	for _, e := range events {
		if e.Process < 0 {
			continue
		}
		if gone[e.Process] || open[e.Process] == (e.Kind == history.Invoke) {
			t.Fatalf("malformed at event %d: %+v", e.Index, e)
		}
		open[e.Process] = e.Kind == history.Invoke
		gone[e.Process] = e.Kind == history.Info
	}
}

func TestTimeoutIsInfoAndRetiresTheProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var j tape
		s := newSystem(sleepy(time.Hour))
		harness.Record(t.Context(), t.Context(), config(s, &j))
		if j.count(history.Info) != j.count(history.Invoke) {
			t.Errorf("%d of %d calls are info", j.count(history.Info), j.count(history.Invoke))
		}
		wellFormed(t, j.events)
		for p, node := range s.at {
			if want := s.cluster.Nodes[p%4%3]; node != want {
				t.Errorf("process %d is on %s, its worker on %s", p, node, want)
			}
		}
		for _, e := range j.events {
			if e.Kind == history.Info && e.Process >= 0 && e.Time%time.Second != 0 {
				t.Errorf("a call timed out at %v, not after 1s", e.Time)
			}
		}
	})
}

// TestSlowConnections checks a system that needs longer for a new connection than
// a call may take. The clients must wait longer for a connection each time.
func TestSlowConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var j tape
		s := newSystem(sleepy(10 * time.Millisecond))
		s.opening = 6 * time.Second
		c := config(s, &j)
		c.Plan.TimeLimit = 20 * time.Second
		harness.Record(t.Context(), t.Context(), c)
		// Two attempts fail, after 1 s and 3 s. The third one takes 6 s.
		first := slices.IndexFunc(j.events, func(e history.Event) bool { return e.Kind == history.OK })
		if first < 0 || j.events[first].Time > 11*time.Second || j.count(history.Fail) != 2*c.Plan.Concurrency {
			t.Errorf("first answer: event %d; %d refused of %d", first, j.count(history.Fail), j.count(history.Invoke))
		}
		wellFormed(t, j.events)
	})
}

// TestStuckConnections checks a driver that ignores its time limit while it connects. Each
// call has an unknown outcome, and the run ends in time.
func TestStuckConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var j tape
		s := newSystem(sleepy(time.Millisecond))
		s.stuck = make(chan struct{})
		c := config(s, &j)
		c.Plan.TimeLimit = 5 * time.Second
		harness.Record(t.Context(), t.Context(), c)
		n := len(j.events)
		close(s.stuck)
		synctest.Wait()
		if j.count(history.Info) != j.count(history.Invoke) || n == 0 || len(j.events) != n {
			t.Errorf("%d events, %d after the late connections; %d info of %d", n, len(j.events), j.count(history.Info), j.count(history.Invoke))
		}
		wellFormed(t, j.events)
	})
}

func TestClientThatIgnoresItsDeadlineIsAbandoned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var j tape
		release := make(chan struct{})
		s := newSystem(func(context.Context, gen.Op) (json.RawMessage, error) {
			<-release
			return nil, nil // an answer that comes too late must not be recorded
		})
		c := config(s, &j)
		c.Plan.TimeLimit = 2 * time.Second
		harness.Record(t.Context(), t.Context(), c)
		n := len(j.events)
		close(release)
		synctest.Wait()
		if len(j.events) != n || j.count(history.Info) != j.count(history.Invoke) || n == 0 {
			t.Errorf("%d events, %d after the late answers; %d info of %d", n, len(j.events), j.count(history.Info), j.count(history.Invoke))
		}
		wellFormed(t, j.events)
	})
}

func TestOutcomes(t *testing.T) {
	tests := map[string]struct {
		err  error
		want history.Kind
	}{
		"proven":  {fmt.Errorf("%w: refused", history.ErrNotApplied), history.Fail},
		"unknown": {errors.New("connection reset"), history.Info},
		"none":    {nil, history.OK},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var j tape
				s := newSystem(func(context.Context, gen.Op) (json.RawMessage, error) {
					time.Sleep(10 * time.Millisecond)
					return nil, tt.err
				})
				harness.Record(t.Context(), t.Context(), config(s, &j))
				if j.count(tt.want) != j.count(history.Invoke) {
					t.Errorf("want all of %d to be %v", j.count(history.Invoke), tt.want)
				}
			})
		})
	}
}

func TestPanicOfAClientIsInfo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var j tape
		s := newSystem(func(context.Context, gen.Op) (json.RawMessage, error) {
			time.Sleep(time.Second / 2)
			panic("nil map")
		})
		harness.Record(t.Context(), t.Context(), config(s, &j))
		if n := j.count(history.Info); n == 0 || n != j.count(history.Invoke) {
			t.Errorf("%d info of %d", n, j.count(history.Invoke))
		}
	})
}

func TestRefusedConnectionIsFailAndNotAStorm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var j tape
		s := newSystem(nil)
		s.openErr = errors.New("connection refused")
		harness.Record(t.Context(), t.Context(), config(s, &j))
		if n := j.count(history.Fail); n != j.count(history.Invoke) || n < 350 || n > 450 {
			t.Errorf("%d fails of %d; want 4 workers, 10 a second, 10 s, and no final reads of a system that never answered", n, j.count(history.Invoke))
		}
	})
}

// standby is a system whose node n2 refuses every call at once.
type standby struct{ *system }

func (s standby) Open(ctx context.Context, node string, process int) (io.Closer, error) {
	c, err := s.system.Open(ctx, node, process)
	if node == "n2" {
		c.(*conn).invoke = func(context.Context, gen.Op) (json.RawMessage, error) { return nil, history.ErrNotApplied }
	}
	return c, err
}

// TestStandbyGetsFewCalls checks a node that refuses all calls by design. Such
// a node answers faster than the others, but must not get most of the calls.
func TestStandbyGetsFewCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var j tape
		s := newSystem(sleepy(50 * time.Millisecond))
		c := config(s, &j)
		c.System, c.Plan.Rate, c.Plan.TimeLimit = standby{s}, 50, time.Minute
		harness.Record(t.Context(), t.Context(), c)
		if refused, all := j.count(history.Fail), j.count(history.Invoke); refused == 0 || refused > all/10 {
			t.Errorf("the standby refused %d of %d calls", refused, all)
		}
	})
}

func TestBrokenConnectionIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var j tape
		s := newSystem(nil)
		s.invoke = sleepy(time.Second)
		c := config(s, &j)
		w := brokenLoad{}
		c.Workload = w
		harness.Record(t.Context(), t.Context(), c)
		if int(s.opened.Load()) != j.count(history.Invoke) {
			t.Errorf("%d connections for %d calls on connections that break", s.opened.Load(), j.count(history.Invoke))
		}
	})
}

type brokenLoad struct{ load }

func (brokenLoad) NewClient(c io.Closer) (workloads.Client, error) {
	c.(*conn).broken = true
	return c.(*conn), nil
}

// TestWorkloadThatDoesNotFit checks connections that the workload cannot use. Each must be closed
// again, and each call has certainly failed.
func TestWorkloadThatDoesNotFit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var j tape
		s := newSystem(sleepy(time.Second))
		c := config(s, &j)
		c.Workload = strangeLoad{}
		harness.Record(t.Context(), t.Context(), c)
		if n := j.count(history.Fail); n == 0 || n != j.count(history.Invoke) || s.opened.Load() != s.closed.Load() {
			t.Errorf("%d of %d calls failed; %d connections opened, %d closed", n, j.count(history.Invoke), s.opened.Load(), s.closed.Load())
		}
	})
}

type strangeLoad struct{ load }

func (strangeLoad) NewClient(io.Closer) (workloads.Client, error) {
	return nil, errors.New("this connection has no verbs")
}

// TestForwardSteps checks that the user sees what a target does, but not its warnings. The log has
// both.
func TestForwardSteps(t *testing.T) {
	var written strings.Builder
	var steps []string
	log := harness.ForwardSteps(slog.New(slog.NewTextHandler(&written, nil)), func(s string) { steps = append(steps, s) })
	log.With("node", "n1").Info("pulling", "image", "postgres:16", "size", 3)
	log.WithGroup("engine").Warn("slow disk")
	log.Debug("starting")
	if got := strings.Join(steps, "; "); got != "pulling postgres:16 3; starting" {
		t.Errorf("steps %q", got)
	}
	if text := written.String(); !strings.Contains(text, "node=n1 image=postgres:16") || !strings.Contains(text, "slow disk") || strings.Contains(text, "starting") {
		t.Errorf("log %s", text)
	}
}

// fault is a fault that records the calls of its methods.
type fault struct {
	log      []string
	failHeal int
	slow     time.Duration // how long the injection takes
	lapses   bool
	panics   bool
}

func (f *fault) Name() string                      { return "fault:x" }
func (f *fault) Applicable(*cluster.Cluster) error { return nil }
func (f *fault) Resolve(context.Context, *cluster.Cluster, *rand.Rand, []string) (nemesis.Action, error) {
	return nemesis.Action{Fault: f.Name(),
		Do: func(context.Context) (string, bool, error) {
			f.log = append(f.log, "inject")
			time.Sleep(f.slow)
			if f.panics {
				panic("boom")
			}
			return "yes", true, nil
		},
		Check: func(context.Context) (string, bool, error) { return "checked", !f.lapses, nil },
		Undo: func(context.Context) (string, bool, error) {
			f.log = append(f.log, "undo")
			f.failHeal--
			return "gone", f.failHeal < 0, nil
		}}, nil
}

func TestNemesisInjectsAndHealsInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var j tape
		f := &fault{failHeal: 2}
		c := config(newSystem(sleepy(100*time.Millisecond)), &j)
		c.Schedule = nemesis.Schedule{{At: 2 * time.Second, For: 3 * time.Second, Fault: f}}
		harness.Record(t.Context(), t.Context(), c)
		if !slices.Equal(f.log, []string{"inject", "undo", "undo", "undo"}) {
			t.Errorf("log %v: the heal must be tried until it is proven", f.log)
		}
		ws := history.Windows(&history.History{Events: j.events})
		if len(ws) != 1 || ws[0].Start != 2*time.Second || ws[0].Stop != 5*time.Second || !ws[0].Proven || !ws[0].Healed {
			t.Errorf("windows %+v", ws)
		}
		if w := ws[0]; w.State != history.InForce || w.Last.Proof != "checked" || w.After.State != history.Healed || w.After.Proof != "gone" {
			t.Errorf("states %s, %s, %s", w.State, w.Last.Proof, w.After.State)
		}
		if j.flushes == 0 {
			t.Error("the journal was not flushed at the end of the fault")
		}
	})
}

// TestFaultLastsFromWhenItIsInForce checks a fault whose injection takes long. The fault must still
// last as long as the plan says, unless the next fault begins before.
func TestFaultLastsFromWhenItIsInForce(t *testing.T) {
	for next, want := range map[time.Duration]time.Duration{5 * time.Second: 5 * time.Second, 7 * time.Second: 6 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			var j tape
			c := config(newSystem(sleepy(100*time.Millisecond)), &j)
			c.Schedule = nemesis.Schedule{{At: 2 * time.Second, For: 3 * time.Second, Fault: &fault{slow: time.Second}}, {At: next, For: time.Second, Fault: &fault{}}}
			harness.Record(t.Context(), t.Context(), c)
			if ws := history.Windows(&history.History{Events: j.events}); len(ws) != 2 || ws[0].Stop != want {
				t.Errorf("next fault at %v: the first one ended at %v, want %v", next, ws[0].Stop, want)
			}
		})
	}
}

func TestFaultThatLapsedIsNotProven(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var j tape
		c := config(newSystem(sleepy(100*time.Millisecond)), &j)
		c.Schedule = nemesis.Schedule{{At: time.Second, For: time.Second, Fault: &fault{lapses: true}}}
		harness.Record(t.Context(), t.Context(), c)
		h := &history.History{Events: j.events}
		ws := history.Windows(h)
		if len(ws) != 2 { // the fault gets a second window
			t.Fatalf("windows %+v", ws)
		}
		for _, w := range ws {
			if w.Force() != history.NotProven || !w.Healed {
				t.Errorf("window %+v", w)
			}
		}
		if res := checker.Run(t.Context(), faults.New(faults.Options{}), h); res.Verdict != checker.Unknown {
			t.Errorf("got %v: %s", res.Verdict, res.Reason)
		}
	})
}

func TestSlowSystemGetsMoreTime(t *testing.T) {
	for name, tt := range map[string]struct {
		answer time.Duration
		want   int // ok operations, without the 4 final reads
		load   time.Duration
	}{
		"fast enough":      {100 * time.Millisecond, 400, 10 * time.Second},
		"until 100 are ok": {500 * time.Millisecond, 100, 13 * time.Second},
		"twice the time":   {999 * time.Millisecond, 84, 22 * time.Second},
		"answers nothing":  {time.Hour, 0, 11 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var j tape
				out := harness.Record(t.Context(), t.Context(), config(newSystem(sleepy(tt.answer)), &j))
				ok := 0
				for _, e := range j.events {
					if e.Kind == history.OK && e.F == "w" {
						ok++
					}
				}
				if ok < tt.want || ok > tt.want+4 || out.Load > tt.load {
					t.Errorf("%d ok within %v, want %d within %v", ok, out.Load, tt.want, tt.load)
				}
			})
		})
	}
}

func TestStopHealsAtOnceAndStillReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var j tape
		f := &fault{}
		s := newSystem(sleepy(100 * time.Millisecond))
		c := config(s, &j)
		c.Schedule = nemesis.Schedule{{At: 1 * time.Second, For: 8 * time.Second, Fault: f}}
		stop, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		out := harness.Record(t.Context(), stop, c)
		if !out.Interrupted || !slices.Equal(f.log, []string{"inject", "undo"}) || out.Duration > 5*time.Second {
			t.Errorf("outcome %+v, fault %v", out, f.log)
		}
		finals := 0
		for _, e := range j.events {
			if e.F == "final" && e.Kind == history.OK {
				finals++
			}
		}
		if finals != 4 || s.readies != 1 {
			t.Errorf("%d final reads, asked %d times whether ready", finals, s.readies)
		}
	})
}

func TestSecondStopCutsCallsShortButHeals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var j tape
		f := &fault{}
		c := config(newSystem(sleepy(time.Hour)), &j)
		c.Plan.OpTimeout = time.Hour
		c.Schedule = nemesis.Schedule{{At: 1 * time.Second, For: 8 * time.Second, Fault: f}}
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		out := harness.Record(ctx, ctx, c)
		if !out.Interrupted || !slices.Equal(f.log, []string{"inject", "undo"}) || out.Duration != 3*time.Second {
			t.Errorf("outcome %+v, fault %v", out, f.log)
		}
		if j.count(history.Info) != 4 {
			t.Errorf("%d calls cut short are info, want 4", j.count(history.Info))
		}
	})
}

func TestPanicOfAFaultIsHealed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var j tape
		c := config(newSystem(sleepy(100*time.Millisecond)), &j)
		c.Schedule = nemesis.Schedule{{At: time.Second, For: time.Second, Fault: &fault{panics: true}}}
		harness.Record(t.Context(), t.Context(), c)
		ws := history.Windows(&history.History{Events: j.events})
		if len(ws) != 2 { // the fault gets a second window
			t.Fatalf("windows %+v", ws)
		}
		for _, w := range ws {
			if !strings.Contains(w.StartErr, "boom") || w.Proven || !w.Healed {
				t.Errorf("window %+v", w)
			}
		}
	})
}

func TestJournalThatCannotWriteEndsTheRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := tape{fail: errors.New("disk is full")}
		out := harness.Record(t.Context(), t.Context(), config(newSystem(sleepy(100*time.Millisecond)), &j))
		if len(out.Problems) == 0 || !strings.Contains(out.Problems[0], "disk is full") || len(j.events) > 20 {
			t.Errorf("outcome %+v after %d events", out, len(j.events))
		}
	})
}

func TestSameSeedSameSchedule(t *testing.T) {
	kinds := []nemesis.Kind{nemesis.Partition(), nemesis.Kill(), nemesis.Mix()}
	p := plan.Default()
	p.Faults = []plan.Fault{{Name: "partition"}, {Name: "kill"}, {Name: "kill:all", At: time.Second, Once: true, For: time.Second},
		{Name: "mix(partition, kill)", Every: 7 * time.Second, Jitter: 0.1, From: 20 * time.Second}}
	p.FillFaultTimes()
	draw := func(seed uint64) string {
		p.Seed = seed
		s, err := harness.Schedule(p, kinds)
		if err != nil {
			t.Fatal(err)
		}
		return s.String()
	}
	first, again, other := draw(1), draw(1), draw(2)
	if first != again || first == other {
		t.Errorf("schedules: %s\n%s\n%s", first, again, other)
	}
}

func TestFlipFlopIsExact(t *testing.T) {
	p := plan.Default()
	p.Faults = []plan.Fault{{Name: "kill", Every: 10 * time.Second, For: 5 * time.Second, Steady: true, From: 10 * time.Second, Until: 40 * time.Second}}
	s, err := harness.Schedule(p, []nemesis.Kind{nemesis.Kill()})
	if want := "kill 5s @15s\nkill 5s @25s\n"; err != nil || s.String() != want {
		t.Errorf("%v, got\n%swant\n%s", err, s, want)
	}
}

// TestFaultThatNeverFits checks that a fault without enough time is an error,
// although another fault of the plan fits.
func TestFaultThatNeverFits(t *testing.T) {
	p := plan.Default()
	p.Faults = []plan.Fault{
		{Name: "kill", Every: 10 * time.Second, For: 5 * time.Second, Until: 40 * time.Second},
		{Name: "pause", Every: 60 * time.Second, For: 50 * time.Second, Until: 40 * time.Second},
	}
	s, err := harness.Schedule(p, []nemesis.Kind{nemesis.Kill(), nemesis.Pause()})
	if err == nil || !strings.Contains(err.Error(), "there is no time for 1 fault every 1m0s for 50s") {
		t.Errorf("got %v, %s", err, s)
	}
}

// TestEachFaultHappens checks that a schedule contains each fault, or that the
// plan is refused.
func TestEachFaultHappens(t *testing.T) {
	kinds := []nemesis.Kind{nemesis.Kill(), nemesis.Pause(), nemesis.Stop()}
	for seed := range uint64(100) {
		p := plan.Default()
		p.Seed, p.TimeLimit = seed, 10*time.Second
		p.Faults = []plan.Fault{{Name: "kill"}, {Name: "pause"}, {Name: "stop"}}
		p.FillFaultTimes()
		s, err := harness.Schedule(p, kinds)
		if text := s.String(); err != nil || !strings.Contains(text, "kill") || !strings.Contains(text, "pause") || !strings.Contains(text, "stop") {
			t.Fatalf("seed %d: %v, got\n%s", seed, err, s)
		}
		for i := range p.Faults {
			p.Faults[i].Every, p.Faults[i].For = 4*time.Second, time.Second
		}
		if s, err := harness.Schedule(p, kinds); err == nil {
			t.Fatalf("seed %d: three faults every 4 s fit into 10 s:\n%s", seed, s)
		}
	}
}

func TestFaultsOverlap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var j tape
		c := config(newSystem(sleepy(100*time.Millisecond)), &j)
		c.Schedule = nemesis.Schedule{{At: 1 * time.Second, For: 4 * time.Second, Fault: &fault{}}, {At: 2 * time.Second, For: 1 * time.Second, Fault: &fault{}}}
		if out := harness.Record(t.Context(), t.Context(), c); len(out.Problems) > 0 {
			t.Error(out.Problems)
		}
		ws := history.Windows(&history.History{Events: j.events})
		if len(ws) != 2 || ws[0].Stop != 5*time.Second || ws[1].Start != 2*time.Second || ws[1].End != 3*time.Second || !ws[0].Healed || !ws[1].Healed {
			t.Errorf("windows %+v", ws)
		}
	})
}

func TestTriggers(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"op:41": time.Second, "info": 2 * time.Second, "info:5": 3 * time.Second, "leader-change": 4 * time.Second,
	} {
		synctest.Test(t, func(t *testing.T) {
			var j tape
			began := time.Now()
			s := newSystem(sleepy(100 * time.Millisecond))
			s.cluster.Primaries = func(context.Context) ([]string, error) {
				switch since := time.Since(began); {
				case since < 3*time.Second:
					return []string{"n1"}, nil
				case since < 4*time.Second:
					return nil, nil // an election is running
				}
				return []string{"n2"}, nil
			}
			s.invoke = func(ctx context.Context, op gen.Op) (json.RawMessage, error) {
				err := ctx.Err()
				time.Sleep(100 * time.Millisecond)
				if at := time.Since(began); at == 2*time.Second || at == 3*time.Second {
					err = errors.New("nobody knows")
				}
				return nil, err
			}
			c := config(s, &j)
			on, err := plan.ParseTrigger(text)
			if err != nil {
				t.Fatal(err)
			}
			c.Schedule = nemesis.Schedule{{On: on, For: time.Second, Fault: &fault{}}}
			out := harness.Record(t.Context(), t.Context(), c)
			ws := history.Windows(&history.History{Events: j.events})
			if len(out.Problems) > 0 || len(ws) != 1 {
				t.Fatalf("%s: problems %v, windows %v", text, out.Problems, ws)
			}
			// The triggers are checked only at intervals, so the fault may start
			// late.
			if late := ws[0].Begin - want; late < 0 || late > 101*time.Millisecond || ws[0].Stop != ws[0].Begin+time.Second {
				t.Errorf("%s: from %v to %v, want %v", text, ws[0].Begin, ws[0].Stop, want)
			}
		})
	}
}

func TestTriggerThatNeverComesIsAProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var j tape
		c := config(newSystem(sleepy(100*time.Millisecond)), &j)
		c.Schedule = nemesis.Schedule{{On: plan.Trigger{Event: plan.NthInfo, N: 3}, For: time.Second, Fault: &fault{}}}
		out := harness.Record(t.Context(), t.Context(), c)
		if len(out.Problems) != 1 || !strings.Contains(out.Problems[0], "never began: there were 0 of 3") {
			t.Errorf("problems %v", out.Problems)
		}
	})
}

// BenchmarkCall measures what one call costs the harness. The client does nothing, and
// nothing is written to the disk.
func BenchmarkCall(b *testing.B) {
	for _, workers := range []int{1, 64} {
		b.Run(fmt.Sprintf("workers=%d", workers), func(b *testing.B) {
			s := newSystem(func(context.Context, gen.Op) (json.RawMessage, error) { return nil, nil })
			loop := &harness.Loop{Runtime: harness.RealTime(), Nodes: s.cluster.Nodes, Concurrency: workers,
				OpTimeout: time.Second, Open: s.Open, Bind: load{}.NewClient, Journal: discard{}}
			loop.Start()
			defer loop.Close()
			src := gen.Limit(b.N, load{}.Source(workloads.Params{}))
			b.ReportAllocs()
			b.ResetTimer()
			if err := loop.Drive(b.Context(), b.Context(), src); err != nil {
				b.Fatal(err)
			}
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "calls/s")
		})
	}
}

type discard struct{}

func (discard) Append(history.Event) error { return nil }
func (discard) Flush() error               { return nil }
