package reports_test

import (
	"fmt"
	"testing"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/queue"
	"github.com/capstan-dev/capstan/checker/regular"
	"github.com/capstan-dev/capstan/internal/transcript"
	"github.com/capstan-dev/capstan/reports"
)

func TestFoundCountsAnomaliesWithoutAWitness(t *testing.T) {
	var r reports.Run
	r.Results.Checks = []checker.Result{
		{Verdict: checker.Invalid, Anomalies: []checker.Anomaly{{Kind: "lost-write"}, {Kind: "poll-skip"}}, Data: []byte(`{"found": {"lost-write": 506}}`)},
		{Verdict: checker.Invalid, Anomalies: []checker.Anomaly{{Kind: "G1c"}}, Data: []byte(`{"found": [], "counts": {"G1c": 7}}`)},
	}
	if got, want := reports.Found(r), "G1c (7), lost-write (506), poll-skip (1)"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestFoundCountsAllAnomaliesOfQueuesAndOfAllKeys(t *testing.T) {
	var enqueues, reads string
	for n := range 30 {
		enqueues += fmt.Sprintf("0 invoke enqueue %d\n0 ok enqueue %[1]d\n", n)
		reads += fmt.Sprintf("0 invoke read [%d,null]\n0 ok read [%[1]d,7]\n", n%2)
	}
	var r reports.Run
	r.Results.Checks = []checker.Result{
		checker.Run(t.Context(), queue.New(), transcript.Parse(t, enqueues+"0 invoke drain\n0 ok drain []")),
		checker.Run(t.Context(), regular.New(), transcript.Parse(t, reads)),
	}
	if got, want := reports.Found(r), "lost (30), phantom (30)"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
