package links

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/internal/agent"
)

// part cuts and shapes the links of one node.
type part struct {
	mu         sync.Mutex // one change at a time
	port       int
	guest      bool // true if the rules in this network namespace belong to somebody else
	firewall   *firewall
	why        error // why there is no IPv6
	mechanisms mechanisms
	engine     *engine // nil if the kernel's queues cannot be used
	netem      netem
	next       netem // the classes and commands that are loaded but not activated
	tc         *tcBatch
	prober     *Prober
	loaded     *Rules
	rules      Rules // the rules in force
}

// New returns the part for the network namespace of this process.
func New() agent.Part { return &part{} }

// Verbs implements agent.Part.
func (p *part) Verbs() map[string]agent.Verb {
	return map[string]agent.Verb{
		VerbHello:       agent.Handle(p.hello),
		VerbLoad:        agent.Handle(p.loadRules),
		VerbCommit:      agent.Handle(p.commit),
		VerbAbort:       agent.Handle(p.abort),
		VerbCounters:    agent.Handle(p.counters),
		VerbSend:        agent.Handle(p.sendCanaries),
		VerbSeen:        agent.Handle(p.arrivals),
		VerbForget:      agent.Handle(p.forget),
		VerbPing:        agent.Handle(ping),
		VerbReset:       agent.Handle(p.reset),
		VerbConnections: agent.Handle(connections),
		VerbDial:        agent.Handle(dial),
	}
}

func (p *part) hello(_ context.Context, h Hello) (Facts, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f, err := p.setUp(h)
	if err != nil || h.CanariesOnly {
		return f, err
	}
	f.Addrs, err = addresses()
	if err != nil {
		return f, err
	}
	p.netem.devices, err = devices()
	if err != nil {
		return f, err
	}
	p.probeKernel(&f)
	return f, nil
}

// devices returns the network interfaces of the node except the
// loopback.
func devices() (names []string, err error) {
	ifs, err := net.Interfaces()
	if err != nil {
		return nil, fmt.Errorf("list interfaces: %w", err)
	}
	for _, i := range ifs {
		if i.Flags&net.FlagLoopback == 0 && i.Flags&net.FlagUp != 0 {
			names = append(names, i.Name)
		}
	}
	return names, nil
}

// setUp creates the chains of iptables and the canary prober.
func (p *part) setUp(h Hello) (f Facts, err error) {
	p.port = h.Port
	if p.prober == nil { // this fails if another agent is in this network namespace; then its rules must stay
		p.prober, err = NewProber(h.Name,
			netip.AddrPortFrom(netip.IPv4Unspecified(), uint16(h.Port)),
			netip.AddrPortFrom(netip.IPv6Unspecified(), uint16(h.Port)))
	}
	p.guest = err != nil || h.CanariesOnly
	if p.guest {
		return f, err
	}
	if p.firewall == nil {
		p.firewall, p.why, err = newFirewall()
		if err != nil {
			return f, fmt.Errorf("prepare iptables: %w", err)
		}
	}
	f.Kind, f.V4, f.V6 = p.firewall.kind, true, p.why == nil
	if p.why != nil {
		f.Why = p.why.Error()
	}
	return f, nil
}

// addresses returns all addresses of this node, including
// link-local ones.
func addresses() ([]netip.Addr, error) {
	ifs, err := net.Interfaces()
	if err != nil {
		return nil, fmt.Errorf("list interfaces: %w", err)
	}
	var all []netip.Addr
	for _, i := range ifs {
		addrs, err := i.Addrs()
		if err != nil {
			return nil, fmt.Errorf("list addresses: %w", err)
		}
		for _, a := range addrs {
			if n, err := netip.ParsePrefix(a.String()); err == nil && i.Flags&net.FlagLoopback == 0 {
				all = append(all, n.Addr())
			}
		}
	}
	return all, nil
}

func (p *part) loadRules(_ context.Context, r Rules) (agent.None, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return agent.None{}, p.prepare(r)
}

func (p *part) prepare(r Rules) error {
	if p.firewall == nil {
		return errors.New("no hello yet")
	}
	p.dropLoaded()
	if err := p.firewall.loadRules(r, p.mechanisms); err != nil {
		return err
	}
	var commands []string
	p.next, commands = p.netem.changeCommands(filterRules(r.Out, func(r Rule) bool { return p.mechanisms.chooseMechanism(r, true) == byNetem }))
	var err error
	p.tc, err = loadBatch(commands)
	if err != nil {
		return err
	}
	p.loaded = &r
	return nil
}

