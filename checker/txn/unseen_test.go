package txn_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/txn"
	"github.com/capstan-dev/capstan/internal/transcript"
)

// TestEachUnseenAppend has many appends to x that no read returns. One of their transactions also
// appends to y. A reader sees this, but not the append to x. The places of the two
// transactions must not matter.
func TestEachUnseenAppend(t *testing.T) {
	c, err := txn.NewListAppend("serializable")
	if err != nil {
		t.Fatal(err)
	}
	const writers = 10
	for _, reader := range []int{0, writers / 2, writers} {
		for seen := range writers {
			var all []string
			for w := range writers {
				all = append(all, fmt.Sprintf(`["append","x",%d]`, w))
			}
			all[seen] += `,["append","y",1]`
			var calls, answers string
			for p, steps := range slices.Insert(all, reader, `["r","x",[]],["r","y",[1]]`) {
				calls += fmt.Sprintf("%d invoke txn [%s]\n", p, steps)
				answers += fmt.Sprintf("%d ok txn [%s]\n", p, steps)
			}
			res := checker.Run(t.Context(), c, transcript.Parse(t, calls+answers))
			if res.Verdict != checker.Invalid || !strings.Contains(transcript.Kinds(res), "G-single-item") {
				t.Errorf("reader %d, writer %d: %v, %s", reader, seen, res.Verdict, res.Reason)
			}
		}
	}
}

// TestReaderWithAnUnseenAppend checks that a transaction does not depend on itself.
func TestReaderWithAnUnseenAppend(t *testing.T) {
	c, err := txn.NewListAppend("serializable")
	if err != nil {
		t.Fatal(err)
	}
	text := `0 ok txn [["r","x",[]],["append","x",0]]`
	for w := 1; w < 10; w++ {
		text += fmt.Sprintf("\n"+`%d ok txn [["append","x",%[1]d]]`, w)
	}
	if res := checker.Run(t.Context(), c, transcript.Parse(t, text)); res.Verdict != checker.Valid {
		t.Errorf("%v: %s", res.Verdict, res.Reason)
	}
}

// TestIntermediateReadOfARepeatedElement checks that the text names the append that was
// overwritten, although the list ends with another element.
func TestIntermediateReadOfARepeatedElement(t *testing.T) {
	c, err := txn.NewListAppend("read-committed")
	if err != nil {
		t.Fatal(err)
	}
	res := checker.Run(t.Context(), c, transcript.Parse(t, `0 ok txn [["append","x",1]]
1 ok txn [["append","x",2],["append","x",3]]
2 ok txn [["r","x",[1,2,1]]]`))
	at := slices.IndexFunc(res.Anomalies, func(a checker.Anomaly) bool { return a.Kind == "G1b" })
	if at < 0 || !strings.Contains(res.Anomalies[at].Text, "append of 2, which that transaction itself overwrote") {
		t.Errorf("%+v", res.Anomalies)
	}
}
