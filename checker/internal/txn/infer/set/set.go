// Package set infers the dependencies of transactions that add elements to sets
// and read whole sets. An element may be added to a set only once. So a read
// shows for each add whether the add came before or after the read. If a
// transaction saw an element, it depends on the transaction that added the
// element (wr). If it did not see the element, it came before the transaction
// that added the element (rw). The order of two adds does not matter. So there
// are no write dependencies (ww), and no anomaly G0. Kingsbury and Alvaro, Elle
// (VLDB 2020), section 3, explain the difference between sets and lists.
package set

import (
	"fmt"

	"github.com/capstan-dev/capstan/checker/internal/txn/infer"
	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
)

// Infer returns the dependencies and anomalies of a log. Infer returns an error
// if the log has other objects than sets. Infer also returns an error if an
// element was added to a set twice, because then it is unclear which add a read
// saw.
func Infer(l *txnlog.Log) (*infer.Inference, error) {
	x := &sets{log: l, adds: make([][]int32, len(l.Keys)), numbers: infer.NewValueIndex(l)}
	if err := x.findElements(); err != nil {
		return nil, err
	}
	x.read = make([]int32, len(x.added))
	x.before = make([]int32, len(x.added))
	x.part = make([]int32, len(l.Txns))
	x.sees, x.misses = make([]int32, len(l.Txns)), make([]int32, len(l.Txns))
	x.room = 24*len(l.Mops) + 1<<22
	for t := range l.Txns {
		if l.Txns[t].Outcome == txnlog.OK {
			x.checkTransaction(int32(t))
		}
	}
	x.out.Evidence, x.out.Ordered = x.findEvidence, true
	if x.countAnswers() <= maxAnswers {
		x.out.History = x.decideInput
	}
	if x.left > 0 {
		x.depends.Open = append(x.depends.Open, fmt.Sprintf("%d anti-dependencies were left out, as reads miss very many elements", x.left))
	}
	x.out.Dependencies = func() infer.Dependencies { return x.depends }
	return &x.out, nil
}

// add is an element with the transaction and the micro-operation
// that added it. If nobody added the element, txn and mop are None.
type add struct {
	key      int32
	value    txnlog.Value
	txn, mop int32
}

// sets holds all elements, and what the reads say about them.
type sets struct {
	log     *txnlog.Log
	numbers *infer.ValueIndex
	added   []add     // by element
	adds    [][]int32 // by key: the elements that somebody added
	out     infer.Inference
	depends infer.Dependencies

	// These fields record what the reads returned so far. Reads are numbered
	// from 1. `read` is the last read that returned an element. `before` is the
	// last read that must return the element because of earlier operations of
	// the same transaction. `part` is the last read that returned some element
	// of a transaction.
	reads              int32
	read, before, part []int32
	// These slices have an entry for each transaction. `sees` is 1 + the last
	// transaction that saw an element of this transaction. `misses` is 1 + the
	// last transaction that missed an element of this transaction.
	sees, misses []int32
	room, left   int // room is the number of anti-dependencies that may still be added; left is the number of those that were omitted
}

// numberOf returns the number of an element. If the element has no number yet,
// it gets the next one.
func (x *sets) numberOf(key int32, v txnlog.Value) int32 {
	n := x.numbers.Get(key, v)
	if n == infer.None {
		n, x.added = int32(len(x.added)), append(x.added, add{key, v, infer.None, infer.None})
		x.numbers.Set(key, v, n)
	}
	return n
}

// findElements finds all elements, and the transactions that added them.
func (x *sets) findElements() error {
	for t := range x.log.Txns {
		for i := x.log.Txns[t].First; i < x.log.Txns[t].Last; i++ {
			m := x.log.Mops[i]
			switch m.Fun {
			case txnlog.Set, txnlog.Blind:
			case txnlog.Add:
				n := x.numberOf(m.Key, m.Value)
				a := &x.added[n]
				if a.txn != infer.None {
					return fmt.Errorf("%s was added to key %s twice, by %s and %s: nothing follows from reading it",
						x.log.FormatValue(m.Value), x.log.Keys[m.Key], x.log.Name(a.txn), x.log.Name(int32(t)))
				}
				a.txn, a.mop = int32(t), i
				x.adds[m.Key] = append(x.adds[m.Key], n)
			default:
				return fmt.Errorf("%s is not a transaction on sets: want [add key element] and [r key elements]", x.log.Name(int32(t)))
			}
		}
	}
	for _, m := range x.log.Mops {
		for _, v := range x.log.Elements(m) {
			x.numberOf(m.Key, v)
		}
	}
	return nil
}
