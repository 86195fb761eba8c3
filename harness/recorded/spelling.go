package recorded

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

// otherSpelling returns an error if an answer and an argument probably mean the
// same value, but are written differently. For example, some clients write the
// number 5 and read the text "5". To the check, such an answer would be a value
// that nobody wrote. The same is true for keys.
func otherSpelling(m Model, t *history.Table) (err error) {
	models := []string{"register", "cas-register", "fifo-queue", "unordered-queue", "stack", "total-queue", "list", "grow-set", "set", "set-full"}
	if !slices.Contains(models, m.Name) {
		return nil
	}
	eachGiven := func(key int, use func(v string, e *history.Event)) {
		for n := range t.Len(key) {
			if e := t.Pair(key, n).Invoke; !returnsValues(e.F) {
				eachValue(t.Value(key, e), func(v string) { use(v, e) })
			}
		}
	}
	alike := map[string][]int{} // the keys, by jsonvalue.Plain
	for key, name := range t.Keys {
		plain := jsonvalue.Plain(name)
		alike[plain] = append(alike[plain], key)
	}
	forms := map[string]map[string]*history.Event{} // by the plain key and value
	given := func(key string) map[string]*history.Event {
		if forms[key] == nil {
			forms[key] = map[string]*history.Event{}
			for _, other := range alike[key] {
				eachGiven(other, func(v string, e *history.Event) {
					for _, form := range jsonvalue.PlainForms(v) {
						forms[key][form] = e
					}
				})
			}
		}
		return forms[key]
	}
	exact, one := map[string]bool{}, holdsOne(m.Name)
	for key, name := range t.Keys {
		clear(exact)
		eachGiven(key, func(v string, _ *history.Event) { exact[v] = true })
		for n := range t.Len(key) {
			p := t.Pair(key, n)
			if !returnsValues(p.F()) || p.Outcome() != history.OK {
				continue
			}
			whole := t.Value(key, p.Complete)
			if one && !exact[string(whole)] {
				eachPart(whole, func(v string) {
					if err == nil && exact[v] && v != "null" {
						err = &history.MalformedError{Event: *p.Complete, Msg: fmt.Sprintf("value: it is %.60s, and only %.60s was written; if the rest is a version or a revision, leave it out", whole, v)}
					}
				})
			}
			eachValue(whole, func(v string) {
				if err != nil || exact[v] {
					return
				}
				e := given(jsonvalue.Plain(name))[jsonvalue.Plain(v)]
				if e == nil {
					eachGiven(key, func(given string, whole *history.Event) {
						if contains(v, given) {
							e = whole
						}
					})
				}
				if e == nil && strings.HasPrefix(v, `"`) && provesNothing.MatchString(v) {
					err = &history.MalformedError{Event: *p.Complete, Msg: fmt.Sprintf("value: %.60s looks like an error, and nobody wrote it; want the status fail for a read without an answer", v)}
				}
				if e == nil {
					return
				}
				key, given, pair := history.SplitPair(e.Value)
				if name == "" || !pair {
					given = e.Value
				}
				if name != "" && string(key) != name {
					err = &history.MalformedError{Event: *p.Complete, Msg: fmt.Sprintf("key: it is %.60s, but line %d has the value %.60s for %.60s; want the same form of a key in all lines", name, e.Line, given, key)}
					return
				}
				err = &history.MalformedError{Event: *p.Complete, Msg: fmt.Sprintf("value: it has %.60s, but line %d has the value in another form, %.60s; want the same form in all lines, or use --text-numbers if only numbers differ", v, e.Line, given)}
			})
		}
	}
	return err
}

// contains reports whether an answer is a text that was cut off, like "abc...", or an object
// with more members than the value that was given.
func contains(answer, given string) bool {
	if begin, cut := strings.CutSuffix(strings.Replace(answer, "…", "...", 1), `..."`); cut {
		return strings.HasPrefix(given, begin)
	}
	var members, all map[string]json.RawMessage
	if !strings.HasPrefix(answer, "{") || json.Unmarshal([]byte(given), &members) != nil || json.Unmarshal([]byte(answer), &all) != nil {
		return false
	}
	for name, v := range members {
		if string(all[name]) != string(v) {
			return false
		}
	}
	return len(members) > 0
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
