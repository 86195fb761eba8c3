package harness

import (
	"context"
	"fmt"
	"log/slog"
	"strings"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/early"
	"github.com/capstan-dev/capstan/history"
)

// Progress receives messages and events during a run. The methods of Progress
// may be called from any goroutine.
type Progress interface {
	// Phase is called when a new phase begins. Step is called when a part of a
	// phase begins, like the build of an image or a check. Warn is called when
	// something failed that does not affect the verdict.
	Phase(text string)
	Step(text string)
	Warn(text string)
	// Found is called with the first violation, as soon as it is known.
	Found(text string)
	// Event is called with each event of the history.
	Event(history.Event)
}

func (r *running) phase(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	r.log.Info(text)
	if r.Progress != nil {
		r.Progress.Phase(text)
	}
}

func (r *running) warn(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	r.log.Warn(text)
	if r.Progress != nil {
		r.Progress.Warn(text)
	}
}

func (r *running) step(text string) {
	if r.Progress != nil {
		r.Progress.Step(text)
	}
}

func (r *running) event(e history.Event) {
	r.faults.add(e)
	if e.Process == history.Nemesis && e.Kind != history.Invoke {
		r.log.Info("fault", "f", e.F, "detail", string(e.Value), "error", e.Err)
	}
	if r.Progress != nil {
		r.Progress.Event(e)
	}
}

// reportViolation reports the first violation of a run to the user.
// reportViolation returns true if the run must end.
func (r *running) reportViolation(c checker.Result) bool {
	if !r.reported {
		r.reported = true
		text := early.Describe(c)
		r.log.Info("first violation", "check", c.Name, "anomaly", text, "witness", c.Anomalies[0].Text)
		if r.Progress != nil {
			r.Progress.Found(text)
		}
	}
	wanted := r.StopAtFirst || r.StopAt != nil && r.StopAt(c)
	return wanted && (!r.OnlyBrokenPromises || r.breaksPromise(c))
}

// ForwardSteps returns a log that also passes its messages to the function
// `step`, except warnings and errors. The messages tell what a target does
// while it starts, like the download of an image.
func ForwardSteps(log *slog.Logger, step func(text string)) *slog.Logger {
	return slog.New(stepHandler{log.Handler(), step, func(string) {}})
}

// targetLog also shows the warnings of a target while it starts. Later ones are mostly effects of the faults.
func (r *running) targetLog() *slog.Logger {
	return slog.New(stepHandler{r.log.Handler(), r.step, func(text string) {
		if r.Progress != nil && !r.hasBooted.Load() {
			r.Progress.Warn(r.Plan.Endpoint.Mask(text))
		}
	}})
}

type stepHandler struct {
	slog.Handler
	step, warn func(string)
}

// Enabled implements slog.Handler.
func (stepHandler) Enabled(context.Context, slog.Level) bool { return true }

// Handle implements slog.Handler.
func (t stepHandler) Handle(ctx context.Context, r slog.Record) error {
	text := r.Message
	r.Attrs(func(a slog.Attr) bool {
		text += " " + a.Value.String()
		return true
	})
	if r.Level < slog.LevelWarn {
		t.step(strings.TrimSpace(text))
	} else {
		t.warn(text)
	}
	if !t.Handler.Enabled(ctx, r.Level) {
		return nil
	}
	return t.Handler.Handle(ctx, r)
}

// WithAttrs implements slog.Handler.
func (t stepHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return stepHandler{t.Handler.WithAttrs(attrs), t.step, t.warn}
}

// WithGroup implements slog.Handler.
func (t stepHandler) WithGroup(name string) slog.Handler {
	return stepHandler{t.Handler.WithGroup(name), t.step, t.warn}
}
