package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/capstan-dev/capstan/checker/isolation"
	"github.com/capstan-dev/capstan/checker/simulate"
	"github.com/capstan-dev/capstan/checker/simulate/closed"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/output"
	"github.com/capstan-dev/capstan/internal/suggest"
)

// simulateOptions contains the flags of simulate that are not options of the
// simulation itself.
type simulateOptions struct {
	simulate.Options
	workload, format, out, answers string
}

func (a *app) simulateCommand() *cobra.Command {
	o := simulateOptions{Options: simulate.Default()}
	cmd := &cobra.Command{
		Use:   "simulate",
		Short: "Write a history of transactions with a known answer",
		Long: `Runs concurrent clients against an in-memory database, and writes the history. The
database keeps the chosen isolation level and no stronger one. The same flags always
give the same history. Use such histories to test and to benchmark checkers.

--anomaly adds anomalies, each with as few transactions as possible, on keys and
processes of its own. With --txns 0, the history has nothing else. In the file of
--answers, "transactions" has the index of each completion, "finding" is the name that
checkers give to the anomaly, and "refutes" has the weakest models that it violates.

A checker can infer little about a key with many versions. For closed-predicate, make
many histories with fewer than 100 transactions each.

Isolation levels: ` + strings.Join(simulate.Levels(), ", ") + `.

` + listAnomalies(),
		Example: `  capstan simulate --isolation si --anomaly g-single --seed 7 -o history.edn --answers answers.json
  capstan simulate --isolation rc --workload rw-register --txns 100000 --format jsonl > history.jsonl`,
		Args: maxArgs(0),
		RunE: func(*cobra.Command, []string) error { return a.simulate(o) },
	}
	o.flags(cmd.Flags())
	return cmd
}

// listAnomalies lists the anomalies of each workload.
func listAnomalies() string {
	var all []string
	for _, w := range simulate.Workloads() {
		all = append(all, fmt.Sprintf("Anomalies of %s: %s.", w, strings.Join(simulate.Anomalies(w), ", ")))
	}
	all = append(all, fmt.Sprintf("Anomalies of %s: %s. Isolation levels of this workload: %s.", closed.Name, strings.Join(closed.Anomalies(), ", "), strings.Join(closed.Levels(), ", ")))
	return strings.Join(all, "\n\n")
}

func simulated() []string {
	var names []string
	for _, w := range simulate.Workloads() {
		names = append(names, w.String())
	}
	return append(names, closed.Name)
}

func (o *simulateOptions) flags(f *pflag.FlagSet) {
	f.StringVar(&o.Isolation, "isolation", o.Isolation, "isolation `LEVEL` of the database")
	f.StringVar(&o.workload, "workload", "list-append", "`WORKLOAD`: "+strings.Join(simulated(), ", "))
	f.StringSliceVar(&o.Anomalies, "anomaly", nil, "add one of each of these `ANOMALIES`")
	f.IntVar(&o.Transactions, "txns", o.Transactions, "`NUMBER` of transactions, without those of --anomaly")
	f.IntVar(&o.Processes, "processes", o.Processes, "`NUMBER` of concurrent clients")
	f.IntVar(&o.Keys, "keys", o.Keys, "`NUMBER` of keys in use at a time")
	f.IntVar(&o.WritesPerKey, "writes-per-key", o.WritesPerKey, "`NUMBER` of writes to a key before a new key replaces it")
	f.Float64Var(&o.Zipf, "zipf", o.Zipf, "`EXPONENT` of the Zipf distribution of the keys; 0: all keys are equally likely")
	f.IntVar(&o.MinLength, "min-length", o.MinLength, "smallest `NUMBER` of operations per transaction")
	f.IntVar(&o.MaxLength, "max-length", o.MaxLength, "largest `NUMBER` of operations per transaction")
	f.Float64Var(&o.Writes, "writes", o.Writes, "`SHARE` of writes among the operations")
	f.Float64Var(&o.ReadOnly, "read-only", o.ReadOnly, "`SHARE` of transactions that only read")
	f.Float64Var(&o.WriteOnly, "write-only", o.WriteOnly, "`SHARE` of transactions that only write")
	f.Float64Var(&o.Fail, "fail", o.Fail, "`SHARE` of transactions that abort")
	f.Float64Var(&o.Info, "info", o.Info, "`SHARE` of transactions whose client crashes")
	f.Uint64Var(&o.Seed, "seed", o.Seed, "`SEED` of the random numbers; another seed gives another history")
	f.StringVar(&o.format, "format", "", "`FORMAT`: edn, as Jepsen writes it, or jsonl, JSON lines (default: by the name of the output file, or edn)")
	f.StringVarP(&o.out, "output", "o", "", "`FILE` to write (default: standard output)")
	f.StringVar(&o.answers, "answers", "", "`FILE` for a list of the added anomalies and their transactions, as JSON")
}

