package linear

import (
	"encoding/json"
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/linear/counter"
	"github.com/capstan-dev/capstan/checker/internal/linear/objects"
	"github.com/capstan-dev/capstan/checker/internal/linear/ordered"
	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

// openCounter decodes the calls of a counter whose adds return nothing.
func openCounter(k *keyCalls) (problem, error) {
	x := &object[int64, counter.In, int64]{model: counter.Model(), special: counter.Decide, named: "counter bounds", needs: counter.Needs}
	return x.open(k, verbsOf("add", "read"), func(c call) (in counter.In, out int64, err error) {
		switch {
		case c.Invoke.F == "add":
			in.Verb = counter.Add
			in.Delta, err = parseNumber(c.in, c.argumentError, aNumber)
		case jsonvalue.IsNull(c.out):
			err = errIgnored
		default:
			out, err = parseNumber(c.out, c.resultError, aNumber)
		}
		return in, out, err
	})
}

// openNumber decodes the calls of a register that holds a number.
func openNumber(k *keyCalls) (problem, error) {
	numberOrNone := func(v json.RawMessage, wrong func(string) error) (int64, error) {
		if jsonvalue.IsNull(v) {
			return objects.NoNumber, nil
		}
		return parseNumber(v, wrong, aNumber)
	}
	initial, err := numberOrNone(k.o.Init, k.initError)
	if err != nil {
		return nil, err
	}
	x := &object[int64, objects.NumberIn, int64]{model: objects.Number(initial), needs: objects.NeedsNumber}
	return x.open(k, verbs{[]string{"read", "write", "inc", "dec"}, []string{"add"}}, func(c call) (in objects.NumberIn, out int64, err error) {
		switch c.Invoke.F {
		case "write":
			in.Verb = objects.WriteNumber
			in.N, err = numberOrNone(c.in, c.argumentError)
		case "add", "inc", "dec":
			in.Verb = objects.AddNumber
			in.N, err = parseNumber(c.in, c.argumentError, aNumber)
			if c.Invoke.F == "dec" {
				in.N = -in.N
			}
		}
		if err == nil {
			out, err = numberOrNone(c.out, c.resultError)
		}
		if out == objects.NoNumber && (in.Verb == objects.AddNumber || k.nilSaysNothing()) {
			out = objects.AnyNumber
		}
		return in, out, err
	})
}

// openAddGet decodes the calls of a counter whose adds return the new value.
func openAddGet(k *keyCalls) (problem, error) {
	x := &object[int64, ordered.AddIn, ordered.AddOut]{
		model: ordered.AddGetModel(), special: ordered.DecideAddGet, named: "counter order", needs: ordered.AddGetNeeds,
	}
	return x.open(k, verbsOf("add", "add-and-get", "read"), func(c call) (in ordered.AddIn, out ordered.AddOut, err error) {
		in.Add = c.Invoke.F != "read"
		if in.Add {
			in.Delta, err = parseNumber(c.in, c.argumentError, aNumber)
		}
		if err == nil && c.acknowledged() {
			out.V, err = parseNumber(c.out, c.resultError, "the counter's new value, "+aNumber)
		}
		return in, out, err
	})
}

// openVersions decodes the calls of a register with versions. The answers of
// these calls have the form [version value].
func openVersions(k *keyCalls) (problem, error) {
	type op = spec.Op[ordered.VersionIn, ordered.VersionOut]
	values := jsonvalue.NewNames()
	initial := ordered.VersionOut{V: values.NumberOf(k.o.Init)}
	x := &object[ordered.VersionOut, ordered.VersionIn, ordered.VersionOut]{
		values: values, named: "version order",
		special: func(ops []op, b spec.Budget) spec.Finding[ordered.VersionOut] {
			return ordered.DecideVersions(ops, initial, b)
		},
		needs: func(ops []op) [][]int32 { return ordered.VersionsNeeds(ops, initial) },
	}
	var seen []int64
	_, err := x.open(k, verbsOf("write", "read"), func(c call) (in ordered.VersionIn, out ordered.VersionOut, err error) {
		in.Write = c.Invoke.F == "write"
		if in.Write {
			content := c.in
			if version, val, pair := history.SplitPair(c.in); pair && jsonvalue.IsNull(version) {
				content = val
			}
			in.V = values.NumberOf(content)
		}
		switch version, val, pair := history.SplitPair(c.out); {
		case c.crashed():
		case !in.Write && (jsonvalue.IsNull(c.out) || pair && jsonvalue.IsNull(version)):
			out = initial
			if !jsonvalue.IsNull(val) && values.NumberOf(val) != initial.V {
				err = c.resultError("[version, value]; only the initial value has no version")
			}
		case !pair:
			err = c.resultError("[version, value]")
		default:
			out.Version, err = parseNumber(version, c.resultError, "[version, value] with "+aNumber+" for a version")
			out.V = values.NumberOf(val)
			if !in.Write {
				seen = append(seen, out.Version)
			} else if err == nil && out.V != in.V {
				err = c.resultError("a version with the value that was written")
			}
		}
		return in, out, err
	})
	slices.Sort(seen)
	x.model = ordered.VersionsModel(initial, slices.Compact(seen))
	return x, err
}
