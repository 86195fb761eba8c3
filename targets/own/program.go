package own

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/capstan-dev/capstan/internal/startwatch"
	"github.com/capstan-dev/capstan/targets"
)

// programProtocol is the version of the messages between capstan and a client program.
const programProtocol = "1"

// program is a running client program, for one connection. The program prints
// "ready", and then one line with its answer for each line that it reads. When
// its input ends, the program ends.
type program struct {
	cmd    *exec.Cmd
	in     io.WriteCloser
	out    *bufio.Reader
	errs   tailBuffer
	ready  chan struct{} // closed once the program is ready, or has failed
	failed error         // why the program failed before it was ready
	closed atomic.Bool
}

// startProgram starts the client program for a node.
func (c *clients) startProgram(node string) (*program, error) {
	addr, err := c.address(node)
	if err != nil {
		return nil, err
	}
	v := variables{"name": node, "address": addr}
	env := append(os.Environ(), "CAPSTAN_PROTOCOL="+programProtocol, "CAPSTAN_NAME="+node, "CAPSTAN_ADDRESS="+addr, fmt.Sprintf("CAPSTAN_RUN=%d", c.base))
	var all []string
	for _, n := range c.nodes {
		if addr, err := c.address(n); err == nil {
			all = append(all, addr)
		}
	}
	env = append(env, "CAPSTAN_NODES="+strings.Join(all, ","))
	for name, value := range c.spec.Levels {
		v[name] = value
		env = append(env, "CAPSTAN_LEVEL_"+strings.ToUpper(strings.ReplaceAll(name, "-", "_"))+"="+value)
	}
	var words []string
	for _, w := range c.s.client {
		words = append(words, v.replace(w))
	}
	p := &program{cmd: exec.Command(words[0], words[1:]...), ready: make(chan struct{})}
	p.cmd.Env, p.cmd.Dir, p.cmd.Stderr = env, c.s.folder(), &p.errs
	ownGroup(p.cmd)
	out, err := p.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	p.in, err = p.cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	if err := p.cmd.Start(); err != nil {
		return nil, startwatch.Failure{Err: fmt.Errorf("start the client program: %w", err)}
	}
	p.out = bufio.NewReader(out)
	go p.awaitReady()
	return p, nil
}

func (p *program) awaitReady() {
	defer close(p.ready)
	line, err := p.out.ReadString('\n')
	switch {
	case err != nil:
		p.failed = fmt.Errorf("the client program ended before it printed \"ready\"%s", p.errs.text())
	case strings.TrimSpace(line) != "ready":
		p.failed = fmt.Errorf("the client program printed %.100q, want \"ready\"", strings.TrimSpace(line))
	}
	if p.failed != nil {
		p.failed = startwatch.Failure{Err: p.failed}
		_ = p.Close()
	}
}

func (p *program) notReady(cause error) error {
	return fmt.Errorf("the client program has not printed \"ready\" yet, or not flushed it%s: %w", p.errs.text(), cause)
}

// call implements caller.
func (p *program) call(ctx context.Context, workload, verb string, args arguments) (reply, error) {
	if p.closed.Load() {
		return reply{}, targets.ErrClosed
	}
	request := map[string]any{"f": verb}
	if workload != "" {
		request["workload"] = workload
	}
	for k, v := range args {
		request[k] = v
	}
	line, err := json.Marshal(request)
	if err != nil {
		return reply{}, targets.NotApplied(err)
	}
	// When a program ends, its connection closes without a message to the server.
	stop := context.AfterFunc(ctx, func() { _ = p.Close() })
	defer stop()
	if _, err := p.in.Write(append(line, '\n')); err != nil {
		return reply{}, errors.Join(fmt.Errorf("write to the client program: %w%s", err, p.errs.text()), p.Close())
	}
	text, err := p.out.ReadBytes('\n')
	if ctx.Err() != nil {
		return reply{}, errors.Join(ctx.Err(), p.Close())
	}
	if err != nil {
		return reply{}, errors.Join(fmt.Errorf("the client program ended%s", p.errs.text()), p.Close())
	}
	return readReply(text)
}

// askProgram lets a client program do the work of the field ready, setup, leader or cleanup.
// The program then ends, so that no process of the run inherits its state.
func (c *clients) askProgram(ctx context.Context, node, field string) ([]byte, error) {
	p, err := c.programs.takeProgram(ctx, node)
	if err != nil {
		return nil, err
	}
	defer p.Close()
	got, err := p.call(ctx, "", field, nil)
	if errors.Is(err, errNotOffered) {
		return nil, fmt.Errorf("the client program does not know {\"f\": %q}, but the field %[1]s says so", field)
	} else if err == nil && got.unmet {
		return nil, notYet{errors.New("the client program answers false")}
	}
	return got.value, err
}

