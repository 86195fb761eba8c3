// Package linknet cuts, shapes and measures the links of a cluster through an
// agent in the network namespace of each node. The package does not know how the
// agents were started, so Docker and Kubernetes share it.
package linknet

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/cluster/internal/agent/links"
	"github.com/capstan-dev/capstan/internal/agent"
	"github.com/capstan-dev/capstan/internal/task"
)

// CanaryPort is the UDP port for canaries. This port is below the range of ports
// that the kernel assigns by itself.
const CanaryPort = 21347

// Network implements cluster.Network. Set its exported fields before the first
// fault.
type Network struct {
	log        *slog.Logger
	port       int                       // of the canaries
	memberList atomic.Pointer[[]*Member] // replaced as a whole, never changed; see members
	// Gateways are the source addresses of packets from the harness to the
	// nodes.
	Gateways []netip.Addr
	// HostAddrs are the addresses of the engine's machine, as far as this process
	// cannot find them out for itself.
	HostAddrs []netip.Addr
	// OpenToOthers is true if clients other than the harness may connect to the
	// nodes, from any address.
	OpenToOthers bool
	// Foreign is true if others may restart the nodes at any time, which ends
	// their agents.
	Foreign bool
	// RestartAgent restarts the dead agent of a node. The result is nil if it has
	// called MarkAway instead. RestartAgent is nil if agents cannot be restarted.
	RestartAgent func(ctx context.Context, node string, why error) (*agent.Pipe, error)
	// AwaitClients waits until AddClients has replaced an agent that has ended.
	AwaitClients func(context.Context) error
	// CheckNotMoved returns an error if a node has got another network, in
	// which its agent does not run.
	CheckNotMoved func(ctx context.Context, node string) error
	// IsAbsent returns true if somebody else has stopped or removed the
	// container of a node.
	IsAbsent func(ctx context.Context, node string) bool
	// FindBystanders returns the names and addresses of the containers on the
	// network that are no nodes.
	FindBystanders func(ctx context.Context) (map[netip.Addr]string, error)
	answers        sync.Map // for the address of each bystander, whether it answers echo requests
	leadsToNodes   sync.Map // for each address that was traced, see Bypasses
	// The probers of the clients send and receive their canaries, one for each pod.
	// There is none if the harness cannot send canaries. Then whyNoClients has the
	// reason.
	clients      atomic.Pointer[[]prober]
	whyNoClients error
	// v6 is true if canaries also use IPv6. Rules always apply to both IP
	// versions.
	v6     bool
	clocks clocks

	mu      sync.Mutex // held while rules change
	want    cluster.LinkState
	timings []Timing
	gaps    gaps
}

// Member is a node of the network, with its agent.
type Member struct {
	Name string
	// IP and IP6 are the addresses to which canaries are sent; IP6 may be
	// missing.
	IP, IP6 netip.Addr
	// Port is where its server listens, or 0 if that is unknown.
	Port int
	// Published are the ports of the host that lead to the node. An unspecified
	// address stands for all addresses of the host.
	Published []links.Detour
	// Agent is nil while the node is away, see MarkAway.
	Agent *agent.Pipe

	addrs []netip.Addr // all addresses from which the node sends to its peers
	facts links.Facts
}

// Timing records how long it took to apply one state of the links.
type Timing struct {
	At time.Time
	// Cut is the number of links that are cut.
	Cut int
	// Loaded is the time from the call of Apply until the rules were prepared
	// on all nodes. Committed is the time from this call until the rules were
	// in force on all nodes.
	Loaded, Committed time.Duration
	// Skew is the time between the commit of the first node and the commit of
	// the last node, measured with their clocks.
	Skew time.Duration
}

// New returns a network without nodes, see AddMember.
func New(log *slog.Logger) *Network { return &Network{log: log, port: CanaryPort} }

