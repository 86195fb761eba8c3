package recorded

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/consistency"
	"github.com/capstan-dev/capstan/checker/linear"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/failedcas"
	"github.com/capstan-dev/capstan/internal/humanize"
)

// operationQuestions lists the doubts about a history of operations. Those that change
// the form of values come first, because the others compare values.
func operationQuestions() []question {
	return []question{
		lostValues, readElsewhere, whichModel, listInText, otherSpelling, keyInValue,
		bareAnswers, mayHaveHappened, meansNothing, wasEmpty, beforeItsWrite, notFound,
	}
}

// whichModel doubts a model that was only guessed, if the history fits another one with the
// same operations.
func whichModel(ctx context.Context, j *judgement) []doubt {
	if j.o.Model != "" || !j.invalid() {
		return nil
	}
	as := func(model, question string, change func(e *history.Event)) []doubt {
		other := j.changed(change)
		other.m, _ = ModelNamed(model)
		other.o.Model, other.o.Certificates = model, nil
		if fit, err := other.judge(ctx); err != nil || fit.result.Verdict != checker.Valid {
			return nil
		}
		return []doubt{{question: question, other: other, answer: "as " + model}}
	}
	const several = "several models go with these operations, and differ: "
	switch j.m.Name {
	case "counter":
		converges := several + "it is no linearizable counter, but one that converges; say which it is with --model: counter, pn-counter"
		if found := as("pn-counter", converges, func(*history.Event) {}); found != nil {
			return found
		}
		return as("add-and-get", "the numbers do not fit if they were added, but fit if each call added 1 and returned the sum; "+
			"if it did, write them into the field output and use --model add-and-get, else use --model counter", addOne)
	case "stack", "priority-queue":
		names := map[string]string{"push": "enqueue", "insert": "enqueue", "add": "enqueue", "pop": "dequeue", "poll": "dequeue", "delete-min": "dequeue"}
		question := fmt.Sprintf(several+"it is no %s, but a queue; say which it is with --model %[1]s, or with --model fifo-queue "+
			"and --rename OLD=NEW, which gives the operations the names enqueue and dequeue", j.m.Name)
		return as("fifo-queue", question, func(e *history.Event) { e.F = cmp.Or(names[e.F], e.F) })
	}
	return nil
}

func addOne(e *history.Event) {
	if e.F == "add" && e.Kind == history.Invoke {
		e.Value = withAnswer(e.Value, "1")
	}
}

// withAnswer replaces a value, and keeps its key.
func withAnswer(v json.RawMessage, answer string) json.RawMessage {
	if key, _, pair := history.SplitPair(v); pair {
		return fmt.Appendf(nil, "[%s,%s]", key, answer)
	}
	return json.RawMessage(answer)
}

// indexes is a set of events.
type indexes map[int]bool

// withNull returns a reading in which some calls answered that there was no value.
func (r reading) withNull(answers indexes) *reading {
	return r.changed(func(e *history.Event) {
		if answers[e.Index] {
			e.Kind, e.Value = history.OK, withAnswer(e.Value, "null")
		}
	})
}

// withUnknown returns a reading in which the outcome of some calls is unknown. If it has
// a violation, the history has one whatever these calls did.
func (r reading) withUnknown(completions indexes) *reading {
	return r.changed(func(e *history.Event) {
		if completions[e.Index] {
			e.Kind = history.Info
		}
	})
}

// bareAnswers doubts that the answer of a failed cas is the value that it found. It may also
// be the code of an error, or a number of rows.
func bareAnswers(_ context.Context, j *judgement) []doubt {
	if !j.invalid() || j.m.Name != "cas-register" {
		return nil
	}
	var first *history.Event
	var found json.RawMessage
	bare := indexes{}
	failedcas.Rule(j.o.FailedCAS).Each(j.h, func(failed *history.Event, p failedcas.Proof) {
		if !p.Bare {
			return
		}
		bare[failed.Index] = true
		if first == nil || failed.Index < first.Index {
			first, found = failed, p.Found
		}
	})
	if first == nil {
		return nil
	}
	other := j.changed(func(e *history.Event) {
		if bare[e.Index] {
			e.Value = withAnswer(e.Value, "null")
		}
	})
	return []doubt{{event: first, other: other, answer: "without such answers", question: fmt.Sprintf(
		"value: the failed cas answered %.60s; want [old, new, found] if it found this value, else use --failed-cas %s or %s",
		found, linear.FailedMismatch, linear.FailedDrop)}}
}

