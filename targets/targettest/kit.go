package targettest

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/cluster/docker"
	"github.com/capstan-dev/capstan/internal/testneeds"
	"github.com/capstan-dev/capstan/targets"
)

// Request returns a request for a topology with its default size and levels.
// The parameter `changes` contains texts of the form "name=value", where name
// is a level or the word version. The text "on=kubernetes" chooses the cluster and
// the namespace of kubectl.
func Request(t T, target targets.Target, topology string, changes ...string) targets.Spec {
	t.Helper()
	spec := targets.Spec{
		Topology: topology, Levels: map[string]string{}, Log: slog.New(slog.NewTextHandler(t.Output(), nil)),
		RunID: fmt.Sprintf("%s-%d", regexp.MustCompile(`[^a-z0-9]+`).ReplaceAllString(strings.ToLower(t.Name()), "-"), os.Getpid()),
	}
	top := findTopology(t, target, topology)
	spec.Nodes = top.Nodes
	for _, l := range top.Levels {
		spec.Levels[l.Name] = l.Default
		if len(l.Values) > 0 {
			spec.Levels[l.Name] = l.Values[0]
		}
	}
	for _, c := range changes {
		name, value, _ := strings.Cut(c, "=")
		if name == "version" {
			spec.Version = value
			continue
		}
		if c == "on=kubernetes" {
			spec.OnKubernetes = true
			continue
		}
		if _, ok := spec.Levels[name]; !ok {
			t.Fatalf("%s/%s has no level %s", target.Name(), topology, name)
		}
		spec.Levels[name] = value
	}
	return spec
}

// Claims returns the claims of a topology at its default levels. The parameter
// `changes` contains texts of the form "name=value", which replace these
// levels.
func Claims(t T, target targets.Target, topology string, changes ...string) targets.Claims {
	t.Helper()
	return findTopology(t, target, topology).ClaimsOf(Request(t, target, topology, changes...))
}

func findTopology(t T, target targets.Target, topology string) targets.Topology {
	t.Helper()
	all := target.Topologies()
	i := slices.IndexFunc(all, func(top targets.Topology) bool { return top.Name == topology })
	if i < 0 {
		t.Fatalf("%s has no topology %s", target.Name(), topology)
	}
	return all[i]
}

// Engine connects to the Docker engine until the test ends. If real clusters
// are not requested, Engine skips the test.
func Engine(t T) *docker.Engine {
	t.Helper()
	if test, ok := t.(*testing.T); ok {
		testneeds.Asked(test, testneeds.Docker)
	}
	e, err := docker.Connect(t.Context(), nil)
	Must(t, err)
	t.Cleanup(func() { e.Close() })
	return e
}

// Boot starts a system. At the end of the test, Boot removes the system. In
// `go test`, Boot then also checks that no containers are left.
func Boot(ctx context.Context, t T, target targets.Target, spec targets.Spec) targets.System {
	t.Helper()
	var e *docker.Engine
	if _, ok := t.(*testing.T); ok && !spec.OnKubernetes { // an examination may be of a system without containers
		e = Engine(t)
	}
	s, err := target.Start(ctx, spec)
	if s != nil {
		t.Cleanup(func() { takeDown(t, e, s, spec.RunID) })
	}
	Must(t, err)
	return s
}

func takeDown(t T, e *docker.Engine, s targets.System, id string) {
	ctx := context.Background()
	if t.Failed() {
		if err := s.Logs(ctx, t.ArtifactDir()); err != nil {
			t.Logf("logs: %v", err)
		}
	}
	if err := s.Close(ctx); err != nil {
		t.Errorf("close: %v", err)
	}
	if e == nil {
		return
	}
	left, err := e.Clean(ctx, id)
	if err != nil || !left.Empty() {
		t.Errorf("after close there was left: %v, %v", left, err)
	}
}

// Start starts a system and waits until it is ready. If the system is not ready
// within the time limit, the test fails.
func Start(t T, target targets.Target, spec targets.Spec, limit time.Duration) targets.System {
	t.Helper()
	began := time.Now()
	s := Boot(t.Context(), t, target, spec)
	started := time.Since(began)
	Ready(t, s, limit)
	t.Logf("%s/%s: started in %.1f s, ready after %.1f s; %v", target.Name(), spec.Topology,
		started.Seconds(), time.Since(began).Seconds(), s.Versions())
	return s
}

// Ready fails the test if the system is not ready within the limit.
func Ready(t T, s targets.System, limit time.Duration) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	Must(t, s.Ready(ctx))
}

// Open connects a process to a node until the test ends.
func Open[C io.Closer](t T, s targets.System, node string, limit time.Duration) C {
	t.Helper()
	c, err := s.Open(Within(t, limit), node, 0)
	Must(t, err)
	t.Cleanup(func() { c.Close() })
	return c.(C)
}

// Within returns a context with a time limit for one call.
func Within(t T, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

// Must ends the test if there is an error.
func Must(t T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Wait calls the function `cond` repeatedly until it returns nil, and returns
// how long that took.
func Wait(t T, limit time.Duration, cond func() error) time.Duration {
	t.Helper()
	began := time.Now()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for err := cond(); err != nil; err = cond() {
		if time.Since(began) > limit {
			t.Fatalf("not within %v: %v", limit, err)
		}
		<-tick.C
	}
	return time.Since(began)
}

// WantPrimaries checks which nodes believe that they are primary.
func WantPrimaries(t T, s targets.System, want ...string) {
	t.Helper()
	if got, err := s.Cluster().Primaries(t.Context()); err != nil || !slices.Equal(got, want) {
		t.Errorf("the primaries are %v, %v; want %v", got, err, want)
	}
}

// Isolate cuts the links between a node and all other nodes.
func Isolate(t T, s targets.System, node string, how cluster.Cut) {
	t.Helper()
	state := cluster.LinkState{Cut: map[cluster.Link]cluster.Cut{}}
	for _, l := range cluster.Links(s.Cluster().Nodes) {
		if l.From == node || l.To == node {
			state.Cut[l] = how
		}
	}
	Must(t, s.Cluster().Net.Apply(t.Context(), state))
}

// Heal removes all faults of the network.
func Heal(t T, s targets.System) {
	t.Helper()
	Must(t, s.Cluster().Net.Apply(t.Context(), cluster.LinkState{}))
}