// answers lists the anomalies that a checker should find in the
// history.
type answers struct {
	Isolation    string   `json:"isolation"`
	Workload     string   `json:"workload"`
	Transactions int      `json:"transactions"`
	Seed         uint64   `json:"seed"`
	Planted      []answer `json:"planted"`
}

// answer is a planted anomaly. An answer has the name that checkers use, and
// the weakest models that the anomaly refutes.
type answer struct {
	simulate.Planted
	Finding string   `json:"finding"`
	Refutes []string `json:"refutes"`
}

func (a *app) simulate(o simulateOptions) error {
	at := slices.Index(simulated(), o.workload)
	if at < 0 {
		return usage("unknown workload %q%s; there are: %s", o.workload, suggest.Hint(o.workload, simulated()), strings.Join(simulated(), ", "))
	}
	valid := func() error { return closed.Validate(o.Options) }
	if o.workload != closed.Name {
		o.Workload, o.Isolation = simulate.Workloads()[at], simulate.LevelName(o.Isolation)
		valid = o.Validate
	}
	if err := valid(); err != nil {
		return usage("%w", err)
	}
	if o.format == "" {
		o.format = formatOf(o.out)
	}
	if o.format != "edn" && o.format != "jsonl" {
		return usage("unknown format %q; there are: edn, jsonl", o.format)
	}
	if o.answers == "" {
		_, err := a.writeHistory(o)
		return err
	}
	f, err := output.Create(o.answers, output.Answers)
	if err != nil {
		return withWriteCode(err)
	}
	defer f.Close()
	planted, err := a.writeHistory(o)
	if err != nil {
		return err
	}
	if err := o.writeAnswers(f, planted); err != nil {
		return withWriteCode(err)
	}
	return withWriteCode(f.Commit())
}

// writeHistory runs the simulation, and returns the anomalies that it has added.
func (a *app) writeHistory(o simulateOptions) ([]simulate.Planted, error) {
	write := a.writeSimulated
	if o.workload == closed.Name {
		write = writeClosed
	}
	if o.out == "" {
		return write(a.data, o)
	}
	f, err := output.Create(o.out, output.Simulation)
	if err != nil {
		return nil, withWriteCode(err)
	}
	defer f.Close()
	planted, err := write(f, o)
	if err != nil {
		return nil, err
	}
	return planted, withWriteCode(f.Commit())
}

// formatOf returns the format of a file, according to the end of its name.
func formatOf(path string) string {
	switch filepath.Ext(path) {
	case ".json", ".jsonl":
		return "jsonl"
	}
	return "edn"
}

// writeClosed writes a simulated history of transactions with predicates.
func writeClosed(out io.Writer, o simulateOptions) ([]simulate.Planted, error) {
	h, planted, err := closed.Run(o.Options)
	if err != nil {
		return nil, usage("%w", err)
	}
	if o.format == "edn" {
		return planted, withCode(exitEnvironment, history.WriteEDN(out, h))
	}
	return planted, withCode(exitEnvironment, history.Write(out, h))
}

// writeSimulated writes the events until the simulation ends or a signal
// arrives.
func (a *app) writeSimulated(out io.Writer, o simulateOptions) ([]simulate.Planted, error) {
	w, err := simulate.NewWriter(out, o.format, o.Workload)
	if err != nil {
		return nil, usage("%w", err)
	}
	planted, err := simulate.Run(o.Options, func(e *simulate.Event) error {
		return w.Write(e)
	})
	err = errors.Join(err, w.Close())
	if err != nil {
		var e *exitError
		if errors.As(err, &e) {
			return nil, e
		}
		return nil, withCode(exitEnvironment, fmt.Errorf("write the history: %w", err))
	}
	return planted, nil
}

func (o *simulateOptions) writeAnswers(w io.Writer, planted []simulate.Planted) error {
	all := answers{Isolation: o.Isolation, Workload: o.workload, Transactions: o.Transactions, Seed: o.Seed, Planted: []answer{}}
	for _, p := range planted {
		finding := simulate.Finding(p.Anomaly)
		all.Planted = append(all.Planted, answer{p, finding, isolation.Judge([]string{finding}).Refuted})
	}
	b, err := json.MarshalIndent(all, "", "  ")
	if err != nil {
		return err
	}
	_, err = w.Write(append(b, '\n'))
	return err
}
