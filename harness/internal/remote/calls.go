package remote

import (
	"context"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/capstan-dev/capstan/harness/internal/load"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/agent"
	"github.com/capstan-dev/capstan/internal/task"
	"github.com/capstan-dev/capstan/workloads"
	"github.com/capstan-dev/capstan/workloads/gen"
)

// The first pod of the clients lets the other pods make calls. It reads its clock
// before it asks, and after the answer. The true times of a call are in between,
// whatever the other clocks show.

// These requests take a remoteCall, and are answered with a remoteAnswer.
const (
	verbOpen   = "calls.open"
	verbInvoke = "calls.invoke"
	verbClose  = "calls.close"
)

// podSilence is how long another pod may take to answer a trivial request.
const podSilence = 15 * time.Second

type remoteCall struct {
	Conn      int64
	Limit     time.Duration         `json:",omitempty"`
	Node      string                `json:",omitempty"`
	Process   int                   `json:",omitempty"`
	Addresses map[string]netip.Addr `json:",omitempty"`
	F         string                `json:",omitempty"`
	Value     []byte
}

type remoteAnswer struct {
	Conn   int64 `json:",omitempty"`
	Value  []byte
	Err    *remoteError `json:",omitempty"`
	SQL    string       `json:",omitempty"`
	Broken bool         `json:",omitempty"`
}

// remoteError keeps what an error proves.
type remoteError struct {
	Text   string
	Proves int // an index of proofs, or -1
}

func proofs() []error {
	return []error{history.ErrUnmet, history.ErrNotOffered, history.ErrNotConnected, history.ErrNotApplied}
}

func toRemote(err error) *remoteError {
	if err == nil {
		return nil
	}
	return &remoteError{err.Error(), slices.IndexFunc(proofs(), func(proof error) bool { return errors.Is(err, proof) })}
}

func (e *remoteError) Error() string { return e.Text }

func (e *remoteError) Unwrap() error {
	if e.Proves < 0 {
		return nil
	}
	return proofs()[e.Proves]
}

// otherPods are the connections from the first pod to the others.
type otherPods []*agent.Pipe

// dialOthers connects to the other pods, until ctx ends.
func dialOthers(ctx context.Context, addrs []netip.AddrPort, token string) (all otherPods, err error) {
	for _, addr := range addrs {
		conn, err := (&net.Dialer{Timeout: podSilence}).DialContext(ctx, "tcp", addr.String())
		if err != nil {
			return nil, fmt.Errorf("%w; a NetworkPolicy must allow this among the pods of the clients", err)
		}
		context.AfterFunc(ctx, func() { conn.Close() })
		if _, err := io.WriteString(conn, token); err != nil {
			return nil, err
		}
		pod := pipeOver(conn, "the pod at "+addr.Addr().String(), slog.New(slog.DiscardHandler))
		all = append(all, pod)
		go func() { // otherwise, a silent pod would look like a silent system
			for err := error(nil); err == nil; err = task.Sleep(ctx, time.Second) {
				limit, cancel := context.WithTimeout(ctx, podSilence)
				if err := pod.Call(limit, agent.VerbRenew, agent.None{}, nil); err != nil {
					pod.Abandon(err)
				}
				cancel()
			}
		}()
	}
	return all, nil
}

func (o otherPods) lost() error {
	for _, pod := range o {
		if err := pod.GoneError(); err != nil {
			return err
		}
	}
	return nil
}

// share spreads the workers of each node over this pod and the others.
func (o otherPods) share(s load.Setup, addresses func() map[string]netip.Addr) load.Setup {
	open, bind, workers, nodes := s.Open, s.Bind, s.Plan.Concurrency, len(s.Nodes)
	s.Open = func(ctx context.Context, node string, process int) (io.Closer, error) {
		worker := process % workers
		at := (worker/nodes + worker%nodes) % (1 + len(o))
		if workers < nodes*(1+len(o)) { // too few for that, but each pod must get one
			at = worker % (1 + len(o))
		}
		if at == 0 {
			return open(ctx, node, process)
		}
		c := &remoteConn{pod: o[at-1]}
		answer, err := c.ask(ctx, verbOpen, remoteCall{Node: node, Process: process, Addresses: addresses()})
		c.id = answer.Conn
		return c, err
	}
	s.Bind = func(conn io.Closer) (workloads.Client, error) {
		if c, ok := conn.(*remoteConn); ok {
			return c, nil
		}
		return bind(conn)
	}
	return s
}

