package history

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
)

// This file has the fields and errors of Jepsen and Maelstrom that change what an event means.

const rebalanceLog = "rebalance-log"

func isFinalField(name string) bool { return name == "final?" || name == "final" }

// readKafkaFields moves the fields of Jepsen's kafka workload into the value, where package
// kafka finds them, and removes those that only serve debugging.
func (r *record) readKafkaFields() {
	var left []string
	for field := range slices.Chunk(r.unknown, 2) {
		name, v := field[0], field[1]
		switch {
		case name == rebalanceLog:
			if steps, list := bytes.CutSuffix(r.Value, []byte("]")); list && isSteps(r.Value) {
				r.Value = fmt.Appendf(nil, `%s,["rebalance",%s]]`, steps, v)
			}
		case r.F == "assign" && foldName(name) == "seektobeginning" && (r.call == nil || r.has&fieldValue != 0):
			if v != "false" && v != "null" {
				r.Value = fmt.Appendf(nil, `{"seek-to-beginning":%s}`, r.Value)
			}
		case name == "unseen" && (r.F == "assign" || r.F == "subscribe"), r.F == "debug-topic-partitions":
		default:
			left = append(left, name, v)
		}
	}
	r.unknown = left
}

// hasMaelstromError reports whether an error has the form [name text], with this name.
func hasMaelstromError(e *Event, name string) bool {
	rest, list := strings.CutPrefix(e.Err, `["`)
	rest, named := strings.CutPrefix(strings.TrimPrefix(rest, ":"), name)
	return e.Kind == Fail && e.Refusal == OtherRefusal && list && named && strings.HasPrefix(rest, `"`)
}

// foundOtherValue reports whether a cas has compared, and failed for this reason. The bare word
// does not count: stores of objects use it if a version differs, although the value may be equal.
func foundOtherValue(e *Event) bool { return hasMaelstromError(e, "precondition-failed") && isCAS(e.F) }

// foundNoKey reports whether a read or a cas failed because its key had no value.
func foundNoKey(e *Event) bool {
	const name = "key-does-not-exist"
	return (e.Kind == Fail && e.Err == name || hasMaelstromError(e, name)) && (e.F == "read" || isCAS(e.F))
}

// answerMissingKeys turns the errors of foundNoKey into answers: a read of null, and a cas that
// found null. It changes only histories of registers. A counter or a set that fails in this way
// only passes on the error of a store behind it.
func answerMissingKeys(h *History) {
	if slices.ContainsFunc(h.Events, func(e Event) bool { return e.Process != Nemesis && e.F != "read" && e.F != "write" && !isCAS(e.F) }) {
		return
	}
	keyed := Keyed(h)
	var open byProcess[*Event]
	for i := range h.Events {
		e := &h.Events[i]
		if e.Process == Nemesis {
			continue
		}
		invoke := open.of(e.Process)
		if e.Kind == Invoke {
			*invoke = e
		} else if *invoke != nil && foundNoKey(e) {
			answerMissingKey(*invoke, e, keyed)
		}
	}
}

func answerMissingKey(invoke, e *Event, keyed bool) {
	key, arg, _ := SplitPair(invoke.Value)
	if !keyed {
		arg = invoke.Value
	}
	answer := jsonNull
	switch old, next, pair := SplitPair(arg); {
	case e.F == "read":
		e.Kind, e.Refusal, e.Err = OK, OtherRefusal, ""
	case pair && !isNull(old): // a store may refuse to compare with null
		e.Refusal, answer = Unmet, fmt.Appendf(nil, "[%s,%s,null]", old, next)
	default:
		return
	}
	if keyed {
		answer = fmt.Appendf(nil, "[%s,%s]", key, answer)
	}
	e.Value = answer
}
