package recorded

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/consistency"
	"github.com/capstan-dev/capstan/checker/linear"
	"github.com/capstan-dev/capstan/checker/txn"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
	"github.com/capstan-dev/capstan/internal/number"
)

// ask returns an error if the verdict depends on something that the history does not
// say. The error names the option or the spelling that says it.
func (o Options) ask(ctx context.Context, m Model, h *history.History, t *history.Table, found checker.Result) error {
	o.Certificates = nil
	a := asker{o: o, ctx: ctx, m: m, h: h, t: t, found: found.Anomalies}
	a.unexplained = sync.OnceValue(a.findUnexplained)
	if err := a.ignoresElements(); err != nil {
		return err
	}
	questions := []func() error{a.lostValues, a.readElsewhere}
	if found.Verdict == checker.Invalid {
		questions = append(questions, a.whichModel, a.listInText, func() error { return otherSpelling(m, t) }, a.keyInValue, a.mayHaveHappened, a.meansNothing, a.wasEmpty, a.beforeItsWrite)
	}
	if err := o.doubt(questions...); err != nil || found.Verdict != checker.Valid {
		return err
	}
	return a.notFound()
}

// doubt asks the questions in turn, and returns the first error. With AsWritten, it asks none.
// An error about an event names no option, so doubt adds a note about --as-written.
func (o Options) doubt(questions ...func() error) error {
	if o.AsWritten {
		return nil
	}
	for _, question := range questions {
		if err := question(); err != nil {
			if errors.As(err, new(*history.MalformedError)) {
				o.note("if the history means exactly what it says, use --as-written")
			}
			return err
		}
	}
	return nil
}

type asker struct {
	o     Options
	ctx   context.Context
	m     Model
	h     *history.History
	t     *history.Table
	found []checker.Anomaly

	unexplained func() []unexplained
}

// judge returns the result that the history would have with other options, or another
// model.
func (a *asker) judge(o Options, m Model) checker.Result {
	h := *a.h
	h.Clients = maps.Clone(h.Clients)
	o, begun, err := o.begin(m, &h)
	if err != nil {
		return checker.Result{Verdict: checker.Unknown}
	}
	c, err := o.checker(m)
	if err != nil {
		return checker.Result{Verdict: checker.Unknown}
	}
	return checker.Run(a.ctx, c, begun)
}

// whichModel asks for the model if the history does not fit the one that was guessed, but
// another one with the same operations.
func (a *asker) whichModel() error {
	if a.o.Model != "" {
		return nil
	}
	as := func(model string, change func(e *history.Event)) bool {
		m, err := ModelNamed(model)
		return err == nil && a.changed(change).judge(a.o, m).Verdict == checker.Valid
	}
	switch a.m.Name {
	case "counter":
		if as("pn-counter", func(*history.Event) {}) {
			return errors.New("several models go with these operations, and differ: it is no linearizable counter, but one that converges; say which it is with --model: counter, pn-counter")
		}
		if as("add-and-get", func(e *history.Event) {
			if key, _, pair := history.SplitPair(e.Value); e.F == "add" && e.Kind == history.Invoke && pair {
				e.Value = fmt.Appendf(nil, "[%s,1]", key)
			} else if e.F == "add" && e.Kind == history.Invoke {
				e.Value = json.RawMessage("1")
			}
		}) {
			return errors.New("the numbers do not fit if they were added, but fit if each call added 1 and returned the sum; if it did, write them into the field output and use --model add-and-get, else use --model counter")
		}
	case "stack", "priority-queue":
		names := map[string]string{"push": "enqueue", "insert": "enqueue", "add": "enqueue", "pop": "dequeue", "poll": "dequeue", "delete-min": "dequeue"}
		if as("fifo-queue", func(e *history.Event) { e.F = cmp.Or(names[e.F], e.F) }) {
			return fmt.Errorf("several models go with these operations, and differ: it is no %s, but a queue; say which it is with --model %s, or with --model fifo-queue and --rename OLD=NEW, which gives the operations the names enqueue and dequeue", a.m.Name, a.m.Name)
		}
	}
	return nil
}

