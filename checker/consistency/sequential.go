package consistency

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/checker/internal/txn/decide"
	txngraph "github.com/capstan-dev/capstan/checker/internal/txn/graph"
)

// runs finds the violations of the model sequential that show on a single key. A run
// is a chain of writes in which each compare-and-set found the value of the write
// before it, so no other write can come between them.
type runs struct {
	t      *trace
	places []place // by operation; a read has the place of the write that it found
	path   []int32 // memory for findPlace
}

// place is a position in a run: `root` is its first write, and `depth` the number of
// steps from there.
type place struct{ root, depth int32 }

// These roots are no operations. The root `initial` stands for the initial value.
const (
	nowhere = noRead      // the operation neither wrote nor found a known value
	pending = thinAir - 1 // the place is not known yet
	waiting = thinAir - 2 // it waits for the place of the write that it found
)

// orderEachKey looks at each key alone. It returns an order of the writes that
// explains the reads of each key, or a violation of the model sequential.
func orderEachKey(ctx context.Context, t *trace, keys int) (writes []decide.Pair, bad *violation, err error) {
	s := &runs{t: t, places: slices.Repeat([]place{{root: pending}}, len(t.ops))}
	for i := range int32(len(t.ops)) {
		if bad := s.findPlace(i); bad != nil {
			return nil, bad, nil
		}
	}
	byKey := txngraph.NewRows(keys, func(add func(int32, int32)) {
		for i, p := range s.places {
			if p.root != nowhere {
				add(t.ops[i].Key, int32(i))
			}
		}
	})
	for key := range int32(keys) {
		if ctx.Err() != nil {
			return nil, nil, ctx.Err()
		}
		order, bad := s.orderWrites(byKey.Row(key))
		if bad != nil {
			return nil, bad, nil
		}
		for i := 1; i < len(order); i++ {
			writes = append(writes, decide.Pair{First: order[i-1], Second: order[i]})
		}
	}
	return writes, nil, nil
}

// findPlace finds the place of an operation, and of the writes before it in its run.
// It returns a violation if one of them found a value that nobody wrote, or if
// compare-and-sets form a circle.
func (s *runs) findPlace(i int32) *violation {
	t := s.t
	path := s.path[:0] // each of them found the value of the next one
	for ; i >= 0 && s.places[i].root == pending; i = t.writerOf[i] {
		path, s.places[i].root = append(path, i), waiting
		switch w := t.writerOf[i]; {
		case w == thinAir:
			return new(newViolation(Sequential, i, []int32{i}, "{%d} found a value that nobody wrote", i))
		case w >= 0 && s.places[w].root == waiting:
			path = slices.DeleteFunc(path, func(i int32) bool { return !t.writer(i) })
			return new(newViolation(Sequential, i, path, "each of these operations read the value of another one, so none of them can be the first"))
		}
	}
	s.path = path
	at := place{root: i}
	if i >= 0 {
		at = s.places[i]
	}
	for _, i := range slices.Backward(path) {
		if t.writer(i) && at.root == nowhere {
			at.root = i
		} else if t.writer(i) {
			at.depth++
		}
		s.places[i] = at
	}
	return nil
}

// runOrder means that the run `from` comes before the run `to`. The reason is
// that a process ran the operation `before` of the first run, and later the
// operation `after` of the second run.
type runOrder struct{ from, to, before, after int32 }

func (o runOrder) Ends() (from, to int32) { return o.from, o.to }

// orderWrites returns the writes among the operations of one key in a possible order. If
// program order requires that an operation of one run comes before an operation
// of another run, the whole first run comes before the other run. The result is
// exact. Cantin, Lipasti and Smith describe a similar method (The complexity of
// verifying memory coherence, 2005).
func (s *runs) orderWrites(ops []int32) (writes []int32, bad *violation) {
	t := s.t
	var g txngraph.Reasons[runOrder]
	number := map[int32]int32{initial: 0} // by root: its vertex
	lastOf := map[int32]int32{}           // by chain of the trace: its last operation on the key
	consumer := map[int32]int32{}
	for _, i := range ops {
		if _, known := number[s.places[i].root]; !known {
			number[s.places[i].root] = int32(len(number))
		}
		if t.writer(i) && t.sawValue(i) {
			if first, twice := consumer[t.writerOf[i]]; twice {
				return nil, new(newViolation(Sequential, i, []int32{t.writerOf[i], first, i}, "{%d} and {%d} replaced the same value, but the second can no longer have found it", first, i))
			}
			consumer[t.writerOf[i]] = i
		}
		before, some := lastOf[t.chain[i]]
		if b := t.branch[t.chain[i]]; !some && b >= 0 {
			before, some = s.lastOnKey(b, t.ops[i].Key)
		}
		lastOf[t.chain[i]] = i
		switch a, b := s.places[before], s.places[i]; {
		case !some:
		case a.root != b.root && b.root != initial:
			g.Edges = append(g.Edges, runOrder{number[a.root], number[b.root], before, i})
		case a.root != b.root || a.depth > b.depth || a.depth == b.depth && t.writer(i):
			return nil, new(s.orderViolation(before, i))
		}
	}
	g.Vertices = len(number)
	order, cycle := g.Order()
	if cycle != nil {
		return nil, new(s.runCycleViolation(cycle))
	}
	rank := make([]int32, len(order))
	for n, run := range order {
		rank[run] = int32(n)
	}
	writes = slices.DeleteFunc(ops, func(i int32) bool { return !t.writer(i) })
	slices.SortFunc(writes, func(a, b int32) int {
		p, q := s.places[a], s.places[b]
		return cmp.Or(cmp.Compare(rank[number[p.root]], rank[number[q.root]]), cmp.Compare(p.depth, q.depth))
	})
	return writes, nil
}

// lastOnKey returns the last operation on a key that has a place. It
// considers only operation b and the earlier operations of its chain.
func (s *runs) lastOnKey(b, key int32) (int32, bool) {
	for p := s.t.pos[b]; p >= 0; p-- {
		i := s.t.chains[s.t.chain[b]][p]
		if s.t.ops[i].Key == key && s.places[i].root != nowhere {
			return i, true
		}
	}
	return 0, false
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

// runCycleViolation describes a cycle of runs: each run must come before the
// next one, and the last run before the first one.
func (s *runs) runCycleViolation(cycle []runOrder) violation {
	var ops []int32
	var say []string
	first := slices.Index(cycle, slices.MinFunc(cycle, func(a, b runOrder) int { return int(a.before - b.before) }))
	for _, o := range slices.Concat(cycle[first:], cycle[:first]) {
		ops = append(append(ops, s.casChain(o.before)...), s.casChain(o.after)...)
		say = append(say, fmt.Sprintf("{%d} came before its {.%d}", o.before, o.after))
	}
	return newViolation(Sequential, slices.Max(ops), ops, "%s; no single order of the writes fits all these processes", strings.Join(say, "; "))
}
