package txn

import (
	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/workloads"
)

// Check returns the checker for the histories of WR.
//
// Deprecated: RWRegister needs only the name of a model.
type Check func() (checker.Checker, error)

// WR is like RWRegister, with another checker.
//
// Deprecated: Use RWRegister.
func WR(check Check) workloads.Workload {
	w := RWRegister("").(*workload)
	w.check = check
	return w
}
