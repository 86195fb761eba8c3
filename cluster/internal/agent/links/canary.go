package links

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/capstan-dev/capstan/cluster"
)

// canarySize is the size of a canary's payload in bytes. This size is small
// enough for every network, but so large that a flipped bit usually hits the
// pattern and not the header.
const canarySize = 512

// These constants limit the memory of a prober, because the server of the node
// could also send canaries to it without end.
const (
	keptNonces   = 256 // batches of canaries
	keptOrigins  = 512 // senders of one batch
	keptCanaries = 1 << 20
)

// Prober sends canaries and counts those that arrive. Prober may be used from
// any goroutine.
type Prober struct {
	name  string
	conns []*net.UDPConn

	mu     sync.Mutex
	seen   map[string]map[origin]*record
	nonces []string
}

type origin struct {
	from string
	v6   bool
}

// A record counts the canaries from one sender.
type record struct {
	first, last                      int64
	latencies                        []time.Duration
	came                             map[uint32]bool
	next                             uint32
	duplicates, reordered, corrupted int
}

// NewProber opens sockets at the given addresses. NewProber ignores addresses
// at which it cannot open a socket, but at least one address must work.
func NewProber(name string, at ...netip.AddrPort) (*Prober, error) {
	s := &Prober{name: name, seen: map[string]map[origin]*record{}}
	var err error
	for _, a := range at {
		network := "udp4"
		if a.Addr().Is6() {
			network = "udp6"
		}
		c, e := net.ListenUDP(network, net.UDPAddrFromAddrPort(a))
		if e != nil {
			err = e
			continue
		}
		enlargeBuffer(c)
		s.conns = append(s.conns, c)
		go s.listen(c, a.Addr().Is6())
	}
	if len(s.conns) == 0 {
		return nil, fmt.Errorf("open canary socket: %w", err)
	}
	return s, nil
}

// Addrs returns the addresses at which the prober listens.
func (s *Prober) Addrs() (all []netip.Addr) {
	for _, c := range s.conns {
		all = append(all, address(c))
	}
	return all
}

func address(c *net.UDPConn) netip.Addr {
	return c.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
}

// connFor returns the socket for canaries to an address: the socket whose own
// address has the longest prefix in common with it.
func (s *Prober) connFor(to netip.Addr) (best *net.UDPConn) {
	bits := -1
	for _, c := range s.conns {
		a := address(c)
		if a.BitLen() != to.BitLen() {
			continue
		}
		if n := commonPrefix(a.AsSlice(), to.AsSlice()); n > bits {
			best, bits = c, n
		}
	}
	return best
}

// commonPrefix returns the length of the common prefix in bytes.
func commonPrefix(a, b []byte) (n int) {
	for n < len(a) && a[n] == b[n] {
		n++
	}
	return n
}

// Close closes the prober's sockets.
func (s *Prober) Close() {
	for _, c := range s.conns {
		c.Close()
	}
}

// Send sends a batch of canaries. Send ignores errors, because the receiver
// counts an unsent canary as lost.
func (s *Prober) Send(f CanaryBatch, port int, done <-chan struct{}) {
	count := max(f.Count, 1)
	start := time.Now()
	msg := make([]byte, canarySize)
	for i := range count {
		due := time.Duration(i) * time.Duration(f.Millis) * time.Millisecond / time.Duration(count)
		if wait := due - time.Since(start); wait > 0 {
			select {
			case <-time.After(wait):
			case <-done:
				return
			}
		}
		for _, to := range f.Targets {
			if c := s.connFor(to); c != nil {
				encode(msg, header{f.Nonce, s.name, uint32(i), Clock()})
				_, _ = c.WriteToUDPAddrPort(msg, netip.AddrPortFrom(to, uint16(port)))
			}
		}
	}
}

func (s *Prober) listen(c *net.UDPConn, v6 bool) {
	buf := make([]byte, 2048)
	for {
		n, _, err := c.ReadFromUDPAddrPort(buf)
		at := Clock()
		if err != nil {
			if errors.Is(err, net.ErrClosed) {
				return
			}
			continue // an ICMP error, because a canary that was sent earlier was rejected
		}
		if h, intact, ok := decode(buf[:n]); ok {
			s.recordCanary(h, v6, at, intact)
		}
	}
}

