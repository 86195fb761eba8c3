package agent

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capstan-dev/capstan/cluster"
)

// writeTimeout is the time limit for writing a request, in case the agent is
// stuck.
const writeTimeout = 5 * time.Second

// Input is the standard input of an agent.
type Input interface {
	io.WriteCloser
	SetWriteDeadline(time.Time) error
}

// ErrEnded means that a request got no answer, because the agent has ended.
var ErrEnded = errors.New("the agent has ended")

// Pipe is the connection to an agent in a container, over the agent's
// standard input and output. The methods of Pipe may be called from any
// goroutine.
type Pipe struct {
	name string // name of the node, or "host"
	in   Input
	log  *slog.Logger

	answers atomic.Int64

	mu      sync.Mutex
	next    int
	waiting map[int]chan Response
	lapsed  error         // set after the agent has healed the faults by itself
	gone    error         // why the agent has ended
	done    chan struct{} // closed when the agent has ended
}

// NewPipe connects to an agent. The function copyOutput copies the standard
// output and the standard error of the agent until they end.
func NewPipe(name string, in Input, copyOutput func(stdout, stderr io.Writer) error, log *slog.Logger) *Pipe {
	a := &Pipe{name: name, in: in, log: log, waiting: map[int]chan Response{}, done: make(chan struct{})}
	go a.readAnswers(copyOutput)
	return a
}

// Done returns a channel that is closed when the agent has ended.
func (a *Pipe) Done() <-chan struct{} { return a.done }

// Answers returns how many requests the agent has answered.
func (a *Pipe) Answers() int64 { return a.answers.Load() }

// Abandon closes the pipe, and ends all calls without waiting for the agent.
func (a *Pipe) Abandon(why error) {
	a.markGone(fmt.Errorf("%s: %w: %w", a.name, ErrEnded, why))
	a.Close()
}

// readAnswers passes each answer to the call that waits for it, until the
// stream ends.
func (a *Pipe) readAnswers(copyOutput func(stdout, stderr io.Writer) error) {
	out, w := io.Pipe()
	var last Tail
	go func() {
		w.CloseWithError(errors.Join(io.EOF, copyOutput(w, &last)))
	}()
	dec := json.NewDecoder(out)
	for {
		var r Response
		if err := dec.Decode(&r); err != nil {
			break
		}
		if r.Event != "" {
			a.log.Warn("agent healed by itself", "agent", a.name, "text", r.Event)
			a.NoteLapse(r.Event)
			continue
		}
		a.answers.Add(1)
		a.answer(r)
	}
	a.markGone(fmt.Errorf("%s: %w%s", a.name, ErrEnded, last.Quote()))
	// Discard further output. Otherwise, the goroutine that copies the output
	// would hang.
	_, _ = io.Copy(io.Discard, out)
}

func (a *Pipe) answer(r Response) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if ch := a.waiting[r.ID]; ch != nil {
		delete(a.waiting, r.ID)
		ch <- r
	}
}

// NoteLapse records that a fault ended before capstan healed it.
func (a *Pipe) NoteLapse(text string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.lapsed = fmt.Errorf("%s: %w: %s", a.name, cluster.ErrLapsed, text)
}

// Lapse returns the error that NoteLapse recorded.
func (a *Pipe) Lapse() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.lapsed
}

// TakeLapse returns the error that NoteLapse recorded, and deletes the record.
func (a *Pipe) TakeLapse() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	err := a.lapsed
	a.lapsed = nil
	return err
}

func (a *Pipe) markGone(err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.gone == nil {
		a.gone = err
		close(a.done)
	}
}

// Call sends a request, waits for the answer, and decodes the answer into
// `result`. If `result` is nil, the answer is not decoded.
func (a *Pipe) Call(ctx context.Context, verb string, args, result any) error {
	answer := make(chan Response, 1)
	id, err := a.sendRequest(answer, verb, args)
	if err != nil && !errors.Is(err, io.ErrClosedPipe) { // after the input, the output ends and tells why
		return err
	}
	select {
	case r := <-answer:
		return a.result(verb, r, result)
	case <-a.done:
		return a.gone
	case <-ctx.Done():
		a.mu.Lock()
		delete(a.waiting, id)
		a.mu.Unlock()
		return fmt.Errorf("%s: wait for the agent's %s: %w", a.name, verb, ctx.Err())
	}
}

func (a *Pipe) sendRequest(answer chan Response, verb string, args any) (int, error) {
	raw, err := json.Marshal(args)
	if err != nil {
		return 0, fmt.Errorf("%s: encode the request to %s: %w", a.name, verb, err)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.gone != nil {
		return 0, a.gone
	}
	a.next++
	line, err := json.Marshal(Request{ID: a.next, Verb: verb, Args: raw})
	if err != nil {
		return 0, fmt.Errorf("%s: encode the request to %s: %w", a.name, verb, err)
	}
	if err := a.in.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
		return 0, fmt.Errorf("%s: set the time limit for the request to the agent: %w", a.name, err)
	}
	if _, err := a.in.Write(append(line, '\n')); err != nil {
		return 0, fmt.Errorf("%s: ask the agent to %s: %w", a.name, verb, err)
	}
	a.waiting[a.next] = answer
	return a.next, nil
}

func (a *Pipe) result(verb string, r Response, result any) error {
	if r.Err != "" {
		return fmt.Errorf("%s: %s: %s", a.name, verb, r.Err)
	}
	if result == nil {
		return nil
	}
	if err := json.Unmarshal(r.OK, result); err != nil {
		return fmt.Errorf("%s: decode the answer to %s: %w", a.name, verb, err)
	}
	return nil
}

// IsGone returns true if the agent has ended.
func (a *Pipe) IsGone() bool { return a.GoneError() != nil }

// GoneError returns why the agent has ended, or nil while it runs.
func (a *Pipe) GoneError() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.gone
}

// Close closes the agent's stdin. The agent then heals all its faults and
// exits.
func (a *Pipe) Close() { a.in.Close() }

// Tail is a writer that keeps only the last part of its input.
type Tail struct {
	mu  sync.Mutex
	buf []byte
}

const tailKept = 4096

func (t *Tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.buf = append(t.buf, p...)
	if over := len(t.buf) - tailKept; over > 0 {
		t.buf = t.buf[over:]
	}
	return len(p), nil
}

// Quote returns the text for the end of an error message.
func (t *Tail) Quote() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.buf) == 0 {
		return ""
	}
	return ": " + strings.TrimSpace(string(t.buf))
}
