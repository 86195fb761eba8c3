package staleness_test

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/checker/internal/linear/register"
	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/checker/internal/linear/spectest"
	"github.com/capstan-dev/capstan/checker/staleness"
	"github.com/capstan-dev/capstan/history"
)

// op is a write of v, or a read that returned v.
type op struct {
	process    int
	node       string
	write      bool
	v          int
	begin, end time.Duration // end < 0: crashed
}

func historyOf(ops []op) *history.History {
	h := &history.History{}
	for _, o := range ops {
		f, arg, out := "read", "null", fmt.Sprint(o.v)
		if o.write {
			f, arg = "write", out
		} else if o.v == 0 {
			out = "null"
		}
		e := history.Event{Time: o.begin, Process: o.process, Node: o.node, F: f, Value: []byte(arg)}
		h.Events = append(h.Events, e)
		if o.end >= 0 {
			e.Kind, e.Time, e.Value = history.OK, o.end, []byte(out)
			h.Events = append(h.Events, e)
		}
	}
	slices.SortStableFunc(h.Events, func(a, b history.Event) int {
		return cmp.Or(cmp.Compare(a.Time, b.Time), cmp.Compare(a.Kind, b.Kind))
	})
	for i := range h.Events {
		h.Events[i].Index = i
	}
	return h
}

// randomHistory returns a small history. Each operation has its own process.
func randomHistory(r *rand.Rand) []op {
	var ops []op
	next := 0
	for i := range 2 + r.IntN(7) {
		begin := time.Duration(r.IntN(12))
		o := op{process: i, node: "n1", begin: begin, end: begin + time.Duration(r.IntN(4))}
		if r.IntN(2) == 0 {
			next++
			o.write, o.v = true, next
			if r.IntN(5) == 0 {
				o.end = -1
			}
		}
		ops = append(ops, o)
	}
	for i := range ops {
		if !ops[i].write && next > 0 {
			ops[i].v = r.IntN(next + 1)
		}
	}
	return ops
}

func linearizable(ops []op, earlier time.Duration) bool {
	var out []register.Op
	for _, o := range ops {
		x := register.Op{Call: int64(o.begin), Return: int64(o.end)}
		if o.write {
			x.In = register.In{Verb: register.Write, A: int32(o.v)}
			x.Crashed = o.end < 0
			if x.Crashed {
				x.Return = spec.Never
			}
		} else {
			x.Out.V = int32(o.v)
			x.Call -= int64(earlier)
		}
		out = append(out, x)
	}
	return spectest.Brute(register.Model(0), out)
}

// TestDeltaIsABoundFromBelow checks Delta against its definition: even if every
// read had begun earlier by less than Delta, the history would not be
// linearizable.
func TestDeltaIsABoundFromBelow(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	found, exact := 0, 0
	for range spectest.Histories(t) / 5 {
		ops := randomHistory(r)
		rep, ok, err := staleness.Measure(t.Context(), historyOf(ops), staleness.Options{})
		if err != nil {
			t.Fatal(err)
		}
		if !ok || rep.Delta == 0 {
			continue
		}
		found++
		if linearizable(ops, rep.Delta-1) {
			t.Fatalf("stale by %d, but linearizable with reads %d earlier: %+v", rep.Delta, rep.Delta-1, ops)
		}
		if linearizable(ops, rep.Delta) {
			exact++
		}
	}
	t.Logf("%d stale histories, in %d of them Delta is exact", found, exact)
	// In the other histories, there is also a read from the future.
	if found < 100 || exact < found/5 {
		t.Errorf("too few histories to tell: %d stale, %d exact", found, exact)
	}
}

// countVersions returns how many versions a read is behind. It uses the
// definition directly, in quadratic time.
func countVersions(ops []op, r op) int {
	there := map[int]time.Duration{0: -1}
	call := map[int]time.Duration{0: -1}
	for _, o := range ops {
		if o.write {
			call[o.v] = o.begin
		}
		if f, ok := there[o.v]; o.end >= 0 && (!ok || o.end < f) {
			there[o.v] = o.end
		}
	}
	n := 0
	for v, c := range call {
		if f, ok := there[v]; ok && c > there[r.v] && f < r.begin {
			n++
		}
	}
	return n
}