// filterRules returns the rules for which f returns true.
func filterRules(rules []Rule, f func(Rule) bool) (some []Rule) {
	for _, r := range rules {
		if f(r) {
			some = append(some, r)
		}
	}
	return some
}

func (p *part) commit(context.Context, agent.None) (Done, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.loaded == nil {
		return Done{}, errors.New("nothing is loaded")
	}
	err := p.activate()
	d := Done{At: Clock()}
	if p.engine != nil {
		d.Overflow = p.engine.takeOverflow()
	}
	return d, err
}

// activate activates the loaded rules. activate changes the lanes of the queues
// first, and then the rules of the kernel. In this way, waiting packets are
// delivered before newer packets, which may no longer pass through a queue.
func (p *part) activate() error {
	r, tc := *p.loaded, p.tc
	p.loaded, p.tc = nil, nil
	var errs []error
	if p.engine != nil {
		queued := func(out bool) func(Rule) bool {
			return func(r Rule) bool { return r.Cut != cluster.Open || p.mechanisms.chooseMechanism(r, out) == byQueue }
		}
		errs = append(errs, p.engine.setLanes(filterRules(r.In, queued(false)), filterRules(r.Out, queued(true))))
	}
	errs = append(errs, p.firewall.commit())
	p.netem = p.next
	if err := tc.commit(); err != nil { // the commands before the error have taken effect
		p.netem.removeLeftovers()
		p.netem.classes, errs = nil, append(errs, err)
	}
	err := errors.Join(errs...)
	if err == nil {
		p.rules = r
	}
	return err
}

// changeRules loads rules and activates them at once.
func (p *part) changeRules(r Rules) error {
	if err := p.prepare(r); err != nil {
		return err
	}
	return p.activate()
}

// dropLoaded discards the loaded rules.
func (p *part) dropLoaded() {
	p.firewall.abort()
	p.tc.abort()
	p.loaded, p.tc = nil, nil
}

func (p *part) abort(context.Context, agent.None) (agent.None, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.firewall != nil {
		p.dropLoaded()
	}
	return agent.None{}, nil
}

// Heal implements agent.Part. Heal empties only the chains that capstan has
// created, and delivers all packets that were held back.
func (p *part) Heal() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.firewall == nil {
		return nil
	}
	return p.changeRules(Rules{})
}

func (p *part) counters(context.Context, agent.None) (Counts, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := Counts{In: map[string]uint64{}, Out: map[string]uint64{}}
	in, out := peerNames(p.rules.In), peerNames(p.rules.Out)
	if p.firewall == nil {
		return c, errors.New("no hello yet")
	}
	seen := map[counter]uint64{}
	err := p.firewall.countPackets(func(k counter, packets uint64) {
		seen[k] = max(seen[k], packets) // several tables may count the same packet
	})
	for k, n := range seen {
		if k.chain == chainIn {
			c.In[in[k.peer]] += n
		} else {
			c.Out[out[k.peer]] += n
		}
	}
	return c, err
}

// peerNames maps the addresses in the rules to the names of their peers.
func peerNames(rules []Rule) map[netip.Addr]string {
	m := map[netip.Addr]string{}
	for _, r := range rules {
		for _, a := range r.Addrs {
			m[a] = r.Peer
		}
	}
	return m
}

func (p *part) sendCanaries(ctx context.Context, f CanaryBatch) (agent.None, error) {
	if p.prober == nil {
		return agent.None{}, errors.New("no hello yet")
	}
	p.prober.Send(f, p.port, ctx.Done())
	return agent.None{}, ctx.Err()
}

func (p *part) arrivals(_ context.Context, nonce string) ([]Arrival, error) {
	if p.prober == nil {
		return nil, errors.New("no hello yet")
	}
	return p.prober.Arrivals(nonce), nil
}

func (p *part) forget(_ context.Context, nonce string) (agent.None, error) {
	if p.prober != nil {
		p.prober.Forget(nonce)
	}
	return agent.None{}, nil
}

func (p *part) reset(_ context.Context, peers []netip.Addr) (int, error) { return reset(peers) }
