package graph

import (
	"slices"
	"sync"
)

// anti contains the anti-dependencies. data contains all dependencies except
// the order in time. hops contains the edges from barriers, which only continue
// another edge.
const (
	anti Set = 1<<RW | 1<<RWP
	data     = anti | 1<<WW | 1<<WR
	hops Set = 1 << hop
	// `forward` contains everything except anti-dependencies. In most
	// histories, the edges of these classes form no cycle, so the search can
	// skip six classes of cycles.
	forward = 1<<WW | 1<<WR | 1<<Process | 1<<Realtime | hops
)

// cycleClass describes the cycles that have the same name. The names come from
// Adya's thesis, sections 4.2 to 4.4. One more name is Elle's G-nonadjacent,
// for the cycles that snapshot isolation forbids.
type cycleClass struct {
	name  string
	allow Set // the classes of all edges
	// `begin` lists the classes of the first edge.
	begin Set
	// `rest` lists the classes of all other edges.
	rest Set
	// If `alternate` is true, no two anti-dependencies may follow each other.
	alternate bool
	// `model` is the weakest model that such a cycle refutes. Sometimes the
	// search proves that there is such a cycle, but finds none in time. Then it
	// reports only this model. If another class covers this case, `model` is
	// empty.
	model string
	// `extra` is the class Process or Realtime if the cycle must contain an
	// edge of this class, and otherwise 0.
	extra Set
}

// shortest returns the least length of a cycle that belongs to no earlier class.
func (c cycleClass) shortest() int {
	if c.alternate && c.rest&anti != 0 {
		return 4 // two anti-dependencies, each followed by another edge
	}
	return 2
}

// plainClasses returns the classes without the order in time, the worst first.
func plainClasses() []cycleClass {
	ww, wr, rw, rwp := NewSet(WW), NewSet(WR), NewSet(RW), NewSet(RWP)
	return []cycleClass{
		{name: "G0", allow: ww, begin: ww, rest: ww, model: "read-uncommitted"},
		{name: "G1c", allow: ww | wr, begin: wr, rest: ww | wr, model: "read-committed"},
		{name: "G-single-item", allow: ww | wr | rw, begin: rw, rest: ww | wr, alternate: true},
		{name: "G-single", allow: ww | wr | rwp, begin: rwp, rest: ww | wr, alternate: true},
		{name: "G-nonadjacent-item", allow: ww | wr | rw, begin: rw, rest: ww | wr | rw, alternate: true, model: "snapshot-isolation"},
		{name: "G-nonadjacent", allow: ww | wr | rw | rwp, begin: rwp, rest: ww | wr | rw | rwp, alternate: true, model: "snapshot-isolation"},
		{name: "G2-item", allow: ww | wr | rw, begin: rw, rest: ww | wr | rw, model: "repeatable-read"},
		{name: "G2", allow: ww | wr | rw | rwp, begin: rwp, rest: ww | wr | rw | rwp, model: "serializable"},
	}
}

// timedClasses returns the classes whose cycles contain an edge of the class
// `extra`.
func timedClasses(suffix string, extra Set, models map[string]string) []cycleClass {
	out := plainClasses()
	for i := range out {
		s := &out[i]
		s.name += suffix
		s.extra = extra
		s.allow |= extra
		s.rest |= extra
		s.model = models[s.model]
	}
	return out
}

func cycleClasses() []cycleClass {
	session := timedClasses("-process", NewSet(Process), map[string]string{
		"read-uncommitted": "strong-session-read-uncommitted", "read-committed": "strong-session-read-committed",
		"snapshot-isolation": "strong-session-snapshot-isolation",
		"repeatable-read":    "strong-session-serializable", "serializable": "strong-session-serializable",
	})
	strong := timedClasses("-realtime", NewSet(Realtime), map[string]string{
		"read-uncommitted": "strong-read-uncommitted", "read-committed": "strong-read-committed",
		"snapshot-isolation": "strong-snapshot-isolation",
		"repeatable-read":    "strict-serializable", "serializable": "strict-serializable",
	})
	return slices.Concat(plainClasses(), session, strong)
}

// Options configures Search.
type Options struct {
	// Implied returns the names of all classes that a cycle of the given class
	// implies. If a component has a cycle of this class, the search does not
	// look for the implied classes in this component.
	Implied func(name string) map[string]bool
	// Stop reports whether the time has run out. Search calls it often. When
	// the time has run out, Search only reports whether there are further
	// cycles.
	Stop func() bool
}

// Cycles is the result of a search.
type Cycles struct {
	// Found gives a shortest cycle for each class and component. The cycles
	// without the order in time come first, then the cycles with the order of
	// processes, and then the cycles with real time. Within each of these
	// groups, shorter cycles come first.
	Found []Cycle
	// Exists lists the models that are certainly refuted. For these models, the
	// search found no example cycle in time.
	Exists []string
	// Open lists the classes for which the search did not finish in time.
	Open []string
	// Longer lists the classes for which there may be a shorter cycle than the
	// one in Found.
	Longer []string
	// Components is the number of strongly connected components, see
	// findComponents. Largest is the number of transactions in the largest
	// component.
	Components, Largest int
}

