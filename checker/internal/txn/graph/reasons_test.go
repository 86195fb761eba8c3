package graph_test

import (
	"testing"

	"github.com/capstan-dev/capstan/checker/internal/txn/graph"
)

type reason struct {
	from, to int32
	joins    bool
}

func (r reason) Ends() (from, to int32) { return r.from, r.to }

// A cycle with few steps but many edges comes after many vertices that are on no cycle.
func TestOrderIsLinearForALongCycle(t *testing.T) {
	const before, length = 5000, 5000
	looks := 0
	g := graph.Reasons[reason]{Vertices: before + length, Joins: func(r reason) bool { looks++; return r.joins }}
	for i := range int32(length) {
		g.Edges = append(g.Edges, reason{before + i, before + (i+1)%length, i < length-3})
	}
	if _, cycle := g.Order(); len(cycle) != length {
		t.Fatalf("got a cycle of %d edges, want %d", len(cycle), length)
	}
	if most := 1 << 22; looks > most {
		t.Errorf("Order looked at %d edges, want at most %d", looks, most)
	}
}
