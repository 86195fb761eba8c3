package links

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/capstan-dev/capstan/cluster"
)

// engine reads packets from the kernel's queues. Then engine delivers, delays,
// changes or drops each packet according to the shape of its link. The engine
// uses a single thread.
//
// Incoming packets wait in the kernel. Outgoing packets are taken from their
// socket at once and sent again later. If outgoing packets waited in the
// kernel, they would fill the buffer of their socket, and the node could send
// almost nothing.
type engine struct {
	in, out *queue
	inject  *injector
	event   int

	mu     sync.Mutex // guards the fields below
	shaper shaper
	lanes  [2]map[netip.Addr]*lane // the lanes for incoming and outgoing packets
}

const laneIn, laneOut = 0, 1

// newEngine opens the queues and starts the thread, which runs as long as the
// process. Without rules, the thread is idle.
func newEngine(seed uint64) (e *engine, err error) {
	e = &engine{event: -1}
	e.shaper.rng = rand.New(rand.NewPCG(seed, 0))
	e.inject, err = newInjector()
	if err != nil {
		return nil, err
	}
	e.in, err = openQueue(queueIn, true)
	if err != nil {
		return nil, err
	}
	// The kernel must not merge outgoing packets, because they are sent again
	// in the same size.
	e.out, err = openQueue(queueOut, false)
	if err != nil {
		return nil, err
	}
	if err := e.out.setCopying(wholePacket, true); err != nil {
		return nil, fmt.Errorf("prepare packet queue: %w", err)
	}
	e.event, err = unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK)
	if err != nil {
		return nil, os.NewSyscallError("eventfd", err)
	}
	go e.loop()
	return e, nil
}

// setLanes replaces the rules for the links that use the queues. If a link held
// packets and is open now, its packets are delivered. If the link is cut now,
// the held packets are dropped.
func (e *engine) setLanes(in, out []Rule) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	now := Clock()
	whole, hold := false, false
	for dir, rules := range [][]Rule{in, out} {
		old := e.peers(dir)
		lanes := map[netip.Addr]*lane{}
		for _, r := range rules {
			l := old[r.Peer]
			if l == nil {
				l = &lane{peer: r.Peer}
			}
			delete(old, r.Peer)
			e.change(l, r, now)
			whole = whole || r.Shape.Corrupt > 0 || r.Shape.Duplicate > 0
			hold = hold || l.hold
			for _, a := range r.Addrs {
				lanes[a] = l
			}
		}
		for _, l := range old {
			e.shaper.releasePackets(l, now, true)
		}
		e.lanes[dir] = lanes
	}
	copying := uint32(headersOnly)
	if whole {
		copying = wholePacket
	}
	err := errors.Join(e.in.setCopying(copying, !hold), e.out.setCopying(wholePacket, !hold))
	return errors.Join(err, e.wakeThread())
}

// peers returns the lanes of one direction, by the names of their
// peers.
func (e *engine) peers(dir int) map[string]*lane {
	m := map[string]*lane{}
	for _, l := range e.lanes[dir] {
		m[l.peer] = l
	}
	return m
}

func (e *engine) change(l *lane, r Rule, now int64) {
	hold := r.Cut == cluster.Hold
	switch {
	case r.Cut == cluster.Drop, r.Cut == cluster.Reject:
		for _, p := range e.shaper.discard(l) {
			e.dropPacket(p)
		}
	case l.hold && !hold:
		e.shaper.releasePackets(l, now, false)
	}
	l.hold, l.shape = hold, r.Shape
}

func (e *engine) dropPacket(p waitingPacket) {
	if !p.reinjected {
		e.in.addVerdict(p.id, nfDrop, nil)
	}
}

// takeOverflow returns how many packets were dropped since the last call
// because there was no space to hold them.
func (e *engine) takeOverflow() (n uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	n, e.shaper.overflow = e.shaper.overflow, 0
	return n
}

// packetCount returns how many packets a lane has seen.
func (e *engine) packetCount(dir int, peer string) uint64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	if l := e.peers(dir)[peer]; l != nil {
		return l.count
	}
	return 0
}

// wakeThread wakes the thread, so that it looks at the changed lanes.
func (e *engine) wakeThread() error {
	_, err := unix.Write(e.event, binary.NativeEndian.AppendUint64(nil, 1))
	return os.NewSyscallError("write", err)
}

