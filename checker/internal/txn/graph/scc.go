package graph

import "slices"

// findComponents finds the strongly connected components that have more than
// one vertex. In such a component, every vertex can be reached from every other
// vertex. So each cycle lies within one component. findComponents uses only
// edges whose classes are in `allow`. count is the number of components. `of`
// gives the component of each vertex, or none. The algorithm is Tarjan's (SIAM
// J. Comput. 1, 1972), without recursion.
func (g *Graph) findComponents(allow Set) (of []int32, count int32) {
	n := int32(g.Vertices())
	t := tarjan{g: g, allow: allow, of: slices.Repeat([]int32{none}, int(n)), low: make([]int32, n), at: slices.Clone(g.out.start)}
	for v := range n {
		if t.low[v] == 0 {
			t.visit(v)
		}
	}
	return t.of, t.count
}

const none = -1

// tarjan is the state of Tarjan's algorithm.
type tarjan struct {
	g     *Graph
	allow Set
	of    []int32
	low   []int32 // by vertex: the least number that it can reach; 0: not visited; done: removed from the stack
	at    []int32 // by vertex: the next edge to follow
	path  []frame
	stack []int32
	next  int32
	count int32
}

// frame is a vertex on the current path. The vertices are numbered in the order
// in which the search visits them.
type frame struct{ v, number int32 }

const done = 1<<31 - 1

func (t *tarjan) visit(root int32) {
	t.push(root)
	for len(t.path) > 0 {
		f := &t.path[len(t.path)-1]
		v := f.v
		if w, more := t.nextVertex(v); more {
			if t.low[w] == 0 {
				t.push(w)
			} else if t.low[w] < t.low[v] {
				t.low[v] = t.low[w]
			}
			continue
		}
		if t.low[v] == f.number {
			t.pop(v)
		}
		t.path = t.path[:len(t.path)-1]
		if len(t.path) > 0 {
			up := t.path[len(t.path)-1].v
			t.low[up] = min(t.low[up], t.low[v])
		}
	}
}

// nextVertex returns the next vertex to which an edge from v leads.
func (t *tarjan) nextVertex(v int32) (int32, bool) {
	for i, end := t.at[v], t.g.out.start[v+1]; i < end; i++ {
		h := t.g.out.all[i]
		if t.allow.Has(h.Class()) {
			if w := h.Vertex(); t.low[w] != done {
				t.at[v] = i + 1
				return w, true
			}
		}
	}
	t.at[v] = t.g.out.start[v+1]
	return 0, false
}

func (t *tarjan) push(v int32) {
	t.next++
	t.low[v] = t.next
	t.path = append(t.path, frame{v, t.next})
	t.stack = append(t.stack, v)
}

// pop removes the component of v from the stack. v is the vertex of the
// component that was visited first. If the component has only one vertex, pop
// ignores it, because no edge leads from a vertex to itself.
func (t *tarjan) pop(v int32) {
	if t.stack[len(t.stack)-1] == v {
		t.low[v] = done
		t.stack = t.stack[:len(t.stack)-1]
		return
	}
	for {
		last := len(t.stack) - 1
		w := t.stack[last]
		t.stack = t.stack[:last]
		t.low[w], t.of[w] = done, t.count
		if w == v {
			break
		}
	}
	t.count++
}

// componentGraph returns the graph without the vertices that belong to no
// component, and without the edges that leave a component. The vertices keep
// their order. `names` lists their original numbers.
func (g *Graph) componentGraph(of []int32) (sub *Graph, names []int32) {
	number := make([]int32, len(of))
	txns, n, edges := 0, int32(0), int32(0)
	for v, c := range of {
		if c != none {
			number[v] = n
			n++
			edges += g.out.start[v+1] - g.out.start[v]
			if v < g.Txns {
				txns++
			}
		}
	}
	names = make([]int32, 0, n)
	for v, c := range of {
		if c != none {
			names = append(names, int32(v))
		}
	}
	sub = &Graph{txns, Rows[Head]{make([]int32, 1, n+1), make([]Head, 0, edges)}}
	for _, v := range names {
		for _, h := range g.Outgoing(v) {
			if of[h.Vertex()] == of[v] {
				sub.out.all = append(sub.out.all, NewHead(number[h.Vertex()], h.Class()))
			}
		}
		sub.out.start = append(sub.out.start, int32(len(sub.out.all)))
	}
	return sub, names
}

// alternatingGraph returns a graph for paths in g on which no two
// anti-dependencies follow each other. Each path of the new graph stands for
// one of these paths. For each vertex v of g, the new graph has two vertices:
// 2v+1 means that the path came to v by an anti-dependency, and 2v means that
// it came by another edge. A hop counts as an edge of the same class as the
// edge before it.
func (g *Graph) alternatingGraph(allow Set) *Graph {
	n := int32(g.Vertices())
	p := &Graph{out: Rows[Head]{make([]int32, 1, 2*n+1), make([]Head, 0, 2*len(g.out.all))}}
	for v := range n {
		for last := range int32(2) {
			for _, h := range g.Outgoing(v) {
				switch anti := anti.Has(h.Class()); {
				case !allow.Has(h.Class()) || anti && last == 1:
				case h.Class() == hop:
					p.out.all = append(p.out.all, NewHead(2*h.Vertex()+last, hop))
				case anti:
					p.out.all = append(p.out.all, NewHead(2*h.Vertex()+1, h.Class()))
				default:
					p.out.all = append(p.out.all, NewHead(2*h.Vertex(), h.Class()))
				}
			}
			p.out.start = append(p.out.start, int32(len(p.out.all)))
		}
	}
	return p
}

// latestAncestors returns, for each vertex, the highest transaction from which edges
// of the given classes lead to it, or else none. A transaction leads to itself. The
// number never falls along a path. So a search for a cycle can skip what comes later,
// such as the thousands of writes that a read of a set has missed. `exits` is true
// for the vertices from which such a path goes on.
func (g *Graph) latestAncestors(allow Set) (latest []int32, exits []bool) {
	latest, exits = slices.Repeat([]int32{none}, g.Vertices()), make([]bool, g.Vertices())
	var work []int32
	for t := int32(g.Txns) - 1; t >= 0; t-- {
		if latest[t] == none {
			latest[t], work = t, append(work, t)
		}
		for len(work) > 0 {
			v := work[len(work)-1]
			work = work[:len(work)-1]
			for _, h := range g.Outgoing(v) {
				exits[v] = exits[v] || allow.Has(h.Class())
				if to := h.Vertex(); allow.Has(h.Class()) && latest[to] == none {
					latest[to], work = t, append(work, to)
				}
			}
		}
	}
	return latest, exits
}
