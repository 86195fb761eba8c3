package linknet

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/cluster/internal/agent/links"
	"github.com/capstan-dev/capstan/internal/task"
)

const (
	// A canary is a small test packet. A link counts as cut only if
	// canaryRounds canaries in a row are lost, because a single packet can also
	// be lost by accident.
	canaryRounds = 6
	canaryPause  = 40 * time.Millisecond
	// maxRounds is the maximum number of canaries that are sent over a link
	// that loses most packets on purpose.
	maxRounds = 100
	// settleTime is the time limit within which a new network must carry
	// canaries over all links.
	settleTime = 10 * time.Second
	// settleTime6 is the time limit for the canaries over IPv6. After that time
	// the cluster uses only IPv4.
	settleTime6 = 4 * time.Second
	// clientsTime is the time limit for the canaries between clients and nodes.
	clientsTime = 2 * time.Second
)

// arrivals records which canaries have arrived.
type arrivals struct {
	mu   sync.Mutex
	seen map[canaryPath]links.Arrival
}

// canaryPath is a link over one IP version, and with one pod of the clients. Canaries
// test each path separately.
type canaryPath struct {
	cluster.Link
	v6  bool
	pod int
}

// Probe implements cluster.Network. Canaries are UDP packets between the
// agents. Canaries pass the same interfaces and rules as the servers' packets.
// Probe returns an error if a link passes only some of its paths, because
// such a link is neither cut nor healed.
func (w *Network) Probe(ctx context.Context) (cluster.Reach, error) {
	w.mu.Lock()
	want := w.want
	w.mu.Unlock()
	var got *arrivals
	err := w.measureWithAgents(ctx, func() (err error) {
		got, err = w.sendCanaries(ctx, want)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("probe links: %w", err)
	}
	reach := cluster.Reach{}
	var mixed []error
	for _, l := range w.links() {
		v4, v6 := got.arrived(canaryPath{Link: l}), got.arrived(canaryPath{Link: l, v6: true})
		reach[l] = v4 || v6
		for pod := 1; pod < w.podsOn(l); pod++ {
			if passes := got.arrived(canaryPath{Link: l, pod: pod}); passes != v4 {
				reach[l] = true
				mixed = append(mixed, fmt.Errorf("%s to %s: pod 1 of the clients passes: %t, pod %d passes: %t", l.From, l.To, v4, pod+1, passes))
			}
		}
		if !reach[l] && want.Cut[l] == cluster.Open {
			// If a node is gone, its links cannot be measured. These links
			// count as open, because capstan did not cut them.
			reach[l] = w.endIsAbsent(ctx, l)
		}
		if w.hasV6(l) && v4 != v6 {
			mixed = append(mixed, fmt.Errorf("%s to %s: IPv4 passes: %t, IPv6 passes: %t", l.From, l.To, v4, v6))
		}
	}
	mixed = append(mixed, w.measureWithAgents(ctx, func() error { return w.probeBystanders(ctx, want, reach) }))
	if err := errors.Join(mixed...); err != nil {
		return reach, fmt.Errorf("probe links: %w", err)
	}
	return reach, nil
}

// sendCanaries sends canaries over all links, and returns which ones arrived.
// sendCanaries stops when one has arrived on every path that should be open. If
// some links should be cut, it sends at least as many canaries as are necessary
// to prove the cut.
func (w *Network) sendCanaries(ctx context.Context, want cluster.LinkState) (*arrivals, error) {
	f := newBatch()
	defer w.forgetCanaries(f)
	got := &arrivals{}
	least, most := 1, canaryRounds
	var late time.Duration
	for _, l := range w.links() {
		if want.Cut[l] != cluster.Open {
			least = canaryRounds
		}
		s := want.Shape[l]
		most = max(most, roundsNeeded(s.Loss+s.Corrupt-s.Loss*s.Corrupt))
		late = max(late, maxDelay(s))
	}
	for round := 1; ; round++ {
		if err := w.sendRound(ctx, f, got); err != nil {
			return got, err
		}
		open := w.missingPaths(got, want) == nil
		if open && round >= least || round >= most {
			break
		}
		if err := task.Sleep(ctx, canaryPause); err != nil {
			return got, err
		}
	}
	for end := time.Now().Add(late); w.missingPaths(got, want) != nil && time.Now().Before(end); {
		if err := task.Sleep(ctx, canaryPause); err != nil {
			return got, err
		}
		if err := w.collectArrivals(ctx, f, got); err != nil {
			return got, err
		}
	}
	return got, nil
}

// roundsNeeded returns how many canaries to send over a link that loses this
// fraction of its packets. With this number, the probability that all canaries
// are lost is one in a million.
func roundsNeeded(loss float64) int {
	if loss <= 0 {
		return canaryRounds
	}
	if loss >= 1 {
		return maxRounds
	}
	return min(int(math.Ceil(math.Log(1e-6)/math.Log(loss))), maxRounds)
}

// maxDelay returns a delay that hardly any packet of a link exceeds.
func maxDelay(s cluster.Shape) time.Duration {
	if s == (cluster.Shape{}) {
		return 0
	}
	return min(s.Delay+6*s.Jitter+200*time.Millisecond, settleTime)
}

func newBatch() links.CanaryBatch {
	return links.CanaryBatch{Nonce: strings.ToLower(rand.Text()), Count: 1}
}

// sendRound sends one canary over every path, and then collects the arrivals.
// Without a delay on the link, canaries usually arrive before the receivers are
// asked. Delayed canaries are collected in the next round.
func (w *Network) sendRound(ctx context.Context, f links.CanaryBatch, got *arrivals) error {
	err := w.forEachProber(func(name string, s prober) error {
		f := f
		f.Targets = w.canaryTargets(name)
		return s.send(ctx, f)
	})
	if err != nil {
		return err
	}
	return w.collectArrivals(ctx, f, got)
}

// collectArrivals asks all receivers which canaries have arrived.
func (w *Network) collectArrivals(ctx context.Context, f links.CanaryBatch, got *arrivals) error {
	names := map[string]string{}
	for pod := range w.clientProbers() {
		names[clientsName(pod)] = clientsName(pod)
	}
	for _, m := range w.allMembers() {
		names[senderName(m.Name)] = m.Name
	}
	return w.forEachProber(func(name string, s prober) error {
		as, err := s.arrivals(ctx, f.Nonce)
		for i := range as {
			as[i].From = names[as[i].From]
		}
		got.record(name, as)
		return err
	})
}

// forgetCanaries tells all receivers to delete their data about these canaries.
func (w *Network) forgetCanaries(f links.CanaryBatch) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	// Ignore errors: an agent that does not answer deletes the data later by
	// itself, and other calls report that the agent has ended.
	_ = w.forEachProber(func(_ string, s prober) error { return s.forget(ctx, f.Nonce) })
}

