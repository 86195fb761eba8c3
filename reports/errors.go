package reports

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
)

type errorRow struct {
	Outcome     history.Kind
	Text        string
	Count       int
	First, Last string
	at          time.Duration
}

// digits matches numbers in errors, such as ports, processes and
// values. Errors that differ only in numbers are counted together.
var digits = regexp.MustCompile(`[0-9]+`)

const maxErrors = 20

// groupErrors counts errors by outcome and text. Errors that differ only in
// numbers count as the same error.
func groupErrors(ops *operationList) ([]errorRow, string) {
	type exact struct {
		outcome history.Kind
		text    string
	}
	groups, known := map[string]*errorRow{}, map[exact]*errorRow{}
	for _, o := range ops.all {
		if o.Done == nil || o.Done.Err == "" {
			continue
		}
		x := exact{o.Outcome(), o.Done.Err}
		g := known[x]
		if g == nil {
			key := x.outcome.String() + digits.ReplaceAllString(x.text, "#")
			g = groups[key]
			if g == nil {
				g = &errorRow{Outcome: x.outcome, Text: cutText(o.Err(), maxShown), First: humanize.Time(o.Start), at: o.Start}
				groups[key] = g
			}
			known[x] = g
		}
		g.Count++
		g.Last = humanize.Time(o.Start)
	}
	all := make([]errorRow, 0, len(groups))
	for _, g := range groups {
		all = append(all, *g)
	}
	slices.SortFunc(all, func(a, b errorRow) int {
		if a.Count != b.Count {
			return b.Count - a.Count
		}
		if a.at != b.at {
			return int(a.at - b.at)
		}
		return strings.Compare(a.Text, b.Text)
	})
	if n := len(all); n > maxErrors {
		return all[:maxErrors], fmt.Sprintf("Showing %d of %d kinds of errors, the most frequent first; history.jsonl has all.", maxErrors, n)
	}
	return all, ""
}
