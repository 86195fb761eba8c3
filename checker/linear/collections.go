package linear

import (
	"encoding/json"
	"strconv"

	"github.com/capstan-dev/capstan/checker/internal/linear/addremoveset"
	"github.com/capstan-dev/capstan/checker/internal/linear/kv"
	"github.com/capstan-dev/capstan/checker/internal/linear/objects"
	"github.com/capstan-dev/capstan/checker/internal/linear/ordered"
	"github.com/capstan-dev/capstan/checker/internal/linear/queue"
	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

// openQueue returns a function that decodes the calls of a queue. The queue is
// either ordered (first in, first out) or a bag, from which any value can be
// taken.
func openQueue(ordered bool) func(*keyCalls) (problem, error) {
	return func(k *keyCalls) (problem, error) {
		x := &object[[]int32, queue.In, queue.Out]{
			calls: k, model: queue.Model(ordered), values: jsonvalue.NewNames(), named: "queue patterns", needs: queue.Needs,
			special: func(ops []spec.Op[queue.In, queue.Out], b spec.Budget) spec.Finding[queue.Out] {
				return queue.Decide(ops, ordered, b)
			},
		}
		var err error
		x.ops, x.at, err = decodeCalls(k, func(c call) (in queue.In, out queue.Out, use bool, err error) {
			in.Deq = c.Invoke.F == "dequeue"
			switch {
			case c.Invoke.F == "enqueue": // even if it failed, because certificates have the numbers of values
				in.V = x.values.NumberOf(c.in)
			case !in.Deq:
				err = k.unknownOpError(c, "enqueue", "dequeue")
			case c.acknowledged():
				out.V = x.values.NumberOf(c.out)
				out.Empty = out.V == 0
			}
			return in, out, !c.failed(), err
		})
		return x, err
	}
}

// openList decodes the calls of an append-only list. Each read returns the
// whole list.
func openList(k *keyCalls) (problem, error) {
	x := &object[[]int32, ordered.ListIn, ordered.ListOut]{
		model: ordered.ListModel(), values: jsonvalue.NewNames(), special: ordered.DecideList, named: "list order", needs: ordered.ListNeeds,
	}
	return x.open(k, verbsOf("append", "read"), func(c call) (in ordered.ListIn, out ordered.ListOut, err error) {
		in.Append = c.Invoke.F == "append"
		if in.Append {
			in.V = x.values.NumberOf(c.in)
		} else {
			out.List, err = c.elements(x.values)
		}
		return in, out, err
	})
}

// openGrowSet decodes the calls of a set without removals. Each read returns
// the whole set.
func openGrowSet(k *keyCalls) (problem, error) {
	x := &object[[]int32, ordered.SetIn, ordered.SetOut]{
		model: ordered.SetModel(), values: jsonvalue.NewNames(), special: ordered.DecideSet, named: "set order", needs: ordered.SetNeeds,
	}
	return x.open(k, verbsOf("add", "read"), func(c call) (in ordered.SetIn, out ordered.SetOut, err error) {
		in.Add = c.Invoke.F == "add"
		if in.Add {
			in.V = x.values.NumberOf(c.in)
		} else {
			out.Set, err = c.elements(x.values)
		}
		return in, out, err
	})
}

// openStack decodes the calls of a stack.
func openStack(k *keyCalls) (problem, error) {
	values := jsonvalue.NewNames()
	return openBox(k, objects.Stack(), objects.PreferStack, verbsOf("push", "pop"), func(_ call, v json.RawMessage) (int32, error) {
		return values.NumberOf(v), nil
	})
}

// openPriorityQueue decodes the calls of a queue that orders its values, which are numbers.
func openPriorityQueue(k *keyCalls) (problem, error) {
	names := verbs{[]string{"insert", "delete-min"}, []string{"add", "poll"}}
	return openBox(k, objects.Priority(), nil, names, func(c call, v json.RawMessage) (int32, error) {
		n, err := strconv.ParseInt(string(v), 10, 32)
		if err != nil || int32(n) == objects.None {
			return 0, c.argumentError("a whole number of 32 bits")
		}
		return int32(n), nil
	})
}

func openBox[S any](k *keyCalls, model spec.Model[S, objects.In, int32], prefer preference[objects.In, int32], v verbs, number func(call, json.RawMessage) (int32, error)) (problem, error) {
	x := &object[S, objects.In, int32]{model: model, needs: objects.Needs, prefer: prefer}
	return x.open(k, v, func(c call) (in objects.In, out int32, err error) {
		switch f := c.Invoke.F; {
		case f == "push" || f == "insert" || f == "add":
			in.Value, err = number(c, c.in)
		case jsonvalue.IsNull(c.out):
			in.Verb, out = objects.Take, objects.None
		default:
			in.Verb = objects.Take
			out, err = number(c, c.out)
		}
		return in, out, err
	})
}

// openPresence decodes the calls of a set with add, remove and contains, each
// with one element. The answer says whether an add added the element, whether a
// remove removed it, or whether contains found it. An add or a remove may have no
// answer. If there are reads of the whole set, the search decides the history.
func openPresence(k *keyCalls) (problem, error) {
	values, whole := jsonvalue.NewNames(), false
	x := &object[objects.SetState, objects.SetIn, objects.SetOut]{model: objects.Set(), needs: objects.NeedsSet}
	byName := map[string]objects.SetVerb{"contains": objects.Contains, "add": objects.Add, "remove": objects.Remove, "read": objects.ReadAll}
	_, err := x.open(k, verbsOf("add", "remove", "contains", "read"), func(c call) (in objects.SetIn, out objects.SetOut, err error) {
		in.Verb = byName[c.Invoke.F]
		if in.Verb == objects.ReadAll {
			all, err := c.elements(values)
			return in, objects.Elements(all), err
		}
		in.Element = values.NumberOf(c.in)
		answer := c.out
		if _, second, pair := history.SplitPair(c.out); pair { // [element, answer]
			answer = second
		}
		yes := string(answer) == "true"
		out.Known = yes || string(answer) == "false"
		out.There = out.Known && yes != (in.Verb == objects.Add)
		if silent := in.Verb != objects.Contains && (jsonvalue.IsNull(answer) || string(c.out) == string(c.in)); !out.Known && !silent {
			err = c.resultError("true or false")
		}
		return in, out, err
	})
	for n := 0; n < k.Len(k.key) && !whole; n++ {
		c := k.callAt(n)
		whole = c.Invoke.F == "read" && !c.failed()
	}
	if err != nil || whole {
		return x, err
	}
	each := make([]spec.Op[addremoveset.In, addremoveset.Out], len(x.ops))
	for i, o := range x.ops {
		in := addremoveset.In{Verb: addremoveset.Verb(o.In.Verb), V: o.In.Element}
		each[i] = spec.Op[addremoveset.In, addremoveset.Out]{In: in, Out: addremoveset.Out{OK: o.Out.There, Known: o.Out.Known}, Call: o.Call, Return: o.Return, Crashed: o.Crashed}
	}
	return &object[[]int32, addremoveset.In, addremoveset.Out]{
		calls: k, model: addremoveset.Model(), ops: each, at: x.at, values: values, special: addremoveset.Decide, named: "presence", needs: addremoveset.Needs,
	}, nil
}

// openKV decodes the calls of a key that holds a string. Null is the empty string.
func openKV(k *keyCalls) (problem, error) {
	x := &object[string, kv.In, kv.Out]{model: kv.Model(), special: kv.Decide, named: "zones of pieces", needs: kv.Needs}
	return x.open(k, verbsOf("put", "append", "get"), func(c call) (in kv.In, out kv.Out, err error) {
		from, to, wrong := c.in, &in.Piece, c.argumentError
		switch c.Invoke.F {
		case "put":
			in.Verb = kv.Put
		case "append":
			in.Verb = kv.Append
		default:
			from, to, wrong = c.out, &out.Value, c.resultError
		}
		if !jsonvalue.IsNull(from) && json.Unmarshal(from, to) != nil {
			err = wrong("a string")
		}
		return in, out, err
	})
}
