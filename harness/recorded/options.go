package recorded

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/consistency"
	"github.com/capstan-dev/capstan/checker/isolation"
	"github.com/capstan-dev/capstan/checker/linear"
	"github.com/capstan-dev/capstan/checker/staleness"
	"github.com/capstan-dev/capstan/checker/txn"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/suggest"
)

// Options describe the meaning of a history and the requirements for it. Errors
// name an option by its flag in `capstan check`.
type Options struct {
	// Model is the name of a model, see Models. If Model is empty, the
	// operations determine the model.
	Model string
	// Consistency is the model that the history must satisfy. If Consistency is
	// empty, the strictest consistency model is used.
	Consistency string
	// Init is the first value of registers, as JSON or EDN. If Init is empty,
	// registers have no value at first.
	Init string
	// Nil says what a read of nil means. FailedCAS says what a failed cas
	// means. See linear.Options. If a field is empty, the history determines
	// its value.
	Nil, FailedCAS string
	// Ignore lists fields that are treated as missing.
	Ignore []string
	// Rename maps names of operations in the file to other names. TextNumbers takes numbers
	// that are written as texts as numbers.
	Rename      map[string]string
	TextNumbers bool
	// AsWritten takes the history literally. Otherwise, Check refuses a history that seems to
	// mean something else. For example, the value "a=1" seems to contain a key.
	AsWritten bool
	// Total is the sum of all accounts of a bank. If Total is nil, the check
	// uses the total that most reads have.
	Total            *big.Int
	NegativeBalances bool
	// NoDuplicates requires that a total-queue delivers no element more often
	// than it was enqueued.
	NoDuplicates bool
	// Registers determines how the versions of registers in transactions are
	// ordered.
	Registers txn.RegisterOptions

	// Timeout and Memory limit the check. Memory is in bytes. If the check
	// exceeds a limit, the verdict is unknown. The time to read the file does
	// not count.
	Timeout time.Duration
	Memory  int64
	// Without lists the steps that the check leaves out, see
	// linear.Steps.
	Without []string
	// Shrink also searches for the fewest transactions that show the first
	// anomaly.
	Shrink bool
	// VerdictOnly leaves out the figures that neither the verdict nor the witnesses need,
	// like availability and staleness.
	VerdictOnly bool
	// Certificates, if set, gets the linearization of each key.
	Certificates io.Writer
	// Note, if set, is called with each assumption about a file.
	Note func(string)

	begun bool         // the first content of the objects is in the history, see begin
	kept  *keptHistory // see ForReport
}

func (o Options) note(format string, args ...any) {
	if o.Note != nil {
		o.Note(fmt.Sprintf(format, args...))
	}
}

// Validate checks the options and converts them to their standard form.
func (o *Options) Validate() error {
	// Users may also write "Linearizable" or "sequential consistency".
	plain := strings.TrimSuffix(strings.ReplaceAll(strings.ToLower(strings.TrimPrefix(o.Consistency, ":")), " ", "-"), "-consistency")
	if plain == consistency.Linearizable || slices.Contains(consistency.Models(), plain) {
		o.Consistency = plain
	}
	if o.Timeout <= 0 {
		return fmt.Errorf("--timeout %v: want more than 0s", o.Timeout)
	}
	if o.Init != "" && !json.Valid([]byte(o.Init)) {
		v, err := history.ValueOfEDN(o.Init)
		if err != nil {
			return fmt.Errorf("--init %q: want a value in JSON or EDN, like 0, nil or \"a\"", o.Init)
		}
		o.Init = string(v)
	}
	if err := o.knownConsistency(); err != nil {
		return err
	}
	others := *o
	if o.Model == "" { // needed to check the other options
		others.Model, others.Consistency = "register", ""
	}
	m, err := ModelNamed(others.Model)
	if err == nil {
		if others.initByEvents(m.Name) {
			others.Init = ""
		}
		_, err = others.checker(m)
	}
	if err == nil && o.Model != "" {
		err = o.checkUse(m.Name)
	}
	return err
}

