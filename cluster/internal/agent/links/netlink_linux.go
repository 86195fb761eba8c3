package links

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// message builds a sequence of netlink messages.
type message struct{ b []byte }

// begin starts a netfilter message, and returns its position for setLength.
func (m *message) begin(subsystem, kind, flags int, af uint8, resource uint16) int {
	at := m.addHeader(subsystem<<8|kind, flags)
	m.b = append(m.b, af, 0)
	m.b = binary.BigEndian.AppendUint16(m.b, resource)
	return at
}

// addHeader starts a netlink message of any kind, and returns its position for
// setLength.
func (m *message) addHeader(kind, flags int) int {
	at := len(m.b)
	m.b = append(m.b, make([]byte, unix.SizeofNlMsghdr)...)
	binary.NativeEndian.PutUint16(m.b[at+4:], uint16(kind))
	binary.NativeEndian.PutUint16(m.b[at+6:], uint16(flags|unix.NLM_F_REQUEST))
	return at
}

func (m *message) setLength(at int) { binary.NativeEndian.PutUint32(m.b[at:], uint32(len(m.b)-at)) }

func (m *message) addAttribute(kind int, value []byte) {
	m.b = binary.NativeEndian.AppendUint16(m.b, uint16(4+len(value)))
	m.b = binary.NativeEndian.AppendUint16(m.b, uint16(kind))
	m.b = append(m.b, value...)
	for len(m.b)%4 != 0 {
		m.b = append(m.b, 0)
	}
}

func (m *message) stringAttribute(kind int, s string) { m.addAttribute(kind, append([]byte(s), 0)) }

func (m *message) uint32Attribute(kind int, v uint32) {
	m.addAttribute(kind, binary.BigEndian.AppendUint32(nil, v))
}

// nestedAttribute adds an attribute whose value is a list of attributes. The
// function f adds the attributes of this list.
func (m *message) nestedAttribute(kind int, f func()) {
	at := len(m.b)
	m.b = append(m.b, 0, 0, 0, 0)
	binary.NativeEndian.PutUint16(m.b[at+2:], uint16(kind|unix.NLA_F_NESTED))
	f()
	binary.NativeEndian.PutUint16(m.b[at:], uint16(len(m.b)-at))
}

type socket struct{ fd int }

func openSocket(protocol int) (*socket, error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, protocol)
	if err != nil {
		return nil, os.NewSyscallError("socket", err)
	}
	s := &socket{fd}
	tv := unix.NsecToTimeval(programTimeout.Nanoseconds())
	err = errors.Join(
		unix.Bind(fd, &unix.SockaddrNetlink{Family: unix.AF_NETLINK}),
		unix.SetsockoptTimeval(fd, unix.SOL_SOCKET, unix.SO_RCVTIMEO, &tv))
	if err != nil {
		s.close()
		return nil, fmt.Errorf("prepare netlink socket: %w", err)
	}
	return s, nil
}

func (s *socket) close() { unix.Close(s.fd) }

func (s *socket) send(b []byte) error {
	return os.NewSyscallError("sendto", unix.Sendto(s.fd, b, 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK}))
}

// request sends one request and passes all messages of the answer to f. request
// returns an error from the kernel as a syscall.Errno.
func (s *socket) request(b []byte, f func(kind uint16, payload []byte)) error {
	if err := s.send(b); err != nil {
		return err
	}
	return s.readAnswers(1, f)
}

// readAnswers reads answers until the given number of requests is acknowledged,
// or one has failed.
func (s *socket) readAnswers(acks int, f func(kind uint16, payload []byte)) error {
	buf := make([]byte, 1<<17)
	for start := time.Now(); acks > 0; {
		n, _, err := unix.Recvfrom(s.fd, buf, 0)
		if errors.Is(err, unix.EINTR) && time.Since(start) < programTimeout {
			continue
		}
		if err != nil {
			return os.NewSyscallError("recvfrom", err)
		}
		err = forEachMessage(buf[:n], func(kind uint16, payload []byte) error {
			switch kind {
			case unix.NLMSG_DONE:
				acks--
			case unix.NLMSG_ERROR:
				acks--
				if len(payload) >= 4 {
					if code := int32(binary.NativeEndian.Uint32(payload)); code != 0 {
						return unix.Errno(-code)
					}
				}
			default:
				if f != nil {
					f(kind, payload)
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// forEachMessage calls f for each message of a datagram.
func forEachMessage(b []byte, f func(kind uint16, payload []byte) error) error {
	for len(b) >= unix.SizeofNlMsghdr {
		n := int(binary.NativeEndian.Uint32(b))
		if n < unix.SizeofNlMsghdr || n > len(b) {
			return errors.New("netlink: message is cut off")
		}
		if err := f(binary.NativeEndian.Uint16(b[4:]), b[unix.SizeofNlMsghdr:n]); err != nil {
			return err
		}
		b = b[min((n+3)&^3, len(b)):]
	}
	return nil
}

func forEachAttribute(b []byte, f func(kind uint16, value []byte)) {
	for len(b) >= 4 {
		n := int(binary.NativeEndian.Uint16(b))
		if n < 4 || n > len(b) {
			return
		}
		f(binary.NativeEndian.Uint16(b[2:])&^(unix.NLA_F_NESTED|unix.NLA_F_NET_BYTEORDER), slices.Clip(b[4:n]))
		b = b[min((n+3)&^3, len(b)):]
	}
}
