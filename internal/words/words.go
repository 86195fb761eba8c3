// Package words writes processes and times in the same way for all witnesses and reports.
package words

import (
	"fmt"
	"time"
)

// Process returns a text like "process 3 on n1". node may be empty.
func Process(number int, node string) string {
	if node == "" {
		return fmt.Sprintf("process %d", number)
	}
	return fmt.Sprintf("process %d on %s", number, node)
}

// Time returns a text like "2.000 s".
func Time(t time.Duration) string { return PreciseTime(t, 3) }

// PreciseTime is like Time, with another number of decimals.
func PreciseTime(t time.Duration, decimals int) string {
	return fmt.Sprintf("%.*f s", decimals, t.Seconds())
}
