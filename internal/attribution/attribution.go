// Package attribution finds the faults that a witness belongs to. It uses only
// times, so it names suspects and proves no cause.
package attribution

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
)

// lag is how long before a fault a write may still be on its way to the replicas
// or to the disk.
const lag = 2 * time.Second

// Suspects holds the faults of a witness, and how they relate to its events.
type Suspects struct {
	Faults []history.Window
	// Lead is the time from the first event to the beginning of the only fault. It
	// is 0 unless the fault began shortly after this event.
	Lead time.Duration
	// Between is true if the faults only lie somewhere between the events.
	Between bool
	// Early is true if the event happened while the faults were being injected.
	Early bool
}

// Find returns the suspects for events at the given times, which are sorted. These
// are the faults at the last event that has any. Otherwise it is the fault that
// began shortly after the first event, or else all faults between the events.
func Find(windows []history.Window, times []time.Duration) Suspects {
	if len(times) == 0 {
		return Suspects{}
	}
	for _, t := range slices.Backward(times) {
		if found := inForce(windows, t, t); len(found) > 0 {
			return Suspects{Faults: found, Early: !slices.ContainsFunc(found, func(w history.Window) bool { return w.Start <= t })}
		}
	}
	found := inForce(windows, times[0], times[len(times)-1])
	if len(found) > 0 && found[0].Begin-times[0] <= lag {
		return Suspects{Faults: found[:1], Lead: found[0].Begin - times[0]}
	}
	return Suspects{Faults: found, Between: true}
}

// inForce returns the faults that overlap a period. Other tools do not tell
// whether their faults worked, so those always count.
func inForce(windows []history.Window, from, to time.Duration) (found []history.Window) {
	for _, w := range windows {
		if w.Begin <= to && from <= w.End && w.StartErr == "" && (w.Foreign || w.Force() == history.InForce) {
			found = append(found, w)
		}
	}
	return found
}

// maxNamed is the greatest number of faults that a sentence names.
const maxNamed = 3

// String returns a sentence about the suspects, or "" if there are none.
func (s Suspects) String() string {
	var named []string
	for _, w := range s.Faults[:min(len(s.Faults), maxNamed)] {
		text := w.Fault + " was in force from " + humanize.Time(w.Start)
		if w.Stopped {
			text += " to " + humanize.Time(w.Stop)
		}
		named = append(named, text)
	}
	text := strings.Join(named, "; fault ")
	if more := len(s.Faults) - maxNamed; more > 0 {
		text += fmt.Sprintf("; and %d more", more)
	}
	switch {
	case text == "":
		return ""
	case s.Between:
		return "Between these operations, fault " + text + "."
	case s.Early:
		return fmt.Sprintf("Fault %s; its injection began at %s.", text, humanize.Time(s.Faults[0].Begin))
	case s.Lead > 0:
		return fmt.Sprintf("Fault %s; it began %s after the first of these operations.", text, humanize.Time(s.Lead))
	}
	return "Fault " + text + "."
}