// listInText returns an error if the model kv was only guessed, and an answer looks like a
// list: "[a, b]" or "a;b". Punctuation counts only if no client has written it.
func (a *asker) listInText() error {
	if a.o.Model != "" || a.m.Name != "kv" {
		return nil
	}
	marks := []byte("[({,;| ")
	for key := range a.t.Keys {
		for n := range a.t.Len(key) {
			if e := a.t.Pair(key, n).Invoke; !returnsValues(e.F) {
				marks = slices.DeleteFunc(marks, func(mark byte) bool { return slices.Contains(a.t.Value(key, e), mark) })
			}
		}
	}
	for _, u := range a.unexplained() {
		if strings.ContainsAny(u.value, string(marks)) {
			return &history.MalformedError{Event: *u.Event, Msg: fmt.Sprintf("value: %.60s is a text, but looks like a list; want %s, or --model kv for a text", u.value, jsonList)}
		}
	}
	return nil
}

const jsonList = `a list in JSON, like ["a","b"]`

// changed returns an asker for a history in which some events differ.
func (a *asker) changed(change func(e *history.Event)) *asker {
	h := *a.h
	h.Events = slices.Clone(h.Events)
	for i := range h.Events {
		if h.Events[i].Process != history.Nemesis {
			change(&h.Events[i])
		}
	}
	out := *a
	out.h = &h
	return &out
}

// lostValue matches what programs write in place of a value that they cannot write.
var lostValue = regexp.MustCompile(`\x{FFFD}|"(#(REF|VALUE|DIV/0|NUM|NULL|SPILL|CALC)!|#N/A|#NAME\?|NaN|undefined|\[object \w+\])"`)

// mayBeLost is much faster than lostValue, and true for everything that lostValue matches.
func mayBeLost(v []byte) bool {
	for i, c := range v {
		if c >= utf8.RuneSelf || i > 0 && v[i-1] == '"' && (c == '#' || c == 'N' || c == 'u' || c == '[') {
			return true
		}
	}
	return false
}

// lostValues returns an error if an argument has lost its value, or letters of it.
func (a *asker) lostValues() error {
	for i := range a.h.Events {
		if e := &a.h.Events[i]; e.Kind == history.Invoke && mayBeLost(e.Value) && lostValue.Match(e.Value) {
			return &history.MalformedError{Event: *e, Msg: fmt.Sprintf("value: %.60s has lost its value or letters of it, so different values may have become equal; want the value that the client sent", e.Value)}
		}
	}
	return nil
}

// readElsewhere returns an error if nobody changed a key that was read, but somebody
// changed a key that differs only in its form, like 1 and "1". If two keys that were
// changed look alike, like "1.1" and "1.10", only quotes and outer blanks count as form.
func (a *asker) readElsewhere() error {
	if !slices.Contains([]string{"register", "cas-register", "number", "kv"}, a.m.Name) || len(a.t.Keys) < 2 {
		return nil
	}
	bare := func(key string) string { return strings.Trim(key, `" `) }
	byPlain, byBare := map[string]*history.Event{}, map[string]*history.Event{} // a change of each key
	var only []int                                                              // the keys that were only read
	for key, name := range a.t.Keys {
		n := 0
		for n < a.t.Len(key) && returnsValues(a.t.Pair(key, n).F()) {
			n++
		}
		if n == a.t.Len(key) {
			only = append(only, key)
			continue
		}
		e := a.t.Pair(key, n).Invoke
		byPlain[jsonvalue.Plain(name)], byBare[bare(name)] = e, e
	}
	changes, form := byPlain, jsonvalue.Plain
	if len(byPlain) < len(byBare) {
		changes, form = byBare, bare
	}
	for _, key := range only {
		name, e := a.t.Keys[key], changes[form(a.t.Keys[key])]
		if e == nil {
			continue
		}
		if other, _, _ := history.SplitPair(e.Value); !strings.EqualFold(string(other), name) {
			return &history.MalformedError{Event: *a.t.Pair(key, 0).Invoke, Msg: fmt.Sprintf("key: nobody writes to %.60s, but line %d to %.60s; want the same form in all lines, or use --text-numbers if only numbers differ", name, e.Line, other)}
		}
	}
	return nil
}

