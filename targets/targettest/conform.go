// Package targettest contains the tests that every target must pass. The tests
// check the following:
//
// The system starts and names its primary, and all operations of its workloads work. The client
// never retries, and obeys deadlines. If an answer is lost, the client reports the correct outcome.
// The system recovers from a kill, and clients reach both sides of a partition. At the end, nothing
// is left behind.
package targettest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/targets"
)

const (
	// bootLimit is the time limit for a cluster to become ready. A cluster of Cassandra
	// takes minutes if other clusters run beside it.
	bootLimit = 10 * time.Minute
	// callLimit is the time limit for undisturbed calls.
	callLimit = 10 * time.Second
	// opLimit is the time limit for calls whose answer is lost.
	opLimit = 500 * time.Millisecond
	// late is how long a call may still run after the end of its
	// context.
	late = time.Second
	// settle is the time after which the effect of a call must
	// be visible.
	settle = 250 * time.Millisecond
)

// Run tests a topology at its default levels. The parameter `levels` has
// changes of the form "name=value".
func Run(t T, target targets.Target, topology string, levels ...string) {
	s := startSuite(t, target, topology, levels)
	s.testClient(t)
	runPart(t, "fresh", s.testFresh)
	runPart(t, "cut", s.testCut)
	runPart(t, "kill", s.testKill)
}

// testClient runs the tests of the client. These tests do not disturb the
// nodes.
func (s *suite) testClient(t T) {
	runPart(t, "verbs", s.testVerbs)
	runPart(t, "other nodes", s.testOthers)
	separate := false
	runPart(t, "connections", func(t T) { separate = s.testConnections(t) })
	if !separate { // the other tests disturb single connections
		return
	}
	runPart(t, "lost answers", s.testLostAnswers)
	runPart(t, "deadline", s.checkDeadline)
}

// suite is a system under test.
type suite struct {
	targets.System
	proxies *proxies
	faults  []string // the faults that the topology supports
	node    string   // a node that accepts writes
	next    int      // the last number that was used for a key or a value
}

// startSuite starts the system, with proxies between clients and nodes.
func startSuite(t T, target targets.Target, topology string, changes []string) *suite {
	s := &suite{proxies: newProxies(t), faults: findTopology(t, target, topology).Faults}
	spec := Request(t, target, topology, changes...)
	spec.Route = s.proxies.route
	s.System = Start(t, target, spec, bootLimit)
	s.node = s.writableNode(t)
	return s
}

