package links

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/internal/agent"
)

// probeKernel tests mechanisms that the kernel may lack. probeKernel runs
// before there are any rules.
func (p *part) probeKernel(f *Facts) {
	say := func(err error) string {
		if err == nil {
			return ""
		}
		return err.Error()
	}
	f.NoQueue = say(p.probeQueue(f.Addrs))
	f.NoNetem = say(probeNetem())
	if f.NoNetem == "" {
		p.netem.removeLeftovers()
	}
	f.NoReset = say(probeReset())
	_, err := connections(context.Background(), agent.None{})
	f.NoConnections = say(err)
	f.NoLoss = say(p.firewall.prepareLoss(0.5))
	p.mechanisms = f.mechanisms()
}

// probeQueue tests the queues by sending a packet through one.
func (p *part) probeQueue(addrs []netip.Addr) error {
	if err := p.firewall.queueing; err != nil {
		return err
	}
	var err error
	if p.engine == nil {
		p.engine, err = newEngine(uint64(time.Now().UnixNano()))
		if err != nil {
			return err
		}
	}
	target, ok := neighbour(addrs)
	if !ok {
		return errors.New("node has no IPv4 address to exercise the packet queue with")
	}
	rule := Rule{Peer: "nobody", Addrs: []netip.Addr{target}, Shape: cluster.Shape{Loss: 1, Duplicate: 1}}
	if err := p.changeRules(Rules{Out: []Rule{rule}}); err != nil {
		return err
	}
	counted := p.checkQueueGetsPacket(target)
	return errors.Join(counted, p.changeRules(Rules{}))
}

// checkQueueGetsPacket sends a packet to an address, and returns an error if no
// queue gets this packet.
func (p *part) checkQueueGetsPacket(target netip.Addr) error {
	c, err := net.DialUDP("udp4", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(target, 9)))
	if err != nil {
		return fmt.Errorf("exercise the packet queue: %w", err)
	}
	defer c.Close()
	if _, err := c.Write([]byte("capstan")); err != nil {
		return fmt.Errorf("exercise the packet queue: %w", err)
	}
	for end := time.Now().Add(time.Second); time.Now().Before(end); time.Sleep(100 * time.Microsecond) {
		if p.engine.packetCount(laneOut, "nobody") > 0 {
			return nil
		}
	}
	return errors.New("the kernel's packet queue passes packets by")
}

// neighbour returns another address on the node's own network, for a test
// packet that never leaves the node.
func neighbour(addrs []netip.Addr) (netip.Addr, bool) {
	for _, a := range addrs {
		if a.Is4() {
			b := a.As4()
			b[3] ^= 1
			return netip.AddrFrom4(b), true
		}
	}
	return netip.Addr{}, false
}

// removeLeftovers removes what a killed agent has left.
func (n netem) removeLeftovers() {
	for _, d := range n.devices {
		if out, err := runCommand("tc", "qdisc", "show", "dev", d, "root"); err == nil && strings.HasPrefix(out, "qdisc htb 1: root") {
			// Ignore errors: the first change of a link's shape would report
			// them.
			_, _ = runCommand("tc", "qdisc", "del", "dev", d, "root")
		}
	}
}

// netemDelay is the delay of the packet that tests netem.
const netemDelay = 5 * time.Millisecond

// probeNetem builds the real tree of qdiscs on the loopback interface, and delays a packet to an address that no server uses.
func probeNetem() error {
	root, err := runCommand("tc", "qdisc", "show", "dev", "lo", "root")
	if err != nil {
		return err
	}
	if root != "" && !strings.Contains(root, " 0: ") { // the kernel's default has the handle 0
		return fmt.Errorf("try netem: lo already has a qdisc: %s", strings.TrimSpace(root))
	}
	lo, at := netem{devices: []string{"lo"}}, netip.MustParseAddr("127.99.97.112")
	_, commands := lo.changeCommands([]Rule{{Addrs: []netip.Addr{at}, Shape: cluster.Shape{Delay: netemDelay}}})
	tc, err := loadBatch(commands)
	if err != nil {
		return err
	}
	defer lo.removeLeftovers()
	if err := tc.commit(); err != nil {
		return err
	}
	c, err := net.ListenUDP("udp4", &net.UDPAddr{IP: at.AsSlice()})
	if err != nil {
		return err
	}
	defer c.Close()
	start := time.Now()
	if _, err := c.WriteTo([]byte("capstan"), c.LocalAddr()); err != nil {
		return err
	}
	if err := c.SetReadDeadline(start.Add(time.Second)); err != nil {
		return err
	}
	if _, err := c.Read(make([]byte, 16)); err != nil {
		return err
	}
	if took := time.Since(start); took < netemDelay {
		return fmt.Errorf("netem does not delay: a packet took %v", took)
	}
	return nil
}
