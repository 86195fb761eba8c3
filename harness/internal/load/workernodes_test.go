package load

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/history"
)

// TestWorkerNodes checks that each node that refuses calls keeps one worker. When
// the node answers again, the other workers return. During a fault, no worker
// moves.
func TestWorkerNodes(t *testing.T) {
	var faults atomic.Int32
	p := newWorkerNodes([]string{"n1", "n2", "n3"}, 9, &faults)
	primary := "n1"
	ask := func() (on map[string]int) {
		for range 100 {
			for w := range 9 {
				end := history.Event{Kind: history.OK}
				if p.node(w) != primary {
					end.Kind = history.Fail
				}
				p.recordOutcome(w, &end)
			}
		}
		on = map[string]int{}
		for w := range 9 {
			on[p.node(w)]++
		}
		return on
	}
	if on := ask(); on["n1"] != 7 || on["n2"] != 1 || on["n3"] != 1 {
		t.Errorf("workers are on %v", on)
	}
	faults.Store(1)
	primary = "n3"
	if on := ask(); on["n1"] != 7 {
		t.Errorf("during a fault workers are on %v", on)
	}
	faults.Store(0)
	if on := ask(); on["n3"] != 7 || on["n1"] != 1 {
		t.Errorf("after it workers are on %v", on)
	}
	primary = ""
	if on := ask(); len(on) != 3 {
		t.Errorf("where nobody answers workers are on %v", on)
	}
}

func TestBackoff(t *testing.T) {
	for rate, want := range map[float64]time.Duration{0: 100 * time.Millisecond, 10: 2 * time.Second, 1000: 100 * time.Millisecond} {
		if got := backoff(rate); got != want {
			t.Errorf("at %g operations/s: %v, want %v", rate, got, want)
		}
	}
}

// TestNodeThatAnswersHalfIsUsed checks a node that refuses every second call, for example
// because half of the calls are writes.
func TestNodeThatAnswersHalfIsUsed(t *testing.T) {
	var faults atomic.Int32
	p := newWorkerNodes([]string{"n1", "n2"}, 4, &faults)
	for i := range 400 {
		end := history.Event{Kind: history.OK}
		if i/4%2 == 1 {
			end.Kind = history.Fail
		}
		if p.recordOutcome(i%4, &end) {
			t.Fatalf("a worker leaves after %d calls, at %v refused", i, p.refused)
		}
	}
}
