package availability_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/checker/availability"
	"github.com/capstan-dev/capstan/history"
)

// nodeOp is a call, with the details that the tests need.
type nodeOp struct {
	begin, end, due time.Duration
	node, f         string
	kind            history.Kind
	unmet           bool
}

// randomHistory returns a history of n calls by ten clients, with a fault in
// the middle third.
func randomHistory(r *rand.Rand, n int) (*history.History, []nodeOp, [2]time.Duration) {
	b := &builder{}
	var calls []nodeOp
	third := time.Duration(n) * time.Millisecond / 3
	fault := [2]time.Duration{third, 2 * third}
	at := 0
	for i := range n {
		begin := time.Duration(i) * time.Millisecond
		for ; at < 2 && begin > fault[at]; at++ {
			b.fault(fault[at], []string{"start", "stop"}[at])
		}
		c := nodeOp{begin: begin, end: begin + 1 + time.Duration(r.IntN(1e6-2)), due: begin - min(begin, time.Duration(r.IntN(1e6))),
			node: []string{"n1", "n2"}[r.IntN(2)], f: []string{"read", "write"}[r.IntN(2)], kind: history.Kind(1 + r.IntN(3))}
		c.unmet = c.kind == history.Fail && r.IntN(2) == 0
		b.event(c.begin, i, history.Invoke, c.f, c.node, "null")
		b.h.Events[len(b.h.Events)-1].Due = c.due
		b.event(c.end, i, c.kind, c.f, c.node, "null")
		if c.unmet {
			b.h.Events[len(b.h.Events)-1].Explain(fmt.Errorf("cas: %w: 3", history.ErrUnmet))
		}
		calls = append(calls, c)
	}
	return &b.h, calls, fault
}

// phaseAndSide returns the phase and the side of a call, directly from the
// definitions.
func (c nodeOp) phaseAndSide(fault [2]time.Duration) (stage, side string) {
	switch {
	case c.begin < fault[0]:
		return availability.Before, "all"
	case c.begin < fault[1]+time.Millisecond:
		stage := availability.During
		if c.begin < fault[0]+time.Millisecond || c.begin >= fault[1] {
			stage = availability.Changing
		}
		return stage, map[string]string{"n1": "minority", "n2": "majority"}[c.node]
	}
	return availability.After, "all"
}

func TestTotalsTwin(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		h, calls, fault := randomHistory(r, 30+r.IntN(300))
		rep, err := availability.MeasureAt(t.Context(), h, availability.Options{Level: "read=one"})
		if err != nil || rep.Level != "read=one" {
			t.Fatal(rep.Level, err)
		}
		counts, times := map[string]availability.Counts{}, map[string][]time.Duration{}
		for _, c := range calls {
			stage, side := c.phaseAndSide(fault)
			k := stage + side + c.f
			n := counts[k]
			switch c.kind {
			case history.OK:
				n.OK++
				times[k] = append(times[k], c.latency())
			case history.Fail:
				n.Fail++
				if c.unmet {
					n.Unmet++
				}
			default:
				n.Info++
			}
			counts[k] = n
		}
		if len(rep.Totals) != len(counts) || len(rep.LatencyTotals) != len(times) {
			t.Fatalf("%d totals of %d, %d latencies of %d", len(rep.Totals), len(counts), len(rep.LatencyTotals), len(times))
		}
		for _, x := range rep.Totals {
			if want := counts[x.Phase+x.Side+x.F]; x.Counts != want || x.Answered()+x.Refused()+x.Info != x.Total() {
				t.Fatalf("%s %s %s: got %+v, want %+v", x.Phase, x.Side, x.F, x.Counts, want)
			}
		}
		for _, x := range rep.LatencyTotals {
			all := times[x.Phase+x.Side+x.F]
			slices.Sort(all)
			if x.N != len(all) || !nearlyEqual(x.P50, all[(len(all)-1)/2]) || !nearlyEqual(x.Max, all[len(all)-1]) {
				t.Fatalf("got %+v, want of %v", x, all)
			}
		}
	}
}

func (c nodeOp) latency() time.Duration {
	if c.due > 0 {
		return c.end - c.due
	}
	return c.end - c.begin
}

func TestMeasureObeysItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := availability.MeasureAt(ctx, example(), availability.Options{}); err == nil {
		t.Error("no error after the context ended")
	}
}

func BenchmarkMeasure(b *testing.B) {
	for _, n := range []int{1e3, 1e4, 1e5, 1e6} {
		h, _, _ := randomHistory(rand.New(rand.NewPCG(1, 1)), n)
		b.Run(fmt.Sprintf("n=%d", n), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if _, err := availability.Measure(h); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// manyClients returns a history in which all clients call at once, and get their answers in
// a random order, one in each millisecond after the first second. Each then calls again.
func manyClients(n int) *history.History {
	b := &builder{}
	for p := range n {
		b.event(0, p, history.Invoke, "read", "n1", "null")
	}
	for i, p := range rand.New(rand.NewPCG(1, 1)).Perm(n) {
		at := time.Second + time.Duration(i)*time.Millisecond
		b.event(at, p, history.OK, "read", "n1", "1")
		b.event(at, p, history.Invoke, "read", "n1", "null")
	}
	return &b.h
}

func TestOutageOfManyClients(t *testing.T) {
	r, err := availability.Measure(manyClients(1000))
	if err != nil || r.Outage.From != 0 || r.Outage.Length != time.Second || r.Outage.Sum != time.Second {
		t.Errorf("got %+v, %v; want only the first second", r.Outage, err)
	}
}

func BenchmarkManyClients(b *testing.B) {
	for _, n := range []int{1e4, 1e5} {
		h := manyClients(n)
		b.Run(fmt.Sprintf("n=%d", n), func(b *testing.B) {
			for b.Loop() {
				if _, err := availability.Measure(h); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// TestEndOfTheLoad checks that a call counts if it began in the last moment of the load.
func TestEndOfTheLoad(t *testing.T) {
	b := &builder{}
	for i, at := range []time.Duration{1, 2, 3} {
		b.event(at*time.Second, i, history.Invoke, "read", "n1", "null")
		b.event(at*time.Second+1, i, history.OK, "read", "n1", "1")
	}
	r, err := availability.MeasureAt(t.Context(), &b.h, availability.Options{Load: 2 * time.Second})
	if err != nil || len(r.Totals) != 1 || r.Totals[0].OK != 2 {
		t.Errorf("got %+v, %v; want two reads", r.Totals, err)
	}
}
