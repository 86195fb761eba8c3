package porcupine_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	original "github.com/anishathalye/porcupine"

	"github.com/capstan-dev/capstan/internal/testneeds"
	"github.com/capstan-dev/capstan/linearize/porcupine"
)

// input is a read (verb 0), a write of a, a write of a or b, or a change from a to b.
type input struct{ verb, key, a, b int }

// An output is the value that was read, 1 if a change succeeded, or one of these.
const (
	lost   = -1 // the operation may have taken effect
	unseen = -2 // the operation took effect, and a change succeeded
)

func successors(state, in, out any) []any {
	i, next := in.(input), []any{state}
	answer := 0
	switch {
	case i.verb == 0:
		answer = state.(int)
	case i.verb == 1:
		next = []any{i.a}
	case i.verb == 2:
		next = []any{i.a, i.b}
	case state == i.a:
		next, answer = []any{i.b}, 1
	}
	switch {
	case out == lost:
		return append(next, state)
	case out == answer, out == unseen && (i.verb < 3 || answer == 1):
		return next
	}
	return nil
}

func byKey(history []porcupine.Operation) [][]porcupine.Operation {
	parts := make([][]porcupine.Operation, 2)
	for _, o := range history {
		key := o.Input.(input).key
		parts[key] = append(parts[key], o)
	}
	return parts
}

func forking() porcupine.Model {
	m := porcupine.NondeterministicModel{Init: func() []any { return []any{0, 1} }, Step: successors, Partition: byKey}
	return m.ToModel()
}

func plain() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return 0 },
		Step: func(state, in, out any) (bool, any) {
			if next := successors(state, in, out); next != nil {
				return true, next[0]
			}
			return false, nil
		},
	}
}

// wrapped has sets as states, but hides where they come from.
func wrapped() porcupine.Model {
	m := forking()
	m.StepContext = nil
	return m
}

func randomHistory(r *rand.Rand) []porcupine.Operation {
	ops, length := make([]porcupine.Operation, r.IntN(10)), 1+r.Int64N(20)
	loss, values := 2+r.IntN(6), 2+r.IntN(2)
	for i := range ops {
		in, call := input{r.IntN(4), r.IntN(9) / 8, r.IntN(values), r.IntN(values)}, r.Int64N(30)
		o := porcupine.Operation{ClientId: i, Input: in, Output: r.IntN([]int{values, 1, 1, 2}[in.verb]), Call: call, Return: call + r.Int64N(length)}
		if r.IntN(loss) == 0 {
			o.Output, o.Return = []any{lost, lost, unseen, o.Output}[r.IntN(4)], []int64{100, math.MaxInt64, math.MaxInt64, o.Return}[r.IntN(4)]
		}
		ops[i] = o
	}
	return ops
}

func eventsOf(ops []porcupine.Operation) []porcupine.Event {
	var events []porcupine.Event
	for i, o := range ops {
		events = append(events, porcupine.Event{ClientId: i, Kind: porcupine.CallEvent, Id: 7 * i, Value: o.Input, Metadata: o.Call})
	}
	for i, o := range ops {
		events = append(events, porcupine.Event{ClientId: i, Kind: porcupine.ReturnEvent, Id: 7 * i, Value: o.Output, Metadata: o.Return})
	}
	slices.SortStableFunc(events, func(a, b porcupine.Event) int { return cmp.Compare(a.Metadata.(int64), b.Metadata.(int64)) })
	return events
}

// isLegal reports whether an order obeys the model and the times.
func isLegal(m porcupine.Model, order []porcupine.Operation) bool {
	state, ok := m.Init(), true
	for k, o := range order {
		ok, state = m.Step(state, o.Input, o.Output)
		if !ok || slices.ContainsFunc(order[:k], func(p porcupine.Operation) bool { return o.Return < p.Call }) {
			return false
		}
	}
	return true
}

// TestLikePorcupine compares verdicts on random histories. CAPSTAN_HISTORIES sets
// their number.
func TestLikePorcupine(t *testing.T) {
	r, seen := rand.New(rand.NewPCG(1, 2)), map[porcupine.CheckResult]int{}
	n := testneeds.Count(t, "CAPSTAN_HISTORIES", 6000)
	for i := range n {
		m, ops := []func() porcupine.Model{plain, forking, wrapped}[i%3](), randomHistory(r)
		want, theirs := original.CheckOperationsVerbose(m, ops, 0)
		got, info := porcupine.CheckOperationsVerbose(m, ops, 0)
		hinted, _, err := porcupine.Check(t.Context(), m, ops, porcupine.Hints{
			ReadOnly: func(in, _ any) bool { return in.(input).a != i%4 },
			Order:    func(in, _ any) int64 { return int64(in.(input).b) },
		})
		seen[want]++
		if got != want || hinted != want || err != nil || porcupine.CheckOperations(m, ops) != (want == porcupine.Ok) {
			t.Fatalf("got %v, with hints %v, %v, want %v: %+v", got, hinted, err, want, ops)
		}
		for p, partials := range info.PartialLinearizationsOperations() {
			for _, order := range partials {
				if !isLegal(m, order) || want == porcupine.Ok && len(order) != len(theirs.PartialLinearizations()[p][0]) {
					t.Fatalf("the order %+v is wrong: %+v", order, ops)
				}
			}
		}
		if events := eventsOf(ops); porcupine.CheckEvents(m, events) != original.CheckEvents(m, events) {
			t.Fatalf("another verdict: %+v", events)
		}
	}
	t.Log(seen)
	if min(seen[porcupine.Ok], seen[porcupine.Illegal]) < n/5 {
		t.Error("too one-sided")
	}
}