// nameInText matches texts like x=1, x:1, x->1 and (x, 1), but no times and addresses.
var nameInText = regexp.MustCompile(`^"\(?([A-Za-z][\w./-]*?)(=|->|, ?|: ?([^/\d]|\d{1,3}"))`)

// nameIn returns the key that a value contains, like x in "x=1", {"x":1} and
// {"key":"x","value":1}.
func nameIn(v string, register bool) string {
	if m := nameInText.FindStringSubmatch(v); m != nil {
		return m[1]
	}
	var members map[string]json.RawMessage
	if json.Unmarshal([]byte(v), &members) != nil {
		return ""
	}
	names := []string{"key", "queue", "topic", "set", "list"}
	if register { // the elements of other objects may have names of their own
		for name := range members {
			if len(members) == 1 {
				return name
			}
		}
		names = append(names, "k", "name", "id")
	}
	for _, name := range names {
		if v := members[name]; v != nil {
			return string(v)
		}
	}
	return ""
}

// keyInValue returns an error if the history has no keys, but each value names one.
func (a *asker) keyInValue() error {
	if fillers()[a.m.Name] == "" || !slices.Equal(a.t.Keys, []string{""}) {
		return nil
	}
	first, all := "", true
	var other *history.Event
	for i := range a.h.Events {
		e := &a.h.Events[i]
		if !all || e.Process == history.Nemesis {
			continue
		}
		eachValue(e.Value, func(v string) {
			name := nameIn(v, holdsOne(a.m.Name))
			first, all = cmp.Or(first, name), all && name != ""
			if name != first && other == nil {
				other = e
			}
		})
	}
	if other == nil || !all {
		return nil
	}
	return &history.MalformedError{Event: *other, Msg: fmt.Sprintf("value: %.60s seems to name a key, and other values name %s; want the key in the field key", other.Value, first)}
}

// beforeItsWrite returns an error if a value was read before another client wrote it. No
// system can do this, but times of several clocks look like this.
func (a *asker) beforeItsWrite() error {
	if !strings.HasSuffix(a.m.Name, "register") || a.h.Timeless() || slices.Contains(consistency.Models(), a.o.Consistency) { // these use no times
		return nil
	}
	for _, u := range a.unexplained() {
		if w := u.later; w != nil && w.F == "write" && w.Process != u.Process {
			if inOneLog(a.h, u.Event, w) {
				return nil // this violation is certain
			}
			return &history.MalformedError{Event: *u.Event, Msg: fmt.Sprintf("time: %.60s was read before it was written in line %d; want times of one clock", u.value, w.Line)}
		}
	}
	return nil
}

// inOneLog reports whether the reader and the writer share a log: their lines are interleaved
// in the file. The order of the lines then needs no clock.
func inOneLog(h *history.History, read, write *history.Event) bool {
	return h.Sorted != "times" && h.Answers == nil && slices.ContainsFunc(h.Events, func(e history.Event) bool {
		return e.Process == read.Process && e.Index > write.Index || e.Process == write.Process && e.Index < read.Index
	})
}

var provesNothing = regexp.MustCompile(`(?i)time[d -]*out|deadline|reset|broken pipe|\beof\b|cancel|\b50[0234]\b|internal server error`)

