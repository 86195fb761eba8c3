package kafka

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

func (c *check) decodeCall(p history.Pair) error {
	o := op{Pair: p}
	e := p.Invoke
	if e == nil || p.Complete != nil && !jsonvalue.IsNull(p.Complete.Value) {
		e = p.Complete
	}
	switch f := p.F(); f {
	case "crash", "debug-topic-partitions":
		return nil
	case "assign", "subscribe":
		o.subscribes = f == "subscribe"
		c.subscribers = c.subscribers || o.subscribes
		c.ops = append(c.ops, o)
		return nil
	}
	o.steps, o.answered = true, e == p.Complete
	malformed := func() error {
		return fmt.Errorf("event %d (%s %s) has the value %.60s, want a list of [send key value] and [poll]",
			e.Index, e.Kind, humanize.Name(e.F), e.Value)
	}
	var asked []byte
	if p.Invoke != nil {
		asked, _ = inside(p.Invoke.Value, '[')
	}
	steps, ok := inside(e.Value, '[')
	if !ok && !jsonvalue.IsNull(e.Value) {
		return malformed()
	}
	told, count := p.Outcome() == history.Fail, 0
	if o.answered && c.decodePlainPoll(&o, e.Value) {
		steps, told = []byte(`["poll"]`), true // the loop only needs the invocation, which may name an offset
	}
	for ; len(steps) > 0; count++ {
		var text, question []byte
		text, steps = cutItem(steps)
		question, asked = cutItem(asked)
		s, ok := parseStep(text)
		if !ok {
			return malformed()
		}
		q, _ := parseStep(question)
		if err := c.decodeStep(&o, s, q, &told); err != nil {
			return fmt.Errorf("event %d (%s %s): %w", e.Index, e.Kind, humanize.Name(e.F), err)
		}
	}
	if o.seeks && count > 1 {
		return fmt.Errorf("event %d (%s %s): [poll key offset] must be the only step of its operation",
			e.Index, e.Kind, humanize.Name(e.F))
	}
	o.blind = o.asks && !told && !o.seeks
	c.blind = c.blind || o.blind
	c.ops = append(c.ops, o) // it has room for all calls, so messages can point into it
	return c.indexMessages(&c.ops[len(c.ops)-1])
}

// step is a micro-operation.
type step struct {
	text, name []byte
	args       [2]json.RawMessage
	n          int // the number of arguments
}

func parseStep(text []byte) (s step, ok bool) {
	rest, ok := inside(text, '[')
	s.name, rest = cutItem(rest)
	s.text, s.name = text, bytes.TrimPrefix(bytes.Trim(s.name, `"`), []byte(":"))
	for ; len(rest) > 0; s.n++ {
		s.args[min(s.n, 1)], rest = cutItem(rest)
	}
	return s, ok
}

// decodeStep decodes one micro-operation. `asked` is the same step in the
// invocation. If the micro-operation is a poll whose result is known, decodeStep
// sets `answered` to true.
func (c *check) decodeStep(o *op, s, asked step, answered *bool) (err error) {
	switch {
	case string(s.name) == "send" && s.n == 2:
		r, v := record{offset: -1}, s.args[1]
		if offset, inner, pair := history.SplitPair(v); pair && !(asked.n == 2 && sameList(asked.args[1], v)) {
			r.offset, err = parseOffset(offset)
			if err != nil {
				return err
			}
			v = inner
		}
		r.message = c.messageNumber(c.keyNumber(s.args[0]), c.valueNumber(v))
		o.sends = append(o.sends, r)
		return nil
	case string(s.name) == "abort" && s.n == 0:
		return nil
	case string(s.name) == "rebalance" && s.n == 1:
		c.noteRebalances(o, s.args[0])
		return nil
	case string(s.name) == "poll" && (s.n <= 1 || s.n == 2 && asked.n == 2):
		o.asks = true
		if string(asked.name) == "poll" && asked.n == 2 {
			o.seeks, o.key = true, c.keyNumber(asked.args[0])
			o.from, err = parseOffset(asked.args[1])
		}
		if err != nil || s.n != 1 || !o.answered {
			return err
		}
		*answered = true
		return c.decodePoll(o, s.args[0])
	}
	return fmt.Errorf("the value has %.60s, want [send key value] or [poll]", s.text)
}

