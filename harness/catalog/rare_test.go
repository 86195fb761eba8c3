package catalog_test

import (
	"testing"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/txn"
	"github.com/capstan-dev/capstan/workloads/counter"
	"github.com/capstan-dev/capstan/workloads/lock"
	"github.com/capstan-dev/capstan/workloads/set"
)

// TestRareHistories is like TestVerdicts, for histories that simulated systems do not produce.
func TestRareHistories(t *testing.T) {
	lists, err := txn.NewListAppend("serializable")
	if err != nil {
		t.Fatal(err)
	}
	testVerdicts(t, map[string]checker.Checker{
		"append":  lists,
		"counter": counter.NewChecker(counter.Options{}),
		"set":     set.NewChecker(set.Options{}),
		"lock":    lock.NewExclusion(lock.ExclusionOptions{Lease: 8 * time.Millisecond}),
		"lists":   lock.NewProtected(),
	}, "testdata/rare.txt")
}
