package recorded

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

// lostValue matches what programs write in place of a value that they cannot write.
var lostValue = regexp.MustCompile(`\x{FFFD}|"(#(REF|VALUE|DIV/0|NUM|NULL|SPILL|CALC)!|#N/A|#NAME\?|NaN|undefined|\[object \w+\])"`)

// mayBeLost is much faster than lostValue, and true for everything that lostValue matches.
func mayBeLost(v []byte) bool {
	for i, c := range v {
		if c >= utf8.RuneSelf || i > 0 && v[i-1] == '"' && (c == '#' || c == 'N' || c == 'u' || c == '[') {
			return true
		}
	}
	return false
}

// lostValues doubts an argument that has lost its value, or letters of it. Nobody can tell
// what it was, so only a violation among the other calls is certain.
func lostValues(_ context.Context, j *judgement) []doubt {
	lost := func(e *history.Event) bool { return e != nil && mayBeLost(e.Value) && lostValue.Match(e.Value) }
	at := slices.IndexFunc(j.h.Events, func(e history.Event) bool { return e.Kind == history.Invoke && lost(&e) })
	if at < 0 {
		return nil
	}
	e := &j.h.Events[at]
	d := doubt{event: e, answer: "without the calls that have such values", question: fmt.Sprintf(
		"value: %.60s has lost its value or letters of it, so different values may have become equal; "+
			"want the value that the client sent", e.Value)}
	if !j.invalid() {
		d.answer = "with the values that were lost"
		return []doubt{d}
	}
	unclear := j.unexplainedAnswers()
	for key := range j.t.Keys {
		for n := range j.t.Len(key) {
			if p := j.t.Pair(key, n); p.Outcome() == history.OK && (lost(p.Invoke) || lost(p.Complete)) {
				unclear[p.Complete.Index] = true
			}
		}
	}
	d.other = j.withUnknown(unclear)
	return []doubt{d}
}

// readElsewhere doubts a key that was only read, if somebody changed a key that differs
// only in its form, like 1 and "1". If two keys that were changed look alike, like "1.1"
// and "1.10", only quotes and outer blanks count as form.
func readElsewhere(_ context.Context, j *judgement) []doubt {
	if !slices.Contains([]string{"register", "cas-register", "number", "kv"}, j.m.Name) || len(j.t.Keys) < 2 {
		return nil
	}
	bare := func(key string) string { return strings.Trim(key, `" `) }
	byPlain, byBare := map[string]*history.Event{}, map[string]*history.Event{} // a change of each key
	var only []int                                                              // the keys that were only read
	for key, name := range j.t.Keys {
		n := 0
		for n < j.t.Len(key) && returnsValues(j.t.Pair(key, n).F()) {
			n++
		}
		if n == j.t.Len(key) {
			only = append(only, key)
			continue
		}
		e := j.t.Pair(key, n).Invoke
		byPlain[jsonvalue.Plain(name)], byBare[bare(name)] = e, e
	}
	changes, form := byPlain, jsonvalue.Plain
	if len(byPlain) < len(byBare) {
		changes, form = byBare, bare
	}
	var d doubt
	meant := map[string]string{}
	for _, key := range only {
		name, e := j.t.Keys[key], changes[form(j.t.Keys[key])]
		if e == nil {
			continue
		}
		other, _, _ := history.SplitPair(e.Value)
		if strings.EqualFold(string(other), name) {
			continue
		}
		meant[name] = string(other)
		if d.event == nil {
			d.event, d.answer = j.t.Pair(key, 0).Invoke, "if these keys are the same"
			d.question = fmt.Sprintf("key: nobody writes to %.60s, but line %d to %.60s; %s", name, e.Line, other, wantSameForm)
		}
	}
	if d.event == nil {
		return nil
	}
	d.other = j.withKeys(meant)
	return []doubt{d}
}

const wantSameForm = "want the same form in all lines, or use --text-numbers if only numbers differ"

// withKeys returns a reading in which some keys have other names.
func (r reading) withKeys(meant map[string]string) *reading {
	return r.changed(func(e *history.Event) {
		if key, v, pair := history.SplitPair(e.Value); pair && meant[string(key)] != "" {
			e.Value = fmt.Appendf(nil, "[%s,%s]", meant[string(key)], v)
		}
	})
}

