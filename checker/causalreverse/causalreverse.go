// Package causalreverse checks the order in which writes become visible, like
// Jepsen's causal-reverse. If a write was acknowledged before another write
// began, the later write must not become visible before the earlier one.
package causalreverse

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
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
	history.Pair
	begin, end int // positions of the events; end is -1 if the write was not acknowledged
}

type check struct {
	d      figures
	found  checker.Finds
	names  *jsonvalue.Names
	writes []write // by value
	// `acknowledged` lists the acknowledged writes, sorted by completion.
	acknowledged []int32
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
	c := check{names: jsonvalue.NewNames()}
	if err := c.indexWrites(h, pairs); err != nil {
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
	res, err := c.found.Result(fmt.Sprintf("no violation found in %s and %s", humanize.Count(c.d.Writes, "write"), humanize.Count(c.d.Reads, "read")), c.d)
	if res.Verdict == checker.Valid && (c.d.Reads == 0 || len(c.acknowledged) == 0) {
		res.Verdict, res.Reason = checker.Unknown, "no write was acknowledged, or no read succeeded"
	}
	return res, err
}

// indexWrites records when each value was written.
func (c *check) indexWrites(h *history.History, pairs []history.Pair) error {
	at := make(map[*history.Event]int, len(pairs))
	for i := range h.Events {
		at[&h.Events[i]] = i
	}
	byEnd := map[int]int32{}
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
		// Failed writes are included, because a read may return their values.
		if p.Outcome() != history.Fail {
			c.d.Writes++
		}
		n := c.names.NumberOf(p.Invoke.Value)
		for int(n) >= len(c.writes) {
			c.writes = append(c.writes, write{begin: -1, end: -1})
		}
		if before := &c.writes[n]; before.begin >= 0 && before.Outcome() != history.Fail && p.Outcome() == history.Fail {
			continue
		} else if before.begin >= 0 && before.Outcome() != history.Fail {
			return fmt.Errorf("event %d writes %s a second time; causal-reverse needs unique values", p.Invoke.Index, c.names.Text(n))
		}
		w := write{Pair: p, begin: at[p.Invoke], end: -1}
		if p.Outcome() == history.OK {
			w.end = at[p.Complete]
			byEnd[w.end] = n
		}
		c.writes[n] = w
	}
	for i := range h.Events {
		if n, ok := byEnd[i]; ok {
			c.acknowledged = append(c.acknowledged, n)
		}
	}
	return nil
}

// checkRead reports a violation if a read misses a write that it must return.
// checkRead first finds the writes whose values the read returned. From these,
// it takes the write that began last. All writes that were acknowledged before
// this write began must be visible too.
func (c *check) checkRead(p history.Pair) error {
	c.d.Reads++
	seen := map[int32]bool{}
	last := int32(-1)
	ok := jsonvalue.IsNull(p.Complete.Value) || jsonvalue.Elements(p.Complete.Value, func(v json.RawMessage) {
		n := c.names.NumberOf(v)
		seen[n] = true
		if int(n) < len(c.writes) && c.writes[n].begin >= 0 && (last < 0 || c.writes[n].begin > c.writes[last].begin) {
			last = n
		}
	})
	if !ok {
		return fmt.Errorf("event %d is an ok read with the value %.60s, want a list of what was written", p.Complete.Index, p.Complete.Value)
	}
	if last < 0 {
		return nil
	}
	late := &c.writes[last]
	for _, n := range c.acknowledged {
		early := &c.writes[n]
		if early.end > late.begin {
			break
		}
		if seen[n] {
			continue
		}
		c.found.Add("causal-reverse", func() string {
			return fmt.Sprintf("the read of %s that returned at %s sees %s, but not %s, which had been acknowledged to %s at %s, before the write of %s began at %s",
				checker.DescribeProcess(p.Complete), checker.FormatTime(p.Complete.Time), c.names.Text(last), c.names.Text(n),
				checker.DescribeProcess(early.Complete), checker.FormatTime(early.Complete.Time), c.names.Text(last), checker.FormatTime(late.Invoke.Time))
		}, early.Invoke, early.Complete, late.Invoke, late.Complete, p.Invoke, p.Complete)
		return nil
	}
	return nil
}
