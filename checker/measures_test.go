package checker_test

import (
	"context"
	"errors"
	"testing"

	"github.com/capstan-dev/capstan/checker/availability"
	"github.com/capstan-dev/capstan/checker/consistency"
	"github.com/capstan-dev/capstan/checker/lostwrites"
	"github.com/capstan-dev/capstan/checker/recovery"
	"github.com/capstan-dev/capstan/checker/staleness"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/transcript"
)

// measures returns all measurements that a report needs. If a measurement was not
// finished, it must not look like a result.
func measures() map[string]func(context.Context, *history.History) error {
	return map[string]func(context.Context, *history.History) error{
		"availability": func(ctx context.Context, h *history.History) error {
			_, err := availability.MeasureAt(ctx, h, availability.Options{})
			return err
		},
		"staleness": func(ctx context.Context, h *history.History) error {
			_, _, err := staleness.Measure(ctx, h, staleness.Options{})
			return err
		},
		"recovery": func(ctx context.Context, h *history.History) error {
			_, _, err := recovery.Measure(ctx, h, recovery.Options{})
			return err
		},
		"convergence": func(ctx context.Context, h *history.History) error {
			_, _, err := recovery.MeasureConvergence(ctx, h)
			return err
		},
		"lost writes": func(ctx context.Context, h *history.History) error {
			_, _, err := lostwrites.Measure(ctx, h, lostwrites.Options{})
			return err
		},
		"consistency": func(ctx context.Context, h *history.History) error {
			r, err := consistency.Classify(ctx, h, consistency.Options{})
			if len(r.Undecided) > 0 { // the report says what was not finished
				err = ctx.Err()
			}
			return err
		},
	}
}

// faultyRun returns a history with a fault, and with a write that was lost.
func faultyRun(t *testing.T) *history.History {
	return transcript.Parse(t, `
		0 invoke write 1
		0 ok write 1
		nemesis info start-partition {"id":1,"fault":"partition","nodes":["n1"],"proven":true}
		1 invoke write 2
		1 ok write 2
		nemesis info stop-partition {"id":1,"fault":"partition","proven":true}
		0 invoke read
		0 ok read 1
		1 invoke read
		1 ok read 1`)
}

func TestMeasuresAreWholeOrAnError(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for name, measure := range measures() {
		if err := measure(t.Context(), faultyRun(t)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if err := measure(ended, faultyRun(t)); !errors.Is(err, context.Canceled) {
			t.Errorf("%s without time: %v", name, err)
		}
		broken := faultyRun(t)
		broken.Events[1].Process = 7 // answers a call that nobody made
		if err := measure(t.Context(), broken); err == nil {
			t.Errorf("%s of a history with an answer too many: no error", name)
		}
	}
}

// countdown is a context that ends when it was asked often enough whether it has ended.
type countdown struct {
	context.Context
	left int
}

func (c *countdown) Err() error {
	c.left--
	if c.left < 0 {
		return context.DeadlineExceeded
	}
	return nil
}

// TestTimeRunsOut ends the time of each measurement at each point at which it looks.
func TestTimeRunsOut(t *testing.T) {
	for name, measure := range measures() {
		for looks := 0; ; looks++ {
			ctx := &countdown{t.Context(), looks}
			err := measure(ctx, faultyRun(t))
			if ctx.left >= 0 {
				if err != nil || looks == 0 {
					t.Errorf("%s with enough time, after %d looks: %v", name, looks, err)
				}
				break
			}
			if !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("%s is not finished after %d looks, but says %v", name, looks, err)
			}
		}
	}
}
