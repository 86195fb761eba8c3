package oracle_test

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/checker/internal/txn/graph"
	"github.com/capstan-dev/capstan/checker/internal/txn/infer"
	append_ "github.com/capstan-dev/capstan/checker/internal/txn/infer/append"
	"github.com/capstan-dev/capstan/checker/internal/txn/infer/set"
	"github.com/capstan-dev/capstan/checker/internal/txn/infer/wr"
	"github.com/capstan-dev/capstan/checker/internal/txn/oracle"
	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
	"github.com/capstan-dev/capstan/checker/isolation"
	"github.com/capstan-dev/capstan/checker/simulate"
	"github.com/capstan-dev/capstan/checker/txn"
	"github.com/capstan-dev/capstan/history"
)

var (
	histories = flag.Int("histories", 300, "random small histories to compare with the oracle, for each workload")
	firstSeed = flag.Uint64("seed", 1, "seed of the first history")
)

// smallOptions returns options for a random history of at most 6 transactions.
func smallOptions(rng *rand.Rand, w simulate.Workload) simulate.Options {
	o := simulate.Default()
	levels := simulate.Levels()
	o.Isolation = levels[rng.IntN(len(levels))]
	o.Workload, o.Seed = w, rng.Uint64()
	o.Transactions, o.Processes = 2+rng.IntN(5), 1+rng.IntN(4)
	o.Keys, o.WritesPerKey, o.Zipf = 1+rng.IntN(3), 1+rng.IntN(4), 0
	o.MaxLength = 1 + rng.IntN(4)
	o.Fail, o.Info = 0.15*float64(rng.IntN(2)), 0.2*float64(rng.IntN(2))
	return o
}

