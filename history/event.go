// Package history represents the events that a run recorded, and the calls that
// these events form. The package writes the events to disk, and reads and
// writes Jepsen's EDN.
package history

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"time"
)

// Kind is the kind of an event: the start of a call, or one of its three
// possible ends.
type Kind uint8

// The four kinds have the same meaning as in Jepsen. OK means that the call
// happened. Fail means that the call certainly did not happen. Info means that
// the outcome is unknown: the call may still take effect at any later time.
const (
	Invoke Kind = iota
	OK
	Fail
	Info
)

// Nemesis is the process that injects faults. Clients are numbered from 0.
const Nemesis = -1

// Forever is the end time of a call that never returned.
const Forever = time.Duration(math.MaxInt64)

// ErrNotApplied marks an error that proves that a call had no effect. After any
// other error the call may still take effect.
var ErrNotApplied = errors.New("not applied")

// Event is one line of a history.
type Event struct {
	// Index is the position of the event in its history, counted from 0.
	// Imported histories may have gaps.
	Index int
	// Time is the time since the start of the run, on one monotonic clock. The
	// worker reads the clock directly before and after its call.
	Time time.Duration
	// Due is the time at which an invocation should have started, if the run
	// has a fixed rate of operations. If no client was free at that time, Due
	// is earlier than Time. 0 means that there is no fixed rate.
	Due time.Duration
	// Process is the number of the client process, or Nemesis. Each process has
	// at most one call in flight.
	Process int
	Kind    Kind
	// Refusal is the reason why a failed call had no effect.
	Refusal Refusal
	// Final marks a read that a test made at its end, after the system had time to
	// recover, as Jepsen's field final? does.
	Final bool
	// Line is the line of the event in the file that it was read from, counted
	// from 1. Line is 0 if the event was not read from a file.
	Line int32
	// F is the name of the operation: read, write, cas, add, ...
	F string
	// Node is the node that the process is connected to. Node is empty in
	// imported histories.
	Node string
	// Value is the argument of an invocation or the result of a completion.
	// Operations on independent keys have [key, value], as in Jepsen.
	Value json.RawMessage
	// Err explains why a call failed, or why its outcome is unknown.
	Err string
	// SQL has the statements that a call sent, one in each line, if they vary in the run.
	SQL string
}

// Asked returns the time at which the call should have started. Latencies are
// measured from this time.
func (e *Event) Asked() time.Duration {
	if e.Due > 0 {
		return min(e.Due, e.Time)
	}
	return e.Time
}

// Refusal is a reason why a failed call had no effect.
type Refusal uint8

const (
	// OtherRefusal is a reason that has no constant of its own.
	OtherRefusal Refusal = iota
	// Unmet means that the system answered that a precondition does not hold; see
	// ErrUnmet.
	Unmet
	// NotOffered means that the system does not have the operation; see
	// ErrNotOffered.
	NotOffered
	// NotConnected means that the call was never sent; see ErrNotConnected.
	NotConnected
)

var refusals = [...]string{"", "unmet", "not-offered", "not-connected"}

// Explain sets Err and Refusal from the error of a call.
func (e *Event) Explain(err error) {
	e.Err, e.Refusal = err.Error(), OtherRefusal
	switch {
	case errors.Is(err, ErrUnmet):
		e.Refusal = Unmet
	case errors.Is(err, ErrNotOffered):
		e.Refusal = NotOffered
	case errors.Is(err, ErrNotConnected):
		e.Refusal = NotConnected
	}
}

// ErrUnmet marks a call that had no effect because a precondition did not hold,
// e.g. a compare-and-set that found another value. ErrUnmet wraps
// ErrNotApplied. Such a call still counts as answered, because the system was
// available.
var ErrUnmet = fmt.Errorf("%w: precondition not met", ErrNotApplied)

// Answered returns true if the client got an answer: the call happened, or the
// system answered that a precondition does not hold.
func (e *Event) Answered() bool { return e.Kind == OK || e.Unmet() }

// Unmet reports whether a call failed with ErrUnmet.
func (e *Event) Unmet() bool { return e.Kind == Fail && e.Refusal == Unmet }

// ErrNotOffered marks an operation that the system does not have at the
// requested consistency levels, e.g. a compare-and-set among plain writes.
// ErrNotOffered wraps ErrNotApplied. Do not try the operation again.
var ErrNotOffered = fmt.Errorf("%w: not offered at these levels", ErrNotApplied)

// ErrNotConnected marks a call that was never sent, because no connection could
// be opened. ErrNotConnected wraps ErrNotApplied.
var ErrNotConnected = fmt.Errorf("%w: no connection", ErrNotApplied)

// NotOffered reports whether a call failed with ErrNotOffered.
func (e *Event) NotOffered() bool { return e.Kind == Fail && e.Refusal == NotOffered }

// History is a list of events, sorted by time.
type History struct {
	Events []Event
	// Cut is true if the end of the history is missing: the file ends in the
	// middle of an event, or the rest could not be read. All missing events
	// come after the known events. So if the last known reads do not contain an
	// element, a later read may still contain it.
	Cut bool
	// Start is the time that was subtracted from the times of all events, because the file
	// has dates or whole calls.
	Start time.Duration
	// Sorted says how the events had to be sorted: by "times" or by "indexes".
	// Sorted is empty if the file had the events in the right order.
	Sorted string
	// Unowned is true if the operations do not name their process. The order of
	// the operations of one client is then unknown.
	Unowned bool
	// HasKeys is true if the file names the key of each operation in a field of
	// its own. All values then have the form [key, value].
	HasKeys bool
	// Clients maps the numbers of processes to their names, if the file has
	// names instead of numbers.
	Clients map[int]string
	// NoArgument contains the names of operations that were invoked without the
	// field "value", and the line where this happened first. The value is null
	// there.
	NoArgument map[string]int32
	// Answers contains the operations whose calls have an answer in a field of
	// its own, and a line with such an answer. Answers is nil if the file has
	// events, not whole calls.
	Answers map[string]int32
	// Table is nil until Seal sets it.
	Table *Table `json:"-"`
}

// Timeless returns true if the file had no times. The time of each event is
// then only its position, and durations have no meaning.
func (h *History) Timeless() bool {
	for i := range h.Events {
		if h.Events[i].Time != time.Duration(i) {
			return false
		}
	}
	return true
}
