package consistency

import (
	"fmt"
	"slices"

	txngraph "github.com/capstan-dev/capstan/checker/internal/txn/graph"
)

// Op is one operation on one key.
type Op struct {
	// Process, Node and Key are numbers from 0.
	Process, Node, Key int32
	// See is the value that the operation returned or found. Set is the value
	// that it wrote. See and Set are numbers. For one key, equal numbers mean
	// equal values. None means that there is no such value. For a crashed
	// compare-and-set, See is the value that it expected to find.
	See, Set int32
	// Call and Return are times on the same clock. Return is Never for a
	// crashed operation.
	Call, Return int64
	Crashed      bool
	// Note is a number that the caller can choose. For example, it can be the
	// position of the operation in the history.
	Note int32
}

// None means no value.
const None = -1

// The time Never is the Return of an operation that did not return.
const Never = 1<<63 - 1

// In trace.writerOf, these values mark operations that did not read the value
// of a write.
const (
	noRead  = -1 // the operation reads nothing, or its answer gives no information
	initial = -2 // it read the initial value
	thinAir = -3 // it read a value that nobody wrote
)

// trace is a history of operations, with indexes for fast access.
type trace struct {
	ops []Op
	// writerOf gives, for each operation, the write whose value it read, or one
	// of the constants above.
	writerOf []int32
	// prev gives the previous operation in program order, or -1 if there is
	// none.
	prev []int32
	// `chain` gives the chain of each operation, `pos` its position there, and
	// `chains` the operations of each chain. A chain has the operations of one
	// process, in program order. There is one exception: if a process continued
	// after a crashed write, this write is a chain of its own, because it may
	// take effect late.
	chain, pos []int32
	chains     [][]int32
	// `branch` is -1 for most chains. But if a chain is a crashed write after which
	// its process continued, it is the operation that the process ran before this write.
	branch []int32

	// `writes` lists the operations that write. `reads` lists the operations
	// that read the value of a write.
	writes, reads keyLists

	ambiguous   int   // number of reads whose value was written several times
	thinAirRead int32 // a read of a value that nobody wrote, or -1
}

// keyLists holds lists of operations: one for each key and chain, in program
// order.
type keyLists struct {
	first []int32 // by key: the index of its first list; the last entry is the number of lists
	chain []int32 // by list: the chain of its operations
	ops   [][]int32
}

func (l *keyLists) rangeOf(key int32) (from, to int32) { return l.first[key], l.first[key+1] }

// indexOf returns the index of the list for a key and a chain, or -1.
func (l *keyLists) indexOf(key, chain int32) int32 {
	from, to := l.rangeOf(key)
	if at, ok := slices.BinarySearch(l.chain[from:to], chain); ok {
		return from + int32(at)
	}
	return -1
}

func (t *trace) writer(i int32) bool { return t.ops[i].Set != None }

// isRead reports whether an operation read a value, and its client received
// this value.
func (t *trace) isRead(i int32) bool { return t.writerOf[i] != noRead && !t.ops[i].Crashed }

// sawValue reports whether it is known which value an operation found. It is also
// true for crashed compare-and-sets that took effect.
func (t *trace) sawValue(i int32) bool { return t.writerOf[i] >= 0 || t.writerOf[i] == initial }

// newTrace indexes the operations, which must be sorted by Call. init[k] is the
// initial value of key k. newTrace removes crashed operations whose effect
// nobody saw. So the same operation may have different numbers in the trace and
// in ops.
func newTrace(ops []Op, init []int32) (*trace, error) {
	t := &trace{thinAirRead: -1}
	setter, many := indexWriters(ops, init)
	seen := markObserved(ops, setter, many)
	t.ops = ops[:0] // if nothing is removed, both share their memory
	if slices.ContainsFunc(ops, func(o Op) bool { return o.Crashed }) {
		t.ops = make([]Op, 0, len(ops))
	}
	place := make([]int32, len(ops)) // the new numbers of the remaining operations
	for i, o := range ops {
		if i > 0 && o.Call < ops[i-1].Call {
			return nil, fmt.Errorf("index operations: operation %d is called before the one in front of it", i)
		}
		place[i] = int32(len(t.ops))
		if !o.Crashed || seen[i] {
			t.ops = append(t.ops, o)
		}
	}
	t.writerOf = make([]int32, len(t.ops))
	for i := range t.ops {
		t.writerOf[i] = t.sourceOf(int32(i), init, setter, many)
		if t.writerOf[i] >= 0 {
			t.writerOf[i] = place[t.writerOf[i]]
		}
	}
	t.buildChains()
	t.writes = t.groupByKey(len(init), t.writer)
	t.reads = t.groupByKey(len(init), func(i int32) bool { return t.isRead(i) && t.writerOf[i] >= 0 })
	return t, nil
}

type keyValue struct{ key, value int32 }

// writerTable finds the operation that wrote a value to a key. Most values
// occur on only one key. For these values, the slices `key` and `op` have one
// entry for each value. The map `more` holds the other values.
type writerTable struct {
	key, op []int32 // by value
	more    map[keyValue]int32
}

