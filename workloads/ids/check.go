package ids

import (
	"context"
	"fmt"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

// NewChecker returns the checker named "unique-ids". If two acknowledged calls
// of generate returned the same value, this value is "duplicated". The check
// takes O(n).
func NewChecker() checker.Checker { return ids{} }

type ids struct{}

// Name returns "unique-ids".
func (ids) Name() string { return "unique-ids" }

type figures struct {
	Attempted    int `json:"attempted"`
	Acknowledged int `json:"acknowledged"`
	Duplicated   int `json:"duplicated"`
	// Found is for checker.Result.Totals, because only the first anomalies are described.
	Found map[string]int `json:"found,omitempty"`
}

// Check judges the history.
func (ids) Check(ctx context.Context, h *history.History) (checker.Result, error) {
	pairs, err := history.Pairs(h)
	if err != nil {
		return checker.Result{}, err
	}
	var d figures
	var found checker.Finds
	names := jsonvalue.NewNames()
	first := map[int32]*history.Event{}
	for i, p := range pairs {
		if i%4096 == 0 && ctx.Err() != nil {
			return checker.Result{}, ctx.Err()
		}
		if p.F() != "generate" {
			return checker.Result{}, fmt.Errorf("%s does %s, but unique-ids knows generate only", humanize.Process(p.Process(), ""), p.F())
		}
		d.Attempted++
		if p.Outcome() != history.OK {
			continue
		}
		if v := p.Complete.Value; len(v) == 0 || string(v) == "null" {
			return checker.Result{}, fmt.Errorf("%s answered generate at %s without an identifier", checker.DescribeProcess(p.Complete), checker.FormatTime(p.Complete.Time))
		}
		d.Acknowledged++
		id := names.NumberOf(p.Complete.Value)
		before := first[id]
		if before == nil {
			first[id] = p.Complete
			continue
		}
		d.Duplicated++
		found.Add("duplicated", func() string {
			return fmt.Sprintf("%s was generated for %s at %s and again for %s at %s", names.Text(id),
				checker.DescribeProcess(before), checker.FormatTime(before.Time), checker.DescribeProcess(p.Complete), checker.FormatTime(p.Complete.Time))
		}, before, p.Invoke, p.Complete)
	}
	if d.Acknowledged == 0 {
		return checker.Result{Verdict: checker.Unknown, Reason: "no identifier was generated"}, nil
	}
	d.Found = found.Counts
	return found.Result(fmt.Sprintf("no violation found in %s", humanize.Count(d.Acknowledged, "identifier")), d)
}
