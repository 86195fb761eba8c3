// Package decide decides whether a history of transactions has an execution
// that a model allows. The package finds such an execution, or proves that
// there is none. The models are serializability, snapshot isolation, prefix
// consistency, causal consistency and read atomic. Each model can also require
// that an execution respects the order of sessions or of real time.
//
// Each transaction begins at one moment and ends at another. An execution is an
// order of all these moments. An execution must explain every read. For
// example, T1 writes 1 to x, T2 writes 2 to x, and T3 reads 1. The reads do not
// show whether T1 or T2 came first. But if T1 came before T2, T3 must come
// between them (Papadimitriou, JACM 1979).
//
// The search begins with the order in which the transactions were completed. If
// this order contradicts a read, the search guesses which of two writes of the
// key came first, and changes the order to match the guess. From wrong guesses,
// the search finds out which guesses are impossible together (Marques-Silva and
// Sakallah, GRASP, 1999). For most pairs of writes, the search needs no guess.
// If there is only one key and real time counts, it needs none, see oneKey.
package decide

import (
	"sync"

	"github.com/capstan-dev/capstan/checker/internal/txn/graph"
)

// None stands for a missing transaction. It is the Writer of an initial
// version.
const None = -1

// Version is one value of a key.
type Version struct {
	Key    int32
	Writer int32 // the transaction that wrote it, or None for the initial version
	Mop    int32 // the micro-operation that wrote it, as its number in the transaction
}

// Read records that one transaction read a version which another one wrote. By
// is the reader, Version is the version, and Mop is the micro-operation that
// read it.
type Read struct{ By, Version, Mop int32 }

// Pair means that version First of a key came before version Second.
type Pair struct{ First, Second int32 }

// History holds the transactions that took effect. The transactions are
// numbered from 0. The order of the numbers does not contradict real time. For
// each key, a transaction writes at most one version that other transactions
// can read. Each key has an initial version.
type History struct {
	Txns, Keys int
	Versions   []Version
	Reads      []Read
	// Saw lists older versions that a transaction may have seen, because it
	// read a newer version of the key. Only the weak models Causal and Atomic
	// need this list.
	Saw   []Read
	Order []Pair
	// Known lists pairs of transactions: the first one ended before the second
	// one began. A barrier stands for many of these pairs: every transaction
	// with an edge to the barrier ended before every transaction with an edge
	// from the barrier began. Barriers are vertices like transactions, and are
	// numbered after them.
	Known    []graph.Edge
	Barriers int
	// EndedBefore gives, for each transaction, the number of other transactions
	// that had ended before it began. The slice may be nil. It only makes the
	// search faster, because databases usually commit transactions in the order
	// of these numbers, even if the model allows other orders.
	EndedBefore []int32
	// Calls and Returns give real time in place of barriers, or are nil. A
	// transaction ended before another one began if its return is less than the
	// call of the other. Only Decide uses them.
	Calls, Returns []int64
}

// Model says which executions are allowed.
type Model uint8

const (
	// Serial means that each transaction begins and ends at the same moment.
	Serial Model = iota
	// Snapshot means that each transaction reads the versions that were
	// committed when it began. If two transactions wrote the same key, one of
	// them ended before the other began.
	Snapshot
	// Prefix is like Snapshot, but transactions that wrote the same key may
	// overlap.
	Prefix
	// Causal means that each transaction sees some other transactions, and
	// everything that these transactions saw. If a transaction sees another
	// one, it sees all writes of the other one.
	Causal
	// Atomic is like Causal, with one exception: if a transaction sees another
	// one, it need not see the transactions that the other one saw.
	Atomic
	// WeakCausal is like Causal, but each transaction may assume its own order of
	// the commits (Perrin, Mostefaoui and Jard, Causal consistency: beyond memory,
	// 2016). Each transaction may have one read at most. Prove does not know this model.
	WeakCausal
)

// Answer is the result of Decide.
type Answer struct {
	// Decided is false if the time ran out.
	Decided bool
	// If there is an execution, Order gives the position of each transaction in
	// the order of their ends.
	Order []int32
	// If there is no execution, Core lists a few transactions that already
	// contradict each other: they have no execution, even if all other
	// transactions are removed. There may be a smaller set of this kind.
	Core []int32
	// Clashes lists many independent reasons instead of a Core, if there is only
	// one key and no guess was needed.
	Clashes []Clash
}

// Decide looks for an execution that the model allows. stop reports whether the
// time has run out; Decide calls it often.
func Decide(h *History, m Model, stop func() bool) Answer { return new(Decider).Decide(h, m, stop) }

// Decider uses the same memory for one history after the other, if they have only one key.
type Decider struct {
	links                                   []link
	zones                                   []zone
	version, byCall, heads, at, count, next []int32
}

// Decide is like the function of this name. The answer is valid until the next call.
func (d *Decider) Decide(h *History, m Model, stop func() bool) Answer {
	if k := d.newOneKey(h, m); k != nil {
		return k.decide()
	}
	p := newProblem(h.withBarriers(), m)
	edges := p.fixedEdges()
	var out rows
	var wg sync.WaitGroup
	wg.Go(func() {
		out = graph.NewRows(p.vertices, func(add func(int32, int32)) {
			for _, e := range edges {
				add(e.from, e.to)
			}
		})
	})
	in := graph.NewRows(p.vertices, func(add func(int32, int32)) {
		for _, e := range edges {
			add(e.to, e.from)
		}
	})
	hint := p.scheduleAll(in)
	wg.Wait()
	o, cycle := newOrder(hint, out, in)
	if cycle != nil {
		return Answer{Decided: true, Core: p.txnsOf(cycle)}
	}
	var found result
	var blamed []int32
	if m <= Prefix {
		s := newSearch(p, o, stop)
		found = s.solve()
		blamed = s.blamed
	} else {
		w := newWeak(p, o, stop)
		found = w.orderCommits()
		blamed = w.blamed
	}
	switch found {
	case exists:
		return Answer{Decided: true, Order: p.endOrder(o)}
	case impossible:
		return Answer{Decided: true, Core: p.txnsOf(blamed)}
	}
	return Answer{}
}
