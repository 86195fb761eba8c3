package harness_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/faults"
	"github.com/capstan-dev/capstan/checker/linear"
	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/testneeds"
	"github.com/capstan-dev/capstan/nemesis"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/sim"
	"github.com/capstan-dev/capstan/workloads/register"
)

func simKinds() []nemesis.Kind {
	return []nemesis.Kind{nemesis.Partition(), nemesis.Isolate(), nemesis.Clients(),
		nemesis.Delay(), nemesis.Loss(), nemesis.Duplicate(), nemesis.Reorder(), nemesis.Corrupt(), nemesis.Rate(),
		nemesis.Kill(), nemesis.Stop(), nemesis.Pause(), nemesis.Suspend(), nemesis.Crash(), nemesis.Storm(), nemesis.Rolling(), nemesis.Rekill(),
		nemesis.Clock(), nemesis.Jump(), nemesis.Strobe(), nemesis.Drift(), nemesis.DiskSlow(), nemesis.Transfer(), nemesis.Mix()}
}

// simRun runs a schedule on sim/raft.
func simRun(t *testing.T, topology string, seed uint64, texts ...string) (*history.History, harness.Outcome) {
	t.Helper()
	p := plan.Default()
	p.Seed, p.TimeLimit, p.Faults = seed, 20*time.Second, nil
	for _, text := range texts {
		f, err := plan.ParseFault(text)
		if err != nil {
			t.Fatal(err)
		}
		p.Faults = append(p.Faults, f)
	}
	p.FillFaultTimes()
	schedule, err := harness.Schedule(p, simKinds())
	if err != nil {
		t.Fatal(err)
	}
	sys, err := sim.Target{}.Start(t.Context(), targets.Spec{Topology: topology, Nodes: 5, Seed: harness.SystemSeed(seed),
		Levels: map[string]string{"read": "linearizable", "bug": "none"}})
	if err != nil {
		t.Fatal(err)
	}
	defer sys.Close(t.Context())
	if err := sys.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, s := range schedule {
		if err := s.Fault.Applicable(sys.Cluster()); err != nil {
			t.Fatalf("%s: %v", s.Fault.Name(), err)
		}
	}
	var j tape
	out := harness.Record(t.Context(), t.Context(), harness.Config{Plan: p, System: sys, Workload: register.New("", linear.Options{}),
		Schedule: schedule, Journal: &j, Phase: func(string) {}})
	if err := whole(t.Context(), sys.Cluster()); err != nil {
		t.Errorf("seed %d, after the run with %q: %v", seed, texts, err)
	}
	return &history.History{Events: j.events}, out
}

// whole returns an error that lists what is still broken in a cluster.
func whole(ctx context.Context, c *cluster.Cluster) error {
	reach, err := c.Net.Probe(ctx)
	errs := []error{err}
	for l, open := range reach {
		if !open {
			errs = append(errs, fmt.Errorf("%v is cut", l))
		}
	}
	counters, err := c.Net.Counters(ctx)
	errs = append(errs, err)
	if len(counters) > 0 {
		errs = append(errs, fmt.Errorf("links have rules: %v", counters))
	}
	for _, n := range c.Nodes {
		state, err := c.Procs.State(ctx, n)
		clock, cerr := c.Clocks.Offset(ctx, n)
		disk, derr := c.Disks.Probe(ctx, n)
		errs = append(errs, err, cerr, derr)
		if state != cluster.Running || clock.Offset != 0 || disk.Sync > 10*time.Millisecond {
			errs = append(errs, fmt.Errorf("%s is %s, %v off, its disk takes %v", n, state, clock.Offset, disk.Sync))
		}
	}
	return errors.Join(errs...)
}

// TestMixedFaults runs random faults that overlap. Nothing may stay broken, and
// the run must have a verdict.
func TestMixedFaults(t *testing.T) {
	texts := []string{"partition", "isolate:primary", "clients", "delay:50ms", "loss:0.2", "rate:1mbit", "kill", "kill:primary", "stop:minority",
		"pause", "pause:primary", "suspend", "crash", "storm(one, every=500ms)", "rekill", "clock", "clock(all, offset=60s)", "jump", "drift:minority",
		"disk-slow:20ms", "mix(kill, pause)", "pause:one + 500ms kill:same"}
	var sum faults.Counts
	for seed := range uint64(testneeds.Count(t, "CAPSTAN_SEEDS", 3)) {
		rng := rand.New(rand.NewPCG(seed, 5))
		var schedule []string
		for _, i := range rng.Perm(len(texts))[:3+rng.IntN(4)] {
			length := 1000 + rng.IntN(2000)
			schedule = append(schedule, fmt.Sprintf("%s %dms every %dms", texts[i], length, length+500+rng.IntN(2000)))
		}
		h, out := simRun(t, "raft", seed+1, schedule...)
		res := checker.Run(t.Context(), faults.New(faults.Options{Expect: true}), h)
		if len(out.Problems) > 0 || res.Verdict != checker.Valid {
			t.Errorf("seed %d, %q: %v: %s; problems %v", seed, schedule, res.Verdict, res.Reason, out.Problems)
		}
		r := faults.Summarize(h)
		sum.All, sum.InForce, sum.Masked, sum.NotProven = sum.All+r.All, sum.InForce+r.InForce, sum.Masked+r.Masked, sum.NotProven+r.NotProven
		for _, w := range r.Windows {
			if w.State == history.NotProven {
				t.Logf("seed %d: fault %d %s: %s", seed, w.ID, w.Fault, w.Why)
			}
		}
	}
	t.Log(sum)
	if sum.Masked == 0 || sum.NotProven*50 > sum.All {
		t.Errorf("%v: want some masked, and at most 2 %% not proven", sum)
	}
}

