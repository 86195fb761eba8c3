package links

import (
	"fmt"
	"hash/fnv"
	"net/netip"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/cluster"
)

// These are the chains that capstan creates. In the tables `filter` and
// `mangle`, the kernel's chains begin with a jump to IN and OUT. After the
// start, capstan only changes IN and OUT. Each rule in IN and OUT selects the
// packets from or to one address, and sends them to a target. More complex
// targets are separate chains, which are created once.
const (
	chainIn       = "CAPSTAN-IN"
	chainOut      = "CAPSTAN-OUT"
	chainDrop     = "CAPSTAN-DROP"
	chainReject   = "CAPSTAN-REJECT"
	chainQueueIn  = "CAPSTAN-QUEUE-IN"
	chainQueueOut = "CAPSTAN-QUEUE-OUT"
	// chainCount has no rules. chainCount only counts the packets that tc
	// shapes.
	chainCount = "CAPSTAN-COUNT"
	// chainLoss is a prefix. The rest of the name is the loss in parts per
	// million.
	chainLoss = "CAPSTAN-LOSS-"
	// chainDetours is a prefix, too. The rest of the name identifies the
	// detours that the chain closes.
	chainDetours = "CAPSTAN-PORTS-"
)

// These are the numbers of the queues, and the mark of packets that went
// through a queue.
const (
	queueIn, queueOut = 21347, 21348
	queueMark         = 0x63617073
)

// family is an IP version, IPv4 or IPv6.
type family struct {
	v6      bool
	base    string // prefix of the names of the commands
	resetBy string // the answer to rejected packets other than TCP
}

func families() []family {
	return []family{
		{base: "iptables", resetBy: "icmp-port-unreachable"},
		{v6: true, base: "ip6tables", resetBy: "icmp6-port-unreachable"},
	}
}

func (f family) matches(a netip.Addr) bool { return a.Is4() != f.v6 }

// chains returns the rules that create the chains of the filter
// table. TCP resets pass, because they notify the other end of a rejected
// connection.
func (f family) chains() string {
	var b strings.Builder
	for _, c := range []string{chainIn, chainOut, chainDrop, chainReject, chainCount} {
		fmt.Fprintf(&b, ":%s - [0:0]\n", c)
	}
	add := func(chain, rule string, args ...any) { fmt.Fprintf(&b, "-A "+chain+" "+rule+"\n", args...) }
	// With these packets, neighbours find each other. ARP does the same for
	// IPv4, and also passes. Without these packets, a cut of one direction
	// would cut both directions of the link.
	if f.v6 {
		for _, chain := range []string{chainDrop, chainReject} {
			add(chain, "-p icmpv6 --icmpv6-type neighbour-solicitation -j RETURN")
			add(chain, "-p icmpv6 --icmpv6-type neighbour-advertisement -j RETURN")
		}
	}
	add(chainDrop, "-j DROP")
	add(chainReject, "-p tcp --tcp-flags RST RST -j RETURN")
	add(chainReject, "-p tcp -j REJECT --reject-with tcp-reset")
	add(chainReject, "-j REJECT --reject-with %s", f.resetBy)
	return "*filter\n" + b.String() + "COMMIT\n"
}

// queues returns the rules that create the chains of the mangle
// table. Packets pass if no program reads the queues.
func (f family) queues() string {
	return fmt.Sprintf("*mangle\n:%s - [0:0]\n:%s - [0:0]\n:%s - [0:0]\n:%s - [0:0]\n", chainIn, chainOut, chainQueueIn, chainQueueOut) +
		fmt.Sprintf("-A %s -j NFQUEUE --queue-num %d --queue-bypass\n", chainQueueIn, queueIn) +
		fmt.Sprintf("-A %s -m mark ! --mark %#x -j NFQUEUE --queue-num %d --queue-bypass\n", chainQueueOut, queueMark, queueOut) +
		"COMMIT\n"
}

// lossChain returns the name of the chain that drops this fraction of all
// packets, and the rules that create it.
func lossChain(loss float64) (chain, text string) {
	chain = fmt.Sprintf("%s%d", chainLoss, int(loss*1e6+0.5))
	return chain, fmt.Sprintf("*filter\n:%s - [0:0]\n-A %s -m statistic --mode random --probability %.6f -j DROP\nCOMMIT\n", chain, chain, loss)
}

// detourChain returns the name of the chain that closes detours, and the rules
// that create it.
func (f family) detourChain(detours []Detour) (chain, text string) {
	hash := fnv.New64a()
	var b strings.Builder
	for _, d := range detours {
		fmt.Fprintln(hash, d)
		if f.matches(d.At.Addr()) {
			fmt.Fprintf(&b, "-A %%[1]s -d %s -p %s --dport %d -j DROP\n", d.At.Addr(), d.Protocol, d.At.Port())
		}
	}
	chain = fmt.Sprintf("%s%08x", chainDetours, uint32(hash.Sum64()))
	return chain, fmt.Sprintf("*filter\n:%[1]s - [0:0]\n"+b.String()+"COMMIT\n", chain)
}

