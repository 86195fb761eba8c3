package load

import (
	"sync/atomic"
	"time"

	"github.com/capstan-dev/capstan/history"
)

// Some nodes refuse some calls by design. For example, a standby refuses
// writes. Such nodes answer at once, so without these limits they would get
// most of the calls.
const (
	// A node counts as refusing when it refused more than the share `refusing`
	// of its last calls, and as answering again when this share falls below
	// `answering`. The share is a moving average, in which the last call has
	// the weight `weight`.
	refusing, answering = 0.75, 0.5
	weight              = 0.05
)

// backoff returns the time that a worker waits after a refused call, if its node
// refuses most calls. Because of this time, such a node gets at most a
// twentieth of the planned operations. rate is the planned number of operations
// a second, or 0 if there is no limit.
func backoff(rate float64) time.Duration {
	const shortest = 100 * time.Millisecond
	if rate == 0 {
		return shortest
	}
	return max(shortest, time.Duration(20/rate*float64(time.Second)))
}

// workerNodes decides to which node each worker is connected. Each worker has a
// home node. If this node refuses the worker's calls, the worker moves to a
// node that answers, and returns when the home node answers again. No worker
// moves during a fault. The first worker of each node never moves, so every
// node always gets calls.
type workerNodes struct {
	nodes     []string
	at        []int     // the node of each worker
	refused   []float64 // for each node, the share of its last calls that it refused
	refuses   []bool
	faults    *atomic.Int32 // number of active faults
	disturbed bool          // a fault was in force at the last call
}

func newWorkerNodes(nodes []string, workers int, faults *atomic.Int32) *workerNodes {
	p := &workerNodes{nodes: nodes, at: make([]int, workers), refused: make([]float64, len(nodes)), refuses: make([]bool, len(nodes)), faults: faults}
	for w := range p.at {
		p.at[w] = w % len(nodes)
	}
	return p
}

// reset sends each worker back to its home node, and returns the workers that
// were on another node.
func (p *workerNodes) reset() (moved []int) {
	for w, n := range p.at {
		if home := w % len(p.nodes); n != home {
			p.at[w] = home
			moved = append(moved, w)
		}
	}
	clear(p.refused)
	clear(p.refuses)
	return moved
}

func (p *workerNodes) node(worker int) string { return p.nodes[p.at[worker]] }

// recordOutcome counts how a call of a worker ended. `moves` is true if the
// worker must connect to another node now.
func (p *workerNodes) recordOutcome(worker int, end *history.Event) (moves bool) {
	disturbed := p.faults.Load() > 0
	if p.disturbed && !disturbed {
		clear(p.refused) // refusals during a fault say nothing about the time after the fault
	}
	p.disturbed = disturbed
	n := p.at[worker]
	switch {
	case end.Answered():
		p.refused[n] *= 1 - weight
	case end.Kind == history.Fail && end.Refusal != history.NotConnected:
		p.refused[n] += weight * (1 - p.refused[n])
	}
	p.refuses[n] = p.refused[n] > refusing || p.refuses[n] && p.refused[n] > answering
	if worker < len(p.nodes) || disturbed {
		return false
	}
	to := worker % len(p.nodes)
	if p.refuses[to] {
		to = p.leastBusyNode()
	}
	moves = to != n && !p.refuses[to]
	if moves {
		p.at[worker] = to
	}
	return moves
}

// leastBusyNode returns the answering node with the fewest workers. If no node
// answers, leastBusyNode returns the first node.
func (p *workerNodes) leastBusyNode() int {
	workers := make([]int, len(p.nodes))
	for _, n := range p.at {
		workers[n]++
	}
	best := 0
	for n := range p.nodes {
		if !p.refuses[n] && (p.refuses[best] || workers[n] < workers[best]) {
			best = n
		}
	}
	return best
}
