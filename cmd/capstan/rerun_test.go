package main

import (
	"bytes"
	"math/rand/v2"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/capstan-dev/capstan/harness/catalog"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/reports"
	"github.com/capstan-dev/capstan/targets"
)

// TestRerun checks the command with which a report repeats its run. For every topology, a shell
// must turn this command into the same plan.
func TestRerun(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 0))
	eachTopology(catalog.Targets(), func(target targets.Target, top targets.Topology) {
		for range 6 {
			s, err := catalog.All().Resolve(anyPlan(rng, target.Name(), top))
			if err != nil {
				t.Fatal(err)
			}
			line := reports.Rerun(reports.Run{Plan: s.Plan, Dir: plan.Dir(t.TempDir())})
			words, err := exec.Command("sh", "-c", `capstan() { printf '%s\0' "$@"; }; `+line).Output()
			if err != nil {
				t.Fatalf("%s: %v", line, err)
			}
			args := strings.Split(strings.TrimSuffix(string(words), "\x00"), "\x00")
			var out, errs bytes.Buffer
			if code := execute(append([]string{"plan"}, args[1:]...), &out, &errs); code != exitValid {
				t.Fatalf("%s: exit code %d: %s", line, code, errs.String())
			}
			if again, _, _ := strings.Cut(out.String(), "\n#"); strings.TrimSpace(again) != strings.TrimSpace(string(s.Plan.YAML())) {
				t.Errorf("%s\nmakes the plan\n%s\nwant\n%s", line, again, s.Plan.YAML())
			}
		}
	})
}

// TestRerunHasAllFlags checks that this command has every flag that changes the run.
func TestRerunHasAllFlags(t *testing.T) {
	values := map[string]string{
		"workload": "set", "level": "read=replica", "fault": "kill 3s @4s", "disk": "fuse", "nodes": "5", "image": "redis:7.2", "version": "7.2",
		"node-memory": "512MiB", "node-cpus": "0.5", "endpoint": "redis://db:6379", "concurrency": "7", "ops-per-key": "40", "rate": "33",
		"time-limit": "17s", "seed": "9", "client-pause": "2s", "boot-timeout": "3m0s", "op-timeout": "2s", "stop-at-first": "true",
		"on": "kubernetes", "context": "staging", "namespace": "test", "agent-image": "capstan:1", "clients-from": "3", "set": "fsync=off",
		"transactions": "crossed",
	}
	other := map[string]string{
		"plan": "the line has its content", "as-run": "the line has its plan", "output": "each run has its own folder", "keep": "it begins after the run",
		"config":  "the line has its content, or names the saved plan",
		"fail-on": "it is about the exit code", "json": "it is about the output", "verbose": "it is about the output", "repeat": "the line is about one run", "help": "it makes no run",
	}
	run := (&app{}).runCommand()
	run.InitDefaultHelpFlag()
	run.Flags().VisitAll(func(f *pflag.Flag) {
		value, ok := values[f.Name]
		switch {
		case other[f.Name] != "":
			return
		case !ok:
			t.Errorf("--%s is new: does the line that repeats a run need it?", f.Name)
			return
		}
		var flags planFlags
		cmd := &cobra.Command{}
		flags.register(cmd)
		r := reports.Run{Dir: plan.Dir(t.TempDir()), Plan: plan.Default()}
		if cmd.Flags().Lookup(f.Name) == nil { // only the command run has this flag
			r.Info.StopAtFirst = f.Name == "stop-at-first"
		} else if err := cmd.Flags().Set(f.Name, value); err != nil {
			t.Fatal(err)
		}
		if err := flags.overrideFields(cmd, &r.Plan); err != nil {
			t.Fatal(err)
		}
		want := []string{"--" + f.Name}
		if value != "true" {
			want = append(want, value)
		}
		for _, part := range want {
			if line := reports.Rerun(r); !strings.Contains(line, part) {
				t.Errorf("--%s %s is missing in %s", f.Name, value, line)
			}
		}
	})
}

// anyPlan returns a random plan that uses all settings for which there are flags.
func anyPlan(rng *rand.Rand, target string, top targets.Topology) plan.Plan {
	p := plan.Default()
	p.Target, p.Workload, p.Faults = target+"/"+top.Name, "", nil
	if top.External {
		p.Endpoint = plan.NewEndpoint("http://db.example:8080/a b?c=d&e='f'")
	}
	when := []string{"", " 3s @4s", " every 9s", " 2s every 7s jitter 0.3 from 1s until 33s", " 1s @5s..9s", " 2s every 8s jitter 0"}
	for range rng.IntN(4) {
		name := top.Faults[rng.IntN(len(top.Faults))]
		if named, ok := map[string]string{"mix": "mix(kill(one), pause)", "partition": "partition(n1 | n2, how=reject)", "kill": "kill(n1 n2)", "upgrade": "upgrade(img:2, of=one)"}[name]; ok && top.Min > 1 {
			name = named
		} else if name == "mix" || name == "upgrade" {
			continue
		}
		f, err := plan.ParseFault(name + when[rng.IntN(len(when))])
		if err != nil {
			continue // not all of these texts are valid together
		}
		p.Faults = append(p.Faults, f)
	}
	for _, l := range top.Levels {
		if len(l.Values) > 0 && rng.IntN(2) == 0 {
			p.Level[l.Name] = l.Values[rng.IntN(len(l.Values))]
		}
	}
	if rng.IntN(2) == 0 {
		p.Concurrency, p.Rate, p.TimeLimit, p.OpTimeout = 1+rng.IntN(50), float64(rng.IntN(3))*12.5, time.Duration(35+rng.IntN(75))*time.Second, 1500*time.Millisecond
		p.BootTimeout = time.Duration(1+rng.IntN(9)) * time.Minute
		p.ClientPause, p.OpsPerKey, p.Seed = time.Duration(rng.IntN(2))*time.Second, rng.IntN(2)*40, rng.Uint64()
	}
	if target != "sim" && !top.External && rng.IntN(2) == 0 {
		p.NodeMemory, p.NodeCPUs = 1<<30, 0.5
		if rng.IntN(2) == 0 {
			p.Image = "example.org/db:1.2"
		} else {
			p.Version = "1.10"
		}
	}
	return p
}
