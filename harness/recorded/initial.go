package recorded

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/checker/consistency"
	"github.com/capstan-dev/capstan/checker/linear"
	"github.com/capstan-dev/capstan/checker/txn"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

// fillers returns the operation that gives each kind of object its first content.
func fillers() map[string]string {
	return map[string]string{
		"register": "write", "cas-register": "write", "number": "write", "kv": "put",
		"set": "add", "set-full": "add", "broadcast": "add", "grow-set": "add", "add-remove-set": "add", "list": "append",
		"fifo-queue": "enqueue", "unordered-queue": "enqueue", "total-queue": "enqueue", "stack": "push", "priority-queue": "insert",
		"counter": "add", "g-counter": "add", "pn-counter": "add", "add-and-get": "add",
		txn.ListAppend: "append", txn.SetAdd: "add", "txn": "append",
	}
}

// holdsOne reports whether an object holds one value, and not several elements.
func holdsOne(model string) bool {
	return strings.HasSuffix(model, "register") || strings.HasSuffix(model, "counter") || slices.Contains([]string{"number", "kv", "add-and-get"}, model)
}

// knowsBeginning reports whether the user said what the objects held at first.
func (o Options) knowsBeginning() bool { return o.Init != "" || o.begun }

// initByEvents reports whether begin adds the content in Init to the history. A register
// with one initial value for all keys needs no events.
func (o Options) initByEvents(model string) bool {
	registers := slices.Contains([]string{"register", "cas-register", "number"}, model)
	return o.Init != "" && fillers()[model] != "" && (!registers || strings.HasPrefix(o.Init, "{"))
}

// begin adds operations before the history that give each object its content from
// Options.Init. Their indexes are negative. The returned options have no Init then.
func (o Options) begin(m Model, h *history.History) (Options, *history.History, error) {
	if !o.initByEvents(m.Name) {
		return o, h, nil
	}
	t, err := history.NewTable(h)
	if err != nil && !history.CompletionOnly(h) {
		return o, h, nil // the check itself returns this error
	}
	b := filler{h: h, f: fillers()[m.Name], process: 1}
	for i := range h.Events {
		b.process = max(b.process, h.Events[i].Process+1)
	}
	switch {
	case m.Name == "txn" || isolationKind(m.Name):
		err = b.fillKeys(o.Init, m.Name)
	case err != nil:
		return o, h, errors.New("--init: the history has no invocations, so it is unknown what came first")
	default:
		var each map[string]json.RawMessage
		each, err = initByKey(o.Init, m.Name, t)
		if each == nil {
			return o, h, err
		}
		if o.Consistency != "" && o.Consistency != consistency.Linearizable && holdsOne(m.Name) {
			return o, h, fmt.Errorf("--init by key does not go with --consistency %s; want one value for all keys", o.Consistency)
		}
		for _, key := range t.Keys {
			if v := each[key]; v != nil {
				err = errors.Join(err, b.fill(key, v, m.Name))
			}
		}
	}
	if err != nil {
		return o, h, err
	}
	if holdsOne(m.Name) && o.nilMatchesAny() {
		o.Nil = linear.NilWildcard
	}
	o.Init, o.begun = "", true
	return o, b.history(), nil
}

// initByKey returns the content of each key. The result is nil if Init is one value for
// all registers, and the value is a map.
func initByKey(init, model string, t *history.Table) (map[string]json.RawMessage, error) {
	out := map[string]json.RawMessage{}
	if !strings.HasPrefix(init, "{") {
		for _, key := range t.Keys {
			out[key] = json.RawMessage(init)
		}
		return out, nil
	}
	for key := range t.Keys {
		for n := range t.Len(key) {
			if p := t.Pair(key, n); holdsOne(model) && p.F() == "write" && strings.HasPrefix(string(t.Value(key, p.Invoke)), "{") {
				return nil, nil
			}
		}
	}
	var given map[string]json.RawMessage
	if err := json.Unmarshal([]byte(init), &given); err != nil {
		return nil, fmt.Errorf("--init: %w", err)
	}
	for _, name := range slices.Sorted(maps.Keys(given)) {
		key := name
		if !slices.Contains(t.Keys, key) {
			key = otherForm(name)
		}
		if !slices.Contains(t.Keys, key) {
			return nil, fmt.Errorf("--init has the key %s, which no operation uses", name)
		}
		v, err := history.Canonical(given[name])
		if err != nil {
			return nil, fmt.Errorf("--init: key %s: %w", name, err)
		}
		out[key] = v
	}
	return out, nil
}

