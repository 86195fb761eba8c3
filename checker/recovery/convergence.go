package recovery

import (
	"context"
	"fmt"
	"time"

	"github.com/capstan-dev/capstan/checker/internal/place"
	"github.com/capstan-dev/capstan/history"
)

// Convergence says whether the replicas returned the same values at the end,
// and how soon this was observed.
//
// Convergence uses these definitions:
//
//   - A key is quiet when the last fault is healed and the last update of the
//     key has returned. If the last update crashed, its invocation counts
//     instead of its return.
//   - Only reads that were invoked after the key was quiet are considered.
//   - A key has converged if it agrees, and has diverged if it differs; see the
//     package comment. The time of convergence is when the last node settled.
type Convergence struct {
	Keys      int `json:"keys"`
	Converged int `json:"converged"`
	Diverged  int `json:"diverged"`
	// Unread is the number of unread keys.
	Unread int `json:"unread"`
	// Slowest is the longest time that a key needed to converge after it was
	// quiet. The replicas may have agreed earlier, before anybody read the key.
	Slowest time.Duration `json:"slowest_ns"`
	// Divergences lists the first few keys that have diverged.
	Divergences []Divergence `json:"divergences"`
}

// Divergence is a key that has diverged, with the value of each node.
type Divergence struct {
	Key   string      `json:"key,omitempty"`
	Nodes []NodeValue `json:"nodes"`
}

// NodeValue is the value that the last read through a node returned.
type NodeValue struct {
	Node  string `json:"node"`
	Value string `json:"value"`
	Event int    `json:"event"` // index of the completion
}

const maxDivergences = 10

// MeasureConvergence returns the report for a history, in O(n) time. ok is
// false if the history has fewer than two nodes, or if no key was updated.
// MeasureConvergence returns the errors of history.NewTable.
func MeasureConvergence(ctx context.Context, h *history.History) (r Convergence, ok bool, err error) {
	nodes := place.Nodes(h)
	if history.CompletionOnly(h) || len(nodes) < 2 {
		return r, false, nil
	}
	t, err := history.NewTable(h)
	if err != nil {
		return r, false, fmt.Errorf("measure convergence: %w", err)
	}
	var healed time.Duration
	for _, w := range history.Windows(h) {
		healed = max(healed, w.End)
	}
	if h.Cut {
		healed = history.Forever // the end of the history is missing, so no key is certainly quiet
	}
	r.Divergences = []Divergence{}
	k := &keyCalls{Table: t}
	for key := range t.Keys {
		k.load(key)
		r.measureKey(k, nodes, healed)
		if ctx.Err() != nil {
			return r, false, ctx.Err()
		}
	}
	return r, r.Keys > 0, nil
}

func (r *Convergence) measureKey(k *keyCalls, nodes []string, quiet time.Duration) {
	if len(k.updates) == 0 {
		return
	}
	r.Keys++
	for _, u := range k.updates {
		quiet = max(quiet, u.end)
	}
	a := k.agreementOf(k.readsFrom(quiet), nodes)
	switch {
	case a.differ:
		r.Diverged++
		if len(r.Divergences) < maxDivergences {
			d := Divergence{Key: k.Keys[k.key]}
			for _, s := range a.settled {
				d.Nodes = append(d.Nodes, NodeValue{s.node, a.names.Text(s.value), s.last})
			}
			r.Divergences = append(r.Divergences, d)
		}
	case len(a.settled) < len(nodes):
		r.Unread++
	default:
		r.Converged++
		r.Slowest = max(r.Slowest, a.latest.end-quiet)
	}
}
