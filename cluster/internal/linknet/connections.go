package linknet

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/cluster/internal/agent/links"
	"github.com/capstan-dev/capstan/internal/agent"
	"github.com/capstan-dev/capstan/internal/task"
)

func (m *Member) connections(ctx context.Context) (all []links.Connection, err error) {
	if m.facts.NoConnections == "" {
		err = m.Agent.Call(ctx, links.VerbConnections, agent.None{}, &all)
	}
	return all, err
}

// Answers returns how many bytes a node has written to each client that is connected to its port.
func (w *Network) Answers(ctx context.Context, node string) (map[netip.AddrPort]uint64, error) {
	written := map[netip.AddrPort]uint64{}
	for _, m := range w.members() {
		if m.Name != node || m.Port == 0 || m.Agent.IsGone() {
			continue
		}
		all, err := m.connections(ctx)
		if err != nil {
			return nil, err
		}
		for _, c := range all {
			if int(c.Port) == m.Port {
				written[c.Remote] = c.Written
			}
		}
	}
	return written, nil
}

// A node may call a peer at an address that is translated on the way, like that of a Service of Kubernetes.
// Rules and canaries know only the peer's own addresses. To learn where such an address leads, the caller connects to
// it with an unusual segment size, which no translation changes. Then all nodes look for a connection with that size.
const (
	maxTraced = 16 // addresses for each node
	firstMark = 600
	markStep  = 32 // the options of TCP take a few bytes of a segment
	dialTime  = 300 * time.Millisecond
)

// route is a way from one node to another through a translated address.
type route struct {
	cluster.Link
	through netip.AddrPort
	// source is the caller's address as the callee sees it.
	source netip.Addr
}

// Bypasses returns the disturbed links whose traffic can avoid the rules, each with the address that lets it.
func (w *Network) Bypasses(ctx context.Context) (map[cluster.Link]netip.AddrPort, error) {
	if !w.Foreign { // capstan has told the servers their peers' own addresses
		return nil, nil
	}
	found := map[cluster.Link]netip.AddrPort{}
	err := w.measureWithAgents(ctx, func() error {
		w.mu.Lock()
		want := w.want
		rules, err := w.nodeRules(want)
		w.mu.Unlock()
		if err != nil {
			return err
		}
		routes, err := w.traceRoutes(ctx, want)
		for _, r := range routes {
			missed := linksWith(r.From, rules[r.From], r.To)
			if !slices.Contains(w.addresses(r.From), r.source) {
				missed = append(missed, linksWith(r.To, rules[r.To], r.From)...)
			}
			for _, l := range missed {
				found[l] = r.through
			}
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("trace translated addresses: %w", err)
	}
	return found, nil
}

// linksWith returns the links to and from peer for which node has a rule.
func linksWith(node string, r links.Rules, peer string) (all []cluster.Link) {
	isPeer := func(r links.Rule) bool { return r.Peer == peer }
	if slices.ContainsFunc(r.In, isPeer) {
		all = append(all, cluster.Link{From: peer, To: node})
	}
	if slices.ContainsFunc(r.Out, isPeer) {
		all = append(all, cluster.Link{From: node, To: peer})
	}
	return all
}

// traceRoutes returns the routes that are open now. The callers take turns, because they use the same marks.
func (w *Network) traceRoutes(ctx context.Context, want cluster.LinkState) (routes []route, err error) {
	var delay time.Duration
	for _, s := range want.Shape {
		delay = max(delay, maxDelay(s))
	}
	before, err := w.allConnections(ctx)
	if err != nil {
		return nil, err
	}
	for _, m := range w.members() {
		var dials []links.Dial
		for i, to := range w.calledStrangers(before[m.Name]) {
			d := links.Dial{To: to, SegmentSize: firstMark + i*markStep, Within: dialTime + 2*delay}
			dials = append(dials, slices.Repeat([]links.Dial{d}, min(3*len(before), 16))...) // each connection may get another node
		}
		if len(dials) == 0 {
			continue
		}
		var connected []bool
		if err := m.Agent.Call(ctx, links.VerbDial, dials, &connected); err != nil {
			return nil, err
		}
		if err := task.Sleep(ctx, delay); err != nil { // the end of the handshake is on its way
			return nil, err
		}
		after, err := w.allConnections(ctx)
		if err != nil {
			return nil, err
		}
		for i, d := range dials {
			if connected[i] {
				found := findMarked(m.Name, d, before, after)
				routes = append(routes, found...)
				if len(want.Shape) == 0 { // otherwise the end of the handshake may have been lost
					w.leadsToNodes.LoadOrStore(d.To, len(found) > 0)
				}
			}
		}
		before = after
	}
	return routes, nil
}

func (w *Network) allConnections(ctx context.Context) (map[string][]links.Connection, error) {
	var mu sync.Mutex
	all := map[string][]links.Connection{}
	return all, w.forEachMember(func(m *Member) error {
		its, err := m.connections(ctx)
		mu.Lock()
		defer mu.Unlock()
		all[m.Name] = its
		return err
	})
}

// calledStrangers returns the addresses that a node has called and that may be an alias of another node.
func (w *Network) calledStrangers(all []links.Connection) (called []netip.AddrPort) {
	nodes := w.otherAddresses("")
	for _, c := range all {
		leads, isKnown := w.leadsToNodes.Load(c.Remote)
		isStranger := c.Remote.Addr().IsGlobalUnicast() && !slices.Contains(nodes, c.Remote.Addr())
		if !c.Accepted && isStranger && (!isKnown || leads == true) {
			called = append(called, c.Remote)
		}
	}
	slices.SortFunc(called, func(a, b netip.AddrPort) int { return cmp.Or(cmp.Compare(a.Port(), b.Port()), a.Compare(b)) })
	called = slices.Compact(called)
	return called[:min(len(called), maxTraced)]
}

func findMarked(caller string, d links.Dial, before, after map[string][]links.Connection) (found []route) {
	for callee, all := range after {
		for _, c := range all {
			isMarked := c.Accepted && d.SegmentSize-markStep < c.SegmentSize && c.SegmentSize <= d.SegmentSize
			if isMarked && !slices.ContainsFunc(before[callee], func(o links.Connection) bool { return o.Remote == c.Remote }) {
				found = append(found, route{cluster.Link{From: caller, To: callee}, d.To, c.Remote.Addr()})
			}
		}
	}
	return found
}
