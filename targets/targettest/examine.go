package targettest

import (
	"context"
	"fmt"
	"io"
	"os"
	"runtime"
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/targets"
)

// T has the methods of *testing.T that the tests need. Examine uses another
// implementation of T.
type T interface {
	Name() string
	Helper()
	Context() context.Context
	Cleanup(func())
	Log(...any)
	Logf(string, ...any)
	Error(...any)
	Errorf(string, ...any)
	Fatal(...any)
	Fatalf(string, ...any)
	Failed() bool
	Output() io.Writer
	ArtifactDir() string
}

// runPart runs a part of a test, and waits for it.
func runPart(t T, name string, f func(T)) {
	switch t := t.(type) {
	case *testing.T:
		t.Run(name, func(t *testing.T) { f(t) })
	case *examination:
		t.part(name, f)
	}
}

// Finding describes one mistake in a target or in its client.
type Finding struct {
	// Part is the part of the suite, e.g. "lost answers/register write".
	Part, Text string
}

// Examine runs the same tests of the client as Run, without `go test`. Examine
// passes the name of each part to the function `say`, and notes about the
// system, which begin with "note: ".
func Examine(ctx context.Context, target targets.Target, topology string, say func(string), levels ...string) []Finding {
	var found []Finding
	e := &examination{ctx: ctx, say: say, found: &found}
	say("whether the system starts")
	e.part("", func(t T) { startSuite(t, target, topology, levels).testClient(t) })
	return found
}

// examination implements T.
type examination struct {
	ctx      context.Context
	name     string
	say      func(string)
	found    *[]Finding
	failed   bool
	cleanups []func()
}

func (e *examination) part(name string, f func(T)) {
	p := &examination{ctx: e.ctx, name: strings.TrimPrefix(e.name+"/"+name, "/"), say: e.say, found: e.found}
	if p.name != "" {
		e.say(p.name)
	}
	done := make(chan bool)
	go func() { // f has its own goroutine, because Fatal ends the goroutine
		defer close(done)
		defer p.cleanUp()
		f(p)
	}()
	<-done
	e.failed = e.failed || p.failed
}

func (e *examination) cleanUp() {
	for len(e.cleanups) > 0 {
		last := e.cleanups[len(e.cleanups)-1]
		e.cleanups = e.cleanups[:len(e.cleanups)-1]
		last()
	}
}

func (e *examination) Name() string             { return "examine/" + e.name }
func (*examination) Helper()                    {}
func (e *examination) Context() context.Context { return e.ctx }
func (e *examination) Cleanup(f func())         { e.cleanups = append(e.cleanups, f) }
func (e *examination) Log(args ...any)          { e.say("note: " + strings.TrimSpace(fmt.Sprintln(args...))) }
func (*examination) Logf(string, ...any)        {}
func (e *examination) Failed() bool             { return e.failed }
func (*examination) Output() io.Writer          { return io.Discard }
func (*examination) ArtifactDir() string        { return os.TempDir() }

func (e *examination) Error(args ...any) {
	e.failed = true
	*e.found = append(*e.found, Finding{e.name, strings.TrimSpace(fmt.Sprintln(args...))})
}

func (e *examination) Errorf(format string, args ...any) { e.Error(fmt.Sprintf(format, args...)) }

func (e *examination) Fatal(args ...any) {
	e.Error(args...)
	runtime.Goexit()
}

func (e *examination) Fatalf(format string, args ...any) { e.Fatal(fmt.Sprintf(format, args...)) }
