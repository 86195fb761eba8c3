package history

import (
	"bytes"
	"encoding/json"
	"fmt"
	"runtime"
)

// Table lists the calls of the clients by independent key, in the order of
// their invocations. Table does not copy the events, and needs only 8 bytes for
// each call.
type Table struct {
	// Keys are the keys as JSON text, in order of first appearance. If the history
	// has no independent keys, there is one empty key.
	Keys []string

	h        *History
	keyed    bool
	first    []int32 // for each key, the index of its first call
	invoke   []int32 // for each call, the position of its invocation in h.Events
	complete []int32 // for each call, the position of its completion, or -1 if there is none
}

// NewTable matches the invocations and completions of a history. NewTable
// returns the same errors as Pairs and CheckKeys.
func NewTable(h *History) (*Table, error) {
	t := &Table{h: h, keyed: Keyed(h)}
	if !t.keyed { // otherwise all operations have a key
		if err := CheckKeys(h); err != nil {
			return nil, err
		}
	}
	of, err := t.pairUp()
	if err != nil {
		return nil, err
	}
	t.groupByKey(of)
	return t, nil
}

// pairUp fills in the fields invoke and complete, and returns the number of
// each call's key. The calls are in the order of their invocations.
func (t *Table) pairUp() (of []int32, err error) {
	at := map[string]int32{}  // key -> its number
	var open byProcess[int32] // 1 + the number of the call
	calls := len(t.h.Events)/2 + len(t.h.Events)/64
	t.invoke, t.complete, of = make([]int32, 0, calls), make([]int32, 0, calls), make([]int32, 0, calls)
	if !t.keyed {
		t.Keys = []string{""}
	}
	for i := range t.h.Events {
		e := &t.h.Events[i]
		if e.Process == Nemesis {
			continue
		}
		current := open.of(e.Process)
		call, busy := *current-1, *current > 0
		switch {
		case e.Kind == Invoke && busy:
			return nil, &MalformedError{Event: *e, Msg: fmt.Sprintf("the process invokes again while its call of event %d is in flight", t.h.Events[t.invoke[call]].Index)}
		case e.Kind == Invoke:
			*current = int32(len(t.invoke)) + 1
			t.invoke, t.complete = append(t.invoke, int32(i)), append(t.complete, -1)
			of = append(of, t.keyNumber(e, at))
		case !busy:
			return nil, &MalformedError{Event: *e, Msg: "the process has no call in flight that this could complete"}
		default:
			if inv := &t.h.Events[t.invoke[call]]; inv.F != e.F {
				return nil, &MalformedError{Event: *e, Msg: fmt.Sprintf("completes %s, which was invoked at event %d", inv.F, inv.Index)}
			}
			if key := t.otherKey(e, t.Keys[of[call]]); key != nil {
				return nil, &MalformedError{Event: *e, Msg: fmt.Sprintf("key: %.60s, but event %d invoked this operation on %.60s", key, t.h.Events[t.invoke[call]].Index, t.Keys[of[call]])}
			}
			t.complete[call] = int32(i)
			*current = 0
		}
	}
	return of, nil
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

// groupByKey sorts the calls by key with a counting sort. The calls of one key
// keep their order.
func (t *Table) groupByKey(of []int32) {
	t.first = make([]int32, len(t.Keys)+1)
	for _, k := range of {
		t.first[k+1]++
	}
	for k := range t.Keys {
		t.first[k+1] += t.first[k]
	}
	if len(t.Keys) == 1 {
		return
	}
	next := append([]int32(nil), t.first...)
	invoke, complete := make([]int32, len(of)), make([]int32, len(of))
	for i, k := range of {
		invoke[next[k]], complete[next[k]] = t.invoke[i], t.complete[i]
		next[k]++
	}
	t.invoke, t.complete = invoke, complete
}

// Len returns the number of calls on a key.
func (t *Table) Len(key int) int { return int(t.first[key+1] - t.first[key]) }

// Pair returns the n-th call on a key.
func (t *Table) Pair(key, n int) Pair {
	at := int(t.first[key]) + n
	if n%readAhead == 0 && len(t.Keys) > 1 {
		t.touch(at, min(at+readAhead, int(t.first[key+1])))
	}
	p := Pair{Invoke: &t.h.Events[t.invoke[at]]}
	if c := t.complete[at]; c >= 0 {
		p.Complete = &t.h.Events[c]
	}
	return p
}

const readAhead = 64

// touch loads some calls into the cache of the processor. The calls of a key are far apart,
// and this loop waits for many of them at once. This halves the time of most checks.
func (t *Table) touch(from, to int) {
	sum := 0
	for _, positions := range [][]int32{t.invoke[from:to], t.complete[from:to]} {
		for _, at := range positions {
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
	at := int(t.first[key]) + n
	return int(t.invoke[at]), int(t.complete[at])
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
	if !t.keyed {
		return e.Value
	}
	if k, v, ok := SplitPair(e.Value); ok && string(k) == t.Keys[key] {
		return v
	}
	return e.Value
}
