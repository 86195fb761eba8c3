package harness_test

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/harness/catalog"
	"github.com/capstan-dev/capstan/plan"
)

// TestRenewedPromise checks that a run of an earlier release gets the promise of today, unless
// its promise was withdrawn during the run.
func TestRenewedPromise(t *testing.T) {
	p := plan.Default()
	p.Target, p.Workload, p.TimeLimit, p.Faults = "sim/raft", "register", 100*time.Millisecond, nil
	s, err := catalog.All().Resolve(p)
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(t.TempDir(), "run")
	run, err := s.Run(t.Context(), harness.Options{Dir: dir, VerdictOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	for withdrawn, want := range map[string]string{"": "linearizable", "a forced failover": ""} {
		run.Info.Format, run.Info.Claim, run.Info.ClaimWithdrawn = 0, "", withdrawn
		b, err := json.Marshal(run.Info)
		if err := errors.Join(err, os.WriteFile(filepath.Join(dir, "run.json"), b, 0o644)); err != nil {
			t.Fatal(err)
		}
		if r, err := catalog.All().Judge(t.Context(), dir, harness.Limits{}); err != nil || r.Info.Claim != want || r.Info.ClaimWithdrawn != withdrawn {
			t.Errorf("withdrawn by %q: the promise is %q, %v", withdrawn, r.Info.Claim, err)
		}
	}
}