func (s *Prober) recordCanary(h header, v6 bool, at int64, intact bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	batch := s.seen[h.nonce]
	if batch == nil {
		batch = map[origin]*record{}
		s.seen[h.nonce] = batch
		s.nonces = append(s.nonces, h.nonce)
		if len(s.nonces) > keptNonces {
			delete(s.seen, s.nonces[0])
			s.nonces = s.nonces[1:]
		}
	}
	r := batch[origin{h.from, v6}]
	switch {
	case r == nil && len(batch) >= keptOrigins, r != nil && len(r.came) >= keptCanaries:
		return
	case r == nil:
		r = &record{came: map[uint32]bool{}, first: at}
		batch[origin{h.from, v6}] = r
	}
	r.last = at
	r.addArrival(h.seq, time.Duration(at-h.sent), intact)
}

func (r *record) addArrival(seq uint32, latency time.Duration, intact bool) {
	if !intact {
		r.corrupted++
	}
	if r.came[seq] {
		r.duplicates++
		return
	}
	r.came[seq] = true
	if seq < r.next {
		r.reordered++
	}
	r.next = max(r.next, seq+1)
	r.latencies = append(r.latencies, latency)
}

// Arrivals returns which canaries of a batch have arrived so far.
func (s *Prober) Arrivals(nonce string) []Arrival {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := []Arrival{}
	for o, r := range s.seen[nonce] {
		all = append(all, Arrival{From: o.from, V6: o.v6, First: r.first, Last: r.last, Quality: r.quality()})
	}
	return all
}

// Forget deletes the data about a batch.
func (s *Prober) Forget(nonce string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.seen, nonce)
	s.nonces = slices.DeleteFunc(s.nonces, func(n string) bool { return n == nonce })
}

func (r *record) quality() cluster.Quality {
	q := cluster.Quality{Arrived: len(r.latencies), Duplicates: r.duplicates, Reordered: r.reordered, Corrupted: r.corrupted}
	ds := slices.Sorted(slices.Values(r.latencies))
	if len(ds) > 0 {
		q.Min, q.P50, q.P99, q.Max = ds[0], percentile(ds, 0.5), percentile(ds, 0.99), ds[len(ds)-1]
	}
	return q
}

// percentile returns a quantile of sorted values by the nearest-rank method,
// for example the median for p = 0.5.
func percentile(sorted []time.Duration, p float64) time.Duration {
	return sorted[max(int(math.Ceil(p*float64(len(sorted))))-1, 0)]
}

// header identifies a canary by its batch, its sender and its number. Each
// canary contains two copies of the header, and each copy has its own checksum.
// A canary with one flipped bit can therefore still be identified.
type header struct {
	nonce, from string
	seq         uint32
	sent        int64
}

const (
	magic      = "capstan\x01"
	headerSize = 128
	textSize   = 40
)

// encode writes the header, a pattern, and the header again into a packet.
func encode(b []byte, h header) {
	clear(b[:headerSize])
	copy(b, magic)
	copy(b[8:8+textSize], h.nonce)
	copy(b[48:48+textSize], h.from)
	binary.BigEndian.PutUint32(b[88:], h.seq)
	binary.BigEndian.PutUint64(b[92:], uint64(h.sent))
	binary.BigEndian.PutUint32(b[headerSize-4:], crc32.ChecksumIEEE(b[:headerSize-4]))
	for i := headerSize; i < canarySize-headerSize; i++ {
		b[i] = byte(i)
	}
	copy(b[canarySize-headerSize:], b[:headerSize])
}

// decode reads the header of a canary. intact is true if the content is
// unchanged. ok is false if the packet is no canary or cannot be identified.
func decode(b []byte) (h header, intact, ok bool) {
	if len(b) != canarySize {
		return header{}, false, false
	}
	for _, part := range [][]byte{b[:headerSize], b[canarySize-headerSize:]} {
		if string(part[:8]) != magic || binary.BigEndian.Uint32(part[headerSize-4:]) != crc32.ChecksumIEEE(part[:headerSize-4]) {
			continue
		}
		h = header{trimPadding(part[8 : 8+textSize]), trimPadding(part[48 : 48+textSize]), binary.BigEndian.Uint32(part[88:]), int64(binary.BigEndian.Uint64(part[92:]))}
		var sent [canarySize]byte
		encode(sent[:], h)
		return h, bytes.Equal(sent[:], b), true
	}
	return header{}, false, false
}

// trimPadding returns the text before the padding.
func trimPadding(b []byte) string {
	if i := slices.Index(b, 0); i >= 0 {
		b = b[:i]
	}
	return string(b)
}
