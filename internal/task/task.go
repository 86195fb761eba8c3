// Package task runs functions side by side, and lets them sleep.
package task

import (
	"context"
	"errors"
	"sync"
	"time"
)

// All runs all functions in parallel and joins their errors.
func All(fs ...func() error) error {
	return Each(fs, func(f func() error) error { return f() })
}

// Each calls f for all elements in parallel and joins the errors.
func Each[T any](all []T, f func(T) error) error {
	errs := make([]error, len(all))
	var wg sync.WaitGroup
	for i, x := range all {
		wg.Go(func() { errs[i] = f(x) })
	}
	wg.Wait()
	return errors.Join(errs...)
}

// Sleep waits for the time d. It returns an error if ctx ends first.
func Sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-t.C:
		return nil
	}
}
