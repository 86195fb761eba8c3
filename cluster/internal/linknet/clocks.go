package linknet

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/internal/task"
)

const (
	// clockCanaries is how many canaries compare two clocks, in each direction.
	// Only the fastest one counts.
	clockCanaries = 20
	// Two clocks drift apart by at most one part in maxDrift.
	maxDrift = 10_000
)

// clocks knows how far the clock of each node is ahead of the clock of the
// clients. The zero value stands for a single clock.
type clocks struct {
	mu      sync.Mutex
	offsets map[string]clockOffset
}

type clockOffset struct {
	ahead, within time.Duration
	measured      time.Time
}

// reset says that the clients have a clock of their own, whose offsets are unknown.
func (c *clocks) reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.offsets = map[string]clockOffset{}
}

func (c *clocks) isSingle() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.offsets == nil
}

// note takes the apparent latencies to a node and back. It keeps the previous
// offset if that is still more exact.
func (c *clocks) note(node string, to, back time.Duration, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	next := clockOffset{ahead: (to - back) / 2, within: (to + back) / 2, measured: now}
	old, known := c.offsets[node]
	within := old.within + now.Sub(old.measured)/maxDrift
	if !known || next.within <= within || (next.ahead-old.ahead).Abs() > within+next.within {
		c.offsets[node] = next
	}
}

func (c *clocks) forget(node string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.offsets, node)
}

func (c *clocks) lookUp(node string) (o clockOffset, known bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	o, known = c.offsets[node]
	return o, known
}

func (c *clocks) offset(node string) time.Duration {
	o, _ := c.lookUp(node)
	return o.ahead
}

// correct removes the difference between the clocks of a link's ends from its
// latencies.
func (c *clocks) correct(l cluster.Link, q cluster.Quality) cluster.Quality {
	if q.Arrived > 0 {
		ahead := c.offset(l.To) - c.offset(l.From)
		q.Min, q.P50, q.P99, q.Max = max(0, q.Min-ahead), max(0, q.P50-ahead), max(0, q.P99-ahead), max(0, q.Max-ahead)
	}
	return q
}

// CompareClocks measures the clocks of the nodes by canaries to the clients and
// back. A node whose links to the clients are disturbed keeps its previous
// offset.
func (w *Network) CompareClocks(ctx context.Context) error {
	if w.clocks.isSingle() {
		return nil
	}
	w.mu.Lock()
	want := w.want
	w.mu.Unlock()
	var ls []cluster.Link
	members := w.members()
	for _, m := range members {
		to, back := cluster.Link{From: cluster.Clients, To: m.Name}, cluster.Link{From: m.Name, To: cluster.Clients}
		if !isDisturbed(want, to) && !isDisturbed(want, back) {
			ls = append(ls, to, back)
		}
	}
	arrivals, err := w.Send(ctx, ls, clockCanaries, clockCanaries*time.Millisecond)
	if err != nil {
		return fmt.Errorf("compare clocks: %w", err)
	}
	// On a busy machine, a receiver may count the canaries long after they were sent.
	for end := time.Now().Add(settleTime); ; {
		got, err := arrivals(ctx)
		if err != nil {
			return fmt.Errorf("compare clocks: %w", err)
		}
		unknown := ""
		for _, m := range members {
			to, back := got[cluster.Link{From: cluster.Clients, To: m.Name}], got[cluster.Link{From: m.Name, To: cluster.Clients}]
			if to.Arrived > 0 && back.Arrived > 0 {
				w.clocks.note(m.Name, to.Min, back.Min, time.Now())
			}
			if _, known := w.clocks.lookUp(m.Name); !known && !w.isAway(m.Name) {
				unknown = m.Name
			}
		}
		if unknown == "" {
			return nil
		}
		if time.Now().After(end) || task.Sleep(ctx, canaryPause) != nil {
			return fmt.Errorf("compare clocks: no undisturbed canaries pass between %s and the clients", unknown)
		}
	}
}