// AddMember adds a node to the network, and prepares its agent. If the network
// already has a node of this name, the new node replaces it. The new agent has
// no rules yet, see Restore.
func (w *Network) AddMember(ctx context.Context, m *Member) (links.Facts, error) {
	f, err := m.setUpAgent(ctx, w.port)
	if err != nil {
		return f, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.putMember(m)
	return f, nil
}

// putMember adds or replaces a member. The caller holds w.mu.
func (w *Network) putMember(m *Member) {
	w.clocks.forget(m.Name)
	all := append(slices.DeleteFunc(slices.Clone(w.allMembers()), func(o *Member) bool { return o.Name == m.Name }), m)
	slices.SortFunc(all, func(a, b *Member) int { return CompareNames(a.Name, b.Name) })
	w.memberList.Store(&all)
}

// members returns the nodes that are not away, in their order.
func (w *Network) members() []*Member {
	return slices.DeleteFunc(slices.Clone(w.allMembers()), func(m *Member) bool { return m.Agent == nil })
}

// LacksAgent returns true if the agent of a node has ended.
func (w *Network) LacksAgent() bool {
	return slices.ContainsFunc(w.members(), func(m *Member) bool { return m.Agent.IsGone() })
}

func (w *Network) allMembers() []*Member {
	if all := w.memberList.Load(); all != nil {
		return *all
	}
	return nil
}

// setUpAgent tells the agent the name of its node, and asks for the node's
// addresses and the properties of its kernel.
func (m *Member) setUpAgent(ctx context.Context, port int) (f links.Facts, err error) {
	if err := m.Agent.Call(ctx, links.VerbHello, links.Hello{Name: senderName(m.Name), Port: port}, &f); err != nil {
		return f, err
	}
	if !slices.Contains(f.Addrs, m.IP) {
		return f, fmt.Errorf("%s: the agent's network does not have the address %v", m.Name, m.IP)
	}
	m.addrs, m.facts = f.Addrs, f
	if m.IP6.IsValid() && !slices.Contains(m.addrs, m.IP6) {
		m.addrs = append(slices.Clone(m.addrs), m.IP6) // the agent does not list this address until the kernel has checked it
	}
	return f, nil
}

// CompareNames compares names so that n10 comes after n9.
func CompareNames(a, b string) int {
	if len(a) != len(b) {
		return len(a) - len(b)
	}
	return slices.Compare([]byte(a), []byte(b))
}

// forEachMember runs f for all nodes in parallel.
func (w *Network) forEachMember(f func(*Member) error) error { return task.Each(w.members(), f) }

// Supports implements cluster.Network.
func (w *Network) Supports(want cluster.LinkState) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	_, err := w.nodeRules(want)
	return err
}

// Apply implements cluster.Network. Apply prepares the rules on all nodes, and
// then commits them on all nodes. Apply first restarts agents that have died.
// If the rules for a fault cannot be prepared on all nodes, nothing changes. If
// some nodes cannot be reached, a heal continues on the other nodes, and the
// error names those that failed. An error that wraps cluster.ErrLapsed means
// that the previous faults ended too early, but that the new state is in force.
func (w *Network) Apply(ctx context.Context, want cluster.LinkState) error {
	err := w.applyToRemaining(ctx, &want)
	if err == nil {
		err = errors.Join(w.takeGaps(), w.forEachMember(func(m *Member) error { return m.Agent.TakeLapse() }))
	}
	if err != nil {
		return fmt.Errorf("apply links: %w", err)
	}
	return nil
}

// Restore applies the current state of the links again, because a node has lost
// its rules.
func (w *Network) Restore(ctx context.Context) error {
	if err := w.applyToRemaining(ctx, nil); err != nil {
		return fmt.Errorf("apply links again: %w", err)
	}
	return nil
}

// applyToRemaining calls applyState again if others end an agent in the meantime.
func (w *Network) applyToRemaining(ctx context.Context, state *cluster.LinkState) error {
	for try := 1; ; try++ {
		err := w.applyState(ctx, state)
		if !errors.Is(err, agent.ErrEnded) || !w.Foreign || try == agentTries || ctx.Err() != nil {
			return err
		}
	}
}

