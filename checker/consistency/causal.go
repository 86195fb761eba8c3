package consistency

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
)

// causality is the causal order of a history, with a vector clock for each
// operation. An operation knows a write if the write comes before it in the
// causal order.
type causality struct {
	g     *graph
	order []int32
	clocks
	causal *tally
}

// judgeCausal looks for the bad patterns of the model causal. If the causal order has a
// cycle, the result has no order and no clocks.
func judgeCausal(ctx context.Context, clocks clocks) (*causality, error) {
	t := clocks.t
	c := &causality{causal: newTally(Causal), clocks: clocks, g: t.newGraph(t.isRead)}
	var cycle []edge
	c.order, cycle = c.g.Order()
	if cycle != nil {
		v := c.g.cycleViolation(Causal, cycle)
		c.causal.add(t, v.accused, 0, func() violation { return v })
		return c, nil
	}
	if err := c.g.fillClocks(ctx, &c.clocks, c.order); err != nil {
		return nil, err
	}
	c.g.given, c.g.past = int32(len(c.g.Edges)), &c.clocks
	return c, c.eachKnownWrite(ctx, c.checkKnownWrite)
}

// eachKnownWrite calls f for each read, with the last write of each chain to its key
// that the read knew.
func (c *causality) eachKnownWrite(ctx context.Context, f func(r, other int32)) error {
	t := c.t
	w := newWriteCursor(t)
	for _, chain := range t.chains {
		w.restart()
		for n, r := range chain {
			if n&255 == 0 && ctx.Err() != nil {
				return ctx.Err()
			}
			if !t.isRead(r) || t.writerOf[r] == thinAir {
				continue
			}
			w.eachLatest(r, c.clockOf(r), func(other int32) { f(r, other) })
		}
	}
	return nil
}

// checkKnownWrite checks whether read r returned an older value than that of
// the write `other`, although r knew this write.
func (c *causality) checkKnownWrite(r, other int32) {
	explain := func() violation { return c.overwriteViolation(r, other) }
	if found := c.t.writerOf[r]; found == initial {
		c.causal.add(c.t, r, c.g.smallestWitness(2), explain)
	} else if !c.comesBefore(other, found) && c.comesBefore(found, other) { // the first test is faster, and decides most cases
		c.causal.add(c.t, r, c.g.smallestWitness(3), explain)
	}
}

// overwriteViolation explains a read r that returned an overwritten value. r
// knew the write `other`, and `other` knew the write whose value r returned.
func (c *causality) overwriteViolation(r, other int32) violation {
	found := c.t.writerOf[r]
	second := c.g.findPath(other, r, anyEdge)
	ops := opsOnPath(second)
	if found == initial {
		return newViolation(Causal, r, ops, "{%d} returned the initial value, although its process had already seen {%d}: %s", r, other, describePath(second))
	}
	first := c.g.findPath(found, other, anyEdge)
	return newViolation(Causal, r, append(ops, opsOnPath(first)...),
		"{%d} returned the value of {%d}, although its process had already seen {%d}, which came later. The first write comes before the second: %s. The second was already seen: %s",
		r, found, other, describePath(first), describePath(second))
}

func opsOnPath(path []edge) []int32 {
	var ops []int32
	for _, e := range path {
		ops = append(ops, e.from, e.to, e.via)
	}
	return ops
}

// describePath explains all steps of a path in one sentence.
func describePath(path []edge) string {
	var s strings.Builder
	for i, e := range path {
		which := ", which"
		switch {
		case i == 0:
			fmt.Fprintf(&s, "{%d}", e.from)
			which = ""
		case path[i-1].kind > readFrom || e.kind > readFrom: // a step with a reason stands in a clause of its own
			fmt.Fprintf(&s, "; {%d}", e.from)
			which = ""
		}
		switch {
		case e.kind == program:
			fmt.Fprintf(&s, ", followed by its {.%d}", e.to)
		case e.kind == readFrom:
			fmt.Fprintf(&s, "%s was seen by {%d}", which, e.to)
		case e.kind == known:
			fmt.Fprintf(&s, " must come before {%d}, because {%d} had seen the first but returned the second", e.to, e.via)
		case e.kind == missed && e.via >= 0:
			fmt.Fprintf(&s, " must come before {%d}, because it returned the value of {%d}, which {%d} replaced", e.to, e.via, e.to)
		case e.kind == missed:
			fmt.Fprintf(&s, " must come before {%d}, because it returned the initial value", e.to)
		}
	}
	return s.String()
}

