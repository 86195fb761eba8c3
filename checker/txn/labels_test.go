package txn_test

import (
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/txn"
	"github.com/capstan-dev/capstan/internal/transcript"
)

func TestLabelsOfAPicture(t *testing.T) {
	c, err := txn.NewListAppend("serializable")
	if err != nil {
		t.Fatal(err)
	}
	res := checker.Run(t.Context(), c, transcript.Parse(t, `
		0 ok txn [["append",8,1],["append",8,2]]
		1 ok txn [["append",8,3],["append",9,4]]
		2 ok txn [["r",8,[1,2]],["r",9,[4]]]`))
	for _, label := range []string{`"8: 2 → 3"`, `"9: 4"`} {
		if !strings.Contains(string(res.Data), label) {
			t.Errorf("no label %s in %s", label, res.Data)
		}
	}
}
