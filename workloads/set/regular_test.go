package set_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/workloads/set"
)

const comesAndGoes = `{"time":1,"process":0,"type":"invoke","f":"add","value":1}
{"time":2,"process":0,"type":"ok","f":"add","value":1}
{"time":3,"process":1,"type":"invoke","f":"add","value":2}
{"time":4,"process":1,"type":"OUTCOME","f":"add","value":2}
{"time":5,"process":0,"type":"invoke","f":"read"}
{"time":6,"process":0,"type":"ok","f":"read","value":[1,2]}
{"time":7,"process":0,"type":"invoke","f":"read"}
{"time":8,"process":0,"type":"ok","f":"read","value":[1]}
{"time":9,"process":0,"type":"invoke","f":"read"}
{"time":10,"process":0,"type":"ok","f":"read","value":FINAL}
`

func TestARegularSetOwesOnlyAcknowledgedElements(t *testing.T) {
	for _, c := range []struct {
		outcome, final string
		regular        bool
		want           checker.Verdict
	}{
		{"info", "[1,2]", true, checker.Valid}, {"ok", "[1,2]", true, checker.Invalid}, {"info", "[1,2]", false, checker.Invalid},
		{"info", "[1]", true, checker.Valid}, {"ok", "[1]", true, checker.Invalid}, {"info", "[1]", false, checker.Invalid},
	} {
		text := strings.NewReplacer("OUTCOME", c.outcome, "FINAL", c.final).Replace(comesAndGoes)
		file := filepath.Join(t.TempDir(), "history.jsonl")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		h, err := history.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		got, err := set.NewChecker(set.Options{Linearizable: true, Regular: c.regular}).Check(t.Context(), h)
		if err != nil || got.Verdict != c.want {
			t.Errorf("%+v: got %v (%s), %v; want %v", c, got.Verdict, got.Reason, err, c.want)
		}
	}
}
