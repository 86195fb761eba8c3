package consistency

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"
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
	t      *trace
	c      clocks // memory for the clocks of the search
	cursor *writeCursor
	work   int64 // number of clock entries that were merged so far
}

// maxWork is the maximum number of clock entries that refute may merge
// for one history.
const maxWork = 1 << 32

// refute finds out which operations must come before others, so that the given chains
// can have read what they read, and adds these edges to g. It returns a violation if
// there is a cycle. For the model sequential, the order must also contain the reads, and
// explain what crashed operations found.
func (v *viewSearch) refute(ctx context.Context, model string, g *graph, chains ...[]int32) (*violation, error) {
	if v.c.at == nil {
		return nil, errMemory
	}
	for {
		order, cycle := g.Order()
		if cycle != nil {
			return new(g.cycleViolation(model, cycle)), nil
		}
		v.work += int64(len(g.Edges)) * int64(v.c.k)
		if v.work > maxWork {
			return nil, errWork
		}
		if err := g.fillClocks(ctx, &v.c, order); err != nil {
			return nil, err
		}
		before := len(g.Edges)
		for _, chain := range chains {
			v.cursor.restart()
			for n, r := range chain {
				if n&255 == 0 && ctx.Err() != nil {
					return nil, ctx.Err()
				}
				if !v.t.sawValue(r) || model != Sequential && v.t.ops[r].Crashed {
					continue
				}
				v.cursor.eachLatest(r, v.c.clockOf(r), func(other int32) { g.Edges = v.c.inferOlder(g.Edges, r, other) })
				if model == Sequential {
					g.Edges = v.inferMissed(g.Edges, r)
				}
			}
		}
		if len(g.Edges) == before {
			return nil, nil
		}
		if len(g.Edges) > maxEdges*len(v.t.ops)+1<<16 {
			return nil, errEdges
		}
	}
}

// inferMissed adds edges from read r to the writes that replaced its value.
func (v *viewSearch) inferMissed(edges []edge, r int32) []edge {
	t := v.t
	found := t.writerOf[r]
	from, to := t.writes.rangeOf(t.ops[r].Key)
	for _, writes := range t.writes.ops[from:to] { // of one chain
		writes = writes[sort.Search(len(writes), func(i int) bool { return found == initial || v.c.comesBefore(found, writes[i]) }):]
		if len(writes) > 0 && writes[0] == r {
			writes = writes[1:]
		}
		if len(writes) > 0 && !v.c.comesBefore(r, writes[0]) {
			edges = append(edges, edge{r, writes[0], found, missed})
		}
	}
	return edges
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
	return &greedyView{t: t, now: slices.Repeat([]int32{initial}, keys), placed: make([]int32, len(t.chains)), rank: rank}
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
		own := t.newGraph(func(r int32) bool { return t.isRead(r) && t.chain[r] == int32(c) })
		if bad, err := v.refuteProcess(ctx, PRAM, own, chain); bad != nil || err != nil {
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
		if bad, err := v.refuteProcess(ctx, CausalMemory, t.newGraph(t.isRead), t.chains[i]); bad != nil || err != nil {
			return bad, err
		}
	}
	return nil, nil
}

// refuteProcess returns a violation if it can prove that no order of the
// operations explains what a process read.
func (v *viewSearch) refuteProcess(ctx context.Context, model string, g *graph, chain []int32) (*violation, error) {
	bad, err := v.refute(ctx, model, g, chain)
	if bad != nil {
		bad.template = fmt.Sprintf("as process %d sees it: %s", v.t.ops[chain[0]].Process, bad.template)
	}
	return bad, err
}
