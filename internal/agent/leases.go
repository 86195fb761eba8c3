package agent

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// leaseTime is how long an agent keeps faults in force without a message
	// from the harness. The faults are healed within 10 s of the last message.
	// On a loaded machine messages are slow, so the lease may grow up to
	// longestLease.
	leaseTime    = 8 * time.Second
	longestLease = time.Minute
	renewEvery   = time.Second
)

// Leases renews the leases of the agents of a cluster. Wait returns when all
// renewals have ended.
type Leases struct {
	sync.WaitGroup
	echo atomic.Int64 // in nanoseconds
}

// EchoTime returns how long the slowest renewal took since the previous call.
func (l *Leases) EchoTime() time.Duration { return time.Duration(l.echo.Swap(0)) }

// Start starts an agent's lease and renews it every second, as a sign that the
// harness is alive. The renewals continue until the context `alive` ends,
// because faults are healed after a run's context has ended. A renewal takes
// effect when it arrives at the agent. So the next renewal is sent without
// waiting for an answer. If answers are slow, the lease becomes longer.
func (l *Leases) Start(ctx, alive context.Context, a *Pipe) error {
	var slowest atomic.Int64
	renew := func(ctx context.Context) error {
		began := time.Now()
		length := min(max(leaseTime, 4*time.Duration(slowest.Load())), longestLease)
		err := a.Call(ctx, VerbLease, Lease{Millis: int(length.Milliseconds())}, nil)
		took := int64(time.Since(began))
		storeMax(&slowest, took)
		if err == nil {
			storeMax(&l.echo, took)
		}
		return err
	}
	if err := renew(ctx); err != nil {
		return err
	}
	l.Go(func() {
		tick := time.NewTicker(renewEvery)
		defer tick.Stop()
		for {
			select {
			case <-alive.Done():
				return
			case <-a.done:
				return
			case <-tick.C:
			}
			l.Go(func() {
				if err := renew(alive); err != nil && alive.Err() == nil && !a.IsGone() {
					a.log.Warn("could not renew an agent's lease", "agent", a.name, "err", err)
				}
			})
		}
	})
	return nil
}

func storeMax(most *atomic.Int64, n int64) {
	for old := most.Load(); n > old && !most.CompareAndSwap(old, n); old = most.Load() {
	}
}
