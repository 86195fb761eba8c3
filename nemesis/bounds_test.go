package nemesis

import (
	"strings"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/plan"
)

// TestBoundsOfLatencies has measurements on both sides of each limit of a proof.
func TestBoundsOfLatencies(t *testing.T) {
	const ms, us = time.Millisecond, time.Microsecond
	type shape = cluster.Shape
	delay, usual := shape{Delay: 100 * ms}, usualLatency{ms, 2 * ms}
	for name, c := range map[string]struct {
		want, removed shape
		usual         usualLatency
		last, beyond  time.Duration // the last latency that fits, and the step to one that does not
		problem       string
	}{
		"too fast":    {delay, shape{}, usual, 89900 * us, -1, "should take 100ms"},
		"too slow":    {delay, shape{}, usual, 134100 * us, 1, "should take only 100ms"},
		"slow anyway": {delay, shape{}, usualLatency{60 * ms, 60 * ms}, 104950 * us, -1, "hardly less"},
		"healed":      {shape{}, delay, usual, 51100 * us, 1, "should take only 0s"},
		"jitter":      {shape{Delay: 100 * ms, Jitter: 10 * ms}, shape{}, usual, 80900 * us, -1, "should take 100ms"},
		"normal":      {shape{Delay: 100 * ms, Jitter: 10 * ms, Distribution: cluster.Normal}, shape{}, usual, 35900 * us, -1, "should take 100ms"},
		"pareto":      {shape{Delay: 100 * ms, Jitter: 10 * ms, Distribution: cluster.Pareto}, shape{}, usual, 234100 * us, 1, "only 100ms"},
		"wide jitter": {shape{Delay: 100 * ms, Jitter: 100 * ms}, shape{}, usual, 38 * ms, -1, "should take 100ms"},
		"reordered":   {shape{Delay: 100 * ms, Reorder: 0.39}, shape{}, usual, 88 * ms, -1, "should take 100ms"},
	} {
		problem := func(took time.Duration) string {
			return latencyProblem(c.want, c.removed, c.usual, cluster.Quality{Arrived: 100, Min: took, P50: took, Max: time.Second})
		}
		if in, out := problem(c.last), problem(c.last+c.beyond); in != "" || !strings.Contains(out, c.problem) {
			t.Errorf("%s: %q at the limit, and %q beyond it", name, in, out)
		}
	}
	jitter := shape{Delay: 100 * ms, Jitter: 2 * ms}
	for _, c := range []struct {
		want    shape
		q       cluster.Quality
		problem string
	}{
		{jitter, cluster.Quality{Arrived: 20, Min: 100 * ms, Max: 100900 * us}, "latencies vary by only 900µs, the jitter should be 2ms"},
		{jitter, cluster.Quality{Arrived: 20, Min: 100 * ms, Max: 101 * ms}, ""},
		{jitter, cluster.Quality{Arrived: 19, Min: 100 * ms, Max: 100 * ms}, ""},
		{shape{Delay: 100 * ms, Reorder: 0.4}, cluster.Quality{P50: ms}, ""},
		{shape{Delay: 100 * ms, Rate: 1000}, cluster.Quality{Min: time.Second}, ""},
	} {
		if got := latencyProblem(c.want, shape{}, usual, c.q); got != c.problem {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestBoundsOfChances(t *testing.T) {
	for _, c := range []struct {
		chance                              float64
		of, otherHits, otherOf, least, most int
	}{
		{0.5, 400, 0, 0, 164, 236},
		{0.1, 80, 0, 80, 2, 18}, // at least a quarter of the expected events
		{0, 100, 0, 100, 0, 2},
		{0, 1000, 0, 1000, 0, 10},
		{0, 200, 100, 200, 64, 136},
	} {
		for hits := range c.of {
			if got := chanceProblem(hits, c.of, c.chance, c.otherHits, c.otherOf); (got == "") != (c.least <= hits && hits <= c.most) {
				t.Errorf("%+v, %d hits: %q", c, hits, got)
			}
		}
	}
}

func TestBoundOfRhythm(t *testing.T) {
	r := Rhythm{Every: 10 * time.Second, For: 4 * time.Second, Jitter: 0.5, From: time.Second, Until: 34 * time.Second}
	if err := r.Check(2); err != nil {
		t.Error(err)
	}
	r.Until--
	if err := r.Check(2); err == nil || !strings.Contains(err.Error(), "until 34s") {
		t.Errorf("got %v", err)
	}
}

func TestTriggersAreSortedLast(t *testing.T) {
	s := Schedule{{On: plan.Trigger{Event: plan.LeaderChange}}, {At: 2}, {At: 1}}
	s.Sort()
	if s[0].At != 1 || s[1].At != 2 {
		t.Errorf("the steps start at %v, %v and %v", s[0].At, s[1].At, s[2].At)
	}
}

// TestMemoryLimitOfANewServer checks a server whose usual limits were never measured.
func TestMemoryLimitOfANewServer(t *testing.T) {
	for limit, want := range map[int64]int{0: 1, 1: 0} {
		p := prover{b: &Reconciler{}}
		p.checkLimits("n1", cluster.Limits{Headroom: 1}, cluster.Usage{MemoryLimit: limit}, false)
		if len(p.problems) != want {
			t.Errorf("limit %d: %q", limit, p.problems)
		}
	}
}
