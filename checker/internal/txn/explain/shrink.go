package explain

import (
	"context"
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/txn/infer"
	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
)

// Shrink returns a few transactions that show an anomaly, even if all other
// transactions are removed. The transactions are sorted. If `minimal` is true,
// the anomaly disappears as soon as one of these transactions is removed. The
// function `shows` reports whether a log with only some of the transactions
// still has the anomaly. If the context ends early, Shrink returns the best
// result so far. Shrink returns nil if it finds no such transactions.
func Shrink(ctx context.Context, l *txnlog.Log, a infer.Anomaly, shows func(*txnlog.Log) bool) (txns []int32, minimal bool) {
	return shrinkFirst(ctx, l, shows,
		func() []int32 { return Transactions(a) },
		func() []int32 { return append(Transactions(a), longestReaders(l, keysOf(a))...) },
		func() []int32 { return txnsOfKeys(l, keysOf(a)) },
	)
}

// Minimal is like Shrink, but works for any property of a log. Minimal begins
// with the transactions in `some`. If these transactions do not
// have the property, it begins with all transactions.
func Minimal(ctx context.Context, l *txnlog.Log, some []int32, shows func(*txnlog.Log) bool) (txns []int32, minimal bool) {
	return shrinkFirst(ctx, l, shows, func() []int32 { return some })
}

// shrinkFirst takes the first of several sets of transactions that shows the
// anomaly, or else all transactions, and makes this set smaller.
func shrinkFirst(ctx context.Context, l *txnlog.Log, shows func(*txnlog.Log) bool, starts ...func() []int32) (txns []int32, minimal bool) {
	s := &shrinker{ctx: ctx, log: l, shows: shows}
	all := func() []int32 { return txnsWith(l, func([]txnlog.Mop) bool { return true }) }
	for _, start := range append(starts, all) {
		if txns := slices.Compact(slices.Sorted(slices.Values(start()))); s.showsAnomaly(txns) {
			s.txns = txns
			s.removeParts()
			return s.txns, s.removeSingles()
		}
	}
	return nil, false
}

func keysOf(a infer.Anomaly) map[int32]bool {
	out := map[int32]bool{}
	if a.Found != nil {
		out[a.Found.Key] = true
	}
	if a.Cycle != nil {
		for _, s := range a.Cycle.Steps {
			out[s.Key] = true
		}
	}
	return out
}

// longestReaders returns, for each key, the first transaction that read its
// longest list.
func longestReaders(l *txnlog.Log, keys map[int32]bool) []int32 {
	var out []int32
	found := map[int32]bool{}
	for t := range l.Txns {
		for _, m := range l.MopsOf(int32(t)) {
			if m.Fun == txnlog.List && keys[m.Key] && !found[m.Key] && int(m.Value) == len(l.Longest[m.Key]) && l.Txns[t].Outcome == txnlog.OK {
				found[m.Key] = true
				out = append(out, int32(t))
			}
		}
	}
	return out
}

// txnsOfKeys returns the transactions that access one of the keys.
func txnsOfKeys(l *txnlog.Log, keys map[int32]bool) []int32 {
	return txnsWith(l, func(mops []txnlog.Mop) bool {
		return slices.ContainsFunc(mops, func(m txnlog.Mop) bool { return keys[m.Key] })
	})
}

func txnsWith(l *txnlog.Log, wanted func([]txnlog.Mop) bool) (out []int32) {
	for t := range int32(len(l.Txns)) {
		if wanted(l.MopsOf(t)) {
			out = append(out, t)
		}
	}
	return out
}

type shrinker struct {
	ctx   context.Context
	log   *txnlog.Log
	shows func(*txnlog.Log) bool
	txns  []int32
}

func (s *shrinker) showsAnomaly(txns []int32) bool {
	return s.ctx.Err() == nil && len(txns) > 0 && s.shows(txnlog.Subset(s.log, txns)) && s.ctx.Err() == nil
}

// tryWithout removes the transactions in [from, to), if the remaining
// transactions still show the anomaly.
func (s *shrinker) tryWithout(from, to int) bool {
	rest := slices.Concat(s.txns[:from], s.txns[to:])
	if !s.showsAnomaly(rest) {
		return false
	}
	s.txns = rest
	return true
}

// removeParts tries to remove many transactions at once, and then fewer and
// fewer (Zeller and Hildebrandt, Simplifying and isolating failure-inducing
// input, 2002).
func (s *shrinker) removeParts() {
	for size := len(s.txns) / 2; size > 1; size /= 2 {
		for to := len(s.txns); to > 0; to -= size {
			s.tryWithout(max(0, to-size), to)
		}
	}
}

// removeSingles removes one transaction after the other, until none can be
// removed. removeSingles returns false if the time runs out earlier.
func (s *shrinker) removeSingles() bool {
	for changed := true; changed; {
		changed = false
		for i := len(s.txns) - 1; i >= 0; i-- {
			if s.ctx.Err() != nil {
				return false
			}
			changed = s.tryWithout(i, i+1) || changed
		}
	}
	return s.ctx.Err() == nil
}
