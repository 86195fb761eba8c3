package ordered

import (
	"fmt"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
)

// chainAdds orders completed adds with different signs. The counter started at
// 0, so the first add is the one that changed the value 0. Next comes the add
// that changed the value which the first add returned, and so on.
func (d *addGet) chainAdds() {
	if len(d.crashed) > 0 {
		d.why = "some adds are negative and some positive, and some have no answer"
		return
	}
	adds := spec.Where(d.Ops, changes)
	to, from := map[int64]int32{0: -1}, map[int64]int32{} // by value: the add that returned it, and the add that changed it
	for _, i := range adds {
		to[d.Ops[i].Out.V] = i
	}
	if len(to) <= len(adds) {
		d.why = "some adds are negative and some positive, and a value occurred twice"
		return
	}
	for _, i := range adds {
		o, base := &d.Ops[i], d.baseOf(i)
		source, known := to[base]
		if !known {
			source = -1
			d.Refute(fmt.Sprintf("{%d} returned %d after adding %d, but no add led to %d", i, o.Out.V, o.In.Delta, base), i)
		}
		if first, twice := from[base]; twice {
			d.Refute(fmt.Sprintf("{%d} and {%d} both started from %d, but the counter had this value at most once", first, i, base), first, i, source)
		} else {
			from[base] = i
		}
	}
	for next, ok := from[0]; ok; next, ok = from[d.Ops[next].Out.V] {
		d.group[next], d.levels = int32(3*len(d.levels)+1), append(d.levels, level{})
	}
	if !d.Refuted() {
		d.reportCircles(adds, to)
	}
	for _, i := range spec.Where(d.Ops, func(o *addOp) bool { return !o.Crashed && !changes(o) }) {
		switch add, known := to[d.Ops[i].Out.V]; {
		case !known:
			d.Refute(fmt.Sprintf("{%d} returned %d, but no add led there", i, d.Ops[i].Out.V), i)
		case add < 0:
			d.group[i] = 2
		case d.group[add] != leftOut:
			d.group[i] = d.group[add] + 1
		}
	}
}

func (d *addGet) baseOf(add int32) int64 { return d.Ops[add].Out.V - d.Ops[add].In.Delta }

// reportCircles reports the adds that are not in the chain. Each of them changed the
// value that another one returned, and none of them changed the initial value 0.
func (d *addGet) reportCircles(adds []int32, to map[int64]int32) {
	seen := map[int32]bool{}
	for _, i := range adds {
		var circle []int32
		for n := i; d.group[n] == leftOut && !seen[n]; n = to[d.baseOf(n)] {
			seen[n], circle = true, append(circle, n)
		}
		if circle != nil {
			d.Refute(fmt.Sprintf("{%d} returned %d, but each of %d adds starts where another of them ends, and none at 0", i, d.Ops[i].Out.V, len(circle)), circle...)
		}
	}
}
