package live

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/nemesis"
)

const (
	injectTimeout = time.Minute
	healTimeout   = time.Minute
	lookTimeout   = 5 * time.Second
)

// Server keeps a cluster. Set the fields of Server before you call Serve.
type Server struct {
	// Name is the name that commands use for the cluster. Target is the system
	// that runs on the cluster.
	Name, Target string
	Cluster      *cluster.Cluster
	// Parse parses the text of a fault. Parse also returns the time after which
	// the fault heals, or 0 if a command must heal it.
	Parse func(text string) (nemesis.Fault, time.Duration, error)
	// LeftOut says which containers cannot be nodes, and why.
	LeftOut []string
	// Endpoints returns the addresses at which clients reach a node.
	Endpoints func(node string) []string
	// Log is called with a message when a fault is injected or healed.
	Log func(format string, args ...any)
	// Healed, if set, is called with each fault when its heal has ended. Healed
	// is also called with each fault of the schedule that could not be added.
	Healed func(Fault)
	// Schedule, if there is one, has faults that the server adds at their
	// times. After the last fault, the server takes the cluster down.
	Schedule nemesis.Schedule
	// Renew, if set, updates Cluster and LeftOut after others have added or
	// removed nodes. Renew is called only while no fault is in force, because
	// the nodes of a fault must not change.
	Renew func(context.Context) error
	// Down takes the cluster down.
	Down func(context.Context) error

	nemesis *nemesis.Nemesis
	since   time.Time
	ctx     context.Context // ends when the server ends

	using  sync.RWMutex // locked for reading while Cluster is used, and for writing while it is replaced
	mu     sync.Mutex
	faults []*Fault
}

// Listen reserves the name for this process. Call Listen before you create the
// cluster.
func Listen(ctx context.Context, name string) (net.Listener, error) {
	if err := CheckName(name); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(socketDir(), 0o700); err != nil {
		return nil, fmt.Errorf("make the folder for sockets: %w", err)
	}
	up, err := All(ctx) // removes the sockets of dead processes
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(up, func(c *Client) bool { return c.Name == name }) {
		return nil, fmt.Errorf("cluster %s is up already; take it down with `capstan down %s`, or give another --name", name, name)
	}
	l, err := net.Listen("unix", socketPath(name))
	if err != nil {
		return nil, fmt.Errorf("listen for commands: %w", err)
	}
	return l, nil
}

// Serve answers commands until the context ends or a command takes the cluster
// down. Then Serve heals everything and calls Down. If Down fails, `capstan
// clean` can remove the rest.
func (s *Server) Serve(ctx context.Context, l net.Listener) error {
	s.since = time.Now()
	here := pingAnswer{Folder: folder()}
	s.nemesis = harness.NewNemesis(s.Cluster, uint64(s.since.UnixNano()))
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s.ctx = ctx
	var downErr error
	isDown := make(chan struct{})
	mux := http.NewServeMux()
	mux.HandleFunc("GET /ping", answerJSON(func(*http.Request) (any, error) { return here, nil }))
	mux.HandleFunc("GET /status", answerJSON(s.status))
	mux.HandleFunc("POST /faults", answerJSON(s.serveAdd))
	mux.HandleFunc("DELETE /faults/{id}", answerJSON(s.heal))
	mux.HandleFunc("DELETE /faults", answerJSON(s.healAll))
	mux.HandleFunc("POST /down", answerJSON(func(*http.Request) (any, error) {
		cancel()
		<-isDown
		return struct{}{}, downErr
	}))
	srv := &http.Server{Handler: mux}
	served := make(chan error, 1)
	go func() { served <- srv.Serve(l) }()
	played := make(chan struct{})
	go func() {
		defer close(played)
		if len(s.Schedule) > 0 {
			s.runSchedule(ctx)
			cancel()
		}
	}()
	var err error
	select {
	case <-ctx.Done():
	case err = <-served: // no more commands can arrive
		cancel()
	}
	<-played
	downErr = s.takeDown(ctx)
	close(isDown)
	last, done := context.WithTimeout(context.WithoutCancel(ctx), lookTimeout)
	defer done()
	return errors.Join(err, downErr, srv.Shutdown(last))
}

