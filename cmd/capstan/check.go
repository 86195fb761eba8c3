package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math/big"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/consistency"
	"github.com/capstan-dev/capstan/checker/isolation"
	"github.com/capstan-dev/capstan/checker/linear"
	"github.com/capstan-dev/capstan/cmd/internal/etcdreport"
	"github.com/capstan-dev/capstan/harness/recorded"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/internal/memory"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/reports"
)

func (a *app) checkCommand() *cobra.Command {
	var o recorded.Options
	var f textFlags
	var certificate, report string
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "check FILE|DIR|-...",
		Short: "Judge recorded histories: run directories, JSON, CSV, or Jepsen's EDN",
		Long: `Checks each history, and prints the file name, the verdict and the reason,
separated by tabs. If you give only one file, capstan also prints the witnesses.
Independent keys are checked separately.

A file has one record for each event, or one for each call with its start and end;
'capstan schema history' has the fields. The file may be packed with gzip. "-" stands
for standard input. A folder is a run directory, or a report of etcd's robustness tests.

Without --model, capstan checks a run directory as its workload requires, or as
--consistency says. For any other history, it derives the model from the operations.`,
		Example: `  capstan check runs/20261122T140311-sim-async-register
  capstan check history.edn --model cas-register --init 0
  capstan check --model set *.edn
  capstan check calls.jsonl --report report`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return usage("check needs at least one file or run directory")
			}
			if certificate != "" {
				o.Certificates = io.Discard // until the file is open, so that a model without one refuses it now
			}
			if err := f.parse(&o); err != nil {
				return usage("%w", err)
			}
			if err := checkFolderFlags(cmd.LocalFlags(), args); err != nil {
				return err
			}
			a.waitsForPipes = !cmd.Flags().Changed("timeout")
			if report != "" {
				if err := canReport(args, report); err != nil {
					return err
				}
			}
			return a.withCertificates(certificate, args, o, func(o recorded.Options) error { return a.check(args, o, report, asJSON) })
		},
	}
	cmd.Flags().StringVar(&o.Model, "model", "", "`MODEL` to check against: "+strings.Join(recorded.Names(), ", "))
	meaningFlags(cmd.Flags(), &o)
	cmd.Flags().StringVar(&o.Consistency, "consistency", "", "consistency `MODEL` that the history must keep; for registers: linearizable (the default), "+strings.Join(consistency.Models(), ", ")+"; for transactions (default strict-serializable): "+strings.Join(isolation.Checkable(), ", "))
	registerFlags(cmd.Flags(), &o, &f)
	cmd.Flags().StringSliceVar(&o.Without, "without", nil, "leave out these `STEPS` of the check: "+strings.Join(linear.Steps(), ", "))
	cmd.Flags().StringSliceVar(&o.Ignore, "ignore", nil, "ignore these `FIELDS` of the operations")
	cmd.Flags().StringVar(&f.total, "total", "", "bank: `SUM` of all accounts (default: the sum that most reads have)")
	cmd.Flags().BoolVar(&o.NegativeBalances, "negative-balances", false, "bank: accounts may be below zero")
	cmd.Flags().BoolVar(&o.NoDuplicates, "no-duplicates", false, "total-queue: no element may come out more often than it was enqueued")
	cmd.Flags().StringVar(&certificate, "certificate", "", "write the linearization of each key to `FILE`, for 'capstan verify'")
	cmd.Flags().DurationVar(&o.Timeout, "timeout", 2*time.Minute,
		"`TIME` for the check of each file; if the time runs out, the verdict is unknown")
	cmd.Flags().StringVar(&f.memory, "memory", "4GiB",
		"`SIZE` of the memory for the check, not counting the history itself; if the check needs more, the verdict is unknown")
	cmd.Flags().StringVar(&report, "report", "", "write a run directory `DIR` with report.html, results.json and junit.xml")
	cmd.Flags().BoolVar(&asJSON, "json", false, "print one JSON object per file, each on its own line")
	return cmd
}

