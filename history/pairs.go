package history

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Pair is one call of a client. Pair points to the invocation and the
// completion in the history. Complete is nil if the call never returned. Invoke
// is nil if the history has only completions.
type Pair struct {
	Invoke, Complete *Event
}

// Answered reports whether the client got an answer; see Event.Answered.
func (p Pair) Answered() bool { return p.Complete != nil && p.Complete.Answered() }

// F returns the name of the operation.
func (p Pair) F() string { return p.firstEvent().F }

// Process returns the process that made the call.
func (p Pair) Process() int { return p.firstEvent().Process }

// Outcome returns the kind of the completion, or Info if there is none.
func (p Pair) Outcome() Kind {
	if p.Complete == nil {
		return Info
	}
	return p.Complete.Kind
}

func (p Pair) firstEvent() *Event {
	if p.Invoke != nil {
		return p.Invoke
	}
	return p.Complete
}

// MalformedError describes an event that does not fit the rest of the history.
type MalformedError struct {
	// File is the file that the history was read from. File is empty if the
	// file is unknown.
	File string
	// Event is the event that does not fit.
	Event Event
	Msg   string
}

// Error names the event by its line, if it has one, and by its index.
func (e *MalformedError) Error() string {
	at := "malformed history"
	if e.Event.Line > 0 {
		at = fmt.Sprintf("%s:%d", cmp.Or(e.File, "history"), e.Event.Line)
	}
	return fmt.Sprintf("%s: event %d (process %d, %s %s): %s", at, e.Event.Index, e.Event.Process, e.Event.Kind, e.Event.F, e.Msg)
}

// UnknownOp returns the error for an operation that a model does not know. Such
// a call must not be ignored, because its effect is unknown.
func (p Pair) UnknownOp(model string, verbs ...string) error {
	return &MalformedError{Event: *p.firstEvent(), Msg: fmt.Sprintf("f: %s does not know %q; it knows %s", model, p.F(), strings.Join(verbs, ", "))}
}

// Repeats returns an error if the invocation and the acknowledgement have
// different values. Use Repeats for operations whose acknowledgement only
// repeats the value, for example writes. The acknowledgement may also have the
// value null.
func (p Pair) Repeats() error {
	if p.Invoke == nil || p.Outcome() != OK || isNull(p.Complete.Value) || string(p.Complete.Value) == string(p.Invoke.Value) {
		return nil
	}
	return &MalformedError{Event: *p.Complete, Msg: fmt.Sprintf("value: %.60s is acknowledged, but %.60s was invoked at event %d", p.Complete.Value, p.Invoke.Value, p.Invoke.Index)}
}

// Repeats returns an error if a call of one of the given operations has
// different values in its invocation and its acknowledgement. The function
// compares each call with Pair.Repeats.
func Repeats(h *History, names ...string) error {
	pairs, err := Pairs(h)
	for _, p := range pairs {
		if err == nil && slices.Contains(names, p.F()) {
			err = p.Repeats()
		}
	}
	return err
}

// CompletionOnly reports whether the history has completions of clients but no
// invocations. Then it is unknown which calls were concurrent.
func CompletionOnly(h *History) bool {
	some := false
	for i := range h.Events {
		e := &h.Events[i]
		if e.Process == Nemesis {
			continue
		}
		if e.Kind == Invoke {
			return false
		}
		some = true
	}
	return some
}

// Pairs returns the calls of the clients, in the order of their invocations.
// The error is a *MalformedError if a process had two calls at once, if a
// completion has no invocation, or if both have different operations. Pairs
// then also returns the calls before the error. After an info event, a process
// may make another call.
func Pairs(h *History) ([]Pair, error) {
	pairs := make([]Pair, 0, len(h.Events)/2+len(h.Events)/64)
	if CompletionOnly(h) {
		for i := range h.Events {
			if e := &h.Events[i]; e.Process != Nemesis {
				pairs = append(pairs, Pair{Complete: e})
			}
		}
		return pairs, nil
	}
	var open byProcess[int] // 1 + the position in pairs
	for i := range h.Events {
		e := &h.Events[i]
		if e.Process == Nemesis {
			continue
		}
		call := open.of(e.Process)
		at, busy := *call-1, *call > 0
		if e.Kind == Invoke {
			if busy {
				return pairs, &MalformedError{Event: *e, Msg: fmt.Sprintf("the process invokes again while its call of event %d is in flight", pairs[at].Invoke.Index)}
			}
			pairs = append(pairs, Pair{Invoke: e})
			*call = len(pairs)
			continue
		}
		if !busy {
			return pairs, &MalformedError{Event: *e, Msg: "the process has no call in flight that this could complete"}
		}
		if inv := pairs[at].Invoke; inv.F != e.F {
			return pairs, &MalformedError{Event: *e, Msg: fmt.Sprintf("completes %s, which was invoked at event %d", inv.F, inv.Index)}
		}
		pairs[at].Complete = e
		*call = 0
	}
	return pairs, nil
}