// noteRebalances records the keys that a log of rebalances names, in any field "keys".
func (c *check) noteRebalances(o *op, log []byte) {
	items, isMap := inside(log, '{')
	if !isMap {
		items, _ = inside(log, '[')
	}
	for len(items) > 0 {
		var item, keys []byte
		item, items = cutItem(items)
		if !isMap || string(item) != `"keys"` {
			c.noteRebalances(o, item)
			continue
		}
		keys, items = cutItem(items)
		jsonvalue.Elements(keys, func(key json.RawMessage) {
			c.rebalanced[rebalance{o.Complete, humanize.Name(string(keyName(key)))}] = true
		})
	}
}

// assignedKeys returns the keys of an assign that have a log, and whether it seeks to their beginning.
func (c *check) assignedKeys(o *op) (keys map[int32]bool, seeks bool) {
	keys = map[int32]bool{}
	list := cmp.Or(o.Invoke, o.Complete).Value
	for _, e := range []*history.Event{o.Invoke, o.Complete} {
		var marked struct {
			Keys json.RawMessage `json:"seek-to-beginning"`
		}
		if e != nil && bytes.HasPrefix(e.Value, []byte("{")) && json.Unmarshal(e.Value, &marked) == nil && marked.Keys != nil {
			list, seeks = marked.Keys, true
		}
	}
	jsonvalue.Elements(list, func(key json.RawMessage) {
		if n, used := c.keys[string(keyName(key))]; used {
			keys[n] = true
		}
	})
	return keys, seeks
}

func sameList(a, b json.RawMessage) bool {
	return len(a) > 0 && a[0] == '[' && jsonvalue.Canonical(a) == jsonvalue.Canonical(b)
}

// decodePoll decodes the result of a poll: {key [[offset value] ...]}.
func (c *check) decodePoll(o *op, answer json.RawMessage) error {
	logs, ok := inside(answer, '{')
	if !ok && !jsonvalue.IsNull(answer) {
		return fmt.Errorf("a poll answered %.60s, want {key [[offset value] ...]}", answer)
	}
	for len(logs) > 0 {
		var name, list []byte
		name, logs = cutItem(logs)
		list, logs = cutItem(logs)
		key := c.keyNumber(name)
		pairs, ok := inside(list, '[')
		if !ok && !jsonvalue.IsNull(list) {
			return fmt.Errorf("a poll answered %.60s for key %s, want [[offset value] ...]", list, c.logs[key].name)
		}
		for len(pairs) > 0 {
			var pair []byte
			pair, pairs = cutItem(pairs)
			offset, v, ok := history.SplitPair(pair)
			n, err := parseOffset(offset)
			if !ok || err != nil {
				return fmt.Errorf("a poll answered %.60s, want [offset value] with a natural number for an offset", pair)
			}
			o.polls = append(o.polls, record{c.messageNumber(key, c.valueNumber(v)), n})
		}
	}
	return nil
}

// decodePlainPoll decodes the usual poll in one pass: the only step of its operation,
// without blanks, and with small values. It returns false for all other values.
func (c *check) decodePlainPoll(o *op, v []byte) bool {
	polls := c.scratch[:0]
	v, ok := bytes.CutPrefix(v, []byte(`[["poll",{`))
	for ok && string(v) != "}]]" {
		name, rest, found := bytes.Cut(bytes.TrimPrefix(v, []byte(",")), []byte(":["))
		if !found || len(name) < 3 || len(bytes.Trim(name[1:len(name)-1], "0123456789")) > 0 {
			return false
		}
		key := c.keyNumber(name)
		for v = rest; len(v) > 0 && v[0] == '['; {
			offset, i := natural(v, 1, ',')
			value, end := natural(v, i, ']')
			if end >= len(v) || value >= c.small {
				return false
			}
			polls = append(polls, record{c.messageNumber(key, int32(value)), offset})
			v = v[end:]
			if v[0] == ',' {
				v = v[1:]
			}
		}
		v, ok = bytes.CutPrefix(v, []byte("]"))
	}
	c.scratch = polls
	if ok {
		o.polls = slices.Clone(polls)
	}
	return ok
}

// natural returns the number at v[i], and the position after the byte `end`, which must
// follow it. If the text is different, the position is len(v).
func natural(v []byte, i int, end byte) (n int64, next int) {
	for next = i; next < len(v) && v[next]-'0' <= 9; next++ {
		n = 10*n + int64(v[next]-'0')
	}
	if next == i || next-i > 18 || next == len(v) || v[next] != end {
		return 0, len(v)
	}
	return n, next + 1
}

// inside returns the text between the brackets of a JSON list or object.
func inside(v []byte, bracket byte) (items []byte, ok bool) {
	v = bytes.TrimSpace(v)
	if len(v) < 2 || v[0] != bracket {
		return nil, false
	}
	return bytes.TrimSpace(v[1 : len(v)-1]), true
}

