// Package porcupine has the API of github.com/anishathalye/porcupine 1.3.1, and
// decides with the search of package linearize. To switch, change the import.
//
// Models, operations and events are porcupine's own types, so they can come from
// packages that still import porcupine. Porcupine also draws the visualization.
// The verdicts are the same. If there are several linearizations, another one may
// be found. A model from [NondeterministicModel.ToModel] is followed state by
// state, without sets of states.
//
// [Check] adds what porcupine lacks: hints, a context, a limit for memory, and a
// witness.
package porcupine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/capstan-dev/capstan/linearize"
	"github.com/capstan-dev/capstan/linearize/internal/verdict"
)

// These are the types of porcupine, which documents them.
type (
	Model                 = porcupine.Model
	NondeterministicModel = porcupine.NondeterministicModel
	Operation             = porcupine.Operation
	Event                 = porcupine.Event
	EventKind             = porcupine.EventKind
	Annotation            = porcupine.Annotation
	CheckResult           = porcupine.CheckResult
)

// These are the kinds of events.
const (
	CallEvent   = porcupine.CallEvent
	ReturnEvent = porcupine.ReturnEvent
)

// These are the results of a check. Unknown means that there is no verdict.
const (
	Unknown = porcupine.Unknown
	Ok      = porcupine.Ok
	Illegal = porcupine.Illegal
)

// CheckOperations reports whether a history is linearizable.
func CheckOperations(model Model, history []Operation) bool {
	return CheckOperationsTimeout(model, history, 0) == Ok
}

// CheckOperationsTimeout decides a history, or returns Unknown after the timeout.
// A timeout of 0 means no limit.
func CheckOperationsTimeout(model Model, history []Operation, timeout time.Duration) CheckResult {
	return checkPromptly(model, splitOperations(model, history), timeout)
}

// CheckOperationsVerbose is like [CheckOperationsTimeout], and also returns what
// [Visualize] needs.
func CheckOperationsVerbose(model Model, history []Operation, timeout time.Duration) (CheckResult, LinearizationInfo) {
	return checkVerbosely(model, splitOperations(model, history), timeout)
}

// CheckEvents is [CheckOperations] for events.
func CheckEvents(model Model, history []Event) bool {
	return CheckEventsTimeout(model, history, 0) == Ok
}

// CheckEventsTimeout is [CheckOperationsTimeout] for events.
func CheckEventsTimeout(model Model, history []Event, timeout time.Duration) CheckResult {
	return checkPromptly(model, splitEvents(model, history), timeout)
}

// CheckEventsVerbose is [CheckOperationsVerbose] for events.
func CheckEventsVerbose(model Model, history []Event, timeout time.Duration) (CheckResult, LinearizationInfo) {
	return checkVerbosely(model, splitEvents(model, history), timeout)
}

// Hints are those of [linearize.Model]. They change the time that a check takes,
// never its verdict. Both may be nil.
type Hints struct {
	ReadOnly func(input, output any) bool
	Order    func(input, output any) int64
}

// Check is like [CheckOperationsVerbose], but stops at the first illegal partition,
// and finds a witness in it. The error says why the result is Unknown: the context
// ended, the memory ran out, the model panicked, or the history is malformed.
func Check(ctx context.Context, model Model, history []Operation, hints Hints, options ...linearize.Option) (CheckResult, LinearizationInfo, error) {
	settings := verdict.Settings{Partials: true, Effort: verdict.Effort}
	for _, set := range options {
		set(&settings)
	}
	result, info := Unknown, LinearizationInfo{}
	err := verdict.Catch(func() (err error) {
		parts := splitOperations(model, history)
		for _, ops := range parts {
			for _, o := range ops {
				if o.Return < o.Call {
					return fmt.Errorf("an operation of client %d returns at %d, before its call at %d", o.ClientId, o.Return, o.Call)
				}
			}
		}
		result, info, err = decide(ctx, model, parts, hints, settings)
		return err
	})
	if result != Unknown {
		return result, info, nil
	}
	return result, info, fmt.Errorf("check linearizability: %w", err)
}

func withTimeout(timeout time.Duration) (context.Context, context.CancelFunc) {
	if timeout > 0 {
		return context.WithTimeout(context.Background(), timeout)
	}
	return context.WithCancel(context.Background())
}

func checkVerbosely(model Model, parts [][]Operation, timeout time.Duration) (CheckResult, LinearizationInfo) {
	ctx, cancel := withTimeout(timeout)
	defer cancel()
	result, info, err := decide(ctx, model, parts, Hints{}, verdict.Settings{Every: true, Partials: true})
	raise(err)
	return result, info
}

// checkPromptly returns at the timeout even if the model is in a long step.
func checkPromptly(model Model, parts [][]Operation, timeout time.Duration) CheckResult {
	ctx, cancel := withTimeout(timeout)
	defer cancel()
	var result CheckResult
	var err error
	run := func() { result, _, err = decide(ctx, model, parts, Hints{}, verdict.Settings{}) }
	if timeout <= 0 {
		run()
	} else {
		done := make(chan struct{})
		go func() { run(); close(done) }()
		select {
		case <-done:
		case <-ctx.Done():
			return Unknown
		}
	}
	raise(err)
	return result
}

// raise panics if the model is broken, as porcupine does. Many programs take
// Unknown for a success, and would never see the mistake.
func raise(err error) {
	if err != nil && !errors.Is(err, context.DeadlineExceeded) {
		panic(err)
	}
}
