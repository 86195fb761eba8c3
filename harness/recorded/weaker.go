package recorded

import (
	"context"
	"fmt"
	"slices"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/consistency"
	"github.com/capstan-dev/capstan/checker/linear"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
	"github.com/capstan-dev/capstan/internal/number"
)

// weaker checks a model that linearizability implies. The model's own check cannot judge
// repeated values or blind mismatches. Such a history is valid if it is linearizable.
type weaker struct {
	checker.Checker
	linearizable checker.Checker
	o            consistency.Options
	failedCAS    string
}

// weakerThan returns the check of Options.Consistency for a model of registers.
func (o Options) weakerThan(model string) (checker.Checker, error) {
	c, err := consistency.New(o.Consistency, o.models())
	if err != nil {
		return nil, err
	}
	o.Certificates = nil
	linearizable, err := linear.New(model, o.Linear())
	return weaker{c, linearizable, o.models(), o.FailedCAS}, err
}

func (w weaker) Check(ctx context.Context, h *history.History) (checker.Result, error) {
	res, err := w.Checker.Check(ctx, h)
	if err == nil && res.Verdict == checker.Valid {
		n, err := w.blindMismatches(h)
		if n > 0 && checker.Run(ctx, w.linearizable, h).Verdict != checker.Valid {
			res.Verdict = checker.Unknown
			res.Reason = fmt.Sprintf("%s is not decided: the value that a failed cas found is missing in %s; want [old, new, found] as its answer, or use --failed-cas drop to judge the other calls", w.Name(), number.Of(n, "call"))
		}
		return res, err
	}
	if err != nil || res.Verdict != checker.Unknown || checker.Run(ctx, w.linearizable, h).Verdict != checker.Valid {
		return res, err
	}
	w.o.Linearizable = checker.Valid.String()
	c, err := consistency.New(w.Name(), w.o)
	if err != nil {
		return res, err
	}
	return c.Check(ctx, h)
}

// blindMismatches counts the cas that found a wrong value, but do not report that value.
func (w weaker) blindMismatches(h *history.History) (n int, err error) {
	isMismatch := func(e history.Event) bool {
		return e.Kind == history.Fail && e.F == "cas" && (w.failedCAS == linear.FailedMismatch || w.failedCAS == "" && e.Unmet())
	}
	if !slices.ContainsFunc(h.Events, isMismatch) {
		return 0, nil
	}
	t, err := history.NewTable(h)
	if err != nil {
		return 0, err
	}
	for key := range t.Keys {
		for call := range t.Len(key) {
			if e := t.Pair(key, call).Complete; e != nil && isMismatch(*e) {
				if _, reported := jsonvalue.Third(t.Value(key, e)); !reported {
					n++
				}
			}
		}
	}
	return n, nil
}
