package lostwrites

import (
	"context"
	"slices"
	"sort"
	"time"

	"github.com/capstan-dev/capstan/checker/internal/place"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/finalread"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

// meter collects the figures of all keys, one after the other. Operations are numbered as
// in history.Table.
type meter struct {
	*history.Table
	ctx      context.Context
	o        Options
	nodes    []string // sorted
	readable []string // the nodes that could be read at the end
	healed   finalread.Moment
	places   *place.Index[Group]
	found    [len(kindNames)][]Finding // the earliest ones, sorted by time
	r        Report

	key   int
	names *jsonvalue.Names // of its values
	quiet finalread.Moment
}

type kind int

const (
	lost kind = iota
	resurrected
	duplicated
	forked
)

var kindNames = [...]string{Lost, Resurrected, Duplicated, Forked}

const never = history.Forever

// maxListed is the maximum number of final reads that a witness lists.
const maxListed = 9

// write says how a value got into a register or a set.
type write struct {
	value, op int32               // op is -1 if nobody wrote the value
	ack       time.Duration       // when it was first acknowledged, or never
	at        time.Duration       // the time of its findings
	place     *place.Entry[Group] // nil if nobody wrote the value
	counted   [len(kindNames)]bool
}

func unwritten(value int) write { return write{value: int32(value), op: -1, ack: never} }

func (m *meter) call(op int32) history.Pair { return m.Pair(m.key, int(op)) }

func (m *meter) who(op int32) string {
	e := m.call(op).Invoke
	return humanize.Process(e.Process, e.Node)
}

// nodeOf returns the position of an operation's node in m.nodes, if it has one.
func (m *meter) nodeOf(op int32) (int, bool) {
	return slices.BinarySearch(m.nodes, m.call(op).Invoke.Node)
}

// addUpdate notes an operation that may have written a value. Of several such operations,
// the one that was acknowledged first counts.
func (m *meter) addUpdate(w *write, op int32) {
	p := m.call(op)
	last, ack := p.Invoke, never
	if p.Outcome() == history.OK {
		last, ack = p.Complete, p.Complete.Time
	}
	m.quiet = finalread.Later(m.quiet, finalread.MomentOf(last))
	if w.op < 0 || ack < w.ack {
		w.op, w.ack, w.at, w.place = op, ack, last.Time, m.places.At(last.Time, p.Invoke.Node)
	}
}

// endOf finds the final ones among some answered reads, and says when the last of them began.
func (m *meter) endOf(reads []int32) (end finalread.End, last finalread.Moment) {
	all := make([]finalread.Read, len(reads))
	for i, op := range reads {
		e := m.call(op).Invoke
		all[i] = finalread.Read{Node: e.Node, Process: e.Process, Begun: finalread.MomentOf(e)}
	}
	end = finalread.EndOf(all, m.quiet, m.readable)
	if len(end.Finals) == 0 {
		return end, finalread.Moment{At: never}
	}
	return end, all[end.Finals[len(end.Finals)-1]].Begun
}

// countAcknowledged counts an acknowledged write, after it was decided whether it is lost.
func (m *meter) countAcknowledged(w *write, seen, isLost bool) {
	g, event := &w.place.Figures, m.call(w.op).Invoke.Index
	g.Acknowledged++
	if seen {
		g.Seen++
	}
	if isLost {
		m.r.Lost = append(m.r.Lost, event)
	} else if !seen {
		m.r.Unseen = append(m.r.Unseen, event)
	}
}

// countKey counts a key that has acknowledged writes.
func (m *meter) countKey(endIsKnown bool) {
	m.r.Keys++
	if !endIsKnown {
		m.r.Unsettled++
	}
}

// witness returns the text of a finding and its operations. Among these, -1 means none.
type witness func() (string, []int32)

// count counts a finding, unless the write has one of this kind. A finding without a
// witness is only possible.
func (m *meter) count(k kind, w *write, why witness) {
	if w.counted[k] {
		return
	}
	w.counted[k] = true
	g := &m.r.All
	if w.place != nil {
		g = &w.place.Figures
	}
	if why == nil {
		*[]*int{&g.Possible.Lost, &g.Possible.Resurrected, &g.Possible.Duplicated}[k]++
		return
	}
	*[]*int{&g.Lost, &g.Resurrected, &g.Duplicated, &g.Forked}[k]++
	found := m.found[k]
	if at := sort.Search(len(found), func(i int) bool { return found[i].At > w.at }); at < maxFound {
		m.found[k] = slices.Insert(found[:min(len(found), maxFound-1)], at, m.describe(k, w, why))
	}
}

// onlyIf returns a witness if it is certain, and otherwise none.
func onlyIf(certain bool, why witness) witness {
	if certain {
		return why
	}
	return nil
}

func (m *meter) describe(k kind, w *write, why witness) Finding {
	text, ops := why()
	f := Finding{Kind: kindNames[k], Key: m.Keys[m.key], Value: m.names.Text(w.value), At: w.at, Text: text}
	if k == lost {
		f.Text = m.describeWrite(w) + " was acknowledged at " + humanize.Time(w.ack) + " and is lost: " + text
	}
	if p := w.place; p != nil {
		f.Phase, f.Node, f.Side = m.places.Phases[p.Phase].Name, p.Node, p.Side
	}
	for _, op := range append(ops, w.op) {
		if op < 0 {
			continue
		}
		p := m.call(op)
		f.Events = append(f.Events, p.Invoke.Index)
		if p.Complete != nil {
			f.Events = append(f.Events, p.Complete.Index)
		}
	}
	slices.Sort(f.Events)
	f.Events = slices.Compact(f.Events)
	return f
}

// describeWrite returns text like "the write of 5 by process 3 on n1".
func (m *meter) describeWrite(w *write) string {
	if w.op < 0 {
		return "the initial value " + m.names.Text(w.value)
	}
	return "the " + m.call(w.op).F() + " of " + m.names.Text(w.value) + " by " + m.who(w.op)
}

func (m *meter) report() Report {
	m.r.Lost.Sort()
	m.r.Unseen.Sort()
	m.r.Found, m.r.Groups = append([]Finding{}, slices.Concat(m.found[:]...)...), []Group{}
	m.places.Entries = slices.DeleteFunc(m.places.Entries, func(e *place.Entry[Group]) bool { return e.Figures == Group{} })
	for _, e := range m.places.Entries {
		m.r.All.addCounts(&e.Figures)
	}
	for _, g := range m.places.Groups() {
		sum := Group{By: g.By, Name: g.Name}
		for _, part := range g.Parts {
			sum.addCounts(part)
		}
		m.r.Groups = append(m.r.Groups, sum)
	}
	return m.r
}
