package counter_test

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/workloads/counter"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/transcript"
)

func TestCounter(t *testing.T) {
	for _, c := range []struct {
		name, text, verdict, kinds, reason string
		linearizable                       bool
		o                                  counter.Options
	}{
		{
			name: "right", text: "1 invoke add 2\n1 ok add 2\n2 invoke add 3\n2 info add 3\n3 invoke read\n3 ok read 5",
			verdict: "valid", reason: "no violation found in 2 adds and 1 read: the final value is 5, and what was acknowledged adds up to 2, and with adds of unknown outcome to 2, 5",
		},
		{
			name: "lost", text: "1 invoke add 2\n1 ok add 2\n2 invoke add 3\n2 ok add 3\n3 invoke read\n3 ok read 3",
			verdict: "invalid", kinds: "lost[4 5]", reason: "final read of process 3 on n3 returned 3 at 0.005 s, but what was acknowledged adds up to 5: it is 2 off",
		},
		{
			name: "counted twice", text: "1 invoke add 2\n1 ok add 2\n3 invoke read\n3 ok read 4",
			verdict: "invalid", kinds: "phantom[2 3]", reason: "returned 4 at 0.003 s, but only 0 to 2 could have been added by then",
		},
		{
			name: "a failed add was counted", text: "1 invoke add 2\n1 fail add 2\n1 invoke add 1\n1 ok add 1\n3 invoke read\n3 ok read 3",
			verdict: "invalid", kinds: "phantom[4 5]", reason: "only 0 to 1 could",
		},
		{
			name: "an add in flight may be counted", text: "1 invoke add 2\n3 invoke read\n3 ok read 2\n1 ok add 2\n3 invoke read\n3 ok read 2",
			verdict: "valid", reason: "no violation",
		},
		{
			name: "back", text: "1 invoke add 2\n1 ok add 2\n3 invoke read\n3 ok read 2\n3 invoke read\n3 ok read 0\n1 invoke add 1\n1 ok add 1\n3 invoke read\n3 ok read 3",
			verdict: "invalid", kinds: "nonmonotonic[2 3 4 5]", reason: "process 3 on n3 read 0 at 0.005 s, after it had read 2 at 0.003 s",
		},
		{
			name: "two processes may differ", text: "1 invoke add 2\n1 ok add 2\n3 invoke read\n3 ok read 2\n4 invoke read\n4 ok read 0\n1 invoke add 1\n1 ok add 1\n3 invoke read\n3 ok read 3",
			verdict: "valid", reason: "no violation",
		},
		{
			name: "not if linearizable", text: "1 invoke add 2\n1 ok add 2\n3 invoke read\n3 ok read 2\n4 invoke read\n4 ok read 0\n1 invoke add 1\n1 ok add 1\n3 invoke read\n3 ok read 3", linearizable: true,
			verdict: "invalid", kinds: "stale[4 5]", reason: "returned 0 at 0.005 s, but 2 had been acknowledged when it began at 0.004 s",
		},
		{name: "converged late", text: "1 invoke add 5\n1 ok add 5\n3 invoke read\n3 ok read 3\n3 invoke read\n3 ok read 5",
			verdict: "valid", reason: "the final value is 5"},
		{name: "a client may go back", text: "1 invoke add 5\n1 ok add 5\n3 invoke read\n3 ok read 5\n3 invoke read\n3 ok read 0\n3 invoke read\n3 ok read 5",
			o: counter.Options{Eventual: true}, verdict: "valid", reason: "the final value is 5"},
		{name: "up and down", text: "1 invoke add 5\n1 ok add 5\n2 invoke add -3\n2 ok add -3\n3 invoke read\n3 ok read -3\n3 invoke read\n3 ok read 2",
			o: counter.Options{Eventual: true, Decrements: true}, verdict: "valid", reason: "the final value is 2"},
		{name: "too far down", text: "1 invoke add 5\n1 ok add 5\n2 invoke add -3\n2 ok add -3\n3 invoke read\n3 ok read -4\n3 invoke read\n3 ok read 2",
			o: counter.Options{Eventual: true, Decrements: true}, verdict: "invalid", kinds: "phantom[4 5]", reason: "only -3 to 5 could"},
		{name: "a decrement is lost", text: "1 invoke add 5\n1 ok add 5\n2 invoke add -3\n2 ok add -3\n3 invoke read\n3 ok read 5",
			o: counter.Options{Eventual: true, Decrements: true}, verdict: "invalid", kinds: "phantom[4 5]", reason: "adds up to 2: it is 3 off"},
		{name: "an unknown add counts as a whole or not at all", text: "1 invoke add 5\n1 ok add 5\n2 invoke add 4\n2 info add 4\n3 invoke read\n3 ok read 7",
			o: counter.Options{Eventual: true}, verdict: "invalid", kinds: "phantom[4 5]", reason: "adds up to 5, and with adds of unknown outcome to 5, 9: it is 2 off"},
		{name: "no final read", text: "3 invoke read\n3 ok read 0\n1 invoke add 2\n1 ok add 2", verdict: "unknown", reason: "losses cannot be determined"},
		{name: "nothing added", text: "3 invoke read\n3 ok read 0", verdict: "unknown", reason: "nothing was added"},
		{name: "empty", verdict: "unknown", reason: "nothing was added"},
		{name: "negative", text: "1 invoke add -2", verdict: "unknown", reason: "event 0 adds -2, want a whole number of at least 0"},
		{name: "no number", text: "1 invoke read\n1 ok read", verdict: "unknown", reason: "event 1 read null, want a whole number"},
		{name: "not a counter", text: "1 invoke write 2", verdict: "unknown", reason: "event 0 is a write, but a counter knows add and read only"},
	} {
		t.Run(c.name, func(t *testing.T) {
			o := c.o
			o.Linearizable = c.linearizable
			res := checker.Run(context.Background(), counter.NewChecker(o), transcript.Parse(t, c.text))
			kinds := transcript.Kinds(res)
			if res.Verdict.String() != c.verdict || kinds != c.kinds || !strings.Contains(res.Reason, c.reason) {
				t.Errorf("got %s, %s: %s\nwant %s, %s: %s", res.Verdict, kinds, res.Reason, c.verdict, c.kinds, c.reason)
			}
		})
	}
}