func (s *Server) takeDown(ctx context.Context) error {
	ctx = context.WithoutCancel(ctx)
	heal, cancel := context.WithTimeout(ctx, healTimeout)
	defer cancel()
	s.healFaults(heal)
	// If a heal fails, continue, because taking down the cluster also removes what was not healed.
	// If no fault is in force, reset nothing: servers that do not run were stopped by somebody
	// else.
	if s.count() > 0 {
		if err := s.resetCluster(heal); err != nil {
			s.Log("heal: %v", err)
		}
	}
	return s.Down(ctx)
}

// runSchedule adds the faults of the schedule at their times, and returns when all are healed or
// the context has ended.
func (s *Server) runSchedule(ctx context.Context) {
	rt := harness.RealTime()
	var faults sync.WaitGroup
	defer faults.Wait()
	for _, step := range s.Schedule {
		if rt.Sleep(ctx, step.At-rt.Now()) != nil {
			return
		}
		faults.Go(func() {
			err := s.refreshNodes()
			var f Fault
			if err == nil {
				f, err = s.injectFault(ctx, step.Fault, 0)
			}
			if err != nil {
				f.Fault, f.Err = step.Fault.Name(), err.Error()
				s.Log("add %s: %v", f.Fault, err)
				s.mu.Lock()
				defer s.mu.Unlock()
				s.reportHealed(f)
				return
			}
			// If the fault starts late, it still lasts for at least half of its
			// time, as in a run.
			_ = rt.Sleep(ctx, max(step.At+step.For-rt.Now(), step.For/2))
			if _, err := s.healOne(f.ID); err != nil {
				s.Log("heal fault %d: %v", f.ID, err) // for example, a command has healed the fault already
			}
		})
	}
}

// refreshNodes updates Cluster if others have added or removed nodes.
// refreshNodes continues if the client disconnects.
func (s *Server) refreshNodes() error {
	if s.Renew == nil || !s.using.TryLock() { // a fault is being injected or healed
		return nil
	}
	defer s.using.Unlock()
	if s.count() > 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(s.ctx, injectTimeout)
	defer cancel()
	return s.Renew(ctx)
}

// count returns how many faults are in force.
func (s *Server) count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.faults)
}

// answerJSON returns a handler that sends the result of f as JSON.
func answerJSON(f func(*http.Request) (any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		v, err := f(r)
		if err != nil {
			w.WriteHeader(http.StatusUnprocessableEntity)
			v = failure{err.Error()}
		}
		_ = json.NewEncoder(w).Encode(v) // an error means that the client is gone
	}
}

func (s *Server) status(r *http.Request) (any, error) {
	if err := s.refreshNodes(); err != nil {
		s.Log("look for new nodes: %v", err)
	}
	ctx, cancel := context.WithTimeout(r.Context(), lookTimeout)
	defer cancel()
	s.using.RLock()
	defer s.using.RUnlock()
	st := Status{Name: s.Name, Target: s.Target, LeftOut: s.LeftOut, PID: os.Getpid(), Since: s.since}
	var primaries []string
	if s.Cluster.Primaries != nil {
		primaries, _ = s.Cluster.Primaries(ctx) // if no node answers, no primary is shown
	}
	for _, n := range s.Cluster.Nodes {
		node := Node{Name: n, Role: s.Cluster.Roles[n], Primary: slices.Contains(primaries, n), Endpoints: s.Endpoints(n)}
		if s.Cluster.Procs != nil {
			state, err := s.Cluster.Procs.State(ctx, n)
			node.State = string(state)
			if err != nil {
				node.State = err.Error()
			}
		}
		st.Nodes = append(st.Nodes, node)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range s.faults {
		st.Faults = append(st.Faults, *f)
	}
	return st, nil
}

// serveAdd injects a fault. serveAdd continues if the client disconnects,
// because a half injected fault would be worse.
func (s *Server) serveAdd(r *http.Request) (any, error) {
	var req request
	if err := json.NewDecoder(r.Body).Decode(&req); err != nil {
		return nil, fmt.Errorf("decode request: %w", err)
	}
	if err := s.refreshNodes(); err != nil {
		return nil, err
	}
	s.using.RLock()
	f, length, err := s.Parse(req.Fault)
	s.using.RUnlock()
	if err != nil {
		return nil, err
	}
	return s.injectFault(s.ctx, f, length)
}

// injectFault injects a fault. If length is not 0, the fault heals after this
// time.
func (s *Server) injectFault(ctx context.Context, f nemesis.Fault, length time.Duration) (fault Fault, err error) {
	ctx, cancel := context.WithTimeout(ctx, injectTimeout)
	defer cancel()
	s.using.RLock()
	defer s.using.RUnlock()
	if err := f.Applicable(s.Cluster); err != nil {
		return fault, fmt.Errorf("fault %s is not applicable: %w", f.Name(), err)
	}
	fault.Began = time.Now()
	fault.FaultDetail, err = s.nemesis.Start(ctx, s.nemesis.Number(), f)
	fault.Since = time.Now()
	if err != nil {
		fault.Err = err.Error()
	}
	if length > 0 {
		fault.Until = fault.Since.Add(length)
		time.AfterFunc(length, func() {
			if _, err := s.healOne(fault.ID); err != nil {
				s.Log("heal fault %d: %v", fault.ID, err)
			}
		})
	}
	kept := fault
	s.mu.Lock()
	s.faults = append(s.faults, &kept)
	s.mu.Unlock()
	s.Log("fault %d %s: %s", fault.ID, fault.Fault, describeOutcome(fault, "in force"))
	return fault, nil
}

// describeOutcome describes the result of an injection or a heal.
func describeOutcome(f Fault, good string) string {
	switch {
	case f.Err != "":
		return "error: " + f.Err
	case f.Proven:
		return good + ": " + f.Proof
	}
	if f.State == history.Masked {
		return "masked by another fault: " + f.Proof
	}
	return "not proven: " + f.Proof
}

func (s *Server) heal(r *http.Request) (any, error) {
	id, err := strconv.Atoi(r.PathValue("id"))
	if err != nil {
		return nil, fmt.Errorf("fault %q: want a number as `capstan fault ls` shows it", r.PathValue("id"))
	}
	return s.healOne(id)
}

// healOne heals a fault. If the heal fails, the fault stays in the list.
func (s *Server) healOne(id int) (Fault, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(s.ctx), healTimeout)
	defer cancel()
	return s.healWithin(ctx, id)
}

