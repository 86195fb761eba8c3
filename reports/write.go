package reports

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/output"
	"github.com/capstan-dev/capstan/plan"
)

// WriteAll writes results.json, junit.xml, report.html and porcupine's pictures into
// the run directory. Each file is replaced atomically. If a file that capstan did not
// write has one of these names, WriteAll writes nothing and returns an error.
func WriteAll(r Run) error {
	if err := output.CheckReports(string(r.Dir)); err != nil {
		return fmt.Errorf("write report: %w", err)
	}
	b, err := r.Results.JSON()
	if err != nil {
		return err
	}
	if err := output.Write(r.Dir.Results(), output.Results, b); err != nil {
		return fmt.Errorf("write report: %w", err)
	}
	if err := writePorcupinePages(r); err != nil {
		return fmt.Errorf("write report: %w", err)
	}
	for _, f := range []struct {
		path   string
		kind   output.Kind
		render func(io.Writer, Run) error
	}{{r.Dir.JUnit(), output.JUnit, JUnit}, {r.Dir.Report(), output.Report, HTML}} {
		var buf bytes.Buffer
		if err := f.render(&buf, r); err != nil {
			return err
		}
		if err := output.Write(f.path, f.kind, buf.Bytes()); err != nil {
			return fmt.Errorf("write report: %w", err)
		}
	}
	return nil
}

// Rerun returns the shell command that repeats a run, with what differs from the
// defaults. The command names the plan file if there are no flags for all settings.
func Rerun(r Run) string {
	if r.Info.Command != "" {
		return r.Info.Command
	}
	p, d := r.Plan, plan.Default()
	_, few := settingsFlags(r)
	if !few || p.Title != "" || p.Expect != "" || p.Quiesce != d.Quiesce || p.CheckTimeout != d.CheckTimeout || p.CheckMemory != d.CheckMemory || len(p.Require)+len(p.Stop) > 0 {
		if r.Info.StopAtFirst {
			return "capstan run " + stopFlags(r.Info) + " --plan " + quoteWord(r.Dir.Plan())
		}
		return "capstan run --plan " + quoteWord(r.Dir.Plan())
	}
	return rerunWithFlags(r)
}

func rerunWithFlags(r Run) string {
	p, d := r.Plan, plan.Default()
	args := []string{"capstan run", quoteWord(p.Target)}
	add := func(needed bool, flag, value string) {
		if needed {
			args = append(args, flag, quoteWord(value))
		}
	}
	chosen := func(field string) bool { return !slices.Contains(r.Info.AtDefault, field) }
	add(chosen("workload"), "--workload", p.Workload)
	for _, level := range assignments(changedLevels(r)) {
		add(true, "--level", level)
	}
	if set, _ := settingsFlags(r); set != nil {
		args = append(args, Command(set...))
	}
	for _, f := range p.Faults {
		add(chosen("faults"), "--fault", f.String())
	}
	add(len(p.Faults) == 0 && chosen("faults"), "--fault", "none")
	add(p.Image != "", "--image", p.Image)
	add(p.Version != "", "--version", p.Version)
	add(p.On != "", "--on", p.On)
	add(p.Context != "", "--context", p.Context)
	add(p.Namespace != "", "--namespace", p.Namespace)
	add(p.AgentImage != "", "--agent-image", p.AgentImage)
	add(p.Nodes > 0 && chosen("nodes"), "--nodes", fmt.Sprint(p.Nodes))
	add(p.Disk != "" && chosen("disk"), "--disk", p.Disk)
	add(p.NodeMemory > 0, "--node-memory", plan.FormatSize(p.NodeMemory))
	add(p.NodeCPUs > 0, "--node-cpus", fmt.Sprintf("%g", p.NodeCPUs))
	for _, address := range p.Endpoint.Shown() {
		add(!p.Endpoint.IsZero(), "--endpoint", address)
	}
	add(p.ClientsFrom > 0, "--clients-from", fmt.Sprint(p.ClientsFrom))
	add(p.Concurrency != d.Concurrency, "--concurrency", fmt.Sprint(p.Concurrency))
	add(p.Transactions != "", "--transactions", p.Transactions)
	add(p.OpsPerKey > 0, "--ops-per-key", fmt.Sprint(p.OpsPerKey))
	add(p.Rate != d.Rate, "--rate", fmt.Sprintf("%g", p.Rate))
	add(p.TimeLimit != d.TimeLimit, "--time-limit", p.TimeLimit.String())
	add(p.ClientPause > 0, "--client-pause", p.ClientPause.String())
	add(p.BootTimeout != d.BootTimeout, "--boot-timeout", p.BootTimeout.String())
	add(p.OpTimeout != d.OpTimeout, "--op-timeout", p.OpTimeout.String())
	add(p.Seed != d.Seed, "--seed", fmt.Sprint(p.Seed))
	if r.Info.StopAtFirst {
		args = append(args, stopFlags(r.Info))
	}
	return strings.Join(args, " ")
}

// changedLevels returns the levels of a run that differ from their defaults.
func changedLevels(r Run) map[string]string {
	levels := maps.Clone(r.Plan.Level)
	maps.DeleteFunc(levels, func(name, value string) bool {
		usual, known := r.Info.DefaultLevel[name]
		return known && value == usual
	})
	return levels
}

// AsRun returns the shell command that repeats a run with the faults that were
// really injected, at the same times and on the same nodes. If there were no
// faults, AsRun returns an empty text.
func AsRun(r Run) string {
	if len(history.Windows(r.History)) == 0 || r.Info.Command != "" {
		return ""
	}
	return "capstan run --as-run " + quoteWord(string(r.Dir))
}

// Shrink returns the shell command that finds the smallest run for a violation.
// If there is no violation, Shrink returns an empty text.
func Shrink(r Run) string {
	if r.Results.Verdict != checker.Invalid || r.Info.Command != "" || r.Info.Recorded != nil {
		return ""
	}
	return "capstan shrink " + quoteWord(string(r.Dir))
}

// Command returns a command line for a POSIX shell.
func Command(words ...string) string {
	quoted := make([]string, len(words))
	for i, w := range words {
		quoted[i] = quoteWord(w)
	}
	return strings.Join(quoted, " ")
}

// quoteWord quotes a word for a POSIX shell, if necessary.
func quoteWord(s string) string {
	if s != "" && !strings.ContainsFunc(s, func(r rune) bool {
		return !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("=-_./:,", r))
	}) {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}
