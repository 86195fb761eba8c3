package ordered

import (
	"fmt"
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/checker/internal/ranks"
)

// AddIn is the input of an operation on a counter: an add of Delta if Add is
// true, and otherwise a read.
type AddIn struct {
	Add   bool
	Delta int64
}

// AddOut is the answer to an operation: the value of the counter. The answer to
// an add is the value after the add.
type AddOut struct{ V int64 }

type addOp = spec.Op[AddIn, AddOut]

// AddGetModel returns the specification of a counter whose adds return the new
// value. The counter starts at 0.
func AddGetModel() spec.Model[int64, AddIn, AddOut] {
	after := func(s int64, in AddIn) int64 {
		if in.Add {
			return s + in.Delta
		}
		return s
	}
	return spec.Model[int64, AddIn, AddOut]{
		Name: "counter",
		Step: func(s int64, in AddIn, out AddOut) (int64, bool) {
			next := after(s, in)
			return next, next == out.V
		},
		Outs:  func(s int64, in AddIn) []AddOut { return []AddOut{{after(s, in)}} },
		Pure:  func(in AddIn, _ AddOut) bool { return !in.Add || in.Delta == 0 },
		Equal: spec.Same[int64],
		Hash:  func(s int64) uint64 { return uint64(s) * 0x9e3779b97f4a7c15 },
		Object: func() func(AddIn, AddOut) bool {
			total := int64(0)
			return func(in AddIn, out AddOut) bool {
				if in.Add {
					total += in.Delta
				}
				return out.V == total
			}
		},
	}
}

// level is a value that the counter certainly had.
type level struct {
	value    int64
	add      int32 // the completed add that returned it, or -1
	knownBy  int32 // this add, or else a read that found it; -1 if nobody returned the initial value
	deadline int32 // the operation that returned first among the operations of this level and all later levels
	gap      int64 // the sum that crashed adds must have added since the previous level
}

// addGet puts the crashed adds in the gap before level k into group 3k, the add of
// level k into group 3k+1, and its reads into group 3k+2.
type addGet struct {
	grouping[AddIn, AddOut]
	b       spec.Budget
	levels  []level
	sign    int64   // of all adds, or 0 if they have different signs
	crashed []int32 // the crashed adds, sorted by call time
	why     string  // why it is undecided, or inapplicable if sign is 0
}

func changes(o *addOp) bool { return o.In.Add && o.In.Delta != 0 }

// DecideAddGet decides whether the history of a counter is linearizable, if its
// adds return the new value. DecideAddGet takes O(n log n) time. An add of 0
// counts as a read. The result is exact in two cases:
//
//   - All adds have the same sign, and all crashed adds have the same delta. So
//     the returned values determine the order of the operations. If a value is
//     missing between two returned values, crashed adds must fill this gap. For
//     example, if add(1) returned 1 and the next add(1) returned 3, a crashed
//     add(1) came between them. Crashed adds are used in the order of their
//     calls.
//   - There are no crashed adds, no two adds returned the same value, and no
//     add returned the initial 0. So the answers show for each add which add
//     came before it.
//
// If all adds have the same sign, but the crashed adds have different deltas, a
// search finds out which crashed adds took effect. The budget limits the steps
// of this search. If the budget sets no limit, the limit is defaultSums. If the
// steps run out, the finding is Undecided. All other histories are
// Inapplicable.
func DecideAddGet(ops []spec.Op[AddIn, AddOut], b spec.Budget) spec.Finding[AddOut] {
	if spec.Exceeds(b, len(ops), bytesEach) {
		return spec.Finding[AddOut]{Why: spec.OutOfMemory}
	}
	d := newAddGet(ops, b)
	if d.sign == 0 && d.why != "" {
		return spec.Finding[AddOut]{Outcome: spec.Inapplicable, Why: d.why}
	}
	f := d.decide(3*len(d.levels), b, d.describePair)
	if f.Outcome != spec.Legal {
		return f
	}
	if d.why != "" {
		return spec.Finding[AddOut]{Why: d.why}
	}
	f.Assumed = map[int32]AddOut{}
	total := int64(0)
	for _, i := range f.Order {
		if o := &ops[i]; o.In.Add {
			total += o.In.Delta
			if o.Crashed {
				f.Assumed[i] = AddOut{total}
			}
		}
	}
	return f
}

func newAddGet(ops []addOp, b spec.Budget) *addGet {
	d := &addGet{grouping: newGrouping(ops), b: b, sign: 1, levels: []level{{add: -1, knownBy: -1}}}
	d.crashed = spec.ByCall(ops, spec.Where(ops, func(o *addOp) bool { return o.Crashed && changes(o) }))
	up, down := false, false
	for i := range ops {
		in := ops[i].In
		up, down = up || in.Add && in.Delta > 0, down || in.Add && in.Delta < 0
	}
	switch {
	case up && down:
		d.sign = 0
		d.chainAdds()
		return d
	case down:
		d.sign = -1
	}
	d.levels = slices.Grow(d.levels, len(ops)/2)
	for run := range d.runs(func(out AddOut) int64 { return d.sign * out.V }) {
		d.addLevel(run)
	}
	for k, i := range d.deadlines(len(d.levels), 3) {
		d.levels[k].deadline = i
	}
	d.fillGaps()
	return d
}

