package queue_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/testneeds"
	"github.com/capstan-dev/capstan/workloads"
	"github.com/capstan-dev/capstan/workloads/gen"
	"github.com/capstan-dev/capstan/workloads/queue"
)

// broker keeps queues in memory. It is correct, unless it has a bug.
type broker struct {
	rng   *rand.Rand
	bug   string
	ready [queue.Keys][]int
	held  [queue.Keys][]loan
	calls int
	// One of `every` calls is refused, one is lost, and one loses its answer.
	every int
}

// loan is an element that comes out again after a number of calls.
type loan struct{ element, until int }

var (
	errLost    = errors.New("no answer")
	errRefused = fmt.Errorf("refused: %w", history.ErrNotApplied)
)

func (b *broker) bites(bug string) bool { return b.bug == bug && b.rng.IntN(10) == 0 }

func (b *broker) disturb(call func()) error {
	b.calls++
	switch b.rng.IntN(b.every) {
	case 0:
		return errRefused
	case 1:
		return errLost
	case 2:
		call()
		return errLost
	}
	call()
	return nil
}

func (b *broker) Close() error { return nil }

func (b *broker) Enqueue(_ context.Context, key, element int) error {
	if b.bites("stores what it refuses") {
		b.ready[key] = append(b.ready[key], element)
		return errRefused
	}
	return b.disturb(func() {
		switch {
		case b.bites("drops"), b.bites("drops and is never empty"):
			return
		case b.bites("invents"):
			b.ready[key] = append(b.ready[key], -element)
		case b.bites("mixes up"):
			key = (key + 1) % queue.Keys
		}
		b.ready[key] = append(b.ready[key], element)
	})
}

func (b *broker) Dequeue(_ context.Context, key int) (element int, ok bool, err error) {
	err = b.disturb(func() {
		if held := b.held[key]; len(held) > 0 && held[0].until < b.calls {
			b.ready[key], b.held[key] = slices.Insert(b.ready[key], 0, held[0].element), held[1:]
		}
		if b.bug == "is a stack" {
			slices.SortFunc(b.ready[key], func(x, y int) int { return y - x })
		}
		ok = len(b.ready[key]) > 0
		if !ok {
			return
		}
		element, b.ready[key] = b.ready[key][0], b.ready[key][1:]
		if b.bug != "needs no acknowledgement" {
			b.held[key] = append(b.held[key], loan{element, b.calls + 100})
		}
	})
	return element, ok, err
}

func (b *broker) Acknowledge(_ context.Context, key, element int) error {
	return b.disturb(func() {
		if !b.bites("forgets acknowledgements") {
			b.held[key] = slices.DeleteFunc(b.held[key], func(l loan) bool { return l.element == element })
		}
	})
}

func (b *broker) Empty(_ context.Context, key int) (bool, error) {
	return len(b.ready[key])+len(b.held[key]) == 0 && b.bug != "drops and is never empty", b.disturb(func() {})
}

// run returns the history of n operations, and of the drain.
func run(w workloads.Workload, b *broker, seed uint64, n int) *history.History {
	b.rng = rand.New(rand.NewPCG(seed, 1))
	p := workloads.Params{Seed: seed, Concurrency: 4, Nodes: 3}
	client, _ := w.NewClient(b)
	events := gen.Simulate(gen.Phases(gen.Limit(n, w.Source(p)), w.Final(p)), gen.Simulated{
		Workers: p.Concurrency, Until: time.Hour,
		Latency: func(gen.Op, int) time.Duration { return time.Duration(1+b.rng.IntN(5)) * time.Millisecond },
		Answer: func(op gen.Op, _ int) (history.Kind, json.RawMessage) {
			v, err := client.Invoke(context.Background(), op)
			switch {
			case errors.Is(err, history.ErrNotApplied):
				return history.Fail, op.Value
			case err != nil:
				return history.Info, op.Value
			case v == nil:
				v = op.Value
			}
			return history.OK, v
		},
	})
	return &history.History{Events: events}
}

func judge(t testing.TB, w workloads.Workload, h *history.History) checker.Result {
	checks, err := w.Checks()
	if err != nil {
		t.Fatal(err)
	}
	return checker.Run(t.Context(), checks[0], h)
}

// TestBrokers checks that each bug is found, and nothing else. All brokers refuse
// calls, and lose requests and answers.
func TestBrokers(t *testing.T) {
	for _, c := range []struct {
		bug     string
		once    bool
		every   int
		verdict checker.Verdict
		kinds   string
	}{
		{"", true, 10, checker.Valid, ""},
		{"", true, 1000, checker.Valid, ""},
		{"forgets acknowledgements", false, 40, checker.Valid, ""},
		{"drops and is never empty", false, 40, checker.Unknown, ""},
		{"forgets acknowledgements", true, 40, checker.Invalid, "duplicated"},
		{"drops", false, 40, checker.Invalid, "lost"},
		{"needs no acknowledgement", false, 40, checker.Invalid, "lost"},
		{"invents", false, 40, checker.Invalid, "unexpected"},
		{"stores what it refuses", false, 40, checker.Invalid, "unexpected"},
		{"mixes up", false, 40, checker.Invalid, "unexpected lost"},
		{"is a stack", false, 200, checker.Invalid, "overtaken"},
	} {
		for seed := range uint64(testneeds.Count(t, "CAPSTAN_TRIALS", 5)) {
			w := queue.New(queue.Options{Once: c.once})
			res := judge(t, w, run(w, &broker{bug: c.bug, every: c.every}, seed, 1500))
			other := slices.ContainsFunc(res.Anomalies, func(a checker.Anomaly) bool { return !strings.Contains(c.kinds, a.Kind) })
			if res.Verdict != c.verdict || other {
				t.Fatalf("%q, seed %d: %s: %s, %+v; want %s %s", c.bug, seed, res.Verdict, res.Reason, res.Anomalies, c.verdict, c.kinds)
			}
		}
	}
}

// BenchmarkQueue measures the way from the file of a history to its verdict.
func BenchmarkQueue(b *testing.B) {
	for _, n := range []int{1e4, 1e6} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			w, file := queue.New(queue.Options{Once: true}), filepath.Join(b.TempDir(), "history.jsonl")
			if err := history.WriteFile(file, run(w, &broker{every: 100}, 1, n)); err != nil {
				b.Fatal(err)
			}
			defer testneeds.ReportCPU(b)()
			for b.Loop() {
				h, err := history.ReadFile(file)
				if err != nil {
					b.Fatal(err)
				}
				if res := judge(b, w, h); res.Verdict != checker.Valid {
					b.Fatal(res.Reason)
				}
			}
		})
	}
}