// Search finds a shortest cycle for each strongly connected component and each
// class. If another cycle of the component implies a class, Search skips this
// class. For most classes, it takes linear time to decide whether there is a
// cycle. The exception is G-single.
func Search(g *Graph, o Options) Cycles {
	of, count := g.findComponents(^Set(0))
	if count == 0 {
		return Cycles{}
	}
	sub, names := g.componentGraph(of)
	s := &search{o: o, implied: make([]uint32, count), specs: cycleClasses()}
	sizes := make([]int, count)
	component := make([]int32, len(names))
	for i, v := range names {
		component[i] = of[v]
		if i < sub.Txns {
			sizes[of[v]]++
		}
	}
	s.out.Components, s.out.Largest = int(count), slices.Max(sizes)
	s.searchAll(&core{sub, names, component})
	return s.out
}

// searchAll searches for the cycles of all classes: first for those that need
// no order in time, then for those with the order of processes, and then for
// those with real time.
func (s *search) searchAll(whole *core) {
	var wg sync.WaitGroup
	wg.Go(func() {
		if _, cycles := whole.g.findComponents(forward); cycles == 0 {
			s.acyclic = forward
		}
	})
	part := whole.cyclicPart(data | hops)
	wg.Wait()
	each := len(s.specs) / 3
	for i, extra := range []Set{0, NewSet(Process), NewSet(Realtime)} {
		over := s.finishedComponents(i*each, (i+1)*each)
		if !slices.Contains(over, false) {
			continue
		}
		if extra != 0 {
			part = whole.withoutComponents(over).cyclicPart(data | extra | hops)
		}
		s.searchLevel(part, i*each, (i+1)*each)
	}
}

// finishedComponents reports, for each component, whether the search can skip
// all classes in [from, to) in this component.
func (s *search) finishedComponents(from, to int) []bool {
	over := make([]bool, len(s.implied))
	for component, classes := range s.implied {
		over[component] = true
		for i := from; i < to; i++ {
			over[component] = over[component] && (classes>>i&1 != 0 || s.isExcluded(i))
		}
	}
	return over
}

// isExcluded reports whether it is known that the whole graph has no cycle of a
// class.
func (s *search) isExcluded(at int) bool { return (s.specs[at].allow|hops)&^s.acyclic == 0 }

// core is a part of the graph that may have cycles. `names` gives the numbers
// of its vertices in the whole graph. `component` gives the component of each
// vertex in the whole graph.
type core struct {
	g                *Graph
	names, component []int32
}

// cyclicPart returns the part of c in which edges with classes in `allow` form
// cycles.
func (c *core) cyclicPart(allow Set) *core {
	of, _ := c.g.findComponents(allow)
	return c.componentCore(of)
}

// withoutComponents returns c without some components. If the result would not
// be much smaller than c, it returns c itself.
func (c *core) withoutComponents(components []bool) *core {
	of, left := make([]int32, len(c.component)), 0
	for v, component := range c.component {
		of[v] = none
		if !components[component] {
			of[v] = component
			left++
		}
	}
	if left > len(of)/2 {
		return c
	}
	return c.componentCore(of)
}

func (c *core) componentCore(of []int32) *core {
	sub, kept := c.g.componentGraph(of)
	out := &core{sub, make([]int32, len(kept)), make([]int32, len(kept))}
	for i, v := range kept {
		out.names[i], out.component[i] = c.names[v], c.component[v]
	}
	return out
}

// searchLevel searches for the cycles of the classes in [from, to).
func (s *search) searchLevel(part *core, from, to int) {
	s.core = *part
	s.states = make([]visit, 4*len(s.names))
	for i := from; i < to; i++ {
		if over := s.finishedComponents(i, i+1); slices.Contains(over, false) {
			s.searchClass(s.specs[i], over)
		}
	}
}

type search struct {
	core
	o        Options
	last     partition // the result of the last call of partition
	implied  []uint32  // by component of the whole graph: the classes not to search, one bit each
	specs    []cycleClass
	acyclic  Set     // classes whose edges together form no cycle
	latest   []int32 // see latestAncestors
	exits    []bool
	states   []visit
	round    int32
	frontier [2][]int32
	out      Cycles
	late     bool
	pops     int // number of states visited so far
	followed int // number of edges followed so far
}

