package counter

import (
	"cmp"
	"fmt"
	"iter"
	"math"
	"slices"
	"sort"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/checker/internal/ranks"
)

// violation is a read that returned an impossible sum.
type violation struct {
	read  int32
	after int32 // the earlier read whose limit it breaks, or none
	need  int64 // the sign of the adds that could make it legal; 0 if no number of them can
}

const none int32 = -1

// findViolations finds the reads whose sums break one of these limits, and
// builds a conflict for each:
//
//	sum <= positive adds called before it returned + negative adds that returned before its call
//	sum >= negative adds called before it returned + positive adds that returned before its call
//
// If all adds are positive, an earlier read r also sets a limit for each later
// read. If all adds are negative, the same rule holds with <= instead of >=:
//
//	sum >= sum(r) + all adds called after r returned that returned before the call of the later read
//
// If all adds have the same delta, and each sum is a multiple of it, then a
// history that breaks none of these limits is legal. The reason is that each
// operation limits the difference between the sums at two times. The history is
// illegal only if some of these differences contradict each other, and then
// some read also breaks one of the three limits above.
func (d *decider) findViolations() bool {
	all := d.checkSums()
	wrong := map[int32]bool{} // reads that are impossible regardless of earlier ones
	for _, v := range all {
		wrong[v.read] = v.need != -d.sign
	}
	if d.sign != 0 { // these conflicts are shorter, so they come first
		all = append(d.checkEarlierReads(wrong), all...)
	}
	slices.SortStableFunc(all, func(a, b violation) int { return cmp.Compare(d.Ops[a.read].Return, d.Ops[b.read].Return) })
	told := map[int32]bool{}
	for _, v := range all {
		if !told[v.read] && len(told) < spec.MaxConflicts {
			told[v.read] = true
			say, among := d.explain(v)
			d.RefuteAt(d.Ops[v.read].Return, say, append(among, v.read)...)
		}
	}
	return d.Refuted()
}

// eachRead yields the reads in the order of their calls. Before each one, it passes
// the operations that have returned by then to `returned`.
func (d *decider) eachRead(returned func(int32)) iter.Seq[int32] {
	return func(yield func(int32) bool) {
		returns := d.Returns
		for _, i := range d.Calls {
			for ; len(returns) > 0 && d.Ops[returns[0]].Return < d.Ops[i].Call; returns = returns[1:] {
				returned(returns[0])
			}
			if isAnsweredRead(&d.Ops[i]) && !yield(i) {
				return
			}
		}
	}
}

// checkSums finds the reads that break one of the first two limits, or whose sum is no
// multiple of the unit.
func (d *decider) checkSums() (found []violation) {
	var plus, minus int64
	count := func(i int32) {
		if in := d.Ops[i].In; in.Verb == Add {
			plus, minus = plus+max(in.Delta, 0), minus+min(in.Delta, 0)
		}
	}
	returned := make([]struct{ plus, minus int64 }, len(d.Ops))
	for i := range d.eachRead(count) {
		returned[i].plus, returned[i].minus = plus, minus
	}
	plus, minus = 0, 0
	for i := range spec.Sweep(d.Ops, d.Timeline, spec.Budget{}, count) {
		o := &d.Ops[i]
		switch {
		case o.In.Verb == Add:
			continue
		case o.Out < returned[i].plus+minus:
			found = append(found, violation{i, none, -1})
		case o.Out > plus+returned[i].minus:
			found = append(found, violation{i, none, 1})
		}
		if d.unit != 0 && (o.Out%d.unit != 0 || o.Out/d.unit < 0) {
			found = append(found, violation{i, none, 0})
		}
	}
	return found
}

// checkEarlierReads finds the reads that break the third limit. An add raises the
// limits of the reads that returned before its call. So once the limit of a read is
// below that of an earlier read, it stays there, and can be forgotten.
func (d *decider) checkEarlierReads(wrong map[int32]bool) (found []violation) {
	type limit struct {
		read int32
		rise int64 // how much higher it is than the limit before it
	}
	var limits []limit
	highest := int64(0)
	returned := func(i int32) {
		o := &d.Ops[i]
		if o.In.Verb == Read {
			if sum := d.sign * clamp(o.Out); !wrong[i] && (limits == nil || sum >= highest) {
				limits, highest = append(limits, limit{i, sum - highest}), sum
			}
			return
		}
		k := sort.Search(len(limits), func(k int) bool { return d.Ops[limits[k].read].Return >= o.Call })
		if k == 0 {
			return
		}
		left, end := d.sign*o.In.Delta, k
		for ; end < len(limits) && limits[end].rise < left; end++ {
			left -= limits[end].rise
		}
		limits = slices.Delete(limits, k, end)
		if k < len(limits) {
			limits[k].rise -= left
		} else {
			highest += left
		}
	}
	for i := range d.eachRead(returned) {
		if limits != nil && d.sign*clamp(d.Ops[i].Out) < highest {
			found = append(found, violation{i, limits[len(limits)-1].read, -d.sign})
		}
	}
	return found
}

// clamp returns a sum that no adds can reach in place of a still larger one.
func clamp(sum int64) int64 { return max(-2*largest, min(sum, 2*largest)) }

// proof shows that the counter cannot have gone from some sum to that of a read.
type proof struct {
	may, must   []int32 // all adds that could make the read legal, and a few of the opposite sign
	most, least int64   // their sums
	holds       bool
}

