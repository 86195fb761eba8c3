package graph

// Timeline turns completions and invocations, in the order of their times, into edges
// from each completed transaction to all that were invoked later.
//
// The edges lead through barriers, see Graph, so three edges for each transaction are
// enough. A barrier stands for the completions between two invocations. Edges lead from
// it to the transactions that were invoked next, and to the next barrier.
type Timeline struct {
	First    int // the number of the first barrier
	Barriers int
	Edges    []Edge
	open     bool // the last event was a completion
}

func (t *Timeline) last() int32 { return int32(t.First + t.Barriers - 1) }

// Complete adds the completion of a transaction.
func (t *Timeline) Complete(txn int32) {
	if !t.open {
		t.Invoke(t.last() + 1)
		t.Barriers, t.open = t.Barriers+1, true
	}
	t.Edges = append(t.Edges, NewEdge(txn, t.last(), Realtime))
}

// Invoke adds the invocation of a transaction.
func (t *Timeline) Invoke(txn int32) {
	t.open = false
	if t.Barriers > 0 {
		t.Edges = append(t.Edges, NewHop(t.last(), txn))
	}
}
