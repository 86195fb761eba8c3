package reports

import (
	"bytes"
	"encoding/json"
	"fmt"
	"iter"
	"slices"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

// appendLabel writes an operation in a form that is easy to read, like `write
// k3 17`, `read k3 → 16` or `append k3 17, read k4 → [1 2]`.
func (o *operation) appendLabel(b []byte) []byte {
	if f := o.firstEvent().F; f != "txn" {
		b = append(append(b, showControls(f)...), ' ')
	}
	return bytes.TrimSuffix(o.appendWords(b), []byte(" "))
}

// appendWords writes the part that follows the name of the operation.
func (o *operation) appendWords(b []byte) []byte {
	e := o.firstEvent()
	in, out := e.Value, json.RawMessage(nil)
	if o.Done != nil && o.Done.Kind == history.OK {
		out = o.Done.Value
	}
	if e.F == "txn" {
		if out == nil {
			out = in
		}
		start := len(b)
		for step := range elements(out) {
			if len(b) > start {
				b = append(b, ", "...)
			}
			b = appendStep(b, step)
		}
		if len(b) > start {
			return b
		}
	}
	if asked, ok := onlyStep(in, e.F); ok {
		answered, _ := onlyStep(out, e.F)
		return appendLogStep(b, e.F, asked, answered)
	}
	if o.keyed {
		key, value, _ := history.SplitPair(in)
		b = append(appendKey(b, key), ' ')
		in = value
		if k, v, pair := history.SplitPair(out); pair && bytes.Equal(k, key) {
			out = v
		}
	}
	if old, new, pair := history.SplitPair(in); pair && e.F == "cas" {
		return appendPlain(append(appendPlain(b, old), "→"...), new)
	}
	if !jsonvalue.IsNull(in) {
		b = append(appendPlain(b, in), ' ')
	}
	if e.F == "read" && out != nil || len(out) > 0 && !bytes.Equal(in, out) {
		b = appendPlain(append(b, "→ "...), out)
	}
	return bytes.TrimSuffix(b, []byte(" "))
}

// onlyStep returns the arguments of a send or poll of a log, if it has only one step.
func onlyStep(v json.RawMessage, f string) (args []json.RawMessage, ok bool) {
	if f != "send" && f != "poll" || !bytes.HasPrefix(v, []byte(`[["`+f+`"`)) {
		return nil, false
	}
	steps := slices.Collect(elements(v))
	if len(steps) != 1 {
		return nil, false
	}
	return slices.Collect(elements(steps[0]))[1:], true
}

// appendLogStep writes `k2 17 → offset 4` for a send, and `k2 from 4 → [[4 17]]` for a poll.
func appendLogStep(b []byte, f string, asked, answered []json.RawMessage) []byte {
	if len(asked) == 2 {
		b = append(appendKey(b, asked[0]), ' ')
		if f == "poll" {
			b = append(b, "from "...)
		}
		b = append(appendPlain(b, asked[1]), ' ')
	}
	if f == "poll" && len(answered) == 1 {
		logs := answered[0]
		if _, list, _ := bytes.Cut(logs, []byte(":")); len(asked) == 2 && len(list) > 1 && !bytes.Contains(list, []byte(":")) {
			logs = list[:len(list)-1] // the key is the one that was asked for
		}
		return appendPlain(append(b, "→ "...), logs)
	}
	if len(answered) == 2 {
		if offset, _, pair := history.SplitPair(answered[1]); pair && !jsonvalue.IsNull(offset) && len(asked) == 2 && !bytes.Equal(asked[1], answered[1]) {
			return appendPlain(append(b, "→ offset "...), offset)
		}
	}
	return b
}

// appendStep writes a micro-operation of a transaction, like ["r", 3, [1, 2]].
func appendStep(b []byte, step json.RawMessage) []byte {
	var parts [3]json.RawMessage
	n := 0
	for v := range elements(step) {
		if n == len(parts) {
			return appendPlain(b, step)
		}
		parts[n] = v
		n++
	}
	if n < len(parts) {
		return appendPlain(b, step)
	}
	f, key, value := string(parts[0]), parts[1], parts[2]
	switch f {
	case `"r"`:
		b = appendKey(append(b, "read "...), key)
		if jsonvalue.IsNull(value) {
			return b
		}
		return appendPlain(append(b, " → "...), value)
	case `"w"`:
		b = append(b, "write "...)
	default:
		b = append(appendPlain(b, parts[0]), ' ')
	}
	return appendPlain(append(appendKey(b, key), ' '), value)
}

// elements returns the elements of a JSON list. If v is not a
// list, there are no elements.
func elements(v json.RawMessage) iter.Seq[json.RawMessage] {
	return func(yield func(json.RawMessage) bool) {
		if len(v) < 2 || v[0] != '[' {
			return
		}
		depth, start := 0, 1
		for i := 1; i < len(v); i++ {
			switch c := v[i]; {
			case c == '"':
				i = endOfString(v, i)
			case depth == 0 && (c == ',' || c == ']'):
				if i > start && !yield(v[start:i]) {
					return
				}
				start = i + 1
			case c == '[' || c == '{':
				depth++
			case c == ']' || c == '}':
				depth--
			}
		}
	}
}

// appendKey writes a key. If the key is a number, appendKey puts a letter
// before it, so that the key does not look like a value.
func appendKey(b []byte, key json.RawMessage) []byte {
	if len(key) > 0 && (key[0] == '-' || key[0] >= '0' && key[0] <= '9') {
		b = append(b, 'k')
	}
	return appendPlain(b, key)
}

// longList is the largest number of list elements in a label. If a list is
// longer, the label has only the first longList/2 and the last longList/2
// elements.
const longList = 24

// appendPlain writes a JSON value without its punctuation, like [1 2 3] or
// "from 1 to 2".
func appendPlain(b []byte, v json.RawMessage) []byte {
	if first, last, n := shorten(v); n > longList {
		b = append(appendPlain(b, first), " … "...)
		return fmt.Appendf(appendPlain(b, last), " (%s)", humanize.Count(n, "element"))
	}
	start := len(b)
	for i := 0; i < len(v); i++ {
		switch c := v[i]; c {
		case '"':
			end := endOfString(v, i)
			text := v[i+1 : end]
			if len(text) == 0 || bytes.ContainsAny(text, ` ,:[]{}\`) {
				text = v[i:min(end+1, len(v))]
			}
			b = append(b, text...)
			i = end
		case ',':
			if len(v) > 1 && v[0] == '{' {
				b = append(b, ',')
			}
			b = append(b, ' ')
		case ':':
			b = append(b, ' ')
		case '{', '}', ' ', '\n', '\t', '\r':
		default:
			b = append(b, c)
		}
	}
	if text := b[start:]; !plainASCII(string(text)) {
		b = append(b[:start], showControls(string(text))...)
	}
	return b
}

// shorten returns the first and the last elements of a list, and the number of
// all elements. For a short list, first and last are nil.
func shorten(v json.RawMessage) (first, last json.RawMessage, n int) {
	if len(v) < 2*longList || v[0] != '[' {
		return nil, nil, 0
	}
	var ends [longList / 2]int // positions of the last elements
	at, head := 1, 0
	for e := range elements(v) {
		ends[n%len(ends)] = at
		at += len(e) + 1
		n++
		if n == longList/2 {
			head = at - 1
		}
	}
	if n <= longList {
		return nil, nil, n
	}
	return v[:head], v[ends[n%len(ends)]:], n
}

// endOfString returns the position of the quote that ends a JSON string.
func endOfString(v []byte, start int) int {
	for i := start + 1; i < len(v); i++ {
		switch v[i] {
		case '\\':
			i++
		case '"':
			return i
		}
	}
	return len(v)
}
