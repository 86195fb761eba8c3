package harness_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/harness/catalog/parts"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/clientpod"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/reports"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/workloads/register"
)

// apiDelay is the time from a pod to the harness.
const apiDelay = 30 * time.Millisecond

// podStore is a target with registers in memory, whose pods of the clients are goroutines.
type podStore struct {
	pods       int
	offset     time.Duration // of the first pod's clock; each further pod adds it again
	drift      float64
	stale      bool  // n2 misses the last write
	noHandover error // why the clients cannot run in pods
	onCall     func(ctx context.Context, calls int64) error

	calls   atomic.Int64
	started atomic.Int32
	streams []net.Conn

	mu          sync.Mutex
	now, before map[int]int
	dead        map[string]bool
	callers     map[string]bool // "SYSTEM NODE"; system 1 is that of the harness
}

func (*podStore) Name() string { return "store" }
func (*podStore) Doc() string  { return "" }

func (*podStore) Topologies() []targets.Topology {
	return []targets.Topology{{Nodes: 2, Min: 2, Max: 2, Pods: true, Faults: []string{"kill"}, Conn: (*podConn)(nil)}}
}

func (s *podStore) Start(context.Context, targets.Spec) (targets.System, error) {
	return &podSystem{system{cluster: &cluster.Cluster{Nodes: []string{"n1", "n2"}, Procs: podProcesses{podStore: s}, ClientPods: s}}, s, s.started.Add(1)}, nil
}

func (s *podStore) catalog() harness.Catalog {
	return harness.Catalog{Targets: []targets.Target{s}, Workloads: parts.Workloads, Faults: parts.Faults()}
}

func (*podStore) Addresses() map[string]netip.Addr { return nil }

func (s *podStore) StartAgents(context.Context) (all []clientpod.Process, _ error) {
	for i := range s.pods {
		ours, theirs := net.Pipe()
		clock := skewedClock{harness.RealTime(), time.Duration(i+1) * s.offset, s.drift}
		go func() { _ = s.catalog().ServeClientsOn(clock, theirs, slowWriter{theirs}); theirs.Close() }()
		s.streams = append(s.streams, theirs)
		all = append(all, clientpod.Process{Conn: ours, Machine: fmt.Sprint("m", i+1), Listen: netip.MustParseAddrPort("127.0.0.1:0")})
	}
	return all, nil
}

type slowWriter struct{ io.Writer }

func (w slowWriter) Write(b []byte) (int, error) { time.Sleep(apiDelay); return w.Writer.Write(b) }

type skewedClock struct {
	cluster.Runtime
	offset time.Duration
	drift  float64
}

func (c skewedClock) Now() time.Duration {
	return c.offset + time.Duration(float64(c.Runtime.Now())*(1+c.drift))
}

func (c skewedClock) Wait(ctx context.Context, until time.Duration) {
	c.Runtime.Wait(ctx, c.Runtime.Now()+min(until, c.Now()+time.Second)-c.Now())
}

// podProcesses lets the fault kill work on the store.
type podProcesses struct {
	cluster.Processes
	*podStore
}

func (p podProcesses) Kill(_ context.Context, node string) error  { return p.setDead(node, true) }
func (p podProcesses) Start(_ context.Context, node string) error { return p.setDead(node, false) }
func (podProcesses) Resume(context.Context, string) error         { return nil }
func (podProcesses) Continue(context.Context, string) error       { return nil }

func (s *podStore) setDead(node string, dead bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dead[node] = dead
	return nil
}

func (p podProcesses) State(_ context.Context, node string) (cluster.State, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return map[bool]cluster.State{true: cluster.Dead, false: cluster.Running}[p.dead[node]], nil
}

type podSystem struct {
	system
	store  *podStore
	number int32
}

func (s *podSystem) HandOver() (file, state []byte, err error) { return nil, nil, s.store.noHandover }

func (s *podSystem) Open(_ context.Context, node string, _ int) (io.Closer, error) {
	return &podConn{s, node}, nil
}

type podConn struct {
	system *podSystem
	node   string
}

func (*podConn) Close() error { return nil }

func (c *podConn) do(ctx context.Context, f func(*podStore)) error {
	s := c.system.store
	s.mu.Lock()
	dead := s.dead[c.node]
	s.callers[fmt.Sprint(c.system.number, " ", c.node)] = true
	if !dead {
		f(s)
	}
	s.mu.Unlock()
	if dead {
		return targets.NotApplied(errors.New("it is dead"))
	}
	if s.onCall != nil {
		return s.onCall(ctx, s.calls.Add(1))
	}
	return nil
}

func (c *podConn) Read(ctx context.Context, key int) (v int, ok bool, err error) {
	err = c.do(ctx, func(s *podStore) {
		v = s.now[key]
		if s.stale && c.node == "n2" {
			v = s.before[key]
		}
	})
	return v, v != 0, err
}

func (c *podConn) Write(ctx context.Context, key, v int) error {
	return c.do(ctx, func(s *podStore) { s.before[key], s.now[key] = s.now[key], v })
}

func (c *podConn) CAS(ctx context.Context, key, old, v int) (swap register.Swap, err error) {
	err = c.do(ctx, func(s *podStore) {
		swap.Done = s.now[key] == old
		if swap.Done {
			s.before[key], s.now[key] = old, v
		}
	})
	return swap, err
}

