package load

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestEachCallHasItsOwnTimeLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limits := &timeouts{runtime: RealTime(), parent: t.Context(), limit: time.Second}
		defer limits.close()
		first, cancel := limits.next()
		stop := context.AfterFunc(first, func() { t.Error("a function ran after it was stopped") })
		time.Sleep(900 * time.Millisecond)
		stop()
		cancel()
		<-first.Done()
		if !errors.Is(first.Err(), context.Canceled) {
			t.Errorf("after its call: got %v, want a cancelled context", first.Err())
		}
		for range 2 { // the timer must also work after it has fired
			began := time.Now()
			ctx, cancel := limits.next()
			derived, release := context.WithCancel(ctx)
			<-derived.Done()
			if took := time.Since(began); took != time.Second || !errors.Is(derived.Err(), context.DeadlineExceeded) {
				t.Errorf("got %v after %v, want the deadline after 1s", derived.Err(), took)
			}
			release()
			cancel()
		}
	})
}

func TestCallsEndWithTheirParent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		parent, end := context.WithCancel(t.Context())
		limits := &timeouts{runtime: RealTime(), parent: parent, limit: time.Hour}
		defer limits.close()
		time.AfterFunc(time.Second, end)
		for _, call := range []string{"in flight", "later"} {
			ctx, cancel := limits.next()
			<-ctx.Done()
			if !errors.Is(ctx.Err(), context.Canceled) {
				t.Errorf("call %s: got %v, want it cancelled", call, ctx.Err())
			}
			cancel()
		}
	})
}