// generateEvents returns the events of a simulated history.
func generateEvents(t testing.TB, o simulate.Options) []simulate.Event {
	t.Helper()
	var events []simulate.Event
	if _, err := simulate.Run(o, func(e *simulate.Event) error {
		c := *e
		c.Mops = slices.Clone(e.Mops)
		events = append(events, c)
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	return events
}

// damageEvents changes the results of some reads, and the order of some events.
func damageEvents(rng *rand.Rand, events []simulate.Event) {
	for range rng.IntN(4) {
		if rng.IntN(3) == 0 {
			moveEvents(rng, events)
		} else {
			changeRead(rng, events)
		}
	}
	for i := range events {
		events[i].Index = i
	}
}

// moveEvents swaps two adjacent events a few times, unless they belong to one
// process.
func moveEvents(rng *rand.Rand, events []simulate.Event) {
	for range 4 {
		i := rng.IntN(len(events) - 1)
		if events[i].Process != events[i+1].Process {
			events[i], events[i+1] = events[i+1], events[i]
		}
	}
}

// changeRead changes the result of one read.
func changeRead(rng *rand.Rand, events []simulate.Event) {
	e := &events[rng.IntN(len(events))]
	if e.Type != simulate.OK {
		return
	}
	m := &e.Mops[rng.IntN(len(e.Mops))]
	if m.Write {
		return
	}
	var written []int32
	for _, other := range events {
		for _, w := range other.Mops {
			if other.Type == simulate.Invoke && w.Write && w.Key == m.Key {
				written = append(written, w.Value)
			}
		}
	}
	if rng.IntN(30) == 0 {
		written = append(written, 99)
	}
	if rng.IntN(3) == 0 {
		rng.Shuffle(len(written), func(i, j int) { written[i], written[j] = written[j], written[i] })
	}
	n := rng.IntN(len(written) + 1)
	m.List, m.Value = written[:n], 0
	if n > 0 {
		m.Value = written[n-1]
	}
}

// recordHistory returns the events as a history.
func recordHistory(events []simulate.Event, w simulate.Workload) *history.History {
	h := &history.History{}
	kinds := [...]history.Kind{simulate.Invoke: history.Invoke, simulate.OK: history.OK, simulate.Fail: history.Fail, simulate.Info: history.Info}
	for _, e := range events {
		h.Events = append(h.Events, history.Event{Index: e.Index, Time: e.Time, Process: e.Process, F: "txn", Kind: kinds[e.Type], Value: e.JSON(w)})
	}
	return h
}

// checkHistory returns nil if there is nothing to check. `assume` matters only
// for registers.
func checkHistory(l *txnlog.Log, w simulate.Workload, assume wr.Options) *txn.Outcome {
	inference := append_.Infer
	switch w {
	case simulate.SetAdd:
		inference = set.Infer
	case simulate.RWRegister:
		inference = func(l *txnlog.Log) (*infer.Inference, error) { return wr.Infer(l, assume) }
	}
	out, err := txn.Check(context.Background(), l, inference, "")
	if err != nil {
		return nil
	}
	return out
}

func show(events []simulate.Event, w simulate.Workload) string {
	var b strings.Builder
	for _, e := range events {
		fmt.Fprintf(&b, "%d %d %s %s\n", e.Index, e.Process, e.Type, e.JSON(w))
	}
	return b.String()
}

// TestAgainstOracle compares the checker with the definitions of all models, on
// random histories. With -args -histories 500000, this takes minutes.
func TestAgainstOracle(t *testing.T) {
	for _, w := range simulate.Workloads() {
		t.Run(w.String(), func(t *testing.T) {
			t.Parallel()
			n := campaign{gaps: map[string]int{}, refuted: map[string]int{}}
			for i := range *histories {
				n.compare(t, w, *firstSeed+uint64(i))
				if t.Failed() {
					return
				}
			}
			t.Logf("%d histories, %d with cycles; refuted: %v; refuted by the oracle only: %v", *histories, n.cycles, n.refuted, n.gaps)
		})
	}
}

// serial lists the models for which the checker must find every violation, if
// the objects are lists.
var serial = []string{"serializable", "strong-session-serializable", "strict-serializable"}

type campaign struct {
	gaps, refuted map[string]int
	cycles        int
}

func (n *campaign) compare(t *testing.T, w simulate.Workload, seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 0))
	events := generateEvents(t, smallOptions(rng, w))
	damageEvents(rng, events)
	read := txnlog.FromHistory
	if w == simulate.SetAdd {
		read = txnlog.SetsFromHistory
	}
	l, err := read(recordHistory(events, w))
	if err != nil {
		t.Fatalf("seed %d: %v\n%s", seed, err, show(events, w))
	}
	out := checkHistory(l, w, wr.Options{})
	if out == nil {
		return
	}
	oracle := oracle.New(l)
	refuted := slices.Concat(out.Refuted, out.AlsoRefuted)
	models := oracle.Allows()
	for model, allowed := range oracle.AllowedByAdya(1000) {
		if same, ok := models[model]; ok && same != allowed {
			t.Errorf("seed %d: the oracle contradicts itself: %s is %v by commits, %v by versions\n%s", seed, model, same, allowed, show(events, w))
		}
		models[model] = allowed
	}
	n.checkLattice(t, seed, models, func() string { return show(events, w) })
	for model, allowed := range models {
		switch is := slices.Contains(refuted, isolation.Friendly(model)); {
		case is && allowed && w == simulate.SetAdd && out.Counts[isolation.G1b] > 0:
			// For the oracle, each element of a set is an object of its own. So
			// it knows no intermediate versions.
		case is && allowed:
			t.Errorf("seed %d: %s is refuted by %v, but there is an execution\n%s", seed, model, slices.Sorted(maps.Keys(out.Counts)), show(events, w))
		case is:
			n.refuted[model]++
		case !allowed:
			n.gaps[model]++
			if w == simulate.ListAppend && slices.Contains(serial, model) {
				t.Errorf("seed %d: %s has no execution, but only %v was found\n%s", seed, model, slices.Sorted(maps.Keys(out.Counts)), show(events, w))
			}
		}
	}
	switch w {
	case simulate.RWRegister:
		n.checkAssumptions(t, seed, l, models, func() string { return show(events, w) })
	case simulate.ListAppend:
		n.compareCycles(t, seed, oracle.Components(), out, func() string { return show(events, w) })
	}
}