func (e *engine) loop() {
	runtime.LockOSThread()
	// Otherwise the kernel would extend each sleep by up to 50 µs.
	_ = unix.Prctl(unix.PR_SET_TIMERSLACK, 1, 0, 0, 0)
	fds := []unix.PollFd{{Fd: int32(e.in.fd), Events: unix.POLLIN}, {Fd: int32(e.out.fd), Events: unix.POLLIN}, {Fd: int32(e.event), Events: unix.POLLIN}}
	var event [8]byte
	for {
		// The only possible error is an interruption.
		_, _ = unix.Ppoll(fds, e.timeout(), nil)
		if fds[2].Revents != 0 {
			_, _ = unix.Read(e.event, event[:])
		}
		e.processPackets()
	}
}

// timeout returns the time until the next packet is due, or nil if none waits.
func (e *engine) timeout() *unix.Timespec {
	e.mu.Lock()
	defer e.mu.Unlock()
	at, ok := e.shaper.nextDue()
	if !ok {
		return nil
	}
	ts := unix.NsecToTimespec(max(at-Clock(), 0))
	return &ts
}

// processPackets reads all available packets and releases those that are due.
func (e *engine) processPackets() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.releaseDue()
	e.in.readPackets(func(p packet) { e.handlePacket(laneIn, p) })
	e.out.readPackets(func(p packet) { e.handlePacket(laneOut, p) })
	e.releaseDue()
	e.in.flush()
	e.out.flush()
}

func (e *engine) releaseDue() {
	for now := Clock(); ; {
		p, ok := e.shaper.popDue(now)
		if !ok {
			return
		}
		e.release(p)
	}
}

// handlePacket decides what happens to a new packet.
func (e *engine) handlePacket(dir int, p packet) {
	q := e.in
	src, dst, _ := packetAddresses(p.data)
	addr := src
	if dir == laneOut {
		q, addr = e.out, dst
	}
	l := cmp.Or(e.lanes[dir][addr], e.lanes[dir][netip.Addr{}])
	if l == nil { // the rule for this packet was removed just now
		q.addVerdict(p.id, nfAccept, nil)
		return
	}
	now := Clock()
	f := e.shaper.drawEffects(l, now, p.size)
	if f.drop {
		q.addVerdict(p.id, nfDrop, nil)
		return
	}
	out := waitingPacket{at: f.at, lane: l, size: p.size, id: p.id, out: dir == laneOut}
	if dir == laneOut && (l.hold || f.at > now || f.corrupt || f.again) || f.corrupt && len(p.data) == p.size {
		out.data = e.copyPacket(p.data, f.corrupt, l.shape.Disguise)
	}
	out.reinjected = dir == laneOut && out.data != nil
	if out.reinjected {
		q.addVerdict(p.id, nfDrop, nil)
	}
	if f.again && len(p.data) == p.size {
		again := waitingPacket{at: f.at, lane: l, size: p.size, data: e.copyPacket(p.data, false, false), reinjected: true}
		defer e.sendOrQueue(again, now)
	}
	e.sendOrQueue(out, now)
}

// copyPacket returns a copy of a packet with correct checksums. If spoil is
// true, copyPacket flips a bit of the copy. If disguise is also true,
// copyPacket calculates the checksums after that, so that the receiver does not
// notice the error.
func (e *engine) copyPacket(data []byte, spoil, disguise bool) []byte {
	data = slices.Clone(data)
	fixChecksum(data)
	if spoil && flipBit(data, e.shaper.rng) && disguise {
		fixChecksum(data)
	}
	return data
}

// sendOrQueue sends a packet at once if it is due. Otherwise sendOrQueue queues
// the packet.
func (e *engine) sendOrQueue(p waitingPacket, now int64) {
	switch {
	case p.at <= now:
		e.release(p)
	case !e.shaper.enqueue(p):
		e.dropPacket(p)
	}
}

func (e *engine) release(p waitingPacket) {
	switch {
	case p.reinjected:
		e.inject.send(p.data)
	case p.out:
		e.out.addVerdict(p.id, nfAccept, nil)
	default:
		e.in.addVerdict(p.id, nfAccept, p.data)
	}
}
