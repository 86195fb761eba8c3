package decide

import (
	"iter"
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/txn/graph"
)

// weakSearch decides Causal, WeakCausal and Atomic. In these models, a
// transaction sees some of the other transactions. If a transaction sees
// another one, it sees all writes of the other one. For each key, a transaction
// reads the latest version by the transactions that it sees.
//
// The reads determine which transactions a transaction sees. Suppose that a
// transaction saw another one that wrote a key, but read a different version of
// this key. Then the version that it read was committed later. So the search
// needs no guesses (Biswas and Enea, On the complexity of checking
// transactional consistency, OOPSLA 2019). weakSearch records that one
// transaction committed before another one only if the current order
// contradicts this. For WeakCausal, it records nothing.
type weakSearch struct {
	*problem
	o      *order
	reads  rows    // by transaction: the versions that it read
	sees   rows    // by transaction: those whose versions it read
	before []int32 // by transaction: the previous one in its session, or None
	until  []int32 // by version: the position of the transaction that overwrote it
	stop   func() bool

	derived []derived
	blamed  []int32

	round   int32   // number of the current check
	version []int32 // by key: the version that the current transaction read
	reader  []int32 // by key: the round in which `version` was set
	seen    []int32 // by transaction: the last round that reached it
	todo    []int32

	unaware []int32 // by transaction: 1 + a transaction that it did not see, see hasSeen
	steps   int     // the work since the last call of stop
}

// derived means that transaction `from` committed before transaction `to`.
// Transaction `by` proves this: it saw transaction `from`. But for a key that
// both transactions wrote, it read the version of transaction `to`.
type derived struct {
	edge
	by int32
}

func newWeak(p *problem, o *order, stop func() bool) *weakSearch {
	w := &weakSearch{problem: p, o: o, stop: stop}
	w.reads = graph.NewRows(p.Txns, func(add func(int32, int32)) {
		for _, r := range p.Reads {
			add(r.By, r.Version)
		}
	})
	w.until = make([]int32, len(p.Versions))
	w.version, w.reader = make([]int32, p.Keys), make([]int32, p.Keys)
	w.before, w.seen = slices.Repeat([]int32{None}, p.Txns), make([]int32, p.Txns)
	for _, e := range p.Known {
		w.before[e.Head.Vertex()] = e.From
	}
	w.sees = graph.NewRows(p.Txns, func(add func(int32, int32)) {
		for _, reads := range [][]Read{p.Reads, p.Saw} {
			for _, r := range reads {
				if writer := p.Versions[r.Version].Writer; writer != None {
					add(r.By, writer)
				}
			}
		}
	})
	if p.model == WeakCausal {
		w.unaware = make([]int32, p.Txns)
	}
	return w
}

// orderCommits checks all transactions, and adds the orders of commits that
// follow. orderCommits repeats this until the order of the transactions
// contradicts no read.
func (w *weakSearch) orderCommits() result {
	for {
		n := len(w.derived)
		w.findOverwrites()
		for t := range int32(w.Txns) {
			if !w.checkTxn(t) {
				return impossible
			}
			for w.steps++; w.steps >= 0x100; w.steps -= 0x100 {
				if w.stop() {
					return late
				}
			}
		}
		if len(w.derived) == n {
			return exists
		}
	}
}

// findOverwrites computes the position at which each version was overwritten.
// If the checks after findOverwrites change the order, orderCommits runs
// another round.
func (w *weakSearch) findOverwrites() {
	for v := range w.Versions {
		if w.Versions[v].Writer == None {
			last := &w.until[v]
			*last = int32(w.vertices)
			for _, next := range w.sortedVersions(w.o, w.Versions[v].Key) {
				*last = w.o.at[w.Versions[next].Writer]
				last = &w.until[next]
				*last = int32(w.vertices)
			}
		}
	}
}

// checkTxn checks all transactions that t saw, except those that committed
// before any version that t read was overwritten. If one of them overwrote a
// version that t read, checkTxn adds the order that follows. It returns false
// if this order is a contradiction.
func (w *weakSearch) checkTxn(t int32) bool {
	w.round++
	first := int32(w.vertices)
	for _, v := range w.reads.Row(t) {
		x := &w.Versions[v]
		w.version[x.Key], w.reader[x.Key] = v, w.round
		if until := w.until[v]; until < w.o.at[t] {
			first = min(first, until)
		}
	}
	if first == int32(w.vertices) {
		return true
	}
	w.todo = w.todo[:0]
	if !w.visitSeen(t, t, first) {
		return false
	}
	for i := 0; i < len(w.todo); i++ {
		if !w.visitSeen(w.todo[i], t, first) {
			return false
		}
	}
	if w.model == WeakCausal { // the order never improves, so each read may visit the whole history
		w.steps += len(w.todo)
	}
	return true
}

