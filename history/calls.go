package history

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/capstan-dev/capstan/internal/humanize"
)

// Call is one operation, with its argument and its result decoded.
type Call[In, Out any] struct {
	Process int
	F, Node string
	// Key is the independent key as JSON text. Key is empty if the history has
	// no keys.
	Key string
	In  In
	// Out is the result. Out is decoded only if the outcome is OK.
	Out        Out
	Start, End time.Duration // End is Forever if the outcome is Info
	Outcome    Kind          // OK, Fail or Info
	// Invoke and Complete are the indexes of the events. An index is -1 if
	// there is no such event.
	Invoke, Complete int
	Err              string
}

// Calls returns the calls of the clients, in the order of their invocations,
// with their JSON values decoded. A null becomes the zero value. If the history
// has independent keys (see Keyed), the values are decoded without the key.
func Calls[In, Out any](h *History) ([]Call[In, Out], error) {
	pairs, err := Pairs(h)
	if err != nil {
		return nil, err
	}
	if err := CheckKeys(h); err != nil {
		return nil, err
	}
	keyed := Keyed(h)
	calls := make([]Call[In, Out], len(pairs))
	for i, p := range pairs {
		calls[i], err = decodeCall[In, Out](p, keyed)
		if err != nil {
			return nil, err
		}
	}
	return calls, nil
}

func decodeCall[In, Out any](p Pair, keyed bool) (Call[In, Out], error) {
	first := p.firstEvent()
	c := Call[In, Out]{
		Process: first.Process, F: first.F, Node: first.Node,
		Start: first.Time, End: Forever, Outcome: p.Outcome(), Invoke: -1, Complete: -1,
	}
	if keyed {
		key, _, _ := SplitPair(first.Value)
		c.Key = string(key)
	}
	if e := p.Invoke; e != nil {
		c.Invoke = e.Index
		if err := decodeValue(valueWithoutKey(e, c.Key), &c.In); err != nil {
			return c, fmt.Errorf("decode value of event %d (%s %s): %w", e.Index, e.Kind, humanize.Name(e.F), err)
		}
	}
	if e := p.Complete; e != nil {
		c.Complete, c.Err = e.Index, e.Err
		if c.Node == "" {
			c.Node = e.Node
		}
		if e.Kind != Info {
			c.End = e.Time
		}
		if e.Kind == OK {
			if err := decodeValue(valueWithoutKey(e, c.Key), &c.Out); err != nil {
				return c, fmt.Errorf("decode value of event %d (%s %s): %w", e.Index, e.Kind, humanize.Name(e.F), err)
			}
		}
	}
	return c, nil
}

func decodeValue(value json.RawMessage, into any) error {
	if isNull(value) {
		return nil
	}
	if raw, ok := into.(*json.RawMessage); ok {
		*raw = value
		return nil
	}
	return json.Unmarshal(value, into)
}
