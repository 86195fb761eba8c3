package porcupine

import (
	"context"
	"errors"
	"hash/maphash"
	"reflect"
	"slices"
	"unsafe"

	"github.com/capstan-dev/capstan/internal/search"
	"github.com/capstan-dev/capstan/linearize/internal/verdict"
)

func splitOperations(model Model, history []Operation) [][]Operation {
	if model.Partition == nil {
		return [][]Operation{history}
	}
	return model.Partition(history)
}

func splitEvents(model Model, history []Event) [][]Operation {
	if model.PartitionEvent == nil {
		return [][]Operation{pairEvents(history)}
	}
	var parts [][]Operation
	for _, events := range model.PartitionEvent(history) {
		parts = append(parts, pairEvents(events))
	}
	return parts
}

// pairEvents makes operations of events. The time of an event is its position.
// An event without a partner gives an operation that returns before its call.
func pairEvents(events []Event) []Operation {
	ops, open := make([]Operation, 0, (len(events)+1)/2), map[int]int{}
	for at, e := range events {
		if e.Kind == CallEvent {
			open[e.Id] = len(ops)
			ops = append(ops, Operation{ClientId: e.ClientId, Input: e.Value, Call: int64(at), Return: -1, Metadata: e.Metadata})
			continue
		}
		i, called := open[e.Id]
		if !called {
			i, ops = len(ops), append(ops, Operation{ClientId: e.ClientId, Call: int64(at) + 1})
		}
		delete(open, e.Id)
		ops[i].Output, ops[i].Return = e.Value, int64(at)
		if e.Metadata != nil {
			ops[i].Metadata = e.Metadata
		}
	}
	return ops
}

func decide(ctx context.Context, model Model, parts [][]Operation, hints Hints, settings verdict.Settings) (CheckResult, LinearizationInfo, error) {
	if model.Step == nil && model.StepContext == nil {
		return Unknown, LinearizationInfo{}, errors.New("model must define Step or StepContext")
	}
	if len(parts) == 1 && len(parts[0]) == 0 {
		return Ok, newInfo(parts, make([]verdict.Verdict, 1)), nil
	}
	part := func(ctx context.Context, i int) verdict.Part[any] { return newPart(ctx, model, parts[i], hints) }
	verdicts, illegal, err := verdict.Parts(ctx, len(parts), part, settings)
	var info LinearizationInfo
	if settings.Partials {
		info = newInfo(parts, verdicts)
	}
	switch {
	case illegal >= 0:
		return Illegal, info, err
	case err != nil:
		return Unknown, info, err
	}
	return Ok, info, nil
}

func newPart(ctx context.Context, model Model, ops []Operation, hints Hints) verdict.Part[any] {
	var p verdict.Part[any]
	p.Ops = make([]search.Op, len(ops))
	for i, o := range ops {
		// Porcupine finds no place for an operation that returns before its call.
		p.Ops[i] = search.Op{Call: o.Call, Return: max(o.Call, o.Return), Reads: hints.ReadOnly == nil || hints.ReadOnly(o.Input, o.Output)}
		if hints.Order != nil {
			p.Order = append(p.Order, hints.Order(o.Input, o.Output))
		}
	}
	sets := isSetModel(model)
	add := func(to []any, state any) []any {
		if !sets {
			return append(to, state)
		}
		for one := range slices.Chunk(state.([]any), 1) {
			to = append(to, one)
		}
		return to
	}
	p.Init = func() []any { return add(nil, model.Init()) }
	p.Step = func(to []any, from any, op int32) []any {
		ok, next := false, any(nil)
		switch o := &ops[op]; {
		case o.Return < o.Call:
		case model.StepContext != nil:
			ok, next = model.StepContext(ctx, from, o.Input, o.Output)
		default:
			ok, next = model.Step(from, o.Input, o.Output)
		}
		if !ok {
			return to
		}
		return add(to, next)
	}
	p.Equal = func(a, b any) bool { return identical(a, b) || model.Equal(a, b) }
	p.Hash = model.Hash
	if model.Equal == nil {
		p.Equal = equal
		if p.Hash == nil {
			p.Hash = newHash()
		}
	}
	var types plainTypes
	isPlain := func(o *Operation) bool { return o.Call <= o.Return && types.has(o.Input) && types.has(o.Output) }
	p.Twins = func(a, b int32) bool {
		x, y := &ops[a], &ops[b]
		return isPlain(x) && y.Call <= y.Return && x.Input == y.Input && x.Output == y.Output
	}
	p.Class = func(op int32) any {
		if o := &ops[op]; isPlain(o) {
			return [2]any{o.Input, o.Output}
		}
		return nil
	}
	return p
}

// isSetModel reports whether ToModel made the step of a model. Its states are
// then sets, and a set with one member is a state too. All closures of one
// function literal have the same address.
func isSetModel(model Model) bool {
	if model.StepContext == nil {
		return false
	}
	sample := NondeterministicModel{Step: func(_, _, _ any) []any { return nil }}
	return reflect.ValueOf(model.StepContext).Pointer() == reflect.ValueOf(sample.ToModel().StepContext).Pointer()
}

// plainTypes remembers for which types == cannot panic. A history has only a few.
type plainTypes []plainType

type plainType struct {
	reflect.Type
	plain bool
}

func (known *plainTypes) has(v any) bool {
	t := reflect.TypeOf(v)
	for _, k := range *known {
		if k.Type == t {
			return k.plain
		}
	}
	*known = append(*known, plainType{t, t == nil || verdict.IsPlain(t)})
	return known.has(v)
}

// identical reports whether b is a copy of a, as after a read. Unlike ==, it
// also works for maps and slices.
func identical(a, b any) bool {
	return *(*[2]unsafe.Pointer)(unsafe.Pointer(&a)) == *(*[2]unsafe.Pointer)(unsafe.Pointer(&b))
}

func isComparable(state any) bool {
	switch state.(type) {
	case nil, string, int, int64, bool:
		return true
	}
	return reflect.ValueOf(state).Comparable()
}

// equal is ==, except where that would panic. This search compares states in
// histories in which porcupine never does.
func equal(a, b any) bool {
	if isComparable(a) {
		return a == b
	}
	return reflect.DeepEqual(a, b)
}

func newHash() func(any) uint64 {
	seed := maphash.MakeSeed()
	return func(state any) uint64 {
		if !isComparable(state) {
			return 0
		}
		return maphash.Comparable(seed, state)
	}
}
