package linear

import (
	"encoding/json"
	"strconv"

	"github.com/capstan-dev/capstan/checker/internal/linear/objects"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

// keyStep is one step of an operation on several keys: [f key value].
type keyStep struct {
	verb       objects.StepVerb
	key, value json.RawMessage
}

// parseSteps decodes a list of steps. ok is false if v is not a list of steps.
func parseSteps(v json.RawMessage) (out []keyStep, ok bool) {
	var steps [][]json.RawMessage
	if json.Unmarshal(v, &steps) != nil {
		return nil, false
	}
	for _, s := range steps {
		if len(s) == 2 { // in an invocation, a read need not have a value
			s = append(s, json.RawMessage("null"))
		}
		var f string
		if len(s) != 3 || json.Unmarshal(s[0], &f) != nil {
			return nil, false
		}
		step := keyStep{objects.ReadKey, s[1], s[2]}
		switch f {
		case "r", "read", ":r":
		case "w", "write", ":w":
			step.verb = objects.WriteKey
		case "append", ":append":
			step.verb = objects.AppendToKey
		default:
			return nil, false
		}
		if step.verb != objects.ReadKey && jsonvalue.IsNull(step.value) {
			return nil, false
		}
		out = append(out, step)
	}
	return out, true
}

const wantMicros = "a list of [f key value] with f one of r, read, w, write, append"

// decodeSteps returns the steps of a call: `asked` as they were invoked, and
// `saw` with their results. If the outcome is not ok, `saw` is nil.
func (c call) decodeSteps() (asked, saw []keyStep, err error) {
	asked, ok := parseSteps(c.in)
	if !ok || jsonvalue.IsNull(c.in) {
		return nil, nil, c.argumentError(wantMicros)
	}
	if !c.acknowledged() {
		return asked, nil, nil
	}
	saw, ok = parseSteps(c.out)
	if !ok || len(saw) != len(asked) {
		return nil, nil, c.resultError("the steps of the invocation with what they read")
	}
	return asked, saw, nil
}

// openTransactions decodes calls that read and change several lists and registers.
func openTransactions(k *keyCalls) (problem, error) {
	values := jsonvalue.NewNames()
	return openSteps(k, jsonvalue.NewNames(), func(c call, s *objects.Step, v json.RawMessage) ([]int32, error) {
		if s.Verb != objects.ReadKey {
			s.Value = values.NumberOf(v)
			return nil, nil
		}
		list := []int32{}
		if !jsonvalue.IsNull(v) && !jsonvalue.Elements(v, func(e json.RawMessage) { list = append(list, values.NumberOf(e)) }) {
			list = append(list, values.NumberOf(v)) // a register
		}
		return list, nil
	})
}

// openRegisters decodes calls that read and write several registers. The initial value
// of a register becomes the empty list, and any other value a list of one element.
func openRegisters(k *keyCalls) (problem, error) {
	var given map[string]json.RawMessage
	if !jsonvalue.IsNull(k.o.Init) && json.Unmarshal(k.o.Init, &given) != nil {
		return nil, k.initError("a map from keys to values")
	}
	keys, values, initial := jsonvalue.NewNames(), jsonvalue.NewNames(), map[int32]int32{}
	for key, v := range given {
		if _, err := strconv.ParseInt(key, 10, 64); err != nil { // keys are always strings in JSON
			key = strconv.Quote(key)
		}
		initial[keys.NumberOf(json.RawMessage(key))] = values.NumberOf(v)
	}
	return openSteps(k, keys, func(c call, s *objects.Step, v json.RawMessage) ([]int32, error) {
		switch n := values.NumberOf(v); {
		case s.Verb == objects.AppendToKey:
			return nil, c.argumentError("reads and writes only")
		case s.Verb == objects.WriteKey:
			s.Value = n
			if n == initial[s.Key] {
				s.Value = objects.Empty
			}
		case n == 0 && k.nilSaysNothing():
		case n == initial[s.Key]:
			return []int32{}, nil
		default:
			return []int32{n}, nil
		}
		return nil, nil
	})
}

// openSteps decodes calls that are lists of steps. The function `decode` gets the value
// of each change, and puts it into the step. It also gets the answer to each read, and
// returns it as a list.
func openSteps(k *keyCalls, keys *jsonvalue.Names, decode func(call, *objects.Step, json.RawMessage) ([]int32, error)) (problem, error) {
	x := &object[objects.KeyLists, []objects.Step, objects.Lists]{
		calls: k, model: objects.Transactions(), special: judgeTransactions, named: judgeName, needs: objects.NeedsTransactions,
	}
	var err error
	x.ops, x.at, err = decodeCalls(k, func(c call) (in []objects.Step, out objects.Lists, use bool, err error) {
		asked, saw, err := c.decodeSteps()
		if err != nil || c.failed() {
			return nil, nil, false, err
		}
		in, out = make([]objects.Step, len(asked)), make(objects.Lists, len(asked))
		for n := 0; n < len(asked) && err == nil; n++ {
			in[n] = (objects.Step{Verb: asked[n].verb, Key: keys.NumberOf(asked[n].key)})
			if in[n].Verb != objects.ReadKey {
				_, err = decode(c, &in[n], asked[n].value)
			} else if saw != nil {
				out[n], err = decode(c, &in[n], saw[n].value)
			}
		}
		return in, out, c.acknowledged() || !x.model.Pure(in, nil), err
	})
	return x, err
}
