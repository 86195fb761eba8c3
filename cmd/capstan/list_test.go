package main

import (
	"bytes"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/harness/catalog"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/workloads"
)

// printed returns the output of a command that must succeed.
func printed(t *testing.T, args ...string) string {
	t.Helper()
	var out, errs bytes.Buffer
	if code := execute(append([]string{}, args...), &out, &errs); code != exitValid {
		t.Fatalf("capstan %v: exit code %d, want 0: %s", args, code, &errs)
	}
	return out.String()
}

func TestFirstHelpPageLeadsToAllCommands(t *testing.T) {
	first, all, completed := printed(t, "--help"), printed(t, "help", "all"), printed(t, "__complete", "")
	if printed(t) != first || printed(t, "help") != first || !strings.Contains(first, "capstan help all") {
		t.Errorf("want one first page for capstan, help and --help, which names 'capstan help all'; got\n%s", first)
	}
	for _, c := range (&app{}).root().Commands() {
		row := regexp.MustCompile(`(?m)^\s*` + c.Name() + `\s+` + regexp.QuoteMeta(c.Short))
		if got, want := row.MatchString(first), slices.Contains(dailyCommands(), c.Name()); got != want {
			t.Errorf("%s is on the first page: got %t, want %t", c.Name(), got, want)
		}
		if !row.MatchString(all) || !row.MatchString(completed) {
			t.Errorf("want %s in 'help all' and in the shell's completion", c.Name())
		}
		if page := printed(t, "help", c.Name()); !strings.Contains(page, "Usage:\n  capstan "+c.Name()) {
			t.Errorf("help %s: want its usage, got\n%s", c.Name(), page)
		}
	}
}

// TestFlagsShowPlaceholders holds that the word after a flag, which pflag takes from between
// backquotes, is not one of several values.
func TestFlagsShowPlaceholders(t *testing.T) {
	var visit func(*cobra.Command)
	visit = func(c *cobra.Command) {
		c.Flags().VisitAll(func(f *pflag.Flag) {
			word, _ := pflag.UnquoteUsage(f)
			if strings.Contains(f.Usage, "`") && word != strings.ToUpper(word) {
				t.Errorf("%s --%s %s: want a placeholder in capitals", c.CommandPath(), f.Name, word)
			}
		})
		for _, sub := range c.Commands() {
			visit(sub)
		}
	}
	visit((&app{}).root())
}

func TestListFitsATerminal(t *testing.T) {
	var out bytes.Buffer
	if err := (&app{out: &out, inTerminal: true}).listCommand().RunE(nil, nil); err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(out.String(), "\n") // the last one is for the prompt
	if len(lines) > 24 || slices.ContainsFunc(lines, func(l string) bool { return len(l) > 80 }) {
		t.Errorf("want at most 24 lines of 80 columns, got\n%s", &out)
	}
	for _, want := range []string{" valkey", " long-fork", " disk-slow", "\nNever run  dynamodb/alternator cockroachdb", "capstan list all"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("want %q in\n%s", want, &out)
		}
	}
	if piped := printed(t, "list"); piped != printed(t, "list", "all") || !strings.HasPrefix(piped, "TARGETS\n") {
		t.Error("want the whole listing from 'list all', and from 'list' without a terminal")
	}
}

type addedWorkload struct{ workloads.Workload }

func (addedWorkload) Name() string                       { return "added" }
func (addedWorkload) Doc() string                        { return "what it holds" }
func (addedWorkload) Checks() ([]checker.Checker, error) { return []checker.Checker{addedCheck{}}, nil }

type addedCheck struct{ checker.Checker }

func (addedCheck) Name() string { return "added-check" }

func TestListChecksComesFromTheCatalog(t *testing.T) {
	c := catalog.All()
	c.Workloads = func(p plan.Plan, claim string) []workloads.Workload {
		return append(catalog.All().Workloads(p, claim), addedWorkload{})
	}
	var out bytes.Buffer
	if err := listChecks(&out, c); err != nil {
		t.Fatal(err)
	}
	ofRuns, _, _ := strings.Cut(out.String(), "models for")
	for _, want := range []string{"\nadded-check\n    what it holds\n    workloads: added\n", "\nregular\n", "\nprotected-lists\n"} {
		if !strings.Contains(ofRuns, want) {
			t.Errorf("want %q in\n%s", want, ofRuns)
		}
	}
}

// TestUntriedTargetsSaySo holds the warning before a run, and the list in docs/targets.md.
func TestUntriedTargetsSaySo(t *testing.T) {
	var section string
	for _, p := range readPages(t) {
		if p.name == "targets.md" {
			_, section, _ = strings.Cut(p.text, "## Never run\n")
			section, _, _ = strings.Cut(section, "\n## ")
		}
	}
	for _, target := range catalog.Targets() {
		for _, top := range target.Topologies() {
			name := topologyName(target, top)
			listed := strings.Contains(section, "`"+name+"`")
			if want := untried(top) != ""; listed != want {
				t.Errorf("%s is under \"Never run\" in docs/targets.md: got %t, want %t", name, listed, want)
			}
		}
	}

	t.Setenv("DOCKER_HOST", "unix://"+t.TempDir()+"/none.sock")
	for target, want := range map[string]bool{"dynamodb/alternator": true, "rqlite": true, "dynamodb/local": false} {
		var errs bytes.Buffer
		execute([]string{"run", target, "-o", t.TempDir()}, io.Discard, &errs)
		if got := strings.Contains(errs.String(), neverRun); got != want {
			t.Errorf("run %s warns: got %t, want %t: %s", target, got, want, &errs)
		}
	}
}