// mayHaveHappened asks about calls of type fail whose error does not prove that they had no
// effect, if the answers fit better with such an effect.
func (a *asker) mayHaveHappened() error {
	doubtful := func(e history.Event) bool {
		return e.Kind == history.Fail && e.Process != history.Nemesis && e.Refusal == history.OtherRefusal && e.F != "read" && e.F != "get" && provesNothing.MatchString(e.Err)
	}
	first := slices.IndexFunc(a.h.Events, doubtful)
	if first < 0 {
		return nil
	}
	b := a.changed(func(e *history.Event) {
		if doubtful(*e) {
			e.Kind = history.Info
		}
	})
	if len(b.judge(a.o, a.m).Anomalies) >= len(a.found) {
		return nil
	}
	return &history.MalformedError{Event: a.h.Events[first], Msg: wantInfo(a.h.Events[first])}
}

func wantInfo(e history.Event) string {
	return fmt.Sprintf("status: it is fail, but after %.60q the call may have had an effect, which the answers show; want info, or no error if the call certainly had none", e.Err)
}

// unexplained is an answer that contains a value which nobody had given before. The event
// is the completion.
type unexplained struct {
	*history.Event
	key   string
	value string
	later *history.Event // the first invocation with this value, or nil
}

// findUnexplained returns the answers that no earlier operation explains.
func (a *asker) findUnexplained() (out []unexplained) {
	first := map[string]int{} // by value: the position of the first operation that gives it
	for key, name := range a.t.Keys {
		clear(first)
		for n := range a.t.Len(key) {
			p := a.t.Pair(key, n)
			if returnsValues(p.F()) || p.F() == "contains" || p.F() == "remove" {
				continue
			}
			begin, _ := a.t.Interval(key, n)
			v := a.t.Value(key, p.Invoke)
			if _, next, pair := history.SplitPair(v); p.F() == "cas" && pair {
				v = next
			}
			if _, known := first[string(v)]; !known {
				first[string(v)] = begin
			}
		}
		for n := range a.t.Len(key) {
			p := a.t.Pair(key, n)
			_, end := a.t.Interval(key, n)
			use := func(v string) {
				if begin, given := first[v]; !given {
					out = append(out, unexplained{p.Complete, name, v, nil})
				} else if begin > end {
					out = append(out, unexplained{p.Complete, name, v, &a.h.Events[begin]})
				}
			}
			if p.Outcome() != history.OK {
				continue
			}
			asked := a.t.Value(key, p.Invoke)
			if old, _, pair := history.SplitPair(asked); p.F() == "cas" && pair && !jsonvalue.IsNull(old) {
				use(string(old))
			} else if (p.F() == "contains" || p.F() == "remove") && string(a.t.Value(key, p.Complete)) == "true" {
				use(string(asked))
			} else if returnsValues(p.F()) {
				eachValue(a.t.Value(key, p.Complete), use)
			}
		}
	}
	return out
}

// ignoresElements returns an error if a read has an element that nobody had written, and
// the model ignores such elements.
func (a *asker) ignoresElements() error {
	if a.m.Name != "causal-reverse" {
		return nil
	}
	for _, u := range a.unexplained() {
		return &history.MalformedError{Event: *u.Event, Msg: fmt.Sprintf("value: it has %.60s, which nobody had written, so model %s would ignore it; if it is a version or a revision, leave it out, or write [version, value] and use --model versioned-register", u.value, a.m.Name)}
	}
	return nil
}