// readReply reads {"ok": VALUE}, {"fail": "why"} or {"unknown": "why"}. {"ok": false}
// means that the condition of the operation did not hold, and {"unsupported": true} that
// the system has no such operation.
func readReply(line []byte) (reply, error) {
	var answer struct {
		OK            json.RawMessage
		Fail, Unknown *string
		Unsupported   bool
	}
	// A json.RawMessage keeps the value null, which is a valid answer.
	if err := json.Unmarshal(line, &answer); err != nil {
		return reply{}, fmt.Errorf("the client program answered %.200q: %w", bytes.TrimSpace(line), err)
	}
	switch {
	case answer.Unsupported:
		return reply{}, errNotOffered
	case answer.Fail != nil:
		return reply{}, targets.NotApplied(errors.New(*answer.Fail))
	case answer.Unknown != nil:
		return reply{}, errors.New(*answer.Unknown)
	case answer.OK == nil:
		return reply{}, fmt.Errorf(`the client program answered %.200q, want {"ok": ...}, {"fail": "why"} or {"unknown": "why"}`, bytes.TrimSpace(line))
	case string(answer.OK) == "null":
		return reply{}, nil
	case string(answer.OK) == "false":
		return reply{unmet: true}, nil
	}
	return reply{value: answer.OK}, nil
}

// Closed returns true if the program can no longer be used.
func (p *program) Closed() bool { return p.closed.Load() }

// Close ends the program.
func (p *program) Close() error {
	if p.closed.Swap(true) {
		return nil
	}
	_ = p.in.Close()
	killGroup(p.cmd)
	go func() { _ = p.cmd.Wait() }()
	return nil
}

// programPool starts client programs for each node in advance, because the start of an interpreter
// may take longer than the time limit of an operation.
type programPool struct {
	start func(node string) (*program, error)
	// ahead is the number of unused programs that a node has at least when a
	// connection takes one.
	ahead  int
	mu     sync.Mutex
	spares map[string][]*program // by node, the oldest first
	all    []*program
}

// takeProgram returns a program that is ready. If the context ends before the
// program is ready, the next call can use this program.
func (s *programPool) takeProgram(ctx context.Context, node string) (*program, error) {
	p, err := s.next(node)
	if err != nil {
		return nil, err
	}
	select {
	case <-p.ready:
		return p, p.failed
	case <-ctx.Done():
		s.giveBack(node, p)
		return nil, p.notReady(ctx.Err())
	}
}

func (s *programPool) next(node string) (*program, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.startPrograms(node, s.ahead); err != nil {
		return nil, err
	}
	p := s.spares[node][0]
	s.spares[node] = s.spares[node][1:]
	return p, nil
}

// startPrograms starts programs until n unused programs exist for a node.
func (s *programPool) startPrograms(node string, n int) error {
	for len(s.spares[node]) < n {
		p, err := s.start(node)
		if err != nil {
			return err
		}
		s.spares[node], s.all = append(s.spares[node], p), append(s.all, p)
	}
	return nil
}

// prepare starts n programs for a node and waits until they are
// ready.
func (s *programPool) prepare(ctx context.Context, node string, n int) error {
	ctx, cancel := startwatch.Limit(ctx)
	defer cancel()
	s.mu.Lock()
	err := s.startPrograms(node, n)
	spares := slices.Clone(s.spares[node])
	s.mu.Unlock()
	for _, p := range spares {
		select {
		case <-p.ready:
			err = cmp.Or(err, p.failed)
		case <-ctx.Done():
			return errors.Join(err, p.notReady(context.Cause(ctx)))
		}
	}
	return err
}

func (s *programPool) giveBack(node string, p *program) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.spares[node] = append([]*program{p}, s.spares[node]...)
}

func (s *programPool) stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.all {
		_ = p.Close()
	}
}

// tailBuffer keeps the end of the text that a program prints on its standard error.
type tailBuffer struct {
	mu sync.Mutex
	b  []byte
}

const tailBytes = 500

func (t *tailBuffer) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.b = append(t.b, b...)
	t.b = t.b[max(0, len(t.b)-tailBytes):]
	return len(b), nil
}

// text returns a colon and the end of the output, or an empty text
// if there was no output.
func (t *tailBuffer) text() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.b) == 0 {
		return ""
	}
	return ": " + strings.TrimSpace(string(t.b))
}
