package remote

import (
	"math/rand/v2"
	"testing"
	"time"
)

func TestPodClockContainsTheTrueOffset(t *testing.T) {
	for seed := range uint64(300) {
		rng := rand.New(rand.NewPCG(seed, 0))
		var c podClock
		ours, theirs := time.Duration(0), time.Duration(rng.Int64N(int64(2*time.Hour)))-time.Hour
		pass := func(most time.Duration) { // the drift changes all the time
			d := time.Duration(rng.Int64N(int64(most)))
			ours, theirs = ours+d, theirs+d+time.Duration(float64(d)*(rng.Float64()-float64(seed%3)/2)/12)
		}
		for i := range 200 {
			if i == 100 { // the pod's machine is suspended
				ours += time.Minute
			}
			sent := ours
			pass(5 * time.Millisecond)
			read := theirs
			pass(time.Duration(1+rng.IntN(30)) * time.Millisecond)
			c.note(sent, read, ours)
			roundTrip := ours - sent
			pass(exchangeEvery)
			least, most := c.ahead(ours)
			if offset := theirs - ours; offset < least || offset > most || most-least > 2*roundTrip+exchangeEvery {
				t.Fatalf("seed %d, exchange %d of %v: the offset is %v, the bounds are %v and %v", seed, i, roundTrip, offset, least, most)
			}
		}
	}
}
