// Package phase divides a history into phases: before the faults, during each
// fault, and after it. During a fault, nodes can be on different sides. For
// example, a partition has two sides.
package phase

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
)

// These are the stages of a run. Each phase belongs to one of these stages.
const (
	Before = "before"
	During = "during faults"
	After  = "after heals"
	Whole  = "run"
)

// Phase is a part of the history.
type Phase struct {
	// Name is "before", "fault K NAME", "after fault K", or "run".
	Name  string        `json:"name"`
	Stage string        `json:"stage"`
	From  time.Duration `json:"from_ns"`
	To    time.Duration `json:"to_ns"`
	// Fault is the number of the fault during which this phase lasts, or after
	// which it begins. For the phase before the first fault, the number is 0.
	Fault int `json:"fault,omitempty"`
	// During a fault, Start is the time when the fault was in force, and Stop is
	// the time when the heal began.
	Start time.Duration `json:"start_ns,omitempty"`
	Stop  time.Duration `json:"stop_ns,omitempty"`
}

// Timeline holds the phases of a history, in order and without gaps.
type Timeline struct {
	Phases []Phase
	// Windows lists the faults in the order of their beginnings. Faults that
	// overlap are merged into one, because their effects on clients cannot be
	// separated.
	Windows []history.Window
}

// Divide returns the phases of a history.
func Divide(h *history.History) *Timeline {
	var last time.Duration
	for i := range h.Events {
		last = max(last, h.Events[i].Time)
	}
	windows := mergeOverlapping(slices.DeleteFunc(history.Windows(h), neverInjected))
	return &Timeline{phasesOf(windows, last), windows}
}

// neverInjected returns true if capstan gave up a fault before it changed
// anything, for example because no node said which one is the primary.
func neverInjected(w history.Window) bool {
	return !w.Foreign && w.StartErr != "" && w.Before+w.Proof == "" && len(w.Nodes)+len(w.Cut)+len(w.Links) == 0
}

// mergeOverlapping merges windows that overlap.
func mergeOverlapping(windows []history.Window) []history.Window {
	var out []history.Window
	for _, w := range windows {
		if n := len(out); n > 0 && w.Begin < out[n-1].End {
			out[n-1] = mergeWindows(out[n-1], w)
			continue
		}
		out = append(out, w)
	}
	return out
}

// mergeWindows merges two faults that overlap. The result lasts from the first
// start to the last heal. If a node is on different sides in the two faults, it
// gets the worse side.
func mergeWindows(a, b history.Window) history.Window {
	a.Fault += " + " + b.Fault
	a.Nodes = slices.Compact(slices.Sorted(slices.Values(slices.Concat(a.Nodes, b.Nodes))))
	a.Cut = slices.Concat(a.Cut, b.Cut)
	a.Events = slices.Concat(a.Events, b.Events)
	if len(b.Sides) > 0 {
		sides := maps.Clone(b.Sides)
		for n, s := range a.Sides {
			sides[n] = worseSide(s, sides[n])
		}
		a.Sides = sides
	}
	a.Begin, a.Start = min(a.Begin, b.Begin), min(a.Start, b.Start)
	a.Stop, a.End = max(a.Stop, b.Stop), max(a.End, b.End)
	a.Started, a.Stopped = a.Started && b.Started, a.Stopped && b.Stopped
	a.Proven, a.Healed = a.Proven && b.Proven, a.Healed && b.Healed
	return a
}

// worseSide returns the worse of two sides: the side from which fewer nodes can
// be reached.
func worseSide(a, b string) string {
	rank := []string{"", "others", "majority", "bridge", "minority"}
	if slices.Index(rank, a) > slices.Index(rank, b) {
		return a
	}
	return b
}

// phasesOf returns the phases before, during and after the windows.
func phasesOf(windows []history.Window, last time.Duration) []Phase {
	if len(windows) == 0 {
		return []Phase{{Name: Whole, Stage: Whole, To: last}}
	}
	out := []Phase{{Name: Before, Stage: Before, To: windows[0].Begin}}
	for i, w := range windows {
		next := last
		if i+1 < len(windows) {
			next = windows[i+1].Begin
		}
		end := max(w.End, w.Begin)
		out = append(out,
			Phase{Name: fmt.Sprintf("fault %d %s", w.ID, w.Fault), Stage: During, From: w.Begin, To: end, Fault: w.ID, Start: w.Start, Stop: w.Stop},
			Phase{Name: fmt.Sprintf("after fault %d", w.ID), Stage: After, From: end, To: max(next, end), Fault: w.ID})
	}
	return out
}

// PhaseAt returns the index of the phase that contains a time.
func (l *Timeline) PhaseAt(t time.Duration) int {
	i, _ := slices.BinarySearchFunc(l.Phases, t, func(p Phase, t time.Duration) int {
		if p.To <= t {
			return -1
		}
		return 1
	})
	return min(i, len(l.Phases)-1)
}

// SideOf returns the side of a node in a phase. Phase 2k+1 belongs to window k.
func (l *Timeline) SideOf(phase int, node string) string {
	if l.Phases[phase].Stage != During {
		return "all"
	}
	return l.Windows[(phase-1)/2].SideOf(node)
}

// FormatSpan returns the time between two events as text.
func FormatSpan(d time.Duration) string { return humanize.Gap(d) }
