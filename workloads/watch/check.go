package watch

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/internal/watchstream"
)

// NewChecker returns the checker named "watch". The operations are write v and
// watch REVISION. Each value is written only once. The ok value of a watch is
// {"values": [...], "revision": n}. These are the values that were written
// after REVISION, and the revision from which the next watch continues. All
// watches together must report one sequence of writes:
//
//   - disagreement: two watches report different values at the same place.
//   - gap: two watches count different numbers of writes up to the same
//     revision.
//   - repeat: a value is reported twice.
//   - phantom: nobody wrote a reported value, or its write certainly failed.
//   - lost: a write was acknowledged but never reported, although a write that
//     began later was reported.
//   - backwards: a revision went back.
//
// The check takes O(n). It also judges the histories of watches that last, whose values are objects.
func NewChecker() checker.Checker { return watch{} }

type watch struct{}

// Name returns "watch".
func (watch) Name() string { return "watch" }

type figures struct {
	Acknowledged int            `json:"acknowledged"`
	Watches      int            `json:"watches"`
	Told         int            `json:"told"`
	Observers    int            `json:"observers"` // number of processes that received a value
	Found        map[string]int `json:"found"`
}

// Result is the result of a watch: the reported values, and the revision from
// which the next watch continues.
type Result struct {
	Values   []int `json:"values"`
	Revision int64 `json:"revision"`
}

// firstReport says which operation was the first to report a value or a
// revision, and at which position of the sequence.
type firstReport struct {
	at int // index in the sequence
	by history.Pair
}

// entry is a write in the sequence that all observers must agree on.
type entry struct {
	value int
	by    history.Pair
}

type check struct {
	d         figures
	found     checker.Finds
	writes    map[int]history.Pair
	revisions map[int64]firstReport
	sequence  []entry
	places    map[int]firstReport // by value
	observers map[int]bool
}

// Check judges the history.
func (watch) Check(ctx context.Context, h *history.History) (checker.Result, error) {
	pairs, err := history.Pairs(h)
	if err != nil {
		return checker.Result{}, err
	}
	if watchstream.Recognizes(pairs) {
		return watchstream.Check(ctx, pairs)
	}
	c := check{writes: map[int]history.Pair{}, revisions: map[int64]firstReport{0: {}}, places: map[int]firstReport{}, observers: map[int]bool{}}
	var watches []history.Pair
	for _, p := range pairs {
		switch {
		case p.F() == "write":
			err = p.Repeats()
			if err == nil {
				err = c.addWrite(p)
			}
		case p.F() != "watch":
			err = fmt.Errorf("%s does %s, want write or watch", humanize.Process(p.Process(), ""), p.F())
		case p.Outcome() == history.OK && p.Invoke != nil:
			watches = append(watches, p)
		}
		if err != nil {
			return checker.Result{}, err
		}
	}
	slices.SortStableFunc(watches, func(a, b history.Pair) int { return a.Complete.Index - b.Complete.Index })
	for i, p := range watches {
		if i%1024 == 0 && ctx.Err() != nil {
			return checker.Result{}, ctx.Err()
		}
		if err := c.addWatch(p); err != nil {
			return checker.Result{}, err
		}
	}
	open := c.findMissing()
	c.d.Told, c.d.Observers, c.d.Found = len(c.sequence), len(c.observers), c.found.Counts
	return c.result(open)
}

func (c *check) result(open int) (checker.Result, error) {
	res, err := c.found.Result(fmt.Sprintf("%d observers received the same %d writes in the same order; none of %d acknowledged writes is missing",
		c.d.Observers, c.d.Told, c.d.Acknowledged), c.d)
	switch {
	case res.Verdict != checker.Valid:
	case c.d.Acknowledged == 0 || c.d.Told == 0:
		res.Verdict, res.Reason = checker.Unknown, "no write was acknowledged, or no observer received one"
	case c.d.Observers < 2:
		res.Verdict, res.Reason = checker.Unknown, "only one observer received anything, so there is nothing to compare"
	case open > 0:
		res.Verdict, res.Reason = checker.Unknown, fmt.Sprintf("the observers did not receive the last writes: %d acknowledged writes may still be on their way", open)
	}
	return res, err
}

func (c *check) addWrite(p history.Pair) error {
	e := p.Invoke
	if e == nil {
		e = p.Complete
	}
	var v int
	if err := json.Unmarshal(e.Value, &v); err != nil {
		return fmt.Errorf("event %d is a write of %.40s, want a whole number", e.Index, e.Value)
	}
	if before, again := c.writes[v]; again {
		return fmt.Errorf("event %d writes %d, as event %d does; values must be unique", e.Index, v, before.Invoke.Index)
	}
	c.writes[v] = p
	if p.Outcome() == history.OK {
		c.d.Acknowledged++
	}
	return nil
}

