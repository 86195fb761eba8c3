package consistency

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/txn/decide"
)

// runs finds the violations of the model sequential that show on a single key.
type runs struct {
	t *trace
	// `root` gives, for each write, the first write of its run, and `depth`
	// gives the number of steps from there. A run is a chain of writes in which
	// each compare-and-set found the value of the write before it, so no other
	// write can come between them. If a run begins with the initial value of
	// key k, its root is len(ops)+k.
	root, depth []int32
}

// orderEachKey looks at each key alone. It returns an order of the writes that
// explains the reads of each key, or a violation of the model sequential.
func orderEachKey(ctx context.Context, t *trace, keys int) (writes []decide.Pair, bad *violation, err error) {
	s := &runs{t: t}
	if bad := s.indexRuns(); bad != nil {
		return nil, bad, nil
	}
	for _, ops := range s.placedOps(keys) {
		if ctx.Err() != nil {
			return nil, nil, ctx.Err()
		}
		roots, bad := s.orderRuns(ops)
		if bad != nil {
			return nil, bad, nil
		}
		writes = s.writeOrder(writes, roots, ops)
	}
	return writes, nil, nil
}

// sawValue reports whether it is known which value an operation found. sawValue
// also returns true for crashed compare-and-sets that took effect.
func (s *runs) sawValue(i int32) bool {
	return s.t.writerOf[i] >= initial && s.t.writerOf[i] != noRead
}

// indexRuns fills in root and depth. indexRuns returns a violation if an
// operation found a value that nobody wrote, or if compare-and-sets form a
// circle.
func (s *runs) indexRuns() *violation {
	t := s.t
	n := int32(len(t.ops))
	s.root, s.depth = make([]int32, n), make([]int32, n)
	for i := range s.root {
		s.root[i] = -1
	}
	var stack []int32
	for i := range n {
		if t.writerOf[i] == thinAir {
			v := newViolation(Sequential, i, []int32{i}, "{%d} found a value that nobody wrote", i)
			return &v
		}
		for at := i; t.writer(at) && s.root[at] == -1; {
			stack = append(stack, at)
			s.root[at] = -2
			switch w := t.writerOf[at]; {
			case w == thinAir:
				v := newViolation(Sequential, at, []int32{at}, "{%d} found a value that nobody wrote", at)
				return &v
			case w == initial || w == noRead:
				s.placeRun(&stack)
			case s.root[w] == -2:
				v := newViolation(Sequential, at, stack, "each of these operations read the value of another one, so none of them can be the first")
				return &v
			case s.root[w] >= 0:
				s.placeRun(&stack)
			default:
				at = w
			}
		}
	}
	return nil
}

// placeRun sets root and depth for the operations on the stack. Each operation
// on the stack found the value of the operation above it. The top operation
// found a value whose position is already known, or begins a run.
func (s *runs) placeRun(stack *[]int32) {
	t := s.t
	for len(*stack) > 0 {
		i := (*stack)[len(*stack)-1]
		*stack = (*stack)[:len(*stack)-1]
		switch w := t.writerOf[i]; {
		case w == noRead:
			s.root[i] = i
		case w == initial:
			s.root[i], s.depth[i] = s.initialRoot(i), 1
		default:
			s.root[i], s.depth[i] = s.root[w], s.depth[w]+1
		}
	}
}

// initialRoot returns the root of the run that begins with the initial value of
// the key that operation i uses.
func (s *runs) initialRoot(i int32) int32 { return int32(len(s.t.ops)) + s.t.ops[i].Key }

// findPosition returns the place of an operation among the runs of its key. The
// position of a read is the position of the write whose value it returned. root
// is -1 if the position is unknown.
func (s *runs) findPosition(i int32) (root, depth int32) {
	switch w := s.t.writerOf[i]; {
	case s.t.writer(i):
		return s.root[i], s.depth[i]
	case w == initial:
		return s.initialRoot(i), 0
	case w < 0:
		return -1, 0
	default:
		return s.root[w], s.depth[w]
	}
}

// placedOps returns, for each key, the operations that have a position.
func (s *runs) placedOps(keys int) [][]int32 {
	by := make([][]int32, keys)
	for i := range s.t.ops {
		if root, _ := s.findPosition(int32(i)); root >= 0 {
			k := s.t.ops[i].Key
			by[k] = append(by[k], int32(i))
		}
	}
	return by
}

// runOrder means that the run `from` comes before the run `to`. The reason is
// that a process ran the operation `before` of the first run, and later the
// operation `after` of the second run.
type runOrder struct{ from, to, before, after int32 }

