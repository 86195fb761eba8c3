package linear_test

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/internal/linear/spectest"
	"github.com/capstan-dev/capstan/checker/linear"
	"github.com/capstan-dev/capstan/history"
)

func raw(s string) json.RawMessage { return json.RawMessage(s) }

func check(t testing.TB, model string, o linear.Options, h *history.History) checker.Result {
	t.Helper()
	c, err := linear.New(model, o)
	if err != nil {
		t.Fatal(err)
	}
	return checker.Run(context.Background(), c, h)
}

// randomRegister returns a small history of a register, which may be illegal.
// It has overlapping calls, crashes and failures. After a crash, a process runs
// no further operations. If unique is true, all written values differ.
// Otherwise there are only a few values.
func randomRegister(rng *rand.Rand, model string, unique bool) *history.History {
	h := &history.History{}
	procs := 1 + rng.IntN(4)
	total := 1 + rng.IntN(8)
	next := procs
	id := make([]int, procs) // by worker: its current process
	for i := range id {
		id[i] = i
	}
	inflight := make([]*history.Event, procs)
	state, fresh := "null", 0
	value := func() string {
		if unique {
			fresh++
			return fmt.Sprint(fresh)
		}
		return fmt.Sprint(rng.IntN(3))
	}
	recent := func() string {
		if unique && fresh > 0 {
			return fmt.Sprint(1 + rng.IntN(fresh))
		}
		return fmt.Sprint(rng.IntN(3))
	}
	add := func(e history.Event) {
		e.Index = len(h.Events)
		e.Time = time.Duration(e.Index/2) * time.Millisecond // some events have equal times
		h.Events = append(h.Events, e)
	}
	started := 0
	for started < total || func() bool {
		for _, e := range inflight {
			if e != nil {
				return rng.IntN(20) > 0
			}
		}
		return false
	}() {
		w := rng.IntN(procs)
		if inflight[w] == nil {
			if started == total {
				continue
			}
			started++
			e := history.Event{Process: id[w], Kind: history.Invoke, F: "read", Value: raw("null")}
			switch {
			case model == "mutex":
				e.F = []string{"acquire", "release"}[rng.IntN(2)]
			case rng.IntN(3) == 0:
				e.F, e.Value = "write", raw(value())
			case model == "cas-register" && rng.IntN(2) == 0:
				old := recent()
				if rng.IntN(2) == 0 {
					old = state
				}
				e.F, e.Value = "cas", raw("["+old+","+value()+"]")
			}
			inflight[w] = &e
			add(e)
			continue
		}
		e := *inflight[w]
		inflight[w] = nil
		switch r := rng.IntN(10); {
		case r < 2:
			e.Kind = history.Info
			id[w] = next
			next++
		case r < 3:
			e.Kind = history.Fail
		default:
			e.Kind = history.OK
		}
		effect := e.Kind == history.OK || e.Kind == history.Info && rng.IntN(2) == 0
		switch e.F {
		case "write":
			if effect {
				state = string(e.Value)
			}
		case "cas":
			var both []json.RawMessage
			_ = json.Unmarshal(e.Value, &both)
			if string(both[0]) == state && effect {
				state = string(both[1])
			} else if e.Kind == history.OK && rng.IntN(4) > 0 {
				e.Kind = history.Fail
			}
		case "read":
			if e.Kind == history.OK {
				e.Value = raw(state)
				if rng.IntN(8) == 0 {
					e.Value = raw(recent())
				}
			}
		}
		add(e)
	}
	return h
}

// bruteForce reports whether a history is linearizable. It tries all orders of
// the completed operations, with every choice of the crashed ones.
func bruteForce(t testing.TB, model, init string, h *history.History) bool {
	t.Helper()
	pairs, err := history.Pairs(h)
	if err != nil {
		t.Fatal(err)
	}
	var ops []history.Pair
	for _, p := range pairs {
		if p.Outcome() != history.Fail && (p.Outcome() == history.OK || p.F() != "read") {
			ops = append(ops, p)
		}
	}
	done := make([]bool, len(ops))
	state := "null"
	if init != "" { // with an initial value, a read of null gives no information
		state = init
		ops = slices.DeleteFunc(ops, func(p history.Pair) bool { return p.F() == "read" && string(p.Complete.Value) == "null" })
		done = done[:len(ops)]
	}
	if model == "mutex" {
		state = "free"
	}
	return try(ops, done, state)
}

