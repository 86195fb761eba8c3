package humanize

import (
	"fmt"
	"strings"
)

// Number returns a number with commas between its thousands, like 12,364.
func Number(n int) string {
	s := fmt.Sprint(n)
	first := 0 // index of the first digit
	if n < 0 {
		first = 1
	}
	for i := len(s) - 3; i > first; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

// Count returns a number with the name of the things that it counts,
// like "1 key" or "12,364 keys". thing is the name in the singular.
func Count(n int, thing string) string {
	switch {
	case n == 1:
	case strings.HasSuffix(thing, "s"):
		thing += "es"
	default:
		thing += "s"
	}
	return Number(n) + " " + thing
}
