package consistency

import (
	"context"
	"math"

	txngraph "github.com/capstan-dev/capstan/checker/internal/txn/graph"
)

// kind says why one operation comes before another one.
type kind uint8

const (
	program  kind = iota // `from` comes before `to` in program order
	readFrom             // `to` read the value that `from` wrote
	known                // `via` read the value that `to` wrote, and `from` comes before `via`
	missed               // `from` read the value that `via` wrote, and `to` replaced this value later
)

// edge means that operation `from` comes before operation `to`. `via` is a
// third operation that explains this order (see kind), or -1.
type edge struct {
	from, to, via int32
	kind          kind
}

func (e edge) Ends() (from, to int32) { return e.from, e.to }

func (e edge) isProgram() bool { return e.kind == program }

// graph records which operations come before other operations. Several edges of program
// order in a row count as one step, because a witness has only one phrase for them.
type graph struct {
	txngraph.Reasons[edge]
	// past is nil, or the clocks that follow from the first `given` edges. All other
	// edges were inferred from these alone.
	past  *clocks
	given int32
}

// newGraph returns the graph of program order, with an edge from each write to those
// reads of its value for which `use` returns true.
func (t *trace) newGraph(use func(read int32) bool) *graph {
	edges := make([]edge, 0, 2*len(t.ops))
	for i, p := range t.prev {
		if p >= 0 {
			edges = append(edges, edge{p, int32(i), -1, program})
		}
	}
	for i, w := range t.writerOf {
		if w >= 0 && use(int32(i)) {
			edges = append(edges, edge{w, int32(i), -1, readFrom})
		}
	}
	return &graph{Reasons: txngraph.Reasons[edge]{Vertices: len(t.ops), Edges: edges, Joins: edge.isProgram}}
}

// findPath returns the path with the fewest steps, or nil. The path has only edges
// whose positions `use` accepts. If the graph has clocks, these must be given edges.
func (g *graph) findPath(from, to int32, use func(edge int32) bool) []edge {
	return joinProgramOrder(g.Path(from, to, func(n, via int32) bool {
		return (g.past == nil || via == to || g.past.comesBefore(via, to)) && use(n)
	}))
}

func anyEdge(int32) bool { return true }

// joinProgramOrder joins several edges of program order in a row into one.
func joinProgramOrder(path []edge) (short []edge) {
	for _, e := range path {
		if n := len(short); n > 0 && e.isProgram() && short[n-1].isProgram() {
			short[n-1].to = e.to
		} else {
			short = append(short, e)
		}
	}
	return short
}

// smallestWitness returns `size` unchanged if there is still time to build
// witnesses of this size. If the searches have already visited too many
// operations, it returns a size for which no further witness is built.
func (g *graph) smallestWitness(size int) int {
	if g.Visited > 1<<22 {
		return math.MaxInt
	}
	return size
}

// clocks stores a vector clock for each operation. For each chain,
// the vector clock has the number of operations of this chain that come before
// the operation. The comment of trace explains what a chain is.
type clocks struct {
	t  *trace
	k  int
	at []int32
}

func (c *clocks) clockOf(i int32) []int32 { return c.at[int(i)*c.k : (int(i)+1)*c.k] }

// comesBefore reports whether a comes before b.
func (c *clocks) comesBefore(a, b int32) bool {
	return c.at[int(b)*c.k+int(c.t.chain[a])] > c.t.pos[a]
}

// mergeClock sets each entry of `into` to the same entry of `from`, if that
// entry is greater.
func mergeClock(into, from []int32) {
	from = from[:len(into)]
	for i, v := range from {
		into[i] = max(into[i], v)
	}
}

// fillClocks computes the clocks. order must agree with all edges.
func (g *graph) fillClocks(ctx context.Context, c *clocks, order []int32) error {
	t := c.t
	clear(c.at)
	for n, i := range order {
		if n&1023 == 0 && ctx.Err() != nil {
			return ctx.Err()
		}
		own := c.clockOf(i)
		chain, pos := t.chain[i], t.pos[i]
		for next := range g.Successors(i) {
			to := c.clockOf(next)
			mergeClock(to, own)
			to[chain] = max(to[chain], pos+1)
		}
	}
	return nil
}
