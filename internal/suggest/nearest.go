// Package suggest finds the name that a user most likely meant.
package suggest

import (
	"fmt"
	"strings"
)

// Nearest returns the name with the smallest edit distance to the text `want`,
// regardless of upper and lower case.
// Nearest returns "" if no name is close enough to be a likely typing error.
func Nearest(want string, names []string) string {
	best, dist := "", max(2, len(want)/3)+1
	for _, n := range names {
		if len(want)-len(n) >= dist { // this saves much time for a long text
			continue
		}
		if d := distance(strings.ToLower(want), strings.ToLower(n)); d < dist {
			best, dist = n, d
		}
	}
	return best
}

// Hint returns ` (did you mean "NAME"?)`, or "" if no name is close enough.
func Hint(want string, names []string) string {
	if n := Nearest(want, names); n != "" && want != "" {
		return fmt.Sprintf(" (did you mean %q?)", n)
	}
	return ""
}

// HintOrAll returns the hint, or a list of all names if no name is close
// enough.
func HintOrAll(want string, names []string) string {
	if hint := Hint(want, names); hint != "" {
		return hint
	}
	return "; there are: " + strings.Join(names, ", ")
}

// distance returns the Levenshtein distance in bytes.
func distance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diag := row[0]
		row[0] = i + 1
		for j := range len(b) {
			cost := 1
			if a[i] == b[j] {
				cost = 0
			}
			diag, row[j+1] = row[j+1], min(diag+cost, row[j]+1, row[j+1]+1)
		}
	}
	return row[len(b)]
}
