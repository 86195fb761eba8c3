package linear_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/checker/internal/linear/spectest"
	"github.com/capstan-dev/capstan/checker/linear"
	"github.com/capstan-dev/capstan/history"
)

// TestWitnessOfAFailedCAS lets some successful cas claim to have failed. The text must
// name each read of the witness, and must not let the cas pass for a success.
func TestWitnessOfAFailedCAS(t *testing.T) {
	withReads := 0
	for seed := range uint64(spectest.Histories(t) / 3) {
		r := rand.New(rand.NewPCG(seed, 5))
		h := simulateClients(seed, shape{keys: 1, perKey: 20, clients: 2 + r.IntN(4), info: .1, cas: true})
		read := map[string]bool{}
		for _, e := range h.Events {
			if _, v, _ := history.SplitPair(e.Value); e.F == "read" {
				read[string(v)] = true
			}
		}
		for i, e := range h.Events {
			_, pair, _ := history.SplitPair(e.Value)
			if _, v, _ := history.SplitPair(pair); e.F == "cas" && e.Kind == history.OK && !read[string(v)] {
				h.Events[i].Kind = history.Fail
			}
		}
		for _, a := range check(t, "cas-register", linear.Options{FailedCAS: linear.FailedMismatch}, h).Anomalies {
			var readers []string
			failed := false
			for _, i := range a.Events {
				e := h.Events[i]
				failed = failed || e.Kind == history.Fail
				if e.F == "read" && e.Kind == history.OK {
					readers = append(readers, fmt.Sprintf("read (process %d on", e.Process))
				}
			}
			if !failed {
				continue
			}
			withReads += len(readers)
			if !strings.Contains(a.Text, "failed") {
				t.Fatalf("seed %d: nothing says that a cas failed: %s", seed, a.Text)
			}
			for _, reader := range readers {
				if !strings.Contains(a.Text, reader) {
					t.Fatalf("seed %d: the %s ...) is missing: %s", seed, reader, a.Text)
				}
			}
		}
	}
	if withReads < 20 {
		t.Errorf("only %d reads were in such a witness", withReads)
	}
}

// TestLostElementOfALargeSet has reads that need too many adds for a witness.
func TestLostElementOfALargeSet(t *testing.T) {
	h := &history.History{}
	var held []string
	call := func(f, in, out string) {
		h.Events = append(h.Events,
			history.Event{Index: len(h.Events), F: f, Value: raw(in)},
			history.Event{Index: len(h.Events) + 1, Kind: history.OK, F: f, Value: raw(out)})
	}
	for i := range 420 {
		v := fmt.Sprint(i)
		call("add", v, v)
		if i != 400 {
			held = append(held, v)
		}
		call("read", "null", "["+strings.Join(held, ",")+"]")
	}
	res := check(t, "grow-set", linear.Options{}, h)
	if len(res.Anomalies) == 0 || len(res.Anomalies[0].Events) > 6 || !strings.Contains(res.Reason, "add 400") {
		t.Errorf("%s: %.300s", res.Verdict, res.Reason)
	}
}
