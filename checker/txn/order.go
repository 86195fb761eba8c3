package txn

import (
	"github.com/capstan-dev/capstan/checker/internal/txn/graph"
	"github.com/capstan-dev/capstan/checker/internal/txn/infer"
	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
)

// processEdges returns an edge from each successful transaction to the next
// successful transaction of the same process.
//
// As in Elle, transactions of unknown outcome have no such edges. What a model
// promises for a session holds only for transactions whose outcome the client
// knows. A crashed transaction may run later, for example because it waits in a
// server's queue, or because a driver repeats it.
//
// No anomaly is missed, because the order of real time contains the missing
// edges. If a cycle needs such an edge, the name of its kind ends with
// -realtime instead of -process. Only histories without invocations have no
// order of real time.
func processEdges(l *txnlog.Log) []graph.Edge {
	var last txnlog.NumberIndex
	edges := make([]graph.Edge, 0, len(l.Txns))
	for t := range l.Txns {
		if l.Txns[t].Outcome != txnlog.OK {
			continue
		}
		p := int64(l.Txns[t].Process)
		if before, there := last.Get(p); there {
			edges = append(edges, graph.NewEdge(before, int32(t), graph.Process))
		}
		last.Set(p, int32(t))
	}
	return edges
}

// realtimeEdges returns edges from each successful transaction to all
// transactions that were invoked after its completion and did not fail.
// The barriers are numbered from n.
func realtimeEdges(l *txnlog.Log, n int) (edges []graph.Edge, barriers int) {
	events := make([]int32, l.Events) // by position of an event: 1 + its transaction, negative if the event is a completion
	for t := range l.Txns {
		tx := &l.Txns[t]
		if tx.Outcome == txnlog.Fail {
			continue
		}
		if tx.Invoke != txnlog.Never {
			events[tx.Invoke] = int32(t) + 1
		}
		if tx.Complete != txnlog.Never && tx.Outcome == txnlog.OK {
			events[tx.Complete] = -int32(t) - 1
		}
	}
	line := graph.Timeline{First: n, Edges: make([]graph.Edge, 0, 3*len(l.Txns))}
	for _, e := range events {
		if e < 0 {
			line.Complete(-e - 1)
		} else if e > 0 {
			line.Invoke(e - 1)
		}
	}
	return line.Edges, line.Barriers
}

// mayHaveCycle returns false if the dependencies have no cycle, even together with the
// order of processes and of real time. It needs no edges for real time: a cycle with such
// edges has a transaction that depends on one that was invoked after its completion.
func mayHaveCycle(l *txnlog.Log, d infer.Dependencies) bool {
	var sessions []graph.Edge
	if l.CompletionOnly() { // otherwise real time includes them
		sessions = processEdges(l)
	}
	g := graph.New(len(l.Txns), d.Barriers, d.Edges, sessions)
	order, ok := graph.Order(g)
	invoked := make([]int32, g.Vertices()) // by vertex: the last invocation of all that it depends on
	for _, v := range order {
		if int(v) < len(l.Txns) {
			t := &l.Txns[v]
			invoked[v] = max(invoked[v], t.Invoke)
			if t.Outcome == txnlog.OK && t.Complete < invoked[v] {
				return true
			}
		}
		for _, h := range g.Outgoing(v) {
			invoked[h.Vertex()] = max(invoked[h.Vertex()], invoked[v])
		}
	}
	return !ok
}

// completedBefore returns, for each transaction, how many other transactions
// had completed when it was invoked. The log is sorted by completion, so the
// completed transactions are the first ones in the log.
func completedBefore(l *txnlog.Log) []int32 {
	done := make([]int32, l.Events+1)
	for t := range l.Txns {
		if c := l.Txns[t].Complete; c != txnlog.Never {
			done[c+1] = int32(t) + 1
		}
	}
	for i := 1; i < len(done); i++ {
		done[i] = max(done[i], done[i-1])
	}
	out := make([]int32, len(l.Txns))
	for t := range out {
		if at := l.Txns[t].Invoke; at != txnlog.Never {
			out[t] = done[at]
		}
	}
	return out
}
