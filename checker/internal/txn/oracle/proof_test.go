package oracle_test

import (
	"context"
	"slices"
	"testing"

	"github.com/capstan-dev/capstan/checker/internal/txn/explain"
	"github.com/capstan-dev/capstan/checker/internal/txn/infer"
	"github.com/capstan-dev/capstan/checker/internal/txn/infer/wr"
	"github.com/capstan-dev/capstan/checker/internal/txn/oracle"
	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
	"github.com/capstan-dev/capstan/checker/simulate"
	"github.com/capstan-dev/capstan/checker/txn"
)

func registers(l *txnlog.Log) (*infer.Inference, error) { return wr.Infer(l, wr.Options{}) }

// TestProofs checks histories that are too large for the oracle. For each
// refuted model, the checker must name a few transactions that prove this. They
// are few enough for the oracle, which must confirm the proof.
func TestProofs(t *testing.T) {
	invalid, proofs := 0, 0
	for _, level := range []string{"serializable", "strong-snapshot-isolation"} {
		for seed := uint64(101); seed <= 125; seed++ {
			o := simulate.Default()
			o.Workload, o.Isolation, o.Seed = simulate.RWRegister, level, seed
			o.Transactions, o.Keys, o.Processes = 60, 4, 6
			l, err := txnlog.FromHistory(recordHistory(generateEvents(t, o), o.Workload))
			if err != nil {
				t.Fatal(err)
			}
			out, err := txn.Check(context.Background(), l, registers, "strict-serializable")
			if err != nil || len(out.Open) > 0 {
				t.Fatalf("%s, seed %d: %v, open: %v", level, seed, err, out.Open)
			}
			if len(out.Anomalies) > 0 {
				invalid++
			}
			for _, a := range out.Anomalies {
				txns := explain.Transactions(a)
				if !a.Assumes || len(txns) > 8 {
					continue
				}
				if len(txns) == 0 {
					t.Errorf("%s, seed %d: nothing shows that %s is refuted", level, seed, a.Models)
				}
				slices.Sort(txns)
				proofs++
				if allowed, known := oracle.New(txnlog.Subset(l, txns)).Allows()[a.Models[0]]; known && allowed {
					t.Errorf("%s, seed %d: %s is refuted by %v, which it allows", level, seed, a.Models, txns)
				}
			}
		}
	}
	if invalid != 45 || proofs < 40 {
		t.Errorf("%d histories were refuted, by %d proofs: want 45, and 40 proofs", invalid, proofs)
	}
}