func (s *writerTable) writerOf(c keyValue) (op int32, ok bool) {
	if int(c.value) < len(s.key) && s.key[c.value] == c.key {
		return s.op[c.value], true
	}
	op, ok = s.more[c]
	return op, ok
}

func (s *writerTable) setWriter(c keyValue, op int32) {
	for int(c.value) >= len(s.key) {
		s.key, s.op = append(s.key, None), append(s.op, None)
	}
	if k := s.key[c.value]; k == None || k == c.key {
		s.key[c.value], s.op[c.value] = c.key, op
		return
	}
	s.more[c] = op
}

// indexWriters finds the write of each value. `many` lists the values that were
// written several times.
func indexWriters(ops []Op, init []int32) (setter *writerTable, many map[keyValue]bool) {
	setter, many = &writerTable{more: map[keyValue]int32{}}, map[keyValue]bool{}
	for i := range ops {
		o := &ops[i]
		if o.Set == None {
			continue
		}
		c := keyValue{o.Key, o.Set}
		if _, twice := setter.writerOf(c); twice || init[o.Key] == o.Set {
			many[c] = true
		}
		setter.setWriter(c, int32(i))
	}
	return setter, many
}

// markObserved returns true for each crashed write whose value a completed
// operation saw. If the write is a compare-and-set that found the value of
// another crashed write, the other write is marked too. A value that was written
// several times does not show which write happened.
func markObserved(ops []Op, setter *writerTable, many map[keyValue]bool) []bool {
	seen := make([]bool, len(ops))
	var work []int32
	see := func(c keyValue) {
		if i, ok := setter.writerOf(c); ok && ops[i].Crashed && !seen[i] && !many[c] {
			seen[i] = true
			work = append(work, i)
		}
	}
	for i := range ops {
		if o := &ops[i]; !o.Crashed && o.See != None {
			see(keyValue{o.Key, o.See})
		}
	}
	for len(work) > 0 {
		o := &ops[work[len(work)-1]]
		work = work[:len(work)-1]
		if o.See != None {
			see(keyValue{o.Key, o.See})
		}
	}
	return seen
}

func (t *trace) sourceOf(i int32, init []int32, setter *writerTable, many map[keyValue]bool) int32 {
	o := &t.ops[i]
	c := keyValue{o.Key, o.See}
	if o.See == None {
		return noRead
	}
	switch w, written := setter.writerOf(c); {
	case len(many) > 0 && many[c]:
		t.ambiguous++
		return noRead
	case o.See == init[o.Key]:
		return initial
	case written:
		return w
	}
	if t.thinAirRead < 0 && !o.Crashed {
		t.thinAirRead = i
	}
	return thinAir
}

// buildChains fills in prev and the chains.
func (t *trace) buildChains() {
	n := len(t.ops)
	t.prev, t.chain, t.pos = make([]int32, n), make([]int32, n), make([]int32, n)
	last := map[int32]int32{}    // by process: its last operation so far
	current := map[int32]int32{} // by process: its chain
	end := map[int32]int32{}     // by process: its last operation in the whole history
	for i := range t.ops {
		end[t.ops[i].Process] = int32(i)
	}
	for i := range t.ops {
		o := &t.ops[i]
		before, some := last[o.Process]
		if !some {
			before = -1
		}
		t.prev[i] = before
		if o.Crashed && end[o.Process] != int32(i) {
			t.startChain(int32(i), before)
			continue
		}
		if c, ok := current[o.Process]; ok {
			t.chain[i], t.pos[i] = c, int32(len(t.chains[c]))
			t.chains[c] = append(t.chains[c], int32(i))
		} else {
			t.startChain(int32(i), -1)
			current[o.Process] = t.chain[i]
		}
		last[o.Process] = int32(i)
	}
}

func (t *trace) startChain(i, branch int32) {
	t.chain[i], t.pos[i] = int32(len(t.chains)), 0
	t.chains = append(t.chains, []int32{i})
	t.branch = append(t.branch, branch)
}

// groupByKey returns the lists of the operations for which `use` returns true.
func (t *trace) groupByKey(keys int, use func(int32) bool) keyLists {
	byKey := txngraph.NewRows(keys, func(add func(int32, int32)) {
		for _, chain := range t.chains {
			for _, i := range chain {
				if use(i) {
					add(t.ops[i].Key, i)
				}
			}
		}
	})
	l := keyLists{first: make([]int32, keys+1)}
	for k := range int32(keys) {
		for all := byKey.Row(k); len(all) > 0; {
			n := 1
			for n < len(all) && t.chain[all[n]] == t.chain[all[0]] {
				n++
			}
			l.chain, l.ops = append(l.chain, t.chain[all[0]]), append(l.ops, all[:n:n])
			all = all[n:]
		}
		l.first[k+1] = int32(len(l.ops))
	}
	return l
}
