package live

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/nemesis"
)

// pipes is a listener in memory, so that a server can run in simulated time.
type pipes struct {
	conns chan net.Conn
	once  sync.Once
}

func (*pipes) Addr() net.Addr { return &net.UnixAddr{} }
func (p *pipes) Close() error { p.once.Do(func() { close(p.conns) }); return nil }
func (p *pipes) Accept() (net.Conn, error) {
	if c, open := <-p.conns; open {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (p *pipes) dial(context.Context, string, string) (net.Conn, error) {
	near, far := net.Pipe()
	p.conns <- far
	return near, nil
}

// stage is a served cluster of two nodes. To kill or to start a process takes a second.
type stage struct {
	cluster.Processes
	t        *testing.T
	client   *Client
	listener *pipes
	served   chan error
	began    time.Time

	mu     sync.Mutex
	states map[string]cluster.State
	// broken is the action that fails. With "lease", a start reports that an agent had healed its
	// node. With "effect", actions succeed but change nothing.
	broken string
	said   []string
}

func serve(t *testing.T, schedule ...string) *stage {
	s := &stage{
		t: t, listener: &pipes{conns: make(chan net.Conn)}, served: make(chan error, 1), began: time.Now(),
		states: map[string]cluster.State{"n1": cluster.Running, "n2": cluster.Running},
	}
	s.client = &Client{Name: "mine", http: &http.Client{Transport: &http.Transport{DialContext: s.listener.dial, DisableKeepAlives: true}}}
	kinds := []nemesis.Kind{nemesis.Kill(), nemesis.Clock()}
	server := &Server{
		Name: "mine", Target: "store", LeftOut: []string{"proxy"}, Log: s.say,
		Cluster: &cluster.Cluster{
			Nodes: []string{"n1", "n2"}, Roles: map[string]string{"n1": "witness"}, Procs: s,
			Primaries: func(context.Context) ([]string, error) { return []string{"n2"}, nil },
		},
		Endpoints: func(node string) []string { return []string{node + ":1"} },
		Parse: func(text string) (nemesis.Fault, time.Duration, error) {
			name, length, _ := strings.Cut(text, " ")
			d, _ := time.ParseDuration(length)
			f, err := nemesis.Parse(kinds, name)
			return f, d, err
		},
		Healed: func(f Fault) { s.say("over: %s", s.describe(f)) },
		Renew:  func(context.Context) error { s.say("renew"); return s.try("renew") },
		Down:   func(ctx context.Context) error { s.say("down"); return errors.Join(ctx.Err(), s.try("down")) },
	}
	for _, text := range schedule {
		step, err := nemesis.ParseStep(kinds, text)
		s.wantError(err, "")
		server.Schedule = append(server.Schedule, step)
	}
	go func() { s.served <- server.Serve(t.Context(), s.listener) }()
	return s
}

func (s *stage) say(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.said = append(s.said, time.Since(s.began).String()+" "+fmt.Sprintf(format, args...))
}

// describe returns the name of a fault, its four times in their order, and its error.
func (s *stage) describe(f Fault) string {
	text := f.Fault
	for _, at := range []time.Time{f.Began, f.Since, f.Ended, f.Until} {
		if at.IsZero() {
			text += " -"
		} else {
			text += " " + at.Sub(s.began).String()
		}
	}
	return strings.TrimSpace(text + " " + f.Err)
}

func (s *stage) breaks(action string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.broken = action
}

func (s *stage) try(action string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.broken == "lease" && action == "start" {
		return cluster.ErrLapsed
	}
	if s.broken == action {
		return errors.New(action + " is broken")
	}
	return nil
}

func (s *stage) change(action, node string, to cluster.State) error {
	if err := s.try(action); err != nil {
		return err
	}
	time.Sleep(time.Second)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.broken != "effect" {
		s.states[node] = to
	}
	return nil
}

func (s *stage) Kill(_ context.Context, n string) error { return s.change("kill", n, cluster.Dead) }
func (s *stage) Start(_ context.Context, n string) error {
	return s.change("start", n, cluster.Running)
}
func (s *stage) State(_ context.Context, n string) (cluster.State, error) {
	err := s.try("state")
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.states[n], err
}

// answer records the answer to a command.
func (s *stage) answer(f Fault, err error) {
	if err != nil {
		s.say("refused: %v", err)
		return
	}
	s.say("answer: %s", s.describe(f))
}

// status records the states of the nodes, and the faults in force.
func (s *stage) status() {
	st, err := s.client.Status(s.t.Context())
	s.wantError(err, "")
	text := st.Nodes[0].State + ", " + st.Nodes[1].State
	for _, f := range st.Faults {
		text += ", " + s.describe(f)
	}
	s.say("status: %s", text)
}

func (s *stage) wantError(err error, want string) {
	s.t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		s.t.Fatalf("got the error %v, want %q", err, want)
	}
}

// wantEnd waits for the end of the server, and compares its error and all that was recorded.
func (s *stage) wantEnd(err, want string) {
	s.t.Helper()
	s.wantError(<-s.served, err)
	want = strings.TrimSpace(strings.ReplaceAll(want, "\t", ""))
	if got := strings.Join(s.said, "\n"); got != want {
		s.t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestStatus(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := serve(t)
		s.wantError(s.Kill(t.Context(), "n1"), "")
		got, err := s.client.Status(t.Context())
		s.wantError(err, "")
		want := Status{Name: "mine", Target: "store", PID: os.Getpid(), Since: s.began, LeftOut: []string{"proxy"}, Nodes: []Node{
			{Name: "n1", Role: "witness", State: "dead", Endpoints: []string{"n1:1"}},
			{Name: "n2", State: "running", Primary: true, Endpoints: []string{"n2:1"}},
		}}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("(-want +got)\n%s", diff)
		}
		s.listener.Close()
		s.wantEnd(net.ErrClosed.Error(), "1s renew\n1s down")
		if s.states["n1"] != cluster.Dead {
			t.Error("the server has started a node that somebody else had stopped")
		}
	})
}

func TestFaultsByCommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, ctx := serve(t), t.Context()
		s.answer(s.client.Add(ctx, "kill:n1"))
		s.answer(s.client.Add(ctx, "kill:n2 10s"))
		s.status()
		s.answer(s.client.Heal(ctx, 1))
		s.answer(s.client.Heal(ctx, 1))
		time.Sleep(20 * time.Second)
		s.answer(s.client.Add(ctx, "kill:n1 5s"))
		s.wantError(s.client.HealAll(ctx), "")
		time.Sleep(20 * time.Second)
		s.answer(s.client.Add(ctx, "kill:n2"))
		s.wantError(s.client.Down(ctx), "")
		s.wantEnd("", `
			0s renew
			1s fault 1 kill:n1: in force: n1 is dead
			1s answer: kill:n1 0s 1s - -
			2s fault 2 kill:n2: in force: n2 is dead
			2s answer: kill:n2 1s 2s - 12s
			2s status: dead, dead, kill:n1 0s 1s - -, kill:n2 1s 2s - 12s
			3s fault 1 kill:n1: healed: n1 is running
			3s over: kill:n1 0s 1s 2s 3s
			3s answer: kill:n1 - 1s - 3s
			3s refused: no fault 1 is in force
			13s fault 2 kill:n2: healed: n2 is running
			13s over: kill:n2 1s 2s 12s 13s
			23s renew
			24s fault 3 kill:n1: in force: n1 is dead
			24s answer: kill:n1 23s 24s - 29s
			25s fault 3 kill:n1: healed: n1 is running
			25s over: kill:n1 23s 24s 24s 25s
			25s renew
			29s heal fault 3: no fault 3 is in force
			45s renew
			46s fault 4 kill:n2: in force: n2 is dead
			46s answer: kill:n2 45s 46s - -
			47s fault 4 kill:n2: healed: n2 is running
			47s over: kill:n2 45s 46s 46s 47s
			47s down`)
	})
}

func TestRefusedCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, ctx := serve(t), t.Context()
		s.wantError(s.client.do(ctx, "POST", "/faults", request{"kiln"}, nil), `"kiln"`)
		s.wantError(s.client.do(ctx, "POST", "/faults", request{"clock"}, nil), "not applicable")
		s.wantError(s.client.do(ctx, "POST", "/faults", 7, nil), "decode request")
		s.wantError(s.client.do(ctx, "POST", "/faults", func() {}, nil), "encode request")
		s.wantError(s.client.do(ctx, "DELETE", "/faults/first", nil, nil), "want a number")
		s.wantError(s.client.do(ctx, "GET", "/newer", nil, nil), "answers 404")
		s.wantError(s.client.do(ctx, "GET", "/ping", nil, new(int)), "decode the answer")
		s.breaks("renew")
		s.answer(s.client.Add(ctx, "kill:n1"))
		s.wantError(s.client.HealAll(ctx), "renew is broken")
		s.status()
		s.breaks("state")
		s.status()
		s.breaks("down")
		s.wantError(s.client.Down(ctx), "down is broken")
		s.wantEnd("down is broken", `
			0s renew
			0s renew
			0s renew
			0s refused: renew is broken
			0s renew
			0s renew
			0s look for new nodes: renew is broken
			0s status: running, running
			0s renew
			0s status: state is broken, state is broken
			0s down`)
	})
}