// addWatch adds the values of a watch to the common sequence of writes.
func (c *check) addWatch(p history.Pair) error {
	var after int64
	var told Result
	if err := json.Unmarshal(p.Invoke.Value, &after); err != nil {
		return fmt.Errorf("event %d is a watch of %.40s, want a revision", p.Invoke.Index, p.Invoke.Value)
	}
	if err := json.Unmarshal(p.Complete.Value, &told); err != nil {
		return fmt.Errorf("event %d is a watch that returned %.60s, want values and a revision", p.Complete.Index, p.Complete.Value)
	}
	c.d.Watches++
	start, known := c.revisions[after]
	switch {
	case !known && len(c.found.Anomalies) > 0:
		return nil // this watch continues an earlier watch that contradicts the others
	case !known:
		return fmt.Errorf("event %d watches from revision %d, where no watch before it ended", p.Invoke.Index, after)
	}
	if len(told.Values) > 0 {
		c.observers[p.Process()] = true
	}
	if told.Revision < after {
		c.found.Add("backwards", func() string {
			return fmt.Sprintf("the watch of %s at %s asked for the writes after revision %d, but the answer continues from revision %d", checker.DescribeProcess(p.Invoke), checker.FormatTime(p.Invoke.Time), after, told.Revision)
		}, p.Invoke, p.Complete)
		return nil
	}
	for i, v := range told.Values {
		if !c.addValue(start.at+i, v, p) {
			return nil
		}
	}
	c.addRevision(told.Revision, start.at+len(told.Values), p)
	return nil
}

// addValue puts the value v at the index `at` of the sequence. If another watch
// reported another value there, addValue returns false.
func (c *check) addValue(at, v int, p history.Pair) bool {
	if at < len(c.sequence) {
		before := c.sequence[at]
		if before.value == v {
			return true
		}
		c.found.Add("disagreement", func() string {
			return fmt.Sprintf("write number %d was %d for %s at %s, but %d for %s at %s", at+1,
				before.value, checker.DescribeProcess(before.by.Complete), checker.FormatTime(before.by.Complete.Time),
				v, checker.DescribeProcess(p.Complete), checker.FormatTime(p.Complete.Time))
		}, before.by.Invoke, before.by.Complete, p.Invoke, p.Complete)
		return false
	}
	if before, again := c.places[v]; again {
		c.found.Add("repeat", func() string {
			return fmt.Sprintf("%s received %d at %s as write number %d, but it had already been write number %d", checker.DescribeProcess(p.Complete), v, checker.FormatTime(p.Complete.Time), at+1, before.at+1)
		}, before.by.Invoke, before.by.Complete, p.Invoke, p.Complete)
	} else {
		c.places[v] = firstReport{at, p}
	}
	c.sequence = append(c.sequence, entry{v, p})
	if w, known := c.writes[v]; !known || w.Outcome() == history.Fail {
		c.found.Add("phantom", func() string {
			return fmt.Sprintf("%s received %d at %s, but its write failed, or nobody wrote it", checker.DescribeProcess(p.Complete), v, checker.FormatTime(p.Complete.Time))
		}, w.Invoke, w.Complete, p.Invoke, p.Complete)
	}
	return true
}

// addRevision records how many writes there were up to a revision.
func (c *check) addRevision(r int64, at int, p history.Pair) {
	before, known := c.revisions[r]
	if !known {
		c.revisions[r] = firstReport{at, p}
		return
	}
	if before.at == at || r == 0 {
		return
	}
	c.found.Add("gap", func() string {
		return fmt.Sprintf("up to revision %d, %s had received %d writes by %s, but %s received %d by %s", r,
			checker.DescribeProcess(before.by.Complete), before.at, checker.FormatTime(before.by.Complete.Time),
			checker.DescribeProcess(p.Complete), at, checker.FormatTime(p.Complete.Time))
	}, before.by.Invoke, before.by.Complete, p.Invoke, p.Complete)
}

// findMissing finds lost writes: no watch returned them, although a watch
// returned a write that began after they were acknowledged. `open` is the
// number of the other missing writes.
func (c *check) findMissing() (open int) {
	var latest entry // of the reported writes, the one that was invoked last
	begun := -1
	for _, e := range c.sequence {
		if w := c.writes[e.value]; w.Invoke != nil && w.Invoke.Index > begun {
			latest, begun = e, w.Invoke.Index
		}
	}
	values := make([]int, 0, len(c.writes))
	for v := range c.writes {
		values = append(values, v)
	}
	slices.Sort(values)
	for _, v := range values {
		w := c.writes[v]
		if _, told := c.places[v]; told || w.Outcome() != history.OK {
			continue
		}
		if w.Complete.Index > begun {
			open++
			continue
		}
		c.found.Add("lost", func() string {
			return fmt.Sprintf("the write of %d by %s was acknowledged at %s, before the write of %d began, which %s received at %s; but nobody received the first write", v,
				checker.DescribeProcess(w.Complete), checker.FormatTime(w.Complete.Time), latest.value, checker.DescribeProcess(latest.by.Complete), checker.FormatTime(latest.by.Complete.Time))
		}, w.Invoke, w.Complete, latest.by.Invoke, latest.by.Complete)
	}
	return open
}
