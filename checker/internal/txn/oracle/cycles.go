package oracle

import (
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
)

// These are the classes of dependencies, as bits.
const (
	ww = 1 << iota
	wr
	rw
	process
	rt
	allClasses = 5
)

// Component is a strongly connected component of the graph of dependencies, for
// a history of lists.
type Component struct {
	// Txns lists the transactions of the component, by their positions in the
	// log.
	Txns []int32
	// Shortest gives, for each kind of cycle, the length of the shortest one.
	// The kinds have Elle's names.
	Shortest map[string]int
}

// Components returns the strongly connected components, including those with a
// single transaction. To find the cycles, Components tries all possible cycles.
func (h *History) Components() []Component {
	edges := h.findEdges()
	out, of := h.findComponents(edges)
	var walk func(path, used []int)
	walk = func(path, used []int) {
		at := path[len(path)-1]
		for next := path[0]; next < len(h.txns); next++ {
			for c := range allClasses {
				if edges[at][next]>>c&1 == 0 {
					continue
				}
				more := append(used[:len(used):len(used)], 1<<c)
				switch {
				case next == path[0]:
					shortest := out[of[at]].Shortest
					if kind := kindOf(more); shortest[kind] == 0 || len(more) < shortest[kind] {
						shortest[kind] = len(more)
					}
				case !slices.Contains(path, next):
					walk(append(path[:len(path):len(path)], next), more)
				}
			}
		}
	}
	for v := range h.txns {
		walk([]int{v}, nil)
	}
	return out
}

// findComponents returns the components without their cycles. `of` gives the
// component of each transaction.
func (h *History) findComponents(edges [][]int) (out []Component, of []int) {
	reach := make(relation, len(h.txns))
	for i := range edges {
		for j := range edges {
			if edges[i][j] != 0 {
				reach.add(i, j)
			}
		}
	}
	reach = reach.transitiveClosure()
	for i := range h.txns {
		at := slices.IndexFunc(of, func(c int) bool { j := slices.Index(of, c); return reach.has(i, j) && reach.has(j, i) })
		if at < 0 {
			of = append(of, len(out))
			out = append(out, Component{Shortest: map[string]int{}})
		} else {
			of = append(of, of[at])
		}
		c := &out[of[i]]
		c.Txns = append(c.Txns, int32(h.txns[i].place))
	}
	return out, of
}

// kindOf returns the kind of a cycle with the given classes of dependencies.
func kindOf(used []int) string {
	has, antis, adjacent := 0, 0, false
	for i, c := range used {
		has |= c
		if c == rw {
			antis++
			adjacent = adjacent || used[(i+1)%len(used)] == rw
		}
	}
	kind := "G0"
	switch {
	case antis > 1 && adjacent:
		kind = "G2-item"
	case antis > 1:
		kind = "G-nonadjacent-item"
	case antis == 1:
		kind = "G-single-item"
	case has&wr != 0:
		kind = "G1c"
	}
	switch {
	case has&rt != 0:
		return kind + "-realtime"
	case has&process != 0:
		return kind + "-process"
	}
	return kind
}

// findEdges returns the dependencies between all pairs of transactions, as
// bits.
func (h *History) findEdges() [][]int {
	out := make([][]int, len(h.txns))
	for i := range out {
		out[i] = make([]int, len(h.txns))
	}
	add := func(a, b, class int) {
		if a >= 0 && b >= 0 && a != b {
			out[a][b] |= class
		}
	}
	for key := range int32(h.keys) {
		h.keyEdges(key, add)
	}
	for i := range h.txns {
		for j := range h.txns {
			if a, b := &h.txns[i], &h.txns[j]; realtimeOrder(a, b) {
				add(i, j, rt)
			}
		}
		if next := h.nextOfProcess(i); next >= 0 {
			add(i, next, process)
		}
	}
	return out
}

// nextOfProcess returns the next transaction of the same process that
// succeeded, or -1.
func (h *History) nextOfProcess(i int) int {
	next := -1
	for j := range h.txns {
		if t := &h.txns[j]; sessionOrder(&h.txns[i], t) && (next < 0 || t.place < h.txns[next].place) {
			next = j
		}
	}
	return next
}

// keyEdges adds the dependencies for one list. The longest read shows the order
// of the elements. If the longest read did not see an append, this append comes
// later. Several such appends can have any order.
func (h *History) keyEdges(key int32, add func(a, b, class int)) {
	var order []txnlog.Value
	for i := range h.txns[:h.oks] {
		for _, o := range h.txns[i].ops {
			if !o.write && o.key == key && len(o.seen) > len(order) {
				order = o.seen
			}
		}
	}
	var unseen []int
	for i := range h.txns {
		for _, o := range h.txns[i].ops {
			if o.write && o.key == key && !slices.Contains(order, o.value) {
				unseen = append(unseen, i)
			}
		}
	}
	after := func(n int) []int { // the writers of the elements that can directly follow the first n
		if n < len(order) {
			return []int{h.findWriter(key, order[n])}
		}
		return unseen
	}
	for n, v := range order {
		for _, next := range after(n + 1) {
			add(h.findWriter(key, v), next, ww)
		}
	}
	// Between two committed versions, there may be transactions of unknown
	// outcome. These transactions may have been aborted.
	last := -1
	for _, v := range order {
		w := h.findWriter(key, v)
		add(last, w, ww)
		if w >= 0 && w < h.oks {
			last = w
		}
	}
	for _, w := range unseen {
		add(last, w, ww)
	}
	for i := range h.txns[:h.oks] {
		wrote := false
		for _, o := range h.txns[i].ops {
			if o.key != key || wrote {
				continue
			}
			wrote = o.write
			if wrote {
				continue
			}
			if n := len(o.seen); n > 0 {
				add(h.findWriter(key, o.seen[n-1]), i, wr)
			}
			for _, next := range after(len(o.seen)) {
				add(i, next, rw)
			}
		}
	}
}

// findWriter returns the transaction that wrote a value to a key, or -1.
func (h *History) findWriter(key int32, v txnlog.Value) int {
	for i := range h.txns {
		for _, o := range h.txns[i].ops {
			if o.write && o.key == key && o.value == v {
				return i
			}
		}
	}
	return -1
}
