package wr

import (
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/txn/decide"
	"github.com/capstan-dev/capstan/checker/internal/txn/infer"
	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
	"github.com/capstan-dev/capstan/internal/memory"
)

// decideInput returns the input for decide.Decide: which transaction wrote each
// version, and which transactions read the version. A transaction of unknown
// outcome took effect if somebody read its version. If nobody read its version,
// decideInput omits the transaction. The input also has the order of versions that
// follows from the options.
func (w *inference) decideInput() decide.History {
	h := decide.History{Txns: len(w.log.Txns), Keys: len(w.log.Keys)}
	happened, reads := w.committedTxns()
	h.Versions, h.Reads = memory.Large[decide.Version](0, len(w.versions)), memory.Large[decide.Read](0, reads)
	number := slices.Repeat([]int32{infer.None}, len(w.versions)) // by slot: its position in h.Versions
	addVersion := func(slot int32, v decide.Version) {
		number[slot], h.Versions = int32(len(h.Versions)), append(h.Versions, v)
	}
	for key := range int32(h.Keys) {
		addVersion(key, decide.Version{Key: key, Writer: decide.None, Mop: infer.None})
	}
	for _, x := range w.touches {
		if x.write != infer.None && happened[x.txn] {
			addVersion(w.slots[x.write], decide.Version{Key: w.keyOf(x), Writer: x.txn, Mop: x.write})
		}
	}
	w.eachRead(func(txn, mop int32) {
		if v := number[w.slots[mop]]; v != infer.None {
			h.Reads = append(h.Reads, decide.Read{By: txn, Version: v, Mop: mop})
		}
	})
	h.Order = make([]decide.Pair, 0, len(w.assumed))
	for _, p := range w.assumed {
		if first, second := number[p.First], number[p.Second]; first != infer.None && second != infer.None {
			h.Order = append(h.Order, decide.Pair{First: first, Second: second})
		}
	}
	return h
}

// eachRead calls f for the first read of each key by each transaction, and for later
// reads that returned a version of another transaction.
func (t *logIndex) eachRead(f func(txn, mop int32)) {
	for _, x := range t.touches {
		if x.read != infer.None {
			f(x.txn, x.read)
		}
	}
	for _, r := range t.inner {
		if t.versionOf(r.mop).writer != r.txn {
			f(r.txn, r.mop)
		}
	}
}

// committedTxns reports for each transaction whether it took effect: it succeeded, somebody
// read one of its versions, or the database reported one. It also counts the reads.
func (w *inference) committedTxns() (happened []bool, reads int) {
	happened = make([]bool, len(w.log.Txns))
	for t := range happened {
		happened[t] = w.log.Txns[t].Outcome == txnlog.OK
	}
	w.eachRead(func(_, mop int32) {
		reads++
		if w.versionOf(mop).writer != infer.None {
			happened[w.versionOf(mop).writer] = true
		}
	})
	for _, x := range w.touches {
		if x.write != infer.None && !happened[x.txn] {
			m := w.log.Mops[x.write]
			happened[x.txn] = slices.Contains(w.options.Orders[w.log.Keys[m.Key]], w.log.FormatValue(m.Value))
		}
	}
	return happened, reads
}