func try(ops []history.Pair, done []bool, state string) bool {
	finished := true
	for i, p := range ops {
		finished = finished && (done[i] || p.Outcome() == history.Info)
	}
	if finished {
		return true
	}
next:
	for i, p := range ops {
		if done[i] {
			continue
		}
		for j, q := range ops { // q must come before this operation
			if !done[j] && j != i && q.Outcome() == history.OK && q.Complete.Index < p.Invoke.Index {
				continue next
			}
		}
		after, ok := apply(p, state)
		if !ok {
			continue
		}
		done[i] = true
		if try(ops, done, after) {
			return true
		}
		done[i] = false
	}
	return false
}

func apply(p history.Pair, state string) (string, bool) {
	switch p.F() {
	case "write":
		return string(p.Invoke.Value), true
	case "read":
		return state, string(p.Complete.Value) == state
	case "acquire":
		return "held", state == "free"
	case "release":
		return "free", state == "held"
	}
	var both []json.RawMessage
	_ = json.Unmarshal(p.Invoke.Value, &both)
	return string(both[1]), string(both[0]) == state
}

// pipelines lists sets of steps to skip. Skipping them must not change the
// verdict.
var pipelines = [][]string{nil, {linear.StepSpecial}, {linear.StepSpecial, linear.StepDrop, linear.StepTruncate, linear.StepSecond}}

func TestAgainstBruteForce(t *testing.T) {
	rounds := spectest.Histories(t) / 12
	for _, model := range []string{"register", "cas-register", "mutex"} {
		for n := range 2 * len(pipelines) {
			unique, without := n%2 == 0, pipelines[n/2]
			init := ""
			if !unique && model != "mutex" {
				init = "1"
			}
			bad, unknown := 0, 0
			for seed := range rounds {
				h := randomRegister(rand.New(rand.NewPCG(uint64(seed), 1)), model, unique)
				res := check(t, model, linear.Options{Init: raw(init), Without: without}, h)
				if res.Verdict == checker.Unknown {
					unknown++
					if !strings.Contains(res.Reason, "no acknowledged") {
						t.Errorf("%s: seed %d: %s\n%s", model, seed, res.Reason, show(h))
					}
					continue
				}
				want := checker.Invalid
				if bruteForce(t, model, init, h) {
					want = checker.Valid
				}
				if res.Verdict != want {
					t.Fatalf("%s unique=%v seed %d: got %s, want %s\n%s\n%s", model, unique, seed, res.Verdict, want, res.Reason, show(h))
				}
				if res.Verdict == checker.Invalid {
					bad++
					testWitness(t, model, init, h, res)
				}
			}
			t.Logf("%s unique=%v without %v: %d of %d invalid, %d unknown", model, unique, without, bad, rounds, unknown)
			if unknown > rounds/8 || bad < rounds/20 {
				t.Errorf("%s unique=%v: too little decided", model, unique)
			}
		}
	}
}

// testWitness checks that the operations of the witness have no legal order, if
// they are a history of their own.
func testWitness(t *testing.T, model, init string, h *history.History, res checker.Result) {
	t.Helper()
	var d struct {
		Witnesses []struct {
			Confirmed bool
			Ops       []struct{ Invoke, Complete int }
		}
	}
	if err := json.Unmarshal(res.Data, &d); err != nil {
		t.Fatal(err)
	}
	if len(d.Witnesses) == 0 || len(d.Witnesses) != len(res.Anomalies) {
		t.Fatalf("no witness: %s", res.Data)
	}
	for n, a := range res.Anomalies {
		sub := &history.History{}
		for _, i := range a.Events {
			sub.Events = append(sub.Events, h.Events[i])
		}
		if a.Text == "" || !d.Witnesses[n].Confirmed || bruteForce(t, model, init, sub) {
			t.Fatalf("the witness is legal or not confirmed: %s\n%s\nof\n%s", a.Text, show(sub), show(h))
		}
	}
}

