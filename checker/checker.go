// Package checker defines checkers, which decide whether a history is correct.
// Run runs a checker. If the checker returns an error, panics or runs out of
// time, the verdict is unknown, never valid.
//
// These folders have the living packages. All others only keep old programs working.
//
//	verdicts     linear         linearizability, key by key
//	             txn            isolation of transactions; isolation has the models
//	             consistency    sequential, causal and session guarantees
//	             regular        regular registers
//	             causalreverse  the order in which writes become visible
//	             kafka, queue   logs and queues
//	measures     availability   which calls were answered, and how fast
//	             staleness      how old the values of reads were
//	             lostwrites     what became of acknowledged writes
//	             recovery       the time from a heal to the first answers
//	             phase          the phases and sides by which these count
//	about a run  faults         which faults were in force, and felt
//	             strength       whether a history is large enough for a verdict
//	             early          checks a history while it grows
//	inputs       operations     which models fit the operations of a history
//	             simulate       histories whose verdict is known
//
// The deciders are in the folder internal. A check that serves one workload is in
// the folder of that workload.
package checker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"runtime/debug"

	"github.com/capstan-dev/capstan/history"
)

// Verdict is the result of a check. The values are in the order from best to
// worst. So the overall verdict of several checks is the greatest value.
type Verdict uint8

// Valid means that the check found no violation. Unknown means that the check
// could not decide; the result has the reason. Invalid means that there is a
// violation; the result has a witness.
const (
	Valid Verdict = iota
	Unknown
	Invalid
)

// String returns the name that the verdict has in results.json.
func (v Verdict) String() string {
	switch v {
	case Valid:
		return "valid"
	case Unknown:
		return "unknown"
	case Invalid:
		return "invalid"
	}
	return fmt.Sprintf("Verdict(%d)", uint8(v))
}

// MarshalText returns the name of the verdict.
func (v Verdict) MarshalText() ([]byte, error) { return []byte(v.String()), nil }

// UnmarshalText reads a name that MarshalText wrote.
func (v *Verdict) UnmarshalText(b []byte) error {
	for _, w := range []Verdict{Valid, Unknown, Invalid} {
		if string(b) == w.String() {
			*v = w
			return nil
		}
	}
	return fmt.Errorf("unknown verdict %q, want valid, unknown or invalid", b)
}

// Anomaly is one violation with its witness.
type Anomaly struct {
	// Kind is the usual name of the anomaly, for example "nonlinearizable" or
	// "lost".
	Kind string `json:"kind"`
	// Key is the independent key on which the anomaly was found, as JSON text.
	// Key is empty if the history has no keys.
	Key string `json:"key,omitempty"`
	// Events lists the indexes of the events in the witness, in ascending
	// order. Invocations and completions are separate events.
	Events []int `json:"events"`
	// If another tool recorded the history, Lines lists the line numbers of
	// these events in the file of that tool.
	Lines []int `json:"lines,omitempty"`
	// Text explains the witness: why the operations must be in a certain order,
	// and why this order is impossible.
	Text string `json:"text"`
	// Log has the lines of a server's log that belong to the witness.
	Log []string `json:"log,omitempty"`
	// SQL has the statements of the witness's transactions, if the run recorded them.
	SQL []string `json:"sql,omitempty"`
	// Cascade is true if the anomaly has an operation in common with an earlier
	// anomaly. Such an anomaly may be only a consequence of the earlier one.
	Cascade bool `json:"cascade,omitempty"`
	// Picture is porcupine's page about a key that is not linearizable, in HTML.
	// Other anomalies have none.
	Picture []byte `json:"-"`
}

// Shortfall is one of the common reasons for the verdict Unknown.
type Shortfall string

