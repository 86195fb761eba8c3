package sim

import (
	"math/rand/v2"
	"time"
)

// These kinds of random streams are derived from a seed.
const (
	streamLink uint64 = iota + 1
	streamClient
	streamNode
	streamDisk
	streamWatch
	streamShape
	streamCanary
)

// newStream returns the random generator of one link, client, node or disk. So
// if, for example, one link uses more random numbers, the random numbers of
// everything else stay the same.
func newStream(seed, kind, a, b uint64) *rand.Rand {
	return rand.New(rand.NewPCG(mixBits(seed^mixBits(kind)), mixBits(a<<32^b+kind)))
}

// mixBits makes similar numbers very different (splitmix64).
func mixBits(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// A Delay is a distribution of delays. Each delay is Base plus an exponential
// random part. The mean of this part is Jitter, and its maximum is ten times
// Jitter.
type Delay struct{ Base, Jitter time.Duration }

func (d Delay) sample(r *rand.Rand) time.Duration {
	if d.Jitter == 0 {
		return d.Base
	}
	return d.Base + time.Duration(min(r.ExpFloat64(), 10)*float64(d.Jitter))
}

// longest returns the greatest possible delay.
func (d Delay) longest() time.Duration { return d.Base + 10*d.Jitter }