// meansNothing asks whether an answer like 0 or "None" means that there was no value.
// Nobody had given this value before, and fewer witnesses contain such answers if they
// become null, or if the registers begin with this value.
func (a *asker) meansNothing() error {
	models := []string{"register", "cas-register", "number", "fifo-queue", "unordered-queue", "stack", "total-queue"}
	if a.o.knowsBeginning() || a.o.Nil != "" || !slices.Contains(models, a.m.Name) {
		return nil
	}
	register := holdsOne(a.m.Name)
	deleted := register && slices.ContainsFunc(a.h.Events, func(e history.Event) bool {
		_, v, pair := history.SplitPair(e.Value)
		return e.F == "write" && e.Kind == history.Invoke && (jsonvalue.IsNull(e.Value) || pair && a.t.Keys[0] != "" && jsonvalue.IsNull(v))
	})
	answers := map[string][]*history.Event{}
	for _, u := range a.unexplained() {
		if isNilWord(u.value) {
			answers[u.value] = append(answers[u.value], u.Event)
		}
	}
	for _, word := range slices.Sorted(maps.Keys(answers)) {
		var left []checker.Anomaly
		if register && !deleted {
			o := a.o
			o.Init, o.Nil = word, linear.NilAbsent
			left = a.judge(o, a.m).Anomalies
		} else {
			left = a.asNull(answers[word])
		}
		if witnessesWith(answers[word], left) >= witnessesWith(answers[word], a.found) {
			continue
		}
		switch {
		case !register:
			return fmt.Errorf("nobody added %s, so this answer may mean that there was no element; if it does, write null in its place", word)
		case deleted:
			return fmt.Errorf("nobody wrote %s, so this answer may mean that there was no value; if it does, write null in its place, else use --nil absent", word)
		}
		return fmt.Errorf("the answers fit only if each register began with %s; if it did, say so with --init '%s', else use --nil absent", word, word)
	}
	return nil
}

// isNilWord reports whether some systems or clients write this answer if there is
// no value.
func isNilWord(v string) bool {
	if strings.Trim(v, `"0-`) == "" && len(v) > 2 || strings.HasPrefix(v, `"`) && saysNotFound.MatchString(v) {
		return true
	}
	words := []string{"0", "-1", "false", `""`, `"null"`, `"none"`, `"nil"`, `"<nil>"`, `"(nil)"`, `"<null>"`, `"\\n"`, `"undefined"`, `"nan"`, `"n/a"`, `"na"`}
	return slices.Contains(words, strings.ToLower(v))
}

// witnessesWith returns how many witnesses contain one of the events.
func witnessesWith(events []*history.Event, found []checker.Anomaly) int {
	indexes := map[int]bool{}
	for _, e := range events {
		indexes[e.Index] = true
	}
	n := 0
	for _, a := range found {
		if slices.ContainsFunc(a.Events, func(index int) bool { return indexes[index] }) {
			n++
		}
	}
	return n
}

// asNull returns the witnesses if some answers become null.
func (a *asker) asNull(answers []*history.Event) []checker.Anomaly {
	before := make([]history.Event, len(answers))
	for i, e := range answers {
		before[i] = *e
		e.Kind, e.Value = history.OK, withoutAnswer(e.Value)
	}
	defer func() {
		for i, e := range answers {
			*e = before[i]
		}
	}()
	return a.judge(a.o, a.m).Anomalies
}

// withoutAnswer replaces an answer by null, and keeps its key.
func withoutAnswer(v json.RawMessage) json.RawMessage {
	if key, _, pair := history.SplitPair(v); pair {
		return fmt.Appendf(nil, "[%s,null]", key)
	}
	return json.RawMessage("null")
}

// wasEmpty asks whether the objects were empty at first, if content from before the
// history would explain answers.
func (a *asker) wasEmpty() error {
	register := fillers()[a.m.Name] == "write"
	if a.o.knowsBeginning() || fillers()[a.m.Name] == "" || register && a.o.Nil != "" {
		return nil
	}
	if a.m.Name == "txn" {
		l, err := txn.ReadLog(txn.ListAppend, a.h)
		if err != nil { // it also has registers, which begin without a value
			return nil
		}
		return a.o.beganWithElements(l)
	}
	what, empty := "added", "--init '[]'"
	content := a.firstElements()
	if holdsOne(a.m.Name) {
		what, empty = "counted", "--init '0'"
		if a.m.Name == "kv" {
			what, empty = "written", `--init '""'`
		} else if register {
			what, empty = "written", "--nil absent"
		}
		content = a.firstValues()
	}
	if len(content) == 0 {
		return nil
	}
	init := content[""]
	if init == "" {
		var parts []string
		for _, key := range slices.Sorted(maps.Keys(content)) {
			name := key
			if !strings.HasPrefix(key, `"`) {
				name = strconv.Quote(key)
			}
			parts = append(parts, name+":"+content[key])
		}
		init = "{" + strings.Join(parts, ",") + "}"
	}
	o := a.o
	o.Init = init
	if r := a.judge(o, a.m); r.Verdict == checker.Unknown || len(r.Anomalies) >= len(a.found) {
		return nil
	}
	return fmt.Errorf("nobody had %s what the first answers contain, so perhaps the store was not empty at first; if it was not, say so with --init '%s', else use %s", what, init, empty)
}