func (s *podStore) run(t *testing.T, limit time.Duration, faults ...plan.Fault) (reports.Run, error) {
	s.now, s.before, s.dead, s.callers = map[int]int{}, map[int]int{}, map[string]bool{}, map[string]bool{}
	p := plan.Default()
	p.Target, p.ClientsFrom, p.Concurrency, p.Rate, p.Faults = "store", s.pods, 6, 1000, append([]plan.Fault{}, faults...)
	p.TimeLimit, p.OpTimeout, p.Quiesce = limit, time.Minute, 0
	e, err := s.catalog().Resolve(p)
	if err != nil {
		t.Fatal(err)
	}
	return e.Run(t.Context(), harness.Options{Dir: t.TempDir(), VerdictOnly: true})
}

func TestClocksOfPodsDoNotMatter(t *testing.T) {
	for _, s := range []*podStore{
		{pods: 1, offset: time.Hour, drift: 0.08}, {pods: 3, offset: -time.Hour, drift: -0.08}, {pods: 3, offset: time.Second},
		{pods: 1, offset: -time.Hour, drift: 0.08, stale: true}, {pods: 3, offset: time.Hour, drift: -0.08, stale: true},
	} {
		t.Run(fmt.Sprint(s.pods, " pods ", s.offset, " drift ", s.drift, " stale ", s.stale), func(t *testing.T) {
			t.Parallel()
			run, err := s.run(t, 3*time.Second, plan.Fault{Name: "kill(n1)", Once: true, At: 1500 * time.Millisecond, For: time.Second})
			if err != nil {
				t.Fatal(err)
			}
			linear := run.Results.Checks[slices.IndexFunc(run.Results.Checks, func(c checker.Result) bool { return c.Name == "linearizable" })]
			if want := map[bool]checker.Verdict{false: checker.Valid, true: checker.Invalid}[s.stale]; linear.Verdict != want || len(run.Info.Problems) > 0 {
				t.Errorf("%v, want %v: %s; problems: %q", linear.Verdict, want, linear.Reason, run.Info.Problems)
			}
			if len(s.callers) != 2*s.pods || s.callers["1 n1"] || run.Info.Relayed {
				t.Errorf("calls came from %v, want each pod to call each node", s.callers)
			}
			wellFormed(t, run.History.Events)
			checkCallsAgainstKill(t, run.History)
		})
	}
}

// checkCallsAgainstKill checks that n1 refused calls only while it may have been dead, and
// answered none while it was certainly dead.
func checkCallsAgainstKill(t *testing.T, h *history.History) {
	var kill []time.Duration
	for _, e := range h.Events {
		if e.Process == history.Nemesis && strings.HasSuffix(e.F, "-kill") {
			kill = append(kill, e.Time)
		}
	}
	if len(kill) != 4 {
		t.Fatalf("the kill has the times %v", kill)
	}
	began, fastest, unmet := map[int]time.Duration{}, history.Forever, 0
	for _, e := range h.Events {
		switch from := began[e.Process]; {
		case e.Process == history.Nemesis:
		case e.Kind == history.Invoke:
			began[e.Process] = e.Time
		case e.Kind == history.Info, !e.Answered() && (e.Time < kill[0] || from > kill[3]), e.Answered() && e.Node == "n1" && from > kill[1] && e.Time < kill[2]:
			t.Fatalf("the call from %v ended as %+v, and the kill has the times %v", from, e, kill)
		case e.Unmet():
			unmet++
		default:
			fastest = min(fastest, e.Time-from)
		}
	}
	if fastest >= apiDelay || unmet == 0 {
		t.Errorf("the fastest call took %v, and %d conditions were unmet", fastest, unmet)
	}
}

// The writes that a lost pod has not reported yet may have been read.
func TestLostPodLeavesAnIncompleteRun(t *testing.T) {
	for _, c := range []struct{ pods, lost int }{{1, 0}, {3, 0}, {3, 2}} {
		t.Run(fmt.Sprint("pod ", c.lost+1, " of ", c.pods), func(t *testing.T) {
			t.Parallel()
			s := &podStore{pods: c.pods}
			dead := make(chan struct{})
			s.onCall = func(_ context.Context, calls int64) error {
				if calls > 300 && calls <= 305 { // all workers but one
					<-dead
				} else if calls == 900 {
					s.streams[c.lost].Close()
					time.AfterFunc(time.Second, func() { close(dead) })
				}
				return nil
			}
			run, err := s.run(t, time.Hour)
			if err != nil {
				t.Fatal(err)
			}
			if r := run.Results; r.Verdict != checker.Unknown || r.Shortfall() != checker.EndedEarly || !run.History.Cut || !strings.Contains(r.Reason, "lost a pod of its clients") {
				t.Errorf("%v (%s): %s", r.Verdict, r.Shortfall(), r.Reason)
			}
			j := tape{events: run.History.Events}
			if invoked, infos := j.count(history.Invoke), j.count(history.Info); invoked < 300 || infos == 0 || invoked != infos+j.count(history.OK)+j.count(history.Fail) {
				t.Errorf("%d calls: %d ok, %d failed, %d unknown", invoked, j.count(history.OK), j.count(history.Fail), infos)
			}
			wellFormed(t, j.events)
		})
	}
}

func TestClientsThatCannotMoveStayOutside(t *testing.T) {
	t.Parallel()
	s := &podStore{pods: 1, noHandover: errors.New("the client is a program")}
	if run, err := s.run(t, time.Second); err != nil || !run.Info.Relayed || !s.callers["1 n1"] {
		t.Errorf("%v; relayed: %t; calls came from %v", err, run.Info.Relayed, s.callers)
	}
	s = &podStore{pods: 2, noHandover: s.noHandover}
	var refusal *harness.Error
	if _, err := s.run(t, time.Second); !errors.As(err, &refusal) || refusal.Cause != harness.BadPlan || !strings.Contains(err.Error(), "run the clients in 2 pods: the client is a program") {
		t.Errorf("got %v", err)
	}
}
