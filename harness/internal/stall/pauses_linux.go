package stall

import (
	"time"

	"golang.org/x/sys/unix"
)

// sinceBoot returns the time since the machine was started. This time includes
// the time in which the machine was suspended.
func sinceBoot(running time.Duration) time.Duration {
	var t unix.Timespec
	if unix.ClockGettime(unix.CLOCK_BOOTTIME, &t) != nil {
		return running
	}
	return time.Duration(t.Nano())
}
