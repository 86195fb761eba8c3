// Package capstan tests a distributed system from `go test`. The package runs
// clients against the system, breaks the network between its nodes, and checks
// whether the answers fit the consistency model that the system promises.
//
//	func TestKV(t *testing.T) {
//		capstan.Test(t, capstan.Compose("compose.yaml"),
//			func(node string) register.Store { return &client{node} },
//			capstan.Claim("linearizable"), capstan.Fault("partition 4s every 8s"))
//	}
//
// The type of the client determines the workload. This type is a
// register.Store, a set.Store, a counter.Store, a lock.Store, a bank.Store, an
// ids.Store, or a type for transactions (see package workloads/txn). An error
// of the client may wrap history.ErrNotApplied only if the error proves that
// the call had no effect.
package capstan

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/harness/catalog/parts"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/reports"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/own"
)

// System is the system under test. Compose and Nodes return a System.
type System struct{ config own.Config }

// Compose returns a system that Docker Compose runs. The nodes of the system
// are the given services. If no services are given, all services of the file
// are nodes. If the project is already running, the test uses its containers
// and leaves them as they were. If the project is not running, Compose starts
// it for the test. Clients get the address of a node as HOST:PORT.
func Compose(file string, services ...string) System {
	return System{own.Config{Compose: file, Services: services}}
}

// Nodes returns a system that runs in the process of the test, in real time. Clients get the name
// of a node. capstan cannot inject faults into such a system.
func Nodes(names ...string) System { return System{own.Config{Nodes: names}} }

// Option changes one setting of a test, for example Port.
type Option func(*test)

type test struct {
	plan   plan.Plan
	config own.Config
	errs   []error
}

// Claim sets the consistency model that the system promises, for example "linearizable" or
// "serializable".
func Claim(model string) Option { return func(t *test) { t.config.Claim = model } }

// Port sets the port at which the clients reach the containers. The default is
// the port that most services of the Compose file publish or expose.
func Port(port int) Option { return func(t *test) { t.config.Port = port } }

// The option For sets how long the clients send operations. The default is 20 s.
func For(d time.Duration) Option { return func(t *test) { t.plan.TimeLimit = d } }

// Fault adds a fault in the syntax of `capstan run --fault`, for example "partition 4s every 8s".
// By default, there is a partition from time to time.
func Fault(text string) Option {
	return func(t *test) {
		f, err := plan.ParseFault(text)
		t.errs = append(t.errs, err)
		t.plan.Faults = append(t.plan.Faults, f)
	}
}

// Plan changes any other setting of the run.
func Plan(change func(*plan.Plan)) Option { return func(t *test) { change(&t.plan) } }

// Test runs clients on the system. The test fails if the answers contradict
// each other, or if the run has no verdict. connect returns a client for one
// connection to a node. If the client has a method Close, Test calls it at the
// end. If the test fails, the message names the folder with the report.
func Test[Store any](t *testing.T, s System, connect func(node string) Store, options ...Option) {
	t.Helper()
	c := test{plan: plan.Default(), config: s.config}
	c.plan.Faults, c.plan.TimeLimit, c.plan.Target = nil, 20*time.Second, "test"
	for _, change := range options {
		change(&c)
	}
	var err error
	c.config.Name = "test"
	c.config.Connect = func(node string) any { return connect(node) }
	c.config.Workload, err = own.WorkloadOf(reflect.TypeFor[Store]())
	c.plan.Workload = c.config.Workload
	if err := errors.Join(append(c.errs, err)...); err != nil {
		t.Fatal(err)
	}
	run, dir, err := c.run(t)
	if run.History != nil {
		report(t, run, dir, err)
	}
	if err != nil && dir != "" { // the verdict counts even if something else failed
		err = fmt.Errorf("%w\nThe folder of the run is %s", err, dir)
	}
	if err != nil {
		t.Fatal(err)
	}
}

var oddInNames = regexp.MustCompile(`[^A-Za-z0-9]+`)

func (c *test) run(t *testing.T) (reports.Run, string, error) {
	target, err := own.New(c.config)
	if err != nil {
		return reports.Run{}, "", err
	}
	all := harness.Catalog{Targets: []targets.Target{target}, Workloads: parts.Workloads, Faults: parts.Faults()}
	e, err := all.Resolve(c.plan)
	if err != nil {
		return reports.Run{}, "", err
	}
	name := strings.Trim(oddInNames.ReplaceAllString(t.Name(), "-"), "-")
	dir, err := os.MkdirTemp("", "capstan-"+name+"-")
	if err != nil {
		return reports.Run{}, "", fmt.Errorf("make a folder for the run: %w", err)
	}
	stop, release := endEarly(t)
	defer release()
	run, err := e.Run(t.Context(), harness.Options{Dir: filepath.Join(dir, "run"), Stop: stop, Command: "go test -run '^" + t.Name() + "$'"})
	return run, dir, err
}

// endEarly returns a context that ends when the user interrupts the test, or shortly
// before the time limit of `go test`. The run then still has time to remove its
// containers. After an interrupt, release ends the process, as usual.
func endEarly(t *testing.T) (stop context.Context, release func()) {
	interrupted, ignore := signal.NotifyContext(t.Context(), os.Interrupt, syscall.SIGTERM)
	silence := context.AfterFunc(interrupted, func() { fmt.Fprintln(os.Stderr, "interrupted; ending the run and removing its containers") })
	stop, cancel := context.WithCancel(interrupted)
	if limit, ok := t.Deadline(); ok {
		cancel()
		stop, cancel = context.WithDeadline(interrupted, limit.Add(-min(30*time.Second, time.Until(limit)/4)))
	}
	return stop, func() {
		if errors.Is(stop.Err(), context.DeadlineExceeded) {
			t.Log("the time limit of `go test` was near, so the run ended early; the flag -timeout sets the limit")
		}
		ended := !silence()
		cancel()
		ignore()
		if self, err := os.FindProcess(os.Getpid()); ended && err == nil {
			_ = self.Signal(os.Interrupt) // if this fails, the next test begins
			time.Sleep(time.Second)       // another test that runs at the same time may still need the process
		}
	}
}

// report makes the test fail unless the verdict is valid and all requirements are
// met. After a failure, it keeps the run directory.
func report(t *testing.T, run reports.Run, dir string, trouble error) {
	t.Helper()
	var text strings.Builder
	if err := reports.Summary(&text, run); err != nil {
		t.Error(err)
	}
	if run.Results.Verdict != checker.Valid || len(run.Results.Required) > 0 && checker.Worst(run.Results.Required) != checker.Valid {
		t.Error(text.String())
		return
	}
	result, _, _ := strings.Cut(text.String(), "\nReport ") // this part names files that are about to be removed
	t.Log(result)
	if trouble != nil {
		return
	}
	if err := os.RemoveAll(dir); err != nil {
		t.Log(err)
	}
}
