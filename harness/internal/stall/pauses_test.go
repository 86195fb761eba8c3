package stall

import (
	"context"
	"slices"
	"testing"
	"time"
)

// tickingClocks has two times for each tick: see clocks.now.
type tickingClocks struct {
	ticks [][2]time.Duration
	at    int
}

func (c *tickingClocks) sleep(context.Context, time.Duration) bool {
	c.at++
	return c.at < len(c.ticks)
}
func (c *tickingClocks) now() (running, passed time.Duration) {
	return c.ticks[c.at][0], c.ticks[c.at][1]
}

func TestWatchPauses(t *testing.T) {
	const ms = time.Millisecond
	c := &tickingClocks{ticks: [][2]time.Duration{
		{0, 50 * ms},
		{100 * ms, 150 * ms},
		{1000 * ms, 1050 * ms},   // a busy machine
		{3000 * ms, 3050 * ms},   // somebody stopped the process
		{3100 * ms, 603150 * ms}, // the lid was closed for ten minutes
	}}
	var seen []Pause
	watchPauses(t.Context(), c, func(p Pause) { seen = append(seen, p) })
	if want := []Pause{{Stopped: 1900 * ms}, {Suspended: 600000 * ms}}; !slices.Equal(seen, want) {
		t.Errorf("got %v, want %v", seen, want)
	}
}
