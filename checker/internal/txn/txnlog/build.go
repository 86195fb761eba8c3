package txnlog

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/capstan-dev/capstan/history"
)

// builder builds a log from the events of a history, one at a time.
type builder struct {
	log  Log
	sets bool // the history contains sets, not lists
	// parse is nil, or parses the micro-operations in place of parseMops.
	parse Parser

	processes NumberIndex // the position of each process in calls
	calls     []call
	// invoked and loose are true if there was an invocation, and a completion without one.
	invoked, loose bool
	timed          bool // the time of some event is not its position

	keys   []keyLists
	number NumberIndex      // number of each key whose name is a natural number
	named  map[string]int32 // number of each other key, by its name in JSON
	texts  map[string]int32 // position in log.Texts of each value, by its JSON
	nodes  map[string]int32
	lists  bool // the history contains lists
	strays []stray
	buf    []Value
	// results says where the results of reads begin and end in the text of the last
	// transaction.
	results [][2]int
}

// call is the last invocation of a process.
type call struct {
	history.Event
	position int32
	pending  bool
}

func newBuilder(sets bool) *builder {
	b := &builder{sets: sets, log: Log{Sets: [][]Value{nil}}, named: map[string]int32{}, texts: map[string]int32{}, nodes: map[string]int32{}}
	b.nodeNumber("")
	return b
}

// errUnpaired means that the events do not form calls. history.Pairs says why.
var errUnpaired = errors.New("the invocations and completions do not match")

// add adds an event whose value has the canonical form. It keeps no reference to e.
func (b *builder) add(e *history.Event) error {
	position := int32(b.log.Events)
	b.log.Events++
	b.timed = b.timed || e.Time != time.Duration(position)
	if e.Process == history.Nemesis {
		b.log.Nemesis = append(b.log.Nemesis, *e)
		b.log.Nemesis[len(b.log.Nemesis)-1].Value = bytes.Clone(e.Value)
		return nil
	}
	if e.Process > math.MaxInt32 || e.Index > math.MaxInt32 {
		return &history.MalformedError{Event: *e, Msg: "its index or process is 2^31 or more"}
	}
	at, known := b.processes.Get(int64(e.Process))
	if !known && e.Kind == history.Invoke {
		at, known = int32(len(b.calls)), true
		b.processes.Set(int64(e.Process), at)
		b.calls = append(b.calls, call{})
	}
	if !known {
		b.loose = true
		if b.invoked {
			return errUnpaired
		}
		return b.addTxn(history.Pair{Complete: e}, Never, position)
	}
	c := &b.calls[at]
	if b.loose || c.pending == (e.Kind == history.Invoke) || c.pending && c.F != e.F {
		return errUnpaired
	}
	c.pending = !c.pending
	if !c.pending {
		return b.addTxn(history.Pair{Invoke: &c.Event, Complete: e}, c.position, position)
	}
	value := append(c.Value[:0], e.Value...)
	c.Event, c.position, b.invoked = *e, position, true
	c.Value = value
	return nil
}

// addTxn adds a call whose events have the positions invoke and complete.
func (b *builder) addTxn(p history.Pair, invoke, complete int32) error {
	b.log.Txns = append(b.log.Txns, Txn{})
	t := &b.log.Txns[len(b.log.Txns)-1]
	t.Invoke, t.InvokeIndex, t.Complete, t.CompleteIndex, t.Outcome = invoke, Never, complete, Never, Info
	first, last := cmp.Or(p.Invoke, p.Complete), cmp.Or(p.Complete, p.Invoke)
	t.Start, t.End, t.Process = first.Time, last.Time, int32(first.Process)
	if node := cmp.Or(last.Node, first.Node); node != "" {
		t.Node = b.nodeNumber(node)
	}
	if p.Invoke != nil {
		t.InvokeIndex = int32(p.Invoke.Index)
	}
	if p.Complete != nil {
		t.CompleteIndex = int32(p.Complete.Index)
	}
	switch last.Kind {
	case history.OK:
		t.Outcome = OK
	case history.Fail:
		t.Outcome = Fail
	}
	value := valueOf(last)
	if value == nil && t.Outcome != OK {
		value = valueOf(first)
	}
	t.First = int32(len(b.log.Mops))
	if b.parse != nil {
		err := b.parse(&b.log, p, t.Outcome)
		t.Last = int32(len(b.log.Mops))
		return err
	}
	if (value != nil || t.Outcome == OK) && !b.parseMops(value, t.Outcome == OK) {
		return b.stepsError(last, value)
	}
	if len(b.log.Mops) > math.MaxInt32 {
		return &history.MalformedError{Event: *last, Msg: "the history is too large: want fewer than 2^31 micro-operations"}
	}
	t.Last = int32(len(b.log.Mops))
	if first == last || value == nil || b.repeats(value, first.Value) {
		return nil
	}
	return p.CheckSteps()
}

func valueOf(e *history.Event) []byte {
	if len(e.Value) == 0 || string(e.Value) == "null" {
		return nil
	}
	return e.Value
}

func (b *builder) stepsError(e *history.Event, value []byte) error {
	return &history.MalformedError{Event: *e, Msg: fmt.Sprintf("value: it is %.60q, want a list of micro-operations like %s%s", value, b.expectedMops(), independentKeyHint(value))}
}

// finish adds the transactions without a completion, and returns the log.
func (b *builder) finish() (*Log, error) {
	open := slices.DeleteFunc(b.calls, func(c call) bool { return !c.pending })
	slices.SortFunc(open, func(x, y call) int { return cmp.Compare(x.position, y.position) })
	for i := range open {
		if err := b.addTxn(history.Pair{Invoke: &open[i].Event}, open[i].position, Never); err != nil {
			return nil, err
		}
	}
	if !b.timed {
		for i := range b.log.Txns {
			b.log.Txns[i].Start, b.log.Txns[i].End = 0, 0
		}
	}
	return b.buildLog(), nil
}

func (b *builder) nodeNumber(name string) int32 {
	at, known := b.nodes[name]
	if !known {
		at = int32(len(b.log.Nodes))
		b.nodes[name] = at
		b.log.Nodes = append(b.log.Nodes, name)
	}
	return at
}

// independentKeyHint returns an explanation if the value looks like an
// operation on an independent key: [key, value]. The values of transactions do
// not have this form.
func independentKeyHint(value []byte) string {
	if _, inner, pair := history.SplitPair(value); pair && len(inner) > 1 && inner[0] == '[' && inner[1] == '[' {
		return "; the keys of transactions are in their micro-operations"
	}
	return ""
}

// expectedMops describes the micro-operations that are accepted.
func (b *builder) expectedMops() string {
	if b.sets {
		return `["add",5,1] and ["r",5,[1,2]]`
	}
	return `["append",5,1], ["w",5,1] and ["r",5,...]`
}