// minLoss is the smallest loss that a chain's name can express.
const minLoss = 1e-6

// A line is one rule of iptables. The rule applies to packets from or to the
// address `addr`, and sends them to `target`.
type line struct {
	table, chain string
	addr         netip.Addr // the zero value stands for every address
	target       string
}

// lines returns the rules of iptables for a state of the links.
// Packets are dropped at the receiver, as on a real network, because a sender
// that drops packets reports an error to its own applications. Rejected packets
// are rejected at the sender, so that its applications get the error at once.
func lines(r Rules, m mechanisms) []line {
	var ls []line
	for _, rule := range r.In {
		ls = rule.lines(ls, chainIn, chainQueueIn, m)
	}
	for _, rule := range r.Out {
		ls = rule.lines(ls, chainOut, chainQueueOut, m)
	}
	ls = allowFriends(ls, r.Friends)
	if len(r.Detours) > 0 {
		chain, _ := family{}.detourChain(r.Detours)
		ls = slices.Insert(ls, 0, line{"filter", chainOut, netip.Addr{}, chain})
	}
	return ls
}

// allowFriends moves the rules that apply to every address to the end of their
// chains. Before these rules, allowFriends inserts rules that let the packets
// between the nodes pass.
func allowFriends(ls []line, friends []netip.Addr) []line {
	var named, passing, everyone []line
	for _, l := range ls {
		if l.addr.IsValid() {
			named = append(named, l)
			continue
		}
		everyone = append(everyone, l)
		for _, a := range friends {
			if pass := (line{l.table, l.chain, a, "RETURN"}); !slices.Contains(passing, pass) {
				passing = append(passing, pass)
			}
		}
	}
	return slices.Concat(named, passing, everyone)
}

func (r Rule) lines(ls []line, chain, queue string, m mechanisms) []line {
	for _, a := range r.Addrs {
		switch r.Cut {
		case cluster.Drop:
			ls = append(ls, line{"filter", chain, a, dropTarget(a)})
		case cluster.Reject:
			ls = append(ls, line{"filter", chain, a, chainReject})
		}
		switch m.chooseMechanism(r, chain == chainOut) {
		case byLoss:
			c, _ := lossChain(r.Shape.Loss)
			ls = append(ls, line{"filter", chain, a, c})
		case byQueue:
			ls = append(ls, line{"mangle", chain, a, queue})
		case byNetem:
			ls = append(ls, line{"filter", chain, a, chainCount})
		}
	}
	return ls
}

// dropTarget returns the target that drops packets from an address.
func dropTarget(a netip.Addr) string {
	if a.Is4() {
		return "DROP"
	}
	return chainDrop
}

// mechanism is the way in which a rule other than a plain cut is implemented.
type mechanism uint8

const (
	byNone mechanism = iota
	byLoss
	byQueue
	byNetem
)

// mechanisms says which mechanisms the kernel supports.
type mechanisms struct{ loss, queue, netem bool }

// chooseMechanism returns the mechanism for a rule. A link that only loses
// packets uses a rule of iptables, which costs nothing. Such a rule is not
// possible for outgoing packets, because their sender would get an error. For
// outgoing packets, netem can apply every shape, except that it cannot correct
// the checksums of corrupted packets. netem needs the addresses of the peer.
func (m mechanisms) chooseMechanism(r Rule, out bool) mechanism {
	switch s := r.Shape; {
	case r.Cut == cluster.Hold:
		return byQueue
	case s == cluster.Shape{}:
		return byNone
	case m.loss && !out && s == cluster.Shape{Loss: s.Loss} && s.Loss >= minLoss:
		return byLoss
	case s.Duplicate > 0 && m.queue: // many kernels allow no other netem beside one that duplicates
		return byQueue
	case m.netem && out && !s.Disguise && !slices.Contains(r.Addrs, netip.Addr{}):
		return byNetem
	}
	return byQueue
}

// table returns the rules of one table for iptables-restore, without the
// COMMIT.
func (f family) table(name string, ls []line) string {
	var b strings.Builder
	fmt.Fprintf(&b, "*%s\n:%s - [0:0]\n:%s - [0:0]\n", name, chainIn, chainOut)
	for _, l := range ls {
		switch {
		case l.table != name:
		case !l.addr.IsValid():
			fmt.Fprintf(&b, "-A %s -j %s\n", l.chain, l.target)
		case f.matches(l.addr):
			side := "-s"
			if l.chain == chainOut {
				side = "-d"
			}
			fmt.Fprintf(&b, "-A %s %s %s -j %s\n", l.chain, side, l.addr, l.target)
		}
	}
	return b.String()
}
