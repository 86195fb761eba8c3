package links

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"time"
)

// These constants determine how often an address gets an echo request, and how
// long ping waits for the answers.
const (
	pingTries = 10
	pingEvery = 200 * time.Millisecond
)

// ping sends ICMP echo requests, and returns the addresses that have answered.
// The kernel of a container answers, so the container itself needs no program
// for this. ping supports only IPv4.
func ping(ctx context.Context, to []netip.Addr) ([]netip.Addr, error) {
	answered := []netip.Addr{}
	c, err := net.ListenPacket("ip4:icmp", "0.0.0.0")
	if err != nil {
		return answered, fmt.Errorf("open socket for echo requests: %w", err)
	}
	defer c.Close()
	request := make([]byte, 16)
	request[0] = 8
	binary.BigEndian.PutUint64(request[4:], rand.Uint64())
	binary.BigEndian.PutUint16(request[2:], ^foldSum(addWords(0, request)))
	buf := make([]byte, 1500)
	for range pingTries {
		for _, a := range to {
			if !slices.Contains(answered, a) {
				_, _ = c.WriteTo(request, &net.IPAddr{IP: a.AsSlice()}) // an error means that no answer will come
			}
		}
		if err := c.SetReadDeadline(time.Now().Add(pingEvery)); err != nil {
			return answered, err
		}
		for len(answered) < len(to) {
			n, from, err := c.ReadFrom(buf)
			if err != nil {
				break
			}
			a, _ := netip.AddrFromSlice(from.(*net.IPAddr).IP.To4())
			if n == len(request) && buf[0] == 0 && string(buf[4:n]) == string(request[4:]) && slices.Contains(to, a) && !slices.Contains(answered, a) {
				answered = append(answered, a)
			}
		}
		if len(answered) == len(to) || ctx.Err() != nil {
			break
		}
	}
	return answered, ctx.Err()
}
