package search_test

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/capstan-dev/capstan/internal/search"
	"github.com/capstan-dev/capstan/internal/testneeds"
)

const states = 3

// automaton has, for each kind of operation and each state, the next states.
type automaton [4][states][]int

// randomAutomaton has many steps that keep the state, so that writes look like reads.
func randomAutomaton(r *rand.Rand) (a automaton) {
	for kind := range a {
		for s := range states {
			a[kind][s] = [][]int{nil, nil, {s}, {s}, {s}, {r.IntN(states)}, {(s + 1) % states}, {s, r.IntN(states)}}[r.IntN(8)]
		}
	}
	return a
}

// brute tries all orders. It remembers the sets of operations and states that failed.
func brute(p *search.Problem[int], failed *[1 << 9][states]bool, taken, state int, latest int64) bool {
	done := true
	for i, o := range p.Ops {
		if taken>>i&1 == 0 && !o.Crashed && !o.Optional {
			done = false
			if o.Return < latest || failed[taken][state] {
				return false
			}
		}
	}
	for i, o := range p.Ops {
		if done || taken>>i&1 == 1 || o.Return < latest {
			continue
		}
		for _, next := range p.Step(nil, state, int32(i)) {
			if brute(p, failed, taken|1<<i, next, max(latest, o.Call)) {
				return true
			}
		}
	}
	failed[taken][state] = true
	return done
}

// TestRandomAutomata compares the search with brute force. CAPSTAN_HISTORIES sets
// the number of histories.
func TestRandomAutomata(t *testing.T) {
	n, legal := testneeds.Count(t, "CAPSTAN_HISTORIES", 100_000), 0
	r := rand.New(rand.NewPCG(1, 2))
	for range n {
		a, ops := randomAutomaton(r), make([]search.Op, 3+r.IntN(7))
		kinds, order, rare := make([]int, len(ops)), make([]int64, len(ops)), 4+r.IntN(12)
		for i := range ops {
			call := r.Int64N(12)
			ops[i] = search.Op{Call: call, Return: call + r.Int64N(8), Reads: r.IntN(8) > 0, Optional: r.IntN(2*rare) == 0}
			kinds[i], order[i] = r.IntN(len(a)), r.Int64N(3)
			if r.IntN(rare) == 0 {
				ops[i] = search.Op{Call: call, Return: math.MaxInt64, Crashed: true}
			}
		}
		p := search.Problem[int]{
			Ops: ops, Init: func() []int { return []int{0} }, Equal: func(x, y int) bool { return x == y },
			Step:  func(to []int, from int, op int32) []int { return append(to, a[kinds[op]][from]...) },
			Twins: func(x, y int32) bool { return kinds[x] == kinds[y] },
			Class: func(op int32) any { return kinds[op] },
		}
		want := brute(&p, new([1 << 9][states]bool), 0, 0, 0)
		if want {
			legal++
		}
		for way := range 3 {
			p.Guided = way == 2
			if way > 0 {
				p.Prefer = func(op, _ int32) int64 { return order[op] }
			}
			if got := search.New(p).Run(0) == search.Legal; got != want {
				t.Fatalf("way %d: legal is %t: %v, kinds %v, order %v\n%+v", way, got, a, kinds, order, ops)
			}
		}
	}
	if legal < n/10 || legal > n*9/10 {
		t.Errorf("too one-sided: %d of %d are legal", legal, n)
	}
}
