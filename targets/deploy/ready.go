package deploy

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/capstan-dev/capstan/internal/startwatch"
)

const (
	// PollEvery is the interval between two checks of a starting cluster.
	PollEvery = 100 * time.Millisecond
	// AskTimeout is the time limit for one question to one node.
	AskTimeout = 2 * time.Second
	logLines   = 15
)

// NotReady returns the error for a node that is not ready yet, with the reason.
func NotReady(node string, err error) error { return &notReadyError{node, err} }

type notReadyError struct {
	node string
	err  error
}

func (e *notReadyError) Error() string { return e.node + ": " + e.err.Error() }
func (e *notReadyError) Unwrap() error { return e.err }

// Await waits until the system is ready, which means that the function `ask`
// returns nil. Await returns an error when the context ends, a server is dead, or a first
// start makes no progress. The error contains the last error that `ask` returned in time. If this
// error names a node (see NotReady), the last log lines of the node are added.
// If somebody else runs the system, Await does not call `ask`, but creates the
// run's data.
func (d *Deployment) Await(ctx context.Context, ask func(context.Context) error) error {
	if d.runData != nil {
		return d.createRunData(ctx)
	}
	tick := time.NewTicker(PollEvery)
	defer tick.Stop()
	tell := LogWaiting(d.Log)
	watch := startwatch.Watch{Cluster: d.cluster, Tail: d.Containers.Tail, Log: d.Log}
	var last error // the last error before the context ended
	for {
		err := ask(ctx)
		if err == nil {
			return nil
		}
		if last == nil || !isOver(ctx) {
			last = err
		}
		tell(err)
		if dead := d.Containers.Alive(ctx, d.Members()...); dead != nil && ctx.Err() == nil {
			return d.blameSettings(ctx, fmt.Errorf("wait for %s: %w", d.target, dead))
		}
		if stuck := watch.Check(ctx, err); stuck != nil {
			return fmt.Errorf("wait for %s: %w", d.target, stuck)
		}
		select {
		case <-ctx.Done():
			return d.notReadyAfter(ctx, last)
		case <-tick.C:
		}
	}
}

// logEvery is the interval between two messages of LogWaiting.
const logEvery = 5 * time.Second

// LogWaiting returns a function that logs errors from time to time. Call this
// function with the error of each failed attempt.
func LogWaiting(log *slog.Logger) func(error) {
	last := time.Now()
	return func(err error) {
		if log != nil && err != nil && time.Since(last) >= logEvery {
			last = time.Now()
			log.Info("not ready yet:", "cause", err)
		}
	}
}

// isOver returns true if the time of a context is over. A connection that fails
// for this reason can return before the context itself ends.
func isOver(ctx context.Context) bool {
	end, limited := ctx.Deadline()
	return ctx.Err() != nil || limited && !time.Now().Before(end)
}

// Poll calls the function `try` repeatedly until it returns no error. If the
// context ends first, the error of Poll contains the last error that `try`
// returned in time.
func Poll(ctx context.Context, every time.Duration, try func() error) error {
	tick := time.NewTicker(every)
	defer tick.Stop()
	var last error
	for {
		err := try()
		if err == nil {
			return nil
		}
		if last == nil || !isOver(ctx) {
			last = err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", context.Cause(ctx), last)
		case <-tick.C:
		}
	}
}

// notReadyAfter returns the final error of Await. This error names the node
// that is not ready, and contains the last log lines of this node.
func (d *Deployment) notReadyAfter(ctx context.Context, err error) error {
	lines := ""
	if node := (*notReadyError)(nil); errors.As(err, &node) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), AskTimeout)
		defer cancel()
		lines, _ = d.Containers.Tail(ctx, node.node, logLines)
	}
	return fmt.Errorf("wait for %s: %w: %w%s", d.target, context.Cause(ctx), err, lines)
}
