package wr

import (
	"github.com/capstan-dev/capstan/checker/internal/txn/decide"
	"github.com/capstan-dev/capstan/checker/internal/txn/graph"
	"github.com/capstan-dev/capstan/checker/internal/txn/infer"
)

// edgeBuilder turns the order of versions into dependencies between
// transactions.
type edgeBuilder struct {
	*versionOrder
	edges   []graph.Edge
	open    int               // number of anti-dependencies that were omitted
	readers graph.Rows[int32] // by version of the current key
}

// keyEdges adds the dependencies that one key causes.
func (e *edgeBuilder) keyEdges(key int32) {
	if len(e.byKey().Row(key)) < 2 {
		return
	}
	e.inferOrder(key)
	e.readers = graph.NewRows(len(e.met), func(add func(int32, int32)) {
		for _, x := range e.touches {
			if x.read != infer.None {
				add(e.numberOf(x.read), x.txn)
			}
		}
	})
	for v := range int32(len(e.met)) {
		for _, r := range e.readers.Row(v) {
			e.addEdge(e.met[v].writer, r, graph.WR)
		}
	}
	e.addInitialOrder()
	for _, a := range e.arcs {
		if a.from > 0 {
			e.addAcross(a.from, a.to)
			e.assumed = append(e.assumed, decide.Pair{First: e.met[a.from].slot, Second: e.met[a.to].slot})
		}
	}
}

func (e *edgeBuilder) addEdge(from, to int32, c graph.Class) {
	if from != infer.None && from != to {
		e.edges = append(e.edges, graph.NewEdge(from, to, c))
	}
}

// addAcross adds the dependencies that hold if version u came before version v.
func (e *edgeBuilder) addAcross(u, v int32) {
	to := e.met[v].writer
	if to == infer.None {
		return
	}
	e.addEdge(e.met[u].writer, to, graph.WW)
	for _, r := range e.readers.Row(u) {
		e.addEdge(r, to, graph.RW)
	}
}

// addInitialOrder adds the dependencies that hold because nil is the first
// version of every key. If many transactions read nil from a key that was
// written often, this rule causes very many dependencies. So the number of
// these dependencies is limited. If there are too many, addInitialOrder first
// omits dependencies that follow from others. If there are still too many, it
// omits all dependencies beyond the limit.
func (e *edgeBuilder) addInitialOrder() {
	versions := int32(len(e.met))
	room := 16*len(e.touches) + 1024
	wide := len(e.readers.Row(0))*len(e.met) > room
	var after []bool // by version: whether it came after another version that was written
	if wide {
		after = make([]bool, versions)
		for _, a := range e.arcs {
			after[a.to] = after[a.to] || a.from > 0 && e.met[a.from].writer != infer.None
		}
	}
	for v := int32(1); v < versions; v++ {
		switch {
		case wide && after[v]:
		case room < 0:
			e.open += len(e.readers.Row(0))
		default:
			room -= len(e.readers.Row(0))
			e.addAcross(0, v)
		}
	}
}
