package register

import (
	"math"
	"sort"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
)

// Needs is explained in package spec.
//
// An operation that found a value needs each operation that may have set this
// value. An opaque operation that compares with a value v shows only that the
// register did not hold v. If some operation had certainly overwritten v, the
// opaque operation needs only the overwriting operation. If v may not have been
// overwritten, the opaque operation needs each operation that may have set
// another value. Values may repeat.
func Needs(ops []Op) [][]int32 {
	n := needer{ops: ops, setters: map[int32][]int32{}}
	n.indexSetters()
	needs := make([][]int32, len(ops))
	for i := range ops {
		v, other := RequiredValue(&ops[i])
		switch {
		case v == none:
		case other:
			needs[i] = n.needsOfMismatch(int32(i), v)
		default:
			needs[i] = n.findSources(int32(i), n.setters[v])
		}
	}
	return needs
}

// needer computes the result of Needs. A setter is an operation that sets a
// value. setters gives the setters of each value.
type needer struct {
	ops     []Op
	setters map[int32][]int32
	// `called` lists the completed setters, sorted by call time. open[k] is the
	// latest return time of the first k+1 setters in this list. `crashed` lists
	// the crashed setters.
	called  []int32
	open    []int64
	crashed []int32
	// `returned` lists the completed setters, sorted by return time. Of the
	// first k+1 setters in this list, latest[k] is the one that was called
	// last.
	returned, latest []int32
}

func (n *needer) indexSetters() {
	for i := range n.ops {
		if v, ok := WrittenValue(&n.ops[i]); ok {
			n.setters[v] = append(n.setters[v], int32(i))
			if n.ops[i].Crashed {
				n.crashed = append(n.crashed, int32(i))
			} else {
				n.called = append(n.called, int32(i))
			}
		}
	}
	n.called, n.returned = spec.ByCall(n.ops, n.called), spec.ByReturn(n.ops, n.called)
	for k, i := range n.called {
		n.open = append(n.open, n.ops[i].Return)
		if k > 0 {
			n.open[k] = max(n.open[k], n.open[k-1])
		}
	}
	for k, i := range n.returned {
		if k > 0 && n.ops[n.latest[k-1]].Call >= n.ops[i].Call {
			i = n.latest[k-1]
		}
		n.latest = append(n.latest, i)
	}
}

// findOverwriter looks for a setter that ended before operation i began. If
// there are several such setters, it returns the one that was called last.
// `call` is the call time of this setter.
func (n *needer) findOverwriter(i int32) (w int32, call int64) {
	k := sort.Search(len(n.returned), func(k int) bool { return n.ops[n.returned[k]].Return >= n.ops[i].Call })
	if k == 0 {
		return none, math.MinInt64
	}
	return n.latest[k-1], n.ops[n.latest[k-1]].Call
}

// findSources returns the operations in `from` that may have set the value that
// operation i found.
func (n *needer) findSources(i int32, from []int32) []int32 {
	_, call := n.findOverwriter(i)
	var out []int32
	for _, j := range from {
		if j != i && n.ops[j].Return >= call && n.ops[j].Call <= n.ops[i].Return {
			out = append(out, j)
		}
	}
	if len(out) > 0 || len(from) == 0 {
		return out
	}
	best := from[0] // the history is illegal, and must remain so: choose the latest setter
	for _, j := range from {
		if j != i && n.ops[j].Call <= n.ops[i].Return {
			best = j
		}
	}
	return []int32{best}
}

// needsOfMismatch returns the operations that operation i needs, if it found
// another value than v.
func (n *needer) needsOfMismatch(i, v int32) []int32 {
	last := int64(math.MinInt64) // the time when the last operation that set v returned
	for _, j := range n.setters[v] {
		last = max(last, n.ops[j].Return)
	}
	w, call := n.findOverwriter(i)
	if w != none && last < call {
		return []int32{w}
	}
	until := n.ops[i].Return
	var out []int32
	add := func(j int32) {
		if set, _ := WrittenValue(&n.ops[j]); set != v && n.ops[j].Return >= call && n.ops[j].Call <= until {
			out = append(out, j)
		}
	}
	for _, j := range n.crashed {
		add(j)
	}
	k := sort.Search(len(n.called), func(k int) bool { return n.ops[n.called[k]].Call > until })
	for k--; k >= 0 && n.open[k] >= call; k-- {
		add(n.called[k])
	}
	return out
}
