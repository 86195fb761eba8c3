package nemesis

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/cluster"
)

// outOfTime is a runtime in which no time is left to wait.
type outOfTime struct{ cluster.Runtime }

func (outOfTime) Now() time.Duration                         { return 0 }
func (outOfTime) Sleep(context.Context, time.Duration) error { return context.DeadlineExceeded }

// TestNoChangeWhileAnotherFaultWorks checks changes that wait in vain for another one.
func TestNoChangeWhileAnotherFaultWorks(t *testing.T) {
	b := NewReconciler(&cluster.Cluster{}, outOfTime{})
	b.tryLock(areaProcs)
	for _, err := range []error{b.Apply(t.Context(), 1, DesiredState{Procs: map[string]ProcessState{"n1": Killed}}), b.HealAll(t.Context())} {
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v", err)
		}
	}
	if b.tryLock(areaProcs) || !b.tryLock(areaLinks) {
		t.Error("the locks have changed")
	}
}