// searchClass searches for the cycles of one class. searchClass skips the
// components for which `skip` is true.
func (s *search) searchClass(c cycleClass, skip []bool) {
	if c.extra != 0 && !s.hasEdge(c.extra) || !s.hasEdge(c.begin) {
		return
	}
	best := map[int32]*walk{}
	open := map[int32]bool{}
	s.searchPairs(c, best, skip)
	defer func(all core) { s.core = all }(s.core)
	s.core = *s.core.withoutComponents(skip)
	part := s.partition(c)
	s.latest, s.exits = s.g.latestAncestors(c.rest | hops)
	began := s.followed
	for v := range int32(s.g.Txns) {
		component := s.component[v]
		if skip[component] {
			continue
		}
		for _, h := range s.g.Outgoing(v) {
			if !c.begin.Has(h.Class()) || !part.onClosedWalk(v, h) || s.latest[h.Vertex()] > s.latest[v] {
				continue
			}
			if s.stopped() {
				open[component], skip[component] = true, true
				break
			}
			limit := int32(1<<31 - 1)
			if b := best[component]; b != nil {
				limit = int32(b.length()) - 1
				if s.followed-began > maxFollowed {
					skip[component] = true
					s.recordLonger(c.name)
					break
				}
			}
			if w := s.shortestWalk(v, h, c, part, limit); w != nil && w.isSimple() {
				best[component] = w
				if w.length() <= c.shortest() {
					skip[component] = true
					break
				}
			}
		}
	}
	s.recordCycles(c, best, open)
}

// searchPairs finds cycles of two transactions, which are the shortest cycles.
// If there are many anomalies, nearly every component has a cycle of two
// transactions, so searchClass can omit the slow computation of the partition.
func (s *search) searchPairs(c cycleClass, best map[int32]*walk, over []bool) {
	if c.extra != 0 {
		return
	}
	rest := c.rest
	if c.alternate {
		rest &^= anti
	}
	for p := range s.g.findPairs(c.begin, rest, len(s.g.out.all), func(v int32) bool { return over[s.component[v]] }) {
		component := s.component[p[0].From]
		best[component] = &walk{[]int32{s.names[p[0].From], s.names[p[0].To]}, []Class{p[0].Class, p[1].Class}}
		over[component] = true
	}
}

// maxFollowed is the maximum number of edges that the search follows to find a
// shorter cycle of a class. A read of a large set has thousands of edges.
const maxFollowed = 1 << 28

func (s *search) recordLonger(name string) {
	if !slices.Contains(s.out.Longer, name) {
		s.out.Longer = append(s.out.Longer, name)
	}
}

func (s *search) hasEdge(classes Set) bool {
	return slices.ContainsFunc(s.g.out.all, func(h Head) bool { return classes.Has(h.Class()) })
}

func (s *search) stopped() bool {
	if !s.late && s.o.Stop != nil && s.o.Stop() {
		s.late = true
	}
	return s.late
}

// recordCycles records the cycles that were found for a class. `open` lists the
// components for which the time ran out.
func (s *search) recordCycles(c cycleClass, best map[int32]*walk, open map[int32]bool) {
	var implied uint32
	names := s.o.Implied(c.name)
	for i := range s.specs {
		if names[s.specs[i].name] {
			implied |= 1 << i
		}
	}
	var found []Cycle
	for component := range int32(len(s.implied)) {
		w := best[component]
		if w == nil {
			continue
		}
		s.implied[component] |= implied
		found = append(found, Cycle{Kind: c.name, Steps: s.listSteps(w)})
		delete(open, component)
	}
	slices.SortStableFunc(found, func(a, b Cycle) int { return len(a.Steps) - len(b.Steps) })
	s.out.Found = append(s.out.Found, found...)
	if len(open) == 0 {
		return
	}
	s.out.Open = append(s.out.Open, c.name)
	if c.model != "" && !slices.Contains(s.out.Exists, c.model) {
		s.out.Exists = append(s.out.Exists, c.model)
	}
}

// listSteps returns the dependencies of a cycle. The first dependency begins at
// the transaction with the lowest number.
func (s *search) listSteps(w *walk) []Step {
	steps := make([]Step, 0, len(w.at))
	for i, v := range w.at {
		steps = append(steps, Step{From: v, Class: w.by[i]})
	}
	least := 0
	for i := range steps {
		steps[i].To = steps[(i+1)%len(steps)].From
		if steps[i].From < steps[least].From {
			least = i
		}
	}
	return slices.Concat(steps[least:], steps[:least])
}

// partition stores the strongly connected components of a graph. This graph has
// only the edges that can occur in one class of cycles.
type partition struct {
	g         *Graph
	of        []int32
	allow     Set
	alternate bool
}

func (s *search) partition(c cycleClass) partition {
	if p := s.last; p.g == s.g && p.allow == c.allow && p.alternate == c.alternate {
		return p
	}
	p := partition{g: s.g, allow: c.allow, alternate: c.alternate}
	if c.alternate {
		p.of, _ = s.g.alternatingGraph(c.allow | hops).findComponents(^Set(0))
	} else {
		p.of, _ = s.g.findComponents(c.allow | hops)
	}
	s.last = p
	return p
}

// onClosedWalk reports whether an edge belongs to a closed walk of the class. A
// closed walk is a path that returns to its beginning. A closed walk may visit
// a vertex several times.
func (p partition) onClosedWalk(v int32, h Head) bool {
	to := h.Vertex()
	if !p.alternate {
		return p.of[v] != none && p.of[v] == p.of[to]
	}
	if anti.Has(h.Class()) {
		return p.of[2*v] != none && p.of[2*v] == p.of[2*to+1]
	}
	for last := range int32(2) {
		if p.of[2*v+last] != none && p.of[2*v+last] == p.of[2*to] {
			return true
		}
	}
	return false
}
