package consistency

import (
	"context"
	"errors"
	"slices"
)

var (
	errMemory = errors.New("the causal order exceeds the memory limit")
	errEdges  = errors.New("too many inferred edges between writes")
	errWork   = errors.New("the order of writes took too many rounds to infer")
)

// maxEdges is the maximum number of edges for each operation.
const maxEdges = 24

// viewSearch decides whether there is an order of the operations that explains
// the reads of some processes.
type viewSearch struct {
	t *trace
	c clocks // memory for the clocks of the search
	// `anti` is true only for the model sequential. The order must then also
	// contain the reads: each read comes before the write that replaced its
	// value.
	anti   bool
	cursor *writeCursor
	work   int64 // number of clock entries that were merged so far
}

// maxWork is the maximum number of clock entries that addForcedEdges may merge
// for one history.
const maxWork = 1 << 32

// mustExplain reports whether the order must explain what operation r returned.
func (v *viewSearch) mustExplain(r int32) bool {
	t := v.t
	return t.writerOf[r] >= initial && t.writerOf[r] != noRead && (v.anti || !t.ops[r].Crashed)
}

// addForcedEdges finds out which operations must come before others, so that
// the given chains can have read what they read. It returns a graph with all
// these edges, and a cycle if the graph has one.
func (v *viewSearch) addForcedEdges(ctx context.Context, edges []edge, chains [][]int32) (g *graph, cycle []edge, err error) {
	g = &graph{t: v.t, edges: edges}
	for {
		g.buildIndex()
		order, ok := g.topologicalOrder(nil)
		if !ok {
			return g, g.shortCycle(order), nil
		}
		if v.work += int64(len(g.edges)) * int64(v.c.k); v.work > maxWork {
			return g, nil, errWork
		}
		if err := g.fillClocks(ctx, &v.c, order); err != nil {
			return g, nil, err
		}
		before := len(g.edges)
		for _, chain := range chains {
			v.cursor.restart()
			for n, r := range chain {
				if n&255 == 0 && ctx.Err() != nil {
					return g, nil, ctx.Err()
				}
				if v.mustExplain(r) {
					g.edges = v.inferEdges(g.edges, r)
				}
			}
		}
		if len(g.edges) == before {
			return g, nil, nil
		}
		if len(g.edges) > maxEdges*len(v.t.ops)+1<<16 {
			return g, nil, errEdges
		}
	}
}

// inferEdges adds the edges that follow from the answer to operation r.
func (v *viewSearch) inferEdges(edges []edge, r int32) []edge {
	t := v.t
	found := t.writerOf[r]
	v.cursor.eachLatest(r, v.c.clockOf(r), func(other int32) {
		switch {
		case found == initial:
			edges = append(edges, edge{r, other, -1, missed})
		case other != found && !v.c.comesBefore(other, found):
			edges = append(edges, edge{other, found, r, known})
		}
	})
	if !v.anti {
		return edges
	}
	from, to := t.writes.rangeOf(t.ops[r].Key)
	for l := from; l < to; l++ {
		if w := v.firstAfter(t.writes.ops[l], found, r); w >= 0 && !v.c.comesBefore(r, w) {
			edges = append(edges, edge{r, w, found, missed})
		}
	}
	return edges
}

// firstAfter returns the first write in a list that comes after the write
// `source`, but skips r. firstAfter returns -1 if there is no such write. All
// writes in the list belong to one chain.
func (v *viewSearch) firstAfter(writes []int32, source, r int32) int32 {
	at := 0
	if source >= 0 {
		at, _ = slices.BinarySearchFunc(writes, true, func(w int32, _ bool) int {
			if w != source && v.c.comesBefore(source, w) {
				return 0
			}
			return -1
		})
	}
	if at < len(writes) && writes[at] == r {
		at++
	}
	if at == len(writes) {
		return -1
	}
	if source < 0 && v.c.comesBefore(r, writes[at]) {
		return -1
	}
	return writes[at]
}

// greedyView tries to find an order that explains the reads of one chain. When
// a read returns a new write, greedyView places this write and everything that
// must come before the write, but nothing else. If this order does not explain
// all reads, another order may still explain them.
type greedyView struct {
	t       *trace
	now     []int32 // by key: the write that was placed last
	placed  []int32 // by chain: how many operations were placed
	rank    []int32 // by operation: its place in an order that agrees with the causal order; if nil, the chains are placed one after the other
	batch   []int32 // the writes that placeWithPast places
	written []int32 // the keys whose entry in `now` must be reset
}

func newGreedyView(t *trace, keys int, rank []int32) *greedyView {
	g := &greedyView{t: t, now: make([]int32, keys), placed: make([]int32, len(t.chains)), rank: rank}
	for k := range g.now {
		g.now[k] = initial
	}
	return g
}

