package decide

import "slices"

// order keeps the vertices in an order that agrees with all edges, while edges
// are added and removed (Pearce and Kelly, A dynamic topological sort algorithm
// for directed acyclic graphs, 2006).
type order struct {
	at, by  []int32 // the position of each vertex, and the vertex at each position
	hint    []int32 // the order to keep where no edge contradicts it
	out, in rows    // permanent edges

	// arcs lists the removable edges. Each removable edge is in two linked
	// lists: one for the vertex where it begins, and one for the vertex where
	// it ends.
	arcs              []arc
	unused            []int32
	firstOut, firstIn []int32

	mark   []int32 // by vertex: the number of the last search that reached it
	from   []step  // by vertex: the edge by which that search reached it
	round  int32
	ahead  []int32
	behind []int32
	places []int32
}

// arc is a removable edge, with its neighbors in the two linked lists. `why` is
// the literal from which the edge follows, see search.
type arc struct {
	edge
	why     int32
	out, in links
}

type links struct{ before, next int32 }

// step is the edge by which a search reached a vertex. `from` is the previous
// vertex. `why` is the literal from which the edge follows, or nothing if the
// edge is permanent.
type step struct{ from, why int32 }

const nothing = -1

// newOrder orders the vertices. `hint` lists all vertices. newOrder keeps the
// order of `hint`, except where an edge contradicts it. If there is a cycle, it
// returns the vertices of the cycle.
func newOrder(hint []int32, out, in rows) (*order, []int32) {
	n := len(hint)
	o := &order{
		hint: hint, out: out, in: in, by: make([]int32, 0, n),
		at: make([]int32, n), mark: make([]int32, n), from: make([]step, n),
		firstOut: slices.Repeat([]int32{nothing}, n), firstIn: slices.Repeat([]int32{nothing}, n),
	}
	return o, o.rebuild()
}

// rebuild orders the vertices again, as newOrder does. If there is a cycle, it
// returns the vertices of the cycle.
func (o *order) rebuild() (cycle []int32) {
	o.by = o.by[:0]
	for v := range o.at {
		o.at[v] = nothing
	}
	for _, v := range o.hint {
		if cycle := o.placeVertex(v); cycle != nil {
			return cycle
		}
	}
	clear(o.mark)
	return nil
}

// placeVertex places a vertex at the end of the order. Before this vertex, it
// places all vertices that must come earlier.
func (o *order) placeVertex(root int32) (cycle []int32) {
	if o.at[root] >= 0 {
		return nil
	}
	const waiting = -2
	path := append(o.ahead[:0], root)
	defer func() { o.ahead = path }()
	open := func(v int32) { o.mark[v], o.from[v].from, o.at[v] = 0, o.firstIn[v], waiting }
	open(root)
	for len(path) > 0 {
		v := path[len(path)-1]
		u := o.nextPredecessor(v)
		switch {
		case u == nothing:
			o.at[v] = int32(len(o.by))
			o.by = append(o.by, v)
			path = path[:len(path)-1]
		case o.at[u] == nothing:
			open(u)
			path = append(path, u)
		case o.at[u] == waiting:
			return path[slices.Index(path, u):]
		}
	}
	return nil
}

// nextPredecessor returns another vertex that must come before v, or nothing.
// placeVertex calls it for vertices that wait for their predecessors. For a
// waiting vertex, o.mark has the next permanent edge, and o.from has the next
// removable edge.
func (o *order) nextPredecessor(v int32) int32 {
	if rest := o.in.Row(v)[o.mark[v]:]; len(rest) > 0 {
		o.mark[v]++
		return rest[0]
	}
	if at := o.from[v].from; at != nothing {
		o.from[v].from = o.arcs[at].in.next
		return o.arcs[at].from
	}
	return nothing
}

