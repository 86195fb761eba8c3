package search

import "unsafe"

// key is the hash of a set of operations: the hashes of these operations,
// combined by XOR.
type key struct{ hi, lo uint64 }

// toggle adds operation i to the set if the set does not contain it, and
// removes it if the set contains it.
func (k *key) toggle(i int32) {
	x := (uint64(i) + 1) * 0x9e3779b97f4a7c15
	k.hi ^= mixHash(x)
	k.lo ^= mixHash(x ^ 0xd1b54a32d192ed03)
}

// mixHash is the finalizer of splitmix64 (Steele, Lea, Flood, 2014).
func mixHash(x uint64) uint64 {
	x ^= x >> 30
	x *= 0xbf58476d1ce4e5b9
	x ^= x >> 27
	x *= 0x94d049bb133111eb
	return x ^ x>>31
}

// chunk is the number of configurations that the memo allocates at once. One
// large slice would need up to three times its memory whenever it grows.
const chunk = 1 << 12

// memo is the set of configurations from which no linearization goes on. The
// field `equal` must be set before the memo is used.
type memo[S any] struct {
	equal  func(a, b S) bool
	covers func(entry uint32) bool // if set, an entry counts only if it is true
	chunks [][]visited[S]
	n      uint32
	table  []slot // open addressing
}

// slot has a part of the key, so that most lookups need no configuration.
type slot struct {
	tag   uint32
	entry uint32 // 1 + the configuration's number, or 0 if the slot is free
}

// visited is a configuration in the memo. The key of a configuration combines
// two hashes: one of the operations taken so far, and one of the state.
type visited[S any] struct {
	key   key
	state S
}

func (m *memo[S]) configuration(i uint32) *visited[S] { return &m.chunks[i/chunk][i%chunk] }

// has must not be called before the first add.
func (m *memo[S]) has(k key, hash uint64, s S) bool {
	k.lo ^= mixHash(hash)
	mask := uint32(len(m.table) - 1)
	for at := uint32(k.lo) & mask; m.table[at].entry != 0; at = (at + 1) & mask {
		if m.table[at].tag != uint32(k.lo) {
			continue
		}
		i := m.table[at].entry - 1
		if v := m.configuration(i); v.key == k && (m.covers == nil || m.covers(i)) && m.equal(v.state, s) {
			return true
		}
	}
	return false
}

func (m *memo[S]) add(k key, hash uint64, s S) {
	if m.n >= uint32(len(m.table)/4*3) {
		m.grow()
	}
	k.lo ^= mixHash(hash)
	switch {
	case m.n == 0:
		m.chunks = append(m.chunks, nil)
	case m.n%chunk == 0:
		m.chunks = append(m.chunks, make([]visited[S], 0, chunk))
	}
	last := &m.chunks[len(m.chunks)-1]
	*last = append(*last, visited[S]{k, s})
	m.n++
	m.place(slot{uint32(k.lo), m.n})
}

func (m *memo[S]) place(s slot) {
	mask := uint32(len(m.table) - 1)
	at := s.tag & mask
	for m.table[at].entry != 0 {
		at = (at + 1) & mask
	}
	m.table[at] = s
}

func (m *memo[S]) grow() {
	old := m.table
	m.table = make([]slot, max(16, 2*len(old)))
	for _, s := range old {
		if s.entry != 0 {
			m.place(s)
		}
	}
}

// countBytes returns the memory that the memo uses, without the memory to which
// the states refer.
func (m *memo[S]) countBytes() int64 {
	return int64(m.n)*int64(unsafe.Sizeof(visited[S]{})) + 8*int64(len(m.table))
}
