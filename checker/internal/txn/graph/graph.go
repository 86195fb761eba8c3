// Package graph finds cycles of dependencies between transactions, in Adya's
// direct serialization graph. The vertices of this graph are transactions,
// which are only numbers here. The package does not know keys or values.
//
// For example, T1 read a version that T2 overwrote, and T2 read a version that
// T1 overwrote. So each of the two transactions must come before the other one,
// which is impossible. Such a cycle is an anomaly.
package graph

import "iter"

// Class is the kind of a dependency.
type Class uint8

// The first classes are the dependencies of Adya's thesis (section 3.1). Two
// more classes stand for the order in time.
const (
	// WW (write dependency): the second transaction overwrote a version that
	// the first one wrote.
	WW Class = iota
	// WR (read dependency): the second transaction read a version that the
	// first one wrote.
	WR
	// RW (anti-dependency): the second transaction overwrote a version that the
	// first one read.
	RW
	// RWP (predicate anti-dependency): the second transaction changed the
	// result of a predicate read of the first one.
	RWP
	// Process: the second transaction is the next one of the same process.
	Process
	// Realtime: the first transaction was completed before the second one was
	// invoked.
	Realtime
	// hop is the class of the edges from a barrier, see Graph.
	hop
)

// String returns the name of the class, as reports show it.
func (c Class) String() string {
	return [...]string{"ww", "wr", "rw", "rwp", "process", "realtime", "hop"}[c]
}

// Set is a set of classes, with one bit for each.
type Set uint8

// NewSet returns a set with the given classes.
func NewSet(cs ...Class) (s Set) {
	for _, c := range cs {
		s |= 1 << c
	}
	return s
}

// Has reports whether the class is in the set.
func (s Set) Has(c Class) bool { return s>>c&1 != 0 }

// Head is the end of an edge: the vertex to which it leads, and its class.
type Head uint32

const classBits = 3

// NewHead returns the end of an edge: the edge has the class c and leads to the
// vertex `to`.
func NewHead(to int32, c Class) Head { return Head(to)<<classBits | Head(c) }

// Vertex returns the vertex that the edge leads to.
func (h Head) Vertex() int32 { return int32(h >> classBits) }

// Class returns the kind of dependency that the edge stands for.
func (h Head) Class() Class { return Class(h & (1<<classBits - 1)) }

// Edge leads from one vertex to another.
type Edge struct {
	From int32
	Head Head
}

// NewEdge returns an edge of class c from one vertex to another.
func NewEdge(from, to int32, c Class) Edge { return Edge{from, NewHead(to, c)} }

// Graph stores the edges of a graph, sorted by the vertex where they begin.
// Vertices below Txns are transactions, and the others are barriers. Barriers
// reduce the number of edges. The edges from a barrier are called hops, and
// lead to several transactions. An edge to a barrier stands for several edges
// of the same class: one to each of these transactions.
type Graph struct {
	Txns int
	out  Rows[Head]
}

// Vertices returns the number of transactions and barriers.
func (g *Graph) Vertices() int { return len(g.out.start) - 1 }

// Outgoing returns the edges that leave a vertex.
func (g *Graph) Outgoing(v int32) []Head { return g.out.Row(v) }

// New returns a graph with the given numbers of transactions and barriers.
// `parts` contains its edges. Edges that begin at the same vertex keep their
// order.
func New(txns, barriers int, parts ...[]Edge) *Graph {
	return &Graph{txns, NewRows(txns+barriers, func(add func(int32, Head)) {
		for _, edges := range parts {
			for _, e := range edges {
				add(e.From, e.Head)
			}
		}
	})}
}

// Order returns the vertices in an order that agrees with all edges. ok is false if
// there is a cycle.
func Order(g *Graph) (order []int32, ok bool) { return sortVertices(g.out, Head.Vertex) }

// Step is one dependency of a cycle.
type Step struct {
	From, To int32
	Class    Class
}

// Cycle is a list of dependencies that leads back to its beginning. Each step
// begins where the previous step ends. The first step begins where the last
// step ends.
type Cycle struct {
	// Kind is Elle's name of the anomaly, for example G-single-item-realtime.
	Kind  string
	Steps []Step
}

// Singles returns cycles of two transactions. Each cycle has exactly one
// anti-dependency (RW, not RWP). This anti-dependency comes first. If there are
// very many such cycles, it returns only some of them.
func (g *Graph) Singles() iter.Seq[[2]Step] {
	return g.findPairs(NewSet(RW), NewSet(WW, WR), 16*len(g.out.all), func(int32) bool { return false })
}

// findPairs returns cycles of two transactions. `begin` lists the classes that
// the first edge may have. `rest` lists the classes that the second edge may
// have. findPairs looks at no more than about `budget` edges. findPairs skips
// cycles that begin at a transaction for which `skip` returns true.
func (g *Graph) findPairs(begin, rest Set, budget int, skip func(v int32) bool) iter.Seq[[2]Step] {
	return func(yield func([2]Step) bool) {
		for v := range int32(g.Txns) {
			for _, there := range g.Outgoing(v) {
				if !begin.Has(there.Class()) || skip(v) {
					continue
				}
				w := there.Vertex()
				edges := g.Outgoing(w)
				budget -= len(edges)
				if budget < 0 {
					return
				}
				for _, back := range edges {
					if back.Vertex() != v || !rest.Has(back.Class()) || skip(v) {
						continue
					}
					if !yield([2]Step{{v, w, there.Class()}, {w, v, back.Class()}}) {
						return
					}
				}
			}
		}
	}
}

// NewHop returns an edge from a barrier to another barrier or to a transaction.
func NewHop(from, to int32) Edge { return NewEdge(from, to, hop) }
