// Package causalreverse checks the order in which writes become visible, like
// Jepsen's causal-reverse. If a write was acknowledged before another write
// began, the later write must not become visible before the earlier one.
package causalreverse

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
	"github.com/capstan-dev/capstan/internal/number"
)

// New returns the checker named "causal-reverse". The history must consist of
// writes of unique values, and of reads that return all values written so far.
// It is a violation if a read returned the value of write B, but not the value
// of write A, although A was acknowledged before B began. Strict
// serializability forbids this. The check takes O(n + r) time for n operations
// that read r values in total.
func New() checker.Checker { return causalReverse{} }

type causalReverse struct{}

// Name returns "causal-reverse".
func (causalReverse) Name() string { return "causal-reverse" }

type figures struct {
	Writes int            `json:"writes"`
	Reads  int            `json:"reads"`
	Found  map[string]int `json:"found"`
}

// write is the call that wrote a value.
type write struct {
	value int32
	history.Pair
}

type check struct {
	d            figures
	found        checker.Finds
	names        *jsonvalue.Names
	writes       map[int32]history.Pair // by value
	acknowledged []write                // sorted by completion
}

// Check judges the history.
func (causalReverse) Check(ctx context.Context, h *history.History) (checker.Result, error) {
	if history.CompletionOnly(h) {
		return checker.Result{Verdict: checker.Unknown, Reason: "the history has no invocations, so it is unknown which write began first"}, nil
	}
	pairs, err := history.Pairs(h)
	if err != nil {
		return checker.Result{}, err
	}
	c := check{names: jsonvalue.NewNames(), writes: map[int32]history.Pair{}}
	if err := c.indexWrites(pairs); err != nil {
		return checker.Result{}, err
	}
	for _, p := range pairs {
		if p.F() != "read" || p.Outcome() != history.OK {
			continue
		}
		if err := c.checkRead(p); err != nil {
			return checker.Result{}, err
		}
		if ctx.Err() != nil {
			return checker.Result{}, ctx.Err()
		}
	}
	c.d.Found = c.found.Counts
	res, err := c.found.Result(fmt.Sprintf("no violation found in %s and %s", number.Of(c.d.Writes, "write"), number.Of(c.d.Reads, "read")), c.d)
	if res.Verdict == checker.Valid && (c.d.Reads == 0 || len(c.acknowledged) == 0) {
		res.Verdict, res.Reason = checker.Unknown, "no write was acknowledged, or no read succeeded"
	}
	return res, err
}

// indexWrites records when each value was written.
func (c *check) indexWrites(pairs []history.Pair) error {
	for _, p := range pairs {
		switch p.F() {
		case "read":
			continue
		case "write", "insert":
		default:
			return fmt.Errorf("event %d has f %q, but causal-reverse knows read, write and insert only", p.Invoke.Index, p.F())
		}
		if err := p.Repeats(); err != nil {
			return err
		}
		n := c.names.NumberOf(p.Invoke.Value)
		before, again := c.writes[n]
		switch failed := p.Outcome() == history.Fail; {
		case !again || before.Outcome() == history.Fail:
			c.writes[n] = p // even if it failed, because a read may return its value
			if !failed {
				c.d.Writes++
			}
		case !failed:
			return fmt.Errorf("event %d writes %s a second time; causal-reverse needs unique values", p.Invoke.Index, c.names.Text(n))
		}
		if p.Outcome() == history.OK {
			c.acknowledged = append(c.acknowledged, write{n, p})
		}
	}
	slices.SortFunc(c.acknowledged, func(a, b write) int { return a.Complete.Index - b.Complete.Index })
	return nil
}

// checkRead reports a violation if a read misses a write that it must return.
// checkRead first finds the writes whose values the read returned. From these,
// it takes the write that began last. All writes that were acknowledged before
// this write began must be visible too.
func (c *check) checkRead(p history.Pair) error {
	c.d.Reads++
	seen := map[int32]bool{}
	var late write
	ok := jsonvalue.IsNull(p.Complete.Value) || jsonvalue.Elements(p.Complete.Value, func(v json.RawMessage) {
		n := c.names.NumberOf(v)
		seen[n] = true
		if w, known := c.writes[n]; known && (late.Invoke == nil || w.Invoke.Index > late.Invoke.Index) {
			late = write{n, w}
		}
	})
	if !ok {
		return fmt.Errorf("event %d is an ok read with the value %.60s, want a list of what was written", p.Complete.Index, p.Complete.Value)
	}
	for _, early := range c.acknowledged {
		if late.Invoke == nil || early.Complete.Index > late.Invoke.Index {
			break
		}
		if seen[early.value] {
			continue
		}
		c.found.Add("causal-reverse", func() string {
			return fmt.Sprintf("the read of %s that returned at %s sees %s, but not %s, which had been acknowledged to %s at %s, before the write of %s began at %s",
				checker.DescribeProcess(p.Complete), checker.FormatTime(p.Complete.Time), c.names.Text(late.value), c.names.Text(early.value),
				checker.DescribeProcess(early.Complete), checker.FormatTime(early.Complete.Time), c.names.Text(late.value), checker.FormatTime(late.Invoke.Time))
		}, early.Invoke, early.Complete, late.Invoke, late.Complete, p.Invoke, p.Complete)
		return nil
	}
	return nil
}
