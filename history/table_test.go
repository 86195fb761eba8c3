package history_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/capstan-dev/capstan/history"
)

// TestTable checks that a table has the same calls as Pairs finds in the split
// history.
func TestTable(t *testing.T) {
	ev := func(i, process int, k history.Kind, f, v string) history.Event {
		return history.Event{Index: i, Process: process, Kind: k, F: f, Value: []byte(v)}
	}
	h := &history.History{Events: []history.Event{
		ev(0, 0, history.Invoke, "write", `["a",1]`),
		ev(1, 1, history.Invoke, "read", `["b",null]`),
		ev(2, history.Nemesis, history.Info, "start-partition", `null`),
		ev(3, 1, history.OK, "read", `["b",null]`),
		ev(4, 1, history.Invoke, "read", `["a",null]`),
		ev(5, 0, history.OK, "write", `["a",1]`),
		ev(6, 2, history.Invoke, "write", `["b",7]`),
		ev(7, 1, history.OK, "read", `1`),
		ev(8, 2, history.Info, "write", `["b",7]`),
	}}
	table, err := history.NewTable(h)
	if err != nil {
		t.Fatal(err)
	}
	split := history.SplitKeys(h)
	if len(split) != len(table.Keys) {
		t.Fatalf("%d keys, want %d", len(table.Keys), len(split))
	}
	for k, kh := range split {
		pairs, err := history.Pairs(kh.History)
		if err != nil {
			t.Fatal(err)
		}
		if table.Keys[k] != kh.Key || table.Len(k) != len(pairs) {
			t.Fatalf("key %s has %d calls, want %s with %d", table.Keys[k], table.Len(k), kh.Key, len(pairs))
		}
		for i, want := range pairs {
			got := table.Pair(k, i)
			if got.Invoke.Index != want.Invoke.Index || (got.Complete == nil) != (want.Complete == nil) {
				t.Errorf("key %s call %d: %+v, want %+v", kh.Key, i, got, want)
			}
			if got.Complete != nil && string(table.Value(k, got.Complete)) != string(want.Complete.Value) {
				t.Errorf("key %s call %d: value %s, want %s", kh.Key, i, table.Value(k, got.Complete), want.Complete.Value)
			}
		}
	}
	h.Events[5].F = "read"
	if _, err := history.NewTable(h); err == nil {
		t.Error("a read completes a write")
	}
}

func TestSealedHistorySharesItsTable(t *testing.T) {
	h := &history.History{Events: []history.Event{
		{Kind: history.Invoke, F: "write", Value: []byte(`["a",1]`)},
		{Index: 1, Kind: history.OK, F: "write", Value: []byte(`["a",1]`)},
	}}
	sealed, err := h.Seal()
	if again, _ := history.NewTable(h); err != nil || again != sealed {
		t.Fatalf("got another table, or the error %v", err)
	}
	changed := *h
	changed.Events = []history.Event{{Kind: history.Invoke, F: "write", Value: []byte(`1`)}}
	if own, err := history.NewTable(&changed); err != nil || own.Keys[0] != "" || history.Keyed(&changed) {
		t.Fatalf("a changed copy has the keys %q, or the error %v", own.Keys, err)
	}
}

func TestEachPairFindsTheCallsOfPairs(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		h, busy := &history.History{}, map[int]bool{}
		for i := range random.IntN(12) {
			e := history.Event{Index: i, F: "read", Process: []int{history.Nemesis, 0, 3, 1 << 20}[random.IntN(4)]}
			if busy[e.Process] {
				e.Kind = history.OK + history.Kind(random.IntN(3))
			}
			busy[e.Process], h.Events = !busy[e.Process], append(h.Events, e)
		}
		var got []history.Pair
		err := h.EachPair(func(p history.Pair) error { got = append(got, p); return nil })
		slices.SortFunc(got, func(a, b history.Pair) int { return a.Invoke.Index - b.Invoke.Index })
		if want, _ := history.Pairs(h); err != nil || !slices.Equal(got, want) {
			t.Fatalf("%v: got %v and %v, want %v", h.Events, got, err, want)
		}
	}
}
