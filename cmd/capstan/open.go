package main

import (
	"context"
	"errors"
	"os"
	"time"

	"github.com/capstan-dev/capstan/history"
)

var errOpenTimeout = errors.New("the time ran out before the end of the file; --timeout gives more")

// openHistory unpacks or copies a history within a time limit. The default limit does not apply
// to a pipe, because its writer may be a test that runs for hours.
func openHistory(ctx context.Context, path string, timeout time.Duration, isDefault bool) (*history.File, error) {
	info, err := os.Stat(path)
	if path == history.Stdin {
		info, err = os.Stdin.Stat()
	}
	if isDefault && err == nil && !info.Mode().IsRegular() {
		return history.OpenFileContext(ctx, path)
	}
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, errOpenTimeout)
	defer cancel()
	return history.OpenFileContext(ctx, path)
}
