package links

import (
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/capstan-dev/capstan/internal/agent"
)

// These numbers and offsets come from linux/inet_diag.h and linux/tcp.h.
const (
	diagInfo       = 2
	stateListening = 10
	anyState       = 0xfff
	atSendQueue    = 60  // in inet_diag_msg
	atSegmentSize  = 16  // in tcp_info
	atBytesAcked   = 120 // in tcp_info
)

// maxConnections limits an answer. A node may have any number.
const maxConnections = 4096

// connections lists the TCP connections to other hosts. Of the closed ones, it keeps one for each address that was called.
func connections(context.Context, agent.None) (all []Connection, err error) {
	s, err := openSocket(unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return nil, err
	}
	defer s.close()
	for _, af := range []uint8{unix.AF_INET, unix.AF_INET6} {
		listening, called := map[uint16]bool{}, map[netip.AddrPort]bool{}
		err := s.request(diagRequest(sockDiagByFamily, unix.NLM_F_DUMP, af, anyState, make([]byte, diagID)), func(_ uint16, b []byte) {
			id, remote, ok := diagSocket(b)
			if !ok {
				return
			}
			c := Connection{Port: binary.BigEndian.Uint16(id), Remote: remote}
			c.Accepted = listening[c.Port]
			isOpen := c.readInfo(b)
			switch {
			case b[1] == stateListening: // the kernel lists these first
				listening[c.Port] = true
			case remote.Addr().IsLoopback(), len(all) == maxConnections:
			case isOpen, !c.Accepted && !called[remote]:
				all, called[remote] = append(all, c), true
			}
		})
		if err != nil {
			return nil, fmt.Errorf("list TCP connections: %w", err)
		}
	}
	return all, nil
}

// readInfo returns false for a socket that is only a remnant, or not yet complete.
func (c *Connection) readInfo(message []byte) bool {
	for b := message[diagMessage:]; len(b) >= unix.SizeofRtAttr; {
		size, kind := int(binary.NativeEndian.Uint16(b)), binary.NativeEndian.Uint16(b[2:])
		if size < unix.SizeofRtAttr || size > len(b) {
			break
		}
		if info := b[unix.SizeofRtAttr:size]; kind == diagInfo && len(info) >= atBytesAcked+8 {
			c.SegmentSize = int(binary.NativeEndian.Uint32(info[atSegmentSize:]))
			c.Written = binary.NativeEndian.Uint64(info[atBytesAcked:]) + uint64(binary.NativeEndian.Uint32(message[atSendQueue:]))
			return true
		}
		b = b[min(len(b), (size+3)&^3):]
	}
	return false
}

// dialedFor is how long the other end can be asked about a Dial.
const dialedFor = 5 * time.Second

func dial(ctx context.Context, all []Dial) (connected []bool, _ error) {
	connected = make([]bool, len(all))
	var wg sync.WaitGroup
	for i, d := range all {
		dialer := net.Dialer{Timeout: d.Within, Control: func(_, _ string, c syscall.RawConn) (err error) {
			_ = c.Control(func(fd uintptr) { err = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_MAXSEG, d.SegmentSize) })
			return err
		}}
		wg.Go(func() {
			if c, err := dialer.DialContext(ctx, "tcp", d.To.String()); err == nil {
				connected[i] = true
				time.AfterFunc(d.Within+dialedFor, func() { c.Close() })
			}
		})
	}
	wg.Wait()
	return connected, nil
}
