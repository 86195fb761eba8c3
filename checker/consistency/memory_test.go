package consistency_test

import (
	"context"
	"encoding/json"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/consistency"
	"github.com/capstan-dev/capstan/history"
)

// randomRegister returns a history of one register whose reads return any value that was
// written, so that it may keep or violate each model.
func randomRegister(rng *rand.Rand) *history.History {
	h := new(history.History)
	add := func(p int, kind history.Kind, f, value string) {
		n := len(h.Events)
		h.Events = append(h.Events, history.Event{Index: n, Time: time.Duration(n), Process: p, Kind: kind, F: f, Value: json.RawMessage(value)})
	}
	written := 0
	for range 14 {
		p := rng.IntN(3)
		if written == 0 || rng.IntN(2) == 0 {
			written++
			v := string(rune('0' + written%10))
			add(p, history.Invoke, "write", v)
			add(p, history.OK, "write", v)
			written = min(written, 9)
			continue
		}
		add(p, history.Invoke, "read", "null")
		add(p, history.OK, "read", string(rune('0'+1+rng.IntN(written))))
	}
	return h
}

// TestTooLittleMemoryIsUnknown checks each model with no memory for its search.
// The verdict is then the right one, or unknown.
func TestTooLittleMemoryIsUnknown(t *testing.T) {
	for _, model := range consistency.Models() {
		undecided := 0
		for seed := range uint64(200) {
			h := randomRegister(rand.New(rand.NewPCG(seed, 0)))
			verdict := func(memory int64) checker.Verdict {
				c, err := consistency.New(model, consistency.Options{Memory: memory})
				if err != nil {
					t.Fatal(err)
				}
				return checker.Run(context.Background(), c, h).Verdict
			}
			right, got := verdict(0), verdict(1)
			if got == checker.Unknown && right != checker.Unknown {
				undecided++
			} else if got != right {
				t.Fatalf("%s, seed %d: %v without memory, but %v", model, seed, got, right)
			}
		}
		if model == consistency.Causal && undecided > 0 {
			t.Errorf("the judge needs no clocks for causal, but %d of 200 are undecided", undecided)
		}
		t.Logf("%s: %d of 200 undecided", model, undecided)
	}
}
