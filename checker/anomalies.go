package checker

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
)

// Finds collects the anomalies that a checker finds. Finds counts all anomalies
// of each kind, but describes only the first few.
type Finds struct {
	Counts    map[string]int
	Anomalies []Anomaly
}

// maxDescribed is the maximum number of anomalies of one kind that are described.
const maxDescribed = 5

// Add counts an anomaly with its events, some of which may be nil. Add calls
// the function `text` only if it needs the description.
func (f *Finds) Add(kind string, text func() string, events ...*history.Event) {
	if f.Counts == nil {
		f.Counts = map[string]int{}
	}
	f.Counts[kind]++
	if f.Counts[kind] > maxDescribed {
		return
	}
	a := Anomaly{Kind: kind, Events: []int{}, Text: text()}
	for _, e := range events {
		if e != nil {
			a.Events = append(a.Events, e.Index)
		}
	}
	slices.Sort(a.Events)
	a.Events = slices.Compact(a.Events)
	f.Anomalies = append(f.Anomalies, a)
}

// Result returns Invalid if there is an anomaly, and otherwise Valid with the
// given reason. `data` holds the figures of the check.
func (f *Finds) Result(reason string, data any) (Result, error) {
	r := Result{Reason: reason, Anomalies: f.Anomalies}
	if len(f.Anomalies) > 0 {
		r.Verdict, r.Reason = Invalid, f.Anomalies[0].Text
	}
	var err error
	r.Data, err = json.Marshal(data)
	if err != nil {
		return r, fmt.Errorf("encode figures: %w", err)
	}
	return r, nil
}

// Totals returns the number of anomalies of each kind. Most checks describe only the first
// ones, and count all in their data, in the field "found" or "counts".
func (r Result) Totals() map[string]int {
	var all struct{ Found, Counts map[string]int }
	_ = json.Unmarshal(r.Data, &all) // other data has no totals
	totals := map[string]int{}
	for _, a := range r.Anomalies {
		totals[a.Kind]++
	}
	for kind, n := range totals {
		totals[kind] = max(n, all.Found[kind], all.Counts[kind])
	}
	return totals
}

// DescribeProcess returns text that names the process of an event, and its node
// if it has one.
func DescribeProcess(e *history.Event) string { return humanize.Process(e.Process, e.Node) }

// FormatTime returns a time in seconds, like "2.000 s".
func FormatTime(d time.Duration) string { return humanize.Time(d) }
