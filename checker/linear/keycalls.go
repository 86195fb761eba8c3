package linear

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/linear/register"
	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

// keyCalls holds the calls of one key before they are decoded.
type keyCalls struct {
	*history.Table
	key    int
	o      Options
	model  string
	counts counts
	spare  *spare
}

// spare is the memory of the key that a goroutine decided before. Without it, the
// garbage of many small keys would raise the peak of memory.
type spare struct {
	ops      any // []spec.Op[In, Out]
	calls    []int32
	values   jsonvalue.Names
	register register.Decider
}

// counts stores how many calls of a key had each outcome.
type counts struct {
	calls        int // includes failed calls
	acknowledged int
}

// call is one operation of a client on this key. If the history has independent
// keys, the values in and out do not contain the key.
type call struct {
	history.Pair
	in, out json.RawMessage // out is nil if the outcome is unknown
}

func (c call) acknowledged() bool { return c.Outcome() == history.OK }
func (c call) failed() bool       { return c.Outcome() == history.Fail }
func (c call) crashed() bool      { return c.Outcome() == history.Info }

// argumentError reports an argument that cannot be decoded.
func (c call) argumentError(what string) error {
	return &history.MalformedError{Event: *c.Invoke, Msg: fmt.Sprintf("value: it is %.60s, want %s", orNull(c.in), what)}
}

// resultError reports a result that cannot be decoded.
func (c call) resultError(what string) error {
	return &history.MalformedError{Event: *c.Complete, Msg: fmt.Sprintf("value: it is %.60s, want %s", orNull(c.out), what)}
}

func (k *keyCalls) callAt(n int) call {
	c := call{Pair: k.Pair(k.key, n)}
	c.in = k.Value(k.key, c.Invoke)
	if c.Complete != nil && c.Complete.Kind != history.Info {
		c.out = k.Value(k.key, c.Complete)
	}
	return c
}

// decodeCalls returns the operations of a key, and the index of the call for
// each operation. The function `decode` returns false for `use` if a call can
// be ignored.
func decodeCalls[In, Out any](k *keyCalls, decode func(call) (in In, out Out, use bool, err error)) (ops []spec.Op[In, Out], calls []int32, err error) {
	n := k.Len(k.key)
	ops, _ = k.spare.ops.([]spec.Op[In, Out])
	ops, calls = slices.Grow(ops[:0], n), slices.Grow(k.spare.calls[:0], n)
	k.spare.ops, k.spare.calls = ops, calls
	for i := range n {
		c := k.callAt(i)
		k.counts.calls++
		if c.acknowledged() {
			k.counts.acknowledged++
		}
		in, out, use, err := decode(c)
		if err == nil {
			err = k.checkCompletion(c)
		}
		if err != nil {
			return nil, nil, err
		}
		if !use {
			continue
		}
		begin, end := k.Interval(k.key, i)
		o := spec.Op[In, Out]{In: in, Out: out, Call: int64(begin), Return: int64(end)}
		if c.crashed() {
			var none Out
			o.Out, o.Return, o.Crashed = none, spec.Never, true
		}
		ops, calls = append(ops, o), append(calls, int32(i))
	}
	return ops, calls, nil
}

// checkCompletion returns an error if a completion belongs to another call.
// checkCompletion compares the arguments of the invocation and the completion.
// Most completions repeat the argument.
func (k *keyCalls) checkCompletion(c call) error {
	steps := false
	switch k.model {
	case "versioned-register", "add-remove-set", "add-and-get", "number":
		return nil
	case "txn", "multi-register":
		steps = true
	default:
		if !c.acknowledged() || string(c.out) == string(c.in) || !repeatsArgument(c.Invoke.F) {
			return nil
		}
	}
	if c.Complete == nil {
		return nil
	}
	p := k.WithoutKey(k.key, history.Pair{Invoke: c.Invoke, Complete: c.Complete})
	if steps {
		return p.CheckSteps()
	}
	return p.Repeats()
}

// repeatsArgument reports whether the value of a completion contains the
// argument again, for operations with the name f.
func repeatsArgument(f string) bool {
	switch f {
	case "write", "cas", "enqueue", "push", "put", "append", "insert", "add":
		return true
	}
	return false
}

// unknownOpError returns the error for an operation that the model does not
// have.
func (k *keyCalls) unknownOpError(c call, verbs ...string) error {
	return c.UnknownOp("model "+k.model, verbs...)
}