// remoteConn is a connection and its client in another pod.
type remoteConn struct {
	pod    *agent.Pipe
	id     int64
	sent   string
	broken bool
}

// ask leaves the time limit of ctx to the other pod, so that the driver can explain a timeout.
func (c *remoteConn) ask(ctx context.Context, verb string, call remoteCall) (answer remoteAnswer, err error) {
	if end, limited := ctx.Deadline(); limited {
		call.Limit = time.Until(end)
	}
	waiting, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() {
		if errors.Is(ctx.Err(), context.Canceled) {
			cancel()
		}
	})()
	call.Conn = c.id
	if err := c.pod.Call(waiting, verb, call, &answer); err != nil || answer.Err == nil {
		return answer, err
	}
	return answer, answer.Err
}

// Invoke implements workloads.Client.
func (c *remoteConn) Invoke(ctx context.Context, op gen.Op) (json.RawMessage, error) {
	answer, err := c.ask(ctx, verbInvoke, remoteCall{F: op.F, Value: op.Value})
	c.broken, c.sent = answer.Broken, answer.SQL
	return answer.Value, err
}

func (c *remoteConn) Sent() string { return c.sent }

func (c *remoteConn) Closed() bool { return c.broken }

func (c *remoteConn) Close() error {
	_, err := c.ask(context.Background(), verbClose, remoteCall{})
	return err
}

// listen makes calls for whoever sends the token, until ctx ends.
func (a *podAgent) listen(ctx context.Context, at netip.AddrPort, token string) (netip.AddrPort, error) {
	l, err := net.ListenTCP("tcp", net.TCPAddrFromAddrPort(at))
	if err != nil {
		return at, err
	}
	context.AfterFunc(ctx, func() { l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go func() {
				defer conn.Close()
				defer context.AfterFunc(ctx, func() { conn.Close() })()
				got := make([]byte, len(token))
				if _, err := io.ReadFull(conn, got); err == nil && subtle.ConstantTimeCompare(got, []byte(token)) == 1 {
					l.Close()
					// The first pod notices the end, and reports it.
					_ = agent.Serve(conn, conn, agent.Config{Parts: []agent.Part{&callServer{a: a, clients: map[int64]*load.Conn{}}}, Log: io.Discard})
				}
			}()
		}
	}()
	return netip.AddrPortFrom(at.Addr(), uint16(l.Addr().(*net.TCPAddr).Port)), nil
}

// callServer makes calls for the first pod.
type callServer struct {
	a *podAgent

	mu      sync.Mutex
	opened  int64
	clients map[int64]*load.Conn
}

// Verbs implements agent.Part.
func (s *callServer) Verbs() map[string]agent.Verb {
	return map[string]agent.Verb{verbOpen: agent.Handle(s.open), verbInvoke: agent.Handle(s.invoke), verbClose: agent.Handle(s.close)}
}

// Heal implements agent.Part.
func (*callServer) Heal() error { return nil }

// Close implements agent.Part. The connections end with the process.
func (*callServer) Close() error { return nil }

func (s *callServer) open(ctx context.Context, c remoteCall) (remoteAnswer, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Limit)
	defer cancel()
	s.a.setAddresses(c.Addresses)
	conn, err := s.a.setup.Open(ctx, c.Node, c.Process)
	if err != nil {
		return remoteAnswer{Err: toRemote(err)}, nil
	}
	bound, err := load.Bind(conn, s.a.setup.Bind)
	if err != nil {
		return remoteAnswer{}, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.opened++
	s.clients[s.opened] = bound
	return remoteAnswer{Conn: s.opened}, nil
}

func (s *callServer) invoke(ctx context.Context, c remoteCall) (remoteAnswer, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Limit)
	defer cancel()
	s.mu.Lock()
	cl := s.clients[c.Conn]
	s.mu.Unlock()
	value, err := cl.Invoke(ctx, gen.Op{F: c.F, Value: c.Value})
	return remoteAnswer{Value: value, Err: toRemote(err), SQL: cl.Sent(), Broken: cl.IsBroken()}, nil
}

func (s *callServer) close(_ context.Context, c remoteCall) (remoteAnswer, error) {
	s.mu.Lock()
	cl := s.clients[c.Conn]
	delete(s.clients, c.Conn)
	s.mu.Unlock()
	return remoteAnswer{}, cl.Close()
}
