package recorded

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/isolation"
	"github.com/capstan-dev/capstan/checker/txn"
	"github.com/capstan-dev/capstan/history"
)

// transactionQuestions lists the doubts about transactions. A log does not have all that
// the events say, so they are raised only by the anomaly that they would explain.
func transactionQuestions() []question {
	after := func(anomaly string, ask question) question {
		return func(ctx context.Context, j *judgement) []doubt {
			if !slices.ContainsFunc(j.result.Anomalies, func(a checker.Anomaly) bool { return a.Kind == anomaly }) {
				return nil
			}
			return ask(ctx, j)
		}
	}
	return []question{
		after(isolation.GarbageRead, unclearReads),
		after(isolation.GarbageRead, hadContent),
		after(isolation.G1a, mayHaveHappened),
	}
}

// unclearReads doubts a value that nobody wrote, if it probably means another value, or none.
func unclearReads(_ context.Context, j *judgement) []doubt {
	d := doubt{answer: "if such answers mean what they seem to"}
	meant := map[string]string{}
	txn.UnwrittenReads(j.log, func(r txn.Unwritten) {
		switch {
		case r.Other != "":
			meant[r.Value] = r.Other
			d.question = cmp.Or(d.question, fmt.Sprintf("transaction %s read %.60s, but another one has the value in another form, %.60s; %s",
				r.Txn, r.Value, r.Other, wantSameForm))
		case isNilWord(r.Value) && strings.HasPrefix(r.Value, `"`) && r.Value != `""`:
			meant[r.Value] = "null"
			d.question = cmp.Or(d.question, fmt.Sprintf("transaction %s read %s, which nobody wrote, so it may mean that there was no value; "+
				"if it does, write null in its place", r.Txn, r.Value))
		}
	})
	if d.question == "" {
		return nil
	}
	// Writes change too, because another key may really have such a value.
	d.other = j.changed(func(e *history.Event) { e.Value = replaceInSteps(e.Value, meant) })
	return []doubt{d}
}

// replaceInSteps replaces values in a list of steps like [r k v] and [r k [v ...]].
func replaceInSteps(list json.RawMessage, meant map[string]string) json.RawMessage {
	var steps [][]json.RawMessage
	if json.Unmarshal(list, &steps) != nil || len(steps) == 0 {
		return list
	}
	var all []string
	for _, s := range steps {
		if len(s) != 3 {
			return list
		}
		var values []string
		eachValue(s[2], func(v string) { values = append(values, cmp.Or(meant[v], v)) })
		v := cmp.Or(strings.Join(values, ","), "null")
		if s[2][0] == '[' {
			v = "[" + strings.Join(values, ",") + "]"
		}
		all = append(all, fmt.Sprintf("[%s,%s,%s]", s[0], s[1], v))
	}
	return json.RawMessage("[" + strings.Join(all, ",") + "]")
}

// hadContent doubts that the store was empty at first.
func hadContent(_ context.Context, j *judgement) []doubt {
	switch {
	case j.begun.knowsBeginning():
		return nil
	case j.m.Name == txn.RWRegister:
		return j.beganWithValues(j.log)
	}
	return j.beganWithElements(j.log)
}

// beganWithElements returns a doubt if all reads of a key begin with the same elements,
// which nobody added.
func (j *judgement) beganWithElements(l *txn.Log) []doubt {
	type element struct {
		key   int32
		value string
	}
	added, first := map[element]bool{}, map[int32][]string{}
	for _, m := range l.Mops {
		if m.Fun.Writes() {
			added[element{m.Key, l.FormatValue(m.Value)}] = true
		}
	}
	for t := range l.Txns {
		if l.Txns[t].Outcome.String() != "ok" {
			continue
		}
		for _, m := range l.MopsOf(int32(t)) {
			if m.Fun.Writes() {
				continue
			}
			var strange []string
			for i, v := range l.Elements(m) {
				value := l.FormatValue(v)
				if added[element{m.Key, value}] {
					continue
				}
				if len(strange) < i && j.m.Name != txn.SetAdd {
					return nil
				}
				strange = append(strange, value)
			}
			if before, known := first[m.Key]; known && !slices.Equal(before, strange) {
				return nil
			}
			first[m.Key] = strange
		}
	}
	content := map[string]string{}
	for key, values := range first {
		if len(values) > 0 {
			content[l.Keys[key]] = "[" + strings.Join(values, ",") + "]"
		}
	}
	if len(content) == 0 {
		return nil
	}
	return []doubt{j.notEmpty(content, "added", "--init '{}'")}
}

// beganWithValues returns a doubt if all values that nobody wrote were read before the first
// write of their register, or are the same as such a value.
func (j *judgement) beganWithValues(l *txn.Log) []doubt {
	written, begin := map[[2]string]bool{}, map[int32]int32{} // begin has the position of the first write
	for i := range l.Txns {
		start := l.Txns[i].Invoke
		if l.CompletionOnly() {
			start = l.Txns[i].Complete
		}
		for _, m := range l.MopsOf(int32(i)) {
			if at, known := begin[m.Key]; m.Fun.Writes() {
				written[[2]string{l.Keys[m.Key], l.FormatValue(m.Value)}] = true
				if !known || start < at {
					begin[m.Key] = start
				}
			}
		}
	}
	first := map[string]string{}
	for i := range l.Txns { // in the order of their completions
		for _, m := range l.MopsOf(int32(i)) {
			key, v := l.Keys[m.Key], l.FormatValue(m.Value)
			if l.Txns[i].Outcome.String() != "ok" || m.Fun.Writes() || v == "nil" || v == "null" || written[[2]string{key, v}] {
				continue
			}
			if at, known := begin[m.Key]; first[key] == "" && known && at < l.Txns[i].Complete {
				return nil
			}
			first[key] = cmp.Or(first[key], v)
			if first[key] != v {
				return nil
			}
		}
	}
	if len(first) == 0 {
		return nil
	}
	return []doubt{j.notEmpty(first, "written", "--init null")}
}
