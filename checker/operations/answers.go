package operations

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

// readAnswer checks the answer of a call whose completion is e. The answers true and "OK"
// only say that the operation happened, so readAnswer replaces them by the argument. The
// answer false of a lock says that the call had no effect. Any other answer that the model
// would ignore is an error.
func (r *callReader) readAnswer(o *operation, invoke, e *history.Event) error {
	entry, explicit := o.entry, o.hasOutput
	if entry.asked == "" && entry.answer != "" { // such as a read
		return nil
	}
	asked := invoke.Value
	if !explicit && entry.answer == "" && !entry.optional && string(e.Value) == string(asked) { // the completion repeats the argument
		return nil
	}
	v, arg := withoutKey(e.Value, r.keyed), withoutKey(asked, r.keyed)
	switch {
	case string(v) == "false" && (entry.Name == "acquire" || entry.Name == "release"):
		e.Kind, e.Refusal, e.Value = history.Fail, history.Unmet, asked
	case entry.asked == "n" && entry.answer == "n" && r.h.Answers != nil && !explicit:
		return valueError(e, "it may be the argument or the answer of %s; want the fields input and output", e.F)
	case entry.answer == maybe && !explicit && string(v) == string(arg) && !jsonvalue.IsNull(v):
		if r.h.Answers != nil {
			return valueError(e, "it may be the argument or the answer of %s; want the fields input and output", e.F)
		}
		e.Value = withAnswer(asked, r.keyed, nil) // it repeats the argument
	case entry.answer == flag:
		return checkFlag(e, v, arg, explicit)
	case entry.answer != "":
	case jsonvalue.IsNull(v):
		o.silent = cmp.Or(o.silent, e)
	case (string(v) == "true" || strings.EqualFold(string(v), `"ok"`)) && (entry.optional || string(v) != string(arg)):
		o.confirmed, e.Value = e, asked
	case string(v) == string(arg) && explicit && !entry.maybeCount(v):
		o.confirmed = e
	case string(v) == string(arg) && !explicit:
	case !explicit && jsonvalue.IsNull(arg) && r.isKey(v, asked):
	case !explicit && !jsonvalue.IsNull(arg) && !entry.optional:
		return history.Pair{Invoke: invoke, Complete: e}.Repeats()
	default:
		return valueError(e, "%s answered %.60s, which model %s would ignore; want no answer or true if the call had its effect, and the status fail if it certainly had none", e.F, v, r.model)
	}
	return nil
}

// maybeCount reports whether an answer that is equal to the argument may have
// another meaning, for example the length of the list after an append.
func (e *Entry) maybeCount(v json.RawMessage) bool {
	return ShapeOf(v) == Number && !slices.Contains([]string{"write", "put"}, e.Name)
}

// isKey reports whether a completion repeats only the key.
func (r *callReader) isKey(v, asked json.RawMessage) bool {
	key, _, pair := history.SplitPair(asked)
	return r.keyed && pair && string(key) == string(v)
}

// checkFlag checks an answer that must be true or false, or [argument, answer].
// The answer may be missing.
func checkFlag(e *history.Event, v, arg json.RawMessage, explicit bool) error {
	if _, second, pair := history.SplitPair(v); pair && string(v) != string(arg) {
		v = second
	}
	if jsonvalue.IsNull(v) || string(v) == "true" || string(v) == "false" || string(v) == string(arg) && !explicit {
		return nil
	}
	return valueError(e, "%s answered %.60s, want true or false", e.F, v)
}

// JudgesAnswer reports whether the model uses the answer of an operation.
func (f Form) JudgesAnswer(name string) bool {
	e := f.entryFor(name, false)
	return e != nil && e.answer != "" && e.answer != anything
}
