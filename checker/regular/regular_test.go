package regular_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/regular"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/testneeds"
)

// op is a write of v, or a read that returned v. 0 is the initial value.
type op struct {
	write      bool
	v          int
	begin, end int // end is -1 if the outcome of a write is unknown
}

func historyOf(ops []op, keyed bool) *history.History {
	h := &history.History{}
	for i, o := range ops {
		text := func(v int) []byte {
			s := fmt.Sprint(v)
			if v == 0 {
				s = "null"
			}
			if keyed {
				s = "[7," + s + "]"
			}
			return []byte(s)
		}
		e := history.Event{Time: time.Duration(o.begin), Process: i, F: "read", Value: text(0)}
		if o.write {
			e.F, e.Value = "write", text(o.v)
		}
		h.Events = append(h.Events, e)
		e.Time, e.Kind, e.Value = time.Duration(o.end), history.OK, text(o.v)
		if o.end >= 0 {
			h.Events = append(h.Events, e)
		}
	}
	h.Sort()
	for i := range h.Events {
		h.Events[i].Index = i
	}
	return h
}

// isRegular compares each read with all writes. This is the definition of a
// regular register: no write lies completely between the write of the returned
// value and the read.
func isRegular(ops []op) bool {
	for _, r := range ops {
		if r.write {
			continue
		}
		known, begin, end := r.v == 0, -1, -1
		for _, w := range ops {
			if w.write && w.v == r.v {
				known, begin, end = true, w.begin, w.end
			}
		}
		if !known || begin > r.end {
			return false
		}
		for _, w := range ops {
			if w.write && w.end >= 0 && w.end < r.begin && w.begin > end && (r.v == 0 || end >= 0) {
				return false
			}
		}
	}
	return true
}

func TestAgainstTheDefinition(t *testing.T) {
	found := 0
	for seed := range testneeds.Count(t, "CAPSTAN_HISTORIES", 20000) {
		r := rand.New(rand.NewPCG(uint64(seed), 1))
		var ops []op
		for v := range 1 + r.IntN(4) {
			begin := r.IntN(12)
			ops = append(ops, op{true, v + 1, begin, begin + r.IntN(5)})
			if r.IntN(4) == 0 {
				ops[v].end = -1
			}
		}
		for range 1 + r.IntN(3) {
			begin := r.IntN(20)
			ops = append(ops, op{false, r.IntN(5), begin, begin + r.IntN(5)})
		}
		h := historyOf(ops, seed%2 == 0)
		res := checker.Run(t.Context(), regular.New(), h)
		h.Events = h.Events[:r.IntN(len(h.Events)+1)]
		if early := checker.Run(t.Context(), regular.New(), h); early.Verdict == checker.Invalid && res.Verdict != checker.Invalid {
			t.Fatalf("seed %d: the rest of the history explains what was a violation: %s\n%+v", seed, early.Reason, ops)
		}
		if want := isRegular(ops); want != (res.Verdict == checker.Valid) {
			t.Fatalf("seed %d: %s, %s; want regular: %t\n%+v", seed, res.Verdict, res.Reason, want, ops)
		} else if !want {
			found++
		}
	}
	if found == 0 {
		t.Error("no history has a violation")
	}
}

func BenchmarkRegular(b *testing.B) {
	for _, n := range []int{1e3, 1e6} {
		var ops []op
		for i := range n / 2 {
			ops = append(ops, op{true, i + 1, 10 * i, 10*i + 4}, op{false, i + 1, 10*i + 3, 10*i + 8})
		}
		h := historyOf(ops, false)
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			for b.Loop() {
				if res := checker.Run(b.Context(), regular.New(), h); res.Verdict != checker.Valid {
					b.Fatal(res.Reason)
				}
			}
		})
	}
}
