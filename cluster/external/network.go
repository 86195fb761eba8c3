package external

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/capstan-dev/capstan/cluster"
)

// canaryTimeout is the time limit for a canary.
const canaryTimeout = time.Second

// Network cuts the links between the clients and the nodes. Network has no
// access to the links between nodes.
type Network struct{ x *External }

var _ cluster.Network = (*Network)(nil)

// Supports implements cluster.Network.
func (n *Network) Supports(s cluster.LinkState) error {
	for l := range s.Cut {
		if _, _, err := n.findGate(l); err != nil {
			return err
		}
	}
	for l := range s.Shape {
		return fmt.Errorf("%s to %s: links of an external system can be cut, but not shaped", l.From, l.To)
	}
	return nil
}

// findGate returns the gate of a link, and the link's direction.
func (n *Network) findGate(l cluster.Link) (*gate, direction, error) {
	if g := n.x.gates[l.To]; g != nil && l.From == cluster.Clients {
		return g, in, nil
	}
	if g := n.x.gates[l.From]; g != nil && l.To == cluster.Clients {
		return g, out, nil
	}
	return nil, 0, fmt.Errorf("%s to %s: only links to and from clients can be cut", l.From, l.To)
}

// Apply implements cluster.Network.
func (n *Network) Apply(_ context.Context, s cluster.LinkState) error {
	if err := n.Supports(s); err != nil {
		return err
	}
	for node, g := range n.x.gates {
		g.setCuts([2]cluster.Cut{in: s.Cut[in.link(node)], out: s.Cut[out.link(node)]})
	}
	return nil
}

// Probe implements cluster.Network. Here a canary is a connection to the node
// that is opened and closed. The request for the connection passes the gate in
// one direction, and the node's answer passes it in the other.
func (n *Network) Probe(ctx context.Context) (cluster.Reach, error) {
	reach := cluster.Reach{}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for node, g := range n.x.gates {
		wg.Go(func() {
			_, answered := n.connect(ctx, node)
			mu.Lock()
			defer mu.Unlock()
			for _, w := range []direction{in, out} {
				cut, _ := g.state(w, true)
				reach[w.link(node)] = answered == nil && cut == cluster.Open
			}
		})
	}
	wg.Wait()
	return reach, ctx.Err()
}

// connect opens and closes a connection to the node, without the gate, and
// returns how long that took.
func (n *Network) connect(ctx context.Context, node string) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, canaryTimeout)
	defer cancel()
	began := time.Now()
	c, err := (&net.Dialer{}).DialContext(ctx, "tcp", n.x.endpoints[node])
	if err != nil {
		return 0, err
	}
	return time.Since(began), c.Close()
}

// Measure implements cluster.Network. The latencies are those of a round trip,
// because nothing at the node can measure one direction.
func (n *Network) Measure(ctx context.Context, links []cluster.Link, count int, over time.Duration) (map[cluster.Link]cluster.Quality, error) {
	all := map[cluster.Link]cluster.Quality{}
	for _, l := range links {
		g, w, err := n.findGate(l)
		if err != nil {
			return nil, err
		}
		node := l.To
		if w == out {
			node = l.From
		}
		q, err := n.measure(ctx, g, w, node, count, over/time.Duration(max(1, count*len(links))))
		if err != nil {
			return nil, err
		}
		all[l] = q
	}
	return all, nil
}

func (n *Network) measure(ctx context.Context, g *gate, w direction, node string, count int, every time.Duration) (cluster.Quality, error) {
	q := cluster.Quality{Sent: count}
	var took []time.Duration
	tick := time.NewTicker(max(every, time.Microsecond))
	defer tick.Stop()
	for range count {
		if cut, _ := g.state(w, true); cut == cluster.Open {
			if d, err := n.connect(ctx, node); err == nil {
				took = append(took, d)
			}
		}
		select {
		case <-ctx.Done():
			return q, ctx.Err()
		case <-tick.C:
		}
	}
	q.Arrived = len(took)
	if q.Arrived > 0 {
		slices.Sort(took)
		q.Min, q.P50, q.P99, q.Max = took[0], took[len(took)/2], took[len(took)*99/100], took[len(took)-1]
	}
	return q, nil
}

// Counters implements cluster.Network. Counters returns how many writes and
// connections were blocked in each direction that is cut.
func (n *Network) Counters(context.Context) (map[cluster.Link]uint64, error) {
	all := map[cluster.Link]uint64{}
	for node, g := range n.x.gates {
		g.mu.Lock()
		for _, w := range []direction{in, out} {
			if g.cut[w] != cluster.Open {
				all[w.link(node)] = g.blocked[w]
			}
		}
		g.mu.Unlock()
	}
	return all, nil
}

// Reset implements cluster.Network.
func (n *Network) Reset(_ context.Context, links []cluster.Link) error {
	var errs []error
	for _, l := range links {
		g, _, err := n.findGate(l)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		g.mu.Lock()
		g.reset()
		g.mu.Unlock()
	}
	return errors.Join(errs...)
}
