package agent

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"runtime/debug"
	"sync"
	"time"
)

// Verb serves one kind of request. The answer is encoded as JSON.
type Verb func(ctx context.Context, args json.RawMessage) (any, error)

// Handle turns a function with typed arguments into a Verb.
func Handle[A, R any](f func(context.Context, A) (R, error)) Verb {
	return func(ctx context.Context, raw json.RawMessage) (any, error) {
		var args A
		if len(raw) > 0 {
			if err := json.Unmarshal(raw, &args); err != nil {
				return nil, fmt.Errorf("decode arguments: %w", err)
			}
		}
		return f(ctx, args)
	}
}

// Part implements one area of faults, such as links. The methods of a Part may
// be called concurrently.
type Part interface {
	Verbs() map[string]Verb
	// Heal undoes all changes of this part. Heal may be called at any time and
	// more than once. The agent also calls Heal by itself when the harness is
	// dead.
	Heal() error
	// Close undoes the changes that must stay until the agent ends.
	io.Closer
}

// Config configures Serve.
type Config struct {
	Parts []Part
	// Linger is how long the agent continues to run after its input has ended
	// and everything is healed. When the holder's agent ends, the node loses
	// its network.
	Linger time.Duration
	// Stop is an optional context. When this context ends, the agent undoes its
	// faults and exits at once.
	Stop context.Context
	// Log gets errors that belong to no request.
	Log io.Writer
}

// maxLine is the maximum size of a request in bytes.
const maxLine = 64 << 20

type server struct {
	c     Config
	verbs map[string]Verb

	mu    sync.Mutex // guards the fields below, and the output
	out   *json.Encoder
	lease time.Duration
	timer *time.Timer // fires at the next step of the lease
	steps int         // how many steps of the lease have passed without a request
	kept  bool
}

// Serve answers requests until the input ends. The end of the input means that
// the harness is dead. Then Serve heals everything, waits for the time Linger,
// closes the parts and returns. If only the lease expires, because the harness
// hangs, Serve heals everything, reports an event, and continues.
func Serve(in io.Reader, out io.Writer, c Config) error {
	s := &server{c: c, verbs: map[string]Verb{}, out: json.NewEncoder(out)}
	s.verbs[VerbLease] = Handle(s.setLease)
	s.verbs[VerbRenew] = Handle(func(context.Context, None) (None, error) { return None{}, nil })
	s.verbs[VerbKeep] = Handle(s.healAndKeep)
	for _, p := range c.Parts {
		for name, v := range p.Verbs() {
			s.verbs[name] = v
		}
	}
	ctx, cancel := context.WithCancel(context.Background())
	if c.Stop == nil {
		c.Stop = context.Background()
	}
	lines := bufio.NewScanner(closeWith(c.Stop, in))
	lines.Buffer(nil, maxLine)
	var busy sync.WaitGroup
	for lines.Scan() {
		s.renew()
		var r Request
		if err := json.Unmarshal(lines.Bytes(), &r); err != nil {
			s.answer(Response{Event: "request is not understood: " + err.Error()})
			continue
		}
		busy.Go(func() { s.answer(s.serve(ctx, r)) })
	}
	stopped := c.Stop.Err() != nil
	cancel()
	busy.Wait()
	s.mu.Lock()
	kept := s.kept
	s.lease = 0
	if s.timer != nil {
		s.timer.Stop()
	}
	s.mu.Unlock()
	err := errors.Join(lines.Err(), s.heal())
	switch {
	case stopped:
	case kept:
		<-c.Stop.Done()
	default:
		select {
		case <-time.After(c.Linger):
		case <-c.Stop.Done():
		}
	}
	for _, p := range c.Parts {
		err = errors.Join(err, p.Close())
	}
	return err
}

// closeWith returns an input that also ends when ctx ends.
func closeWith(ctx context.Context, in io.Reader) io.Reader {
	r, w := io.Pipe()
	context.AfterFunc(ctx, func() { w.Close() })
	go func() {
		_, err := io.Copy(w, in)
		w.CloseWithError(err)
	}()
	return r
}

// serve runs one verb. serve turns a panic into an error, because the agent
// must survive to heal its faults.
func (s *server) serve(ctx context.Context, r Request) (resp Response) {
	resp.ID = r.ID
	defer func() {
		if p := recover(); p != nil {
			resp.Err = fmt.Sprintf("panic: %v", p)
			fmt.Fprintf(s.c.Log, "%v\n%s", p, debug.Stack())
		}
	}()
	v := s.verbs[r.Verb]
	if v == nil {
		resp.Err = "unknown request " + r.Verb
		return resp
	}
	result, err := v(ctx, r.Args)
	if err == nil {
		resp.OK, err = json.Marshal(result)
	}
	if err != nil {
		resp.Err = err.Error()
	}
	return resp
}

func (s *server) answer(r Response) {
	s.mu.Lock()
	defer s.mu.Unlock()
	// If this fails, the harness is gone, and the input ends as well.
	_ = s.out.Encode(r)
}

func (s *server) setLease(_ context.Context, l Lease) (None, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lease = time.Duration(l.Millis) * time.Millisecond
	if s.timer == nil {
		s.timer = time.AfterFunc(s.lease/leaseSteps, s.countDown)
	}
	s.restartLease()
	return None{}, nil
}

func (s *server) renew() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.lease > 0 {
		s.restartLease()
	}
}

// leaseSteps is the number of steps in which a lease expires. If the whole
// machine is suspended, e.g. a virtual machine that is saved or migrated, all
// of that time counts as one step, because the harness could not renew the
// lease either.
const leaseSteps = 8

// restartLease restarts the lease. The caller holds s.mu.
func (s *server) restartLease() {
	s.steps = 0
	s.timer.Reset(s.lease / leaseSteps)
}

func (s *server) countDown() {
	s.mu.Lock()
	s.steps++
	over := s.steps >= leaseSteps
	if s.lease > 0 && !over {
		s.timer.Reset(s.lease / leaseSteps)
	}
	over = over && s.lease > 0
	s.mu.Unlock()
	if over {
		s.expireLease()
	}
}

func (s *server) expireLease() {
	text := "lease expired, healed"
	if err := s.heal(); err != nil {
		text = "lease expired, heal failed: " + err.Error()
	}
	s.answer(Response{Event: text})
}

func (s *server) healAndKeep(context.Context, None) (None, error) {
	s.mu.Lock()
	s.lease, s.kept = 0, true
	s.mu.Unlock()
	return None{}, s.heal()
}

func (s *server) heal() error {
	var errs []error
	for _, p := range s.c.Parts {
		if err := p.Heal(); err != nil {
			errs = append(errs, err)
			fmt.Fprintf(s.c.Log, "heal: %v\n", err)
		}
	}
	return errors.Join(errs...)
}
