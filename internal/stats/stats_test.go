package stats

import (
	"math"
	"math/rand/v2"
	"testing"
)

// TestExceeds compares with known values: Fisher's example of the lady tasting tea, and two results
// of R's fisher.test.
func TestExceeds(t *testing.T) {
	for _, c := range []struct {
		a, b Share
		want float64
	}{
		{Share{4, 4}, Share{0, 4}, 1.0 / 70}, {Share{3, 4}, Share{1, 4}, 17.0 / 70}, {Share{2, 4}, Share{2, 4}, 53.0 / 70},
		{Share{3, 20}, Share{0, 20}, 0.1153846}, {Share{8, 10}, Share{1, 6}, 0.0244755}, {Share{0, 5}, Share{0, 5}, 1},
	} {
		if got := c.a.Exceeds(c.b); math.Abs(got-c.want) > 1e-6 {
			t.Errorf("%v against %v: %f, want %f", c.a, c.b, got, c.want)
		}
	}
}

// TestInterval compares with values of Wilson's formula from the literature (Newcombe 1998, table
// I, method 3).
func TestInterval(t *testing.T) {
	for _, c := range []struct {
		Share
		low, high float64
	}{{Share{81, 263}, .2553, .3662}, {Share{15, 148}, .0624, .1605}, {Share{0, 20}, 0, .1611}, {Share{1, 29}, .0061, .1718}} {
		low, high := c.Interval()
		if math.Abs(low-c.low) > 1e-4 || math.Abs(high-c.high) > 1e-4 {
			t.Errorf("%d of %d: %.4f to %.4f, want %.4f to %.4f", c.N, c.All, low, high, c.low, c.high)
		}
	}
}

func TestCleanRunsAreEnoughAndNeeded(t *testing.T) {
	for _, s := range []Share{{3, 20}, {1, 10}, {10, 10}, {1, 1}} {
		n := s.CleanRuns()
		if n == 0 || s.Exceeds(Share{All: n}) > Rare || n > 1 && n < 100 && s.Exceeds(Share{All: n - 1}) <= Rare {
			t.Errorf("%v: %d clean runs", s, n)
		}
	}
	if n := (Share{0, 20}).CleanRuns(); n != 0 {
		t.Errorf("nothing to settle, got %d runs", n)
	}
}

// TestSequentialTestIsAsSureAsItSays draws random trials at both rates. The share of wrong
// decisions must not be greater than allowed.
func TestSequentialTestIsAsSureAsItSays(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for _, rate := range []float64{0.3, 0.9} {
		const times = 10_000
		wrong, trials := 0, 0
		for range times {
			test := SPRT{Low: 0.3, High: 0.9, Sure: 0.95}
			for {
				test.Add(rng.Float64() < rate)
				if high, decided := test.Decided(); decided {
					if high != (rate == 0.9) {
						wrong++
					}
					break
				}
			}
			trials += test.All
		}
		if wrong > times/20 {
			t.Errorf("rate %v: %d of %d answers are wrong", rate, wrong, times)
		}
		t.Logf("rate %v: %.1f trials, %.1f %% wrong", rate, float64(trials)/times, 100*float64(wrong)/times)
	}
}
