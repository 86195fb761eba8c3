package counter

import (
	"math/rand/v2"
	"testing"
)

// TestSumsAgainstAllSubsets compares the spans with the list of all sums.
func TestSumsAgainstAllSubsets(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 100 {
		r, sums := reachableSums{{}}, []int64{0}
		for range 4 {
			delta := rng.Int64N(21) - 10
			r = r.withAdd(delta)
			for _, s := range sums {
				sums = append(sums, s+delta)
			}
		}
		for n := int64(-42); n <= 42; n++ {
			want := int64(100)
			for _, s := range sums {
				want = min(want, max(n-s, s-n))
			}
			if got := r.distanceTo(n); got != want {
				t.Fatalf("%d is %d away from %v, want %d", n, got, r, want)
			}
		}
	}
}

func TestOnlyNarrowGapsAreFilled(t *testing.T) {
	r := reachableSums{{100, 101}, {103, 103}, {120, 121}, {124, 124}, {128, 130}, {135, 135}}
	for want, got := range map[string]reachableSums{
		"100 to 101, 103, 120 to 121, 124, 128 to 130, ... 135": r,
		"100 to 101, 103, 120 to 121, 124, 128 to 130":          r[:5],
		"100 to 103, 120 to 130, 135":                           r.fillGaps(),
	} {
		if got.String() != want {
			t.Errorf("got %v, want %s", got, want)
		}
	}
	r = reachableSums{{}}
	for i := range 10 {
		r = r.withAdd(2 << i)
	}
	if len(r) != maxSpans || len(r.withAdd(1<<20)) != 2 {
		t.Errorf("%d spans, and then %d", len(r), len(r.withAdd(1<<20)))
	}
}

func TestLargestSums(t *testing.T) {
	const half = 1 << 61
	for adds, want := range map[[2]int64]bool{{half, half - 1}: true, {half, half}: false, {-half, 1 - half}: true, {-half, -half}: false, {-half, half}: false} {
		if got := fitsInt64([]call{{In: adds[0]}, {In: adds[1]}}); got != want {
			t.Errorf("%v fits: %v", adds, got)
		}
	}
}
