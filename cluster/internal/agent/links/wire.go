// Package links is the part of the agent that cuts and shapes the links of one
// node. This part runs in the node's network namespace. The agent cuts links
// with iptables, and shapes them with tc netem or by delaying packets in its
// own queue. The agent also sends and counts the canary packets that prove the
// result.
package links

import (
	"fmt"
	"net/netip"
	"time"

	"github.com/capstan-dev/capstan/cluster"
)

// These verbs are the requests about links that the agent serves.
const (
	// VerbHello takes a Hello, prepares everything and answers with the Facts.
	VerbHello = "links.hello"
	// VerbLoad takes the Rules of a node and prepares them. VerbCommit
	// activates the prepared rules. Its answer has the type Done. VerbAbort
	// discards the prepared rules.
	VerbLoad   = "links.load"
	VerbCommit = "links.commit"
	VerbAbort  = "links.abort"
	// VerbCounters answers with the Counts.
	VerbCounters = "links.counters"
	// VerbSend takes a CanaryBatch and sends it. VerbSeen takes the nonce of a
	// batch and answers with []Arrival. VerbForget takes the nonce of a batch
	// and deletes the data about it.
	VerbSend   = "links.send"
	VerbSeen   = "links.seen"
	VerbForget = "links.forget"
	// VerbPing takes a list of addresses and answers with those that have
	// answered an ICMP echo request.
	VerbPing = "links.ping"
	// VerbReset takes a list of addresses, closes all connections to them, and
	// answers with the number of these connections.
	VerbReset = "links.reset"
	// VerbConnections answers with []Connection.
	VerbConnections = "links.connections"
	// VerbDial takes []Dial, and answers for each whether it has connected.
	VerbDial = "links.dial"
)

// Connection is a TCP connection of the node, which may have been closed within the last minute.
type Connection struct {
	Port   uint16
	Remote netip.AddrPort
	// Accepted is false if this node is the caller.
	Accepted bool
	// Written is how many bytes the node's program has handed to the kernel.
	Written     uint64
	SegmentSize int
}

// Dial asks for a TCP connection that sends nothing, and stays open for some seconds.
type Dial struct {
	To          netip.AddrPort
	SegmentSize int
	Within      time.Duration
}

// Hello tells the agent about its node.
type Hello struct {
	Name string
	// Port is the UDP port of the canaries.
	Port int
	// CanariesOnly is true if the agent gets no rules. It then needs no privileges.
	CanariesOnly bool
}

// MaxName is the maximum length of the name in a Hello.
const MaxName = textSize

// Facts contains the properties of the kernel and the network that the agent
// has found out.
type Facts struct {
	// V4 and V6 are true if that IP version can be cut. Why explains what is
	// missing.
	V4, V6 bool
	Why    string
	// Kind is the variant of iptables that works, "nft" or "legacy".
	Kind string
	// Each of these fields explains why a mechanism does not work, and is empty
	// if it works. The mechanisms are the agent's queue for packets (NoQueue),
	// tc netem (NoNetem), random loss in iptables (NoLoss), the reset of
	// connections (NoReset), and their list (NoConnections).
	NoQueue, NoNetem, NoLoss, NoReset, NoConnections string
	// Addrs are all addresses of the node, including link-local ones, but
	// without those of its loopback interface.
	Addrs []netip.Addr
}

func (f Facts) mechanisms() mechanisms {
	return mechanisms{loss: f.NoLoss == "", queue: f.NoQueue == "", netem: f.NoNetem == ""}
}

// Netem returns true if outgoing packets can be shaped by tc netem.
func (f Facts) Netem() bool { return f.mechanisms().netem }

// ShapesByNetem returns true if the node leaves a shape of outgoing packets to tc netem.
func (f Facts) ShapesByNetem(s cluster.Shape) bool {
	return f.mechanisms().chooseMechanism(Rule{Shape: s}, true) == byNetem
}

// Supports returns an error if the node cannot apply the rule to outgoing (out
// is true) or incoming packets.
func (f Facts) Supports(r Rule, out bool) error {
	if f.mechanisms().chooseMechanism(r, out) == byQueue && f.NoQueue != "" {
		return fmt.Errorf("tc netem cannot do it here, and packets cannot be queued: %s", f.NoQueue)
	}
	return nil
}

// Mechanism describes how the node implements the rule.
func (f Facts) Mechanism(r Rule, out bool) string {
	return map[mechanism]string{
		byNone: "iptables", byLoss: "iptables statistic", byQueue: "NFQUEUE", byNetem: "tc netem",
	}[f.mechanisms().chooseMechanism(r, out)]
}

// Rules are the desired state of all links of one node. The zero value has no
// faults.
type Rules struct {
	// In lists the rules for links that end at this node. Out lists the rules
	// for links that begin at this node. Of the two nodes of a link, only the
	// one that can apply a rule gets this rule.
	In, Out []Rule
	// Detours are ports of the host that lead to nodes from which this node is cut off.
	// The node cannot connect to these ports.
	Detours []Detour
	// Friends are the addresses of all other nodes.
	Friends []netip.Addr
}

// Detour is a published port of the host.
type Detour struct {
	At       netip.AddrPort
	Protocol string // tcp, udp or sctp
}

// Rule is the desired state of the link to or from one peer.
type Rule struct {
	Peer string
	// Addrs are the peer's addresses. The zero address stands for every address except Friends.
	Addrs []netip.Addr
	Cut   cluster.Cut
	Shape cluster.Shape
}

// Done is the result of a commit.
type Done struct {
	// At is the time of the commit by CLOCK_MONOTONIC in nanoseconds. All
	// containers of a host share this clock.
	At int64
	// Overflow is how many packets of held links were dropped because too many
	// packets were waiting.
	Overflow uint64
}

// Counts contains the number of packets that matched the rules in force, by
// peer.
type Counts struct{ In, Out map[string]uint64 }

// CanaryBatch is a request to send canaries.
type CanaryBatch struct {
	Nonce   string
	Targets []netip.Addr
	// Count is the number of canaries to each target. The canaries are spread
	// over Millis milliseconds.
	Count, Millis int
}

// Arrival describes the canaries of a batch that arrived from one sender over one IP version.
type Arrival struct {
	From string
	V6   bool
	// First and Last are the arrival times of the first and the last canary, by
	// CLOCK_MONOTONIC in nanoseconds.
	First, Last int64
	cluster.Quality
}
