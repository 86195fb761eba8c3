package external

import (
	"context"
	"sync"

	"github.com/capstan-dev/capstan/cluster"
)

// gate forwards the connections to one node and can cut them in either
// direction. On a real network, TCP sends dropped packets again later. So all
// bytes that reach a closed gate wait until it opens, even if the kind of cut
// is cluster.Drop. The bytes also wait if the sender has closed the connection.
type gate struct {
	mu      sync.Mutex
	cut     [2]cluster.Cut
	blocked [2]uint64     // by direction: how many writes and connections were blocked since the cut
	changed chan struct{} // closed when cut changes
	conns   map[*gatedConn]bool
}

func newGate() *gate { return &gate{changed: make(chan struct{}), conns: map[*gatedConn]bool{}} }

// setCuts cuts or opens both directions. A cut with Reject closes all
// connections.
func (g *gate) setCuts(cut [2]cluster.Cut) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for w, c := range cut {
		if g.cut[w] == cluster.Open || c == cluster.Open {
			g.blocked[w] = 0
		}
	}
	if cut == g.cut {
		return
	}
	g.cut = cut
	close(g.changed)
	g.changed = make(chan struct{})
	if cut[in] == cluster.Reject || cut[out] == cluster.Reject {
		g.reset()
	}
}

// reset aborts all connections. The caller holds mu.
func (g *gate) reset() {
	for l := range g.conns {
		l.reset()
	}
	clear(g.conns)
}

// state returns how the gate cuts a direction, and a channel that
// closes when the cut changes. If the direction is cut and `counts` is true,
// `state` adds one to the number of blocked writes and connections.
func (g *gate) state(w direction, counts bool) (cluster.Cut, <-chan struct{}) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.cut[w] != cluster.Open && counts {
		g.blocked[w]++
	}
	return g.cut[w], g.changed
}

func (g *gate) isOpen(w direction) bool {
	cut, _ := g.state(w, false)
	return cut == cluster.Open
}

// waitOpen waits until the direction is open. waitOpen returns an error if the
// kind of cut is cluster.Reject.
func (g *gate) waitOpen(ctx context.Context, w direction) error {
	for counts := true; ; counts = false {
		cut, changed := g.state(w, counts)
		switch cut {
		case cluster.Open:
			return nil
		case cluster.Reject:
			return errRefused
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-changed:
		}
	}
}
