package recorded

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/checker/operations"
	"github.com/capstan-dev/capstan/checker/txn"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/testneeds"
)

// TestGuessesAgree checks that the fast reader of transactions leads to the
// same model as the reader of all operations.
func TestGuessesAgree(t *testing.T) {
	steps := [][2]string{ // the micro-operations of an invocation, and of its answer
		{`["append",1,%d]`, `["append",1,%d]`}, {`["w",1,%d]`, `["w",1,%d]`}, {`["w",2,"%d"]`, `["w",2,"%d"]`},
		{`["r",1,null]`, `["r",1,[%d]]`}, {`["r",2,null]`, `["r",2,%d]`}, {`["r",3,null]`, `["r",3,null]`}, {`["r",3,null]`, `["r",3,"%d"]`},
	}
	r := rand.New(rand.NewPCG(1, 2))
	path := filepath.Join(t.TempDir(), "history.jsonl")
	guessed := map[string]int{}
	for n := range testneeds.Size(150, 500) {
		use := r.Perm(len(steps))[:1+r.IntN(3)]
		var file strings.Builder
		for i := range 1 + r.IntN(4) {
			var asked, answered []string
			for range 1 + r.IntN(2) {
				s := steps[use[r.IntN(len(use))]]
				for to, form := range map[*[]string]string{&asked: s[0], &answered: s[1]} {
					*to = append(*to, strings.ReplaceAll(form, "%d", fmt.Sprint(10*n+i)))
				}
			}
			end := []string{"ok", "ok", "fail", "info"}[r.IntN(4)]
			fmt.Fprintf(&file, "{\"process\":%d,\"type\":\"invoke\",\"f\":\"txn\",\"value\":[%s]}\n", i, strings.Join(asked, ","))
			fmt.Fprintf(&file, "{\"process\":%d,\"type\":%q,\"f\":\"txn\",\"value\":[%s]}\n", i, end, strings.Join(answered, ","))
		}
		if err := os.WriteFile(path, []byte(file.String()), 0o600); err != nil {
			t.Fatal(err)
		}
		f, err := history.OpenFile(path)
		if err != nil {
			t.Fatal(err)
		}
		h, _, err := f.Read()
		l := txn.ReadAny(f)
		if err := f.Close(); err != nil {
			t.Fatal(err)
		}
		if err != nil || l == nil {
			t.Fatalf("not read: %v\n%s", err, &file)
		}
		want, wantErr := guessModel(operations.SurveyOf(h))
		got, gotErr := guessModel(l.Survey())
		if got.Name != want.Name || (gotErr == nil) != (wantErr == nil) {
			t.Fatalf("quickly %s (%v), by all operations %s (%v)\n%s", got.Name, gotErr, want.Name, wantErr, &file)
		}
		guessed[got.Name]++
	}
	t.Logf("%v", guessed)
	if len(guessed) < 3 {
		t.Errorf("only %v was guessed", guessed)
	}
}

// TestModelsAreDocumented checks that the documentation lists every model with
// all its operations.
func TestModelsAreDocumented(t *testing.T) {
	b, err := os.ReadFile("../../docs/checking.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range Models() {
		row := regexp.MustCompile("(?m)^\\| [^|]*`" + regexp.QuoteMeta(m.Name) + "`[^|]* \\|.*$").Find(b)
		if row == nil {
			t.Errorf("docs/checking.md has no row for %s", m.Name)
			continue
		}
		for _, f := range m.form().Names() {
			if !regexp.MustCompile("[`:]" + regexp.QuoteMeta(f) + "[` \\]]").Match(row) {
				t.Errorf("docs/checking.md does not say that %s has %s: %s", m.Name, f, row)
			}
		}
	}
}
