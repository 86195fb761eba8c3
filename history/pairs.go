package history

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/internal/humanize"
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
		at = fmt.Sprintf("%s:%d", humanize.Name(cmp.Or(e.File, "history")), e.Event.Line)
	}
	what := fmt.Sprintf("process %d, %s %s", e.Event.Process, e.Event.Kind, humanize.Name(e.Event.F))
	return fmt.Sprintf("%s: event %d (%s): %s", at, e.Event.Index, what, humanize.Line(e.Msg))
}

func (e *Event) malformed(format string, args ...any) error {
	return &MalformedError{Event: *e, Msg: fmt.Sprintf(format, args...)}
}

// UnknownOp returns the error for an operation that a model does not know. Such
// a call must not be ignored, because its effect is unknown.
func (p Pair) UnknownOp(model string, verbs ...string) error {
	return p.firstEvent().malformed("f: %s does not know %q; it knows %s", model, p.F(), strings.Join(verbs, ", "))
}

// Repeats returns an error if the invocation and the acknowledgement have
// different values. Use Repeats for operations whose acknowledgement only
// repeats the value, for example writes. The acknowledgement may also have the
// value null.
func (p Pair) Repeats() error {
	if p.Invoke == nil || p.Outcome() != OK || isNull(p.Complete.Value) || string(p.Complete.Value) == string(p.Invoke.Value) {
		return nil
	}
	return p.Complete.malformed("value: %.60s is acknowledged, but %.60s was invoked at event %d", p.Complete.Value, p.Invoke.Value, p.Invoke.Index)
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
	pairs := make([]Pair, 0, h.likelyCalls())
	if CompletionOnly(h) {
		for i := range h.Events {
			if e := &h.Events[i]; e.Process != Nemesis {
				pairs = append(pairs, Pair{Complete: e})
			}
		}
		return pairs, nil
	}
	err := h.pairUp(func(call, at int, p Pair) error {
		if p.Complete == nil {
			pairs = append(pairs, p)
		}
		pairs[call] = p
		return nil
	})
	return pairs, err
}

func (h *History) likelyCalls() int { return len(h.Events)/2 + len(h.Events)/64 }

// EachPair calls `use` with each call, until there is an error. Unlike Pairs, it needs
// invocations, and no memory. The calls come in the order of their completions, and those
// without a completion come last.
func (h *History) EachPair(use func(Pair) error) error {
	var open byProcess[Pair]
	err := h.pairUp(func(_, _ int, p Pair) error {
		*open.of(p.Invoke.Process) = p
		if p.Complete == nil {
			return nil
		}
		return use(p)
	})
	for _, p := range open.all() {
		if err == nil && p.Invoke != nil && p.Complete == nil {
			err = use(p)
		}
	}
	return err
}

// pairUp calls `use` for each event of a client, with the number of its call, its position,
// and what is known of the call so far. Calls are numbered in the order of their invocations.
func (h *History) pairUp(use func(call, at int, p Pair) error) error {
	type inFlight struct {
		call   int
		invoke *Event
	}
	var open byProcess[inFlight]
	for at, calls := 0, 0; at < len(h.Events); at++ {
		e := &h.Events[at]
		if e.Process == Nemesis {
			continue
		}
		current := open.of(e.Process)
		p := Pair{Invoke: current.invoke, Complete: e}
		switch {
		case e.Kind == Invoke && p.Invoke != nil:
			return e.malformed("the process invokes again while its call of event %d is in flight", p.Invoke.Index)
		case e.Kind == Invoke:
			p, *current = Pair{Invoke: e}, inFlight{calls, e}
			calls++
		case p.Invoke == nil:
			return e.malformed("the process has no call in flight that this could complete")
		case p.Invoke.F != e.F:
			return e.malformed("completes %s, which was invoked at event %d", humanize.Name(p.Invoke.F), p.Invoke.Index)
		default:
			current.invoke = nil
		}
		if err := use(current.call, at, p); err != nil {
			return err
		}
	}
	return nil
}