func (s *Server) healWithin(ctx context.Context, id int) (Fault, error) {
	s.using.RLock()
	defer s.using.RUnlock()
	f, err := s.find(id)
	if err != nil {
		return Fault{}, err
	}
	s.mu.Lock()
	f.Ended = time.Now()
	s.mu.Unlock()
	detail, err := s.nemesis.Heal(ctx, id)
	healed := Fault{FaultDetail: detail, Since: f.Since, Until: time.Now()}
	if err != nil {
		healed.Err = err.Error()
	}
	s.Log("fault %d %s: %s", id, detail.Fault, describeOutcome(healed, "healed"))
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil || !detail.Proven {
		f.Err = "heal: " + describeOutcome(healed, "")
		return healed, nil
	}
	s.faults = slices.DeleteFunc(s.faults, func(g *Fault) bool { return g == f })
	f.Lapsed = detail.Lapsed
	s.reportHealed(*f)
	return healed, nil
}

func (s *Server) find(id int) (*Fault, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range s.faults {
		if f.ID == id {
			return f, nil
		}
	}
	return nil, fmt.Errorf("no fault %d is in force", id)
}

func (s *Server) healAll(*http.Request) (any, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(s.ctx), healTimeout)
	defer cancel()
	s.healFaults(ctx)
	if err := s.refreshNodes(); err != nil {
		return nil, err
	}
	if err := s.resetCluster(ctx); errors.Is(err, cluster.ErrLapsed) {
		s.Log("%v", err)
	} else if err != nil {
		return nil, err
	}
	return struct{}{}, nil
}

// healFaults heals one fault after the other. If a fault does not heal, it
// stays in the list.
func (s *Server) healFaults(ctx context.Context) {
	s.mu.Lock()
	all := slices.Clone(s.faults)
	s.mu.Unlock()
	for _, f := range all {
		if _, err := s.healWithin(ctx, f.ID); err != nil {
			s.Log("heal fault %d: %v", f.ID, err)
		}
	}
}

// resetCluster resets all nodes and links, even if no known fault has changed them.
func (s *Server) resetCluster(ctx context.Context) error {
	s.using.RLock()
	defer s.using.RUnlock()
	err := s.nemesis.HealAll(ctx)
	if err != nil && !errors.Is(err, cluster.ErrLapsed) {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range s.faults {
		s.reportHealed(*f)
	}
	s.faults = nil
	return err
}

// reportHealed records the end of a fault, and calls Healed. The caller holds
// s.mu.
func (s *Server) reportHealed(f Fault) {
	f.Until = time.Now()
	if s.Healed != nil {
		s.Healed(f)
	}
}
