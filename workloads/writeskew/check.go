package writeskew

import (
	"context"
	"fmt"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
)

// NewChecker returns the checker named "write-skew". Each operation is an
// insert [key, row] that happens only if the key has no row yet. At most one
// insert for each key may therefore be acknowledged. Two acknowledged inserts
// are a "G2", a cycle of two anti-dependencies. Serializability forbids such a
// cycle, but snapshot isolation allows it. The check takes O(n).
func NewChecker() checker.Checker { return skew{} }

type skew struct{}

// Name returns "write-skew".
func (skew) Name() string { return "write-skew" }

// Lasting implements early.Lasting. Two acknowledged inserts stay a violation,
// whatever happens later, so Lasting returns true.
func (skew) Lasting() bool { return true }

type figures struct {
	Keys int `json:"keys"`
	// Raced is the number of keys for which two inserts were in flight at the
	// same time.
	Raced    int            `json:"raced"`
	Inserted int            `json:"inserted"`
	Found    map[string]int `json:"found"`
}

// Check judges the history.
func (skew) Check(ctx context.Context, h *history.History) (checker.Result, error) {
	pairs, err := history.Pairs(h)
	if err != nil {
		return checker.Result{}, err
	}
	var d figures
	var found checker.Finds
	first := map[string]*history.Pair{}
	last := map[string]*history.Pair{} // for each key, the insert that ends last
	raced := map[string]bool{}
	for i := range pairs {
		p := &pairs[i]
		if i%4096 == 0 && ctx.Err() != nil {
			return checker.Result{}, ctx.Err()
		}
		key, err := keyOf(p)
		if err == nil {
			err = p.Repeats()
		}
		if err != nil {
			return checker.Result{}, err
		}
		before := last[key]
		if before != nil && overlaps(before, p) {
			raced[key] = true
		}
		if before == nil || endIndex(p) > endIndex(before) {
			last[key] = p
		}
		if p.Outcome() != history.OK {
			continue
		}
		d.Inserted++
		o := first[key]
		if o == nil {
			first[key] = p
			continue
		}
		found.Add("G2", func() string {
			return fmt.Sprintf("%s and %s both inserted a row for key %s, acknowledged at %s and %s. Each of them may insert only if there is no row for the key yet, so neither saw the other's row",
				checker.DescribeProcess(o.Complete), checker.DescribeProcess(p.Complete), key, checker.FormatTime(o.Complete.Time), checker.FormatTime(p.Complete.Time))
		}, o.Invoke, o.Complete, p.Invoke, p.Complete)
	}
	d.Keys, d.Raced, d.Found = len(last), len(raced), found.Counts
	res, err := found.Result(fmt.Sprintf("no violation found on %s, on %d of which two inserts raced", humanize.Count(d.Keys, "key"), d.Raced), d)
	switch {
	case res.Verdict != checker.Valid:
	case d.Inserted == 0:
		res.Verdict, res.Reason = checker.Unknown, "no insert was acknowledged"
	case d.Raced == 0:
		res.Verdict, res.Reason = checker.Unknown, "no two inserts for the same key were in flight at the same time, so write skew was not tested"
	}
	return res, err
}

func keyOf(p *history.Pair) (string, error) {
	e := p.Invoke
	if e == nil {
		e = p.Complete
	}
	key, _, ok := history.SplitPair(e.Value)
	if !ok || e.F != "insert" {
		return "", fmt.Errorf("event %d is %s %.60s, want insert [key, row]", e.Index, e.F, e.Value)
	}
	return string(key), nil
}

// overlaps reports whether two calls were in flight at the same
// time. The call b must be the later one.
func overlaps(a, b *history.Pair) bool {
	return a.Invoke == nil || b.Invoke == nil || b.Invoke.Index < endIndex(a)
}

const never = int(^uint(0) >> 1)

func endIndex(p *history.Pair) int {
	if p.Complete == nil || p.Outcome() == history.Info {
		return never
	}
	return p.Complete.Index
}
