package append

import (
	"github.com/capstan-dev/capstan/checker/internal/txn/decide"
	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
)

// decideInput returns the history for decide.Decide, without lists that
// contradict each other or have aborted elements. Such lists refute all models
// for which decide.Decide is needed.
func (x *versions) decideInput() decide.History {
	h := decide.History{Txns: len(x.l.Txns), Keys: len(x.l.Keys)}
	// These are positions in h.Versions, by version and by key.
	number, initial := make([]int32, len(x.elements)), make([]int32, h.Keys)
	seen := make([]bool, h.Txns) // a transaction of unknown outcome took effect if somebody saw it
	for _, e := range x.elements[:x.first[h.Keys]] {
		if e.writer != none {
			seen[e.writer] = true
		}
	}
	for key := range int32(h.Keys) {
		last := int32(none)
		add := func(e element) int32 {
			n := int32(len(h.Versions))
			h.Versions = append(h.Versions, decide.Version{Key: key, Writer: e.writer, Mop: e.mop})
			if last != none {
				h.Order = append(h.Order, decide.Pair{First: last, Second: n})
			}
			return n
		}
		initial[key] = add(element{writer: decide.None, mop: none})
		for v := x.first[key]; v < x.first[key+1]; v++ {
			if e := x.elements[v]; e.committed == v && !e.intermediate {
				last = add(e)
				number[v] = last
			}
		}
		for _, e := range x.unobserved.Row(key) {
			if !e.intermediate && (seen[e.writer] || x.hasOutcome(&e, txnlog.OK)) {
				add(e)
			}
		}
	}
	for t := range int32(h.Txns) {
		for mop := x.l.Txns[t].First; mop < x.l.Txns[t].Last; mop++ {
			if x.l.Mops[mop].Fun == txnlog.List && x.l.Txns[t].Outcome == txnlog.OK {
				x.addRead(&h, t, mop, number, initial)
			}
		}
	}
	return h
}

// addRead adds the versions of other transactions that transaction t saw in one read.
func (x *versions) addRead(h *decide.History, t, mop int32, number, initial []int32) {
	m := x.l.Mops[mop]
	v, own := x.committedBefore(m.Key, x.endOf(m)), false
	for v != none && x.elements[v].writer == t {
		v, own = x.committedBefore(m.Key, v), true
	}
	if v == none {
		h.Reads = append(h.Reads, decide.Read{By: t, Version: initial[m.Key], Mop: mop})
		return
	}
	if !x.elements[v].intermediate {
		h.Reads = append(h.Reads, decide.Read{By: t, Version: number[v], Mop: mop})
	}
	// If a transaction reads its own append, it saw all earlier appends.
	for v = x.committedBefore(m.Key, v); own && v != none; v = x.committedBefore(m.Key, v) {
		if e := &x.elements[v]; !e.intermediate && e.writer != t {
			h.Saw = append(h.Saw, decide.Read{By: t, Version: number[v], Mop: mop})
		}
	}
}
