package linknet

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/cluster/internal/agent/links"
)

func cutLinks(want cluster.LinkState) (ls []cluster.Link) {
	for l, cut := range want.Cut {
		if cut != cluster.Open {
			ls = append(ls, l)
		}
	}
	return ls
}

// isHealed returns true if the state has no faults.
func isHealed(want cluster.LinkState) bool {
	for _, s := range want.Shape {
		if s != (cluster.Shape{}) {
			return false
		}
	}
	return len(cutLinks(want)) == 0
}

// nodeRules turns the state of all links into rules. The result maps the name
// of each node to its rules.
func (w *Network) nodeRules(want cluster.LinkState) (map[string]links.Rules, error) {
	rules := map[string]links.Rules{}
	for _, l := range affectedLinks(want) {
		if w.endIsAway(l) {
			continue
		}
		from, to := w.addresses(l.From), w.addresses(l.To)
		if from == nil || to == nil || l.From == l.To {
			return nil, fmt.Errorf("no link from %q to %q", l.From, l.To)
		}
		rule := links.Rule{Cut: want.Cut[l], Shape: want.Shape[l]}
		if rule.Cut == cluster.Open && rule.Shape == (cluster.Shape{}) {
			continue
		}
		if w.whyNoClients != nil && (l.From == cluster.Clients || l.To == cluster.Clients) {
			return nil, fmt.Errorf("capstan cannot measure the links of its clients with this engine: %w; "+
				"choose a fault that hits no clients, like kill or delay", w.whyNoClients)
		}
		if err := validateShape(rule.Shape); err != nil {
			return nil, fmt.Errorf("shape the link from %s to %s: %w", l.From, l.To, err)
		}
		if err := w.assignRule(rules, l, rule); err != nil {
			return nil, fmt.Errorf("break the link from %s to %s: %w", l.From, l.To, err)
		}
		if rule.Cut != cluster.Open && l.From != cluster.Clients && l.To != cluster.Clients {
			w.closeDetours(rules, l.From, l.To)
			w.closeDetours(rules, l.To, l.From)
		}
	}
	return rules, nil
}

// assignRule adds a rule for a link, either at the sender or at the receiver.
// As on a real network, packets are dropped and held at the receiver, and
// rejected at the sender. netem can only shape what a node sends. Links of
// clients always get their rules at the node, because the host's network must
// not be changed.
func (w *Network) assignRule(rules map[string]links.Rules, l cluster.Link, rule links.Rule) error {
	shaping, cutting := links.Rule{Shape: rule.Shape}, links.Rule{Cut: rule.Cut}
	if rule.Cut == cluster.Hold || l.From == cluster.Clients || l.To == cluster.Clients {
		return w.addRule(rules, l, l.To == cluster.Clients, rule)
	}
	if rule.Shape != (cluster.Shape{}) {
		atSender := w.agentFacts(l.From).ShapesByNetem(rule.Shape)
		if err := w.addRule(rules, l, atSender, shaping); err != nil {
			return err
		}
	}
	if rule.Cut != cluster.Open {
		return w.addRule(rules, l, rule.Cut == cluster.Reject, cutting)
	}
	return nil
}

// addRule adds a rule to the link's sender if out is true, or else to its
// receiver.
func (w *Network) addRule(rules map[string]links.Rules, l cluster.Link, out bool, rule links.Rule) error {
	node, peer := l.To, l.From
	if out {
		node, peer = peer, node
	}
	rule.Peer, rule.Addrs = peer, w.addresses(peer)
	r := rules[node]
	if peer == cluster.Clients && w.OpenToOthers {
		rule.Addrs, r.Friends = []netip.Addr{{}}, w.otherAddresses(node)
	}
	if err := w.agentFacts(node).Supports(rule, out); err != nil {
		return err
	}
	if out {
		r.Out = append(r.Out, rule)
	} else {
		r.In = append(r.In, rule)
	}
	rules[node] = r
	return nil
}

// validateShape returns an error if a shape is not valid.
func validateShape(s cluster.Shape) error {
	for name, p := range map[string]float64{"loss": s.Loss, "duplicate": s.Duplicate, "reorder": s.Reorder, "corrupt": s.Corrupt} {
		if !(p >= 0 && p <= 1) {
			return fmt.Errorf("%s %v is not a probability", name, p)
		}
	}
	switch {
	case s.Delay < 0 || s.Jitter < 0 || s.Rate < 0:
		return errors.New("delay, jitter or rate is negative")
	case s.Reorder > 0 && s.Delay == 0:
		return errors.New("reorder needs a delay, which the reordered packets skip")
	}
	switch s.Distribution {
	case "", cluster.Uniform, cluster.Normal, cluster.Pareto:
		return nil
	}
	return fmt.Errorf("no distribution %q", s.Distribution)
}