// TestFailedHeal checks that a fault stays in the list until it is healed.
func TestFailedHeal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, ctx := serve(t), t.Context()
		s.breaks("kill")
		s.answer(s.client.Add(ctx, "kill:n2"))
		s.breaks("start")
		s.answer(s.client.Heal(ctx, 1))
		s.answer(s.client.Add(ctx, "kill:n1"))
		s.answer(s.client.Heal(ctx, 2))
		s.status()
		s.wantError(s.client.HealAll(ctx), "start is broken")
		s.breaks("")
		s.wantError(s.client.HealAll(ctx), "")
		s.status()
		s.breaks("start")
		s.answer(s.client.Add(ctx, "kill:n1"))
		s.wantError(s.client.Down(ctx), "")
		s.wantEnd("", `
			0s renew
			0s fault 1 kill:n2: error: bring n2 into the state dead: kill is broken; the fault was healed at once
			0s answer: kill:n2 0s 0s - - bring n2 into the state dead: kill is broken; the fault was healed at once
			0s fault 1 kill:n2: healed: n2 is running
			0s over: kill:n2 0s 0s 0s 0s bring n2 into the state dead: kill is broken; the fault was healed at once
			0s answer: kill:n2 - 0s - 0s
			0s renew
			1s fault 2 kill:n1: in force: n1 is dead
			1s answer: kill:n1 0s 1s - -
			1m1s fault 2 kill:n1: error: revive n1: start is broken
			1m1s answer: kill:n1 - 1s - 1m1s revive n1: start is broken
			1m1s status: dead, running, kill:n1 0s 1s 1s - heal: error: revive n1: start is broken
			2m1s fault 2 kill:n1: error: revive n1: start is broken
			2m2s fault 2 kill:n1: healed: n1 is running
			2m2s over: kill:n1 0s 1s 2m1s 2m2s heal: error: revive n1: start is broken
			2m2s renew
			2m2s renew
			2m2s status: running, running
			2m2s renew
			2m3s fault 3 kill:n1: in force: n1 is dead
			2m3s answer: kill:n1 2m2s 2m3s - -
			3m3s fault 3 kill:n1: error: revive n1: start is broken
			3m3s heal: heal fault 3 kill:n1: revive n1: start is broken
			revive n1: start is broken
			3m3s down`)
	})
}

// TestSchedule has a fault on time, one that starts late for its length, and an impossible one.
func TestSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		serve(t, "kill:n1 10s @5s", "kill:n2 1s @8s", "kill:n3 1s @12s").wantEnd("", `
			5s renew
			6s fault 1 kill:n1: in force: n1 is dead
			9s fault 2 kill:n2: in force: n2 is dead
			10.5s fault 2 kill:n2: healed: n2 is running
			10.5s over: kill:n2 8s 9s 9.5s 10.5s
			12s add kill:n3: fault kill:n3 is not applicable: there is no node or role "n3" (did you mean "n1"?); there are: n1, n2, witness
			12s over: kill:n3 - - - 12s fault kill:n3 is not applicable: there is no node or role "n3" (did you mean "n1"?); there are: n1, n2, witness
			16s fault 1 kill:n1: healed: n1 is running
			16s over: kill:n1 5s 6s 15s 16s
			16s down`)
	})
}

func TestDownEndsTheSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := serve(t, "kill:n1 10s @1s", "kill:n2 1s @20s")
		time.Sleep(5 * time.Second)
		s.wantError(s.client.Down(t.Context()), "")
		s.wantEnd("", `
			1s renew
			2s fault 1 kill:n1: in force: n1 is dead
			6s fault 1 kill:n1: healed: n1 is running
			6s over: kill:n1 1s 2s 5s 6s
			6s down`)
	})
}

func TestUnprovenOutcomes(t *testing.T) {
	for want, d := range map[string]history.FaultDetail{
		"not proven: n1 is running":           {Proof: "n1 is running"},
		"masked by another fault: n1 is dead": {Proof: "n1 is dead", State: history.Masked},
	} {
		if got := describeOutcome(Fault{FaultDetail: d}, "in force"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// TestLapseIsNoFailure checks a reset that finds that an agent had healed its node by itself.
func TestLapseIsNoFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := serve(t)
		s.wantError(s.Kill(t.Context(), "n1"), "")
		s.breaks("lease")
		s.wantError(s.client.HealAll(t.Context()), "")
		s.wantError(s.client.Down(t.Context()), "")
		s.wantEnd("", "1s renew\n1s revive n1: "+cluster.ErrLapsed.Error()+"\n1s down")
	})
}

func TestUnprovenHealLeavesTheFault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, ctx := serve(t), t.Context()
		s.answer(s.client.Add(ctx, "kill:n1"))
		s.breaks("effect")
		if f, err := s.client.Heal(ctx, 1); err != nil || f.Err != "" || f.Proven {
			t.Errorf("heal: %+v, %v", f, err)
		}
		if st, err := s.client.Status(ctx); err != nil || len(st.Faults) != 1 {
			t.Errorf("status: %+v, %v", st, err)
		}
		s.breaks("")
		s.wantError(s.client.Down(ctx), "")
		s.wantError(<-s.served, "")
	})
}