// prove considers the adds since an earlier read, or since the beginning if `from` is
// none. Of the adds that refute the read, it takes the largest, as few as possible.
func (d *decider) prove(v violation, from int32) (p proof) {
	read, start := &d.Ops[v.read], op{Call: math.MinInt64, Return: math.MinInt64}
	if from != none {
		start = d.Ops[from]
	}
	p.may = spec.Where(d.Ops, func(o *op) bool {
		return changes(o) && o.In.Delta*v.need > 0 && o.Call <= read.Return && o.Return >= start.Call
	})
	for _, i := range p.may {
		p.most += d.Ops[i].In.Delta
	}
	against := spec.Where(d.Ops, func(o *op) bool {
		return changes(o) && o.In.Delta*v.need < 0 && o.Call > start.Return && o.Return < read.Call
	})
	against = ranks.Sorted(spec.ByReturn(d.Ops, against), func(i int32) int64 { return d.Ops[i].In.Delta * v.need })
	for n := 0; ; n++ {
		p.must, p.holds = against[:n], (start.Out+p.most+p.least)*v.need < clamp(read.Out)*v.need
		if p.holds || n == len(against) {
			return p
		}
		p.least += d.Ops[against[n]].In.Delta
	}
}

func (p proof) adds() []int32 { return slices.Concat(p.may, p.must) }

const (
	fewAdds     = 3 // with more adds in a conflict, explain looks for a smaller one
	recentReads = 4 // how many earlier reads it tries for that
)

// explain returns the words for a violation, and the other operations of its conflict.
func (d *decider) explain(v violation) (string, []int32) {
	read := &d.Ops[v.read]
	switch {
	case v.need == 0:
		return fmt.Sprintf("{%d} returned %d, but all adds are of %d", v.read, read.Out, d.unit), nil
	case v.after != none:
		p := d.prove(v, v.after)
		return d.describeMissing(v, p), append(p.must, v.after)
	}
	alone := d.prove(v, none)
	n := sort.Search(len(d.Returns), func(n int) bool { return d.Ops[d.Returns[n]].Return >= read.Call })
	for tried := 0; n > 0 && tried < recentReads && len(alone.may)+len(alone.must) > fewAdds; n-- {
		from := d.Returns[n-1]
		if r := &d.Ops[from]; r.In.Verb == Add || r.Out < -largest || r.Out > largest {
			continue
		}
		tried++
		if p := d.prove(v, from); p.holds && len(p.adds())+1 < len(alone.adds()) {
			return d.describeSince(v, from, p), append(p.adds(), from)
		} else if p.holds {
			break
		}
	}
	return fmt.Sprintf("{%d} returned %d, but %s", v.read, read.Out, d.describeAlone(v, alone)), alone.adds()
}

func (d *decider) describeAlone(v violation, p proof) string {
	kind, limit := "adds of less than 0", "it must have seen at least"
	if v.need > 0 {
		kind, limit = "adds of more than 0", "it can have seen at most"
	}
	if v.need == d.sign {
		kind = "adds"
	}
	before := fmt.Sprintf("adds with a sum of %d (%d of them) had returned before it began", p.least, len(p.must))
	begun := fmt.Sprintf("all %s that had begun when it returned (%d of them) have a sum of %d", kind, len(p.may), p.most)
	if len(p.may) == 0 {
		begun = fmt.Sprintf("no %s had begun when it returned", kind)
	}
	switch {
	case len(p.must) == 0:
		return begun
	case len(p.may) > 0:
		return fmt.Sprintf("%s, and %s, so %s %d", before, begun, limit, p.most+p.least)
	case d.sign == 0:
		return before + ", and " + begun
	}
	return before
}

// describeMissing explains a read whose sum lacks what an earlier read saw, or adds
// that ran after that read.
func (d *decider) describeMissing(v violation, p proof) string {
	between := fmt.Sprintf(", {%d<%d}", v.after, v.read)
	if len(p.must) > 0 {
		between = fmt.Sprintf("; then adds with a sum of %d (%d of them) began and returned", p.least, len(p.must))
	}
	return fmt.Sprintf("{%d} returned %d%s before {%d} began; yet the later read returned %d", v.after, d.Ops[v.after].Out, between, v.read, d.Ops[v.read].Out)
}

// describeSince explains that the adds since an earlier read do not lead to the sum of a read.
func (d *decider) describeSince(v violation, from int32, p proof) string {
	limit := d.Ops[from].Out + p.most + p.least
	between := fmt.Sprintf("the adds that can have taken effect between that and {%d} have a sum of %d (%d of them), so it can have seen %d", v.read, p.most, len(p.may), limit)
	if len(p.must) > 0 {
		moved, seen := "raised", fmt.Sprintf("can have seen %d at most", limit)
		if v.need < 0 {
			moved, seen = "lowered", fmt.Sprintf("must have seen %d at least", limit)
		}
		between = fmt.Sprintf("between that and {%d} adds with a sum of %d (%d of them) took effect, and those that can have %s it have a sum of %d (%d of them), so it %s",
			v.read, p.least, len(p.must), moved, p.most, len(p.may), seen)
	}
	return fmt.Sprintf("{%d} returned %d; %s; yet it returned %d", from, d.Ops[from].Out, between, d.Ops[v.read].Out)
}
