//go:build !linux

package stall

import (
	"time"
)

// sinceBoot returns the given time, because there is no clock that also runs
// while the machine is suspended.
func sinceBoot(running time.Duration) time.Duration { return running }