// Mechanisms describes how links can be cut and disturbed on this machine, and
// why other mechanisms do not work. Each string is one line.
func (w *Network) Mechanisms() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.members()) == 0 {
		return nil
	}
	f := w.members()[0].facts
	or := func(can, cannot, why string) string {
		if why == "" {
			return can
		}
		return cannot + ": " + why
	}
	lines := []string{
		"cuts: iptables-" + f.Kind + ", " + or("IPv4 and IPv6", "IPv4 alone", f.Why),
		"shapes: " + or("tc netem", "no tc netem", f.NoNetem),
		"shapes, holds: " + or("NFQUEUE", "no NFQUEUE", f.NoQueue),
		"loss: " + or("iptables statistic", "no iptables statistic", f.NoLoss),
		"resets of connections: " + or("sock_diag", "none", f.NoReset),
	}
	if f.NoConnections != "" {
		lines = append(lines, "translated addresses, and answers of suspended nodes: cannot be seen: "+f.NoConnections)
	}
	if w.whyNoClients != nil {
		lines = append(lines, "links of clients: cannot be broken, because they cannot be measured: "+w.whyNoClients.Error())
	}
	return lines
}

// Mechanism describes how a link is shaped on this machine, e.g. "NFQUEUE".
func (w *Network) Mechanism(l cluster.Link, s cluster.Shape) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	rules := map[string]links.Rules{}
	if err := w.assignRule(rules, l, links.Rule{Shape: s}); err != nil {
		return "not to be had: " + err.Error()
	}
	for node, r := range rules {
		for _, rule := range r.In {
			return w.agentFacts(node).Mechanism(rule, false) + " at the receiver"
		}
		for _, rule := range r.Out {
			return w.agentFacts(node).Mechanism(rule, true) + " at the sender"
		}
	}
	return "none"
}

// affectedLinks returns all links that a state names, in a fixed order, so that
// the same state always gives the same rules.
func affectedLinks(want cluster.LinkState) []cluster.Link {
	ls := slices.AppendSeq(slices.Collect(maps.Keys(want.Cut)), maps.Keys(want.Shape))
	slices.SortFunc(ls, func(a, b cluster.Link) int {
		return cmp.Or(CompareNames(a.From, b.From), CompareNames(a.To, b.To))
	})
	return slices.Compact(ls)
}

// closeDetours closes the ports of the host that lead from a node to one of its
// peers. Otherwise the node's traffic could bypass a cut through the host.
func (w *Network) closeDetours(rules map[string]links.Rules, node, peer string) {
	r := rules[node]
	for _, m := range w.members() {
		if m.Name != peer {
			continue
		}
		for _, p := range m.Published {
			at := []netip.Addr{p.At.Addr()}
			if p.At.Addr().IsUnspecified() {
				at = w.hostAddresses(p.At.Addr().Is4())
			}
			for _, a := range at {
				d := links.Detour{At: netip.AddrPortFrom(a, p.At.Port()), Protocol: p.Protocol}
				if !slices.Contains(r.Detours, d) {
					r.Detours = append(r.Detours, d)
				}
			}
		}
	}
	rules[node] = r
}

// hostAddresses returns the addresses of one IP version at which nodes reach the
// engine's machine.
func (w *Network) hostAddresses(v4 bool) (all []netip.Addr) {
	for _, a := range slices.Concat(w.HostAddrs, w.Gateways, machineAddresses()) {
		if a.Is4() == v4 && !slices.Contains(all, a) {
			all = append(all, a)
		}
	}
	slices.SortFunc(all, netip.Addr.Compare)
	return all
}

// machineAddresses returns the addresses of the machine of this process. It
// leaves out interfaces that have only a link-local address, because these are
// the ends of the containers' links.
func machineAddresses() (all []netip.Addr) {
	ifs, err := net.Interfaces()
	if err != nil {
		return nil
	}
	for _, i := range ifs {
		addrs, err := i.Addrs()
		if err != nil || i.Flags&net.FlagLoopback != 0 {
			continue
		}
		var found []netip.Addr
		for _, a := range addrs {
			if p, err := netip.ParsePrefix(a.String()); err == nil {
				found = append(found, p.Addr())
			}
		}
		if slices.ContainsFunc(found, func(a netip.Addr) bool { return !a.IsLinkLocalUnicast() }) {
			all = append(all, found...)
		}
	}
	return all
}

// otherAddresses returns the addresses of all other nodes.
func (w *Network) otherAddresses(node string) (all []netip.Addr) {
	for _, m := range w.members() {
		if m.Name != node {
			all = append(all, m.addrs...)
		}
	}
	return all
}

// agentFacts returns what a node's agent has found out about its kernel and
// network.
func (w *Network) agentFacts(name string) links.Facts {
	for _, m := range w.members() {
		if m.Name == name {
			return m.facts
		}
	}
	return links.Facts{}
}

// addresses returns the addresses of a node or of the harness. The
// result is nil if there is no such node.
func (w *Network) addresses(name string) []netip.Addr {
	if name == cluster.Clients {
		return w.Gateways
	}
	for _, m := range w.members() {
		if m.Name == name {
			return m.addrs
		}
	}
	return nil
}