// firstElements returns the elements of each key that answers contain although nobody had
// added them. The elements are in the order in which the key must have had them.
func (a *asker) firstElements() map[string]string {
	elements, known := map[string][]string{}, map[[2]string]bool{}
	for _, u := range a.unexplained() {
		if at := [2]string{u.key, u.value}; !known[at] {
			known[at], elements[u.key] = true, append(elements[u.key], u.value)
		}
	}
	for key, name := range a.t.Keys { // what a set had at first is in all its reads, unless it was removed
		for n := range a.t.Len(key) {
			if p := a.t.Pair(key, n); len(elements[name]) > 0 && p.F() == "read" && p.Outcome() == history.OK && a.m.Name != "add-remove-set" {
				has := map[string]bool{}
				eachValue(a.t.Value(key, p.Complete), func(v string) { has[v] = true })
				elements[name] = slices.DeleteFunc(elements[name], func(v string) bool { return !has[v] })
			}
		}
	}
	out := map[string]string{}
	for key, all := range elements {
		if len(all) == 0 {
			continue
		}
		if a.m.Name == "stack" {
			slices.Reverse(all)
		}
		out[key] = "[" + strings.Join(all, ",") + "]"
	}
	return out
}

// firstValues returns what each key held if it was read before the first change began.
func (a *asker) firstValues() map[string]string {
	out := map[string]string{}
	for key, name := range a.t.Keys {
		first := len(a.h.Events) // the position of the first change
		for n := range a.t.Len(key) {
			if begin, _ := a.t.Interval(key, n); !returnsValues(a.t.Pair(key, n).F()) {
				first = min(first, begin)
			}
		}
		for n := range a.t.Len(key) {
			p := a.t.Pair(key, n)
			if _, end := a.t.Interval(key, n); !returnsValues(p.F()) || p.Outcome() != history.OK || end > first {
				continue
			}
			if v := string(a.t.Value(key, p.Complete)); v != "0" && v != "null" && v != `""` {
				out[name] = v
			}
			break
		}
	}
	return out
}

var saysNotFound = regexp.MustCompile(`(?i)not[ _-]?found|no[ _-]?such|does ?n[o']t exist|no rows|missing|absent|empty|key ?error|\bnil\b|\b404\b`)

// notFound asks what failed reads mean whose error says that there was no value. If they
// are answers, the system may have lost a write.
func (a *asker) notFound() error {
	register := slices.Contains([]string{"register", "cas-register", "number"}, a.m.Name)
	if !register && !slices.Contains([]string{"kv", "fifo-queue", "unordered-queue", "stack"}, a.m.Name) || a.o.nilMatchesAny() {
		return nil
	}
	var reads []*history.Event
	for i := range a.h.Events {
		if e := &a.h.Events[i]; e.Process >= 0 && e.Kind == history.Fail && returnsValues(e.F) && saysNotFound.MatchString(e.Err) {
			reads = append(reads, e)
		}
	}
	if len(reads) == 0 {
		return nil
	}
	first := *reads[0]
	if !register || len(a.asNull(reads)) == 0 {
		a.o.note("ignored %s of type %s that failed with an error like %.60q; if the system answered that there was no value, want the status ok and the value null", number.Of(len(reads), "call"), first.F, first.Err)
		return nil
	}
	return &history.MalformedError{Event: first, Msg: fmt.Sprintf("status: the read failed with %.60q; if the system answered that the key had no value, want the status ok and the value null, because then there is a violation; else use --nil wildcard", first.Err)}
}
