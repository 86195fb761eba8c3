package append

import (
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/txn/infer"
	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
	"github.com/capstan-dev/capstan/checker/isolation"
)

// state holds what a transaction has read from a list and appended to it.
type state struct {
	txn int32
	// These are micro-operations, or none: the last read of the list, the read with the
	// longest result, and the first read if nothing was appended after it yet.
	read, most, first int32
	appended          []txnlog.Value // since the last read
	last              int32          // the last micro-operation on the list, or none
}

// checkReads adds the anomalies in the reads of successful transactions.
func (x *versions) checkReads(f *infer.Finds) {
	states := slices.Repeat([]state{{txn: none}}, len(x.l.Keys))
	updates := infer.NewUpdates(len(x.l.Odd) + len(x.elements) + len(x.l.Keys))
	for t := range int32(len(x.l.Txns)) {
		txn := &x.l.Txns[t]
		for mop := txn.First; mop < txn.Last && txn.Outcome == txnlog.OK; mop++ {
			m := x.l.Mops[mop]
			s := &states[m.Key]
			if s.txn != t {
				*s = state{t, none, none, none, s.appended[:0], none}
			}
			if m.Fun == txnlog.Append {
				x.checkAppend(f, mop, s, updates)
			} else {
				x.checkWriters(f, t, mop)
				x.checkInternal(f, mop, s)
			}
			s.last = mop
		}
	}
	for _, list := range slices.Sorted(slices.Values(updates.Lost)) {
		m := x.l.Mops[updates.Reads[list][0]]
		f.Add(isolation.LostUpdate, func() infer.Found { return infer.At(x.l, m.Key, updates.Reads[list], lastElement(x.l.Elements(m))) })
	}
}

// listNumber returns a different number for each list that a read can return.
func (x *versions) listNumber(m txnlog.Mop) int32 {
	if m.Fun == txnlog.Odd {
		return int32(len(x.l.Odd)) - 1 - int32(m.Value)
	}
	return int32(len(x.l.Odd)) + x.endOf(m) + m.Key
}

// checkAppend adds an anomaly if a transaction appends an element that one of its
// earlier reads already returned. It also records which list the transaction updated.
func (x *versions) checkAppend(f *infer.Finds, mop int32, s *state, updates *infer.Updates) {
	m := x.l.Mops[mop]
	s.appended = append(s.appended, m.Value)
	if s.read == none {
		return
	}
	most := x.l.Mops[s.most]
	if most.Fun == txnlog.Odd && slices.Contains(x.l.Elements(most), m.Value) || most.Fun == txnlog.List && x.index.Get(m.Key, m.Value) < x.endOf(most) {
		f.Add(isolation.FutureRead, func() infer.Found { return infer.At(x.l, m.Key, []int32{s.most, mop}, m.Value) })
	}
	if s.first != none {
		updates.Add(x.listNumber(x.l.Mops[s.first]), s.first)
		s.first = none
	}
}

// checkInternal compares a read with the earlier operations of its transaction. The read
// must return the result of the last read, followed by the elements that the transaction
// appended since then.
func (x *versions) checkInternal(f *infer.Finds, mop int32, s *state) {
	m := x.l.Mops[mop]
	got := x.l.Elements(m)
	others := len(got) - len(s.appended)
	expected := others >= 0 && slices.Equal(got[others:], s.appended)
	if s.read == none {
		s.first, s.most = mop, mop
	} else if last := x.l.Mops[s.read]; m.Fun == txnlog.List && last.Fun == txnlog.List {
		expected = expected && others == int(last.Value)
	} else {
		expected = expected && slices.Equal(got[:others], x.l.Elements(last))
	}
	if !expected {
		f.Add(isolation.Internal, func() infer.Found {
			want := lastElement(slices.Concat(x.l.Elements(x.l.Mops[s.last]), s.appended))
			return infer.At(x.l, m.Key, []int32{mop, s.last}, want, lastElement(got))
		})
	}
	if len(got) > len(x.l.Elements(x.l.Mops[s.most])) {
		s.most = mop
	}
	s.read, s.appended = mop, s.appended[:0]
}

// checkWriters adds an anomaly if a read returned an element of a failed transaction (G1a),
// and one if it saw only some of the appends of another transaction (G1b).
func (x *versions) checkWriters(f *infer.Finds, t, mop int32) {
	m := x.l.Mops[mop]
	report := func(kind string, e *element) {
		f.Add(kind, func() infer.Found { return infer.At(x.l, m.Key, []int32{mop, e.mop}, x.l.Mops[e.mop].Value) })
	}
	var last *element
	if m.Fun == txnlog.Odd {
		list := x.l.Odd[m.Value]
		if at := slices.IndexFunc(list, func(v txnlog.Value) bool { return x.hasOutcome(x.elementOf(m.Key, v), txnlog.Fail) }); at >= 0 {
			report(isolation.G1a, x.elementOf(m.Key, list[at]))
		}
		last = x.elementOf(m.Key, lastElement(list))
	} else if m.Fun == txnlog.List && m.Value > 0 {
		if v := x.failed[m.Key]; v != none && v < x.endOf(m) {
			report(isolation.G1a, &x.elements[v])
		}
		last = &x.elements[x.endOf(m)-1]
	}
	if last != nil && last.intermediate && last.writer != t {
		report(isolation.G1b, last)
	}
}
