package history

import (
	"encoding/json"
	"slices"
)

// KeyHistory is the history of one independent key.
type KeyHistory struct {
	// Key is the key as JSON text, e.g. 3 or "a".
	Key string
	// History contains the events of the clients, without the key in their
	// values. The indexes and times are the same as in the whole history.
	History *History
}

// Keyed reports whether the operations are on independent keys, so that their
// values have the form [key, value]. If the file has no field for the key,
// Keyed looks at the values of all invocations, or of all completions if there
// are no invocations. A history without keys can also have pairs as values.
// These rules recognize such a history:
//
//   - Reads of a single register have null, and reads of a set do not all have
//     two elements.
//   - The value of a cas must be a pair [old, new] after the key.
//   - A transaction of two operations has a list in the place of the key.
//
// If a key is a list, a map or null, it counts as a key only if some read was
// invoked with [key, null].
func Keyed(h *History) bool {
	if h.HasKeys || h.sealed() {
		return h.HasKeys || h.Table.keyed
	}
	some, odd, asks := false, false, false
	only := CompletionOnly(h)
	for i := range h.Events {
		e := &h.Events[i]
		if e.Process == Nemesis || !only && e.Kind != Invoke {
			continue
		}
		key, ok := keyOf(e)
		if !ok {
			return false
		}
		some = true
		odd = odd || key[0] == '[' || key[0] == '{' || key[0] == 'n'
		asks = asks || asksKey(e)
	}
	return some && (!odd || asks)
}

// KeysGuessed returns true if only the form of the values shows that the
// operations are on independent keys. The keys are certain if the file has a
// field for them, or if a read was invoked with [key, null].
func KeysGuessed(h *History) bool {
	return !h.HasKeys && Keyed(h) && !slices.ContainsFunc(h.Events, func(e Event) bool {
		_, value, ok := SplitPair(e.Value)
		return e.Process != Nemesis && e.Kind == Invoke && ok && isNull(value)
	})
}

// keyOf returns the key of an event, or false if the event certainly has none.
func keyOf(e *Event) (json.RawMessage, bool) {
	key, value, ok := SplitPair(e.Value)
	if ok && e.F == "cas" {
		_, _, ok = SplitPair(value)
	}
	return key, ok
}

// asksKey returns true for the invocation of a read with [key, null]. Only
// histories with independent keys have such invocations.
func asksKey(e *Event) bool {
	if e.Process == Nemesis || e.Kind != Invoke || e.F != "read" {
		return false
	}
	_, value, ok := SplitPair(e.Value)
	return ok && isNull(value)
}

// CheckKeys returns a *MalformedError if some operations have a key and others
// certainly have none. In this case it is unclear which object the operations
// without a key used.
func CheckKeys(h *History) error {
	if h.HasKeys {
		return nil
	}
	asked := false
	var without *Event
	for i := range h.Events {
		e := &h.Events[i]
		if e.Process == Nemesis || e.Kind != Invoke {
			continue
		}
		asked = asked || asksKey(e)
		if _, ok := keyOf(e); !ok && without == nil {
			without = e
		}
		if asked && without != nil {
			return &MalformedError{Event: *without, Msg: "it has no key, but other operations have; want [key, value] in all of them"}
		}
	}
	return nil
}

// SplitKeys returns one history for each key, in the order in which the keys
// first appear. The histories do not have the events of the nemesis. If the
// history has no keys, SplitKeys returns the whole history with an empty key.
func SplitKeys(h *History) []KeyHistory {
	if !Keyed(h) {
		return []KeyHistory{{History: h}}
	}
	of, keys, counts := keysOf(h)
	out := make([]KeyHistory, len(keys))
	for k := range out {
		out[k] = KeyHistory{Key: keys[k], History: &History{Events: make([]Event, 0, counts[k]), Cut: h.Cut}}
	}
	for i, k := range of {
		if k < 0 {
			continue
		}
		e := h.Events[i]
		e.Value = valueWithoutKey(&e, keys[k])
		out[k].History.Events = append(out[k].History.Events, e)
	}
	return out
}

// keysOf returns the keys in the order in which they first appear, and how many
// events each key has. `of` contains, for each event, the position of its key
// in `keys`, or -1 for events without a key, like those of the nemesis.
func keysOf(h *History) (of []int32, keys []string, counts []int) {
	of = make([]int32, len(h.Events))
	at := map[string]int32{}  // key -> its number
	open := map[int]int32{}   // process -> number of its key
	only := CompletionOnly(h) // then each event has its own key
	for i := range h.Events {
		e := &h.Events[i]
		of[i] = -1
		if e.Process == Nemesis {
			continue
		}
		k, busy := open[e.Process]
		if e.Kind == Invoke || only || !busy {
			key, _, ok := SplitPair(e.Value)
			if !ok {
				continue
			}
			k, ok = at[string(key)]
			if !ok {
				k = int32(len(keys))
				at[string(key)] = k
				keys, counts = append(keys, string(key)), append(counts, 0)
			}
			open[e.Process] = k
		}
		of[i] = k
		counts[k]++
	}
	return of, keys, counts
}

// valueWithoutKey returns the event's value without the key. If a completion
// did not repeat the key, valueWithoutKey returns the value unchanged.
func valueWithoutKey(e *Event, key string) json.RawMessage {
	if key == "" {
		return e.Value
	}
	if k, v, ok := SplitPair(e.Value); ok && string(k) == key {
		return v
	}
	return e.Value
}

// SplitPair returns the two elements of a JSON array like [key, value]. `ok` is
// false for any other value.
func SplitPair(v json.RawMessage) (a, b json.RawMessage, ok bool) {
	if len(v) == 0 || v[0] != '[' {
		return nil, nil, false
	}
	if i := skipSimple(v, 1); i > 1 && i+2 < len(v) && v[i] == ',' && v[len(v)-1] == ']' && skipSimple(v, i+1) == len(v)-1 {
		return v[1:i], v[i+1 : len(v)-1], true
	}
	i, ok := skipValue(v, 1)
	if ok && i < len(v) && v[i] == ',' {
		j, ok := skipValue(v, i+1)
		if ok && j == len(v)-1 && v[j] == ']' {
			return v[1:i], v[i+1 : j], true
		}
	}
	if ok && i < len(v) && (v[i] == ']' || v[i] == ',') && !slices.ContainsFunc(v, isBlank) {
		return nil, nil, false
	}
	var parts []json.RawMessage
	if json.Unmarshal(v, &parts) != nil || len(parts) != 2 {
		return nil, nil, false
	}
	return parts[0], parts[1], true
}

// skipSimple is a faster skipValue for natural numbers, null and plain texts. For any
// other value, it returns i.
func skipSimple(b []byte, i int) int {
	switch {
	case i == len(b):
	case b[i] == '0':
		return i + 1
	case b[i] == 'n':
		i, _ = skipWord(b, i, "null")
	case b[i] != '"':
		return skipDigits(b, i)
	default:
		if end := skipPlain(b, i+1); end < len(b) && b[end] == '"' {
			return end + 1
		}
	}
	return i
}
