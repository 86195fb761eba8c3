package docker

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"math/bits"
	"net"
	"net/netip"
	"os"
	"strings"

	"github.com/docker/docker/api/types/network"
)

// Each run gets a /24 subnet of 10.128.0.0/9. Neither Docker's own pools nor
// home networks use this range by default. The last number of an address is 1
// for the gateway, and 11 or more for the nodes.
const (
	subnets    = 1 << 15
	gateway    = 1
	selfNode   = 2 // the container of this process
	firstNode  = 11
	maxNodes   = 240
	poolTrials = 32
)

var errNoSubnet = errors.New("no free subnet in 10.128.0.0/9")

// subnetPair contains the IPv4 and the IPv6 subnet of a run's network.
type subnetPair struct {
	v4, v6 netip.Prefix
}

func subnetsOf(n uint32) subnetPair {
	hi, lo := byte(128+n>>8&127), byte(n)
	v6 := [16]byte{0: 0xfd, 1: 0xca, 2: 0x95, 3: 0x7a, 4: hi, 5: lo}
	return subnetPair{
		v4: netip.PrefixFrom(netip.AddrFrom4([4]byte{10, hi, lo, 0}), 24),
		v6: netip.PrefixFrom(netip.AddrFrom16(v6), 64),
	}
}

// gateways returns the addresses of the host in the network.
func (p subnetPair) gateways(v6 bool) []netip.Addr {
	gs := []netip.Addr{addressIn(p.v4, gateway)}
	if v6 {
		gs = append(gs, addressIn(p.v6, gateway))
	}
	return gs
}

// addressIn returns the n-th address of a subnet.
func addressIn(p netip.Prefix, n int) netip.Addr {
	b := p.Addr().AsSlice()
	b[len(b)-1] = byte(n)
	a, _ := netip.AddrFromSlice(b)
	return a
}

// createNetwork creates the run's network on a free subnet. The first subnet
// that it tries depends on the run, so that parallel runs rarely choose the
// same one. If the engine reports an overlap, createNetwork tries the next
// subnet.
func (e *Engine) createNetwork(ctx context.Context, name, runID string, labels map[string]string, v6 bool) (string, subnetPair, error) {
	taken, err := e.takenSubnets(ctx)
	if err != nil {
		return "", subnetPair{}, err
	}
	h := fnv.New32a()
	h.Write([]byte(runID))
	trials := 0
	for i := uint32(0); i < subnets && trials < poolTrials; i++ {
		p := subnetsOf((h.Sum32() + i) % subnets)
		if overlaps(p.v4, taken) || overlaps(p.v6, taken) {
			continue
		}
		trials++
		id, err := e.tryNetwork(ctx, name, p, labels, v6)
		if err == nil {
			return id, p, nil
		}
		if !strings.Contains(strings.ToLower(err.Error()), "overlap") {
			return "", subnetPair{}, fmt.Errorf("create network %s: %w", name, err)
		}
	}
	return "", subnetPair{}, fmt.Errorf("create network %s: %w", name, errNoSubnet)
}

func (e *Engine) tryNetwork(ctx context.Context, name string, p subnetPair, labels map[string]string, v6 bool) (string, error) {
	config := []network.IPAMConfig{{Subnet: p.v4.String(), Gateway: addressIn(p.v4, gateway).String()}}
	if v6 {
		config = append(config, network.IPAMConfig{Subnet: p.v6.String(), Gateway: addressIn(p.v6, gateway).String()})
	}
	made, err := e.api.NetworkCreate(ctx, name, network.CreateOptions{
		Driver: "bridge", EnableIPv6: &v6, Labels: labels,
		IPAM: &network.IPAM{Driver: "default", Config: config},
	})
	return made.ID, err
}

// takenSubnets returns the subnets of the engine's networks and of this
// machine.
func (e *Engine) takenSubnets(ctx context.Context) ([]netip.Prefix, error) {
	nets, err := e.api.NetworkList(ctx, network.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("list networks: %w", err)
	}
	var taken []netip.Prefix
	add := func(s string) {
		if p, err := netip.ParsePrefix(s); err == nil {
			taken = append(taken, p.Masked())
		}
	}
	for _, n := range nets {
		for _, c := range n.IPAM.Config {
			add(c.Subnet)
		}
	}
	if addrs, err := net.InterfaceAddrs(); err == nil && !e.isRemote() {
		for _, a := range addrs {
			add(a.String())
		}
		routes, _ := os.ReadFile("/proc/net/route") // only Linux has it
		taken = append(taken, routedSubnets(string(routes))...)
	}
	return taken, nil
}

// routedSubnets reads the kernel's table of routes, so that a run hides no part of a VPN.
// It leaves out routes that are so wide that no subnet would remain.
func routedSubnets(table string) (all []netip.Prefix) {
	for line := range strings.Lines(table) {
		var skip string
		var to, mask uint32
		_, err := fmt.Sscanf(line, "%s %x %s %s %s %s %s %x", &skip, &to, &skip, &skip, &skip, &skip, &skip, &mask)
		if length := bits.OnesCount32(mask); err == nil && length > 9 {
			all = append(all, netip.PrefixFrom(netip.AddrFrom4([4]byte(binary.NativeEndian.AppendUint32(nil, to))), length))
		}
	}
	return all
}

func overlaps(p netip.Prefix, taken []netip.Prefix) bool {
	for _, t := range taken {
		if p.Overlaps(t) {
			return true
		}
	}
	return false
}
