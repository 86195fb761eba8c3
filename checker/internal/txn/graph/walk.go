package graph

import "slices"

// walk is a closed walk, see onClosedWalk. `at` lists the transactions of the
// walk, as vertices of the whole graph. For each of these transactions, `by`
// gives the class of the edge that leaves it.
type walk struct {
	at []int32
	by []Class
}

func (w *walk) length() int { return len(w.at) }

// isSimple reports whether the walk is a cycle: no transaction occurs twice.
func (w *walk) isSimple() bool {
	at := slices.Clone(w.at)
	slices.Sort(at)
	return len(slices.Compact(at)) == len(w.at)
}

// visit describes a state that the search has reached. A state is a vertex v
// together with two bits. `extra` is 1 if the walk already has an edge of
// cycleClass.extra. `last` is 1 if the last edge of the walk is an
// anti-dependency. The number of the state is 4v+2*extra+last.
type visit struct {
	round  int32 // the search that reached it
	length int32 // the number of edges up to here
	from   int32 // the previous state, or none at the beginning
	by     Class
}

// shortestWalk returns a shortest closed walk of a class that begins with the
// edge h from v. If no such walk has at most `limit` edges, it returns nil.
// shortestWalk is a breadth-first search over states. Hops do not count as
// edges.
func (s *search) shortestWalk(v int32, h Head, c cycleClass, part partition, limit int32) *walk {
	s.round++
	begin := 4*h.Vertex() + endsWithAnti(h.Class())
	s.states[begin] = visit{round: s.round, length: 1, from: none, by: h.Class()}
	near, far := append(s.frontier[0][:0], begin), s.frontier[1][:0]
	defer func() { s.frontier = [2][]int32{near, far} }()
	for length := int32(1); length <= limit && len(near) > 0; length++ {
		far = far[:0]
		for i := 0; i < len(near); i++ {
			at := near[i]
			if s.states[at].length != length {
				continue // a hop had led to this state with fewer edges
			}
			if at>>2 == v {
				if s.isComplete(at, c) {
					return s.walkTo(at, v)
				}
				continue
			}
			if int(at>>2) < s.g.Txns && (length == limit || !s.exits[at>>2]) {
				continue // only a barrier has edges that cost nothing
			}
			s.pops++
			if s.pops&0xfff == 0 && s.stopped() {
				return nil
			}
			edges := s.g.Outgoing(at >> 2)
			s.followed += len(edges)
			for _, n := range edges {
				to, ok := s.nextState(at, n, c, part)
				if !ok || s.latest[n.Vertex()] > s.latest[v] {
					continue
				}
				cost := int32(1)
				if n.Class() == hop {
					cost = 0
				}
				st := &s.states[to]
				if st.round == s.round && st.length <= length+cost {
					continue
				}
				*st = visit{s.round, length + cost, at, n.Class()}
				if cost == 0 {
					near = append(near, to)
				} else {
					far = append(far, to)
				}
			}
		}
		near, far = far, near
	}
	return nil
}

func endsWithAnti(c Class) int32 {
	if anti.Has(c) {
		return 1
	}
	return 0
}

// isComplete reports whether a walk that has returned to its first vertex
// belongs to the class.
func (s *search) isComplete(at int32, c cycleClass) bool {
	return (c.extra == 0 || at&2 != 0) && (!c.alternate || at&1 == 0)
}

// nextState returns the state to which an edge leads. nextState returns false
// if the walk would no longer belong to the class.
func (s *search) nextState(at int32, h Head, c cycleClass, part partition) (int32, bool) {
	class, to := h.Class(), h.Vertex()
	state := 4*to | at&2 | endsWithAnti(class)
	switch {
	case class == hop:
		state = 4*to | at&3
	case !c.rest.Has(class) || c.alternate && at&1 == 1 && anti.Has(class):
		return 0, false
	case c.extra.Has(class):
		state |= 2
	}
	if part.alternate {
		return state, part.of[2*to+state&1] == part.of[2*(at>>2)+at&1]
	}
	return state, part.of[to] == part.of[at>>2]
}

// walkTo returns the walk that led to a state. `begin` is the first vertex of
// the walk.
func (s *search) walkTo(at, begin int32) *walk {
	w := &walk{}
	for at != none {
		st := &s.states[at]
		from := begin
		if st.from != none {
			from = st.from >> 2
		}
		if st.by != hop {
			w.at, w.by = append(w.at, s.names[from]), append(w.by, st.by)
		}
		at = st.from
	}
	slices.Reverse(w.at)
	slices.Reverse(w.by)
	return w
}
