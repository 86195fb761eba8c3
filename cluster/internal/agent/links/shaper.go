package links

import (
	"container/heap"
	"math"
	"math/rand/v2"
	"time"

	"github.com/capstan-dev/capstan/cluster"
)

const (
	// maxHeld and maxHeldBytes limit how many packets all links of a node may
	// hold back together.
	maxHeld      = 100_000
	maxHeldBytes = 256 << 20
	// maxQueueTime is the maximum time for which packets wait because of a rate
	// limit. Packets that would wait longer are dropped, as in a router.
	maxQueueTime = 500 * time.Millisecond
)

// lane is a link whose packets pass one of the agent's queues.
type lane struct {
	peer  string
	hold  bool
	shape cluster.Shape

	free  int64 // when the rate limit allows the next packet
	held  []waitingPacket
	count uint64 // number of packets since the rule for this link is in force
}

// waitingPacket is a packet that is delivered later. The shaper does not look
// at the content of the packet.
type waitingPacket struct {
	at    int64 // when the packet is released, in nanoseconds
	order uint64
	lane  *lane
	size  int
	id    uint32
	// data is the packet's content if it is changed or sent again. out is true
	// for outgoing packets.
	data            []byte
	reinjected, out bool
}

// shaper decides what happens to packets, and stores those that wait. shaper
// has no clock, so the caller passes the time.
type shaper struct {
	rng   *rand.Rand
	line  packetHeap
	order uint64

	held, heldBytes int
	overflow        uint64
}

// packetEffects are the effects of a link's shape on one packet.
type packetEffects struct {
	drop, again, corrupt bool
	at                   int64
}

// drawEffects randomly chooses what happens to a packet that has arrived now.
func (s *shaper) drawEffects(l *lane, now int64, size int) packetEffects {
	l.count++
	if l.hold {
		return packetEffects{at: math.MaxInt64}
	}
	c := l.shape
	if s.drawChance(c.Loss) {
		return packetEffects{drop: true}
	}
	f := packetEffects{again: s.drawChance(c.Duplicate), corrupt: s.drawChance(c.Corrupt), at: now}
	if c.Rate > 0 {
		begin := max(now, l.free)
		if begin-now > int64(maxQueueTime) {
			return packetEffects{drop: true}
		}
		l.free = begin + int64(float64(size)*8/float64(c.Rate)*1e9)
		f.at = l.free
	}
	if !s.drawChance(c.Reorder) {
		f.at += s.drawDelay(c)
	}
	return f
}

// drawChance returns true with probability p.
func (s *shaper) drawChance(p float64) bool { return p > 0 && s.rng.Float64() < p }

// drawDelay returns a random delay from the shape's distribution.
func (s *shaper) drawDelay(c cluster.Shape) int64 {
	d, j := float64(c.Delay), float64(c.Jitter)
	switch {
	case j == 0:
	case c.Distribution == cluster.Normal:
		d += j * s.rng.NormFloat64()
	case c.Distribution == cluster.Pareto:
		// This is a Pareto distribution with the shape parameter 3. The mean of
		// this distribution is half the scale, and the variance is finite.
		d += j * (math.Pow(1-s.rng.Float64(), -1.0/3) - 1)
	default:
		d += j * (2*s.rng.Float64() - 1)
	}
	return int64(max(d, 0))
}

// enqueue stores a packet until its time comes, or until its lane is opened.
// enqueue returns false if there is no space.
func (s *shaper) enqueue(p waitingPacket) bool {
	s.order++
	p.order = s.order
	if !p.lane.hold {
		heap.Push(&s.line, p)
		return true
	}
	if s.held >= maxHeld || s.heldBytes+p.size > maxHeldBytes {
		s.overflow++
		return false
	}
	s.held, s.heldBytes = s.held+1, s.heldBytes+p.size
	p.lane.held = append(p.lane.held, p)
	return true
}

// popDue removes and returns the next packet that is due.
func (s *shaper) popDue(now int64) (waitingPacket, bool) {
	if len(s.line) == 0 || s.line[0].at > now {
		return waitingPacket{}, false
	}
	return heap.Pop(&s.line).(waitingPacket), true
}

// nextDue returns the time at which the next packet is due. ok is false if no
// packet waits.
func (s *shaper) nextDue() (at int64, ok bool) {
	if len(s.line) == 0 {
		return 0, false
	}
	return s.line[0].at, true
}

// releasePackets delivers the packets that a lane holds back, in their order
// and before all later packets. If `all` is true, releasePackets also delivers
// delayed packets at once.
func (s *shaper) releasePackets(l *lane, now int64, all bool) {
	if all {
		for i := range s.line {
			if s.line[i].lane == l {
				s.line[i].at = min(s.line[i].at, now)
			}
		}
		heap.Init(&s.line)
	}
	for _, p := range l.held {
		s.held, s.heldBytes = s.held-1, s.heldBytes-p.size
		p.at = now
		heap.Push(&s.line, p)
	}
	l.held = nil
}

// discard removes and returns the packets that a lane holds back.
func (s *shaper) discard(l *lane) []waitingPacket {
	ps := l.held
	for _, p := range ps {
		s.held, s.heldBytes = s.held-1, s.heldBytes-p.size
	}
	l.held = nil
	return ps
}

// packetHeap is a heap of packets, ordered by time and then by order of
// arrival.
type packetHeap []waitingPacket

func (h packetHeap) Len() int { return len(h) }
func (h packetHeap) Less(i, j int) bool {
	return h[i].at < h[j].at || h[i].at == h[j].at && h[i].order < h[j].order
}
func (h packetHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *packetHeap) Push(x any)   { *h = append(*h, x.(waitingPacket)) }
func (h *packetHeap) Pop() any {
	old := *h
	p := old[len(old)-1]
	old[len(old)-1] = waitingPacket{}
	*h = old[:len(old)-1]
	return p
}
