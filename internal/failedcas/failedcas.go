// Package failedcas decides what a failed compare-and-set proves about its register.
// All checks of registers ask this package, so that they agree.
package failedcas

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

// Rule is what the user says about all failed calls. Without one, each call speaks for itself.
type Rule string

// These are the values of --failed-cas.
const (
	Drop     Rule = "drop"     // a failed cas proves nothing
	Mismatch Rule = "mismatch" // if it reached a node, it found another value
)

// Proof is what a failed cas shows. The zero value shows nothing.
type Proof struct {
	// Mismatch means that the register did not have the expected value.
	Mismatch bool
	// Found is the value that the register had, or nil if the call does not say.
	Found json.RawMessage
	// Bare means that the answer was only a value. It is taken as Found, but may
	// have been meant otherwise, for example as the code of an error.
	Bare bool
	// Unread means that the call has an answer of no known form.
	Unread bool
}

// Read returns what a failed cas proves. argument is [old, new], and answer is the value
// of the completion. Both are without the key.
func (r Rule) Read(failed *history.Event, argument, answer json.RawMessage) Proof {
	old, new, ok := history.SplitPair(argument)
	if !ok || r == Drop || failed.Refusal == history.NotConnected || failed.Refusal == history.NotOffered {
		return Proof{}
	}
	p := Proof{Mismatch: r == Mismatch || failed.Unmet()}
	if jsonvalue.IsNull(answer) || bytes.Equal(answer, argument) {
		return p
	}
	if found, ok := third(answer, old, new); ok {
		return Proof{Mismatch: true, Found: found}
	}
	otherCause := failed.Err != "" && !failed.Unmet()
	switch {
	case string(answer) == "false" && !otherCause:
		p.Mismatch = true
	case r == "" && !otherCause && (sameType(answer, old) || sameType(answer, new)):
		return Proof{Mismatch: true, Found: answer, Bare: true}
	default:
		p.Unread = string(answer) != "false" || !p.Mismatch
	}
	return p
}

// third returns the last element of [old, new, found].
func third(answer, old, new json.RawMessage) (found json.RawMessage, ok bool) {
	var parts []json.RawMessage
	jsonvalue.Elements(answer, func(v json.RawMessage) { parts = append(parts, v) })
	same := func(a, b json.RawMessage) bool {
		return bytes.Equal(a, b) || jsonvalue.Canonical(a) == jsonvalue.Canonical(b)
	}
	if len(parts) != 3 || !same(parts[0], old) || !same(parts[1], new) {
		return nil, false
	}
	return parts[2], true
}

// sameType reports whether both values are numbers, or both are texts.
func sameType(a, b json.RawMessage) bool {
	isNumber := func(v json.RawMessage) bool { return v[0] == '-' || '0' <= v[0] && v[0] <= '9' }
	return isNumber(a) && isNumber(b) || a[0] == '"' && b[0] == '"'
}

// Each calls use with the completion of each failed cas of a history, and its proof.
func (r Rule) Each(h *history.History, use func(failed *history.Event, p Proof)) {
	if !slices.ContainsFunc(h.Events, func(e history.Event) bool { return e.Kind == history.Fail && e.F == "cas" }) {
		return
	}
	t, err := history.NewTable(h)
	if err != nil { // the check reports it
		return
	}
	for key := range t.Keys {
		for n := range t.Len(key) {
			if p := t.Pair(key, n); p.Outcome() == history.Fail && p.F() == "cas" {
				use(p.Complete, r.Read(p.Complete, t.Value(key, p.Invoke), t.Value(key, p.Complete)))
			}
		}
	}
}

// Notes names the answers that no check judges, if there are any.
func (r Rule) Notes(h *history.History) []string {
	var first *history.Event
	unread := 0
	r.Each(h, func(failed *history.Event, p Proof) {
		if !p.Unread {
			return
		}
		unread++
		if first == nil || failed.Index < first.Index {
			first = failed
		}
	})
	if unread == 0 {
		return nil
	}
	return []string{fmt.Sprintf("ignored %s of a failed cas, like %.60s in event %d; want [old, new, found] if the cas found another value",
		humanize.Count(unread, "answer"), first.Value, first.Index)}
}