func show(h *history.History) string {
	var b strings.Builder
	for _, e := range h.Events {
		fmt.Fprintf(&b, "%3d %2d %-6s %s %s\n", e.Index, e.Process, e.Kind, e.F, e.Value)
	}
	return b.String()
}

// TestEarliestWitness checks that the earliest violation comes first, however many
// violations the key has, and however many keys have one.
func TestEarliestWitness(t *testing.T) {
	h := &history.History{}
	call := func(f, v string) {
		for _, kind := range []history.Kind{history.Invoke, history.OK} {
			h.Events = append(h.Events, history.Event{Index: len(h.Events), Time: time.Duration(len(h.Events)), Kind: kind, F: f, Value: raw(v)})
		}
	}
	const keys, reads = 40, 30
	for key := range keys {
		call("write", fmt.Sprintf("[%d,1]", key))
		call("write", fmt.Sprintf("[%d,2]", key))
	}
	first := len(h.Events)
	for range reads {
		for key := range keys {
			call("read", fmt.Sprintf("[%d,1]", keys-1-key)) // the last key fails first
		}
	}
	res := check(t, "register", linear.Options{}, h)
	if want := []int{4 * (keys - 1), 4*(keys-1) + 1, 4*(keys-1) + 2, 4*(keys-1) + 3, first, first + 1}; res.Verdict != checker.Invalid || !slices.Equal(res.Anomalies[0].Events, want) {
		t.Errorf("%s: the first witness has the events %v, want %v", res.Verdict, res.Anomalies[0].Events, want)
	}
}

// The decider of lists compares all reads with the longest one, which can be late. The
// first witness must still be the earliest, however long the list is.
func TestEarliestWitnessOfALongList(t *testing.T) {
	h := &history.History{}
	call := func(f, v string) {
		for _, kind := range []history.Kind{history.Invoke, history.OK} {
			h.Events = append(h.Events, history.Event{Index: len(h.Events), Time: time.Duration(len(h.Events)), Kind: kind, F: f, Value: raw(v)})
		}
	}
	var list []string
	grow := func(n int) {
		for range n {
			list = append(list, fmt.Sprint(len(h.Events)))
			call("append", list[len(list)-1])
		}
		call("read", "["+strings.Join(list, ",")+"]")
	}
	grow(400)
	list = list[:390] // ten elements are lost
	grow(2)
	want := len(h.Events) - 1
	grow(50)
	res := check(t, "list", linear.Options{}, h)
	if res.Verdict != checker.Invalid {
		t.Fatalf("%s: %s", res.Verdict, res.Reason)
	}
	if events := res.Anomalies[0].Events; len(events) > 8 || slices.Max(events) != want {
		t.Errorf("the first witness has the events %v, want a few up to %d", events, want)
	}
}

// Crashed writes of a few values make the search too hard, and each window needs all of
// them. But the initial value was there only once.
func TestInitialValueAmongRepeatedValues(t *testing.T) {
	h := &history.History{}
	call := func(f string, v any, end history.Kind) {
		for _, kind := range []history.Kind{history.Invoke, end} {
			h.Events = append(h.Events, history.Event{Index: len(h.Events), Time: time.Duration(len(h.Events)), Process: len(h.Events) / 2, Kind: kind, F: f, Value: raw(fmt.Sprint(v))})
		}
	}
	call("write", 0, history.OK)
	for n := range 400 {
		call("cas", fmt.Sprintf("[%d,%d]", n%7, n/7%7), history.Info)
		if n%4 == 0 {
			call("write", n%3, history.Info)
			call("read", n%3, history.OK)
		}
	}
	call("read", "null", history.OK)
	if res := check(t, "cas-register", linear.Options{Timeout: time.Minute}, h); res.Verdict != checker.Invalid || !strings.Contains(res.Reason, "initial value") {
		t.Errorf("%s: %s", res.Verdict, res.Reason)
	}
}
