package catalog_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/harness/catalog"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/faultkinds"
	"github.com/capstan-dev/capstan/nemesis"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/reports"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/sim"
)

func renamed(k nemesis.Kind, name string) nemesis.Kind {
	k.Name = name
	return k
}

// resolveWith resolves the text of a plan in the catalog with more kinds of faults.
func resolveWith(t *testing.T, text string, more ...nemesis.Kind) (harness.Experiment, error) {
	t.Helper()
	p, err := plan.Parse("plan.yaml", []byte(text), plan.Default())
	if err != nil {
		t.Fatal(err)
	}
	all := catalog.All()
	all.Faults = slices.Concat(more, all.Faults)
	return all.Resolve(p)
}

func runWith(t *testing.T, text string, o harness.Options, more ...nemesis.Kind) reports.Run {
	t.Helper()
	s, err := resolveWith(t, text, more...)
	if err != nil {
		t.Fatal(err)
	}
	o.Dir, o.VerdictOnly = t.TempDir(), true
	run, err := s.Run(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	return run
}

// TestANameDecidesNothing gives each kind another name. All targets must treat the
// copy like the original, at each value of each level.
func TestANameDecidesNothing(t *testing.T) {
	originals := slices.DeleteFunc(faultkinds.Named(), func(k nemesis.Kind) bool { return k.Needs == 0 })
	kinds := slices.Clone(originals)
	for _, k := range originals {
		kinds = append(kinds, renamed(k, "new-"+k.Name))
	}
	for _, target := range catalog.Targets() {
		for _, top := range target.Topologies() {
			top = top.WithKinds(kinds)
			claims := claimsAtEachValue(top)
			for _, k := range originals {
				offered := slices.Contains(top.Faults, k.Name)
				if slices.Contains(top.Faults, "new-"+k.Name) != offered {
					t.Errorf("%s/%s offers %s: %t; want the same for its copy", target.Name(), top.Name, k.Name, offered)
				}
				for _, c := range claims {
					want, _ := c.Under([]string{k.Name})
					if got, _ := c.Under([]string{"new-" + k.Name}); offered && got.Model != want.Model {
						t.Errorf("%s/%s promises %q under %s, and %q under its copy", target.Name(), top.Name, want.Model, k.Name, got.Model)
					}
				}
			}
		}
	}
}

// claimsAtEachValue returns one claim for each list of exceptions that a change of one level leads to.
func claimsAtEachValue(top targets.Topology) (all []targets.Claim) {
	levels := map[string]string{}
	collect := func() {
		claims := top.ClaimsOf(targets.Spec{Topology: top.Name, Nodes: top.Nodes, Levels: levels})
		found := []targets.Claim{claims.Operations, claims.Transactions}
		for _, c := range claims.Workloads {
			found = append(found, c)
		}
		for _, c := range found {
			if c.Model != "" && !slices.ContainsFunc(all, func(o targets.Claim) bool { return slices.Equal(o.Except, c.Except) }) {
				all = append(all, c)
			}
		}
	}
	listed := slices.DeleteFunc(slices.Clone(top.Levels), func(l targets.Level) bool { return len(l.Values) == 0 })
	for _, l := range listed {
		levels[l.Name] = l.Values[0]
	}
	collect()
	for _, l := range listed {
		for _, v := range slices.Backward(l.Values) { // ends with the default
			levels[l.Name] = v
			collect()
		}
	}
	return all
}

func TestNewKindsAreRefusedAndPreparedByTheirNeeds(t *testing.T) {
	nothing := func(context.Context, nemesis.Choice) (nemesis.Action, error) { return nemesis.Action{}, nil }
	more := []nemesis.Kind{
		restore(), renamed(nemesis.Crash(), "outage"), renamed(nemesis.Kill(), "reboot"), renamed(nemesis.Machine(), "rack"),
		nemesis.NewKind(nemesis.Kind{Name: "quota", Needs: nemesis.DiskErrors}, nothing),
		nemesis.NewKind(nemesis.Kind{Name: "twice", Params: []nemesis.Param{{Name: "of"}}}, nothing),
		nemesis.NewKind(nemesis.Kind{Name: "tape", Disk: "tape"}, nothing),
		nemesis.NewKind(nemesis.Kind{Name: "idle"}, nil),
		{Name: "bare", Params: []nemesis.Param{{Name: "x"}}},
	}
	for _, c := range []struct{ plan, disk, refusal string }{
		{plan: "target: redis/single, faults: [reboot]"},
		{plan: "target: redis/single, faults: ['pause + mix(reboot, outage)']", disk: "loop"},
		{plan: "target: redis/single, faults: [outage, quota]", disk: "fuse"},
		{plan: "target: etcd, on: kubernetes, faults: [rack, reboot]"},
		{plan: "target: etcd, faults: [rack]", refusal: "rack needs nodes on several machines"},
		{plan: "target: etcd, on: kubernetes, faults: [restore]", refusal: "only works in Docker"},
		{plan: "target: sim/raft, faults: ['mix(kill, quota)']", refusal: "quota needs disks that can fail"},
		{plan: "target: spanner, faults: [reboot]", refusal: "reboot needs processes that capstan can kill"},
		{plan: "target: mongodb, faults: [restore]", refusal: "restore needs clocks"},
		{plan: "target: redis/external, endpoint: '127.0.0.1:1', faults: [reboot]", refusal: "reboot needs processes"},
		{plan: "target: sim/raft, faults: ['restore(age=old)']", refusal: "age: want a duration"},
		{plan: "target: sim/raft, faults: ['restore:n9']", refusal: "there is no node n9"},
		{plan: "target: sim/raft, faults: ['bare:1']", refusal: "want a kind from nemesis.NewKind"},
		{plan: "target: sim/raft, faults: [idle]", refusal: "want a kind from nemesis.NewKind"},
		{plan: "target: sim/raft, faults: [twice]", refusal: "want a name of its own"},
		{plan: "target: sim/raft, faults: [tape]", refusal: `unknown disk "tape"`},
	} {
		s, err := resolveWith(t, "{"+c.plan+"}", more...)
		if (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) || s.Plan.Disk != c.disk {
			t.Errorf("%s: disk %q, error %v; want disk %q, error %q", c.plan, s.Plan.Disk, err, c.disk, c.refusal)
		}
	}
}

// TestNewKindsMustProveThemselves runs kinds whose actions are right and wrong.
func TestNewKindsMustProveThemselves(t *testing.T) {
	verb := func(proven bool) nemesis.Verb {
		return func(context.Context) (string, bool, error) { return "asked the system", proven, nil }
	}
	for _, c := range []struct {
		action  nemesis.Action
		inForce bool
		err     string
	}{
		{action: nemesis.Action{Do: verb(true)}, inForce: true},
		{action: nemesis.Action{Do: verb(false)}},
		{err: "the action does nothing"},
		{action: nemesis.Action{Desired: nemesis.DesiredState{Limits: map[string]cluster.Limits{"n1": {CPU: 1}}}}, err: "has no limits"},
		{action: nemesis.Action{Desired: nemesis.DesiredState{Clocks: map[string]cluster.Skew{"n1": {Offset: 1e9}}}}, err: "want ShiftsClock"},
		{action: nemesis.Action{Desired: nemesis.DesiredState{Clocks: map[string]cluster.Skew{"n1": {Offset: 1e9}}}}, err: "want Clocks"},
		{
			action: nemesis.Action{Desired: nemesis.DesiredState{Procs: map[string]nemesis.ProcessState{"n1": nemesis.Killed}}},
			err:    "want EndsServer",
		},
	} {
		k := nemesis.NewKind(nemesis.Kind{Name: "mine"}, func(context.Context, nemesis.Choice) (nemesis.Action, error) { return c.action, nil })
		run := runWith(t, "{target: sim/raft, time-limit: 3s, faults: ['mine 1s @1s']}", harness.Options{}, k)
		w := history.Windows(run.History)[0]
		if (w.Force() == history.InForce) != c.inForce || !strings.Contains(w.StartErr, c.err) {
			t.Errorf("the fault is %s, with error %q; want in force: %t, error %q", w.Force(), w.StartErr, c.inForce, c.err)
		}
	}
}

// TestPromisesEndByInjectedFaults uses sim/quorum, whose promise ends if a clock is wrong.
func TestPromisesEndByInjectedFaults(t *testing.T) {
	for _, c := range []struct {
		bug, faults, injected string
		stopAtFirst, broken   bool
	}{
		{bug: "none", faults: "'delay(1ms) + mix(clock(one, offset=-20s), pause) 8s @2s'", injected: "clock delay"},
		{bug: "sloppy-read", faults: "'partition + mix(delay(1ms), clock) 8s @2s'", injected: "delay partition", broken: true},
		{bug: "sloppy-read", faults: "'partition + 1m clock 8s @2s'", injected: "partition", broken: true},
		{bug: "sloppy-read", faults: "'partition 8s @2s', 'clock 1s @op:1000000'", injected: "partition", broken: true},
		{bug: "sloppy-read", faults: "'partition 8s @2s', 'clock 1s @13s'", injected: "clock partition"},
		{bug: "sloppy-read", faults: "'partition 8s @2s', 'clock 1s @13s'", stopAtFirst: true},
	} {
		text := "{target: sim/quorum, seed: 3, time-limit: 15s, level: {bug: " + c.bug + "}, faults: [" + c.faults + "]}"
		run := runWith(t, text, harness.Options{StopAtFirst: c.stopAtFirst})
		stored, err := run.Dir.ReadInfo()
		if err != nil || strings.Join(stored.Injected, " ") != c.injected {
			t.Errorf("%s: run.json has the faults %v, error %v; want %s", c.faults, stored.Injected, err, c.injected)
		}
		if ends := strings.Contains(c.injected, "clock"); (stored.Claim == "") != ends {
			t.Errorf("%s: the promise is %q; want it ended: %t", c.faults, stored.Claim, ends)
		}
		if broken := reports.RefutesClaim(run); broken != c.broken && !c.stopAtFirst {
			t.Errorf("%s: the promise is broken: %t, want %t", c.faults, broken, c.broken)
		}
	}
}

// pausable is the simulator with a promise that ends if a node is paused.
type pausable struct{ targets.Target }

func (p pausable) Topologies() []targets.Topology {
	all := p.Target.Topologies()
	for i := range all {
		all[i].Claims = func(targets.Spec) targets.Claims {
			return targets.Claims{Operations: targets.Claim{Model: "regular", Except: []string{"pause"}}}
		}
	}
	return all
}

// TestEarlyStopFollowsThePromise stops for the check of the promise, which only runs while the promise holds.
func TestEarlyStopFollowsThePromise(t *testing.T) {
	for pauseAt, stops := range map[time.Duration]bool{0: false, 9 * time.Second: true} {
		all := catalog.All()
		all.Targets = []targets.Target{pausable{sim.Target{}}}
		p := plan.Default()
		p.Target, p.Workload, p.Level, p.TimeLimit = "sim/raft", "register", map[string]string{"read": "local"}, 10*time.Second
		p.Faults = []plan.Fault{
			{Name: "isolate:non-primary", Once: true, At: time.Second, For: 5 * time.Second},
			{Name: "pause", Once: true, At: pauseAt, For: time.Second / 2},
		}
		s, err := all.Resolve(p)
		if err != nil {
			t.Fatal(err)
		}
		byPromise := func(r checker.Result) bool { return r.Name == "regular" }
		run, err := s.Run(t.Context(), harness.Options{Dir: t.TempDir(), VerdictOnly: true, StopAt: byPromise})
		if err != nil {
			t.Fatal(err)
		}
		if (run.Info.Stopped != "") != stops || reports.RefutesClaim(run) != stops {
			t.Errorf("pause at %v: stopped by %q, verdict %s; want a stop and a broken promise: %t",
				pauseAt, run.Info.Stopped, run.Results.Verdict, stops)
		}
	}
}

// TestRepetitionKeepsAFaultThatWasCutShort ends a run after the pause and before the kill.
// A repetition of this run must still have the pause.
func TestRepetitionKeepsAFaultThatWasCutShort(t *testing.T) {
	run := runWith(t, "{target: sim/raft, time-limit: 3s, faults: ['pause + 30s kill 1s @1s']}", harness.Options{})
	again, _ := harness.InjectedFaults(run.History, run.Plan.TimeLimit)
	if len(again) == 0 || again[0].Fault != "pause + 30s kill" {
		t.Errorf("the faults to repeat are %+v, want the sequence whose first step was injected", again)
	}
}

func TestDefaultFaultFitsOneNode(t *testing.T) {
	p := plan.Default()
	p.Target, p.Nodes, p.Faults = "sim/lww", 1, nil
	e, err := catalog.All().Resolve(p)
	if err != nil || len(e.Plan.Faults) != 1 || e.Plan.Faults[0].Name != "clients" {
		t.Errorf("got %v, %v; want the fault clients", e.Plan.Faults, err)
	}
}

func TestMisspelledParameterIsNamed(t *testing.T) {
	k := nemesis.NewKind(restore(), func(_ context.Context, c nemesis.Choice) (nemesis.Action, error) {
		clocks := map[string]cluster.Skew{"n1": {Offset: c.Duration("aeg")}}
		return nemesis.Action{Desired: nemesis.DesiredState{Clocks: clocks}}, nil
	})
	run := runWith(t, "{target: sim/raft, time-limit: 3s, faults: ['restore 1s @1s']}", harness.Options{}, k)
	if got := history.Windows(run.History)[0].StartErr; !strings.Contains(got, `"aeg"`) || !strings.Contains(got, "age=") {
		t.Errorf("the error is %q, want the wrong name and the right one", got)
	}
}

// TestNewKindIsRepeatedOnItsNodes gives the parameters names that built-in kinds use otherwise.
func TestNewKindIsRepeatedOnItsNodes(t *testing.T) {
	params := []nemesis.Param{{Name: "victims", What: "NODES"}, {Name: "shape", Default: "star"}}
	nothing := func(context.Context, nemesis.Choice) (nemesis.Action, error) { return nemesis.Action{}, nil }
	kinds := []nemesis.Kind{nemesis.NewKind(nemesis.Kind{Name: "mine", Params: params}, nothing)}
	ran := history.FaultDetail{Fault: "mine", Nodes: []string{"n2"}, Cut: [][2]string{{"n2", "n1"}}}
	if got := nemesis.RecordedFault(kinds, history.Window{FaultDetail: ran}); got != "mine:n2" {
		t.Errorf("the repetition is %q, want mine:n2", got)
	}
}