// applyState brings all links into the given state, or into the last state
// again if state is nil.
func (w *Network) applyState(ctx context.Context, state *cluster.LinkState) error {
	if err := w.restartDeadAgents(ctx); err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	want := w.want
	if state != nil {
		want = *state
	}
	t := Timing{At: time.Now(), Cut: len(cutLinks(want))}
	rules, err := w.nodeRules(want)
	if err != nil {
		return err
	}
	loaded := w.forEachMember(func(m *Member) error { return m.Agent.Call(ctx, links.VerbLoad, rules[m.Name], nil) })
	t.Loaded = time.Since(t.At)
	if loaded != nil && !isHealed(want) {
		return errors.Join(loaded, w.abort(ctx))
	}
	stamps := make(chan int64, len(w.members()))
	committed := w.forEachMember(func(m *Member) error {
		var d links.Done
		err := m.Agent.Call(ctx, links.VerbCommit, agent.None{}, &d)
		if err != nil {
			return err
		}
		stamps <- d.At - int64(w.clocks.offset(m.Name))
		if d.Overflow > 0 {
			m.Agent.NoteLapse(fmt.Sprintf("%d packets on held links were dropped: there were too many", d.Overflow))
		}
		return nil
	})
	t.Committed = time.Since(t.At)
	t.Skew = timeSpan(stamps)
	w.countGaps(t.At, committed == nil)
	w.want = want
	if err := errors.Join(loaded, committed); err != nil {
		return err
	}
	w.timings = append(w.timings, t)
	return nil
}

// abort discards the prepared rules on all nodes that can be reached.
func (w *Network) abort(ctx context.Context) error {
	return w.forEachMember(func(m *Member) error {
		err := m.Agent.Call(ctx, links.VerbAbort, agent.None{}, nil)
		if err != nil && !m.Agent.IsGone() {
			return err
		}
		return nil
	})
}

func timeSpan(stamps chan int64) time.Duration {
	close(stamps)
	first, ok := <-stamps
	if !ok {
		return 0
	}
	last := first
	for s := range stamps {
		first, last = min(first, s), max(last, s)
	}
	return time.Duration(last - first)
}

// Timings returns the timing of each successful Apply, in order.
func (w *Network) Timings() []Timing {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.timings)
}

// Counters implements cluster.Network.
func (w *Network) Counters(ctx context.Context) (map[cluster.Link]uint64, error) {
	var all map[cluster.Link]uint64
	err := w.measureWithAgents(ctx, func() (err error) {
		all, err = w.readCounters(ctx)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read packet counters: %w", err)
	}
	return all, nil
}

func (w *Network) readCounters(ctx context.Context) (map[cluster.Link]uint64, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var mu sync.Mutex
	all := map[cluster.Link]uint64{}
	err := w.forEachMember(func(m *Member) error {
		var c links.Counts
		if err := m.Agent.Call(ctx, links.VerbCounters, agent.None{}, &c); err != nil {
			return err
		}
		mu.Lock()
		defer mu.Unlock()
		for peer, n := range c.In {
			all[cluster.Link{From: peer, To: m.Name}] += n
		}
		for peer, n := range c.Out {
			all[cluster.Link{From: m.Name, To: peer}] += n
		}
		return nil
	})
	return all, err
}

// Reset implements cluster.Network. Reset closes the connections on both nodes
// of each link, because a cut link cannot carry the reset from one node to the
// other.
func (w *Network) Reset(ctx context.Context, ls []cluster.Link) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	peers := map[string][]netip.Addr{}
	for _, l := range ls {
		if w.endIsAway(l) {
			continue
		}
		if w.addresses(l.From) == nil || w.addresses(l.To) == nil {
			return fmt.Errorf("reset connections: no link from %q to %q", l.From, l.To)
		}
		peers[l.From] = append(peers[l.From], w.addresses(l.To)...)
		peers[l.To] = append(peers[l.To], w.addresses(l.From)...)
	}
	err := w.forEachMember(func(m *Member) error {
		if len(peers[m.Name]) == 0 {
			return nil
		}
		if m.facts.NoReset != "" {
			return fmt.Errorf("%s: the kernel cannot reset connections: %s", m.Name, m.facts.NoReset)
		}
		return m.Agent.Call(ctx, links.VerbReset, peers[m.Name], nil)
	})
	if err != nil {
		return fmt.Errorf("reset connections: %w", err)
	}
	return nil
}