// openConn connects a new process to a node.
func (s *suite) openConn(t T, node string) io.Closer {
	t.Helper()
	s.next++
	c, err := s.Open(Within(t, callLimit), node, s.next)
	if err != nil {
		t.Fatalf("open %s: %v", node, err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// writableNode returns the first node that accepts a write. writableNode tries
// the primaries first. If the system names primaries, one of them must accept
// writes.
func (s *suite) writableNode(t T) string {
	t.Helper()
	c := s.Cluster()
	nodes := slices.Clone(c.ServingNodes())
	if c.Primaries != nil {
		primaries, err := c.Primaries(Within(t, callLimit))
		if err != nil || len(primaries) == 0 {
			t.Fatalf("primaries: %v, %v", primaries, err)
		}
		for _, p := range primaries {
			if !slices.Contains(c.Nodes, p) {
				t.Errorf("primary %s is no node of %v", p, c.Nodes)
			}
		}
		nodes = primaries
	}
	var errs []error
	for _, n := range nodes {
		conn := s.openConn(t, n)
		probes := s.probes(conn)
		if len(probes) == 0 {
			t.Fatalf("the connection has no verb that changes anything")
		}
		err := probes[0].do(Within(t, callLimit), conn, s.newNumber())
		if err == nil {
			return n
		}
		errs = append(errs, fmt.Errorf("%s: %w", n, err))
	}
	t.Fatalf("no node takes writes: %v", errors.Join(errs...))
	return ""
}

// newNumber returns a new key or value.
func (s *suite) newNumber() int { s.next++; return s.next }

// testOthers writes on each of the other nodes. A node may refuse the write, but
// while nothing disturbs it, it must not leave the outcome unknown.
func (s *suite) testOthers(t T) {
	if n, ok := s.System.(interface{ Notice() string }); ok && n.Notice() != "" {
		t.Log(n.Notice())
	}
	for _, n := range s.Cluster().ServingNodes() {
		if n == s.node {
			continue
		}
		conn := s.openConn(t, n)
		err := s.probes(conn)[0].do(Within(t, callLimit), conn, s.newNumber())
		if err != nil && !errors.Is(err, history.ErrNotApplied) {
			t.Errorf("the outcome of a write on %s is unknown, although nothing disturbs the node: %v", n, err)
		}
	}
}

// checkDeadline checks that a call without an answer ends when its context ends, with an unknown
// outcome.
func (s *suite) checkDeadline(t T) {
	before := s.proxies.sessions()
	conn := s.openConn(t, s.node)
	p := s.probes(conn)[0]
	s.warmUp(t, p, conn)
	defer s.proxies.letAnswersPass()
	for what, call := range map[string]func(context.Context) error{
		"write": func(ctx context.Context) error { return p.do(ctx, conn, s.newNumber()) },
		"read":  func(ctx context.Context) error { _, err := p.count(ctx, conn, 0); return err },
	} {
		s.proxies.loseAllAnswers(before)
		began := time.Now()
		err := call(Within(t, opLimit))
		if took := time.Since(began); took > opLimit+late {
			t.Errorf("a %s had %v for its answer, and ended only after %v", what, opLimit, took.Round(time.Millisecond))
		} else if err == nil {
			t.Errorf("the client reported that a %s succeeded, but no answer had come", what)
		}
	}
}

// testConnections checks that two processes do not use the same connection. If
// they do, a fault or an error of one process also hits the other one.
func (s *suite) testConnections(t T) bool {
	a, b := s.openConn(t, s.node), s.openConn(t, s.node)
	p := s.probes(a)[0]
	for range lateTries { // a driver may say something by itself, for example a heartbeat
		first, second := s.sessionsOfCall(t, a, p), s.sessionsOfCall(t, b, p)
		if len(first)+len(second) == 0 {
			t.Errorf("the client does not connect to the address that capstan gave it, so its connections cannot be tested")
			return false
		}
		for ses := range second {
			if !first[ses] {
				return true
			}
		}
	}
	t.Errorf("two clients send their requests over the same connection")
	return false
}

// sessionsOfCall makes a call and returns the connections on which clients sent
// something during the call.
func (s *suite) sessionsOfCall(t T, conn io.Closer, p probe) map[*session]bool {
	time.Sleep(settle / 5) // HTTP/2 confirms an answer later
	began := time.Now()
	s.firstCall(t, conn, p)
	return s.proxies.usedSince(began)
}

// testFresh checks that a further run on the same cluster finds no data of this
// run.
func (s *suite) testFresh(t T) {
	r, ok := s.System.(targets.Reusable)
	if !ok {
		t.Logf("each run needs its own cluster")
		return
	}
	old, known := s.openConn(t, s.node), map[string]int{}
	for _, p := range s.probes(old) {
		known[p.name] = s.firstCall(t, old, p)
	}
	began := time.Now()
	next := &suite{System: r.Fresh(), next: s.newNumber()}
	Ready(t, next, bootLimit)
	t.Logf("fresh after %.1f s", time.Since(began).Seconds())
	conn := next.openConn(t, s.node)
	for _, p := range next.probes(conn) {
		if p.prepare != nil { // the workload needs accounts, so the counts include their initial values
			continue
		}
		if n, err := p.count(Within(t, callLimit), conn, known[p.name]); n != 0 && err == nil {
			t.Errorf("the next run finds the %s of this one", p.name)
		}
		if n, err := p.count(Within(t, callLimit), conn, next.firstCall(t, conn, p)); n != 1 || err != nil { // a counter must not include the value from the earlier run
			t.Errorf("the next run finds its own %s %d times, %v", p.name, n, err)
		}
	}
}

// testCut checks that clients reach the nodes on both sides of a partition, and
// that the system is ready again after the heal.
func (s *suite) testCut(t T) {
	c := s.Cluster()
	if c.Net == nil || len(c.Nodes) < 2 {
		t.Logf("one node cannot be cut")
		return
	}
	Isolate(t, s, c.ServingNodes()[0], cluster.Drop)
	for _, n := range c.ServingNodes() {
		conn, err := s.Open(Within(t, callLimit), n, s.newNumber())
		if err != nil {
			// The node may refuse the call, but it must answer.
			var timeout interface{ Timeout() bool }
			if errors.As(err, &timeout) && timeout.Timeout() || errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("%s is not reachable during the cut: %v", n, err)
			}
			continue
		}
		conn.Close()
	}
	Heal(t, s)
	began := time.Now()
	Ready(t, s, bootLimit)
	t.Logf("ready %.1f s after the heal", time.Since(began).Seconds())
}

// testKill checks that acknowledged writes survive the crash of their node,
// that calls on the old connection fail, and that new connections are refused
// immediately.
func (s *suite) testKill(t T) {
	procs := s.Cluster().Procs
	if procs == nil {
		t.Logf("no process to kill: %s", s.Cluster().Why["Procs"])
		return
	}
	if !slices.Contains(s.faults, "kill") {
		t.Log("the topology is not to be killed")
		return
	}
	s.node = s.writableNode(t)
	conn := s.openConn(t, s.node)
	p := s.probes(conn)[0]
	x := s.newNumber()
	Must(t, p.do(Within(t, callLimit), conn, x))
	Must(t, procs.Kill(t.Context(), s.node))
	if err := p.do(Within(t, time.Second), conn, s.newNumber()); err == nil {
		t.Errorf("%s on a dead node succeeded", p.name)
	}
	if c, err := s.Open(Within(t, time.Second), s.node, s.newNumber()); err == nil {
		// Some clients do not connect before their first call.
		if err := p.do(Within(t, time.Second), c, s.newNumber()); err == nil {
			t.Error("a dead node takes calls")
		}
		c.Close()
	} else if !errors.Is(err, history.ErrNotApplied) {
		t.Errorf("open a dead node: %v, want a certain failure", err)
	}
	Must(t, procs.Start(t.Context(), s.node))
	began := time.Now()
	Ready(t, s, bootLimit)
	t.Logf("ready %.1f s after the restart", time.Since(began).Seconds())
	node := s.writableNode(t)
	n, err := p.count(Within(t, callLimit), s.openConn(t, node), x)
	if node != s.node {
		t.Logf("%s took over from %s; what was acknowledged before is there %d times, %v", node, s.node, n, err)
	} else if err != nil || n != 1 {
		t.Errorf("what was acknowledged before the kill is there %d times, %v", n, err)
	}
}