// If a verdict is unknown for one of these reasons, a report shows the reason
// instead of the word "unknown".
const (
	Interrupted Shortfall = "interrupted"
	OutOfTime   Shortfall = "out of time"
	TooWeak     Shortfall = "too weak"
	// EndedEarly means that a rule of the plan, or the loss of its clients, ended
	// the run before its time limit.
	EndedEarly Shortfall = "ended early"
	// Running means that the run has not ended yet.
	Running Shortfall = "running"
)

// Result is the result of one check of one history.
type Result struct {
	Name    string  `json:"name"`
	Verdict Verdict `json:"verdict"`
	// Reason explains the verdict in one sentence. Without a reason, Run turns
	// every verdict into Unknown. So a check that forgets to decide is never
	// valid.
	Reason string `json:"reason"`
	// Shortfall is set if the verdict is unknown for one of the common reasons.
	Shortfall Shortfall `json:"shortfall,omitempty"`
	Anomalies []Anomaly `json:"anomalies"`
	// Notes explains how the verdict was reached, with one sentence in each
	// string.
	Notes []string `json:"notes,omitempty"`
	// Data holds the figures of the check.
	Data json.RawMessage `json:"data,omitempty"`
	// Malformed is a *history.MalformedError if the history has a mistake that
	// makes the check impossible. Malformed is nil if there is no such mistake.
	Malformed error `json:"-"`
}

// Checker decides whether histories are correct. To use a checker, call Run,
// not Check. If Check cannot decide, it returns an error, and Run turns this
// error into the verdict Unknown. Check must return soon after the deadline of
// its context.
type Checker interface {
	Name() string
	Check(context.Context, *history.History) (Result, error)
}

// Run checks a history with a checker. If the checker returns an error, panics
// or runs out of time, the verdict is Unknown, and the reason says what
// happened. Run also returns Unknown if the checker has a bug: it returned
// Invalid without an anomaly, a verdict without a reason, or Valid after its
// deadline.
func Run(ctx context.Context, c Checker, h *history.History) (res Result) {
	defer func() {
		if p := recover(); p != nil {
			res = Result{Verdict: Unknown, Reason: fmt.Sprintf("checker panicked: %v\n%s", p, debug.Stack())}
		}
		res.Name = c.Name()
		if res.Anomalies == nil {
			res.Anomalies = []Anomaly{}
		}
	}()
	if h != nil && h.Cut && history.CompletionOnly(h) {
		return Result{Verdict: Unknown, Reason: "the history is cut off, and without invocations nothing tells which operations are missing"}
	}
	res, err := c.Check(ctx, h)
	switch {
	case err != nil && res.Verdict == Invalid && len(res.Anomalies) > 0:
		// The witness that was found is still a proof, although the search for
		// further witnesses was stopped.
		res.Reason += fmt.Sprintf(" (then stopped: %v)", err)
	case err != nil:
		res.Verdict, res.Reason = Unknown, err.Error()
		if bad := new(history.MalformedError); errors.As(err, &bad) {
			res.Malformed = bad
		}
	case res.Verdict == Invalid && len(res.Anomalies) == 0:
		res.Verdict, res.Reason = Unknown, "checker found a violation but gave no witness: "+res.Reason
	case res.Reason == "":
		res.Verdict, res.Reason = Unknown, "checker gave no reason for its verdict"
	case res.Verdict == Valid && ctx.Err() != nil:
		res.Verdict, res.Reason = Unknown, "the check did not end in time: "+ctx.Err().Error()
	}
	res.nameFaults(h)
	if res.Verdict == Unknown && ctx.Err() != nil {
		res.Shortfall = OutOfTime
		if errors.Is(ctx.Err(), context.Canceled) {
			res.Shortfall = Interrupted
		}
	}
	return res
}

// Worst returns the worst verdict of the results. If there are no results,
// Worst returns Unknown.
func Worst(results []Result) Verdict {
	if len(results) == 0 {
		return Unknown
	}
	worst := Valid
	for _, r := range results {
		worst = max(worst, r.Verdict)
	}
	return worst
}