// canaryTargets returns the addresses to which a node or the harness sends
// canaries.
func (w *Network) canaryTargets(from string) []netip.Addr {
	var addrs []netip.Addr
	for _, m := range w.members() {
		if m.Name == from {
			continue
		}
		addrs = append(addrs, m.IP)
		if w.v6 && m.IP6.IsValid() {
			addrs = append(addrs, m.IP6)
		}
	}
	if end, _ := splitName(from); end != cluster.Clients {
		for _, s := range w.clientProbers() {
			addrs = append(addrs, s.addresses()...)
		}
	}
	return addrs
}

// links returns all links between nodes, and the links from and to
// the clients if they can be measured.
func (w *Network) links() []cluster.Link {
	var nodes []string
	for _, m := range w.allMembers() {
		nodes = append(nodes, m.Name)
	}
	ls := cluster.Links(nodes)
	if w.clientProbers() == nil {
		return ls
	}
	for _, n := range nodes {
		ls = append(ls, cluster.Link{From: n, To: cluster.Clients}, cluster.Link{From: cluster.Clients, To: n})
	}
	return ls
}

// paths returns the paths over which canaries are sent.
func (w *Network) paths() []canaryPath {
	var ps []canaryPath
	for _, l := range w.links() {
		for pod := range w.podsOn(l) {
			ps = append(ps, canaryPath{Link: l, pod: pod})
		}
		if w.hasV6(l) {
			ps = append(ps, canaryPath{Link: l, v6: true})
		}
	}
	return ps
}

// podsOn returns how many paths a link has over IPv4.
func (w *Network) podsOn(l cluster.Link) int {
	if l.From == cluster.Clients || l.To == cluster.Clients {
		return len(w.clientProbers())
	}
	return 1
}

func (w *Network) hasV6(l cluster.Link) bool {
	return w.v6 && l.From != cluster.Clients && l.To != cluster.Clients
}

// missingPaths returns the paths that should be open but over which no canary
// has arrived.
func (w *Network) missingPaths(got *arrivals, want cluster.LinkState) (ps []canaryPath) {
	for _, p := range w.paths() {
		if want.Cut[p.Link] == cluster.Open && !got.arrived(p) && !w.endIsAway(p.Link) {
			ps = append(ps, p)
		}
	}
	return ps
}

func (g *arrivals) record(to string, as []links.Arrival) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.seen == nil {
		g.seen = map[canaryPath]links.Arrival{}
	}
	for _, a := range as {
		from, sender := splitName(a.From)
		to, receiver := splitName(to)
		g.seen[canaryPath{cluster.Link{From: from, To: to}, a.V6, max(sender, receiver)}] = a
	}
}

func (g *arrivals) arrived(p canaryPath) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.seen[p].Arrived > 0
}

// WaitForLinks waits until canaries arrive over all links of a new network. If
// IPv6 does not work in time, the network no longer uses IPv6 canaries.
func (w *Network) WaitForLinks(ctx context.Context, v6 bool) error {
	w.v6 = v6
	if v6 {
		if missing, err := w.awaitCanaries(ctx, settleTime6); err != nil {
			w.v6 = false
			w.log.Info("IPv6 does not work between the nodes; only IPv4 is probed", "missing", missing)
		}
	}
	if missing, err := w.awaitCanaries(ctx, settleTime); err != nil {
		return fmt.Errorf("wait for canaries over all links, missing %v: %w", missing, err)
	}
	return nil
}

// UsesIPv6 returns true if canaries also use IPv6.
func (w *Network) UsesIPv6() bool { return w.v6 }

// awaitCanaries sends canaries until one has arrived on every path, or until
// the time limit. awaitCanaries returns the paths on which no canary has
// arrived.
func (w *Network) awaitCanaries(ctx context.Context, limit time.Duration) ([]canaryPath, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	f, got := newBatch(), &arrivals{}
	defer w.forgetCanaries(f)
	for {
		err := w.sendRound(ctx, f, got)
		missing := w.missingPaths(got, cluster.LinkState{})
		if err != nil || missing == nil {
			return missing, err
		}
		if err := task.Sleep(ctx, canaryPause); err != nil {
			return missing, err
		}
	}
}
