package recorded

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/checker/operations"
	"github.com/capstan-dev/capstan/checker/txn"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
	"github.com/capstan-dev/capstan/internal/suggest"
)

// textNumber matches a JSON string with a whole number.
var textNumber = regexp.MustCompile(`^"-?[0-9]+"$`)

// textList matches a JSON string with a list in the notation of another language.
var textList = regexp.MustCompile(`^"[\[({].*[\])}]"$`)

// unclearAnswers returns an error if it is unclear what the answers of reads mean. A list can
// be a value with its version, the values of writes at the same time, or all values. If there
// is another error, unclearAnswers returns it, and adds what the answers may mean.
func unclearAnswers(h *history.History, other error) error {
	lengths, isRead, texts := map[int]bool{}, map[string]bool{}, false
	var list *history.Event
	keyed := history.Keyed(h)
	for i := range h.Events {
		e := &h.Events[i]
		if _, known := isRead[e.F]; !known {
			isRead[e.F] = operations.Parse("read {v}").Has(&operations.Seen{Name: e.F})
		}
		if e.Process == history.Nemesis || e.Kind != history.OK {
			continue
		}
		v := e.Value
		if _, inner, pair := history.SplitPair(v); keyed && pair {
			v = inner
		}
		if list == nil && textList.Match(v) {
			list = e
		}
		n := 0
		if !isRead[e.F] || jsonvalue.IsNull(v) {
			continue
		}
		texts = texts || textNumber.Match(v)
		if !jsonvalue.Elements(v, func(json.RawMessage) { n++ }) {
			n = -1
		}
		lengths[n] = true
	}
	delete(lengths, 0)
	if other == nil || len(lengths) == 1 && (lengths[1] || lengths[2]) {
		unclear := errors.New("all reads answer lists, so it is unclear what they mean; if an answer is one value, with or without its version, write only the value, or [version, value] with --model versioned-register; if each read returns all values, use --model causal-reverse")
		if other == nil {
			return unclear
		}
		return fmt.Errorf("%w; %w", unclear, other)
	}
	if other != nil && list != nil {
		return fmt.Errorf("%w; if %.60s in line %d is a list, want %s", other, list.Value, list.Line, jsonList)
	}
	if other != nil && texts {
		return fmt.Errorf("%w; if the numbers in texts are numbers, also use --text-numbers", other)
	}
	return other
}

// guessModel returns the model that fits the operations of a history. guessModel returns
// an error if no model fits, or several.
func guessModel(s *operations.Survey) (Model, error) {
	all := Models()
	var fit []Model
	for _, m := range all {
		named := slices.ContainsFunc(s.Ops, func(o *operations.Seen) bool { return o.Name == m.Name && o.Name != "txn" }) // all transactions are named txn
		switch {
		case !named && m.neverGuessed, !m.form().Fits(s):
		case named:
			return m, nil
		default:
			fit = append(fit, m)
		}
	}
	if usual := slices.DeleteFunc(slices.Clone(fit), func(m Model) bool { return m.lastResort }); len(usual) > 0 {
		fit = usual
	}
	switch len(fit) {
	case 1:
		return fit[0], nil
	case 0:
		return Model{}, fmt.Errorf("no model is known to go with these operations: %s; say which it is with --model, or give them other names with --rename OLD=NEW%s", s, modelsByOperation(s, all))
	}
	return Model{}, &severalModels{fmt.Sprintf(": %s", s), modelNames(fit)}
}

// modelsByOperation returns a text that lists each operation with the models
// that have it.
func modelsByOperation(s *operations.Survey, all []Model) string {
	var parts []string
	for _, o := range slices.Concat(s.Ops, s.Steps) {
		knows := slices.DeleteFunc(slices.Clone(all), func(m Model) bool { return !m.form().Has(o) })
		if usual := slices.DeleteFunc(slices.Clone(knows), func(m Model) bool { return m.neverGuessed }); len(usual) > 0 {
			knows = usual
		}
		if len(knows) > 0 {
			parts = append(parts, o.Name+" belongs to "+namesOf(knows))
		}
	}
	if len(parts) == 0 {
		return ""
	}
	return " (" + strings.Join(parts, "; ") + ")"
}

