package catalog_test

import (
	"context"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/txn"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/transcript"
	"github.com/capstan-dev/capstan/workloads"
	"github.com/capstan-dev/capstan/workloads/bank"
	"github.com/capstan-dev/capstan/workloads/counter"
	"github.com/capstan-dev/capstan/workloads/lock"
	"github.com/capstan-dev/capstan/workloads/set"
)

var update = flag.Bool("update", false, "rewrite the answers in testdata")

// TestVerdicts compares everything that a check says with the answers in testdata. The
// first line of a case names the check. The events follow, in the form of package
// transcript, and after a line of dashes the answer.
func TestVerdicts(t *testing.T) {
	checks := map[string]checker.Checker{
		"bank":               bank.NewChecker(bank.Options{}),
		"bank-of-two":        bank.NewChecker(bank.Options{Accounts: []string{"a", "b"}, NegativeBalances: true}),
		"bank-as-run":        asRun(t, bank.New()),
		"counter":            counter.NewChecker(counter.Options{}),
		"counter-now":        counter.NewChecker(counter.Options{Linearizable: true}),
		"counter-up-or-down": counter.NewChecker(counter.Options{Decrements: true}),
		"set":                set.NewChecker(set.Options{}),
		"set-now":            set.NewChecker(set.Options{Linearizable: true}),
		"lock":               lock.NewExclusion(lock.ExclusionOptions{Lease: 8 * time.Millisecond}),
		"lock-with-tokens":   lock.NewExclusion(lock.ExclusionOptions{Fenced: true}),
		"lists":              lock.NewProtected(),
	}
	for name, make := range map[string]func(model string) (*txn.Isolation, error){
		"append": txn.NewListAppend, "add": txn.NewSetAdd,
		"write": func(model string) (*txn.Isolation, error) {
			return txn.NewRWRegister(model, txn.RegisterOptions{WritesFollowReads: true, Sequential: true})
		},
	} {
		for suffix, model := range map[string]string{
			"": "", "-serializable": "serializable", "-si": "snapshot-isolation", "-prefix": "prefix", "-causal": "causal-cerone", "-atomic": "read-atomic", "-session": "strong-session-causal", "-strongsi": "strong-snapshot-isolation",
		} {
			c, err := make(model)
			if err != nil {
				t.Fatal(err)
			}
			checks[name+suffix] = c
		}
	}
	for _, file := range []string{"testdata/verdicts.txt", "testdata/transactions.txt"} {
		testVerdicts(t, checks, file)
	}
}

// asRun returns the first check of a workload.
func asRun(t *testing.T, w workloads.Workload) checker.Checker {
	t.Helper()
	checks, err := w.Checks()
	if err != nil {
		t.Fatal(err)
	}
	return checks[0]
}

func testVerdicts(t *testing.T, checks map[string]checker.Checker, file string) {
	t.Helper()
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	for _, c := range strings.Split(strings.TrimSpace(string(content)), "\n\n") {
		question, want, _ := strings.Cut(c+"\n", "----\n")
		name, events, _ := strings.Cut(question, "\n")
		if checks[name] == nil {
			t.Fatalf("there is no check %q", name)
		}
		h := transcript.Parse(t, events)
		res := checker.Run(t.Context(), checks[name], h)
		testWithoutTime(t, checks[name], h)
		testBroken(t, checks[name], h)
		got := fmt.Sprintf("%s, %s: %s\n", res.Name, res.Verdict, res.Reason)
		for _, a := range res.Anomalies {
			got += fmt.Sprintf("%s%s %v: %s\n", a.Kind, a.Key, a.Events, a.Text)
		}
		if _, long := checks[name].(*txn.Isolation); !long {
			got += string(res.Data)
		}
		got = strings.TrimSpace(got)
		if strings.TrimSpace(want) != got && !*update {
			t.Errorf("%s---- got\n%s\n---- want\n%s", question, got, want)
		}
		out = append(out, question+"----\n"+got)
	}
	if *update {
		if err := os.WriteFile(file, []byte(strings.Join(out, "\n\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// countdown is a context that ends when it was asked often enough whether it has ended.
type countdown struct {
	context.Context
	left int
}

func (c *countdown) Err() error {
	c.left--
	if c.left < 0 {
		return context.DeadlineExceeded
	}
	return nil
}

// testWithoutTime ends the time of a check at each point at which it looks. A history that
// was not checked to its end must not be valid.
func testWithoutTime(t *testing.T, c checker.Checker, h *history.History) {
	t.Helper()
	for looks := 0; ; looks++ {
		ctx := &countdown{t.Context(), looks}
		res := checker.Run(ctx, c, h)
		if ctx.left >= 0 {
			break
		}
		if res.Verdict == checker.Valid || strings.Contains(res.Reason, "gave no") {
			t.Errorf("%s: the time ended after %d looks, but: %s, %s", c.Name(), looks, res.Verdict, res.Reason)
		}
	}
}

// testBroken adds an answer to a call that nobody made.
func testBroken(t *testing.T, c checker.Checker, h *history.History) {
	t.Helper()
	last := h.Events[len(h.Events)-1]
	last.Index, last.Process, last.Kind = last.Index+1, 99, history.OK
	broken := &history.History{Events: append(slices.Clone(h.Events), last)}
	if res := checker.Run(t.Context(), c, broken); res.Verdict != checker.Unknown {
		t.Errorf("%s of a history with an answer too many: %s, %s", c.Name(), res.Verdict, res.Reason)
	}
}
