package remote

import (
	"sync"
	"time"
)

// A clock gains or loses at most one part in maxSlew. chrony corrects a clock by up
// to one part in 12.
const maxSlew = 10

// podClock knows bounds of how far the clock of a pod is ahead of the clock of this
// process. The bounds move apart until the next measurement.
type podClock struct {
	mu          sync.Mutex
	known       bool
	at          time.Duration // when the bounds were true
	least, most time.Duration
}

// note records that the pod read the time `theirs` between our times `sent` and `received`.
func (c *podClock) note(sent, theirs, received time.Duration) {
	least, most := theirs-received, theirs-sent+(received-sent)/maxSlew
	oldLeast, oldMost := c.ahead(received)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.known && oldLeast <= most && least <= oldMost { // otherwise one of the clocks has stood still
		least, most = max(least, oldLeast), min(most, oldMost)
	}
	c.known, c.at, c.least, c.most = true, received, least, most
}

func (c *podClock) ahead(now time.Duration) (least, most time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	drift := (now - c.at).Abs() / maxSlew
	return c.least - drift, c.most + drift
}
