package linknet

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/cluster/internal/agent/links"
	"github.com/capstan-dev/capstan/internal/task"
)

// Measure implements cluster.Network. Measure uses IPv4 canaries, and the first pod of the
// clients. If senders and receivers read different clocks, Measure corrects the latencies. Measure returns an error if
// a link cannot be measured. Measure leaves out the links of a node whose container
// does not run, because the network of this container has ended.
func (w *Network) Measure(ctx context.Context, ls []cluster.Link, count int, over time.Duration) (all map[cluster.Link]cluster.Quality, err error) {
	err = w.measureWithAgents(ctx, func() error {
		if err := w.CompareClocks(ctx); err != nil {
			return err
		}
		all, err = w.measureOnce(ctx, ls, count, over)
		return err
	})
	return all, err
}

func (w *Network) measureOnce(ctx context.Context, ls []cluster.Link, count int, over time.Duration) (map[cluster.Link]cluster.Quality, error) {
	all, known := map[cluster.Link]cluster.Quality{}, w.links()
	f := newBatch()
	f.Count, f.Millis = count, int(over.Milliseconds())
	defer w.forgetCanaries(f)
	w.mu.Lock()
	want := w.want
	w.mu.Unlock()
	var late time.Duration
	for _, l := range ls {
		if !slices.Contains(known, l) {
			return nil, fmt.Errorf("measure links: no canaries between %q and %q", l.From, l.To)
		}
		late = max(late, maxDelay(want.Shape[l]))
	}
	if err := w.sendBatch(ctx, f, ls); err != nil {
		return nil, fmt.Errorf("measure links: %w", err)
	}
	got := &arrivals{}
	complete, came := false, 0
	for end, round := time.Now().Add(late+canaryPause), 0; ; round++ {
		if err := w.collectArrivals(ctx, f, got); err != nil {
			return nil, fmt.Errorf("measure links: %w", err)
		}
		// On a busy machine, canaries arrive slowly. So extend the time limit
		// each time that new canaries have arrived.
		if n := got.total(ls); n > came {
			came = n
			end = later(end, time.Now().Add(lossTimeout))
		}
		missing := slices.ContainsFunc(ls, func(l cluster.Link) bool { return got.seen[canaryPath{Link: l}].Arrived < count })
		if complete || time.Now().After(end) {
			break
		}
		complete = !missing && round > 0 // read once more, because duplicates may still arrive
		if err := task.Sleep(ctx, canaryPause); err != nil {
			return nil, fmt.Errorf("measure links: %w", err)
		}
	}
	for _, l := range ls {
		q := w.clocks.correct(l, got.seen[canaryPath{Link: l}].Quality)
		if q.Arrived == 0 && w.endIsAbsent(ctx, l) {
			continue
		}
		q.Sent = count
		all[l] = q
	}
	return all, nil
}

// lossTimeout is how long Measure waits for the next canary. After that, the
// missing canaries count as lost.
const lossTimeout = 4 * canaryPause

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// total returns how many canaries arrived over the given links.
func (g *arrivals) total(ls []cluster.Link) (n int) {
	for _, l := range ls {
		n += g.seen[canaryPath{Link: l}].Arrived
	}
	return n
}

// sendBatch sends all canaries of a measurement over each of the links.
func (w *Network) sendBatch(ctx context.Context, f links.CanaryBatch, ls []cluster.Link) error {
	targets := map[string][]netip.Addr{}
	for _, l := range ls {
		for _, m := range w.members() {
			if m.Name == l.To {
				targets[l.From] = append(targets[l.From], m.IP)
			}
		}
		if l.To == cluster.Clients {
			targets[l.From] = append(targets[l.From], w.clientAddress())
		}
	}
	return w.forEachProber(func(name string, s prober) error {
		if targets[name] == nil {
			return nil
		}
		f := f
		f.Targets = targets[name]
		return s.send(ctx, f)
	})
}

// Send sends `count` canaries over each of the links, spread over the given time.
// It returns a function that reports what has arrived so far, with times by the
// clocks of the agents.
func (w *Network) Send(ctx context.Context, ls []cluster.Link, count int, over time.Duration) (func(context.Context) (map[cluster.Link]links.Arrival, error), error) {
	f := newBatch()
	f.Count, f.Millis = count, int(over.Milliseconds())
	return func(ctx context.Context) (map[cluster.Link]links.Arrival, error) {
		got, all := &arrivals{}, map[cluster.Link]links.Arrival{}
		err := w.collectArrivals(ctx, f, got)
		for p, a := range got.seen {
			all[p.Link] = a
		}
		return all, err
	}, w.sendBatch(ctx, f, ls)
}

// clientAddress returns the address of the harness on a node's network.
func (w *Network) clientAddress() netip.Addr {
	addrs := w.clientProbers()[0].addresses()
	return addrs[max(0, slices.IndexFunc(addrs, netip.Addr.Is4))]
}