// meaningFlags adds the flags that tell how to interpret the values of a history.
func meaningFlags(f *pflag.FlagSet, o *recorded.Options) {
	f.StringVar(&o.Init, "init", "", "initial `VALUE` of registers and counters, or the first elements of sets, lists and queues, as JSON or EDN; by key: {\"x\":5} (default: absent, empty)")
	f.StringVar(&o.Nil, "nil", "", "`MEANING` of a read that returned nil: wildcard = ignore it, as in Knossos; "+
		"absent = the register had no value (default: absent, or wildcard with --init)")
	f.StringToStringVar(&o.Rename, "rename", nil, "rename operations `OLD=NEW,...`, e.g. 0=get,1=put")
	f.BoolVar(&o.AsWritten, "as-written", false, "judge a history even if it seems to mean something else than it says; otherwise capstan asks")
	f.BoolVar(&o.TextNumbers, "text-numbers", false, "take a number that is written as a text, like \"83\", as the number")
	f.StringVar(&o.FailedCAS, "failed-cas", "", "`MEANING` of a failed cas: drop = ignore it; "+
		"mismatch = the register had another value (default: mismatch if the recorded error proves it)")
}

func registerFlags(f *pflag.FlagSet, o *recorded.Options, t *textFlags) {
	f.BoolVar(&o.Registers.WritesFollowReads, "wfr-keys", false, "rw-register: if a transaction reads a key and then writes it, the new version is newer than the version that it read")
	f.BoolVar(&o.Registers.Sequential, "sequential-keys", false, "rw-register: each key is sequentially consistent")
	f.BoolVar(&o.Registers.Linearizable, "linearizable-keys", false, "rw-register: each key is linearizable")
	f.BoolVar(&o.Shrink, "shrink", false, "list-append, rw-register, set-add: also find the fewest transactions that show the first anomaly")
	f.StringVar(&t.orders, "version-orders", "", "rw-register: `FILE` with the order of the values of each key, as JSON, e.g. {\"5\":[1,2,3]}")
}

// textFlags contains the flags whose text must be converted to another type.
type textFlags struct{ memory, total, orders string }

// parse converts the flags to options, and then validates all options.
func (t textFlags) parse(o *recorded.Options) (err error) {
	if t.total != "" {
		var whole bool
		o.Total, whole = new(big.Int).SetString(t.total, 10)
		if !whole {
			return fmt.Errorf("--total %q: want a whole number", t.total)
		}
	}
	o.Memory, err = plan.ParseSize(t.memory)
	if err != nil {
		return fmt.Errorf("--memory: %w", err)
	}
	if room := memory.UnderRlimit(); room > 0 { // beyond this limit, the process would die
		o.Memory = min(o.Memory, room/3)
	}
	if t.orders != "" {
		o.Registers.Orders, err = recorded.ReadVersionOrders(t.orders)
		if err != nil {
			return err
		}
	}
	return o.Validate()
}

// canReport returns an error if the results of these files cannot be written as a run directory.
func canReport(files []string, dir string) error {
	if len(files) != 1 {
		return usage("--report goes with one history, not %d", len(files))
	}
	if _, ok := runDirOf(files[0]); ok {
		return usage("--report goes with a history from elsewhere; for a run directory, use: capstan report %s", files[0])
	}
	if err := recorded.CanReport(dir); err != nil {
		return withCode(exitData, err)
	}
	return nil
}

func (a *app) check(files []string, o recorded.Options, report string, asJSON bool) error {
	worst := exitValid
	o.VerdictOnly = report == "" && !asJSON
	others := slices.DeleteFunc(slices.Clone(files), func(f string) bool {
		_, run := runDirOf(f)
		return run || f == history.Stdin
	})
	if err := checkSeparate(a.stop, others, o.Timeout, o.Ignore...); err != nil {
		return withCode(exitData, err)
	}
	for _, f := range files {
		res, reported, err := a.checkFile(f, o, report)
		code := cmp.Or(verdictCode(res.Verdict), requiredCode(res))
		if err != nil {
			fmt.Fprintf(a.err, "error: %v\n", err)
			if errors.As(err, new(*exitError)) {
				code = codeOf(err)
			} else if code != exitInvalid {
				code = fileCode(err)
			}
		}
		if asJSON {
			b, err := recorded.JSON(res)
			if err != nil {
				return withCode(exitBug, fmt.Errorf("encode results: %w", err))
			}
			fmt.Fprintf(a.out, "%s\n", b)
		} else {
			fmt.Fprintf(a.out, "%s\t%s\t%s\n", humanize.Name(f), res.Verdict, oneLine(res.Reason))
			for _, c := range res.Required {
				if c.Verdict != checker.Valid {
					fmt.Fprintf(a.err, "note: %s: missed requirement: %s\n", humanize.Name(f), oneLine(c.Reason))
				}
			}
		}
		if len(files) == 1 && !asJSON {
			if err := reports.Witnesses(a.out, res); err != nil {
				return withCode(exitBug, err)
			}
		}
		if reported && !asJSON {
			fmt.Fprintf(a.out, "\nReport  %s\n", plan.Dir(report).Report())
		}
		worst = worseCode(worst, code)
	}
	if worst == exitValid {
		return nil
	}
	return &exitError{code: worst}
}