// cutItem returns the first item of a list without brackets. In an object, names
// and values are items. encoding/json would take most of the time of the check.
func cutItem(items []byte) (first, rest []byte) {
	depth := 0
	for i := 0; i < len(items); i++ {
		switch items[i] {
		case '"':
			for i++; i < len(items) && items[i] != '"'; i++ {
				if items[i] == '\\' {
					i++
				}
			}
		case '[', '{':
			depth++
		case ']', '}':
			depth--
		case ',', ':':
			if depth == 0 {
				return bytes.TrimSpace(items[:i]), items[i+1:]
			}
		}
	}
	return bytes.TrimSpace(items), nil
}

// parseOffset decodes an offset. If the offset is null, it is unknown, and
// parseOffset returns -1.
func parseOffset(v json.RawMessage) (int64, error) {
	if jsonvalue.IsNull(v) {
		return -1, nil
	}
	n, err := strconv.ParseInt(string(v), 10, 64)
	if err != nil || n < 0 {
		return 0, fmt.Errorf("offset %.40s, want a natural number", v)
	}
	return n, nil
}

// keyName returns a key without quotes. The keys of JSON objects are strings,
// so 1 and "1" are the same key.
func keyName(v []byte) []byte {
	if len(v) < 2 || v[0] != '"' {
		return v
	}
	if bytes.IndexByte(v, '\\') >= 0 {
		var plain string
		if json.Unmarshal(v, &plain) == nil {
			return []byte(plain)
		}
	}
	return v[1 : len(v)-1]
}

func (c *check) keyNumber(v json.RawMessage) int32 {
	v = keyName(v)
	n, ok := c.keys[string(v)]
	if !ok {
		text := string(v)
		n = int32(len(c.logs))
		c.keys[text] = n
		c.logs = append(c.logs, partition{name: humanize.Name(text)})
	}
	return n
}

// valueNumber returns the number of a value. A small natural number stands for itself,
// so that neighbours in a log are neighbours in memory.
func (c *check) valueNumber(v json.RawMessage) int32 {
	n, err := strconv.ParseInt(string(v), 10, 64)
	if err != nil {
		n, err = strconv.ParseInt(jsonvalue.Canonical(v), 10, 64)
	}
	if err == nil && n >= 0 && n < c.small {
		return int32(n)
	}
	return int32(c.small) + c.names.NumberOf(v)
}

func (c *check) valueText(value int32) string {
	if int64(value) < c.small {
		return strconv.Itoa(int(value))
	}
	return c.names.Text(value - int32(c.small))
}

func (c *check) messageNumber(key, value int32) int32 {
	id := identity{key, value}
	for int(id.value) >= len(c.byValue) {
		c.byValue = append(c.byValue, 0)
	}
	n := int32(len(c.messages))
	switch first := c.byValue[id.value] - 1; {
	case first < 0:
		c.byValue[id.value] = n + 1
	case c.messages[first].key == key:
		return first
	default:
		if known, ok := c.shared[id]; ok {
			return known
		}
		c.shared[id] = n
	}
	c.messages = append(c.messages, message{identity: id, sent: -1, last: -1})
	return n
}

// indexMessages records which messages an operation sent and polled.
func (c *check) indexMessages(o *op) error {
	for _, r := range o.sends {
		m := &c.messages[r.message]
		if o.Outcome() != history.Fail {
			c.d.Sent++
		}
		if o.Outcome() == history.OK {
			c.d.Acknowledged++
		}
		if m.send != nil && m.send.Outcome() != history.Fail && o.Outcome() != history.Fail {
			return fmt.Errorf("%s is sent by %s and by %s; messages must be unique", c.describeMessage(r.message), describeEvent(cmp.Or(m.send.Invoke, m.send.Complete)), describeEvent(cmp.Or(o.Invoke, o.Complete)))
		}
		if m.send == nil || o.Outcome() != history.Fail {
			m.send = o
			if o.Invoke != nil {
				m.sent = o.Invoke.Index
			}
		}
	}
	for _, r := range o.polls {
		c.d.Polled++
		m := &c.messages[r.message]
		if m.polled == nil || o.Complete.Index < m.last && o.Complete.Index < m.polled.Index {
			m.polled = o.Complete
		}
		m.last = max(m.last, o.Complete.Index)
		m.consumed = m.consumed || o.Outcome() == history.OK
		m.maybeConsumed = m.maybeConsumed || o.Outcome() == history.Info
	}
	return nil
}
