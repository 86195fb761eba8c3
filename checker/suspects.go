package checker

import (
	"slices"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/attribution"
)

// nameFaults adds to each witness the faults that it belongs to, unless its
// checker has named one already.
func (r *Result) nameFaults(h *history.History) {
	anomalies := r.Anomalies
	if len(anomalies) == 0 || h == nil || h.Timeless() {
		return
	}
	windows := history.Windows(h)
	if len(windows) == 0 {
		return
	}
	timeOf := map[int]time.Duration{}
	for _, a := range anomalies {
		for _, index := range a.Events {
			timeOf[index] = 0
		}
	}
	for i := range h.Events {
		if _, wanted := timeOf[h.Events[i].Index]; wanted {
			timeOf[h.Events[i].Index] = h.Events[i].Time
		}
	}
	for i := range anomalies {
		a := &anomalies[i]
		if slices.ContainsFunc(windows, func(w history.Window) bool { return strings.Contains(a.Text, " "+w.Fault+" ") }) {
			continue
		}
		var times []time.Duration
		for _, index := range a.Events {
			times = append(times, timeOf[index])
		}
		slices.Sort(times)
		if text := attribution.Find(windows, times).String(); text != "" {
			text = strings.TrimSuffix(a.Text, ".") + ". " + text
			if lead, quoted := strings.CutSuffix(r.Reason, a.Text); quoted {
				r.Reason = lead + text
			}
			a.Text = text
		}
	}
}