// oneLine replaces line breaks, tabs and control characters, so that a text
// fits into a table.
func oneLine(s string) string {
	s = strings.NewReplacer("\r\n", "; ", "\n", "; ", "\r", "; ", "\t", " ").Replace(strings.TrimSpace(s))
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return unicode.ReplacementChar
		}
		return r
	}, s)
}

// worseCode returns the worse of two exit codes. The exit code for a violation
// has priority over all others, because a violation is proven.
func worseCode(a, b int) int {
	order := codesByRank()
	return order[max(slices.Index(order, a), slices.Index(order, b))]
}

// codesByRank lists the exit codes, the worst last.
func codesByRank() []int {
	return []int{exitValid, exitMissed, exitUnknown, exitInterrupted, exitUsage, exitData, exitEnvironment, exitBug, exitInvalid}
}

func verdictCode(v checker.Verdict) int {
	switch v {
	case checker.Valid:
		return exitValid
	case checker.Invalid:
		return exitInvalid
	}
	return exitUnknown
}

// checkFile judges a run directory by its plan, and any other history by the
// options. reported is true if checkFile also wrote a report about the history
// into the folder `report`.
func (a *app) checkFile(path string, o recorded.Options, report string) (res reports.Results, reported bool, err error) {
	p := a.err.followRun("checking " + path + ": ")
	defer p.close()
	dir, isRun := runDirOf(path)
	if !isRun && etcdreport.Is(path) {
		res, err = etcdreport.Check(a.stop, path, o.Timeout, o.Memory)
		return res, false, err
	}
	o.Note = func(s string) { fmt.Fprintf(a.err, "note: %s\n", humanize.Line(s)) }
	if isRun && o.Model == "" {
		res, err = a.checkRun(dir, o, p.Step)
		res.File = path
		return res, false, err
	}
	if info, err := plan.Dir(dir).ReadInfo(); err == nil && info.Recorded != nil {
		o.Note(fmt.Sprintf("%s: this check does not repeat earlier options; the report was made by: %s", humanize.Name(dir), oneLine(info.Command)))
	}
	return a.checkHistory(path, o, report, p.Step)
}

func (a *app) checkHistory(path string, o recorded.Options, report string, step func(string)) (res reports.Results, reported bool, err error) {
	f, err := openHistory(a.stop, path, o.Timeout, a.waitsForPipes)
	if errors.Is(err, errOpenTimeout) {
		return recorded.Unread(path, err), false, nil
	}
	if err != nil {
		return recorded.Unread(path, err), false, err
	}
	defer f.Close()
	if report != "" {
		o = o.ForReport()
	}
	step("judging the history")
	res, err = recorded.Check(a.stop, f, o)
	if report == "" || len(res.Checks) == 0 {
		return res, false, err
	}
	_, reportErr := recorded.Report(report, f, o, res, version(), reports.Command(append([]string{"capstan"}, a.args...)...))
	return res, reportErr == nil, errors.Join(err, reportErr)
}

// runDirOf returns the run directory to which path belongs, and whether there
// is one. path is the directory itself, or its history.
func runDirOf(path string) (string, bool) {
	dir := path
	if filepath.Base(path) == "history.jsonl" {
		dir = filepath.Dir(path)
	}
	_, err := os.Stat(plan.Dir(dir).Plan())
	return dir, err == nil
}
