package nemesis

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/internal/testneeds"
)

// simulateLink simulates canaries over a link. A process on a busy machine reads its
// packets only when it gets a turn. The parameter `wait` is the mean time between
// two turns. A delayed packet waits for two more turns, of the process that delays
// it.
func simulateLink(rng *rand.Rand, s cluster.Shape, wait time.Duration, count int) cluster.Quality {
	q := cluster.Quality{Sent: count}
	var took []time.Duration
	nextTurn := time.Duration(0)
	read := func(at time.Duration) time.Duration {
		for nextTurn < at {
			nextTurn += time.Duration(rng.ExpFloat64() * float64(wait))
		}
		return max(at, nextTurn)
	}
	for i := range count {
		sent := time.Duration(i) * canaryEvery
		if rng.Float64() < s.Loss {
			continue
		}
		at := sent + 50*time.Microsecond
		if s.Delay > 0 {
			late := time.Duration((2*rng.Float64() - 1) * float64(s.Jitter))
			at += max(0, s.Delay+late) + time.Duration((rng.ExpFloat64()+rng.ExpFloat64())*float64(wait)/2)
		}
		nextTurn = min(nextTurn, at)
		took = append(took, read(at)-sent)
		if rng.Float64() < s.Duplicate {
			q.Duplicates++
		}
	}
	slices.Sort(took)
	q.Arrived = len(took)
	if q.Arrived > 0 {
		q.Min, q.P50, q.P99, q.Max = took[0], took[len(took)/2], took[len(took)*99/100], took[len(took)-1]
	}
	return q
}

// provenShare returns how often a wanted shape would count as proven on a link that
// in truth has another shape. After the heal, `removed` is the shape of the fault.
func provenShare(wait time.Duration, want, truth, removed cluster.Shape) float64 {
	runs := testneeds.Size(20, 100)
	proven := 0
	for seed := range uint64(runs) {
		rng := rand.New(rand.NewPCG(seed, 5))
		for range measureTries {
			count := canaryCount([]cluster.Link{{}}, map[cluster.Link]cluster.Shape{{}: want}, map[cluster.Link]cluster.Shape{{}: removed})
			q, o := simulateLink(rng, truth, wait, count), simulateLink(rng, cluster.Shape{}, wait, count)
			if latencyProblem(want, removed, usualLatency{o.Min, o.P50}, q) == "" &&
				chanceProblem(q.Sent-q.Arrived, q.Sent, want.Loss, o.Sent-o.Arrived, o.Sent) == "" &&
				chanceProblem(q.Duplicates, q.Arrived, want.Duplicate, o.Duplicates, o.Arrived) == "" {
				proven++
				break
			}
		}
	}
	return float64(proven) / float64(runs)
}

// TestProofsOnABusyMachine checks that faults are proven on idle and on busy
// machines if they are there, and not if they are missing or have another strength.
func TestProofsOnABusyMachine(t *testing.T) {
	const ms = time.Millisecond
	none := cluster.Shape{}
	for _, wait := range []time.Duration{50 * time.Microsecond, 5 * ms, 30 * ms} {
		for name, s := range map[string]cluster.Shape{
			"delay": {Delay: 50 * ms}, "short delay": {Delay: 5 * ms}, "long delay": {Delay: time.Second},
			"jitter": {Delay: 50 * ms, Jitter: 20 * ms}, "wide jitter": {Delay: 50 * ms, Jitter: 50 * ms},
			"loss": {Loss: 0.1}, "high loss": {Loss: 0.7}, "duplicate": {Duplicate: 0.1}, "delay and loss": {Delay: 100 * ms, Loss: 0.2},
		} {
			if share := provenShare(wait, s, s, none); share < 0.97 {
				t.Errorf("%s, turns every %v: only %.3f are proven", name, wait, share)
			}
			if share := provenShare(wait, s, none, none); share > 0.05 {
				t.Errorf("%s, turns every %v: proven without the fault in %.3f", name, wait, share)
			}
			if share := provenShare(wait, none, none, s); share < 0.97 {
				t.Errorf("%s, turns every %v: only %.3f of the heals are proven", name, wait, share)
			}
			if share := provenShare(wait, none, s, s); share > 0.05 {
				t.Errorf("%s, turns every %v: the heal is proven in %.3f, but the fault is still there", name, wait, share)
			}
		}
	}
	for name, s := range map[string][2]cluster.Shape{
		"twice the delay": {{Delay: 50 * ms}, {Delay: 100 * ms}}, "half the delay": {{Delay: 50 * ms}, {Delay: 25 * ms}},
		"twice the loss": {{Loss: 0.1}, {Loss: 0.2}}, "a third of the loss": {{Loss: 0.1}, {Loss: 0.03}},
		"no jitter": {{Delay: 50 * ms, Jitter: 20 * ms}, {Delay: 50 * ms}},
	} {
		if share := provenShare(50*time.Microsecond, s[0], s[1], none); share > 0.05 {
			t.Errorf("%s counts as proven in %.3f", name, share)
		}
	}
	if why := latencyProblem(none, cluster.Shape{Delay: 50 * ms}, usualLatency{10 * ms, 30 * ms}, cluster.Quality{Arrived: 50, Min: ms / 10, P50: ms}); why != "" {
		t.Errorf("a healed link is faster than others: %s", why)
	}
	// If the machine loses packets by itself, they do not count for the fault.
	if chanceProblem(50, 1000, 0.05, 50, 1000) == "" || chanceProblem(97, 1000, 0.05, 50, 1000) != "" || chanceProblem(50, 1000, 0, 50, 1000) != "" {
		t.Error("losses of the machine count for the fault")
	}
}
