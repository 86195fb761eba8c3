package load

import (
	"slices"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/workloads/gen"
)

// sparing is one round of final reads. If the round before it left a call without an answer, each node
// gets one call at a time. A server keeps working on calls that have timed out. If all clients repeated
// theirs at once, a slow server would never catch up, and would be accused of not recovering.
type sparing struct {
	gen.Source
	nodes          int
	isSparse       bool
	leftUnanswered bool
}

func (s *sparing) nextRound(reads gen.Source, nodes int) *sparing {
	return &sparing{Source: reads, nodes: nodes, isSparse: s.leftUnanswered}
}

// Next starts no call at a node that is still working on one, if the round is sparse.
func (s *sparing) Next(v gen.View) (gen.Step, gen.Status) {
	if !s.isSparse {
		return s.Source.Next(v)
	}
	hasCall := make([]bool, s.nodes)
	for _, worker := range v.All {
		if !slices.Contains(v.Free, worker) {
			hasCall[worker%s.nodes] = true
		}
	}
	v.Free = slices.DeleteFunc(slices.Clone(v.Free), func(worker int) bool { return hasCall[worker%s.nodes] })
	return s.Source.Next(v)
}

// Observe implements gen.Source.
func (s *sparing) Observe(worker int, e history.Event) {
	s.leftUnanswered = s.leftUnanswered || e.Kind == history.Info
	s.Source.Observe(worker, e)
}
