package lock

import (
	"slices"
	"sort"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/checker/internal/ranks"
)

// Decide decides whether the history of a lock is linearizable, in O(n log n)
// time.
//
// A hold is the time during which an owner has the lock. A lasting hold is a
// hold that certainly lasts for some time. Each other hold may take place at a
// single moment, and is called a brief hold. The history is linearizable if and
// only if no two lasting holds overlap, and no brief hold must take place
// during a lasting hold. Gibbons and Korach use the same test for a write and
// its reads ("Testing Shared Memories", 1997, section 4). Only a lasting hold
// can have a token. The order of the lasting holds is known, so their tokens
// must increase.
//
// If anyone may release the lock, this test is still correct if each process
// alternates acquires and releases, because then no process released the lock
// for another process. If some process does not alternate them, decideUnowned
// decides the history. If it returns Illegal, the finding has a Frontier, the
// time of a call: the history becomes illegal between this call and the next
// one. The finding has a conflict only if findConflict finds a small conflict.
//
// If only the owner may release the lock, the finding is Inapplicable in two
// cases. In the first case, two operations of one owner overlap, or one of them
// begins at the moment when the other one ends. In the second case, an owner
// continued after a crashed operation, and its next operation does not prove
// that the crashed operation took effect.
func Decide(l Lock, ops []spec.Op[In, Out], b spec.Budget) spec.Finding[Out] {
	const bytesEach = 120 // measured
	if f, refused := spec.Refusal(ops, b, bytesEach); refused {
		return f
	}
	w := findHolds(l, ops, b)
	var f spec.Finding[Out]
	switch {
	case !l.Owned && (w.why != "" || w.Refuted()):
		f = decideUnowned(l, ops, b)
	case w.why != "":
		f = spec.Finding[Out]{Outcome: spec.Inapplicable, Why: w.why}
	default:
		f = w.decide()
	}
	if b.Stopped() {
		return spec.Finding[Out]{Why: spec.OutOfTime}
	}
	return f
}

func (w *holdFinder) decide() spec.Finding[Out] {
	var lasting, brief []int32
	for k := range w.holds {
		if w.holds[k].first == none {
			continue
		}
		if w.holds[k].isLasting() {
			lasting = append(lasting, int32(k))
		} else {
			brief = append(brief, int32(k))
		}
	}
	lasting = ranks.Sorted(lasting, w.momentOf)
	w.checkLasting(lasting)
	if !w.Refuted() {
		w.scheduleBrief(lasting, brief)
	}
	if w.Refuted() {
		return w.Finding()
	}
	place := make([]int64, len(w.holds))
	for n, k := range ranks.Sorted(append(brief, lasting...), w.momentOf) {
		place[k] = int64(n)
	}
	used := slices.DeleteFunc(w.byCall, func(i int32) bool { return w.in[i] == none })
	return spec.Finding[Out]{Outcome: spec.Legal, Order: ranks.Sorted(used, func(i int32) int64 { return place[w.in[i]] })}
}

// momentOf returns when a lasting hold begins, or when a brief hold takes place.
func (w *holdFinder) momentOf(hold int32) int64 { return min(w.holds[hold].from, w.holds[hold].until) }

// checkLasting reports lasting holds that overlap, and tokens that do not
// increase. `lasting` is sorted by the times when the holds began.
func (w *holdFinder) checkLasting(lasting []int32) {
	var longest, highest *holding
	for _, k := range lasting {
		h := &w.holds[k]
		if longest != nil && h.from < longest.until {
			w.reportOverlap(longest, h)
		}
		if longest == nil || h.until > longest.until {
			longest = h
		}
		if h.token == 0 {
			continue
		}
		if highest != nil && h.token <= highest.token && highest.until <= h.from {
			w.reportStaleToken(highest, h)
		}
		if highest == nil || h.token > highest.token {
			highest = h
		}
	}
}

// scheduleBrief chooses the earliest possible moment for each brief hold, and
// stores this moment in the field `until`. Usually, `until` need not change.
// But if a lasting hold is active at the time `until`, the brief hold takes
// place at the end of the lasting hold.
func (w *holdFinder) scheduleBrief(lasting, brief []int32) {
	for _, k := range brief {
		h := &w.holds[k]
		n := sort.Search(len(lasting), func(n int) bool { return w.holds[lasting[n]].from >= h.until })
		if n == 0 || w.holds[lasting[n-1]].until <= h.until {
			continue
		}
		around := &w.holds[lasting[n-1]] // the last lasting hold that began before h.until
		if h.from < around.until {
			w.reportNested(around, h)
			continue
		}
		h.until = around.until
	}
}
