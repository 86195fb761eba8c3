package targettest

import (
	"context"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/targets"
)

// ExternalTest describes the test of a target's topology "external".
type ExternalTest struct {
	Target targets.Target
	// Topology is the topology that the test starts. The test then treats the
	// started system as a system that somebody else runs.
	Topology string
	// Endpoint returns the endpoint for an address that the system reports. If
	// Endpoint is nil, the address itself is used.
	Endpoint func(string) string
	// Prepare, if set, changes the system before it is used, e.g. adds a user.
	Prepare func(context.Context, targets.System) error
	// Everything returns the names of all data in the system, for
	// example its tables.
	Everything func(context.Context, targets.System) ([]string, error)
	// Wrong contains endpoints that do not work, each with a part of
	// the expected error. HOST stands for the address of a node that accepts
	// writes, and OTHER for the address of another node.
	Wrong map[string]string
}

// Run starts the system and adds data, as a user would. The tests of the client
// then use the endpoints of this system. In the end, the system must have the
// same data as before.
func (o ExternalTest) Run(t *testing.T, levels ...string) {
	theirs := &suite{proxies: newProxies(t)}
	theirs.System = Start(t, o.Target, Request(t, o.Target, o.Topology), bootLimit)
	if o.Prepare != nil {
		Must(t, o.Prepare(Within(t, callLimit), theirs.System))
	}
	node := theirs.writableNode(t)
	conn := theirs.openConn(t, node)
	p := theirs.probes(conn)[0]
	const mine = 1 // the first number, which the run below also uses
	Must(t, p.do(Within(t, callLimit), conn, mine))
	before, err := o.Everything(Within(t, callLimit), theirs.System)
	Must(t, err)

	var endpoints []string
	for _, n := range theirs.Cluster().ServingNodes() {
		e := theirs.System.(targets.Endpoints).Endpoints(n)[0]
		if o.Endpoint != nil {
			e = o.Endpoint(e)
		}
		endpoints = append(endpoints, e)
	}
	t.Run("client", func(t *testing.T) {
		s := &suite{proxies: newProxies(t)}
		spec := Request(t, o.Target, "external", levels...)
		spec.Nodes, spec.Endpoints, spec.Route = len(endpoints), endpoints, s.proxies.route
		s.System = Start(t, o.Target, spec, time.Minute)
		s.node = s.writableNode(t)
		s.testClient(t)
		if during, err := o.Everything(Within(t, callLimit), theirs.System); err != nil || slices.Equal(during, before) {
			t.Errorf("during the run there is %q, %v; want also the data of the run", during, err)
		}
	})
	after, err := o.Everything(Within(t, callLimit), theirs.System)
	if err != nil || !slices.Equal(before, after) {
		t.Errorf("after the run there is %q, %v; want %q", after, err, before)
	}
	if n, err := p.count(Within(t, callLimit), conn, mine); err != nil || n != 1 {
		t.Errorf("the user's %s is there %d times, %v", p.name, n, err)
	}
	t.Run("wrong", func(t *testing.T) { o.testWrong(t, theirs.System, node) })
}

// testWrong checks that wrong endpoints get a clear error long before a cluster
// would be ready.
func (o ExternalTest) testWrong(t *testing.T, theirs targets.System, node string) {
	hosts := map[bool]string{}
	for _, n := range theirs.Cluster().ServingNodes() {
		u, err := url.Parse(theirs.(targets.Endpoints).Endpoints(n)[0])
		Must(t, err)
		hosts[n == node] = u.Host
	}
	fill := strings.NewReplacer("HOST", hosts[true], "OTHER", hosts[false])
	for wrong, want := range o.Wrong {
		spec := Request(t, o.Target, "external")
		spec.Nodes, spec.Endpoints = 1, []string{fill.Replace(wrong)}
		s, err := o.Target.Start(t.Context(), spec)
		if err == nil {
			err = s.Ready(Within(t, 20*time.Second))
			Must(t, s.Close(t.Context()))
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v; want %s", wrong, err, want)
			continue
		}
		t.Logf("%s: %v", wrong, err)
	}
}
