package set

import (
	"github.com/capstan-dev/capstan/checker/internal/txn/decide"
	"github.com/capstan-dev/capstan/checker/internal/txn/infer"
	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
)

// maxAnswers is the maximum number of answers for which decide.Decide can be
// used. An answer says whether a read returned an element.
const maxAnswers = 1 << 24

// countAnswers returns the number of answers that decideInput may contain.
func (x *sets) countAnswers() (n int) {
	for _, m := range x.log.Mops {
		if m.Fun == txnlog.Set {
			n += len(x.adds[m.Key])
		}
	}
	return n
}

// decideInput returns the input for decide.Decide. Each element becomes a key
// with two versions: absent, and later present.
func (x *sets) decideInput() decide.History {
	h := decide.History{Txns: len(x.log.Txns), Keys: len(x.added)}
	version := make([]int32, len(x.added))
	for n, a := range x.added {
		h.Versions = append(h.Versions, decide.Version{Key: int32(n), Writer: decide.None, Mop: infer.None})
		if a.txn != infer.None && (x.log.Txns[a.txn].Outcome == txnlog.OK || x.sees[a.txn] > 0) { // a crashed transaction took effect if somebody saw it
			version[n] = int32(len(h.Versions))
			h.Versions = append(h.Versions, decide.Version{Key: int32(n), Writer: a.txn, Mop: a.mop})
		}
	}
	for t := range x.log.Txns {
		if x.log.Txns[t].Outcome != txnlog.OK {
			continue
		}
		for i := x.log.Txns[t].First; i < x.log.Txns[t].Last; i++ {
			m := x.log.Mops[i]
			if m.Fun != txnlog.Set {
				continue
			}
			x.reads++
			for _, v := range x.log.Elements(m) {
				x.read[x.numbers.Get(m.Key, v)] = x.reads
			}
			for _, n := range x.adds[m.Key] {
				if version[n] == 0 || x.added[n].txn == int32(t) {
					continue
				}
				v := version[n]
				if x.read[n] != x.reads {
					v-- // the initial version, which means that the element is absent
				}
				h.Reads = append(h.Reads, decide.Read{By: int32(t), Version: v, Mop: i})
			}
		}
	}
	return h
}
