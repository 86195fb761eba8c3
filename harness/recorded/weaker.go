package recorded

import (
	"bytes"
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
// repeated values and some failed cas. Such a history is valid if it is linearizable.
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
		why, err := w.unjudgedCAS(h)
		if why != "" && checker.Run(ctx, w.linearizable, h).Verdict != checker.Valid {
			res.Verdict = checker.Unknown
			res.Reason = fmt.Sprintf("%s is not decided: %s, or use --failed-cas drop to judge the other calls", w.Name(), why)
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

// unjudgedCAS describes the failed cas that the model's own check would let pass. The text
// is empty if there are none.
func (w weaker) unjudgedCAS(h *history.History) (string, error) {
	failed := func(e history.Event) bool { return e.Kind == history.Fail && e.F == "cas" }
	if w.failedCAS == linear.FailedDrop || !slices.ContainsFunc(h.Events, failed) {
		return "", nil
	}
	t, err := history.NewTable(h)
	if err != nil {
		return "", err
	}
	blind := 0
	for key := range t.Keys {
		for call := range t.Len(key) {
			p := t.Pair(key, call)
			if p.Complete == nil || !failed(*p.Complete) {
				continue
			}
			old, _, _ := history.SplitPair(t.Value(key, p.Invoke))
			switch found, reported := jsonvalue.Third(t.Value(key, p.Complete)); {
			case reported && bytes.Equal(found, old):
				return fmt.Sprintf("the cas of event %d failed, although it found the expected value %.60s; want another value in its answer", p.Complete.Index, old), nil
			case !reported && (w.failedCAS == linear.FailedMismatch || p.Complete.Unmet()):
				blind++
			}
		}
	}
	if blind == 0 {
		return "", nil
	}
	return fmt.Sprintf("the value that a failed cas found is missing in %s; want [old, new, found] as its answer", number.Of(blind, "call")), nil
}