// filler collects the operations that fill the objects.
type filler struct {
	h       *history.History
	f       string
	process int
	events  []history.Event
}

func (b *filler) call(f string, value json.RawMessage) {
	for _, kind := range []history.Kind{history.Invoke, history.OK} {
		if kind == history.OK || !history.CompletionOnly(b.h) {
			b.events = append(b.events, history.Event{Process: b.process, Kind: kind, F: f, Value: value})
		}
	}
}

// fill adds the operations for one key. key is empty if the history has no keys.
func (b *filler) fill(key string, content json.RawMessage, model string) error {
	use := func(v json.RawMessage) {
		if key != "" {
			v = fmt.Appendf(nil, "[%s,%s]", key, v)
		}
		b.call(b.f, v)
	}
	if holdsOne(model) {
		use(content)
	} else if !jsonvalue.IsNull(content) && !jsonvalue.Elements(content, use) {
		return fmt.Errorf("--init %s: want a list of the first elements, like [1,2]", content)
	}
	return nil
}

// fillKeys adds one transaction that fills all keys. Every read must then contain the
// first elements of its key.
func (b *filler) fillKeys(init, model string) error {
	var given map[string]json.RawMessage
	if err := json.Unmarshal([]byte(init), &given); err != nil {
		return fmt.Errorf(`--init %s: want the first elements of each key, like {"x":[1,2]}`, init)
	}
	var steps []string
	first := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(given)) {
		key := name
		if !json.Valid([]byte(name)) {
			key = otherForm(name)
		}
		v, err := history.Canonical(given[name])
		if err != nil {
			return fmt.Errorf("--init: key %s: %w", name, err)
		}
		if !jsonvalue.Elements(v, func(e json.RawMessage) {
			steps, first[key] = append(steps, fmt.Sprintf(`["%s",%s,%s]`, b.f, key, e)), append(first[key], string(e))
		}) {
			return fmt.Errorf("--init: key %s has %s, want a list of its first elements", name, v)
		}
	}
	for i := range b.h.Events {
		e := &b.h.Events[i]
		if e.Process == history.Nemesis || e.Kind != history.OK {
			continue
		}
		var all [][]json.RawMessage
		if json.Unmarshal(e.Value, &all) != nil {
			continue // the check itself reports this
		}
		for _, s := range all {
			if len(s) == 3 && strings.Trim(string(s[0]), `":`) == "r" && !beginsWith(s[2], first[string(s[1])], model) {
				return &history.MalformedError{Event: *e, Msg: fmt.Sprintf("value: key %s was read as %.60s, but --init says that it began with [%s]", s[1], s[2], strings.Join(first[string(s[1])], ","))}
			}
		}
	}
	if len(steps) > 0 {
		b.call("txn", json.RawMessage("["+strings.Join(steps, ",")+"]"))
	}
	return nil
}

// beginsWith reports whether a list begins with some elements, or whether a set has them.
func beginsWith(list json.RawMessage, first []string, model string) bool {
	var all []string
	jsonvalue.Elements(list, func(v json.RawMessage) { all = append(all, string(v)) })
	if model == txn.SetAdd {
		return !slices.ContainsFunc(first, func(v string) bool { return !slices.Contains(all, v) })
	}
	return len(all) >= len(first) && slices.Equal(all[:len(first)], first)
}

// history returns the history with the new operations before all others.
func (b *filler) history() *history.History {
	out := *b.h
	out.Events = slices.Concat(b.events, b.h.Events)
	timeless := b.h.Timeless()
	for i := range out.Events {
		if i < len(b.events) {
			out.Events[i].Index = i - len(b.events)
		}
		if timeless {
			out.Events[i].Time = time.Duration(i)
		}
	}
	out.Clients = maps.Clone(b.h.Clients)
	if out.Clients == nil {
		out.Clients = map[int]string{}
	}
	out.Clients[b.process] = "--init"
	return &out
}
