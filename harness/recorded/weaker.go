package recorded

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/consistency"
	"github.com/capstan-dev/capstan/checker/linear"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
	"github.com/capstan-dev/capstan/internal/number"
)

// weaker checks a model that linearizability implies. Its own check cannot decide a history
// in which values repeat, or in which a cas only tells which value it did not find. The check
// of linearizability often can.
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
		if n := w.blindMismatches(h); n > 0 && checker.Run(ctx, w.linearizable, h).Verdict != checker.Valid {
			res.Verdict = checker.Unknown
			res.Reason = fmt.Sprintf("%s is not decided: the value that a failed cas found is missing in %s; want [old, new, found] as its answer, or use --failed-cas drop to judge the other calls", w.Name(), number.Of(n, "call"))
		}
		return res, nil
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

// blindMismatches returns how many failed cas prove that the register had another value, but
// do not say which one.
func (w weaker) blindMismatches(h *history.History) (n int) {
	mismatch := func(e history.Event) bool {
		return e.Kind == history.Fail && e.F == "cas" && (w.failedCAS == linear.FailedMismatch || w.failedCAS == "" && e.Unmet())
	}
	if !slices.ContainsFunc(h.Events, mismatch) {
		return 0
	}
	t, err := history.NewTable(h)
	if err != nil { // the check has reported it
		return 0
	}
	for key := range t.Keys {
		for call := range t.Len(key) {
			if e := t.Pair(key, call).Complete; e != nil && mismatch(*e) {
				parts := 0
				if jsonvalue.Elements(t.Value(key, e), func(json.RawMessage) { parts++ }); parts != 3 {
					n++
				}
			}
		}
	}
	return n
}
