// Package finalread defines the end of a history: which reads are final, and what they prove
// about a write. The verdicts about sets and counters, and the counts of lost writes, use it.
package finalread

import (
	"cmp"
	"slices"
	"time"

	"github.com/capstan-dev/capstan/history"
)

// Moment orders events by time, and at equal times by index.
type Moment struct {
	At    time.Duration
	Index int
}

// MomentOf returns the moment of an event.
func MomentOf(e *history.Event) Moment { return Moment{e.Time, e.Index} }

// Compare returns -1 if m is before n, 1 if it is after n, and else 0.
func (m Moment) Compare(n Moment) int {
	return cmp.Or(cmp.Compare(m.At, n.At), cmp.Compare(m.Index, n.Index))
}

// Before reports whether m is before n.
func (m Moment) Before(n Moment) bool { return m.At < n.At || m.At == n.At && m.Index < n.Index }

// Later returns the later of two moments.
func Later(m, n Moment) Moment {
	if m.Before(n) {
		return n
	}
	return m
}

// Healed returns when the last heal was complete. If the end of the history is missing, no
// read is certainly the last one, and the time is history.Forever.
func Healed(h *history.History) Moment {
	if h.Cut {
		return Moment{At: history.Forever}
	}
	healed := Moment{Index: -1}
	for _, w := range history.Windows(h) {
		if w.Stopped {
			healed = Later(healed, Moment{w.End, -1})
		}
	}
	return healed
}

// Read is a read that was answered.
type Read struct {
	Node    string
	Process int
	Begun   Moment
}

// End describes the last reads of one object. The last read through a node is final if it
// began when the object was quiet. Without a node, each process has a last read.
type End struct {
	// Finals are the positions of the final reads, in the order in which they began. Earlier
	// are those of the last reads through nodes that are not final.
	Finals, Earlier []int
	// Unread lists the nodes that could be read, but have no final read.
	Unread []string
}

// EndOf finds the final reads. The object is quiet after the last heal, the last
// acknowledgement of an update, and the last invocation of an update without an answer.
// readable is the result of history.Readable.
func EndOf(reads []Read, quiet Moment, readable []string) (e End) {
	last := map[Read]int{}
	for i, r := range reads {
		place := Read{Node: r.Node}
		if r.Node == "" {
			place.Process = r.Process
		}
		if before, known := last[place]; !known || reads[before].Begun.Before(r.Begun) {
			last[place] = i
		}
	}
	for _, i := range last {
		if quiet.Before(reads[i].Begun) {
			e.Finals = append(e.Finals, i)
		} else if reads[i].Node != "" { // a process may just have ended early
			e.Earlier = append(e.Earlier, i)
		}
	}
	for _, list := range [][]int{e.Finals, e.Earlier} {
		slices.SortFunc(list, func(a, b int) int { return reads[a].Begun.Compare(reads[b].Begun) })
	}
	for _, node := range readable {
		if i, known := last[Read{Node: node}]; !known || !quiet.Before(reads[i].Begun) {
			e.Unread = append(e.Unread, node)
		}
	}
	return e
}

// IsKnown reports whether there is a final read through each node, and at least one in all.
func (e *End) IsKnown() bool { return len(e.Finals) > 0 && len(e.Unread) == 0 }

// Fate is what became of an element that was known to be in a set, or of a value of a register.
type Fate uint8

const (
	// Unknown means that there is no final read.
	Unknown Fate = iota
	// Kept means that all final reads have the element.
	Kept
	// Stale means that some replica was late: a read lacks the element, but a final read
	// has it, or a read that returned later.
	Stale
	// PossiblyLost means that no final read has the element, but some node was not read.
	PossiblyLost
	// Lost means that all nodes were read, and none has the element.
	Lost
)

// FateOf returns the fate of an element that `held` final reads have. seenLater is true if
// a read with the element returned after the last read without it began.
func (e *End) FateOf(held int, seenLater bool) Fate {
	switch {
	case held > 0 && held == len(e.Finals):
		return Kept
	case held > 0 || seenLater:
		return Stale
	case len(e.Finals) == 0:
		return Unknown
	case len(e.Unread) > 0:
		return PossiblyLost
	}
	return Lost
}
