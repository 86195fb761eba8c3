package harness

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/history"
)

func TestAWitnessHasTheStatementsOfTheStoredHistory(t *testing.T) {
	stored, err := json.Marshal([]history.Event{{F: "txn"}, {Index: 1, F: "txn", Kind: history.OK, SQL: "BEGIN\nSELECT '1'"}})
	h := &history.History{}
	if err != nil || json.Unmarshal(stored, &h.Events) != nil {
		t.Fatalf("store and read %s: %v", stored, err)
	}
	results := []checker.Result{{Anomalies: []checker.Anomaly{{Events: []int{0, 1}}}}}
	addStatements(results, h)
	if got, want := results[0].Anomalies[0].SQL, []string{"T1 sent:", "  BEGIN", "  SELECT '1'"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
