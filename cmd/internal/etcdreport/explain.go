package etcdreport

import (
	"fmt"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/internal/humanize"
)

// mostShown limits the answers of a witness, and the keys of an answer.
const mostShown = 20

// witness returns the text of a conflict, followed by what its letters stand for.
func (c *conflict) witness() string {
	lines := []string{strings.ToUpper(c.text[:1]) + c.text[1:] + "."}
	for i, s := range c.sources {
		lines = append(lines, fmt.Sprintf("%c (%s): %s", 'A'+i, s.place(), s.text()))
	}
	return strings.Join(lines, "\n")
}

// reason returns the text of a conflict, with the places of its first two answers.
func (c *conflict) reason() string {
	var places []string
	for i, s := range c.sources[:min(2, len(c.sources))] {
		places = append(places, fmt.Sprintf("%c is %s", 'A'+i, s.place()))
	}
	return fmt.Sprintf("%s (%s)", c.text, strings.Join(places, ", "))
}

func (s source) place() string {
	p := s.watch
	if s.op != nil {
		p = s.op.place
	}
	return fmt.Sprintf("%s:%d", p.file, p.line)
}

func (s source) text() string {
	o := s.op
	if o == nil {
		return "an event of this watch"
	}
	text := fmt.Sprintf("%s, called at %s", o.Input.text(), humanize.PreciseTime(time.Duration(*o.Call), 6))
	if !o.answered() {
		return text + ", got no answer"
	}
	text += fmt.Sprintf(", returned at %s: %s", humanize.PreciseTime(time.Duration(*o.Return), 6), answerOf(o).text(&o.Input))
	if o.Output.Revision > 0 {
		text += fmt.Sprintf(", at revision %d", o.Output.Revision)
	}
	return text
}

func (c change) text() string {
	switch {
	case c.gone:
		return fmt.Sprintf("deleted %q", c.key)
	case c.blind:
		return fmt.Sprintf("wrote %q", c.key)
	}
	return fmt.Sprintf("set %q to %s", c.key, c.value.text())
}

func (v value) text() string {
	if v.Hash != 0 {
		return fmt.Sprintf("a value with the hash %d", v.Hash)
	}
	return fmt.Sprintf("%q", v.Value)
}

func (in *request) text() string {
	switch {
	case in.Range != nil && in.Range.Revision > 0:
		return fmt.Sprintf("%s at revision %d", in.Range.text(), in.Range.Revision)
	case in.Range != nil:
		return in.Range.text()
	case in.Compact != nil:
		return fmt.Sprintf("compact to revision %d", in.Compact.Revision)
	case in.LeaseGrant != nil:
		return fmt.Sprintf("grant lease %d", in.LeaseGrant.LeaseID)
	case in.LeaseRevoke != nil:
		return fmt.Sprintf("revoke lease %d", in.LeaseRevoke.LeaseID)
	}
	text := list(in.Txn.OperationsOnSuccess, action.text, " and ", "nothing")
	if len(in.Txn.Conditions) > 0 {
		text += " if " + list(in.Txn.Conditions, condition.text, " and ", "")
	}
	if len(in.Txn.OperationsOnFailure) > 0 {
		text += ", else " + list(in.Txn.OperationsOnFailure, action.text, " and ", "")
	}
	return text
}

func (s span) text() string {
	if s.End == "" {
		return fmt.Sprintf("get %q", s.Start)
	}
	text := fmt.Sprintf("list from %q to %q", s.Start, s.End)
	if s.Limit > 0 {
		text += fmt.Sprintf(" (at most %d)", s.Limit)
	}
	return text
}

func (a action) text() string {
	switch {
	case a.Type == rangeAction:
		return a.Range.text()
	case a.Type == deleteAction:
		return fmt.Sprintf("delete %q", a.Delete.Key)
	case a.Put.LeaseID != 0:
		return fmt.Sprintf("set %q to %s with lease %d", a.Put.Key, a.Put.Value.text(), a.Put.LeaseID)
	}
	return fmt.Sprintf("set %q to %s", a.Put.Key, a.Put.Value.text())
}

func (c condition) text() string {
	switch {
	case c.ExpectedVersion > 0:
		return fmt.Sprintf("%q has version %d", c.Key, c.ExpectedVersion)
	case c.ExpectedRevision == 0:
		return fmt.Sprintf("%q does not exist", c.Key)
	}
	return fmt.Sprintf("%q is of revision %d", c.Key, c.ExpectedRevision)
}

func (a answer) text(in *request) string {
	if a.refusal != "" {
		return fmt.Sprintf("%q", a.refusal)
	}
	var parts []string
	if a.failure {
		parts = append(parts, "condition failed")
	}
	for k, r := range a.results {
		kind := rangeAction
		if in.Txn != nil && a.failure {
			kind = in.Txn.OperationsOnFailure[k].Type
		} else if in.Txn != nil {
			kind = in.Txn.OperationsOnSuccess[k].Type
		}
		switch {
		case kind == deleteAction:
			parts = append(parts, fmt.Sprintf("deleted %d", r.Deleted))
		case kind == rangeAction && r.Count != int64(len(r.KVs)):
			parts = append(parts, fmt.Sprintf("%s, of %d keys", list(r.KVs, keyValue.text, ", ", "no key"), r.Count))
		case kind == rangeAction:
			parts = append(parts, list(r.KVs, keyValue.text, ", ", "no key"))
		}
	}
	return list(parts, func(s string) string { return s }, ", ", "ok")
}

func (kv keyValue) text() string {
	return fmt.Sprintf("%q = %s (revision %d, version %d)", kv.Key, kv.Value.text(), kv.ModRevision, kv.Version)
}

func list[T any](things []T, text func(T) string, between, none string) string {
	if len(things) == 0 {
		return none
	}
	var texts []string
	for _, thing := range things[:min(len(things), mostShown)] {
		texts = append(texts, text(thing))
	}
	if len(things) > mostShown {
		texts = append(texts, fmt.Sprintf("%d more", len(things)-mostShown))
	}
	return strings.Join(texts, between)
}