// checkUse returns an error if an option has no meaning for a model.
func (o Options) checkUse(model string) error {
	registers, transactions := []string{"register", "cas-register"}, []string{txn.RWRegister}
	var linearizable []string
	checked := model
	if o.Consistency == "" || o.Consistency == consistency.Linearizable {
		linearizable = linear.Models()
	} else if slices.Contains(linear.Models(), model) {
		checked = "--consistency " + o.Consistency
	}
	for _, option := range []struct {
		flag   string
		given  bool
		models []string
	}{
		{"total", o.Total != nil, []string{"bank"}},
		{"negative-balances", o.NegativeBalances, []string{"bank"}},
		{"no-duplicates", o.NoDuplicates, []string{"total-queue"}},
		{"nil", o.Nil != "", registers},
		{"failed-cas", o.FailedCAS != "", registers},
		{"init", o.Init != "", slices.Concat(linear.Models(), slices.Collect(maps.Keys(fillers())), []string{txn.RWRegister})},
		{"wfr-keys", o.Registers.WritesFollowReads, transactions},
		{"sequential-keys", o.Registers.Sequential, transactions},
		{"linearizable-keys", o.Registers.Linearizable, transactions},
		{"version-orders", o.Registers.Orders != nil, transactions},
		{"shrink", o.Shrink, []string{txn.ListAppend, txn.RWRegister, txn.SetAdd}},
		{"without", len(o.Without) > 0, linearizable},
		{"certificate", o.Certificates != nil, linearizable},
	} {
		if !option.given || slices.Contains(option.models, model) {
			continue
		}
		users := strings.Join(option.models, " and ")
		switch option.flag {
		case "init":
			users = "registers, sets, lists, queues and counters"
		case "without", "certificate":
			return fmt.Errorf("--%s is for checks of linearizability, not for %s; "+
				"use --model txn for transactions, and --model grow-set for sets", option.flag, checked)
		}
		return fmt.Errorf("--%s is for %s, not for %s", option.flag, users, model)
	}
	list, byKey := strings.HasPrefix(o.Init, "["), strings.HasPrefix(o.Init, "{")
	switch {
	case !o.initByEvents(model) || byKey || holdsOne(model):
	case model == "txn" || isolationKind(model):
		return fmt.Errorf(`--init %s: %s needs the first elements of each key, like {"x":[1,2]}`, o.Init, model)
	case !list:
		return fmt.Errorf("--init %s: %s needs a list of the first elements, like [1,2]", o.Init, model)
	}
	return nil
}

// knownConsistency returns an error if the consistency model in the options
// does not exist.
func (o Options) knownConsistency() error {
	known := slices.Concat([]string{consistency.Linearizable}, consistency.Models(), isolation.Names())
	if o.Consistency == "" || slices.Contains(known, o.Consistency) || isolation.Known(isolation.Unabbreviated(o.Consistency)) {
		return nil
	}
	return fmt.Errorf("unknown consistency model %q%s; there are, for registers: %s, %s; for transactions: %s", o.Consistency, suggest.Hint(o.Consistency, known),
		consistency.Linearizable, strings.Join(consistency.Models(), ", "), strings.Join(isolation.Checkable(), ", "))
}

// Linear returns the options for a check of linearizability.
func (o Options) Linear() linear.Options {
	return linear.Options{
		Init: json.RawMessage(o.Init), Nil: o.Nil, FailedCAS: o.FailedCAS, Without: o.Without,
		Timeout: o.Timeout, Memory: o.Memory, Certificates: o.Certificates,
	}
}

// nilMatchesAny returns true if a read of nil matches any value.
func (o Options) nilMatchesAny() bool {
	return o.Nil == linear.NilWildcard || o.Nil == "" && o.Init != ""
}

func (o Options) staleness() staleness.Options {
	return staleness.Options{Init: json.RawMessage(o.Init), IgnoreNilReads: o.nilMatchesAny()}
}

// models returns the options for the consistency models that are
// weaker than linearizability.
func (o Options) models() consistency.Options {
	return consistency.Options{Init: json.RawMessage(o.Init), IgnoreNilReads: o.nilMatchesAny(), FailedCAS: o.FailedCAS, Memory: o.Memory}
}

// checker returns the checker of a model.
func (o Options) checker(m Model) (checker.Checker, error) {
	if o.Consistency != "" && !IsIsolation(m.Name) && !slices.Contains(m.levels, o.Consistency) {
		return nil, fmt.Errorf("--consistency %s does not go with model %s%s", o.Consistency, m.Name, m.describeLevels())
	}
	return m.check(o)
}

func (m Model) describeLevels() string {
	if len(m.levels) == 0 {
		return ", which has no levels"
	}
	return "; it can be: " + strings.Join(m.levels, ", ")
}
