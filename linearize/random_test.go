package linearize_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/internal/testneeds"
	"github.com/capstan-dev/capstan/linearize"
)

type call struct{ verb, key, a, b byte }

type (
	op    = linearize.Op[call, string]
	model = linearize.Model[string, call, string]
)

// outcome is a state after an operation, and the answer that goes with it.
type outcome struct{ next, out string }

// kind returns all that an operation can do in a state. States begin as "".
type kind func(s string, c call) []outcome

func kinds() map[string]kind {
	digit := func(b byte) string { return string('0' + rune(b)) }
	one := func(next, out string) []outcome { return []outcome{{next, out}} }
	// orRead makes verb 0 a read of the whole state.
	orRead := func(k kind) kind {
		return func(s string, c call) []outcome {
			if c.verb == 0 {
				return one(s, s)
			}
			return k(s, c)
		}
	}
	// box adds an element, or takes one from a position that `from` allows.
	box := func(from func(at, length int) bool) kind {
		return func(s string, c call) (all []outcome) {
			if c.verb == 1 {
				return one(s+digit(c.a), "")
			}
			if s == "" {
				return one(s, "empty")
			}
			for at := range len(s) {
				if from(at, len(s)) && strings.IndexByte(s, s[at]) == at || from(at, len(s)) && !from(0, len(s)) {
					all = append(all, outcome{s[:at] + s[at+1:], s[at : at+1]})
				}
			}
			return all
		}
	}
	return map[string]kind{
		"register": orRead(func(_ string, c call) []outcome { return one(digit(c.a), "") }),
		"cas": orRead(func(s string, c call) []outcome {
			if c.verb == 1 || s == digit(c.b) {
				return one(digit(c.a), "ok")
			}
			return one(s, "mismatch")
		}),
		"counter": orRead(func(s string, c call) []outcome {
			return one(strings.Repeat("i", (len(s)+int(c.a))%4), "")
		}),
		"text": orRead(func(s string, c call) []outcome {
			if c.verb == 1 {
				return one(digit(c.a), "")
			}
			return one(s+digit(c.a), "")
		}),
		"maximum": orRead(func(s string, c call) []outcome {
			if c.verb == 1 && c.b == 0 {
				return one("", s)
			}
			return one(max(s, digit(c.a)), "")
		}),
		"set": orRead(func(s string, c call) []outcome {
			rest := []byte(strings.ReplaceAll(s, digit(c.a), ""))
			if c.verb == 1 {
				rest = append(rest, '0'+c.a)
				slices.Sort(rest)
			}
			return one(string(rest), "")
		}),
		"lock": func(s string, c call) []outcome {
			switch {
			case c.verb > 0 && s == "":
				return []outcome{{digit(c.a), "ok"}, {s, "busy"}} // it may fail without a reason
			case c.verb == 0 && s != "":
				return one("", "ok")
			}
			return one(s, "busy")
		},
		"queue": box(func(at, _ int) bool { return at == 0 }),
		"stack": box(func(at, length int) bool { return at == length-1 }),
		"bag":   box(func(_, _ int) bool { return true }),
	}
}

func (k kind) model() model {
	return model{
		Key: func(c call) any { return c.key },
		Step: func(s string, c call, out string) (string, bool) {
			for _, o := range k(s, c) {
				if o.out == out {
					return o.next, true
				}
			}
			return "garbage", false
		},
		Lost: func(s string, c call) (next []string) {
			for _, o := range k(s, c) {
				next = append(next, o.next)
			}
			return next
		},
	}
}