// addLevel records the value that all operations of a run returned.
func (d *addGet) addLevel(run []int32) {
	v, k := d.Ops[run[0]].Out.V, int32(len(d.levels))
	last := &d.levels[k-1]
	if v == last.value {
		k--
	}
	next := level{value: v, add: -1, knownBy: -1, gap: d.sign * (v - last.value)}
	for _, i := range run {
		o := &d.Ops[i]
		switch gap := d.sign * (v - o.In.Delta - last.value); {
		case v*d.sign < 0:
			d.Refute(fmt.Sprintf("{%d} returned %d, but all adds have the opposite sign", i, v), i)
		case !changes(o):
			d.group[i] = 3*k + 2
			if next.add < 0 {
				next.knownBy = i
			}
		case next.add >= 0:
			d.Refute(fmt.Sprintf("{%d} and {%d} both returned %d, although each added something", next.add, i, v), next.add, i)
		case gap < 0: // the add started from an earlier value than the last one
			but := fmt.Sprintf("{%d} returned %d, which lies between", last.knownBy, last.value)
			if last.knownBy < 0 {
				but = fmt.Sprintf("it started at %d", last.value)
			}
			d.Refute(fmt.Sprintf("{%d} added %d and returned %d, so the counter went from %d to %d at once, but %s", i, o.In.Delta, v, v-o.In.Delta, v, but), i, last.knownBy)
		default:
			next.add, next.knownBy, next.gap, d.group[i] = i, i, gap, 3*k+1
		}
	}
	if next.knownBy >= 0 {
		d.levels = append(d.levels[:k], next)
	}
}

// fillGaps finds the crashed adds that fill the gaps between the levels. If
// these adds have different deltas, fillGaps checks only that their sum is
// large enough, and fillDifferent fills the gaps.
func (d *addGet) fillGaps() {
	pools := d.poolCrashed()
	begun, enough, missing := 0, int64(0), int64(0)
	var different []int32
	for k, l := range d.levels {
		if l.gap == 0 {
			continue
		}
		for ; begun < len(d.crashed) && d.Ops[d.crashed[begun]].Call <= d.Ops[l.deadline].Return; begun++ {
			enough += d.sign * d.Ops[d.crashed[begun]].In.Delta
		}
		switch {
		case missing+l.gap > enough || len(pools) == 1 && l.gap%pools[0].amount != 0:
			d.reportUnfilled(k, begun)
			continue
		case len(pools) > 1:
			different = append(different, int32(k))
		default:
			for _, i := range d.crashed[missing/pools[0].amount : (missing+l.gap)/pools[0].amount] {
				d.group[i] = int32(3 * k)
			}
		}
		missing += l.gap
	}
	if len(different) > 0 && !d.Refuted() {
		d.fillDifferent(different, pools)
	}
}

// reportUnfilled reports that no crashed adds can fill the gap before level k.
// `begun` is the number of crashed adds that were called early enough to fill
// the gap.
func (d *addGet) reportUnfilled(k, begun int) {
	l, last := &d.levels[k], &d.levels[k-1]
	x, z, p := l.knownBy, l.deadline, last.knownBy
	of := []int32{x, z, p}
	base := l.value
	say := fmt.Sprintf("{%d} returned %d", x, l.value)
	if l.add >= 0 {
		base -= d.Ops[x].In.Delta
		say += fmt.Sprintf(" after adding %d, so the counter was %d before it", d.Ops[x].In.Delta, base)
	}
	say += fmt.Sprintf(", but from %d, the highest value below that is known, nothing leads to %d", last.value, base)
	if d.sign < 0 {
		say = fmt.Sprintf("{%d} returned %d, but from %d, the lowest value above that is known, nothing leads to %d", x, l.value, last.value, base)
	}
	if begun > 0 {
		say += fmt.Sprintf(": the adds without an answer that had begun when {%d} returned, %d, do not make it up", z, begun)
		of = append(of, d.crashed[max(0, begun-maxPairs):begun]...)
	}
	if begun < len(d.crashed) && z != x {
		say += fmt.Sprintf("; {%d} returned %d, which is later", z, d.Ops[z].Out.V)
	}
	d.RefuteShown(max(d.Ops[x].Return, d.Ops[z].Return), say, of...)
}

func (d *addGet) describePair(x, y int32) (string, []int32) {
	than := [...]string{"is larger", "the counter had only before", "is smaller"}[d.sign+1]
	rest := fmt.Sprintf(" began, yet {%d} returned %d, which %s", y, d.Ops[y].Out.V, than)
	if d.group[x]/3 == d.group[y]/3 {
		rest = ", which led to it, began"
	}
	return fmt.Sprintf("{%d} returned %d {%d<%d} before {%d}%s", x, d.Ops[x].Out.V, x, y, y, rest), nil
}

// AddGetNeeds is explained in package spec. Each operation needs all adds before it.
func AddGetNeeds(ops []spec.Op[AddIn, AddOut]) [][]int32 {
	d := newAddGet(ops, spec.Budget{})
	needs := make([][]int32, len(ops))
	if d.why != "" { // a ring, so that each one needs all
		for i := range ops {
			needs[i] = []int32{int32((i + 1) % len(ops))}
		}
		return needs
	}
	var last []int32
	for _, i := range ranks.Sorted(spec.ByCall(ops, ranks.Upto(len(ops))), func(i int32) int64 { return int64(d.group[i]) }) {
		if d.group[i] == leftOut {
			continue
		}
		needs[i] = last
		if changes(&ops[i]) {
			last = []int32{i}
		}
	}
	return needs
}
