// Package ordered translates objects whose answers determine the order of the
// operations for the judge of transactions, and explains what the judge finds.
// These objects are a list or a set that is read as a whole, a register with
// versions, and a counter whose adds return the new value.
//
// The package assigns each operation to a group, according to its answer. All
// operations of a group must come before all operations of the next group. For
// example, a read of a list with one element is in the group after the first
// append. For the judge, each group is a version that replaces the one before.
package ordered

import (
	"cmp"
	"iter"
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/linear/judge"
	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/checker/internal/ranks"
	"github.com/capstan-dev/capstan/checker/internal/txn/decide"
)

// leftOut is the group of operations that have no place in the order. These
// operations took no effect, or are illegal by themselves.
const leftOut = -1

// bytesEach is the approximate memory for each operation.
const bytesEach = 200

// grouping holds the group of each operation, and the conflicts found so far.
type grouping[In, Out any] struct {
	spec.Report[In, Out]
	group []int32
}

func newGrouping[In, Out any](ops []spec.Op[In, Out]) grouping[In, Out] {
	return grouping[In, Out]{spec.Report[In, Out]{Ops: ops}, slices.Repeat([]int32{leftOut}, len(ops))}
}

// runs yields the completed operations in ascending order of a number in their
// answers, all with the same number at once.
func (d *grouping[In, Out]) runs(number func(Out) int64) iter.Seq[[]int32] {
	key := func(i int32) int64 { return number(d.Ops[i].Out) }
	return func(yield func([]int32) bool) {
		rest := ranks.Sorted(spec.Where(d.Ops, func(o *spec.Op[In, Out]) bool { return !o.Crashed }), key)
		for len(rest) > 0 {
			n, first := 1, key(rest[0])
			for n < len(rest) && key(rest[n]) == first {
				n++
			}
			if !yield(rest[:n]) {
				return
			}
			rest = rest[n:]
		}
	}
}

// translate returns the operations as transactions. The operation that was called
// first in a group can always come first in it. So it reads the version of the
// previous group, and writes the version that the rest of its group reads.
func (d *grouping[In, Out]) translate(groups int) *judge.History {
	ops, group := d.Ops, d.group
	first, writes := slices.Repeat([]int32{leftOut}, groups), 0
	for i, g := range group {
		switch {
		case g == leftOut:
		case first[g] == leftOut:
			first[g], writes = int32(i), writes+1
		case ops[i].Call < ops[first[g]].Call:
			first[g] = int32(i)
		}
	}
	h, txn := new(judge.History), make([]int32, len(ops))
	h.Reset(1, len(ops), writes, len(ops))
	for i, g := range group {
		if g != leftOut {
			txn[i] = h.AddOp(int32(i), ops[i].Call, ops[i].Return)
		}
	}
	version, current := make([]int32, groups), int32(0)
	for g, i := range first {
		if i != leftOut {
			h.AddRead(txn[i], current)
			current = h.AddWrite(txn[i], 0)
			version[g] = current
		}
	}
	for i, g := range group {
		if g != leftOut && first[g] != int32(i) {
			h.AddRead(txn[i], version[g])
		}
	}
	return h
}

// deadlines returns, for each state of the object, the operation that returned
// first among those on this state and all later ones, or -1. Each state has `each`
// groups.
func (d *grouping[In, Out]) deadlines(states, each int) []int32 {
	first := slices.Repeat([]int32{-1}, states)
	offer := func(state int, i int32) {
		if i >= 0 && (first[state] < 0 || d.Ops[i].Return < d.Ops[first[state]].Return) {
			first[state] = i
		}
	}
	for i, g := range d.group {
		if g != leftOut {
			offer(int(g)/each, int32(i))
		}
	}
	for state := states - 2; state >= 0; state-- {
		offer(state, first[state+1])
	}
	return first
}

// decide asks the judge whether the order of the groups agrees with real time. If
// operation x returned before y was called, although the group of y comes first, it
// calls `describe`, which also returns the other operations of the conflict.
func (d *grouping[In, Out]) decide(groups int, b spec.Budget, describe func(x, y int32) (string, []int32)) spec.Finding[Out] {
	h := d.translate(groups)
	f, clashes := judge.Decide[Out](h, b) // there is only one chain, so they are all Reversed
	slices.SortStableFunc(clashes, func(a, b decide.Clash) int { return cmp.Compare(h.Calls[a.A.Began], h.Calls[b.A.Began]) })
	for _, c := range clashes[:min(len(clashes), spec.MaxConflicts)] {
		x, y := h.Ops[c.A.Ended], h.Ops[c.A.Began]
		say, more := describe(x, y)
		d.RefuteShown(d.Ops[y].Call, say, append(more, x, y)...)
	}
	if f.Outcome != spec.Undecided && d.Refuted() {
		return d.Finding()
	}
	return f
}