func TestVersions(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	some := 0
	for range spectest.Histories(t) / 5 {
		ops := randomHistory(r)
		rep, ok, err := staleness.Measure(t.Context(), historyOf(ops), staleness.Options{})
		if err != nil {
			t.Fatal(err)
		}
		most := 0
		for _, o := range ops {
			if !o.write {
				most = max(most, countVersions(ops, o))
			}
		}
		if ok && rep.NotAtomic != most {
			t.Fatalf("%d versions behind, want %d: %+v", rep.NotAtomic, most, ops)
		}
		some += most
	}
	if some == 0 {
		t.Error("no history was stale")
	}
}

// simulateReplica returns a history of n calls, and the true ages of the reads.
// Writes go to a primary. Reads go to a replica with an exponentially
// distributed delay.
func simulateReplica(n int, mean time.Duration) (*history.History, []time.Duration) {
	r := rand.New(rand.NewPCG(5, 6))
	const clients = 10
	type set struct {
		at time.Duration
		v  int
	}
	var sets []set
	var ops []op
	at := make([]time.Duration, clients)
	for len(ops) < n {
		c := 0 // the client that is free first
		for i := range at {
			if at[i] < at[c] {
				c = i
			}
		}
		begin := at[c] + 1 + time.Duration(r.ExpFloat64()*1e5)
		length := time.Duration(r.ExpFloat64()*2e6) + 2
		o := op{process: c, node: "n1", begin: begin, end: begin + length, write: c < clients/2}
		if o.write {
			o.v = len(sets) + 1
			sets = append(sets, set{begin + length/2, o.v})
		} else {
			o.node = "n2"
		}
		ops = append(ops, o)
		at[c] = o.end
	}
	slices.SortFunc(sets, func(a, b set) int { return cmp.Compare(a.at, b.at) })
	current := func(t time.Duration) int { // the position in sets of the latest write at time t
		n, _ := slices.BinarySearchFunc(sets, t, func(s set, t time.Duration) int { return cmp.Compare(s.at, t+1) })
		return n - 1
	}
	var ages []time.Duration
	for i := range ops {
		if o := &ops[i]; !o.write {
			seen := current(o.begin + (o.end-o.begin)/2 - time.Duration(r.ExpFloat64()*float64(mean)))
			if seen >= 0 {
				o.v = sets[seen].v
			}
			if seen+1 < len(sets) {
				if age := o.begin + (o.end-o.begin)/2 - sets[seen+1].at; age > 0 {
					ages = append(ages, age)
				}
			}
		}
	}
	slices.Sort(ages)
	return historyOf(ops), ages
}

// TestAgesAreThoseInjected checks that the measured ages are close to the true
// ones.
func TestAgesAreThoseInjected(t *testing.T) {
	h, ages := simulateReplica(100_000, 50*time.Millisecond)
	rep, ok, err := staleness.Measure(context.Background(), h, staleness.Options{})
	if err != nil || !ok {
		t.Fatal(ok, err)
	}
	truth := ages[(len(ages)*99+99)/100-1]
	t.Logf("%d of %d reads stale (injected %d), p99 %v (injected %v), %d versions", rep.All.Stale, rep.All.Reads, len(ages), rep.All.Age.P99, truth, rep.NotAtomic)
	if off := math.Abs(float64(rep.All.Age.P99-truth)) / float64(truth); off > .05 {
		t.Errorf("p99 is %v, %.1f %% off the injected %v", rep.All.Age.P99, 100*off, truth)
	}
	if rep.All.Age.Max > ages[len(ages)-1] {
		t.Errorf("found %v, more than was injected, %v", rep.All.Age.Max, ages[len(ages)-1])
	}
}

func BenchmarkMeasure(b *testing.B) {
	for _, n := range []int{1e3, 1e4, 1e5, 1e6} {
		h, _ := simulateReplica(n, 50*time.Millisecond)
		b.Run(fmt.Sprintf("n=%d", n), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if _, ok, err := staleness.Measure(context.Background(), h, staleness.Options{}); !ok || err != nil {
					b.Fatal(ok, err)
				}
			}
		})
	}
}
