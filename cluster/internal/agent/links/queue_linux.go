package links

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// These constants come from linux/netfilter/nfnetlink_queue.h.
const (
	nfqPacket  = 0
	nfqVerdict = 1
	nfqConfig  = 2

	nfqaPacketHeader  = 1
	nfqaVerdictHeader = 2
	nfqaPayload       = 10
	nfqaCapLen        = 13

	nfqaConfigCommand = 1
	nfqaConfigParams  = 2
	nfqaConfigMaxLen  = 3
	nfqaConfigMask    = 4
	nfqaConfigFlags   = 5

	nfqBind       = 1
	nfqCopyPacket = 2
	nfqFailOpen   = 1 << 0
	nfqGSO        = 1 << 2

	nfDrop, nfAccept = 0, 1
)

const (
	// queueLength is the maximum number of packets that wait in the kernel.
	queueLength = 200_000
	// queueBuffer is the size of the socket's receive buffer in bytes.
	queueBuffer = 32 << 20
	// batchSize is how many packets are read at once.
	batchSize = 32
	// wholePacket and headersOnly are the number of bytes that are read of each
	// packet.
	wholePacket, headersOnly = 0xffff, 64
)

// queue is an NFQUEUE, in which packets wait in the kernel for a verdict.
type queue struct {
	*socket
	number   uint16
	buffers  [batchSize][]byte
	headers  [batchSize]mmsghdr
	vectors  [batchSize]unix.Iovec
	verdicts message
	copying  uint32
	open     bool
}

type mmsghdr struct {
	unix.Msghdr
	n uint32
	_ uint32
}

// packet is a packet as the kernel reports it.
type packet struct {
	id   uint32
	size int    // size of the whole packet
	data []byte // the beginning of the packet; valid until the next read
}

// openQueue opens a queue. The kernel may merge several segments into one
// packet. If keepMerged is true, these segments stay merged.
func openQueue(number uint16, keepMerged bool) (*queue, error) {
	s, err := openSocket(unix.NETLINK_NETFILTER)
	if err != nil {
		return nil, err
	}
	q := &queue{socket: s, number: number}
	if err := q.configure(keepMerged); err != nil {
		s.close()
		return nil, fmt.Errorf("open packet queue %d: %w", number, err)
	}
	for i := range q.buffers {
		q.buffers[i] = make([]byte, wholePacket+1024)
		q.vectors[i].Base = &q.buffers[i][0]
		q.vectors[i].SetLen(len(q.buffers[i]))
		q.headers[i].Iov = &q.vectors[i]
		q.headers[i].SetIovlen(1)
	}
	return q, nil
}

func (q *queue) configure(keepMerged bool) error {
	flags := uint32(nfqFailOpen)
	if keepMerged {
		flags |= nfqGSO
	}
	steps := []func(*message){
		func(m *message) { m.addAttribute(nfqaConfigCommand, []byte{nfqBind, 0, 0, 0}) },
		func(m *message) { m.uint32Attribute(nfqaConfigMaxLen, queueLength) },
		func(m *message) { m.uint32Attribute(nfqaConfigMask, flags); m.uint32Attribute(nfqaConfigFlags, flags) },
		func(m *message) { m.addAttribute(nfqaConfigParams, copyParams(headersOnly)) },
	}
	for _, step := range steps {
		if err := q.request(q.config(unix.NLM_F_ACK, step), nil); err != nil {
			return err
		}
	}
	q.copying, q.open = headersOnly, true
	// The kernel may refuse this buffer size to a container without rights on
	// the host. With the smaller buffer, more packets are lost in a burst.
	if unix.SetsockoptInt(q.fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, queueBuffer) != nil {
		_ = unix.SetsockoptInt(q.fd, unix.SOL_SOCKET, unix.SO_RCVBUF, queueBuffer)
	}
	return errors.Join(
		os.NewSyscallError("setsockopt", unix.SetsockoptInt(q.fd, unix.SOL_NETLINK, unix.NETLINK_NO_ENOBUFS, 1)),
		os.NewSyscallError("fcntl", unix.SetNonblock(q.fd, true)))
}

func copyParams(n uint32) []byte { return append(binary.BigEndian.AppendUint32(nil, n), nfqCopyPacket) }

func (q *queue) config(flags int, f func(*message)) []byte {
	var m message
	at := m.begin(unix.NFNL_SUBSYS_QUEUE, nfqConfig, flags, unix.AF_UNSPEC, q.number)
	f(&m)
	m.setLength(at)
	return m.b
}

// setCopying sets how many bytes of each packet are read. `open` says what
// happens to packets when the queue is full: if `open` is true, they pass,
// otherwise they are lost.
func (q *queue) setCopying(copying uint32, open bool) error {
	if copying == q.copying && open == q.open {
		return nil
	}
	q.copying, q.open = copying, open
	flags := uint32(0)
	if open {
		flags = nfqFailOpen
	}
	return errors.Join(
		q.send(q.config(0, func(m *message) { m.addAttribute(nfqaConfigParams, copyParams(copying)) })),
		q.send(q.config(0, func(m *message) {
			m.uint32Attribute(nfqaConfigMask, nfqFailOpen)
			m.uint32Attribute(nfqaConfigFlags, flags)
		})))
}

// readPackets calls f for each waiting packet, and returns their number.
func (q *queue) readPackets(f func(packet)) int {
	n, _, errno := unix.Syscall6(unix.SYS_RECVMMSG, uintptr(q.fd), uintptr(unsafe.Pointer(&q.headers[0])), batchSize, unix.MSG_DONTWAIT, 0, 0)
	if errno != 0 {
		return 0 // nothing is there
	}
	for i := range int(n) {
		_ = forEachMessage(q.buffers[i][:q.headers[i].n], func(kind uint16, payload []byte) error {
			if kind == unix.NFNL_SUBSYS_QUEUE<<8|nfqPacket && len(payload) >= 4 {
				f(parsePacket(payload[4:]))
			}
			return nil
		})
	}
	return int(n)
}

func parsePacket(b []byte) (p packet) {
	forEachAttribute(b, func(kind uint16, value []byte) {
		switch {
		case kind == nfqaPacketHeader && len(value) >= 4:
			p.id = binary.BigEndian.Uint32(value)
		case kind == nfqaPayload:
			p.data, p.size = value, max(p.size, len(value))
		case kind == nfqaCapLen && len(value) >= 4:
			p.size = max(p.size, int(binary.BigEndian.Uint32(value)))
		}
	})
	return p
}

// addVerdict adds the verdict for a packet. If data is not nil, data replaces
// the packet's content.
func (q *queue) addVerdict(id uint32, verdict uint32, data []byte) {
	m := &q.verdicts
	at := m.begin(unix.NFNL_SUBSYS_QUEUE, nfqVerdict, 0, unix.AF_UNSPEC, q.number)
	m.b = binary.NativeEndian.AppendUint16(m.b, 12)
	m.b = binary.NativeEndian.AppendUint16(m.b, nfqaVerdictHeader)
	m.b = binary.BigEndian.AppendUint32(m.b, verdict)
	m.b = binary.BigEndian.AppendUint32(m.b, id)
	if data != nil {
		m.addAttribute(nfqaPayload, data)
	}
	m.setLength(at)
	if len(m.b) > 1<<14 {
		q.flush()
	}
}

// flush sends all added verdicts.
func (q *queue) flush() {
	if len(q.verdicts.b) == 0 {
		return
	}
	// Ignore errors: a packet may have disappeared with its interface.
	_ = q.send(q.verdicts.b)
	q.verdicts.b = q.verdicts.b[:0]
}
