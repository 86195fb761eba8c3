package set

import (
	"testing"

	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
)

// TestCountAnswers checks the size that decides whether a history gets the complete search.
func TestCountAnswers(t *testing.T) {
	x := sets{adds: [][]int32{{0, 1, 2}, {3}}, log: &txnlog.Log{Mops: []txnlog.Mop{
		{Fun: txnlog.Set}, {Fun: txnlog.Set}, {Fun: txnlog.Set, Key: 1}, {Fun: txnlog.Add, Key: 1},
	}}}
	if got := x.countAnswers(); got != 7 {
		t.Errorf("got %d, want 7", got)
	}
}
