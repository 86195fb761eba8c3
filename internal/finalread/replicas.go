package finalread

import (
	"slices"
	"time"

	"github.com/capstan-dev/capstan/history"
)

// patience is the shortest pause after which tests of Jepsen and Maelstrom make their final reads.
const patience = 5 * time.Second

// Replicas divides the final reads by what they prove about a replica. Both lists have positions
// of reads, in the order in which the reads began.
type Replicas struct {
	// Waited are the reads that a test made after the system had time to converge. What such
	// a read lacks, its replica never got.
	Waited []int
	// Hasty are the other last reads of replicas. Their replicas may only be late.
	Hasty []int
}

// ReplicasOf examines the final reads; reads and quiet are those of EndOf. The test has waited
// for a read if it is marked as final. Without nodes and marks, it has also waited if the read
// began after a long pause in which no fault was in force.
//
// Without nodes, processes stand for replicas. But a process that crashed is continued by another
// one, and if the test has waited for some reads, then the others are not the last of their replicas.
func (e *End) ReplicasOf(h *history.History, reads []Read, quiet Moment) (r Replicas) {
	marked := map[int]bool{}                         // by the index of the invocation
	invoked, crashed := map[int]int{}, map[int]int{} // by process: the index of its last such call
	for i := range h.Events {
		event := &h.Events[i]
		switch event.Kind {
		case history.Invoke:
			invoked[event.Process] = event.Index
		case history.Info:
			crashed[event.Process] = event.Index
		}
		if event.Final {
			marked[invoked[event.Process]] = true
		}
	}
	byPause := len(marked) == 0 && !FaultRemains(h)
	waited := func(x Read) bool {
		return marked[x.Begun.Index] || byPause && x.Node == "" && x.Begun.At-quiet.At >= patience
	}
	some := slices.ContainsFunc(e.Finals, func(i int) bool { return waited(reads[i]) })
	for _, i := range e.Finals {
		switch x := reads[i]; {
		case waited(x):
			r.Waited = append(r.Waited, i)
		case x.Node != "" || !some && crashed[x.Process] <= x.Begun.Index:
			r.Hasty = append(r.Hasty, i)
		}
	}
	return r
}

// FaultRemains reports whether some fault was never healed.
func FaultRemains(h *history.History) bool {
	return slices.ContainsFunc(history.Windows(h), func(w history.Window) bool { return !w.Stopped })
}
