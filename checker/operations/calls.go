package operations

import (
	"cmp"
	"fmt"

	"github.com/capstan-dev/capstan/history"
)

// callReader finds arguments that are missing, and arguments and answers that a model would
// ignore. An ignored answer could contradict the other answers, so the verdict could be wrong.
type callReader struct {
	form  Form
	model string
	h     *history.History
	keyed bool
	ops   []*operation
	// ignored contains, for each operation of the model, the first argument that it ignores.
	ignored map[string]*history.Event
	open    []history.Pair // the crashed calls whose element the system would have chosen
}

// operation is what the calls with one name have shown.
type operation struct {
	name  string
	entry *Entry // nil if the model does not have it
	// hasOutput is true if the file has its answers in a field of their own.
	hasOutput bool
	chosen    bool           // some call has its element from the answer
	null      *history.Event // the first crashed write of null
	written   Shape          // of the values that were acknowledged
	confirmed *history.Event // an answer that only says that the call happened
	silent    *history.Event // the first completion without such an answer
}

func (r *callReader) operationNamed(name string) *operation {
	for _, o := range r.ops {
		if o.name == name {
			return o
		}
	}
	_, explicit := r.h.Answers[name]
	o := &operation{name: name, entry: r.form.entryFor(name, false), hasOutput: explicit}
	r.ops = append(r.ops, o)
	return o
}

// readCalls checks the arguments and the answers of all calls, and gives them the form
// that the model expects. An error about an argument has priority.
func (f Form) readCalls(model string, h *history.History, keyed bool) error {
	r := callReader{form: f, model: model, h: h, keyed: keyed, ignored: map[string]*history.Event{}}
	var wrongArgument, wrongAnswer error
	malformed := h.EachPair(func(p history.Pair) error {
		o := r.operationNamed(p.F())
		if o.entry != nil && wrongArgument == nil && p.Outcome() != history.Fail {
			wrongArgument = r.readArgument(o, p)
		}
		if o.entry != nil && wrongAnswer == nil && p.Outcome() == history.OK {
			wrongAnswer = r.readAnswer(o, p.Invoke, p.Complete)
		}
		return nil
	})
	if malformed != nil { // the check itself reports it
		return wrongAnswer
	}
	if err := cmp.Or(wrongArgument, r.dropOpen()); err != nil {
		return err
	}
	for _, o := range r.ops {
		if o.null != nil && o.written != 0 && o.written&Null == 0 { // otherwise a write of null may be a delete
			return valueError(o.null, "missing, and %s needs one, because the call may have taken effect", o.name)
		}
		if o.silent != nil && o.confirmed != nil && wrongAnswer == nil {
			wrongAnswer = valueError(o.silent, "%s has no answer here, but one in line %d; want true if the call had its effect, or else the status fail", o.name, o.confirmed.Line)
		}
	}
	return wrongAnswer
}

func valueError(e *history.Event, format string, args ...any) error {
	return &history.MalformedError{Event: *e, Msg: "value: " + fmt.Sprintf(format, args...)}
}
