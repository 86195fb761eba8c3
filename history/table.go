package history

import (
	"bytes"
	"encoding/json"
	"runtime"
	"slices"
)

// Table lists the calls of the clients by independent key, in the order of
// their invocations. Table does not copy the events, and needs only 8 bytes for
// each call.
type Table struct {
	// Keys are the keys as JSON text, in order of first appearance. If the history
	// has no independent keys, there is one empty key.
	Keys []string

	h     *History
	keyed bool
	first []int32 // for each key, the index of its first call
	calls []span
}

// span has the positions of the events of a call. complete is -1 if there is no completion.
type span struct{ invoke, complete int32 }

// Seal returns the table of a history whose events will not change anymore. From now on,
// NewTable returns this table, so that all checks and measures share it. A copy of a
// History is not sealed.
func (h *History) Seal() (t *Table, err error) {
	h.Table, err = NewTable(h)
	return h.Table, err
}

func (h *History) sealed() bool { return h.Table != nil && h.Table.h == h }

// NewTable matches the invocations and completions of a history. NewTable
// returns the same errors as Pairs and CheckKeys.
func NewTable(h *History) (*Table, error) {
	if h.sealed() {
		return h.Table, nil
	}
	t := &Table{h: h, keyed: Keyed(h)}
	if !t.keyed { // otherwise all operations have a key
		if err := CheckKeys(h); err != nil {
			return nil, err
		}
		t.Keys = []string{""}
	}
	of := t.countCalls()
	t.calls = make([]span, len(of))
	next := slices.Clone(t.first)
	var places byProcess[int32] // of the call in flight
	err := h.pairUp(func(call, at int, p Pair) error {
		place, key := places.of(p.Invoke.Process), of[call]
		if p.Complete == nil {
			*place, t.calls[next[key]] = next[key], span{int32(at), -1}
			next[key]++
		} else if other := t.otherKey(p.Complete, t.Keys[key]); other != nil {
			return p.Complete.malformed("key: %.60s, but event %d invoked this operation on %.60s", other, p.Invoke.Index, t.Keys[key])
		} else {
			t.calls[*place].complete = int32(at)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return t, nil
}

// otherKey returns the key of a completion, or nil if it is equal to the given
// key.
func (t *Table) otherKey(e *Event, key string) json.RawMessage {
	if rest, ok := bytes.CutPrefix(e.Value, []byte("[")); !t.keyed || ok && len(rest) > len(key) && string(rest[:len(key)]) == key && rest[len(key)] == ',' {
		return nil
	}
	if other, _, pair := SplitPair(e.Value); pair && string(other) != key {
		return other
	}
	return nil
}

// keyNumber returns the number of the event's key. A new key gets a new number.
func (t *Table) keyNumber(e *Event, at map[string]int32) int32 {
	if !t.keyed {
		return 0
	}
	key, _, _ := SplitPair(e.Value)
	n, ok := at[string(key)]
	if !ok {
		n = int32(len(t.Keys))
		t.Keys = append(t.Keys, string(key))
		at[string(key)] = n
	}
	return n
}

// countCalls fills in t.Keys and t.first. It returns the number of each call's key.
func (t *Table) countCalls() (of []int32) {
	of, numbers := make([]int32, 0, t.h.likelyCalls()), map[string]int32{}
	for i := range t.h.Events {
		if e := &t.h.Events[i]; e.Kind == Invoke && e.Process != Nemesis {
			of = append(of, t.keyNumber(e, numbers))
		}
	}
	t.first = make([]int32, len(t.Keys)+1)
	for _, k := range of {
		t.first[k+1]++
	}
	for k := range t.Keys {
		t.first[k+1] += t.first[k]
	}
	return of
}

// Len returns the number of calls on a key.
func (t *Table) Len(key int) int { return int(t.first[key+1] - t.first[key]) }

// Pair returns the n-th call on a key.
func (t *Table) Pair(key, n int) Pair {
	at := int(t.first[key]) + n
	if n%readAhead == 0 && len(t.Keys) > 1 {
		t.touch(at, min(at+readAhead, int(t.first[key+1])))
	}
	p := Pair{Invoke: &t.h.Events[t.calls[at].invoke]}
	if c := t.calls[at].complete; c >= 0 {
		p.Complete = &t.h.Events[c]
	}
	return p
}

const readAhead = 64

// touch loads some calls into the cache of the processor. The calls of a key are far apart,
// and this loop waits for many of them at once. This halves the time of most checks.
func (t *Table) touch(from, to int) {
	sum := 0
	for _, call := range t.calls[from:to] {
		for _, at := range [...]int32{call.invoke, call.complete} {
			if e := &t.h.Events[max(at, 0)]; len(e.Value) > 0 {
				sum += int(e.Time) + int(e.Kind) + int(e.Value[0])
			}
		}
	}
	runtime.KeepAlive(sum)
}

// Interval returns the positions of the invocation and the completion of the
// n-th call on a key. `end` is -1 if the call has no completion.
func (t *Table) Interval(key, n int) (begin, end int) {
	call := t.calls[int(t.first[key])+n]
	return int(call.invoke), int(call.complete)
}

// WithoutKey returns a call on a key, with values that do not contain the key.
func (t *Table) WithoutKey(key int, p Pair) Pair {
	invoke := *p.Invoke
	invoke.Value = t.Value(key, p.Invoke)
	out := Pair{Invoke: &invoke}
	if p.Complete != nil {
		complete := *p.Complete
		complete.Value = t.Value(key, p.Complete)
		out.Complete = &complete
	}
	return out
}

// Value returns an event's value without the key.
func (t *Table) Value(key int, e *Event) json.RawMessage {
	return valueWithoutKey(e, t.Keys[key])
}
