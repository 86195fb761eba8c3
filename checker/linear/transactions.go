package linear

import (
	"encoding/json"
	"strconv"

	"github.com/capstan-dev/capstan/checker/internal/linear/objects"
	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

// keyStep is one step of an operation on several keys: [f key value].
type keyStep struct {
	verb       int // opRead, opPut or opAppend
	key, value json.RawMessage
}

const opAppend = opRemove + 1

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
		if len(s) != 3 {
			return nil, false
		}
		var f string
		if json.Unmarshal(s[0], &f) != nil {
			return nil, false
		}
		verb, known := verbs{"r": opRead, "read": opRead, "w": opPut, "write": opPut, "append": opAppend, ":r": opRead, ":w": opPut, ":append": opAppend}[f]
		if !known {
			return nil, false
		}
		if verb != opRead && jsonvalue.IsNull(s[2]) {
			return nil, false
		}
		out = append(out, keyStep{verb, s[1], s[2]})
	}
	return out, true
}

// stepNames gives each key and each value a number.
type stepNames struct{ keys, values *jsonvalue.Names }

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

// openRegisters decodes the calls of several registers. One operation may
// access several registers.
func openRegisters(k *keyCalls) (problem, error) {
	t := stepNames{jsonvalue.NewNames(), jsonvalue.NewNames()}
	initial, err := k.initialMap(t)
	if err != nil {
		return nil, err
	}
	ops, at, err := decodeCalls(k, func(c call) (in []objects.Access, out []int32, use bool, err error) {
		asked, saw, err := c.decodeSteps()
		if err != nil || c.failed() {
			return nil, nil, false, err
		}
		writes := false
		for n, m := range asked {
			if m.verb == opAppend {
				return nil, nil, false, c.argumentError("reads and writes only")
			}
			a := objects.Access{Write: m.verb == opPut, Key: t.keys.NumberOf(m.key)}
			seen := objects.Unknown
			if a.Write {
				a.Value, writes = t.values.NumberOf(m.value), true
			} else if saw != nil {
				if seen = t.values.NumberOf(saw[n].value); seen == 0 && k.nilSaysNothing() {
					seen = objects.Unknown
				}
			}
			in, out = append(in, a), append(out, seen)
		}
		return in, out, c.acknowledged() || writes, nil
	})
	if err != nil {
		return nil, err
	}
	model := objects.Registers(initial)
	return openedRegisters(k, model, initial, ops, at), nil
}

func openedRegisters[S any](k *keyCalls, model spec.Model[S, []objects.Access, []int32], initial map[int32]int32, ops []spec.Op[[]objects.Access, []int32], at []int32) problem {
	return &object[S, []objects.Access, []int32]{
		calls: k, model: model, ops: ops, at: at, needs: objects.NeedsRegisters, named: judgeName,
		special: func(ops []spec.Op[[]objects.Access, []int32], b spec.Budget) spec.Finding[[]int32] {
			return judgeRegisters(ops, initial, b)
		},
	}
}

// initialMap decodes the option Init if it maps keys to values.
func (k *keyCalls) initialMap(t stepNames) (map[int32]int32, error) {
	if len(k.o.Init) == 0 || jsonvalue.IsNull(k.o.Init) {
		return nil, nil
	}
	var m map[string]json.RawMessage
	if err := json.Unmarshal(k.o.Init, &m); err != nil {
		return nil, initError{k.model, "a map from keys to values"}
	}
	initial := map[int32]int32{}
	for key, v := range m {
		id := t.keys.NumberOf(json.RawMessage(strconv.Quote(key)))
		if _, err := strconv.ParseInt(key, 10, 64); err == nil { // keys are always strings in JSON
			id = t.keys.NumberOf(json.RawMessage(key))
		}
		initial[id] = t.values.NumberOf(v)
	}
	return initial, nil
}

type initError struct{ model, want string }

func (e initError) Error() string {
	return "initial value of model " + e.model + ": want " + e.want
}

