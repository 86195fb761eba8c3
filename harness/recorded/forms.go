package recorded

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

// otherSpelling doubts answers that probably mean a value that somebody gave, but are
// written differently. For example, some clients write the number 5 and read the text "5".
// To the check, nobody wrote such a value. The same is true for keys.
func otherSpelling(_ context.Context, j *judgement) []doubt {
	models := []string{"register", "cas-register", "fifo-queue", "unordered-queue", "stack", "total-queue",
		"list", "grow-set", "set", "set-full", "broadcast"}
	if !j.invalid() || !slices.Contains(models, j.m.Name) {
		return nil
	}
	s := speller{t: j.t, one: holdsOne(j.m.Name), alike: map[string][]int{}, forms: map[string]map[string][]given{}, exact: map[string]bool{},
		values: map[int]json.RawMessage{}, keys: map[string]string{}, unclear: indexes{}}
	for key, name := range j.t.Keys {
		s.alike[jsonvalue.Plain(name)] = append(s.alike[jsonvalue.Plain(name)], key)
	}
	for key := range j.t.Keys {
		s.readKey(key)
	}
	if s.first.event == nil {
		return nil
	}
	s.first.answer = "if such answers mean what they seem to"
	s.first.other = j.changed(func(e *history.Event) {
		if v := s.values[e.Index]; v != nil {
			e.Value = v
		}
	}).withKeys(s.keys).withUnknown(s.unclear)
	return []doubt{s.first}
}

// speller finds what the answers of a history were meant to be.
type speller struct {
	t     *history.Table
	one   bool                          // an object holds one value
	alike map[string][]int              // the keys, by jsonvalue.Plain
	forms map[string]map[string][]given // by the plain key and value
	exact map[string]bool               // the values that were given to the current key

	first   doubt
	values  map[int]json.RawMessage // by event: its value, respelled
	keys    map[string]string       // the keys that mean another one
	unclear indexes                 // the answers that are errors, or may mean several values
}

// given is a value in the argument of an operation.
type given struct {
	value string
	key   int
	event *history.Event
}

func (s *speller) eachGiven(key int, use func(given)) {
	for n := range s.t.Len(key) {
		e := s.t.Pair(key, n).Invoke
		v := s.t.Value(key, e)
		if _, next, pair := history.SplitPair(v); pair && e.F == "cas" {
			v = next
		}
		if !returnsValues(e.F) {
			eachValue(v, func(v string) { use(given{v, key, e}) })
		}
	}
}

func (s *speller) doubt(e *history.Event, format string, args ...any) {
	if s.first.event == nil {
		s.first = doubt{event: e, question: fmt.Sprintf(format, args...)}
	}
}

func (s *speller) readKey(key int) {
	clear(s.exact)
	s.eachGiven(key, func(g given) {
		s.exact[g.value] = true
		s.exact[string(s.t.Value(key, g.event))] = true // a register may hold a list
	})
	for n := range s.t.Len(key) {
		switch p := s.t.Pair(key, n); {
		case p.F() == "cas":
			s.respell(key, p.Invoke)
			if p.Complete != nil {
				s.respell(key, p.Complete)
			}
		case returnsValues(p.F()) && p.Outcome() == history.OK && !s.dropVersion(key, p.Complete):
			s.respell(key, p.Complete)
		}
	}
}

// dropVersion reports whether an answer is a list or a map around a value that was written.
func (s *speller) dropVersion(key int, e *history.Event) (found bool) {
	whole := s.t.Value(key, e)
	if !s.one || s.exact[string(whole)] {
		return false
	}
	eachPart(whole, func(v string) {
		if !found && s.exact[v] {
			found = true
			s.setValue(key, e, v)
			s.doubt(e, "value: it is %.60s, and only %.60s was written; if the rest is a version or a revision, leave it out", whole, v)
		}
	})
	return found
}

func (s *speller) setValue(key int, e *history.Event, v string) {
	s.values[e.Index] = json.RawMessage(v)
	if name := s.t.Keys[key]; name != "" {
		s.values[e.Index] = fmt.Appendf(nil, "[%s,%s]", name, v)
	}
}

// respell replaces the value of an event, or the elements of a list, by what they mean.
func (s *speller) respell(key int, e *history.Event) {
	whole, differs := s.t.Value(key, e), false
	eachValue(whole, func(v string) { differs = differs || !s.exact[v] && s.meant(key, e, v) != v })
	if !differs {
		return
	}
	var all []string
	eachValue(whole, func(v string) { all = append(all, s.meant(key, e, v)) })
	if whole[0] == '[' {
		s.setValue(key, e, "["+strings.Join(all, ",")+"]")
	} else {
		s.setValue(key, e, all[0])
	}
}

// meant returns the value that v probably stands for, or else v.
func (s *speller) meant(key int, e *history.Event, v string) string {
	if s.exact[v] || v == "null" {
		return v
	}
	name := s.t.Keys[key]
	g, unique := closest(s.formsOf(jsonvalue.Plain(name))[jsonvalue.Plain(v)], key, v)
	if g.event != nil && !unique && e.Kind != history.Invoke {
		s.unclear[e.Index] = true
	}
	if g.event == nil && mayContain(v) {
		s.eachGiven(key, func(part given) {
			if contains(v, part.value) {
				g = part
			}
		})
	}
	switch {
	case g.event == nil && e.F != "cas" && strings.HasPrefix(v, `"`) && provesNothing.MatchString(v):
		s.unclear[e.Index] = true
		s.doubt(e, "value: %.60s looks like an error, and nobody wrote it; want the status fail for a read without an answer", v)
		return v
	case g.event == nil:
		return v
	case g.key != key:
		for _, other := range s.alike[jsonvalue.Plain(name)] {
			s.keys[s.t.Keys[other]] = s.t.Keys[g.key]
		}
		s.doubt(e, "key: it is %.60s, but line %d has the value %.60s for %.60s; want the same form of a key in all lines",
			name, g.event.Line, g.value, s.t.Keys[g.key])
	default:
		s.doubt(e, "value: it has %.60s, but line %d has the value in another form, %.60s; %s", v, g.event.Line, g.value, wantSameForm)
	}
	return g.value
}

// closest chooses among the given values that have the plain form of v. It prefers the
// same key, and then the same digits. unique is false if another value is as close.
func closest(alike []given, key int, v string) (g given, unique bool) {
	for _, near := range []func(given) bool{
		func(g given) bool { return g.key == key },
		func(g given) bool { return g.value == v || g.value == otherForm(v) },
	} {
		if slices.ContainsFunc(alike, near) {
			alike = slices.DeleteFunc(slices.Clone(alike), func(g given) bool { return !near(g) })
		}
	}
	if len(alike) == 0 {
		return given{}, false
	}
	return alike[0], len(alike) == 1
}

// formsOf returns the values that were given to the keys with this plain form.
func (s *speller) formsOf(plainKey string) map[string][]given {
	if s.forms[plainKey] == nil {
		s.forms[plainKey] = map[string][]given{}
		for _, key := range s.alike[plainKey] {
			s.eachGiven(key, func(g given) {
				for _, form := range jsonvalue.PlainForms(g.value) {
					alike := s.forms[plainKey][form]
					if !slices.ContainsFunc(alike, func(known given) bool { return known.key == g.key && known.value == g.value }) {
						s.forms[plainKey][form] = append(alike, g)
					}
				}
			})
		}
	}
	return s.forms[plainKey]
}

// mayContain is true for all answers for which contains can be true.
func mayContain(answer string) bool {
	return strings.HasPrefix(answer, "{") || strings.Contains(answer, "...") || strings.Contains(answer, "…")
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