// checkLattice checks that a weaker model allows everything that a stronger one
// allows. Elle's tables say which models are weaker. The oracle's definitions
// do not use these tables.
func (n *campaign) checkLattice(t *testing.T, seed uint64, models map[string]bool, text func() string) {
	for model, allowed := range models {
		for weaker := range isolation.Weaker(model) {
			weak, there := models[isolation.Friendly(weaker)]
			if there && allowed && !weak {
				t.Errorf("seed %d: by the oracle, %s allows it and %s does not\n%s", seed, model, isolation.Friendly(weaker), text())
			}
		}
	}
}

// checkAssumptions checks a log again, now with the guarantees of each model as
// assumptions. The checker must not refute a model that allows the log. It
// misses fewer violations than without the assumptions.
func (n *campaign) checkAssumptions(t *testing.T, seed uint64, l *txnlog.Log, models map[string]bool, text func() string) {
	for model, assume := range map[string]wr.Options{
		"serializable":                {WritesFollowReads: true},
		"snapshot-isolation":          {WritesFollowReads: true},
		"strong-session-serializable": {WritesFollowReads: true, Sequential: true},
		"strict-serializable":         {WritesFollowReads: true, Sequential: true, Linearizable: true},
	} {
		out := checkHistory(l, simulate.RWRegister, assume)
		is := slices.Contains(slices.Concat(out.Refuted, out.AlsoRefuted), model)
		switch {
		case is && models[model]:
			t.Errorf("seed %d: %+v: %s is refuted by %v, but there is an execution\n%s", seed, assume, model, slices.Sorted(maps.Keys(out.Counts)), text())
		case !is && !models[model]:
			n.gaps[model+", assumed"]++
		}
	}
}

// compareCycles compares the cycles that the checker found with those that
// exist, by kind and length. A kind may be missing if another one that was
// found implies it. If lists contradict each other, there is nothing to
// compare, because their order is unknown.
func (n *campaign) compareCycles(t *testing.T, seed uint64, parts []oracle.Component, out *txn.Outcome, text func() string) {
	for _, kind := range []string{isolation.IncompatibleOrder, isolation.DuplicateElements, isolation.GarbageRead, isolation.G1a, isolation.DirtyUpdate, isolation.Internal, isolation.FutureRead} {
		if out.Counts[kind] > 0 {
			return
		}
	}
	for _, part := range parts {
		found := map[string]int{}
		for _, a := range out.Anomalies {
			if a.Cycle == nil || !slices.Contains(part.Txns, a.Cycle.Transactions()[0]) {
				continue
			}
			n.cycles++
			kind := a.Kind
			if rest, ok := strings.CutPrefix(kind, isolation.G1c); ok && !slices.ContainsFunc(a.Cycle.Steps, func(s infer.Step) bool { return s.Class == graph.WR }) {
				kind = isolation.G0 + rest // a G0 with a transaction of unknown outcome counts as G1c
			}
			found[kind] = len(a.Cycle.Steps)
			if part.Shortest[kind] != found[kind] {
				t.Errorf("seed %d: %s of %d steps, want %d\n%s", seed, kind, found[kind], part.Shortest[kind], text())
			}
		}
		for kind, length := range part.Shortest {
			if !implied(kind, found) {
				t.Errorf("seed %d: there is %s of %d steps, only %v was found\n%s", seed, kind, length, found, text())
			}
		}
	}
}

func implied(kind string, found map[string]int) bool {
	for f := range found {
		if isolation.Implied(f)[kind] {
			return true
		}
	}
	return false
}