// history returns a legal history in which some answers are then swapped.
func (k kind) history(r *rand.Rand, n int) []op {
	ops := make([]op, n)
	var states [2]string
	keys, length, lost := 1+r.IntN(4)/3, 1+r.Int64N(14), r.IntN(4)
	values := 2 + r.IntN(2) // the fewer, the more operations are equal
	for i := range ops {
		c := call{byte(r.IntN(3)), byte(r.IntN(keys)), byte(r.IntN(values)), byte(r.IntN(2*values - 3))}
		all := k(states[c.key], c)
		o := all[r.IntN(len(all))]
		ops[i] = op{In: c, Out: o.out, Call: int64(2*i) - r.Int64N(length), Return: int64(2*i) + r.Int64N(length)}
		if r.IntN(8) < lost {
			ops[i].Out, ops[i].Return = "", linearize.Never
			if r.IntN(2) == 0 {
				continue
			}
		}
		states[c.key] = o.next
	}
	for range r.IntN(4) {
		if a, b := &ops[r.IntN(n)], &ops[r.IntN(n)]; a.In.verb == b.In.verb {
			a.Out, b.Out = b.Out, a.Out
		} else {
			a.In.a, b.In.a = b.In.a, a.In.a
		}
	}
	r.Shuffle(n, func(i, j int) { ops[i], ops[j] = ops[j], ops[i] })
	return ops
}

// after returns the states of both keys that an operation can lead to.
func (k kind) after(s [2]string, o op) (next [][2]string) {
	for _, got := range k(s[o.In.key], o.In) {
		if o.Return == linearize.Never || got.out == o.Out {
			s[o.In.key] = got.next
			next = append(next, s)
		}
	}
	return next
}

// brute tries all orders of all subsets that contain the required operations.
func (k kind) brute(ops []op, required uint) bool {
	type place struct {
		taken uint
		state [2]string
	}
	seen := map[place]bool{}
	var try func(p place, latest int64) bool
	try = func(p place, latest int64) bool {
		if required&^p.taken == 0 {
			return true
		}
		if seen[p] {
			return false
		}
		seen[p] = true
		for i, o := range ops {
			if required&^p.taken>>i&1 == 1 && o.Return < latest {
				return false
			}
		}
		for i, o := range ops {
			if p.taken>>i&1 == 1 || o.Return < latest {
				continue
			}
			for _, next := range k.after(p.state, o) {
				if try(place{p.taken | 1<<i, next}, max(latest, o.Call)) {
					return true
				}
			}
		}
		return false
	}
	return try(place{}, -1000)
}

// allows reports whether the operations can happen in this order.
func (k kind) allows(ops []op, order []int) bool {
	states := [][2]string{{}}
	for at, i := range order {
		if slices.ContainsFunc(order[:at], func(j int) bool { return j == i || ops[i].Return < ops[j].Call }) {
			return false
		}
		var next [][2]string
		for _, s := range states {
			next = append(next, k.after(s, ops[i])...)
		}
		states = next
	}
	return len(states) > 0
}

func setOf(positions []int) (set uint) {
	for _, i := range positions {
		set |= 1 << i
	}
	return set
}

// confirm checks all that a result claims.
func (k kind) confirm(ops []op, got linearize.Result) error {
	var answered uint
	for i, o := range ops {
		if o.Return != linearize.Never {
			answered |= 1 << i
		}
	}
	needed := setOf(got.Witness) | setOf(got.Given)
	switch {
	case got.OK != k.brute(ops, answered):
		return fmt.Errorf("brute force says %t", !got.OK)
	case !k.allows(ops, got.Order) || got.OK && answered&^setOf(got.Order) != 0:
		return fmt.Errorf("the order is wrong")
	case !got.OK && (needed&^answered != 0 || k.brute(ops, needed)):
		return fmt.Errorf("the witness proves nothing")
	case !slices.IsSortedFunc(got.Witness, func(a, b int) int { return cmp.Compare(ops[a].Return, ops[b].Return) }):
		return fmt.Errorf("the witness is not sorted")
	}
	for _, i := range got.Witness {
		if !k.brute(ops, needed&^(1<<i)) {
			return fmt.Errorf("the witness does not need operation %d", i)
		}
	}
	return nil
}

