package sqltables_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/internal/sqltables"
	"github.com/capstan-dev/capstan/workloads/txn"
)

// withForms returns a client whose dialect has the standard forms, and two that need an index.
func (s *script) withForms(levels map[string]string) *sqltables.Client {
	forms := sqltables.Forms{
		Reads: []sqltables.Read{
			{Name: "hash", SQL: "hash {t} {k}", Needs: "index {t}", Plan: "Hash"}, {Name: "gin", SQL: "gin {t} {k}", Plan: "GIN"},
		},
		Writes: append([]sqltables.Write{{Name: "upsert", Tries: []string{"upsert {t} {k} {next}"}}}, sqltables.StandardWrites()...),
		Append: "v+{e}", Explain: "explain ",
	}
	session := s.session()
	session.Lacks = func(error) bool { return false }
	return sqltables.New(session, sqltables.Dialect{Forms: forms}, levels)
}

func appendOne() []txn.Mop { return []txn.Mop{{F: "append", Key: 3, Value: 7}} }

func TestAWriteThatChangesNoRowFails(t *testing.T) {
	for _, form := range append(sqltables.StandardWrites(), sqltables.Write{Name: "upsert"}) {
		s := &script{found: map[string]int64{"": 0}}
		_, err := s.withForms(map[string]string{"forms": form.Name}).AppendTxn(t.Context(), appendOne())
		if !errors.Is(err, history.ErrNotApplied) || slices.Contains(s.said, "commit") {
			t.Errorf("%s: got %v after %q, want a failure and no commit", form.Name, err, s.said)
		}
	}
}

func TestSentHasTheStatementsOfOneCall(t *testing.T) {
	s := &script{rows: map[string][][]string{"SELECT": {{"1,2"}}}}
	c := s.withForms(map[string]string{"forms": "delete-insert", "index": "secondary"})
	if _, err := c.AppendTxn(t.Context(), appendOne()); err != nil {
		t.Fatal(err)
	}
	const want = `BEGIN
/* delete-insert */ SELECT v FROM lists WHERE sk = 3 FOR UPDATE
/* delete-insert */ DELETE FROM lists WHERE sk = 3
/* delete-insert */ INSERT INTO lists (pk, sk, nk, v) VALUES (3, 3, 3, '1,2,7')
COMMIT`
	if got, again := c.Sent(), c.Sent(); got != want || again != "" {
		t.Errorf("sent\n%s\nand then %q, want\n%s\nand then nothing", got, again, want)
	}
}

func TestARolledBackWriteIsRepeatedUnlessReadsAreDirty(t *testing.T) {
	for isolation, wantSome := range map[string]bool{"serializable": true, "read-uncommitted": false} {
		const calls = 30
		s := &script{}
		c := s.withForms(map[string]string{"forms": "rolled-back", "isolation": isolation})
		for range calls {
			if _, err := c.AppendTxn(t.Context(), appendOne()); err != nil {
				t.Fatal(err)
			}
		}
		said := strings.Join(s.said, "\n")
		writes, undone := strings.Count(said, "upsert"), strings.Count(said, "ROLLBACK TO")
		if writes-undone != calls || (undone > 0) != wantSome {
			t.Errorf("%s: %d writes, %d undone; want %d that stay, and some undone: %t", isolation, writes, undone, calls, wantSome)
		}
	}
}

func TestAnotherPlanBlamesOnlyTheReadsOfTheRun(t *testing.T) {
	s := &script{rows: map[string][][]string{"explain": {{"Seq Scan"}}}}
	err := s.withForms(map[string]string{"forms": "hash+upsert"}).PrepareForms(t.Context())
	var lacks *targets.LacksError
	if !errors.As(err, &lacks) || lacks.Field != "level.forms" || !slices.Equal(lacks.Values, []string{"hash"}) {
		t.Errorf("got %v, want that the server lacks hash, and no word about gin", err)
	}
}