// listInText doubts the model kv if it was only guessed, and an answer looks like a list:
// "[a, b]" or "a;b". Punctuation counts only if no client has written it.
func listInText(_ context.Context, j *judgement) []doubt {
	if !j.invalid() || j.o.Model != "" || j.m.Name != "kv" {
		return nil
	}
	marks := []byte("[({,;| ")
	for key := range j.t.Keys {
		for n := range j.t.Len(key) {
			if e := j.t.Pair(key, n).Invoke; !returnsValues(e.F) {
				marks = slices.DeleteFunc(marks, func(mark byte) bool { return slices.Contains(j.t.Value(key, e), mark) })
			}
		}
	}
	for _, u := range j.unexplained() {
		if strings.ContainsAny(u.value, string(marks)) {
			return []doubt{{event: u.Event, other: j.withUnknown(j.unexplainedAnswers()), answer: "without such answers",
				question: fmt.Sprintf("value: %.60s is a text, but looks like a list; want %s, or --model kv for a text", u.value, jsonList)}}
		}
	}
	return nil
}

const jsonList = `a list in JSON, like ["a","b"]`

// nameInText matches texts like x=1, x:1, x->1 and (x, 1), but no times and addresses.
var nameInText = regexp.MustCompile(`^"\(?([A-Za-z][\w./-]*?)(=|->|, ?|: ?([^/\d]|\d{1,3}"))`)

// nameIn returns the key that a value contains, like x in "x=1", {"x":1} and
// {"key":"x","value":1}.
func nameIn(v string, register bool) string {
	if m := nameInText.FindStringSubmatch(v); m != nil {
		return m[1]
	}
	var members map[string]json.RawMessage
	if json.Unmarshal([]byte(v), &members) != nil {
		return ""
	}
	names := []string{"key", "queue", "topic", "set", "list"}
	if register { // the elements of other objects may have names of their own
		for name := range members {
			if len(members) == 1 {
				return name
			}
		}
		names = append(names, "k", "name", "id")
	}
	for _, name := range names {
		if v := members[name]; v != nil {
			return string(v)
		}
	}
	return ""
}

// keyInValue doubts a history without keys in which each value names one.
func keyInValue(_ context.Context, j *judgement) []doubt {
	if !j.invalid() || fillers()[j.m.Name] == "" || !slices.Equal(j.t.Keys, []string{""}) {
		return nil
	}
	first, all := "", true
	var other *history.Event
	for i := range j.h.Events {
		e := &j.h.Events[i]
		if !all || e.Process == history.Nemesis {
			continue
		}
		eachValue(e.Value, func(v string) {
			name := nameIn(v, holdsOne(j.m.Name))
			first, all = cmp.Or(first, name), all && name != ""
			if name != first && other == nil {
				other = e
			}
		})
	}
	if other == nil || !all {
		return nil
	}
	return []doubt{{event: other, other: j.withKeysOfValues(), answer: "with these keys",
		question: fmt.Sprintf("value: %.60s seems to name a key, and other values name %s; want the key in the field key", other.Value, first)}}
}

// withKeysOfValues returns a reading in which each call of a register has the key that its
// value names. It is nil for other objects, whose calls may name several keys or none.
func (j *judgement) withKeysOfValues() *reading {
	if !strings.HasSuffix(j.m.Name, "register") || j.begun.knowsBeginning() {
		return nil
	}
	keys := map[int]string{} // by event
	for n := range j.t.Len(0) {
		p, name := j.t.Pair(0, n), ""
		for _, e := range []*history.Event{p.Invoke, p.Complete} {
			if e != nil {
				eachValue(e.Value, func(v string) { name = cmp.Or(name, nameIn(v, true)) })
			}
		}
		if name == "" && p.F() != "read" {
			return nil
		}
		keys[p.Invoke.Index] = name
		if p.Complete != nil {
			keys[p.Complete.Index] = name
		}
	}
	return j.changed(func(e *history.Event) {
		key, _ := json.Marshal(keys[e.Index]) // a text always has an encoding
		e.Value = fmt.Appendf(nil, "[%s,%s]", key, cmp.Or(string(e.Value), "null"))
	})
}

// returnsValues reports whether an operation returns values that other operations
// have given.
func returnsValues(f string) bool {
	return slices.Contains([]string{"read", "get", "dequeue", "pop", "drain", "delete-min", "poll"}, f)
}

// eachValue calls `use` with the value, or with each element of a list.
func eachValue(v json.RawMessage, use func(string)) {
	if jsonvalue.IsNull(v) || jsonvalue.Elements(v, func(v json.RawMessage) { use(string(v)) }) {
		return
	}
	use(string(v))
}

// eachPart calls `use` with each element of a list, or each value of a map.
func eachPart(v json.RawMessage, use func(string)) {
	jsonvalue.Elements(v, func(v json.RawMessage) { use(string(v)) })
	var members map[string]json.RawMessage
	if json.Unmarshal(v, &members) == nil {
		for _, name := range slices.Sorted(maps.Keys(members)) {
			use(string(members[name]))
		}
	}
}