func write(value int, call, ret int64) porcupine.Operation {
	return porcupine.Operation{ClientId: value, Input: input{verb: 1, a: value}, Output: 0, Call: call, Return: ret, Metadata: "m"}
}

func read(value int, call, ret int64) porcupine.Operation {
	return porcupine.Operation{Input: input{}, Output: value, Call: call, Return: ret}
}

func TestSamePage(t *testing.T) {
	notes := []porcupine.Annotation{{Tag: "server", Start: 3, Description: "restarted"}}
	for name, ops := range map[string][]porcupine.Operation{
		"empty":      nil,
		"legal":      {write(1, 0, 5), read(1, 2, 3), write(2, 6, 7)},
		"two orders": {write(1, 0, 5), write(2, 0, 5), read(1, 6, 9), read(2, 7, 9), read(1, 8, 9)},
	} {
		for _, m := range []porcupine.Model{plain(), forking()} {
			_, theirs := original.CheckOperationsVerbose(m, ops, 0)
			_, ours := porcupine.CheckOperationsVerbose(m, ops, time.Hour)
			theirs.AddAnnotations(notes)
			ours.AddAnnotations(notes)
			var want bytes.Buffer
			path := filepath.Join(t.TempDir(), "page.html")
			err := errors.Join(original.Visualize(m, theirs, &want), porcupine.VisualizePath(m, ours, path))
			if got, _ := os.ReadFile(path); err != nil || !bytes.Equal(got, want.Bytes()) {
				t.Errorf("%s: the pages differ, %v: %v, want %v", name, err, ours.PartialLinearizations(), theirs.PartialLinearizations())
			}
		}
	}
}

// TestWriteThatLooksLikeARead needs the write of the initial value between two equal
// changes, and the one that returned later first.
func TestWriteThatLooksLikeARead(t *testing.T) {
	change := input{verb: 3, a: 0, b: 2}
	ops := []porcupine.Operation{write(0, 0, 8), {Input: change, Output: 1, Call: 8, Return: 21}, {Input: change, Output: 1, Call: 16, Return: 17}}
	if !porcupine.CheckOperations(plain(), ops) {
		t.Error("not linearizable")
	}
}

func TestStateByState(t *testing.T) {
	steps := 0
	m := porcupine.NondeterministicModel{
		Init: func() []any { return []any{0} },
		Step: func(state, _, _ any) []any {
			steps++
			if steps > 1000 {
				panic("the states are followed as sets")
			}
			return []any{2 * state.(int), 2*state.(int) + 1}
		},
	}
	var ops []porcupine.Operation
	for i := range int64(50) {
		ops = append(ops, write(1, 2*i, 2*i+1))
	}
	if !porcupine.CheckOperations(m.ToModel(), ops) {
		t.Error("not linearizable")
	}
}

func TestTimeouts(t *testing.T) {
	ops, m := []porcupine.Operation{read(0, 1, 2)}, plain()
	m.StepContext = func(ctx context.Context, _, _, _ any) (bool, any) { <-ctx.Done(); return false, nil }
	if got, _ := porcupine.CheckOperationsVerbose(m, ops, time.Millisecond); got != porcupine.Unknown {
		t.Errorf("a step that watches the context: %v", got)
	}
	m.StepContext = func(context.Context, any, any, any) (bool, any) { <-t.Context().Done(); return false, nil }
	if got := porcupine.CheckOperationsTimeout(m, ops, time.Millisecond); got != porcupine.Unknown {
		t.Errorf("a step that hangs: %v", got)
	}
}

func TestPanic(t *testing.T) {
	ops := []porcupine.Operation{{Input: "of another type"}}
	if got, _, err := porcupine.Check(t.Context(), plain(), ops, porcupine.Hints{}); got != porcupine.Unknown || !strings.Contains(fmt.Sprint(err), "panicked") {
		t.Errorf("got %v, %v", got, err)
	}
	defer func() {
		if p := recover(); !strings.Contains(fmt.Sprint(p), "interface conversion") {
			t.Errorf("got the panic %v", p)
		}
	}()
	porcupine.CheckOperationsTimeout(plain(), ops, time.Hour)
}

func TestMalformedHistories(t *testing.T) {
	events := eventsOf([]porcupine.Operation{read(0, 0, 2), read(0, 4, 6)})
	for _, broken := range [][]porcupine.Event{events[1:], events[:3]} {
		if got, want := porcupine.CheckEvents(plain(), broken), original.CheckEvents(plain(), broken); got != want {
			t.Errorf("got %t for %+v", got, broken)
		}
	}
	if got, _, err := porcupine.Check(t.Context(), plain(), []porcupine.Operation{read(0, 2, 1)}, porcupine.Hints{}); got != porcupine.Unknown || err == nil {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestWitness(t *testing.T) {
	ops := []porcupine.Operation{write(1, 0, 1), read(1, 2, 3), write(2, 4, 5), read(1, 6, 7), read(2, 8, 9)}
	got, info, err := porcupine.Check(t.Context(), forking(), ops, porcupine.Hints{})
	if witness, given := info.Witness(); got != porcupine.Illegal || err != nil || !reflect.DeepEqual(witness, ops[2:4]) || len(given) > 0 {
		t.Errorf("got %v, %v, %+v, given %+v", got, err, witness, given)
	}
}