// TestReach checks which final values are possible if some adds have an unknown
// outcome. Exactly the sums of all subsets of these adds must be accepted.
func TestReach(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		all := map[int64]bool{0: true}
		text := "1 invoke add 1000\n1 ok add 1000\n"
		for i := range r.IntN(8) {
			n := r.Int64N(100) - 50
			text += fmt.Sprintf("%d invoke add %d\n", i+2, n)
			for s := range maps.Clone(all) {
				all[s+n] = true
			}
		}
		at := r.Int64N(200) - 100
		res := checker.Run(context.Background(), counter.NewChecker(counter.Options{Eventual: true, Decrements: true}),
			transcript.Parse(t, text+fmt.Sprintf("50 invoke read\n50 ok read %d", 1000+at)))
		if (res.Verdict == checker.Valid) != all[at] {
			t.Fatalf("%s: %s, but the sum %d is possible: %t\n%s", res.Verdict, res.Reason, 1000+at, all[at], text)
		}
	}
}

// TestManySums checks adds that have more possible sums than the checker can
// store. It must still accept every possible sum, and refuse those in wide gaps.
func TestManySums(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 3))
	for range 20 {
		text, delta, sum, gap := "1 invoke add 1\n1 ok add 1\n", int64(7), int64(1), int64(0)
		for i := range 30 {
			text += fmt.Sprintf("%d invoke add %d\n", i+2, delta)
			if r.IntN(2) == 0 {
				sum += delta
			}
			gap = delta * 3 / 4 // all smaller adds have a sum of about half as much
			delta = 3*delta + r.Int64N(3)
		}
		for value, want := range map[int64]checker.Verdict{sum: checker.Valid, gap: checker.Invalid} {
			h := transcript.Parse(t, text+fmt.Sprintf("50 invoke read\n50 ok read %d", value))
			if res := checker.Run(context.Background(), counter.NewChecker(counter.Options{Eventual: true}), h); res.Verdict != want {
				t.Fatalf("%s, want %s: %s", res.Verdict, want, res.Reason)
			}
		}
	}
}

// twin counts the anomalies in a simple but slow way.
func twin(t *testing.T, h *history.History, o counter.Options) map[string]int {
	t.Helper()
	calls, err := history.Calls[int, int](h)
	if err != nil {
		t.Fatal(err)
	}
	var settled time.Duration
	last := map[string]int{} // the last read of each node, or of each process if there is no node
	place := func(c history.Call[int, int]) string {
		return cmp.Or(c.Node, fmt.Sprint(c.Process))
	}
	sums := map[int]bool{0: true}
	for i, c := range calls {
		switch {
		case c.F == "read" && c.Outcome == history.OK:
			last[place(c)] = i
		case c.F == "add" && c.Outcome != history.Fail:
			next := map[int]bool{}
			for s := range sums {
				next[s+c.In] = true
				if c.Outcome == history.Info {
					next[s] = true
				}
			}
			sums = next
		}
		if c.F == "add" && c.Outcome == history.OK {
			settled = max(settled, c.End)
		}
	}
	found := map[string]int{}
	seen := map[int]int{}
	for i, r := range calls {
		if r.F != "read" || r.Outcome != history.OK {
			continue
		}
		final := last[place(r)] == i && r.Start >= settled
		low, high, known := 0, 0, 0
		for _, a := range calls {
			if a.F == "add" && a.Outcome != history.Fail && a.Start <= r.End {
				low, high = low+min(a.In, 0), high+max(a.In, 0)
			}
			if a.F == "add" && a.Outcome == history.OK && a.End < r.Start {
				known += a.In
			}
			final = final && (a.F != "add" || a.Outcome != history.OK || a.Complete < r.Invoke)
		}
		switch {
		case r.Out < low || r.Out > high:
			found["phantom"]++
		case final && !sums[r.Out] && r.Out < slices.Min(slices.Collect(maps.Keys(sums))):
			found["lost"]++
		case final && !sums[r.Out]:
			found["phantom"]++
		case !final && o.Linearizable && r.Out < known:
			found["stale"]++
		}
		if before, read := seen[r.Process]; read && r.Out < before && !o.Eventual && !o.Decrements {
			found["nonmonotonic"]++
		}
		seen[r.Process] = r.Out
	}
	return found
}