// TestMaskedKindGetsItsOwnWindow checks a pause that starts while all nodes are
// dead. It is masked, so it must get another window later.
func TestMaskedKindGetsItsOwnWindow(t *testing.T) {
	h, out := simRun(t, "raft", 1, "kill:all 6s @4s", "pause:all 2s @6s")
	r := faults.Summarize(h)
	if len(r.Windows) != 3 || r.Windows[1].State != history.Masked || r.Windows[2].Fault != "pause:all" || r.Windows[2].State != history.InForce || len(out.Problems) > 0 {
		t.Errorf("problems %v, windows %+v", out.Problems, r.Windows)
	}
	if out.Load < 22*time.Second || out.Load > 24*time.Second {
		t.Errorf("the clients sent operations for %v, want the 20s of the plan and those of the pause", out.Load)
	}
}

// TestEveryFaultOfTheSim checks that each fault is proven in force at its start
// and at its end, and proven healed afterwards. Raft must stay linearizable.
func TestEveryFaultOfTheSim(t *testing.T) {
	for _, text := range []string{
		"partition:one", "partition:halves", "partition:random", "partition:majority", "partition:minority-third", "partition:primary",
		"partition:primaries", "partition:ring", "partition:bridge", "partition:one-way", "partition(n1 n2 | n3 n4 n5)", "partition(halves, how=hold)",
		"isolate:primary", "isolate(minority, way=in, reset)", "clients:primary", "clients(minority, way=out, how=hold)",
		"delay:50ms", "delay(20ms, jitter=10ms, distribution=pareto)", "delay(100ms, of=primary)", "delay(30ms, between=clients..all)",
		"loss:0.1", "loss(0.3, of=n1)", "duplicate:0.2", "reorder:0.25", "corrupt:0.1", "rate:1mbit",
		"kill", "kill:primaries", "stop:minority", "pause:primary", "suspend:non-primary", "crash:minority", "storm(one, every=500ms)",
		"rolling(all, down=300ms, gap=300ms)", "rekill:primary",
		"clock:all", "clock(n1, offset=-5s)", "jump(all)", "strobe(minority)", "drift(n2, rate=-0.5)", "disk-slow:20ms", "transfer",
		"mix(kill, pause)", "isolate:primary + 1s kill:same", "pause:n1 + 500ms kill(n2)",
	} {
		t.Run(text, func(t *testing.T) {
			testneeds.Sample(t, 4)
			for seed := range uint64(testneeds.Count(t, "CAPSTAN_SEEDS", 1)) {
				h, out := simRun(t, "raft", seed+1, text+" 5s @4s", "partition(one) 1s @13s")
				if len(out.Problems) > 0 {
					t.Error(out.Problems)
				}
				for _, w := range history.Windows(h) {
					if !w.Proven || !w.Last.Proven || !w.Healed || w.State != history.InForce {
						t.Errorf("seed %d: %s is %s: proven %v (%s), in the end %v (%s), healed %v (%s) %s %s", seed, w.Fault, w.State,
							w.Proven, w.Proof, w.Last.Proven, w.Last.Proof, w.Healed, w.After.Proof, w.StartErr, w.StopErr)
					}
				}
				if res := checker.Run(t.Context(), faults.New(faults.Options{Expect: true}), h); res.Verdict != checker.Valid {
					t.Errorf("seed %d: %v: %s", seed, res.Verdict, res.Reason)
				}
			}
		})
	}
}

// TestSameSeedSameHistory checks that the same seed gives the same history,
// even with many faults at the same time.
func TestSameSeedSameHistory(t *testing.T) {
	draw := func(seed uint64) *history.History {
		h, out := simRun(t, "raft", seed, "partition 3s every 5s", "kill 2s every 4s", "delay(20ms, jitter=5ms) 6s @3s", "clock:all 3s @8s",
			"storm(minority, every=300ms) 4s @10s", "pause:primary 1s @op:500", "jump:all 3s @leader-change")
		if len(out.Problems) > 0 {
			t.Log(out.Problems)
		}
		return h
	}
	first, again, other := draw(1), draw(1), draw(2)
	if !reflect.DeepEqual(first, again) {
		for i := range min(len(first.Events), len(again.Events)) {
			if a, b := fmt.Sprint(first.Events[i]), fmt.Sprint(again.Events[i]); a != b {
				t.Fatalf("event %d: %s, then %s", i, a, b)
			}
		}
		t.Fatalf("%d events, then %d", len(first.Events), len(again.Events))
	}
	if reflect.DeepEqual(first, other) {
		t.Error("another seed gave the same history")
	}
	overlaps := 0
	ws := history.Windows(first)
	for i := 1; i < len(ws); i++ {
		if ws[i].Begin < ws[i-1].End {
			overlaps++
		}
	}
	if overlaps < 3 {
		t.Errorf("only %d faults overlap", overlaps)
	}
}
