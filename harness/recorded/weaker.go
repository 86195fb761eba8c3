package recorded

import (
	"context"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/consistency"
	"github.com/capstan-dev/capstan/checker/linear"
	"github.com/capstan-dev/capstan/history"
)

// weaker checks a model that linearizability implies. If the model's own check gives up,
// the history is still valid if it is linearizable.
type weaker struct {
	checker.Checker
	linearizable checker.Checker
	o            consistency.Options
}

// weakerThan returns the check of Options.Consistency for a model of registers.
func (o Options) weakerThan(model string) (checker.Checker, error) {
	c, err := consistency.New(o.Consistency, o.models())
	if err != nil {
		return nil, err
	}
	o.Certificates = nil
	linearizable, err := linear.New(model, o.Linear())
	return weaker{c, linearizable, o.models()}, err
}

func (w weaker) Check(ctx context.Context, h *history.History) (checker.Result, error) {
	// The search of the model's own check must leave time for the other one.
	own := ctx
	if deadline, limited := ctx.Deadline(); limited {
		var cancel context.CancelFunc
		own, cancel = context.WithTimeout(ctx, time.Until(deadline)*3/4)
		defer cancel()
	}
	res, err := w.Checker.Check(own, h)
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
