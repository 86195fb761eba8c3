package main

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/early"
	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/harness/catalog/parts"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/testneeds"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/reports"
	"github.com/capstan-dev/capstan/targets/sim"
)

// These tests run random plans against systems that are known to be right or wrong. capstan must
// not accuse any of the right systems, and must find the violations of the wrong ones.
// CAPSTAN_TRIALS sets the number of runs. If an engine is requested, a tenth of the runs use real
// clusters. 1,000 runs take an hour or two.

// suspect is a system that is known to be right, or to be wrong.
type suspect struct {
	target string
	level  map[string]string
	// wrong is true if the system breaks its promise, or makes no promise. The given workload shows
	// this under the given fault.
	wrong           bool
	workload, fault string
}

func (s suspect) String() string {
	words := []string{s.target}
	for _, k := range slices.Sorted(maps.Keys(s.level)) {
		words = append(words, k+"="+s.level[k])
	}
	return strings.Join(words, " ")
}

func inTheSim() []suspect {
	all := []suspect{{target: "sim/async", wrong: true, workload: "register", fault: "partition:primary"}}
	for _, b := range sim.PlantedBugs() {
		all = append(all, suspect{target: "sim/" + b.Topology, level: map[string]string{"bug": b.Name}, wrong: true, workload: b.Workload, fault: b.Fault})
	}
	for i := range len(all) { // as many right systems as wrong ones
		all = append(all, suspect{target: []string{"sim/raft", "sim/sync"}[i%2]})
	}
	return all
}

func realOnes() []suspect {
	replica := func(target, knob, value, fault string) suspect {
		return suspect{target: target, level: map[string]string{knob: value}, wrong: true, workload: "register", fault: fault}
	}
	return []suspect{
		{target: "etcd/cluster"}, replica("etcd/cluster", "read", "serializable", "partition:primary"),
		{target: "postgres/sync"}, replica("postgres/async", "read", "replica", "partition:primary"),
		{target: "mysql/semisync", level: map[string]string{"timeout": "never"}}, replica("mysql/async", "read", "replica", "partition:primary"),
		{target: "cassandra/rf3", level: map[string]string{"read": "SERIAL", "cas": "lwt", "commitlog_sync": "batch"}, workload: "register"}, replica("cassandra/rf3", "read", "ONE", "partition"),
	}
}

// plan returns a random plan with up to three kinds of faults that overlap.
func (s suspect) plan(t *testing.T, rng *rand.Rand, limit time.Duration) plan.Plan {
	t.Helper()
	p := plan.Default()
	p.Target, p.Workload, p.Faults, p.TimeLimit = s.target, s.workload, []plan.Fault{}, limit
	p.Seed, p.Concurrency, p.Rate = rng.Uint64()>>16, 5+rng.IntN(20), float64(50+rng.IntN(300))
	maps.Copy(p.Level, s.level)
	if p.Workload == "" {
		p.Workload = []string{"register", "set", "counter"}[rng.IntN(3)]
	}
	kinds := []string{"partition", "kill", "pause", "isolate(primary)", "clock", "delay", "loss", "kill:all", "partition:ring", "storm"}
	if !strings.HasPrefix(s.target, "sim/") { // all other systems have three nodes
		kinds = slices.DeleteFunc(kinds, func(k string) bool { return k == "partition:ring" })
	}
	if strings.HasPrefix(s.target, "cassandra/") {
		p.OpTimeout = 3 * time.Second // a lightweight transaction is slow on a busy machine
		// No node is primary. And a node needs more time to start than there is
		// between two faults that kill all nodes.
		kinds = slices.DeleteFunc(kinds, func(k string) bool { return k == "isolate(primary)" || k == "kill:all" })
	}
	if s.wrong {
		p.Rate, p.Concurrency = 200, 10
		kinds = []string{s.fault}
	}
	for range 1 + rng.IntN(3) {
		if len(kinds) == 0 || kinds[0] == "none" {
			break
		}
		i := rng.IntN(len(kinds))
		every := time.Duration(5+rng.IntN(8)) * time.Second
		p.Faults = append(p.Faults, plan.Fault{Name: kinds[i], Every: every, For: every / time.Duration(2+rng.IntN(2))})
		kinds = slices.Delete(kinds, i, i+1)
	}
	return p
}

// score counts how runs ended.
type score struct {
	right, accused, wrong, found, missed, unknown int
	rates                                         map[string][2]int // for each wrong system: in how many runs the violation was found, and the number of runs
}

func (n *score) add(s suspect, v checker.Verdict) (bad bool) {
	if s.wrong {
		n.wrong++
		r := n.rates[s.String()]
		r[1]++
		if v == checker.Invalid {
			r[0]++
		}
		n.rates[s.String()] = r
	} else {
		n.right++
	}
	switch {
	case v == checker.Unknown:
		n.unknown++
	case s.wrong && v == checker.Invalid:
		n.found++
		return false
	case s.wrong:
		n.missed++
	case v == checker.Invalid:
		n.accused++
	default:
		return false
	}
	return true
}

