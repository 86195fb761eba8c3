package linear

import (
	"encoding/json"
	"slices"
	"strconv"

	"github.com/capstan-dev/capstan/checker/internal/linear/counter"
	"github.com/capstan-dev/capstan/checker/internal/linear/objects"
	"github.com/capstan-dev/capstan/checker/internal/linear/ordered"
	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

// parseNumber decodes a whole number, and reports whether it is valid: the sum
// of all numbers in a history must not overflow.
func parseNumber(v json.RawMessage) (int64, bool) {
	n, err := strconv.ParseInt(string(v), 10, 64)
	const most = 1 << 40
	return n, err == nil && n > -most && n < most
}

const aNumber = "a whole number below 2^40"

// openCounter decodes the calls of a counter whose adds return nothing.
func openCounter(k *keyCalls) (problem, error) {
	ops, at, err := decodeCalls(k, func(c call) (in counter.In, out int64, use bool, err error) {
		v, err := k.parseVerb(c, verbs{"add": opPut, "read": opRead}, "add", "read")
		if err != nil || c.failed() {
			return in, 0, false, err
		}
		ok := false
		if v == opPut {
			in.Verb = counter.Add
			if in.Delta, ok = parseNumber(c.in); !ok {
				return in, 0, false, c.argumentError(aNumber)
			}
			return in, 0, true, nil
		}
		if !c.acknowledged() || jsonvalue.IsNull(c.out) {
			return in, 0, false, nil
		}
		if out, ok = parseNumber(c.out); !ok {
			return in, 0, false, c.resultError(aNumber)
		}
		return in, out, true, nil
	})
	if err != nil {
		return nil, err
	}
	return &object[int64, counter.In, int64]{
		calls: k, model: counter.Model(), ops: ops, at: at, special: counter.Decide, named: "counter bounds", needs: counter.Needs,
	}, nil
}

// openNumber decodes the calls of a register that holds a number.
func openNumber(k *keyCalls) (problem, error) {
	number := func(v json.RawMessage) (int64, bool) {
		if jsonvalue.IsNull(v) {
			return objects.NoNumber, true
		}
		return parseNumber(v)
	}
	initial, ok := number(k.o.Init)
	if !ok {
		return nil, initError{k.model, aNumber}
	}
	ops, at, err := decodeCalls(k, func(c call) (in objects.NumberIn, out int64, use bool, err error) {
		v, err := k.parseVerb(c, verbs{"write": opPut, "add": opAppend, "read": opRead}, "read", "write", "inc", "dec")
		if err != nil || c.failed() {
			return in, 0, false, err
		}
		in.Verb = map[int]objects.NumberVerb{opPut: objects.WriteNumber, opAppend: objects.AddNumber, opRead: objects.ReadNumber}[v]
		if v != opRead {
			if in.N, ok = number(c.in); !ok || v == opAppend && in.N == objects.NoNumber {
				return in, 0, false, c.argumentError(aNumber)
			}
		}
		if !c.acknowledged() {
			return in, 0, v != opRead, nil
		}
		if out, ok = number(c.out); !ok {
			return in, 0, false, c.resultError(aNumber)
		}
		if out == objects.NoNumber && (v == opAppend || k.nilSaysNothing()) {
			out = objects.AnyNumber
		}
		return in, out, true, nil
	})
	if err != nil {
		return nil, err
	}
	return &object[int64, objects.NumberIn, int64]{calls: k, model: objects.Number(initial), ops: ops, at: at, needs: objects.NeedsNumber}, nil
}

// openAddGet decodes the calls of a counter whose adds return the new value.
func openAddGet(k *keyCalls) (problem, error) {
	ops, at, err := decodeCalls(k, func(c call) (in ordered.AddIn, out ordered.AddOut, use bool, err error) {
		v, err := k.parseVerb(c, verbs{"add": opPut, "add-and-get": opPut, "read": opRead}, "add", "add-and-get", "read")
		if err != nil || c.failed() {
			return in, out, false, err
		}
		ok := false
		if in.Add = v == opPut; in.Add {
			if in.Delta, ok = parseNumber(c.in); !ok {
				return in, out, false, c.argumentError(aNumber)
			}
		}
		if !c.acknowledged() {
			return in, out, in.Add, nil
		}
		if out.V, ok = parseNumber(c.out); !ok {
			return in, out, false, c.resultError("the counter's new value, " + aNumber)
		}
		return in, out, true, nil
	})
	if err != nil {
		return nil, err
	}
	return &object[int64, ordered.AddIn, ordered.AddOut]{
		calls: k, model: ordered.AddGetModel(), ops: ops, at: at, special: ordered.DecideAddGet, named: "counter order", needs: ordered.AddGetNeeds,
	}, nil
}

// openVersions decodes the calls of a register with versions. The answers of
// these calls have the form [version value].
func openVersions(k *keyCalls) (problem, error) {
	values := jsonvalue.NewNames()
	initial := ordered.VersionOut{V: values.NumberOf(k.o.Init)}
	var seen []int64
	ops, at, err := decodeCalls(k, func(c call) (in ordered.VersionIn, out ordered.VersionOut, use bool, err error) {
		v, err := k.parseVerb(c, verbs{"write": opPut, "read": opRead}, "write", "read")
		if err != nil || c.failed() {
			return in, out, false, err
		}
		if in.Write = v == opPut; in.Write {
			content := c.in
			if version, val, pair := history.SplitPair(c.in); pair && jsonvalue.IsNull(version) {
				content = val
			}
			in.V = values.NumberOf(content)
		}
		if !c.acknowledged() {
			return in, out, in.Write, nil
		}
		version, val, pair := history.SplitPair(c.out)
		switch {
		case !in.Write && jsonvalue.IsNull(c.out):
			return in, initial, true, nil
		case pair && jsonvalue.IsNull(version) && !in.Write:
			if out = initial; !jsonvalue.IsNull(val) && values.NumberOf(val) != initial.V {
				return in, out, false, c.resultError("[version, value]; only the initial value has no version")
			}
		case !pair:
			return in, out, false, c.resultError("[version, value]")
		default:
			if out.Version, pair = parseNumber(version); !pair {
				return in, out, false, c.resultError("[version, value] with a whole number below 2^40 for a version")
			}
			if out.V = values.NumberOf(val); in.Write && out.V != in.V {
				return in, out, false, c.resultError("a version with the value that was written")
			}
		}
		if !in.Write {
			seen = append(seen, out.Version)
		}
		return in, out, true, nil
	})
	if err != nil {
		return nil, err
	}
	slices.Sort(seen)
	seen = slices.Compact(seen)
	return &object[ordered.VersionOut, ordered.VersionIn, ordered.VersionOut]{
		calls: k, model: ordered.VersionsModel(initial, seen), ops: ops, at: at, values: values, named: "version order",
		special: func(ops []spec.Op[ordered.VersionIn, ordered.VersionOut], b spec.Budget) spec.Finding[ordered.VersionOut] {
			return ordered.DecideVersions(ops, initial, b)
		},
		needs: func(ops []spec.Op[ordered.VersionIn, ordered.VersionOut]) [][]int32 {
			return ordered.VersionsNeeds(ops, initial)
		},
	}, nil
}
