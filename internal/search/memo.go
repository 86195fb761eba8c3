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
	table  []uint32 // open addressing: 1 + the configuration's number, or 0 if free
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
	for at := uint32(k.lo) & mask; m.table[at] != 0; at = (at + 1) & mask {
		if v := m.configuration(m.table[at] - 1); v.key == k && (m.covers == nil || m.covers(m.table[at]-1)) && m.equal(v.state, s) {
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
	mask := uint32(len(m.table) - 1)
	at := uint32(k.lo) & mask
	for m.table[at] != 0 {
		at = (at + 1) & mask
	}
	switch {
	case m.n == 0:
		m.chunks = append(m.chunks, nil)
	case m.n%chunk == 0:
		m.chunks = append(m.chunks, make([]visited[S], 0, chunk))
	}
	last := &m.chunks[len(m.chunks)-1]
	*last = append(*last, visited[S]{k, s})
	m.n++
	m.table[at] = m.n
}

func (m *memo[S]) grow() {
	m.table = make([]uint32, max(16, 2*len(m.table)))
	mask := uint32(len(m.table) - 1)
	for i := range m.n {
		at := uint32(m.configuration(i).key.lo) & mask
		for m.table[at] != 0 {
			at = (at + 1) & mask
		}
		m.table[at] = i + 1
	}
}

// countBytes returns the memory that the memo uses, without the memory to which
// the states refer.
func (m *memo[S]) countBytes() int64 {
	return int64(m.n)*int64(unsafe.Sizeof(visited[S]{})) + 4*int64(len(m.table))
}
