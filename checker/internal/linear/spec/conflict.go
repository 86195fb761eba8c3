package spec

import (
	"cmp"
	"math"
	"slices"
	"sort"
)

// MaxConflicts is the maximum number of conflicts in a finding.
const MaxConflicts = 100

// NewConflict returns a conflict between some operations, at the time of their last
// call or return. It ignores negative numbers.
func NewConflict[In, Out any](ops []Op[In, Out], explanation string, among ...int32) Conflict {
	among = slices.DeleteFunc(slices.Clone(among), func(i int32) bool { return i < 0 })
	slices.Sort(among)
	return Conflict{Ops: ByCall(ops, slices.Compact(among)), At: lastEvent(ops, among), Explanation: explanation}
}

func lastEvent[In, Out any](ops []Op[In, Out], among []int32) int64 {
	at := int64(math.MinInt64)
	for _, i := range among {
		switch {
		case i < 0:
		case ops[i].Crashed:
			at = max(at, ops[i].Call)
		default:
			at = max(at, ops[i].Return)
		}
	}
	return at
}

// Report collects the earliest conflicts of a history.
type Report[In, Out any] struct {
	Ops       []Op[In, Out]
	Conflicts []Conflict // the earliest first
	shown     []int64    // by conflict, see RefuteShown
}

// Refute adds a conflict, see NewConflict.
func (r *Report[In, Out]) Refute(explanation string, among ...int32) {
	r.RefuteShown(lastEvent(r.Ops, among), explanation, among...)
}

// RefuteShown is like Refute, for a conflict that shows before all its operations have
// returned. Of conflicts with the same time, the one that shows first comes first.
func (r *Report[In, Out]) RefuteShown(shown int64, explanation string, among ...int32) {
	if len(r.Conflicts) < MaxConflicts || lastEvent(r.Ops, among) <= r.Conflicts[MaxConflicts-1].At {
		r.insert(NewConflict(r.Ops, explanation, among...), shown)
	}
}

// RefuteAt is like Refute, with a given time.
func (r *Report[In, Out]) RefuteAt(at int64, explanation string, among ...int32) {
	c := NewConflict(r.Ops, explanation, among...)
	c.At = at
	r.Add(c)
}

// Add adds a conflict. If there are too many, it drops the latest.
func (r *Report[In, Out]) Add(c Conflict) { r.insert(c, c.At) }

func (r *Report[In, Out]) insert(c Conflict, shown int64) {
	size := min(len(r.Conflicts)+1, MaxConflicts)
	n := sort.Search(len(r.Conflicts), func(n int) bool {
		return cmp.Or(cmp.Compare(r.Conflicts[n].At, c.At), cmp.Compare(r.shown[n], shown)) > 0
	})
	r.Conflicts, r.shown = slices.Insert(r.Conflicts, n, c)[:size], slices.Insert(r.shown, n, shown)[:size]
}

// Refuted reports whether there is a conflict.
func (r *Report[In, Out]) Refuted() bool { return len(r.Conflicts) > 0 }

// Finding returns the finding for a refuted history.
func (r *Report[In, Out]) Finding() Finding[Out] {
	return Finding[Out]{Outcome: Illegal, Conflicts: r.Conflicts}
}
