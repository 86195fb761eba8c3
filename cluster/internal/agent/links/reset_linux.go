package links

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// These constants and layouts come from linux/inet_diag.h.
const (
	sockDiagByFamily = 20
	sockDestroy      = 21
	// diagID is the size of inet_diag_sockid. diagMessage is the size of
	// inet_diag_msg up to the end of this id.
	diagID      = 48
	diagMessage = 72
)

// anyButListening is the set of TCP states in which a connection has a peer.
const anyButListening = 0xfff &^ (1<<10 | 1<<7) // not LISTEN, not CLOSE

// reset closes all TCP connections between this network namespace and the given
// addresses, and returns their number. If the link between the two ends is
// open, both ends notice that the connection is closed.
func reset(peers []netip.Addr) (n int, err error) {
	return closeConnections(func(a netip.AddrPort) bool { return slices.Contains(peers, a.Addr()) })
}

func closeConnections(doomed func(remote netip.AddrPort) bool) (n int, err error) {
	s, err := openSocket(unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return 0, err
	}
	defer s.close()
	for _, af := range []uint8{unix.AF_INET, unix.AF_INET6} {
		var ids [][]byte
		err := s.request(diagRequest(sockDiagByFamily, unix.NLM_F_DUMP, af, anyButListening, make([]byte, diagID)), func(_ uint16, b []byte) {
			if id, remote, ok := diagSocket(b); ok && doomed(remote) {
				ids = append(ids, id)
			}
		})
		if err != nil {
			return n, fmt.Errorf("list TCP connections: %w", err)
		}
		for _, id := range ids {
			err := s.request(diagRequest(sockDestroy, unix.NLM_F_ACK, af, anyButListening, id), nil)
			if err != nil && !errors.Is(err, unix.ENOENT) { // the connection has ended by itself
				return n, fmt.Errorf("destroy TCP connection: %w", err)
			}
			n++
		}
	}
	return n, nil
}

// diagRequest returns a request about TCP sockets: the kernel's structure
// inet_diag_req_v2.
func diagRequest(kind, flags int, af uint8, states uint32, id []byte) []byte {
	var m message
	at := m.addHeader(kind, flags)
	m.b = append(m.b, af, unix.IPPROTO_TCP, 1<<(diagInfo-1), 0)
	m.b = binary.NativeEndian.AppendUint32(m.b, states)
	m.b = append(m.b, id...)
	m.setLength(at)
	return m.b
}

// diagSocket returns the socket's id and the peer's address from an
// inet_diag_msg.
func diagSocket(b []byte) (id []byte, remote netip.AddrPort, ok bool) {
	if len(b) < diagMessage {
		return nil, remote, false
	}
	id = slices.Clone(b[4 : 4+diagID])
	addr := netip.AddrFrom4([4]byte(id[20:]))
	if b[0] == unix.AF_INET6 {
		addr = netip.AddrFrom16([16]byte(id[20:])).Unmap()
	}
	return id, netip.AddrPortFrom(addr, binary.BigEndian.Uint16(id[2:])), true
}

// probeReset opens a connection and resets it, to test whether the kernel
// supports this.
func probeReset() error {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	defer l.Close()
	c, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		return err
	}
	defer c.Close()
	here := l.Addr().(*net.TCPAddr).AddrPort()
	if _, err := closeConnections(func(a netip.AddrPort) bool { return a == here }); err != nil {
		return err
	}
	if err := c.SetReadDeadline(time.Now().Add(time.Second)); err != nil {
		return err
	}
	if _, err := c.Read(make([]byte, 1)); !errors.Is(err, unix.ECONNABORTED) && !errors.Is(err, unix.ECONNRESET) {
		return fmt.Errorf("a destroyed connection goes on: %v", err)
	}
	return nil
}
