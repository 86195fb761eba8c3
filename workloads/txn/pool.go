package txn

import (
	"math"
	"math/rand/v2"
	"slices"
)

const (
	// poolSize is the number of keys in use at a time. This number is small, so
	// that transactions conflict.
	poolSize = 10
	// writesPerKey is the number of writes to a key before a fresh key replaces
	// it. This limit keeps lists short enough to be read often.
	writesPerKey = 64
	// maxMops is the largest number of micro-operations in a transaction.
	maxMops = 4
	// onlyReads and onlyWrites determine how many transactions only read, or
	// only write. The value 8 means one of 8 transactions.
	onlyReads, onlyWrites = 8, 8
	// zipf is the exponent of the distribution by which some keys of the pool are
	// preferred.
	zipf = 1.0
)

// pool generates transactions over a small pool of keys. Fresh keys replace old
// ones. The transactions depend only on the seed.
type pool struct {
	rng     *rand.Rand
	write   string // the name F of writes
	perKey  int
	keys    []int // the keys in use
	writes  map[int]int
	next    int
	weights []float64 // cumulative weights of the places in the pool
}

func newPool(seed uint64, write string, perKey int) *pool {
	p := &pool{rng: rand.New(rand.NewPCG(seed, 0)), write: write, perKey: perKey, writes: map[int]int{}}
	if perKey == 0 {
		p.perKey = writesPerKey
	}
	sum := 0.0
	for i := range poolSize {
		sum += math.Pow(float64(i+1), -zipf)
		p.weights = append(p.weights, sum)
		p.keys = append(p.keys, i)
	}
	p.next = poolSize
	return p
}

// nextTxn returns a transaction of one to four micro-operations.
func (p *pool) nextTxn() []Mop {
	mops := make([]Mop, 1+p.rng.IntN(maxMops))
	mix := p.rng.IntN(onlyReads * onlyWrites)
	for i := range mops {
		k := p.keys[p.drawPlace()]
		if mix%onlyReads == 0 || mix/onlyReads > 0 && p.rng.IntN(2) == 0 {
			mops[i] = Mop{F: "r", Key: k}
		} else {
			mops[i] = p.writeTo(k)
		}
	}
	return mops
}

// writeTo returns the next write of a key, and replaces the key if it has had enough.
func (p *pool) writeTo(k int) Mop {
	p.writes[k]++
	if place := slices.Index(p.keys, k); place >= 0 && p.writes[k] >= p.perKey {
		p.keys[place] = p.next
		p.next++
	}
	return Mop{F: p.write, Key: k, Value: p.writes[k]}
}

// drawPlace returns a random place of the pool. The first places are preferred.
func (p *pool) drawPlace() int {
	x := p.rng.Float64() * p.weights[poolSize-1]
	i, _ := slices.BinarySearch(p.weights, x)
	return min(i, poolSize-1)
}

// writtenKeys returns all keys that were written, in ascending order.
func (p *pool) writtenKeys() []int {
	var keys []int
	for k := range p.next {
		if p.writes[k] > 0 {
			keys = append(keys, k)
		}
	}
	return keys
}