// TestAgainstBruteForce decides random histories of ten kinds of objects, most of
// them with hints that are wrong. CAPSTAN_HISTORIES sets their total number.
func TestAgainstBruteForce(t *testing.T) {
	n := testneeds.Count(t, "CAPSTAN_HISTORIES", 10_000) / len(kinds())
	for name, k := range kinds() {
		t.Run(name, func(t *testing.T) {
			r, illegal := rand.New(rand.NewPCG(uint64(n), uint64(len(name)))), 0
			for range n {
				ops, m, salt := k.history(r, 1+r.IntN(11)), k.model(), r.Uint64()
				noise := func(c call) uint64 { return salt >> (c.verb*18 + c.a*6 + c.b*2) & 3 }
				m.ReadOnly = []func(call, string) bool{
					nil,
					func(c call, _ string) bool { return c.verb == 0 },
					func(c call, _ string) bool { return noise(c) > 0 },
				}[r.IntN(3)]
				if r.IntN(2) == 0 {
					m.Order = func(c call, _ string) int64 { return int64(noise(c)) }
				}
				if r.IntN(4) == 0 {
					m.Equal = func(a, b string) bool { return a == b }
				}
				got, err := linearize.Check(t.Context(), m, ops)
				err = cmp.Or(err, k.confirm(ops, got))
				if err != nil {
					t.Fatalf("%v: %+v\nReadOnly %t, Order %t\n%+v", err, got, m.ReadOnly != nil, m.Order != nil, ops)
				}
				if !got.OK {
					illegal++
				}
			}
			t.Logf("%d histories, %d illegal", n, illegal)
			if illegal < n/50 || illegal > n*9/10 {
				t.Error("too one-sided")
			}
		})
	}
}

// TestLongWitnesses spoils reads in histories so long that the search for a witness
// begins in the middle. The history must stay illegal if all operations that the
// proof does not need may have had no effect.
func TestLongWitnesses(t *testing.T) {
	k, r, illegal := kinds()["cas"], rand.New(rand.NewPCG(2, 3)), 0
	n := testneeds.Count(t, "CAPSTAN_HISTORIES", 10_000) / 250
	for range n {
		var ops []op
		state := ""
		for i := range int64(700) {
			c := call{byte(r.IntN(3)), 0, byte(r.IntN(6)), byte(r.IntN(6))}
			o := k(state, c)[0]
			ops, state = append(ops, op{In: c, Out: o.out, Call: i - r.Int64N(3), Return: i + r.Int64N(3)}), o.next
			if i > 600 && c.verb == 0 && r.IntN(8) == 0 {
				ops[i].Out = fmt.Sprint(r.IntN(6))
			}
		}
		got, err := linearize.Check(t.Context(), k.model(), ops)
		if err != nil {
			t.Fatal(err)
		} else if got.OK {
			continue
		}
		illegal++
		// A state of this model is a set. An input with key 1 may also have no effect.
		m := linearize.Model[string, call, string]{Step: func(s string, c call, out string) (string, bool) {
			next := ""
			for _, one := range strings.Split(s, ",") {
				if o := k(one, c)[0]; o.out == out {
					next += "," + o.next
				}
			}
			if c.key == 1 {
				next += "," + s
			}
			if next == "" {
				return s, false
			}
			return strings.Join(slices.Compact(slices.Sorted(slices.Values(strings.Split(next[1:], ",")))), ","), true
		}}
		for i := range ops {
			if !slices.Contains(got.Witness, i) && !slices.Contains(got.Given, i) {
				ops[i].In.key = 1
			}
		}
		if again, err := linearize.Check(t.Context(), m, ops); again.OK || err != nil || len(got.Witness) > 8 || len(got.Given) > 600 {
			t.Fatalf("the witness %v, given %d operations: %t, %v", got.Witness, len(got.Given), again.OK, err)
		}
	}
	if illegal < n/2 {
		t.Errorf("only %d of %d histories are illegal", illegal, n)
	}
}

// TestLateAnswerIsNotLost has two equal resets. Only the one without an answer
// can explain the read, although the other one lasts until the end too.
func TestLateAnswerIsNotLost(t *testing.T) {
	k, reset := kinds()["maximum"], call{verb: 1}
	ops := []op{
		{In: reset, Call: 0, Return: 20},
		{In: reset, Call: 1, Return: linearize.Never},
		{In: call{verb: 2, a: 2}, Call: 2, Return: 3},
		{In: call{}, Out: "2", Call: 4, Return: 5},
		{In: call{}, Out: "", Call: 10, Return: 11},
	}
	if got, err := linearize.Check(t.Context(), k.model(), ops); !got.OK || k.confirm(ops, got) != nil {
		t.Errorf("got %+v, %v", got, err)
	}
}
