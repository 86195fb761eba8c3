package recorded

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/capstan-dev/capstan/checker/linear"
	"github.com/capstan-dev/capstan/checker/txn"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

// unexplained is an answer that contains a value which nobody had given before. The event
// is the completion.
type unexplained struct {
	*history.Event
	key   string
	value string
	later *history.Event // the first invocation with this value, or nil
}

// findUnexplained returns the answers that no earlier operation explains.
func (j *judgement) findUnexplained() (out []unexplained) {
	first := map[string]int{} // by value: the position of the first operation that gives it
	for key, name := range j.t.Keys {
		clear(first)
		for n := range j.t.Len(key) {
			p := j.t.Pair(key, n)
			if returnsValues(p.F()) || p.F() == "contains" || p.F() == "remove" {
				continue
			}
			begin, _ := j.t.Interval(key, n)
			v := j.t.Value(key, p.Invoke)
			if old, next, pair := history.SplitPair(v); p.F() == "cas" && pair {
				if string(old) == string(next) { // it needs the value that it gives
					continue
				}
				v = next
			}
			if _, known := first[string(v)]; !known {
				first[string(v)] = begin
			}
		}
		for n := range j.t.Len(key) {
			p := j.t.Pair(key, n)
			_, end := j.t.Interval(key, n)
			use := func(v string) {
				if begin, given := first[v]; !given {
					out = append(out, unexplained{p.Complete, name, v, nil})
				} else if begin > end {
					out = append(out, unexplained{p.Complete, name, v, &j.h.Events[begin]})
				}
			}
			if p.Outcome() != history.OK {
				continue
			}
			asked := j.t.Value(key, p.Invoke)
			if old, _, pair := history.SplitPair(asked); p.F() == "cas" && pair && !jsonvalue.IsNull(old) {
				use(string(old))
			} else if (p.F() == "contains" || p.F() == "remove") && string(j.t.Value(key, p.Complete)) == "true" {
				use(string(asked))
			} else if returnsValues(p.F()) {
				eachValue(j.t.Value(key, p.Complete), use)
			}
		}
	}
	return out
}

// unexplainedAnswers returns the completions that have an unexplained value.
func (j *judgement) unexplainedAnswers() indexes {
	all := indexes{}
	for _, u := range j.unexplained() {
		all[u.Index] = true
	}
	return all
}

// ignoredElement returns an error if a read has an element that nobody had written, and the
// model ignores such elements. A violation of a model that the user has chosen stands anyway.
func (j *judgement) ignoredElement() error {
	if j.m.Name != "causal-reverse" || j.o.Model != "" && j.invalid() || len(j.unexplained()) == 0 {
		return nil
	}
	u := j.unexplained()[0]
	return &history.MalformedError{Event: *u.Event, Msg: fmt.Sprintf("value: it has %.60s, which nobody had written, so model %s would ignore it; "+
		"if it is a version or a revision, leave it out, or write [version, value] and use --model versioned-register", u.value, j.m.Name)}
}

// meansNothing doubts an answer like 0 or "None" that nobody had given before. It may mean
// that there was no value, or be the value with which registers begin.
func meansNothing(_ context.Context, j *judgement) (all []doubt) {
	models := []string{"register", "cas-register", "number", "fifo-queue", "unordered-queue", "stack", "total-queue"}
	if !j.invalid() || j.begun.knowsBeginning() || j.o.Nil != "" || !slices.Contains(models, j.m.Name) {
		return nil
	}
	register := holdsOne(j.m.Name)
	deleted := register && slices.ContainsFunc(j.h.Events, func(e history.Event) bool {
		_, v, pair := history.SplitPair(e.Value)
		return e.F == "write" && e.Kind == history.Invoke && (jsonvalue.IsNull(e.Value) || pair && j.t.Keys[0] != "" && jsonvalue.IsNull(v))
	})
	answers := map[string]indexes{}
	for _, u := range j.unexplained() {
		if !isNilWord(u.value) || deleted && u.F == "cas" {
			continue
		}
		if answers[u.value] == nil {
			answers[u.value] = indexes{}
		}
		answers[u.value][u.Index] = true
	}
	const mostWords = 4 // each one costs a check
	words := slices.Sorted(maps.Keys(answers))
	for _, word := range words[:min(len(words), mostWords)] {
		d := doubt{other: j.withNull(answers[word]), answer: "if " + word + " means null"}
		switch {
		case !register:
			d.question = fmt.Sprintf("nobody added %s, so this answer may mean that there was no element; "+
				"if it does, write null in its place", word)
		case deleted:
			d.question = fmt.Sprintf("nobody wrote %s, so this answer may mean that there was no value; "+
				"if it does, write null in its place, else use --nil absent", word)
		default:
			d.question = fmt.Sprintf("nobody had written %s, so perhaps each register began with it; "+
				"if it did, say so with --init '%[1]s', else use --nil absent", word)
			d.other, d.answer = j.withInit(word), "with --init '"+word+"'"+j.ignoresNil()
		}
		all = append(all, d)
	}
	return all
}