var provesNothing = regexp.MustCompile(`(?i)time[d -]*out|deadline|reset|broken pipe|\beof\b|cancel|\b50[0234]\b|internal server error`)

// mayHaveHappened doubts calls of type fail whose error does not prove that they had no effect.
func mayHaveHappened(_ context.Context, j *judgement) []doubt {
	if !j.invalid() || j.events() == nil {
		return nil
	}
	var first *history.Event
	doubtful, events := indexes{}, j.events().Events
	for i := range events {
		e := &events[i]
		changes := e.Process != history.Nemesis && e.F != "read" && e.F != "get"
		if e.Kind == history.Fail && changes && e.Refusal == history.OtherRefusal && provesNothing.MatchString(e.Err) {
			first, doubtful[e.Index] = cmp.Or(first, e), true
		}
	}
	if first == nil {
		return nil
	}
	return []doubt{{event: first, other: j.withUnknown(doubtful), answer: "if such calls may have happened", question: fmt.Sprintf(
		"status: it is fail, but after %.60q the call may have had an effect; want info, or no error if the call certainly had none", first.Err)}}
}

// beforeItsWrite doubts the times if a value was read before another client wrote it. No
// system can do this, but times of several clocks look like this.
func beforeItsWrite(_ context.Context, j *judgement) []doubt {
	usesTimes := !j.h.Timeless() && !slices.Contains(consistency.Models(), j.o.Consistency)
	if !j.invalid() || !usesTimes || !strings.HasSuffix(j.m.Name, "register") {
		return nil
	}
	mayBeInitial := j.mayBeInitial()
	for _, u := range j.unexplained() {
		w := u.later
		if w == nil || w.F != "write" || w.Process == u.Process || mayBeInitial(u) {
			continue
		}
		if inOneLog(j.h, u.Event, w) {
			return nil // this violation is certain
		}
		d := doubt{event: u.Event, answer: "if the times of different clients mean nothing"}
		d.question = fmt.Sprintf("time: %.60s was read before it was written in line %d; want times of one clock", u.value, w.Line)
		if !j.h.Unowned {
			other := j.reading
			other.o.Consistency = consistency.Sequential
			d.other = &other
		}
		return []doubt{d}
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

var saysNotFound = regexp.MustCompile(`(?i)not[ _-]?found|no[ _-]?such|does ?n[o']t exist|no rows|missing|absent|empty|key ?error|\bnil\b|\b404\b`)

// notFound doubts failed reads whose error says that there was no value. If they are
// answers, the system may have lost a write.
func notFound(ctx context.Context, j *judgement) []doubt {
	register := slices.Contains([]string{"register", "cas-register", "number"}, j.m.Name)
	others := []string{"kv", "fifo-queue", "unordered-queue", "stack"}
	if j.result.Verdict != checker.Valid || !register && !slices.Contains(others, j.m.Name) || j.begun.nilMatchesAny() {
		return nil
	}
	var first *history.Event
	reads := indexes{}
	for i := range j.h.Events {
		if e := &j.h.Events[i]; e.Process >= 0 && e.Kind == history.Fail && returnsValues(e.F) && saysNotFound.MatchString(e.Err) {
			first, reads[e.Index] = cmp.Or(first, e), true
		}
	}
	if first == nil {
		return nil
	}
	if other := j.withNull(reads); register {
		other.o.Certificates = nil
		if answered, err := other.judge(ctx); err == nil && answered.invalid() {
			return []doubt{{event: first, other: other, answer: "if such reads found no value", question: fmt.Sprintf(
				"status: the read failed with %.60q; if the system answered that the key had no value, want the status ok "+
					"and the value null; else use --nil wildcard", first.Err)}}
		}
	}
	j.o.note("ignored %s of type %s that failed with an error like %.60q; if the system answered that there was no value, "+
		"want the status ok and the value null", humanize.Count(len(reads), "call"), first.F, first.Err)
	return nil
}
