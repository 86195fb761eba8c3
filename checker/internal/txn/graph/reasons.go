package graph

import (
	"iter"
	"math"
	"slices"
)

// Reason is an edge that knows why its first vertex comes before its second one.
type Reason interface{ Ends() (from, to int32) }

// Reasons is a graph in which a path is a proof that one vertex comes before another,
// and a cycle is a contradiction. Edges may be appended at any time.
type Reasons[E Reason] struct {
	Vertices int
	Edges    []E
	// Joins is nil, or true for edges of which several in a row are only one step
	// of a proof, like those of one process.
	Joins func(E) bool
	// Visited counts the vertices that the searches for paths have visited.
	Visited int

	out       Rows[link]
	round     int32
	reached   []reached // by vertex
	now, next []int32
}

// link is an edge in the list of the vertex where it begins.
type link struct{ edge, to int32 }

// reached says by which edge the search with the number `round` came to a vertex.
// cost is twice the number of steps, plus 1 if the next edge cannot join the last one.
type reached struct{ round, cost, edge int32 }

func (g *Reasons[E]) index() {
	if g.out.start != nil && len(g.out.all) == len(g.Edges) {
		return
	}
	g.out = NewRows(g.Vertices, func(add func(int32, link)) {
		for n, e := range g.Edges {
			from, to := e.Ends()
			add(from, link{int32(n), to})
		}
	})
}

// Successors returns the vertices to which edges lead from v.
func (g *Reasons[E]) Successors(v int32) iter.Seq[int32] {
	return func(yield func(int32) bool) {
		g.index()
		for _, l := range g.out.Row(v) {
			if !yield(l.to) {
				return
			}
		}
	}
}

// maxStarts is the maximum number of vertices from which Order looks for a shorter
// cycle. maxVisited is the maximum number of vertices that it visits for this.
const maxStarts, maxVisited = 500, 1 << 21

// Order returns the vertices in an order that agrees with all edges, or else a cycle
// with few steps.
func (g *Reasons[E]) Order() (order []int32, cycle []E) {
	g.index()
	order, ok := sortVertices(g.out, func(l link) int32 { return l.to })
	if ok {
		return order, nil
	}
	sorted := make([]bool, g.Vertices)
	for _, v := range order {
		sorted[v] = true
	}
	through := func(v int32, limit int) []E {
		return g.shortPath(v, v, limit, func(_, to int32) bool { return !sorted[to] })
	}
	cycle, g.Visited = through(g.onCycle(sorted), unlimited), 0
	steps := g.steps(cycle)
	for v, starts := int32(0), 0; int(v) < g.Vertices && starts < maxStarts && g.Visited < maxVisited && steps > 2; v++ {
		if sorted[v] {
			continue
		}
		starts++
		if shorter := through(v, steps); shorter != nil {
			cycle, steps = shorter, g.steps(shorter)
		}
	}
	return nil, cycle
}

// onCycle returns a vertex of a cycle. Each vertex that could not be sorted has a
// predecessor of this kind, so a walk backwards must meet a vertex again.
func (g *Reasons[E]) onCycle(sorted []bool) (v int32) {
	before := make([]int32, g.Vertices)
	for _, e := range g.Edges {
		if from, to := e.Ends(); !sorted[from] && !sorted[to] {
			before[to], v = from, to
		}
	}
	for seen := make([]bool, g.Vertices); !seen[v]; v = before[v] {
		seen[v] = true
	}
	return v
}

// Path returns a path with the fewest steps and at least one edge, or nil. The path has
// only edges that `use` accepts, given their positions in Edges and their last vertices.
func (g *Reasons[E]) Path(from, to int32, use func(edge, to int32) bool) []E {
	return g.shortPath(from, to, unlimited, use)
}

// The search that joins edges visits at most maxNear vertices, whose numbers are at
// most extraRange outside those of the path's ends. Without these limits, it would
// follow a process to the end of the history.
const maxNear, extraRange, unlimited = 1 << 18, 1 << 12, math.MaxInt32

// shortPath returns a path with fewer steps than limit, or nil. If the search for the
// fewest steps takes too long, it settles for the fewest edges.
func (g *Reasons[E]) shortPath(from, to int32, limit int, use func(edge, to int32) bool) []E {
	if g.Joins != nil {
		low, high, stop := min(from, to)-extraRange, max(from, to)+extraRange, g.Visited+maxNear
		near := func(edge, v int32) bool { return low <= v && v <= high && use(edge, v) }
		if path := g.search(from, to, limit, stop, near, g.Joins); path != nil || low <= 0 && int(high) >= g.Vertices-1 && g.Visited < stop {
			return path
		}
	}
	if limit == unlimited {
		return g.search(from, to, limit, math.MaxInt, use, nil)
	}
	if path := g.search(from, to, 4*limit, g.Visited+maxNear, use, nil); g.steps(path) < limit {
		return path
	}
	return nil
}

func (g *Reasons[E]) steps(path []E) int {
	n := len(path)
	for i := 1; i < len(path) && g.Joins != nil; i++ {
		if g.Joins(path[i-1]) && g.Joins(path[i]) {
			n--
		}
	}
	return n
}

// search is a breadth-first search in which an edge that joins the previous one costs
// nothing. The lowest cost of each vertex is enough: of two paths with the same number of
// steps, the one that can be joined is never worse. It gives up if Visited reaches stop.
func (g *Reasons[E]) search(from, to int32, limit, stop int, use func(edge, to int32) bool, joins func(E) bool) []E {
	g.index()
	if g.reached == nil {
		g.reached = make([]reached, g.Vertices)
	}
	g.round, g.next = g.round+1, g.next[:0]
	if from != to {
		g.reached[from] = reached{round: g.round}
	}
	follow := func(v, before int32) {
		for _, l := range g.out.Row(v) {
			cost, queue := (before|1)+2, &g.next
			if joins != nil && joins(g.Edges[l.edge]) {
				cost--
				if before&1 == 0 {
					cost, queue = before, &g.now
				}
			}
			if r := &g.reached[l.to]; (r.round != g.round || cost < r.cost) && use(l.edge, l.to) {
				*r, *queue = reached{g.round, cost, l.edge}, append(*queue, l.to)
			}
		}
	}
	follow(from, 1)
	for steps := 1; len(g.next) > 0 && steps < limit; steps++ {
		g.now, g.next = g.next, g.now[:0]
		for i := 0; i < len(g.now) && g.Visited < stop; i++ {
			switch v := g.now[i]; {
			case int(g.reached[v].cost/2) < steps: // a path with fewer steps has reached it
			case v == to:
				return g.pathTo(to, from)
			default:
				g.Visited++
				follow(v, g.reached[v].cost)
			}
		}
	}
	return nil
}

func (g *Reasons[E]) pathTo(v, from int32) (path []E) {
	for len(path) == 0 || v != from {
		path = append(path, g.Edges[g.reached[v].edge])
		v, _ = path[len(path)-1].Ends()
	}
	slices.Reverse(path)
	return path
}