// mistypedOperation returns an error for the first event whose operation no model has, if
// its name is almost that of another operation in the history.
func mistypedOperation(h *history.History, s *operations.Survey) error {
	var known []string
	unknown := map[string]bool{}
	for _, o := range s.Ops {
		if slices.ContainsFunc(Models(), func(m Model) bool { return m.form().Has(o) }) {
			known = append(known, o.Name)
		} else {
			unknown[o.Name] = true
		}
	}
	for _, e := range h.Events {
		if hint := suggest.Hint(e.F, known); e.Process != history.Nemesis && unknown[e.F] && hint != "" {
			return &history.MalformedError{Event: e, Msg: fmt.Sprintf("f: no model has the operation %q%s", e.F, hint)}
		}
	}
	return nil
}

func namesOf(all []Model) string { return strings.Join(modelNames(all), ", ") }

// ResolveModel returns the model that Options name, or else the model that fits
// the history. ResolveModel also renames the operations to the names that the
// model uses. If the model does not have an operation, nobody knows its effect,
// so ResolveModel returns an error.
func (o Options) ResolveModel(h *history.History) (Model, error) {
	s := operations.SurveyOf(h)
	find := func() (Model, error) { return guessModel(s) }
	if o.Model != "" {
		find = func() (Model, error) { return ModelNamed(o.Model) }
	}
	m, err := find()
	if o.Model == "" && err != nil {
		if typo := mistypedOperation(h, s); typo != nil {
			return m, typo
		}
	}
	if o.Model == "" && (err != nil || m.Name == "causal-reverse") {
		err = unclearAnswers(h, err)
	}
	if err != nil {
		return m, err
	}
	f := m.form()
	if u := f.Unknown(s); u != nil && m.Name != txn.ClosedPredicate { // for closed-predicate, package predicate returns this error, with the line
		return m, &history.MalformedError{Event: *u.First, Msg: fmt.Sprintf("f: model %s does not know %s; it knows %s", m.Name, u.Name, strings.Join(f.Names(), ", "))}
	}
	if e := f.MissingArgument(h); e != nil {
		return m, &history.MalformedError{Event: *e, Msg: fmt.Sprintf("value: missing, and %s needs one", e.F)}
	}
	if err := f.Rewrite(m.Name, h, s); err != nil {
		return m, m.suggestOthers(err, s)
	}
	if o.Model == "" && m.Name == "mutex" && acquiredAgain(h) {
		return m, &severalModels{", and a process acquired a lock that it had", []string{"mutex", "reentrant-mutex"}}
	}
	return m, nil
}

// suggestOthers adds other models to the error that a model would ignore an
// answer. These models judge the answer.
func (m Model) suggestOthers(err error, s *operations.Survey) error {
	bad := new(history.MalformedError)
	if !errors.As(err, &bad) || bad.Event.Kind == history.Invoke {
		return err
	}
	fit := slices.DeleteFunc(Models(), func(other Model) bool {
		return other.Name == m.Name || !other.form().JudgesAnswer(bad.Event.F) || !other.form().Fits(s)
	})
	if len(fit) > 0 {
		bad.Msg += "; or use a --model that judges this answer: " + namesOf(fit)
	}
	return bad
}

// wrongCAS returns an error for the first cas whose argument is not a pair. No
// model fits such a history.
func wrongCAS(t *history.Table) error {
	for key := range t.Keys {
		for n := range t.Len(key) {
			e := t.Pair(key, n).Invoke
			v := t.Value(key, e)
			if _, _, pair := history.SplitPair(v); e.F == "cas" && !pair {
				return &history.MalformedError{Event: *e, Msg: fmt.Sprintf("value: it is %.60s, want [old, new]", v)}
			}
		}
	}
	return nil
}

// acquiredAgain returns true if a process acquired a lock that it had not
// released.
func acquiredAgain(h *history.History) bool {
	t, err := history.NewTable(h)
	if err != nil {
		return false
	}
	for key := range t.Keys {
		held := map[int]bool{} // by process
		for n := range t.Len(key) {
			switch p := t.Pair(key, n); {
			case p.F() == "release" && p.Outcome() != history.Fail:
				held[p.Process()] = false
			case p.F() == "acquire" && p.Outcome() == history.OK && held[p.Process()]:
				return true
			case p.F() == "acquire" && p.Outcome() == history.OK:
				held[p.Process()] = true
			}
		}
	}
	return false
}