// orderRuns puts the runs of one key into an order, and returns their roots in
// this order. No other write can come between the operations of a run. If
// program order requires that an operation of one run comes before an operation
// of another run, the whole first run comes before the other run. The result is
// exact. Cantin, Lipasti and Smith describe a similar method (The complexity of
// verifying memory coherence, 2005).
func (s *runs) orderRuns(ops []int32) (roots []int32, bad *violation) {
	t := s.t
	var steps []runOrder
	lastOf := map[int32]int32{} // by chain of the trace: its last operation on the key
	consumer := map[int32]int32{}
	for _, i := range ops {
		if t.writer(i) && s.sawValue(i) {
			if first, twice := consumer[t.writerOf[i]]; twice {
				v := newViolation(Sequential, i, []int32{t.writerOf[i], first, i}, "{%d} and {%d} replaced the same value, but the second can no longer have found it", first, i)
				return nil, &v
			}
			consumer[t.writerOf[i]] = i
		}
		before, some := lastOf[t.chain[i]]
		if b := t.branch[t.chain[i]]; !some && b >= 0 {
			before, some = s.lastOnKey(b, t.ops[i].Key)
		}
		lastOf[t.chain[i]] = i
		if !some {
			continue
		}
		r1, d1 := s.findPosition(before)
		r2, d2 := s.findPosition(i)
		switch {
		case r1 != r2 && r2 >= int32(len(t.ops)) && r1 >= 0:
			v := s.orderViolation(before, i)
			return nil, &v
		case r1 != r2:
			steps = append(steps, runOrder{r1, r2, before, i})
		case d1 > d2 || d1 == d2 && t.writer(i):
			v := s.orderViolation(before, i)
			return nil, &v
		}
	}
	return s.sortRuns(ops, steps)
}

// lastOnKey returns the last operation on a key that has a position. It
// considers only operation b and the earlier operations of its chain.
func (s *runs) lastOnKey(b, key int32) (int32, bool) {
	for p := s.t.pos[b]; p >= 0; p-- {
		i := s.t.chains[s.t.chain[b]][p]
		if root, _ := s.findPosition(i); s.t.ops[i].Key == key && root >= 0 {
			return i, true
		}
	}
	return -1, false
}

func (s *runs) orderViolation(before, i int32) violation {
	t := s.t
	if t.writerOf[before] == i {
		return newViolation(Sequential, i, []int32{before, i}, "{%d} returned a value that the same process wrote only later, by {%d}", before, i)
	}
	return newViolation(Sequential, i, append(s.casChain(before), s.casChain(i)...),
		"{%d} came before its {.%d}, but their values must have the opposite order", before, i)
}

// casChain returns operation i, the write whose value i found, the write whose
// value that write found, and so on.
func (s *runs) casChain(i int32) []int32 {
	ops := []int32{i}
	for w := s.t.writerOf[i]; w >= 0 && len(ops) < 32; w = s.t.writerOf[w] {
		ops = append(ops, w)
	}
	return ops
}

// sortRuns sorts the runs of a key, so that their order agrees with `steps`,
// and returns their roots. If there is no such order, sortRuns returns a
// violation. The result does not contain the run that begins with the initial
// value, because this run always comes first.
func (s *runs) sortRuns(ops []int32, steps []runOrder) ([]int32, *violation) {
	var roots []int32
	number := map[int32]int32{}
	for _, i := range ops {
		root, _ := s.findPosition(i)
		if _, known := number[root]; !known && root < int32(len(s.t.ops)) {
			number[root] = int32(len(roots))
			roots = append(roots, root)
		}
	}
	g := graph{t: &trace{ops: make([]Op, len(roots))}}
	for n, st := range steps {
		if st.from < int32(len(s.t.ops)) {
			g.edges = append(g.edges, edge{number[st.from], number[st.to], int32(n), follows})
		}
	}
	g.buildIndex()
	rank := make([]int32, len(roots))
	copy(rank, roots)
	order, ok := g.topologicalOrder(rank)
	if ok {
		out := make([]int32, len(order))
		for i, n := range order {
			out[i] = roots[n]
		}
		return out, nil
	}
	v := s.runCycleViolation(g.shortCycle(order), steps)
	return nil, &v
}

// runCycleViolation describes a cycle of runs: each run must come before the
// next one, and the last run before the first one.
func (s *runs) runCycleViolation(cycle []edge, steps []runOrder) violation {
	var ops []int32
	say := ""
	at := 0 // begin with the earliest operation
	for i := range cycle {
		if steps[cycle[i].via].before < steps[cycle[at].via].before {
			at = i
		}
	}
	for i, e := range slices.Concat(cycle[at:], cycle[:at]) {
		st := steps[e.via]
		ops = append(append(ops, s.casChain(st.before)...), s.casChain(st.after)...)
		if i > 0 {
			say += "; "
		}
		say += fmt.Sprintf("{%d} came before its {.%d}", st.before, st.after)
	}
	v := newViolation(Sequential, slices.Max(ops), ops, "")
	v.template = say + "; no single order of the writes fits all these processes"
	return v
}

// writeOrder returns each pair of consecutive writes to a key. `roots` has the
// runs of the key in their order.
func (s *runs) writeOrder(pairs []decide.Pair, roots, ops []int32) []decide.Pair {
	at := make(map[int32]int, len(roots)) // the run of the initial value is not in the map, so it comes first
	for i, r := range roots {
		at[r] = i + 1
	}
	writes := slices.DeleteFunc(ops, func(i int32) bool { return !s.t.writer(i) })
	slices.SortFunc(writes, func(a, b int32) int {
		return cmp.Or(cmp.Compare(at[s.root[a]], at[s.root[b]]), cmp.Compare(s.depth[a], s.depth[b]))
	})
	for i := 1; i < len(writes); i++ {
		pairs = append(pairs, decide.Pair{First: writes[i-1], Second: writes[i]})
	}
	return pairs
}