// visitSeen compares t with the transactions that `by` saw directly. `by` is t
// itself, or a transaction that t saw. visitSeen skips transactions that
// committed before the position `first`.
func (w *weakSearch) visitSeen(by, t, first int32) bool {
	for u := range w.seenBy(by) {
		if w.seen[u] == w.round || w.o.at[u] < first || !w.isVisible(u, by, t) {
			continue
		}
		if !w.compareWrites(u, t) {
			return false
		}
		// In all models, t sees all earlier transactions of its session. So
		// the loop follows the session to its beginning, even if t also read a
		// version of u.
		if w.model != Atomic || w.before[by] == u {
			w.seen[u] = w.round
			w.todo = append(w.todo, u)
		}
	}
	return true
}

// seenBy returns the transactions that t saw directly.
func (w *weakSearch) seenBy(t int32) iter.Seq[int32] {
	return func(yield func(int32) bool) {
		for _, u := range w.sees.Row(t) {
			if !yield(u) {
				return
			}
		}
		if w.before[t] != None {
			yield(w.before[t])
		}
	}
}

// isVisible reports whether t saw transaction u, which `by` saw directly. `by`
// is t itself, or a transaction that t saw.
func (w *weakSearch) isVisible(u, by, t int32) bool {
	return w.model != Atomic || by == t || w.before[by] == u
}

func (w *weakSearch) commitPosition(writer int32) int32 {
	if writer == None {
		return -1
	}
	return w.o.at[writer]
}

// compareWrites compares the writes of transaction u with the reads of
// transaction t, which saw u. It returns false if there is a contradiction.
func (w *weakSearch) compareWrites(u, t int32) bool {
	for _, v := range w.writes.Row(u) {
		key := w.Versions[v].Key
		if w.reader[key] != w.round || w.version[key] == v {
			continue
		}
		writer := w.Versions[w.version[key]].Writer
		if w.commitPosition(writer) > w.o.at[u] {
			continue
		}
		d := derived{edge{u, writer}, t}
		if writer == None {
			w.blameTxns(d)
			return false
		}
		if w.model == WeakCausal {
			if !w.hasSeen(u, writer) {
				continue
			}
			w.blameTxns(d)
			w.blameTxns(derived{edge{writer, None}, u})
			return false
		}
		_, cycle, reasons := w.o.addEdge(d.edge, int32(len(w.derived)))
		if cycle != nil {
			w.blamed = append(w.blamed, cycle...)
			w.blameTxns(d)
			for _, n := range reasons {
				w.blameTxns(w.derived[n])
			}
			return false
		}
		w.derived = append(w.derived, d)
	}
	return true
}

// hasSeen reports whether transaction t saw another one. If it did not, the transactions
// that it saw did not either, and hasSeen remembers them.
func (w *weakSearch) hasSeen(t, other int32) bool {
	for todo := []int32{t}; len(todo) > 0; todo, w.steps = todo[1:], w.steps+1 {
		for u := range w.seenBy(todo[0]) {
			if u == other {
				return true
			}
			if w.unaware[u] != other+1 && w.o.at[u] > w.o.at[other] {
				w.unaware[u], todo = other+1, append(todo, u)
			}
		}
	}
	return false
}

// blameTxns adds to `blamed` all transactions that prove the order d. These
// include the transactions on the path that shows that d.by saw d.from.
func (w *weakSearch) blameTxns(d derived) {
	w.blamed = append(w.blamed, d.from)
	if d.to != None {
		w.blamed = append(w.blamed, d.to)
	}
	seen := map[int32]int32{d.by: None}
	w.todo = append(w.todo[:0], d.by)
	for i := 0; i < len(w.todo); i++ {
		by := w.todo[i]
		if by == d.from {
			break
		}
		for u := range w.seenBy(by) {
			if _, there := seen[u]; !there && w.isVisible(u, by, d.by) {
				seen[u] = by
				w.todo = append(w.todo, u)
			}
		}
	}
	for at := d.from; at != None; at = seen[at] {
		w.blamed = append(w.blamed, at)
	}
}