func (n *score) judge(t *testing.T) {
	for _, s := range slices.Sorted(maps.Keys(n.rates)) {
		t.Logf("%s: found in %d of %d runs", s, n.rates[s][0], n.rates[s][1])
	}
	t.Logf("%d right: %d accused; %d wrong: %d found, %d missed; %d unknown", n.right, n.accused, n.wrong, n.found, n.missed, n.unknown)
	if n.accused > 0 {
		t.Errorf("%d accused that are right", n.accused)
	}
	if runs := n.right + n.wrong; 20*n.unknown > runs+20 {
		t.Errorf("%d of %d runs are unknown, 1 in 20 is the most", n.unknown, runs)
	}
	if 10*n.found < 9*n.wrong-10 {
		t.Errorf("%d of %d wrong ones were found, 9 in 10 are the least", n.found, n.wrong)
	}
}

// putToTrial makes runs, several at the same time.
func putToTrial(t *testing.T, suspects []suspect, runs, atOnce int, limit time.Duration) {
	var mu sync.Mutex
	var wg sync.WaitGroup
	n := score{rates: map[string][2]int{}}
	rng := rand.New(rand.NewPCG(uint64(time.Now().UnixNano()), 0))
	slots := make(chan struct{}, atOnce)
	for i := range runs {
		s := suspects[i%len(suspects)]
		p := s.plan(t, rng, limit)
		takes := 1
		if strings.HasPrefix(s.target, "cassandra/") { // three Java machines need all processors
			takes = atOnce
		}
		for range takes {
			slots <- struct{}{}
		}
		wg.Go(func() {
			defer func() {
				for range takes {
					<-slots
				}
			}()
			run, told := runPlan(t, p, fmt.Sprintf("trial-%d-%d", p.Seed, i))
			agreesEarly(t, run)
			mu.Lock()
			defer mu.Unlock()
			if n.add(s, run.Results.Verdict) {
				t.Logf("%v: %s\n%s\n%s", s, run.Results.Verdict, told, p.YAML())
			}
		})
	}
	wg.Wait()
	n.judge(t)
}

// agreesEarly judges a run while its history grows, as --stop-at-first does. The result must agree
// with that of the checks at the end.
func agreesEarly(t *testing.T, run reports.Run) {
	if run.History == nil {
		return
	}
	w, err := harness.Named("workload", run.Plan.Workload, parts.Workloads(run.Plan, run.Info.Claim))
	if err != nil {
		t.Error(err)
		return
	}
	checks, err := w.Checks()
	judge := early.New(checks)
	if err != nil || judge == nil {
		return
	}
	main, found := &history.History{}, false
	second := time.Duration(0)
	for _, e := range run.History.Events {
		if e.Time > run.Plan.TimeLimit {
			break
		}
		main.Events = append(main.Events, e)
		judge.Add(e)
		if e.Time > second {
			second += time.Second
			found = found || len(judge.Look(t.Context())) > 0
		}
	}
	judge.Add(history.Event{Time: time.Hour, Process: 1 << 30, Kind: history.Invoke, F: "read", Value: []byte(`["later",null]`)})
	found = found || len(judge.Look(t.Context())) > 0
	if r := checker.Run(t.Context(), checks[0], main); found != (r.Verdict == checker.Invalid) {
		t.Errorf("%s: found early: %v; afterwards: %v, %s", run.Dir, found, r.Verdict, r.Reason)
	}
}

// runPlan runs a plan in the same way as the command line does.
func runPlan(t *testing.T, p plan.Plan, name string) (reports.Run, string) {
	dir := filepath.Join(t.TempDir(), name)
	file := dir + ".yaml"
	if err := os.WriteFile(file, p.YAML(), 0o644); err != nil {
		t.Error(err)
	}
	var out, errs bytes.Buffer
	execute([]string{"run", "--plan", file, "-o", dir}, &out, &errs)
	run, err := reports.Load(dir)
	if err != nil { // there was no run
		run.Results.Verdict = checker.Unknown
		return run, err.Error() + "\n" + errs.String()
	}
	return run, run.Results.Reason
}

func TestTrialInTheSim(t *testing.T) {
	testneeds.Asked(t, testneeds.Long)
	putToTrial(t, inTheSim(), testneeds.Count(t, "CAPSTAN_TRIALS", 2*len(sim.PlantedBugs())), 2, 30*time.Second)
}

func TestTrialOnRealClusters(t *testing.T) {
	testneeds.Asked(t, testneeds.Docker)
	testneeds.Asked(t, testneeds.Night)
	putToTrial(t, realOnes(), max(8, testneeds.Count(t, "CAPSTAN_TRIALS", 24)/10), 2, 30*time.Second)
}
