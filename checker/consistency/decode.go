package consistency

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/failedcas"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

// Options says how to read the history, and limits the memory.
type Options struct {
	// Init is the initial value of every register, as JSON. If Init is empty, a
	// register has no value at first.
	Init json.RawMessage
	// IgnoreNilReads leaves out reads that returned null.
	IgnoreNilReads bool
	// Deprecated: Use IgnoreNilReads.
	NilSaysNothing bool
	// Linearizable is the verdict of the check for linearizability: "valid" or
	// "invalid". Linearizable is empty if linearizability was not checked or
	// not decided.
	Linearizable string
	// Memory limits the vector clocks and the search, in bytes. 0 means 256 MiB.
	Memory int64
	// IgnoreFailedCAS is the same as FailedCAS "drop".
	IgnoreFailedCAS bool
	// FailedCAS says what a failed compare-and-set proves, as in linear.Options.
	FailedCAS string
}

func (o Options) failedCAS() failedcas.Rule {
	if o.IgnoreFailedCAS {
		return failedcas.Drop
	}
	return failedcas.Rule(o.FailedCAS)
}

const defaultMemory = 256 << 20

// impossible is what a compare-and-set has seen if it failed although it found the
// expected value. No operation writes this number.
const impossible = math.MaxInt32

// Input is a history in the form that this package needs.
type Input struct {
	Ops  []Op    // sorted by Call; Note is an index in Calls
	Init []int32 // by key: the number of its initial value
	// Calls gives, for each operation, the positions of its invocation and of
	// its completion in the history. The position of the completion is -1 if
	// there is no completion.
	Calls [][2]int32
	// LeftOut is the number of failed compare-and-sets that prove nothing.
	LeftOut int

	// mismatches are the failed compare-and-sets that only prove which value they
	// did not find. They are not in Ops.
	mismatches []step

	h        *history.History
	keys     []string
	nodes    []string
	values   *jsonvalue.Names
	timeless bool // the history has no times, so the text of a witness names events instead
}

// FromHistory decodes a history of registers with the operations read, write
// and cas. If an event cannot be decoded, the error names this event.
func FromHistory(h *history.History, o Options) (*Input, error) {
	if history.CompletionOnly(h) {
		return nil, fmt.Errorf("decode history: it has completions only: without invocations nothing tells the order of a process's operations")
	}
	t, err := history.NewTable(h)
	if err != nil {
		return nil, fmt.Errorf("decode history: %w", err)
	}
	in := &Input{h: h, keys: t.Keys, values: jsonvalue.NewNames(), timeless: h.Timeless()}
	init := in.values.NumberOf(o.Init)
	nodes := map[string]int32{}
	places, calls := callNumbers(h)
	in.Ops, in.Calls = make([]Op, calls), make([][2]int32, 0, calls)
	for key := range t.Keys {
		in.Init = append(in.Init, init)
		for n := range t.Len(key) {
			p := t.Pair(key, n)
			op := step{Op: Op{Process: int32(p.Invoke.Process), Key: int32(key), See: None, Set: None, Note: int32(len(in.Calls))}}
			use, err := in.decodeValues(&op, t, key, p, o)
			if err != nil {
				return nil, fmt.Errorf("decode history: %w", err)
			}
			if !use {
				continue
			}
			node, known := nodes[p.Invoke.Node]
			if !known {
				node = int32(len(in.nodes))
				nodes[p.Invoke.Node] = node
				in.nodes = append(in.nodes, p.Invoke.Node)
			}
			begin, end := t.Interval(key, n)
			op.Node, op.Call, op.Return = node, int64(begin), int64(end)
			if p.Outcome() == history.Info {
				op.Crashed, op.Return = true, Never
			}
			in.Calls = append(in.Calls, [2]int32{int32(begin), int32(end)})
			if op.unequal {
				in.mismatches = append(in.mismatches, op)
			} else {
				in.Ops[places[begin]] = op.Op
			}
		}
	}
	in.Ops = slices.DeleteFunc(in.Ops, func(ignored Op) bool { return ignored.Return == 0 })
	return in, nil
}

// callNumbers returns, for each event, how many calls began before it.
func callNumbers(h *history.History) (before []int32, calls int32) {
	before = make([]int32, len(h.Events))
	for i := range h.Events {
		before[i] = calls
		if h.Events[i].Kind == history.Invoke && h.Events[i].Process != history.Nemesis {
			calls++
		}
	}
	return before, calls
}

// decodeValues fills in the value that an operation read, and the value that it
// wrote. `use` is false if the caller must ignore the operation.
func (in *Input) decodeValues(op *step, t *history.Table, key int, p history.Pair, o Options) (use bool, err error) {
	arg, outcome := t.Value(key, p.Invoke), p.Outcome()
	if outcome == history.OK && p.Invoke.F != "read" && string(t.Value(key, p.Complete)) != string(arg) {
		if err := t.WithoutKey(key, p).Repeats(); err != nil {
			return false, err
		}
	}
	switch p.Invoke.F {
	case "read":
		if outcome != history.OK {
			return false, nil
		}
		op.See = in.values.NumberOf(t.Value(key, p.Complete))
		return op.See != 0 || !o.IgnoreNilReads && !o.NilSaysNothing, nil
	case "write":
		op.Set = in.values.NumberOf(arg)
		return outcome != history.Fail, nil
	case "cas":
		return in.decodeCAS(op, t, key, p, o.failedCAS())
	}
	return false, fmt.Errorf("event %d has f %q, want read, write or cas", p.Invoke.Index, p.Invoke.F)
}

func (in *Input) decodeCAS(op *step, t *history.Table, key int, p history.Pair, rule failedcas.Rule) (use bool, err error) {
	arg := t.Value(key, p.Invoke)
	from, to, ok := history.SplitPair(arg)
	if !ok {
		return false, fmt.Errorf("event %d is a cas with the value %.60s, want [old, new]", p.Invoke.Index, arg)
	}
	op.See = in.values.NumberOf(from)
	if p.Outcome() != history.Fail {
		op.Set = in.values.NumberOf(to)
		return true, nil
	}
	switch proof := rule.Read(p.Complete, arg, t.Value(key, p.Complete)); {
	case !proof.Mismatch:
		in.LeftOut++
		return false, nil
	case proof.Found == nil:
		op.unequal = true
	case in.values.NumberOf(proof.Found) == op.See:
		op.See = impossible
	default:
		op.See = in.values.NumberOf(proof.Found)
	}
	return true, nil
}
