package linknet

import (
	"testing"
	"time"

	"github.com/capstan-dev/capstan/cluster"
)

func TestLatenciesAcrossClocks(t *testing.T) {
	const ms = time.Millisecond
	var c clocks
	c.reset()
	now := time.Now()
	compare := func(node string, ahead, to, back time.Duration) { c.note(node, to+ahead, back-ahead, now) }
	want := func(why string, ahead time.Duration) {
		t.Helper()
		seen := 50*ms + ahead
		got := c.correct(cluster.Link{From: "a", To: "b"}, cluster.Quality{Arrived: 1, Min: seen, P50: seen, P99: seen, Max: seen})
		if got != (cluster.Quality{Arrived: 1, Min: 50 * ms, P50: 50 * ms, P99: 50 * ms, Max: 50 * ms}) {
			t.Errorf("%s: %+v, want 50ms", why, got)
		}
	}
	compare("a", -time.Hour, ms, ms)
	compare("b", 72*time.Hour, ms, ms)
	want("clocks that are days apart", 73*time.Hour)
	compare("b", 72*time.Hour, 40*ms, ms)
	want("after a comparison on a busy machine", 73*time.Hour)
	now = now.Add(time.Minute)
	compare("b", 72*time.Hour+4*ms, 2*ms, 2*ms)
	want("after a drift", 73*time.Hour+4*ms)
	compare("b", 0, 5*ms, 5*ms)
	want("after a jump", time.Hour)
}
