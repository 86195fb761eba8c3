// Package regular checks registers that promise less than linearizability: a
// regular register. A read of such a register returns the latest acknowledged
// value, or a value whose write is in progress.
package regular

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/internal/versions"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

// New returns the checker named "regular" for histories of the operations read,
// write and cas, with or without independent keys. The checker finds two
// anomalies:
//
//   - stale: a read returned a value that was certainly replaced. The write of
//     this value had been acknowledged before another write began, and this
//     other write was acknowledged before the read began. Unlike for package
//     staleness, other reads prove nothing here, because this model lets a read
//     go back to the old value while a write is in progress.
//   - phantom: a read returned a value that nobody had begun to write.
//
// A successful cas counts as a write. What the cas found does not matter. If a
// value was written several times, the checker ignores the reads of this value.
// The check takes O(n log n) time.
func New() checker.Checker { return keys{checker.PerKey(regular{})} }

type keys struct{ checker.Checker }

// Check judges all keys.
func (k keys) Check(ctx context.Context, h *history.History) (checker.Result, error) {
	res, err := k.Checker.Check(ctx, h)
	if err == nil && res.Verdict == checker.Valid {
		res.Reason = noneFound
	}
	return res, err
}

// Lasting implements early.Lasting. No later operation can explain a stale read
// or a phantom, and the answers to the calls in progress cannot either.
func (keys) Lasting() (inProgress bool) { return true }

const noneFound = "each read returned the latest acknowledged value, or one whose write was in progress"

type regular struct{}

// Name returns "regular".
func (regular) Name() string { return "regular" }

// write is the write of one value.
type write struct {
	history.Pair
	versions.Version // only the acknowledgement makes the value visible
	value            json.RawMessage
}

// Check judges the history of one key.
func (regular) Check(ctx context.Context, h *history.History) (checker.Result, error) {
	pairs, err := history.Pairs(h)
	if err != nil {
		return checker.Result{}, err
	}
	names := jsonvalue.NewNames()
	writes := map[int32]*write{names.NumberOf(nil): {Version: versions.Initial()}}
	var acknowledged []*write
	for _, p := range pairs {
		w, err := writeOf(p)
		switch {
		case err != nil:
			return checker.Result{}, err
		case w == nil:
			continue
		}
		if n := names.NumberOf(w.value); writes[n] == nil {
			writes[n] = w
		} else {
			writes[n].Sets++
		}
		if w.VisibleAt < history.Forever {
			acknowledged = append(acknowledged, w)
		}
	}
	newest := newestOf(acknowledged)
	var found checker.Finds
	reads := 0
	for _, p := range pairs {
		if p.F() != "read" || p.Outcome() != history.OK {
			continue
		}
		reads++
		if reads%1024 == 0 && ctx.Err() != nil {
			return checker.Result{}, ctx.Err()
		}
		w, next := writes[names.NumberOf(p.Complete.Value)], newest(p.Invoke.Time)
		switch {
		case w == nil || w.Call > p.Complete.Time:
			found.Add("phantom", func() string {
				return fmt.Sprintf("%s returned %s at %s, but nobody had begun to write this value", describe(p), p.Complete.Value, checker.FormatTime(p.Complete.Time))
			}, p.Invoke, p.Complete)
		case next != nil && w.OlderThan(&next.Version):
			found.Add("stale", func() string { return explainStale(p, w, next) }, p.Invoke, p.Complete, w.Invoke, w.Complete, next.Invoke, next.Complete)
		}
	}
	return found.Result(noneFound, struct {
		Reads int            `json:"reads"`
		Found map[string]int `json:"found"`
	}{reads, found.Counts})
}

// writeOf returns the write of an operation, or nil if the operation certainly
// wrote nothing.
func writeOf(p history.Pair) (*write, error) {
	w := &write{Pair: p, Version: versions.Version{Call: p.Invoke.Time, VisibleAt: history.Forever, Sets: 1}}
	switch p.F() {
	case "read":
		return nil, nil
	case "write":
		w.value = p.Invoke.Value
	case "cas":
		_, value, ok := history.SplitPair(p.Invoke.Value)
		if !ok {
			return nil, &history.MalformedError{Event: *p.Invoke, Msg: "the value of a cas must be [old, new]"}
		}
		w.value = value
	default:
		return nil, p.UnknownOp("regular", "read", "write", "cas")
	}
	switch p.Outcome() {
	case history.Fail:
		return nil, nil
	case history.OK:
		w.VisibleAt = p.Complete.Time
	}
	return w, p.Repeats()
}

// newestOf returns a function that finds the newest value that was acknowledged
// before a time. The newest value is the one whose write began last.
func newestOf(acknowledged []*write) func(time.Duration) *write {
	slices.SortStableFunc(acknowledged, func(a, b *write) int { return cmp.Compare(a.VisibleAt, b.VisibleAt) })
	newest := slices.Clone(acknowledged)
	for i := 1; i < len(newest); i++ {
		if newest[i-1].Call > newest[i].Call {
			newest[i] = newest[i-1]
		}
	}
	return func(t time.Duration) *write {
		n, _ := slices.BinarySearchFunc(acknowledged, t, func(w *write, t time.Duration) int { return cmp.Compare(w.VisibleAt, t) })
		if n == 0 {
			return nil
		}
		return newest[n-1]
	}
}

func explainStale(read history.Pair, old, next *write) string {
	before := "the initial value"
	if old.Complete != nil {
		before = fmt.Sprintf("which %s had written by %s", describe(old.Pair), checker.FormatTime(old.VisibleAt))
	}
	return fmt.Sprintf("%s returned %s, %s. But %s had replaced this value with %s between %s and %s, before the read began at %s",
		describe(read), read.Complete.Value, before, describe(next.Pair), next.value,
		checker.FormatTime(next.Call), checker.FormatTime(next.VisibleAt), checker.FormatTime(read.Invoke.Time))
}

func describe(p history.Pair) string {
	return fmt.Sprintf("the %s of %s", p.F(), checker.DescribeProcess(p.Invoke))
}
