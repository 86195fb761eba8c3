package consistency

import (
	"math/rand/v2"
	"testing"
)

// pathQuery asks for a path with edges before the position `below`. If `reads` is true, its
// first step must be a read.
type pathQuery struct {
	from, to, below int32
	reads           bool
}

func (q pathQuery) uses(g *graph, n int32) bool {
	return n < q.below && (!q.reads || g.Edges[n].from != q.from || g.Edges[n].kind == readFrom)
}

// TestPath checks that findPath finds a path with the fewest steps, with and
// without clocks. For comparison, it tries all paths in the causal order of
// random histories.
func TestPath(t *testing.T) {
	r := rand.New(rand.NewPCG(7, 8))
	found, cycles := 0, 0
	for range 4000 {
		ops, init := randomOps(r)
		tr, err := newTrace(ops, init)
		if err != nil {
			t.Fatal(err)
		}
		c, err := judgeCausal(t.Context(), clocks{tr, len(tr.chains), make([]int32, len(tr.ops)*len(tr.chains))})
		if err != nil || len(tr.ops) == 0 {
			continue
		}
		a, b := int32(r.IntN(len(tr.ops))), int32(r.IntN(len(tr.ops)))
		all := int32(len(c.g.Edges))
		if c.order == nil {
			cycles++
			_, cycle := c.g.Order()
			for i := range int32(len(tr.ops)) {
				if n := leastSteps(c.g, pathQuery{i, i, all, false}); n > 0 && n < len(joinProgramOrder(cycle)) {
					t.Fatalf("%v, but there is a cycle of %d steps\n%s", cycle, n, show(ops))
				}
			}
		}
		for _, q := range []pathQuery{{a, b, all, false}, {a, b, all, true}, {a, b, r.Int32N(all + 1), false}} {
			want := leastSteps(c.g, q)
			plain := tr.newGraph(tr.isRead)
			for _, g := range []*graph{c.g, plain} {
				way := g.findPath(q.from, q.to, func(n int32) bool { return q.uses(g, n) })
				if len(way) != want {
					t.Fatalf("%+v: %d steps, want %d: %v\n%s", q, len(way), want, way, show(ops))
				}
				for i, e := range way {
					if i > 0 && way[i-1].to != e.from {
						t.Fatalf("%+v: %v is no way", q, way)
					}
				}
			}
			if want > 1 {
				found++
			}
		}
	}
	if found < 100 || cycles < 3 {
		t.Errorf("only %d ways of several steps, and %d cycles", found, cycles)
	}
}

// leastSteps returns the number of steps of the shortest path, or 0 if there is
// none. It tries all paths.
func leastSteps(g *graph, q pathQuery) int {
	best := 0
	on := make([]bool, g.Vertices)
	var walk func(i int32, way []edge)
	walk = func(i int32, way []edge) {
		if len(way) > 0 && i == q.to {
			if n := len(joinProgramOrder(way)); best == 0 || n < best {
				best = n
			}
			return
		}
		if on[i] {
			return
		}
		on[i] = true
		for n, d := range g.Edges {
			if d.from == i && q.uses(g, int32(n)) {
				walk(d.to, append(way, d))
			}
		}
		on[i] = false
	}
	walk(q.from, nil)
	return best
}