// openTransactions decodes the calls of several lists and registers. One
// operation may read and change several of these lists and registers.
func openTransactions(k *keyCalls) (problem, error) {
	t := stepNames{jsonvalue.NewNames(), jsonvalue.NewNames()}
	ops, at, err := decodeCalls(k, func(c call) (in []objects.Step, out [][]int32, use bool, err error) {
		asked, saw, err := c.decodeSteps()
		if err != nil || c.failed() {
			return nil, nil, false, err
		}
		changes := false
		for n, m := range asked {
			s := objects.Step{Verb: map[int]objects.StepVerb{opRead: objects.ReadKey, opPut: objects.WriteKey, opAppend: objects.AppendToKey}[m.verb], Key: t.keys.NumberOf(m.key)}
			var seen []int32
			if s.Verb != objects.ReadKey {
				s.Value, changes = t.values.NumberOf(m.value), true
			} else if saw != nil {
				seen = t.parseList(saw[n].value)
			}
			in, out = append(in, s), append(out, seen)
		}
		return in, out, c.acknowledged() || changes, nil
	})
	if err != nil {
		return nil, err
	}
	return openedTransactions(k, objects.Transactions(), ops, at), nil
}

// parseList decodes the result of a read. The result is a list, or the value of
// a register. parseList turns the value of a register into a list of one
// element.
func (t stepNames) parseList(v json.RawMessage) []int32 {
	out := []int32{}
	if jsonvalue.IsNull(v) {
		return out
	}
	if !jsonvalue.Elements(v, func(e json.RawMessage) { out = append(out, t.values.NumberOf(e)) }) {
		out = append(out, t.values.NumberOf(v))
	}
	return out
}

func openedTransactions[S any](k *keyCalls, model spec.Model[S, []objects.Step, [][]int32], ops []spec.Op[[]objects.Step, [][]int32], at []int32) problem {
	return &object[S, []objects.Step, [][]int32]{
		calls: k, model: model, ops: ops, at: at, special: judgeTransactions, named: judgeName,
		needs: func(ops []spec.Op[[]objects.Step, [][]int32]) [][]int32 {
			setters := map[cell][]int32{}
			for i := range ops {
				for _, s := range ops[i].In {
					if s.Verb != objects.ReadKey {
						setters[cell{s.Key, s.Value}] = append(setters[cell{s.Key, s.Value}], int32(i))
					}
				}
			}
			needs := make([][]int32, len(ops))
			for i := range ops {
				for n, s := range ops[i].In {
					if s.Verb != objects.ReadKey || n >= len(ops[i].Out) {
						continue
					}
					for _, v := range ops[i].Out[n] {
						needs[i] = append(needs[i], setters[cell{s.Key, v}]...)
					}
				}
			}
			return needs
		},
	}
}

// openSemaphore decodes the calls of a semaphore. The option Init gives the
// number of permits.
func openSemaphore(k *keyCalls) (problem, error) {
	permits, err := strconv.ParseInt(string(k.o.Init), 10, 32)
	if err != nil || permits < 1 {
		return nil, initError{k.model, "the number of its permits, e.g. 2"}
	}
	ops, at, err := decodeCalls(k, func(c call) (in objects.Permits, out bool, use bool, err error) {
		v, err := k.parseVerb(c, verbs{"acquire": opTake, "release": opPut}, "acquire", "release")
		if err != nil || c.failed() {
			return in, false, false, err
		}
		n := int64(1)
		if !jsonvalue.IsNull(c.in) {
			if n, err = strconv.ParseInt(string(c.in), 10, 32); err != nil || n < 1 {
				return in, false, false, c.argumentError("a number of permits, or nil for 1")
			}
		}
		if in = objects.Permits(n); v == opPut {
			in = -in
		}
		return in, true, true, nil
	})
	if err != nil {
		return nil, err
	}
	return &object[int32, objects.Permits, bool]{calls: k, model: objects.Semaphore(int32(permits)), ops: ops, at: at, needs: objects.NeedsSemaphore}, nil
}
