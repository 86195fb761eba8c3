package harness_test

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/harness/catalog"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/faultkinds"
	"github.com/capstan-dev/capstan/nemesis"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/reports"
)

var update = flag.Bool("update", false, "rewrite the reports in testdata")

// notes records everything that a run says.
type notes struct{ strings.Builder }

func (n *notes) Phase(text string)   { fmt.Fprintln(n, "phase:", text) }
func (n *notes) Step(text string)    { fmt.Fprintln(n, "step:", text) }
func (n *notes) Warn(text string)    { fmt.Fprintln(n, "warning:", text) }
func (n *notes) Found(text string)   { fmt.Fprintln(n, "found:", text) }
func (n *notes) Event(history.Event) {}

// TestReports runs plans on simulated systems, and compares everything that is said about
// them with the reports in testdata.
func TestReports(t *testing.T) {
	const file = "testdata/reports.txt"
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	for _, c := range strings.Split(strings.TrimSpace(string(content)), "\n\n\n") {
		question, want, _ := strings.Cut(c+"\n", "----\n")
		got := runPlan(t, question)
		want = strings.TrimSpace(want)
		if want != got && !*update {
			t.Errorf("%s: (-want +got; -update rewrites %s)\n%s", question, file, cmp.Diff(want, got))
		}
		out = append(out, question+"----\n"+got)
	}
	if *update {
		if err := os.WriteFile(file, []byte(strings.Join(out, "\n\n\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// realTime matches what differs from run to run.
var realTime = regexp.MustCompile(`(?m) in [0-9.]+m?s$`)

func runPlan(t *testing.T, text string) string {
	t.Helper()
	p, err := plan.Parse("plan.yaml", []byte(text), plan.Default())
	if err != nil {
		return err.Error()
	}
	all := catalog.All()
	all.Faults = slices.DeleteFunc(all.Faults, func(k nemesis.Kind) bool { // so that a new kind changes no message
		_, named := faultkinds.Find(faultkinds.Named(), k.Name)
		return !named
	})
	s, err := all.Resolve(p)
	if err != nil {
		return err.Error()
	}
	var said notes
	dir := filepath.Join(t.TempDir(), "run")
	run, err := s.Run(t.Context(), harness.Options{Dir: dir, Progress: &said, StopAtFirst: strings.Contains(text, "StopAtFirst")})
	if err != nil {
		fmt.Fprintln(&said, err)
	}
	if err := reports.Text(&said, run); err != nil {
		t.Error(err)
	}
	return strings.TrimSpace(realTime.ReplaceAllString(strings.ReplaceAll(said.String(), dir, "RUN"), ""))
}