// cycleViolation returns the violation that a cycle proves. The text of the
// violation explains each inferred edge of the cycle.
func (g *graph) cycleViolation(model string, cycle []edge) violation {
	byCall := func(a, b edge) int { return int(a.from - b.from) }
	cycle = joinProgramOrder(cycle)
	first, accused := slices.Index(cycle, slices.MinFunc(cycle, byCall)), slices.MaxFunc(cycle, byCall).from
	cycle = slices.Concat(cycle[first:], cycle[:first])
	ops := opsOnPath(cycle)
	told := map[edge]bool{}
	var grounds []string // explanations of inferred edges
	for work := slices.Clone(cycle); len(work) > 0; work = work[1:] {
		way := g.proveEdge(work[0])
		if told[work[0]] || way == nil {
			continue
		}
		told[work[0]] = true
		ops, work = append(ops, opsOnPath(way)...), append(work, way...)
		if len(way) > 1 || way[0].kind > readFrom {
			grounds = append(grounds, describePath(way))
		}
	}
	v := newViolation(model, accused, ops, "")
	v.template = describePath(cycle) + ". That is a cycle, so no such order exists"
	if len(grounds) > 0 {
		v.template += ". What each had seen: " + strings.Join(grounds, "; ")
	}
	return v
}

// proveEdge returns the path that proves an inferred edge. The path uses only
// edges that were added before this edge.
func (g *graph) proveEdge(e edge) []edge {
	if e.kind < known || e.via < 0 {
		return nil
	}
	from, to := e.from, e.via
	if e.kind == missed {
		from, to = e.via, e.to
	}
	below := cmp.Or(g.given, int32(slices.Index(g.Edges, e)))
	return g.findPath(from, to, func(n int32) bool { return n < below })
}

// refuteConvergence returns a witness against causal-convergence, or nil if there
// is none. The reads show which of some concurrent writes came first, and this
// contradicts the causal order.
func (c *causality) refuteConvergence(ctx context.Context) (*violation, error) {
	g := c.t.newGraph(c.t.isRead)
	g.given, g.past = c.g.given, c.g.past
	err := c.eachKnownWrite(ctx, func(r, other int32) { g.Edges = c.inferOlder(g.Edges, r, other) })
	if err != nil {
		return nil, err
	}
	if _, cycle := g.Order(); cycle != nil {
		return new(g.cycleViolation(CausalConvergence, cycle)), nil
	}
	return nil, nil
}

// inferOlder adds the edge that follows if read r knew the write `other`: this write
// is older than the value that r returned.
func (c *clocks) inferOlder(edges []edge, r, other int32) []edge {
	switch found := c.t.writerOf[r]; {
	case found == initial:
		return append(edges, edge{r, other, -1, missed})
	case other != found && !c.comesBefore(other, found):
		return append(edges, edge{other, found, r, known})
	}
	return edges
}

// writeCursor finds the writes that the reads of a chain know. writeCursor
// visits the reads in order, so that it passes over each write only once.
type writeCursor struct {
	t     *trace
	round int32
	stamp []int32 // by list of writes: the value of `round` when `at` was set
	at    []int32 // by list of writes: number of writes that the last read knew
}

func newWriteCursor(t *trace) *writeCursor {
	return &writeCursor{t: t, stamp: make([]int32, len(t.writes.ops)), at: make([]int32, len(t.writes.ops))}
}

func (w *writeCursor) restart() { w.round++ }

// For each chain, eachLatest calls f with the last write to the key of r that
// the given vector clock includes. eachLatest skips r itself.
func (w *writeCursor) eachLatest(r int32, clock []int32, f func(int32)) {
	t := w.t
	from, to := t.writes.rangeOf(t.ops[r].Key)
	for l := from; l < to; l++ {
		upto := clock[t.writes.chain[l]]
		if upto == 0 {
			continue
		}
		if w.stamp[l] != w.round {
			w.stamp[l], w.at[l] = w.round, 0
		}
		all, at := t.writes.ops[l], w.at[l]
		for int(at) < len(all) && t.pos[all[at]] < upto {
			at++
		}
		w.at[l] = at
		if at > 0 {
			f(all[at-1])
		}
	}
}