// addEdge adds an edge that follows from the literal `why`. If the edge would
// close a cycle, addEdge does not add it. In this case, it returns the vertices
// of the cycle, and the literals from which the edges of the cycle follow.
func (o *order) addEdge(e edge, why int32) (n int32, cycle, literals []int32) {
	if o.at[e.from] > o.at[e.to] && !o.reorder(e) {
		cycle, literals = o.cyclePath(e)
		return nothing, cycle, literals
	}
	a := arc{e, why, links{nothing, o.firstOut[e.from]}, links{nothing, o.firstIn[e.to]}}
	if last := len(o.unused) - 1; last >= 0 {
		n, o.unused = o.unused[last], o.unused[:last]
		o.arcs[n] = a
	} else {
		n = int32(len(o.arcs))
		o.arcs = append(o.arcs, a)
	}
	if a.out.next != nothing {
		o.arcs[a.out.next].out.before = n
	}
	if a.in.next != nothing {
		o.arcs[a.in.next].in.before = n
	}
	o.firstOut[e.from], o.firstIn[e.to] = n, n
	return n, nil, nil
}

// removeEdge removes edge n, which addEdge returned.
func (o *order) removeEdge(n int32) {
	a := &o.arcs[n]
	if a.out.before == nothing {
		o.firstOut[a.from] = a.out.next
	} else {
		o.arcs[a.out.before].out.next = a.out.next
	}
	if a.out.next != nothing {
		o.arcs[a.out.next].out.before = a.out.before
	}
	if a.in.before == nothing {
		o.firstIn[a.to] = a.in.next
	} else {
		o.arcs[a.in.before].in.next = a.in.next
	}
	if a.in.next != nothing {
		o.arcs[a.in.next].in.before = a.in.before
	}
	o.unused = append(o.unused, n)
}

// reorder moves vertices so that e.from comes before e.to. reorder returns
// false if this is impossible because a path leads from e.to to e.from.
func (o *order) reorder(e edge) bool {
	low, high := o.at[e.to], o.at[e.from]
	o.round++
	o.ahead = append(o.ahead[:0], e.to)
	o.mark[e.to], o.from[e.to] = o.round, step{nothing, nothing}
	for i := 0; i < len(o.ahead); i++ {
		v := o.ahead[i]
		if v == e.from {
			return false
		}
		for _, w := range o.out.Row(v) {
			o.reachForward(w, step{v, nothing}, high)
		}
		for a := o.firstOut[v]; a != nothing; a = o.arcs[a].out.next {
			o.reachForward(o.arcs[a].to, step{v, o.arcs[a].why}, high)
		}
	}
	o.behind = append(o.behind[:0], e.from)
	o.mark[e.from] = o.round
	for i := 0; i < len(o.behind); i++ {
		v := o.behind[i]
		for _, w := range o.in.Row(v) {
			o.reachBack(w, low)
		}
		for a := o.firstIn[v]; a != nothing; a = o.arcs[a].in.next {
			o.reachBack(o.arcs[a].from, low)
		}
	}
	o.moveVertices(low, high)
	return true
}

func (o *order) reachForward(v int32, by step, high int32) {
	if o.mark[v] != o.round && o.at[v] <= high {
		o.mark[v], o.from[v] = o.round, by
		o.ahead = append(o.ahead, v)
	}
}

func (o *order) reachBack(v, low int32) {
	if o.mark[v] != o.round && o.at[v] >= low {
		o.mark[v] = o.round
		o.behind = append(o.behind, v)
	}
}

// moveVertices moves the vertices in `behind` before the vertices in `ahead`.
// To do this, it moves only the smaller of the two groups. All other vertices
// keep their order.
func (o *order) moveVertices(low, high int32) {
	some, to := o.behind, low
	if len(o.ahead) < len(o.behind) {
		some, to = o.ahead, high-int32(len(o.ahead))+1
	}
	slices.SortFunc(some, func(a, b int32) int { return int(o.at[a] - o.at[b]) })
	for _, v := range some {
		o.at[v] = nothing
	}
	o.places = o.places[:0]
	for _, v := range o.by[low : high+1] {
		if o.at[v] != nothing {
			o.places = append(o.places, v)
		}
	}
	rest := o.places
	for at := low; at <= high; at++ {
		var v int32
		if at >= to && len(some) > 0 {
			v, some = some[0], some[1:]
		} else {
			v, rest = rest[0], rest[1:]
		}
		o.at[v], o.by[at] = at, v
	}
}

// cyclePath returns the path from e.to to e.from that the last search found.
func (o *order) cyclePath(e edge) (vertices, literals []int32) {
	for v := e.from; v != nothing; v = o.from[v].from {
		vertices = append(vertices, v)
		if why := o.from[v].why; why != nothing {
			literals = append(literals, why)
		}
	}
	return vertices, literals
}
