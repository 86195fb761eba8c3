package simulate_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/capstan-dev/capstan/checker/internal/txn/infer/wr"
	"github.com/capstan-dev/capstan/checker/simulate"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/testneeds"
)

// renaming gives keys and values new names, which are all different.
type renaming struct {
	*rand.Rand
	names map[string]json.RawMessage
	taken map[string]bool
}

// newName returns the new name of a key or a value. It is a number of any size,
// or a text.
func (r *renaming) newName(kind string, old json.RawMessage) json.RawMessage {
	if string(old) == "null" {
		return old
	}
	id := kind + string(old)
	for r.names[id] == nil {
		n := max(int64(1)<<r.IntN(62)+r.Int64N(9)-4, 1)
		name := fmt.Sprint([]any{n, n, n, -n, fmt.Sprintf(`"%d"`, n), fmt.Sprintf("%d%018d", 1+r.IntN(9), n%1e18), fmt.Sprintf("%d.5", n)}[r.IntN(7)])
		if !r.taken[kind+name] {
			r.taken[kind+name], r.names[id] = true, json.RawMessage(name)
		}
	}
	return r.names[id]
}

// renameValue renames the keys and values in a transaction.
func (r *renaming) renameValue(t *testing.T, v json.RawMessage) json.RawMessage {
	var steps [][]json.RawMessage
	if err := json.Unmarshal(v, &steps); err != nil {
		t.Fatal(err)
	}
	for _, s := range steps {
		var elements []json.RawMessage
		if json.Unmarshal(s[2], &elements) == nil && elements != nil {
			for i := range elements {
				elements[i] = r.newName("value of "+string(s[1]), elements[i])
			}
			s[2], _ = json.Marshal(elements)
		} else {
			s[2] = r.newName("value of "+string(s[1]), s[2])
		}
		s[1] = r.newName("key ", s[1])
	}
	out, err := json.Marshal(steps)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// TestRenamedHistoriesAreJudgedAlike renames the keys and values of histories.
// The new names use all kinds of JSON values. The result must stay the same.
func TestRenamedHistoriesAreJudgedAlike(t *testing.T) {
	for _, w := range workloads() {
		found := 0
		for seed := range uint64(testneeds.Size(20, 60)) {
			o := simulate.Default()
			o.Workload, o.Seed, o.Transactions, o.Keys = w, seed, 60, 4
			o.Isolation = []string{"strict-serializable", "snapshot-isolation", "read-committed", "read-uncommitted"}[seed%4]
			var text bytes.Buffer
			out, err := simulate.NewWriter(&text, "jsonl", w)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := simulate.Run(o, out.Write); err != nil {
				t.Fatal(err)
			}
			if err := out.Close(); err != nil {
				t.Fatal(err)
			}
			want := checkLog(t, readHistory(t, text.Bytes(), w, "jsonl"), w, wr.Options{})
			h, err := history.Read(&text)
			if err != nil {
				t.Fatal(err)
			}
			r := renaming{rand.New(rand.NewPCG(seed, 1)), map[string]json.RawMessage{}, map[string]bool{}}
			for i := range h.Events {
				if e := &h.Events[i]; string(e.Value) != "null" {
					e.Value = r.renameValue(t, e.Value)
				}
			}
			var renamed bytes.Buffer
			if err := history.Write(&renamed, h); err != nil {
				t.Fatal(err)
			}
			got := checkLog(t, readHistory(t, renamed.Bytes(), w, "jsonl"), w, wr.Options{})
			if !maps.Equal(got.Counts, want.Counts) || !slices.Equal(got.Refuted, want.Refuted) {
				t.Errorf("%v, seed %d: %v, refuted %v; renamed %v, refuted %v", w, seed, want.Counts, want.Refuted, got.Counts, got.Refuted)
			}
			if len(want.Counts) > 0 {
				found++
			}
		}
		if found == 0 {
			t.Errorf("%v: nothing to find in any history", w)
		}
	}
}
