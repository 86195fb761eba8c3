package operations

import (
	"bytes"
	"encoding/json"
	"strconv"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

// Rewrite renames the operations of a history and converts their values, so
// that they match the form. The form must fit the history. Rewrite returns an
// error if the model would ignore an answer. The error contains the name of the
// model.
func (f Form) Rewrite(model string, h *history.History, s *Survey) error {
	if f.fitsWithKeys(s) {
		splitKeys(h)
	}
	keyed := history.Keyed(h)
	if err := f.readCalls(model, h, keyed); err != nil {
		return err
	}
	for _, o := range s.Ops {
		e := f.entryFor(o.Name, false)
		switch {
		case e == nil:
		case e.writtenAs != "":
			replaceOp(h, o.Name, e.writtenAs, keyed, e.answer != "", e.convertValue())
		case e.Name != o.Name:
			replaceOp(h, o.Name, e.Name, false, false, nil)
		}
	}
	return nil
}

// splitKeys changes "put [k v], get k {v}" into operations on independent keys.
// After this, each value is [k v].
func splitKeys(h *history.History) {
	open := map[int]json.RawMessage{} // by process: the key of its current call
	for i := range h.Events {
		e := &h.Events[i]
		if e.Process == history.Nemesis {
			continue
		}
		key, _, pair := history.SplitPair(e.Value)
		if e.Kind == history.Invoke {
			if !pair {
				key, e.Value = e.Value, makePair(e.Value, nil)
			}
			open[e.Process] = key
			continue
		}
		if own := open[e.Process]; own != nil && !(pair && bytes.Equal(key, own)) {
			e.Value = makePair(own, e.Value)
		}
	}
}

// makePair returns [key v].
func makePair(key, v json.RawMessage) json.RawMessage {
	if len(v) == 0 {
		v = json.RawMessage("null")
	}
	out := make(json.RawMessage, 0, len(key)+len(v)+3)
	out = append(append(out, '['), key...)
	return append(append(append(out, ','), v...), ']')
}

// replaceOp renames an operation and converts its argument with `change`.
// Independent keys stay as they are. If a completion repeats the argument, the
// repeated argument is converted too. Any other value in a completion is an
// answer, which does not change. If `answers` is true, every value in a
// completion is an answer.
func replaceOp(h *history.History, name, to string, keyed, answers bool, change func(json.RawMessage) json.RawMessage) {
	asked := map[int]string{} // by process: the argument of its current call
	for i := range h.Events {
		e := &h.Events[i]
		if e.Process == history.Nemesis || e.F != name {
			continue
		}
		e.F = to
		if change == nil {
			continue
		}
		key, v, pair := history.SplitPair(e.Value)
		pair = pair && keyed
		if !pair {
			v = e.Value
		}
		if e.Kind == history.Invoke {
			asked[e.Process] = string(v)
		} else if answers || to != "write" && (jsonvalue.IsNull(v) || string(v) != asked[e.Process]) {
			continue
		}
		e.Value = change(v)
		if pair {
			e.Value = makePair(key, e.Value)
		}
	}
}

// convertValue returns a function that converts an argument when an operation
// is changed to another operation. A delete is changed to a write of null. An
// inc is changed to an add of its number, or of 1 if it has no number. A dec is
// changed to an add of the negative number. An element stays as it is, and the result is nil.
func (e *Entry) convertValue() func(json.RawMessage) json.RawMessage {
	if e.asked == element {
		return nil
	}
	sign := map[string]int64{"inc": 1, "dec": -1}[e.Name]
	return func(v json.RawMessage) json.RawMessage {
		if sign == 0 {
			return json.RawMessage("null")
		}
		if jsonvalue.IsNull(v) {
			return strconv.AppendInt(nil, sign, 10)
		}
		n, err := strconv.ParseInt(string(v), 10, 64)
		if err != nil {
			return v // leave the value as it is, so that the checker reports the error
		}
		return strconv.AppendInt(nil, sign*n, 10)
	}
}
