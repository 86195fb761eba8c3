package harness

import (
	"fmt"
	"strings"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/history"
)

// maxStatementLines is the length after which a witness gets the statements of no further transaction.
const maxStatementLines = 100

// addStatements gives each witness the statements that its transactions sent. In the history of a run,
// the index of an event is its position.
func addStatements(results []checker.Result, h *history.History) {
	for _, r := range results {
		for i := range r.Anomalies {
			a := &r.Anomalies[i]
			for _, index := range a.Events {
				if index < 0 || index >= len(h.Events) || h.Events[index].Index != index || h.Events[index].SQL == "" {
					continue
				}
				if len(a.SQL) > maxStatementLines {
					a.SQL = append(a.SQL, "The history has the statements of the other transactions.")
					break
				}
				a.SQL = append(a.SQL, fmt.Sprintf("T%d sent:", index))
				for line := range strings.SplitSeq(h.Events[index].SQL, "\n") {
					a.SQL = append(a.SQL, "  "+line)
				}
			}
		}
	}
}