// TestAgainstTwin compares random histories, in which many events have equal times.
func TestAgainstTwin(t *testing.T) {
	verdicts := map[checker.Verdict]int{}
	for seed := range 3000 {
		r := rand.New(rand.NewPCG(uint64(seed), 4))
		o := []counter.Options{{}, {Linearizable: true}, {Eventual: true}, {Decrements: true}}[r.IntN(4)]
		h := &history.History{}
		open, sum, node := [3]*history.Event{}, 0, []string{"", "n%d"}[r.IntN(2)]
		for i := range 4 + r.IntN(20) {
			p := r.IntN(3)
			e := history.Event{Process: p, F: "read", Value: json.RawMessage("null")}
			if node != "" {
				e.Node = fmt.Sprintf(node, p%2)
			}
			if open[p] == nil {
				if r.IntN(2) == 0 {
					e.F, e.Value = "add", strconv.AppendInt(nil, int64(r.IntN(4)), 10)
					if o.Decrements {
						e.Value = strconv.AppendInt(nil, int64(r.IntN(7)-3), 10)
					}
				}
				open[p] = &e
			} else {
				e, open[p] = *open[p], nil
				e.Kind = []history.Kind{history.OK, history.OK, history.OK, history.OK, history.Info, history.Fail}[r.IntN(6)]
				if e.F == "read" {
					e.Value = strconv.AppendInt(nil, int64(sum+max(0, r.IntN(8)-5)-max(0, r.IntN(8)-5)), 10)
				} else if n, _ := strconv.Atoi(string(e.Value)); e.Kind == history.OK || e.Kind == history.Info && r.IntN(2) == 0 {
					sum += n
				}
			}
			e.Index, e.Time = i, time.Duration(i/3)
			h.Events = append(h.Events, e)
		}
		res := checker.Run(t.Context(), counter.NewChecker(o), h)
		var d struct{ Found map[string]int }
		if err := json.Unmarshal(res.Data, &d); err != nil {
			t.Fatal(err, res.Reason)
		}
		if want := twin(t, h, o); !maps.Equal(d.Found, want) || (res.Verdict == checker.Invalid) != (len(want) > 0) {
			for _, e := range h.Events {
				t.Log(e.Index, e.Time, e.Process, e.Node, e.Kind, e.F, string(e.Value))
			}
			t.Fatalf("seed %d, %+v: %s, %v, want %v", seed, o, res.Verdict, d.Found, want)
		}
		verdicts[res.Verdict]++
	}
	if len(verdicts) != 3 {
		t.Errorf("verdicts %v", verdicts)
	}
}

func BenchmarkCounter(b *testing.B) {
	for _, n := range []int{1e3, 1e4, 1e5, 1e6} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			h := &history.History{}
			for i := range n {
				e := history.Event{Index: i, Time: time.Duration(i), Process: 1, Kind: history.Kind(i % 2), F: "add", Value: json.RawMessage("1")}
				if i%4 >= 2 {
					e.F, e.Process, e.Value = "read", 2, json.RawMessage(strconv.Itoa(i/4+1))
				}
				h.Events = append(h.Events, e)
			}
			b.ReportAllocs()
			for b.Loop() {
				if res := checker.Run(context.Background(), counter.NewChecker(counter.Options{}), h); res.Verdict != checker.Valid {
					b.Fatal(res.Reason)
				}
			}
		})
	}
}

// The read began before the add that was invoked first was acknowledged, at the same time.
func TestReadBetweenAcknowledgementsOfOneTimeIsNotFinal(t *testing.T) {
	h := transcript.Parse(t, "1 invoke add 1\n2 invoke add 2\n2 ok add 2\n3 invoke read\n1 ok add 1\n3 ok read 2")
	h.Events[3].Time, h.Events[4].Time = h.Events[2].Time, h.Events[2].Time
	if r := checker.Run(t.Context(), counter.NewChecker(counter.Options{}), h); r.Verdict != checker.Unknown {
		t.Errorf("%v: %s", r.Verdict, r.Reason)
	}
}
