// Package humanize writes names, numbers, processes and times in the same way for all witnesses and reports.
package humanize

import (
	"fmt"
	"time"
)

// Process returns a text like "process 3 on n1". node may be empty.
func Process(number int, node string) string { return on(fmt.Sprintf("process %d", number), node) }

// Client is like Process, for a process that has a name.
func Client(name, node string) string { return on("client "+Name(name), node) }

func on(who, node string) string {
	if node == "" {
		return who
	}
	return who + " on " + Name(node)
}

// Time returns a text like "2.000 s".
func Time(t time.Duration) string { return PreciseTime(t, 3) }

// PreciseTime is like Time, with another number of decimals.
func PreciseTime(t time.Duration, decimals int) string {
	return fmt.Sprintf("%.*f s", decimals, t.Seconds())
}

// Gap returns the time between two events of a witness. It is never rounded to 0.
func Gap(d time.Duration) string {
	switch {
	case d >= time.Second:
		return Time(d)
	case d >= time.Millisecond:
		return fmt.Sprintf("%.1f ms", float64(d)/1e6)
	case d >= time.Microsecond:
		return fmt.Sprintf("%.1f µs", float64(d)/1e3)
	}
	return fmt.Sprintf("%d ns", d)
}

// Duration returns a measured duration, like a latency, with about three digits.
func Duration(d time.Duration) string {
	switch {
	case d >= 10*time.Second:
		return PreciseTime(d, 1)
	case d >= time.Second:
		return PreciseTime(d, 2)
	case d >= time.Millisecond:
		return fmt.Sprintf("%.2f ms", float64(d)/1e6)
	}
	return fmt.Sprintf("%d µs", d.Microseconds())
}
