package early_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/early"
	"github.com/capstan-dev/capstan/checker/linear"
	"github.com/capstan-dev/capstan/checker/simulate"
	"github.com/capstan-dev/capstan/checker/txn"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/testneeds"
)

// TestSameVerdictAsAfterwards checks that a Judge finds the same anomalies
// during a run as a check after it. The histories have transactions at every
// isolation level, with and without anomalies.
func TestSameVerdictAsAfterwards(t *testing.T) {
	verdicts := map[checker.Verdict]int{}
	for _, w := range []simulate.Workload{simulate.ListAppend, simulate.RWRegister} {
		for i, level := range simulate.Levels() {
			for seed := range uint64(4) {
				o := simulate.Default()
				o.Isolation, o.Workload, o.Seed, o.Transactions, o.Info = level, w, seed, 300, 0.05
				if all := simulate.Anomalies(w); seed%2 == 1 {
					o.Anomalies = all[i%len(all) : i%len(all)+1]
				}
				h := generate(t, o)
				model := []string{level, ""}[seed/2] // the level that the history keeps, or "" for strict serializability
				check, err := txn.NewListAppend(model)
				if w == simulate.RWRegister {
					check, err = txn.NewRWRegister(model, txn.RegisterOptions{})
				}
				if err != nil {
					t.Fatal(err)
				}
				whole := checker.Run(t.Context(), check, h)
				verdicts[whole.Verdict]++
				if found := replayHistory(t, check, h); found != (whole.Verdict == checker.Invalid) {
					t.Errorf("%v %s %v, seed %d: found early: %v; afterwards: %v, %s", w, level, o.Anomalies, seed, found, whole.Verdict, whole.Reason)
				}
			}
		}
	}
	if verdicts[checker.Valid] < 5 || verdicts[checker.Invalid] < 5 {
		t.Errorf("the histories are too alike: %v", verdicts)
	}
}

func generate(t *testing.T, o simulate.Options) *history.History {
	t.Helper()
	var text bytes.Buffer
	w, err := simulate.NewWriter(&text, "jsonl", o.Workload)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := simulate.Run(o, w.Write); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	h, err := history.Read(&text)
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// replayHistory adds the events of a history to a Judge, and calls Look from
// time to time.
func replayHistory(t *testing.T, c checker.Checker, h *history.History) bool {
	j := early.New([]checker.Checker{c})
	for i, e := range h.Events {
		j.Add(e)
		if i%50 == 0 && len(j.Look(t.Context())) > 0 {
			return true
		}
	}
	last := h.Events[len(h.Events)-1].Time
	j.Add(history.Event{Time: last + time.Minute, Process: 1 << 30, Kind: history.Invoke, F: "read", Value: json.RawMessage(`["later",null]`)})
	return len(j.Look(t.Context())) > 0
}

// TestMemoryStaysFlat checks that a Judge deletes the histories of keys that
// the clients no longer use. It must still find a stale read on the last key.
// CAPSTAN_SECONDS is the length of the run, in virtual time.
func TestMemoryStaysFlat(t *testing.T) {
	c, err := linear.New("cas-register", linear.Options{})
	if err != nil {
		t.Fatal(err)
	}
	j := early.New([]checker.Checker{c})
	var now time.Duration
	call := func(key int, f string, value int) {
		for _, kind := range []history.Kind{history.Invoke, history.OK} {
			now += 25 * time.Microsecond
			v := fmt.Sprint(value)
			if f == "read" && kind == history.Invoke {
				v = "null"
			}
			j.Add(history.Event{Time: now, Kind: kind, F: f, Value: json.RawMessage(fmt.Sprintf("[%d,%s]", key, v))})
		}
	}
	var heap [2]uint64
	var judging time.Duration
	began := time.Now()
	const calls, keysPerSecond = 100, 200 // 20,000 operations a second
	keys := keysPerSecond * testneeds.Count(t, "CAPSTAN_SECONDS", testneeds.Size(16, 40))
	for key := range keys {
		for i := range calls / 2 {
			call(key, "write", i)
			call(key, "read", i)
		}
		if (key+1)%keysPerSecond == 0 {
			from := time.Now()
			if found := j.Look(t.Context()); len(found) > 0 {
				t.Fatal(found[0].Reason)
			}
			judging += time.Since(from)
		}
		if at := map[int]int{keys / 4: 0, keys - 1: 1}; key == keys/4 || key == keys-1 {
			var m runtime.MemStats
			runtime.GC()
			runtime.ReadMemStats(&m)
			heap[at[key]] = m.HeapAlloc
		}
	}
	t.Logf("%d MB after a quarter, %d MB at the end; %v of %v for checks, for %v of a run", heap[0]>>20, heap[1]>>20, judging, time.Since(began), now)
	if heap[1] > heap[0]*3/2 {
		t.Errorf("%d bytes after a quarter of the run, %d at its end", heap[0], heap[1])
	}
	call(0, "read", 1) // what was written before is forgotten, so this read says nothing
	call(keys, "write", 1)
	call(keys, "write", 2)
	call(keys, "read", 1)
	if found := j.Look(t.Context()); len(found) != 1 || found[0].Anomalies[0].Key != fmt.Sprint(keys) {
		t.Errorf("the stale read of key %d was not found: %v", keys, found)
	}
}
