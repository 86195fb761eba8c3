package operations

import (
	"encoding/json"
	"slices"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

// dropOpen removes the crashed calls that added an unknown element. This is right if other
// calls explain all elements in the answers. Otherwise, dropOpen returns an error.
func (r *callReader) dropOpen() error {
	if len(r.open) == 0 {
		return nil
	}
	type place struct{ key, element string }
	added := map[place]bool{}
	pairs, _ := history.Pairs(r.h) // readCalls has found no error
	at := func(e *history.Event, v json.RawMessage) place {
		if key, _, pair := history.SplitPair(e.Value); r.keyed && pair {
			return place{string(key), string(v)}
		}
		return place{"", string(v)}
	}
	for _, p := range pairs {
		if entry := r.operationNamed(p.F()).entry; entry != nil && entry.asked == element {
			added[at(p.Invoke, withoutKey(p.Invoke.Value, r.keyed))] = true
		}
	}
	strange := false
	for _, p := range pairs {
		entry := r.operationNamed(p.F()).entry
		if entry == nil || entry.asked != "" || p.Outcome() != history.OK {
			continue
		}
		v := withoutKey(p.Complete.Value, r.keyed)
		if jsonvalue.IsNull(v) {
			continue
		}
		if !jsonvalue.Elements(v, func(v json.RawMessage) { strange = strange || !added[at(p.Invoke, v)] }) {
			strange = strange || !added[at(p.Invoke, v)]
		}
	}
	drop := map[int]bool{} // indexes of events
	for _, p := range r.open {
		if strange || !r.operationNamed(p.F()).chosen {
			return valueError(p.Invoke, "missing, and %s needs an element, because the call may have taken effect", p.F())
		}
		drop[p.Invoke.Index] = true
		if p.Complete != nil {
			drop[p.Complete.Index] = true
		}
	}
	r.h.Events = slices.DeleteFunc(slices.Clone(r.h.Events), func(e history.Event) bool { return drop[e.Index] && e.Process != history.Nemesis })
	return nil
}

// withAnswer returns a value with the same key as the argument of the call.
func withAnswer(asked json.RawMessage, keyed bool, v json.RawMessage) json.RawMessage {
	if key, _, pair := history.SplitPair(asked); keyed && pair {
		return makePair(key, v)
	}
	if v == nil {
		return json.RawMessage("null")
	}
	return v
}

// readArgument checks the argument of a call. If the answer contains the element that the
// system chose, this element becomes the argument.
func (r *callReader) readArgument(o *operation, p history.Pair) error {
	entry, arg := o.entry, withoutKey(p.Invoke.Value, r.keyed)
	missing := jsonvalue.IsNull(arg)
	var answer json.RawMessage
	if p.Outcome() == history.OK {
		answer = withoutKey(p.Complete.Value, r.keyed)
	}
	switch {
	case entry.asked == element && missing && p.Outcome() == history.Info && entry.Name != "remove":
		r.open = append(r.open, p)
	case (entry.asked == element || entry.asked == "s") && missing:
		if confirms(answer) || ShapeOf(answer)&scalar == 0 {
			return valueError(p.Invoke, "missing, and %s needs an element, because the call may have taken effect", p.F())
		}
		o.chosen = true
		p.Invoke.Value, p.Complete.Value = withAnswer(p.Invoke.Value, r.keyed, answer), withAnswer(p.Invoke.Value, r.keyed, nil)
	case entry.asked == "v" && entry.Name == "write":
		if p.Outcome() == history.OK {
			o.written |= ShapeOf(arg)
		} else if missing && o.null == nil {
			o.null = p.Invoke
		}
	case missing, entry.answer == anything, confirms(arg):
	case entry.asked == ignored, entry.asked == "" && string(arg) != string(answer) && p.Outcome() == history.OK:
		return r.readIgnored(entry, p, arg)
	case entry.Name == "delete" && !slices.Contains([]string{`""`, "0"}, string(arg)):
		return valueError(p.Invoke, "model %s ignores the value %.40s of a delete; leave it out", r.model, arg)
	case entry.asked == "" && entry.answer == "" && !slices.Contains([]string{`""`, "0", "false"}, string(arg)):
		return r.readIgnored(entry, p, arg)
	}
	return nil
}

// readIgnored returns an error if the model ignores an argument that other calls have in
// another form. If all calls have the same argument, it says nothing.
func (r *callReader) readIgnored(entry *Entry, p history.Pair, arg json.RawMessage) error {
	first := r.ignored[entry.Name]
	if first == nil {
		r.ignored[entry.Name] = p.Invoke
		return nil
	}
	if other := withoutKey(first.Value, r.keyed); string(other) != string(arg) {
		at := p.Invoke
		if p.Complete != nil && string(withoutKey(p.Complete.Value, r.keyed)) == string(arg) { // it may also be the answer
			at = p.Complete
		}
		return valueError(at, "model %s ignores it, but it is %.40s here, and %.40s in line %d; if it names the object, it belongs into the field key, else use --ignore value", r.model, arg, other, first.Line)
	}
	return nil
}

// confirms reports whether an answer only says that a call happened, or that it did not.
func confirms(answer json.RawMessage) bool {
	return slices.Contains([]string{"", "null", "true", "false", `"ok"`, `"OK"`, `"Ok"`}, string(answer))
}
