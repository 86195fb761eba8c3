package txnlog

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Begin sets the initial value of all registers, given as JSON. If the value is a map
// from keys to values, and no register holds such a map, each key has its own initial
// value. Reads of this value then count as reads of the initial version. In the log, this version is
// Nil. Reads of nil are ignored. Begin returns an error if a transaction wrote
// the initial value, because then it is unclear which version a read of this
// value saw.
func (l *Log) Begin(value string) error {
	of, err := l.initialValues(value)
	if err != nil {
		return err
	}
	initial := slices.Repeat([]Value{Nil}, len(l.Keys)) // by key; Nil until an operation has the value
	for i := range l.Mops {
		m := &l.Mops[i]
		if m.Fun != Write && m.Fun != Read || m.Value == Nil {
			continue
		}
		if initial[m.Key] == Nil && l.FormatValue(m.Value) == of[m.Key] {
			initial[m.Key] = m.Value
		}
		if m.Fun == Write && m.Value == initial[m.Key] {
			return fmt.Errorf("%s writes %s to key %s, which is the initial value: reads of it are ambiguous", l.Name(TxnOf(l, int32(i))), of[m.Key], l.Keys[m.Key])
		}
	}
	for i := range l.Mops {
		switch m := &l.Mops[i]; {
		case m.Fun != Read:
		case m.Value == Nil:
			m.Fun = Blind
		case m.Value == initial[m.Key]:
			m.Value = Nil
		}
	}
	l.Initial = value
	if slices.ContainsFunc(of, func(v string) bool { return v != value }) {
		l.Initial = "its initial value"
	}
	return nil
}

// initialValues returns the initial value of each key.
func (l *Log) initialValues(value string) ([]string, error) {
	out := slices.Repeat([]string{value}, len(l.Keys))
	var byKey map[string]json.RawMessage
	if !strings.HasPrefix(value, "{") || json.Unmarshal([]byte(value), &byKey) != nil {
		return out, nil
	}
	for i := range l.Mops {
		if m := &l.Mops[i]; m.Fun == Write && strings.HasPrefix(l.FormatValue(m.Value), "{") {
			return out, nil
		}
	}
	for i, key := range l.Keys {
		name := key
		if text, err := strconv.Unquote(key); err == nil {
			name = text
		}
		out[i] = string(byKey[name])
		delete(byKey, name)
	}
	for _, name := range slices.Sorted(maps.Keys(byKey)) {
		return nil, fmt.Errorf("--init has the key %s, which no transaction uses", name)
	}
	return out, nil
}
