// Package place says when and where a call was made: in which phase, on which side of a
// fault, and through which node. All measures group their calls by these places.
package place

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/capstan-dev/capstan/checker/phase"
	"github.com/capstan-dev/capstan/history"
)

// Changing is the stage while a fault is being injected or healed. Calls from this
// time say nothing about the fault.
const Changing = "while faults change"

// StageAt returns the stage of a time within a phase.
func StageAt(p *phase.Phase, t time.Duration) string {
	if p.Stage == phase.During && (t < p.Start || t >= p.Stop) {
		return Changing
	}
	return p.Stage
}

// StageRank gives the order of stages in reports. It is -1 for other names.
func StageRank(name string) int {
	return slices.Index([]string{phase.Whole, phase.Before, phase.During, Changing, phase.After}, name)
}

// Place is a node during one stage of a phase.
type Place struct {
	Phase             int // position in Timeline.Phases
	Stage, Side, Node string
}

// Index has figures of the type T for each place of a history.
type Index[T any] struct {
	*phase.Timeline
	// Changes makes Changing a stage of its own. Otherwise this time is part of its fault.
	Changes bool
	Entries []*Entry[T]
	known   []map[string]*Entry[T] // by twice the phase, plus 1 for Changing; then by node
}

// Entry is a place with its figures.
type Entry[T any] struct {
	Place
	Figures T
}

// NewIndex returns an index that has no entries yet.
func NewIndex[T any](h *history.History) *Index[T] {
	line := phase.Divide(h)
	return &Index[T]{Timeline: line, known: make([]map[string]*Entry[T], 2*len(line.Phases))}
}

// At returns the entry for a time and a node.
func (x *Index[T]) At(t time.Duration, node string) *Entry[T] {
	in := x.PhaseAt(t)
	stage, nodes := x.Phases[in].Stage, &x.known[2*in]
	if x.Changes && StageAt(&x.Phases[in], t) == Changing {
		stage, nodes = Changing, &x.known[2*in+1]
	}
	e := (*nodes)[node]
	if e == nil {
		if *nodes == nil {
			*nodes = map[string]*Entry[T]{}
		}
		e = &Entry[T]{Place: Place{in, stage, x.SideOf(in, node), node}}
		(*nodes)[node], x.Entries = e, append(x.Entries, e)
	}
	return e
}

// Places are grouped by these properties.
const (
	ByPhase = "phase" // its name is that of a stage
	BySide  = "side"
	ByFault = "fault" // one fault, and a side of it
	ByNode  = "node"
)

// Group has the figures of the places that share a property.
type Group[T any] struct {
	By, Name string
	Parts    []*T
	rank     int // among the groups with the same By
}

// Groups returns all groups in the order of reports. Only places during a fault have a side.
func (x *Index[T]) Groups() []*Group[T] {
	slices.SortFunc(x.Entries, func(a, b *Entry[T]) int { return cmp.Or(cmp.Compare(a.Phase, b.Phase), cmp.Compare(a.Node, b.Node)) })
	groups := map[[2]string]*Group[T]{}
	for i, e := range x.Entries {
		add := func(by, name string) *Group[T] {
			g := cmp.Or(groups[[2]string{by, name}], &Group[T]{By: by, Name: name})
			groups[[2]string{by, name}], g.Parts = g, append(g.Parts, &e.Figures)
			return g
		}
		add(ByPhase, e.Stage).rank = StageRank(e.Stage)
		if e.Stage == phase.During {
			add(BySide, e.Side)
			add(ByFault, x.Phases[e.Phase].Name+", "+e.Side).rank = i
		}
		if e.Node != "" {
			add(ByNode, e.Node)
		}
	}
	order := []string{ByPhase, BySide, ByFault, ByNode}
	return slices.SortedFunc(maps.Values(groups), func(a, b *Group[T]) int {
		return cmp.Or(slices.Index(order, a.By)-slices.Index(order, b.By), a.rank-b.rank, cmp.Compare(a.Name, b.Name))
	})
}

// Nodes returns the nodes that clients called, sorted by name.
func Nodes(h *history.History) []string {
	nodes := map[string]bool{"": true}
	for i := range h.Events {
		if e := &h.Events[i]; e.Process >= 0 && !nodes[e.Node] {
			nodes[e.Node] = true
		}
	}
	return slices.Sorted(maps.Keys(nodes))[1:]
}