// explainsReads reports whether the order explains all reads of a chain. For a
// write, `past` returns a clock with the operations that must come before this
// write. If `past` is nil, only the earlier operations of the write's chain
// must come before the write.
func (g *greedyView) explainsReads(chain []int32, past func(w int32) []int32) bool {
	t := g.t
	clear(g.placed)
	for _, k := range g.written {
		g.now[k] = initial
	}
	g.written = g.written[:0]
	for _, i := range chain {
		key := t.ops[i].Key
		if t.isRead(i) {
			if w := t.writerOf[i]; w >= 0 && g.placed[t.chain[w]] <= t.pos[w] {
				if t.chain[w] == t.chain[i] || t.madeAfter(w, i) {
					return false
				}
				g.placeWithPast(w, past)
			}
			if g.now[key] != t.writerOf[i] {
				return false
			}
		}
		g.placed[t.chain[i]] = t.pos[i] + 1
		if t.writer(i) {
			g.apply(i)
		}
	}
	return true
}

// madeAfter reports whether w is a crashed write that the same process called
// after operation i.
func (t *trace) madeAfter(w, i int32) bool {
	b := t.branch[t.chain[w]]
	return b >= 0 && t.chain[b] == t.chain[i] && t.pos[b] >= t.pos[i]
}

// placeWithPast places write w and everything that must come before it.
func (g *greedyView) placeWithPast(w int32, past func(w int32) []int32) {
	t := g.t
	g.batch = g.batch[:0]
	if past == nil {
		if b := t.branch[t.chain[w]]; b >= 0 {
			g.advance(t.chain[b], t.pos[b]+1)
		}
	} else {
		for c, upto := range past(w) {
			g.advance(int32(c), upto)
		}
	}
	g.advance(t.chain[w], t.pos[w]+1)
	if g.rank != nil {
		slices.SortFunc(g.batch, func(a, b int32) int { return int(g.rank[a]) - int(g.rank[b]) })
	}
	for _, i := range g.batch {
		g.apply(i)
	}
}

func (g *greedyView) advance(chain, upto int32) {
	for g.placed[chain] < upto {
		if i := g.t.chains[chain][g.placed[chain]]; g.t.writer(i) {
			g.batch = append(g.batch, i)
		}
		g.placed[chain]++
	}
}

func (g *greedyView) apply(i int32) {
	key := g.t.ops[i].Key
	if g.now[key] == initial {
		g.written = append(g.written, key)
	}
	g.now[key] = i
}

// judgePRAM decides pram. For each process, it looks for an order that contains
// program order and explains what the process read.
func judgePRAM(ctx context.Context, t *trace, keys int, v *viewSearch) (*violation, error) {
	g := newGreedyView(t, keys, nil)
	for c := range t.chains {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		chain := t.sessionOps(c)
		if chain == nil || g.explainsReads(chain, nil) {
			continue
		}
		if v.c.at == nil {
			return nil, errMemory
		}
		edges := t.readEdges(t.programEdges(len(chain)), func(i int32) bool { return t.chain[i] == int32(c) })
		if bad, err := v.refuteProcess(ctx, PRAM, edges, chain); bad != nil || err != nil {
			return bad, err
		}
	}
	return nil, nil
}

// judgeMemory decides causal-memory. For each process, it looks for an order
// that contains the causal order and explains what the process read. The
// parameter `order` is an order of all operations that agrees with the causal
// order.
func judgeMemory(ctx context.Context, c *causality, order []int32, keys int, v *viewSearch) (*violation, error) {
	t := c.t
	rank := make([]int32, len(t.ops))
	for n, i := range order {
		rank[i] = int32(n)
	}
	g := newGreedyView(t, keys, rank)
	var hard []int
	for i := range t.chains {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if chain := t.sessionOps(i); chain != nil && !g.explainsReads(chain, c.clockOf) {
			hard = append(hard, i)
		}
	}
	for _, i := range hard { // refuteProcess overwrites the clocks of c
		if bad, err := v.refuteProcess(ctx, CausalMemory, slices.Clone(c.g.edges), t.chains[i]); bad != nil || err != nil {
			return bad, err
		}
	}
	return nil, nil
}

// refuteProcess returns a violation if it can prove that no order of the
// operations explains what a process read.
func (v *viewSearch) refuteProcess(ctx context.Context, model string, edges []edge, chain []int32) (*violation, error) {
	g, cycle, err := v.addForcedEdges(ctx, edges, [][]int32{chain})
	if err != nil || cycle == nil {
		return nil, err
	}
	bad := g.cycleViolation(model, cycle, latestOp(cycle))
	bad.template = "as process " + formatInt(v.t.ops[chain[0]].Process) + " sees it: " + bad.template
	return &bad, nil
}

// refuteSequential returns a violation if the edges that all reads force have a
// cycle. If it returns nil, the history may still violate the model.
func (v *viewSearch) refuteSequential(ctx context.Context) *violation {
	t := v.t
	if v.c.at == nil {
		return nil
	}
	edges := t.programEdges(len(t.ops))
	for i, w := range t.writerOf {
		if w >= 0 {
			edges = append(edges, edge{w, int32(i), -1, readFrom})
		}
	}
	v.anti = true
	g, cycle, _ := v.addForcedEdges(ctx, edges, t.chains) // at a limit, there is no cycle
	v.anti = false
	if cycle == nil {
		return nil
	}
	bad := g.cycleViolation(Sequential, cycle, latestOp(cycle))
	return &bad
}