// ignoresNil returns a warning if --init would also leave out some reads.
func (j *judgement) ignoresNil() string {
	if (Options{Nil: linear.NilWildcard}).ignoredReads(j.m, j.t) == 0 {
		return ""
	}
	return " (which ignores reads of nil, unless you add --nil absent)"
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

// wasEmpty doubts that the objects were empty at first, if content from before the
// history would explain answers.
func wasEmpty(_ context.Context, j *judgement) []doubt {
	register := fillers()[j.m.Name] == "write"
	if !j.invalid() || j.begun.knowsBeginning() || fillers()[j.m.Name] == "" || register && j.o.Nil != "" {
		return nil
	}
	if j.m.Name == "txn" {
		l, err := txn.ReadLog(txn.ListAppend, j.h)
		if err != nil { // it also has registers, which begin without a value
			return nil
		}
		return j.beganWithElements(l)
	}
	var content map[string]string
	what, empty := "written", "--nil absent"
	switch {
	case register:
		content = j.firstRegisters()
	case j.m.Name == "kv":
		content, empty = j.firstValues(), `--init '""'`
	case holdsOne(j.m.Name):
		content, what, empty = j.firstValues(), "counted", "--init '0'"
	default:
		content, what, empty = j.firstElements(), "added", "--init '[]'"
	}
	if len(content) == 0 || register && isNilWord(content[""]) { // see meansNothing
		return nil
	}
	d := j.notEmpty(content, what, empty)
	d.answer, d.farFetched = d.answer+j.ignoresNil(), true
	return []doubt{d}
}

// notEmpty returns the doubt that the keys began with some content. what is the verb that
// gives content, and empty is the option that says that there was none.
func (j *judgement) notEmpty(content map[string]string, what, empty string) doubt {
	init := initOf(content)
	question := fmt.Sprintf("nobody had %s what the first answers contain, so perhaps the store was not empty at first; "+
		"if it was not, say so with --init '%s', else use %s", what, init, empty)
	return doubt{question: question, other: j.withInit(init), answer: "with this --init"}
}

// initOf returns the value of --init that gives each key its content.
func initOf(content map[string]string) string {
	if content[""] != "" { // the history has no keys
		return content[""]
	}
	var parts []string
	for _, key := range slices.Sorted(maps.Keys(content)) {
		name := key
		if !strings.HasPrefix(key, `"`) {
			name = strconv.Quote(key)
		}
		parts = append(parts, name+":"+content[key])
	}
	return "{" + strings.Join(parts, ",") + "}"
}

// firstElements returns the elements of each key that answers contain although nobody had
// added them. The elements are in the order in which the key must have had them.
func (j *judgement) firstElements() map[string]string {
	elements, known := map[string][]string{}, map[[2]string]bool{}
	for _, u := range j.unexplained() {
		if at := [2]string{u.key, u.value}; !known[at] {
			known[at], elements[u.key] = true, append(elements[u.key], u.value)
		}
	}
	for key, name := range j.t.Keys { // what a set had at first is in all its reads, unless it was removed
		for n := range j.t.Len(key) {
			if p := j.t.Pair(key, n); len(elements[name]) > 0 && p.F() == "read" && p.Outcome() == history.OK && j.m.Name != "add-remove-set" {
				has := map[string]bool{}
				eachValue(j.t.Value(key, p.Complete), func(v string) { has[v] = true })
				elements[name] = slices.DeleteFunc(elements[name], func(v string) bool { return !has[v] })
			}
		}
	}
	out := map[string]string{}
	for key, all := range elements {
		if len(all) == 0 {
			continue
		}
		if j.m.Name == "stack" {
			slices.Reverse(all)
		}
		out[key] = "[" + strings.Join(all, ",") + "]"
	}
	return out
}

// firstValues returns what each key held if it was read before the first change began.
func (j *judgement) firstValues() map[string]string {
	out := map[string]string{}
	for key, name := range j.t.Keys {
		first := len(j.h.Events) // the position of the first change
		for n := range j.t.Len(key) {
			if begin, _ := j.t.Interval(key, n); !returnsValues(j.t.Pair(key, n).F()) {
				first = min(first, begin)
			}
		}
		for n := range j.t.Len(key) {
			p := j.t.Pair(key, n)
			if _, end := j.t.Interval(key, n); !returnsValues(p.F()) || p.Outcome() != history.OK || end > first {
				continue
			}
			if v := string(j.t.Value(key, p.Complete)); v != "0" && v != "null" && v != `""` {
				out[name] = v
			}
			break
		}
	}
	return out
}

// firstRegisters is like firstValues. But once there is a doubt, each register may have had
// a value at first: the first that was found although nobody had written it.
func (j *judgement) firstRegisters() map[string]string {
	content := j.firstValues()
	if len(content) == 0 && !j.doubted && !slices.ContainsFunc(j.unexplained(), func(u unexplained) bool { return isNilWord(u.value) }) {
		return nil
	}
	for _, u := range j.unexplained() {
		if content[u.key] == "" {
			content[u.key] = u.value
		}
	}
	return content
}

// mayBeInitial returns a test for values that a register may have held from the beginning.
func (j *judgement) mayBeInitial() func(unexplained) bool {
	if j.begun.knowsBeginning() || j.o.Nil != "" || fillers()[j.m.Name] != "write" {
		return func(u unexplained) bool { return u.value == j.begun.Init }
	}
	first := j.firstRegisters()
	return func(u unexplained) bool { return isNilWord(u.value) || u.value == first[u.key] }
}
