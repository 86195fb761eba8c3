// Package operations finds out which operations a history has, and which shapes
// their values have. From this information, the package determines which models
// fit the history. The package can rename the operations to the names that a
// model expects.
package operations

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

// Shape says what kind of JSON a value is, such as a number or a pair. Several
// shapes can be combined with |.
type Shape uint16

// These are the shapes of values. A Pair is a list of two elements. Steps is a
// list of micro-operations.
const (
	Null Shape = 1 << iota
	Number
	Text // a string, true or false
	Pair
	List // any other list
	Map
	Steps
)

const (
	scalar   = Number | Text
	anyShape = scalar | Pair | List | Map
)

// Seen describes an operation or micro-operation that occurs in a
// history.
type Seen struct {
	Name  string
	Step  bool           // it is a micro-operation
	First *history.Event // the first event with this operation; nil if unknown
	// Args contains the shapes of the operation's arguments. Asked contains the
	// shapes of only those arguments that the answer did not repeat. Answers
	// contains the shapes of the operation's answers.
	Args, Asked, Answers Shape
}

// Survey holds the operations of a history.
type Survey struct {
	Ops []*Seen // in the order in which they first occur
	// Steps lists the micro-operations of transactions.
	Steps []*Seen
}

func (s *Survey) allOps() []*Seen { return slices.Concat(s.Ops, s.Steps) }

// SurveyOf returns the operations of a history. If the values contain
// independent keys, SurveyOf ignores these keys.
func SurveyOf(h *history.History) *Survey {
	s := &Survey{}
	keyed := history.Keyed(h)
	open := map[int]*history.Event{}
	only := history.CompletionOnly(h)
	for i := range h.Events {
		e := &h.Events[i]
		if e.Process == history.Nemesis {
			continue
		}
		if e.Kind == history.Invoke {
			open[e.Process] = e
			s.opNamed(e.F, e)
			continue
		}
		arg := open[e.Process]
		open[e.Process] = nil
		if only {
			arg = e
		}
		s.addCall(arg, e, keyed)
	}
	for _, e := range open {
		if e != nil {
			s.addCall(e, nil, keyed)
		}
	}
	return s
}

// addCall adds a call. The invocation or the completion of this call may be
// missing.
func (s *Survey) addCall(invoke, complete *history.Event, keyed bool) {
	first := invoke
	if first == nil {
		first = complete
	}
	o := s.opNamed(first.F, first)
	var in, out json.RawMessage
	if invoke != nil {
		in = withoutKey(invoke.Value, keyed)
	}
	ok := complete != nil && complete.Kind == history.OK
	if ok {
		out = withoutKey(complete.Value, keyed)
	}
	shape := s.noteShape(in, first, false)
	o.Args |= shape
	if !ok || string(in) != string(out) {
		o.Asked |= shape
	}
	if ok {
		o.Answers |= s.noteShape(out, complete, true)
	}
}

// withoutKey returns a value without its independent key, if keyed is true.
func withoutKey(v json.RawMessage, keyed bool) json.RawMessage {
	if keyed {
		if _, inner, ok := history.SplitPair(v); ok {
			return inner
		}
	}
	return v
}

func (s *Survey) opNamed(name string, event *history.Event) *Seen {
	return findOrAdd(&s.Ops, name, event)
}

func findOrAdd(all *[]*Seen, name string, event *history.Event) *Seen {
	for _, o := range *all {
		if o.Name == name {
			return o
		}
	}
	o := &Seen{Name: name, First: event}
	*all = append(*all, o)
	return o
}

// noteShape returns the shape of a value. If the value is a transaction,
// noteShape also records the micro-operations in the transaction.
func (s *Survey) noteShape(v json.RawMessage, event *history.Event, answer bool) Shape {
	if s.addSteps(v, event, answer) {
		return Steps
	}
	return ShapeOf(v)
}

// ShapeOf returns the shape of a value that is not a transaction.
func ShapeOf(v json.RawMessage) Shape {
	if jsonvalue.IsNull(v) {
		return Null
	}
	switch v[0] {
	case '{':
		return Map
	case '[':
		if _, _, ok := history.SplitPair(v); ok {
			return Pair
		}
		return List
	case '"', 't', 'f':
		return Text
	}
	return Number
}

// stepNames returns the names of all known micro-operations.
func stepNames() []string {
	return []string{"append", "r", "w", "add", "read", "write", "insert", "delete", "rp", "send", "poll", "abort", "rebalance"}
}

// addSteps adds the micro-operations in v. If v is not a list of
// micro-operations, addSteps returns false.
func (s *Survey) addSteps(v json.RawMessage, event *history.Event, answer bool) bool {
	if !opensTwice(v) {
		return false
	}
	var all [][]json.RawMessage
	if json.Unmarshal(v, &all) != nil {
		return false
	}
	names := make([]string, len(all))
	for i, step := range all {
		if len(step) == 0 {
			return false
		}
		names[i] = strings.TrimPrefix(strings.Trim(string(step[0]), `"`), ":")
		if step[0][0] != '"' || !slices.Contains(stepNames(), names[i]) {
			return false
		}
	}
	for i, step := range all {
		if short, ok := map[string]string{"read": "r", "write": "w"}[names[i]]; ok {
			names[i] = short
		}
		s.AddStep(names[i], event, ShapeOf(step[len(step)-1]), answer && len(step) > 1)
	}
	return true
}

// opensTwice reports whether a value begins with two opening brackets. Only
// such a value can be a list of lists.
func opensTwice(v json.RawMessage) bool {
	if len(v) == 0 || v[0] != '[' {
		return false
	}
	for _, c := range v[1:] {
		if c != ' ' && c != '\t' && c != '\r' && c != '\n' {
			return c == '['
		}
	}
	return false
}

// AddStep adds a micro-operation with the shape of its value. If `answer` is
// true, the transaction succeeded, and the value is an answer. event may be
// nil.
func (s *Survey) AddStep(name string, event *history.Event, value Shape, answer bool) {
	o := findOrAdd(&s.Steps, name, event)
	o.Step = true
	o.Args |= value
	if answer {
		o.Answers |= value
	}
}
