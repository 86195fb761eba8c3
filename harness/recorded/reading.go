package recorded

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/txn"
	"github.com/capstan-dev/capstan/history"
)

// reading is one way to understand a file: which events it has, which model they
// belong to, and what the options add.
type reading struct {
	o Options
	m Model
	// events returns nil if the file is too large to have all its events in memory.
	events func() *history.History
}

func readingOf(o Options, m Model, h *history.History) reading {
	return reading{o, m, func() *history.History { return h }}
}

// changed returns a reading in which some events of the clients differ.
func (r reading) changed(change func(e *history.Event)) *reading {
	before := r.events
	r.events = sync.OnceValue(func() *history.History {
		if before() == nil {
			return nil
		}
		h := *before()
		h.Events = slices.Clone(h.Events)
		for i := range h.Events {
			if h.Events[i].Process != history.Nemesis {
				change(&h.Events[i])
			}
		}
		return &h
	})
	return &r
}

// withInit returns a reading in which the objects have a first content.
func (r reading) withInit(init string) *reading {
	r.o.Init = init
	return &r
}

// judgement is the result of a check under one reading.
type judgement struct {
	reading
	result checker.Result

	// begun, h and t are the options, the events and the calls that the check got, see
	// Options.begin. t is nil if the events form no calls. Transactions only have a log.
	begun Options
	h     *history.History
	t     *history.Table
	log   *txn.Log

	unexplained func() []unexplained
	// doubted means that the way to this reading has explained some witness.
	doubted bool
}

func (j *judgement) invalid() bool { return j.result.Verdict == checker.Invalid }

// judge returns an error if the options do not fit the events, or if these are malformed.
func (r reading) judge(ctx context.Context) (*judgement, error) {
	h := r.events()
	if h == nil {
		return nil, errors.New("the file is too large")
	}
	begun, h, err := r.o.begin(r.m, h)
	if err != nil {
		return nil, err
	}
	if isolationKind(r.m.Name) {
		l, err := txn.ReadLog(r.m.Name, h)
		if err != nil {
			return nil, err
		}
		return r.judgeLog(ctx, begun, l)
	}
	c, err := begun.checker(r.m)
	if err != nil {
		return nil, err
	}
	j := &judgement{reading: r, begun: begun, h: h}
	j.t, _ = h.Seal() // the check itself reports an error
	j.unexplained = sync.OnceValue(j.findUnexplained)
	j.result = checker.Run(ctx, c, h)
	return j, j.result.Malformed
}

// doubt says that a file may mean something else than it says.
type doubt struct {
	// question says what is unclear, and how the user can answer.
	question string
	event    *history.Event // the event that raises the question, or nil
	// other is the other reading, or nil if capstan cannot judge it. answer names it,
	// like "with --init '0'".
	other  *reading
	answer string
	// farFetched means that the doubt counts only if the other reading can be decided.
	farFetched bool
}

func (d doubt) asError(text string) error {
	if d.event == nil {
		return errors.New(text)
	}
	return &history.MalformedError{Event: *d.event, Msg: text}
}

// question looks for one kind of doubt.
type question func(context.Context, *judgement) []doubt

// outcome is where a series of doubts leads. judgement is nil if the last reading cannot
// be judged.
type outcome struct {
	doubts []doubt
	*judgement
}

func (o outcome) answers() string {
	var all []string
	for _, d := range o.doubts {
		all = append(all, d.answer)
	}
	return strings.Join(all, " and ")
}

// explore judges the other readings of j, first alone and then in combination. If one has
// another verdict, explore returns it. Otherwise it returns the most lenient one, whose
// witnesses depend on none of its doubts.
func (j *judgement) explore(ctx context.Context, questions []question) (o outcome, agree bool) {
	type branch struct {
		outcome
		later []question
	}
	if j.t == nil && j.log == nil {
		return outcome{judgement: j}, true
	}
	var branches []branch
	for i, ask := range questions {
		for _, d := range ask(ctx, j) {
			o := outcome{doubts: []doubt{d}}
			if d.other == nil {
				return o, false
			}
			d.other.o.Certificates = nil
			other, err := d.other.judge(ctx)
			if d.farFetched && (err != nil || other.result.Verdict == checker.Unknown) {
				continue
			}
			if err != nil {
				return o, false
			}
			o.judgement, other.doubted = other, j.doubted || other.clearerThan(j)
			if other.result.Verdict != j.result.Verdict {
				return o, false
			}
			branches = append(branches, branch{o, questions[i+1:]})
		}
	}
	best := outcome{judgement: j}
	for _, b := range branches {
		deeper, agree := b.explore(ctx, b.later)
		deeper.doubts = slices.Concat(b.doubts, deeper.doubts)
		if !agree {
			return deeper, false
		}
		if len(best.doubts) == 0 && deeper.clearerThan(j) || len(deeper.result.Anomalies) < len(best.result.Anomalies) {
			best = deeper
		}
	}
	return best, true
}

// clearerThan reports whether a doubt has changed the witnesses of a violation, without
// adding to them. Any doubt about another verdict counts.
func (j *judgement) clearerThan(written *judgement) bool {
	same := func(a, b checker.Anomaly) bool { return a.Kind == b.Kind && slices.Equal(a.Events, b.Events) }
	now, before := j.result.Anomalies, written.result.Anomalies
	return !j.invalid() || len(now) <= len(before) && !slices.EqualFunc(now, before, same)
}

// settle returns the judgement to report, if all readings of a file have the same verdict.
// Otherwise the error asks what the file means, and says what each answer would give.
func (j *judgement) settle(ctx context.Context, path string, questions []question) (*judgement, error) {
	if j.o.AsWritten {
		return j, nil
	}
	limit, cancel := context.WithTimeout(ctx, j.o.Timeout)
	defer cancel()
	o, agree := j.explore(limit, questions)
	if !agree {
		return nil, j.ask(o)
	}
	for _, d := range o.doubts {
		j.o.note("%v; either way, the verdict is %s", inFile(path, d.asError(d.question)), j.result.Verdict)
	}
	if len(o.doubts) == 0 || !j.invalid() {
		return j, nil
	}
	j.o.note("%s: the witnesses hold even %s", path, o.answers())
	return o.judgement, nil
}

func (j *judgement) ask(o outcome) error {
	var questions []string
	for i, d := range o.doubts {
		if i > 0 && d.event != nil {
			d.question = fmt.Sprintf("line %d: %s", d.event.Line, d.question)
		}
		questions = append(questions, d.question)
	}
	other := "capstan cannot judge it " + o.answers()
	if o.judgement != nil {
		other = fmt.Sprintf("%s, it is %s", o.answers(), o.result.Verdict)
	}
	if o.doubts[0].event != nil { // the other questions name an option themselves
		j.o.note("if the history means exactly what it says, use --as-written")
	}
	question := strings.Join(questions, "; also, ")
	return o.doubts[0].asError(fmt.Sprintf("%s. As written, the history is %s; %s", question, j.result.Verdict, other))
}
