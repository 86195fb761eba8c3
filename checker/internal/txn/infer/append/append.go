// Package append infers the dependencies of transactions that append to lists
// and read them. An element may be appended to a list only once. So each read
// shows all earlier versions of the list in their order. For example, if a read
// returned [1 2], then 1 was appended before 2, and all other elements were
// appended after the read. Elle calls this recoverability (Kingsbury and
// Alvaro, VLDB 2020, section 4).
package append

import (
	"fmt"
	"slices"
	"sync"

	"github.com/capstan-dev/capstan/checker/internal/txn/graph"
	"github.com/capstan-dev/capstan/checker/internal/txn/infer"
	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
)

// Infer returns the dependencies and anomalies of a log. Infer returns an error
// if the log has other objects than lists. Infer also returns an error if an
// element was appended to a list twice, because then it is unclear which append
// a read saw.
func Infer(l *txnlog.Log) (*infer.Inference, error) {
	x := newVersions(l)
	if err := x.findWriters(); err != nil {
		return nil, err
	}
	x.findCommitted()
	out := &infer.Inference{Evidence: x.findEvidence, History: x.decideInput, Dependencies: sync.OnceValue(x.findEdges), Ordered: true}
	x.checkLists(&out.Found)
	x.checkReads(&out.Found)
	return out, nil
}

const none = infer.None

// element is a value that was appended to a list or read from it.
type element struct {
	writer, mop int32 // the transaction and the micro-operation that appended it, or none
	// `committed` is set for versions. It is the version itself if its transaction did
	// not fail, and otherwise the last earlier version of this kind, or none.
	committed    int32
	intermediate bool // its writer appended another element to the list later
	odd          bool // it occurs only in odd lists, see txnlog.Odd
}

// versions holds the versions of each list, as far as the reads show them. A version is
// the beginning of a key's longest list, and has the number of its last element.
type versions struct {
	l     *txnlog.Log
	index *infer.ValueIndex
	// `elements` begins with the versions, key by key. Those of a key have the numbers
	// first[key], first[key]+1 and so on.
	elements []element
	first    []int32
	// `order` gives, for each key, the elements of its longest list, without repetitions.
	order [][]txnlog.Value
	// `distinct` counts the different elements at the beginning of a key's
	// longest list: the n-th number is for the first n elements. It holds only
	// keys whose longest list contains an element twice.
	distinct map[int32][]int32
	// `unobserved` has, for each key, the elements that no read returned, in the order of
	// the log. It omits those of failed transactions.
	unobserved graph.Rows[element]
	failed     []int32 // by key: the first version whose transaction failed, or none
	// `backward` and `headless` list pairs of appends by one transaction. The longest list
	// has the later element before the earlier one, or without it.
	backward, headless []twoAppends
}

type twoAppends struct{ earlier, later int32 }

func newVersions(l *txnlog.Log) *versions {
	n := len(l.Keys)
	x := &versions{l: l, index: infer.NewValueIndex(l), order: slices.Clone(l.Longest), first: make([]int32, n+1), distinct: map[int32][]int32{}}
	x.elements = make([]element, 0, x.index.Writes)
	for key := range int32(n) {
		for _, v := range l.Longest[key] {
			x.numberOf(key, v)
		}
		x.first[key+1] = int32(len(x.elements))
		if int(x.first[key+1]-x.first[key]) < len(l.Longest[key]) {
			x.removeRepeats(key)
		}
	}
	x.eachOdd(func(_ int32, m txnlog.Mop) {
		for _, v := range l.Odd[m.Value] {
			e := x.numberOf(m.Key, v)
			x.elements[e].odd = !x.isVersion(e)
		}
	})
	return x
}

// eachOdd calls f with the first read of each odd list.
func (x *versions) eachOdd(f func(mop int32, m txnlog.Mop)) {
	done := make([]bool, len(x.l.Odd))
	for i := 0; i < len(x.l.Mops) && len(done) > 0; i++ {
		if m := x.l.Mops[i]; m.Fun == txnlog.Odd && !done[m.Value] {
			done[m.Value] = true
			f(int32(i), m)
		}
	}
}

// numberOf returns the number of an element. A new element gets the next one.
func (x *versions) numberOf(key int32, v txnlog.Value) int32 {
	e := x.index.Get(key, v)
	if e == none {
		e, x.elements = int32(len(x.elements)), append(x.elements, element{writer: none, mop: none})
		x.index.Set(key, v, e)
	}
	return e
}

func (x *versions) elementOf(key int32, v txnlog.Value) *element {
	return &x.elements[x.index.Get(key, v)]
}

func (x *versions) isVersion(e int32) bool { return e < x.first[len(x.l.Keys)] }

func (x *versions) valueOf(key, version int32) txnlog.Value {
	return x.order[key][version-x.first[key]]
}

func (x *versions) hasOutcome(e *element, o txnlog.Outcome) bool {
	return e.writer != none && x.l.Txns[e.writer].Outcome == o
}

// removeRepeats removes the repeated elements from the longest list of a key.
func (x *versions) removeRepeats(key int32) {
	var order []txnlog.Value
	counts := []int32{0}
	for _, v := range x.order[key] {
		if int(x.index.Get(key, v)-x.first[key]) == len(order) {
			order = append(order, v)
		}
		counts = append(counts, int32(len(order)))
	}
	x.order[key], x.distinct[key] = order, counts
}

// findWriters finds the transaction that appended each element.
func (x *versions) findWriters() error {
	// latest has the last element that a transaction appended to a key, and its last
	// append whose element is no version.
	type latest struct{ txn, element, unseen int32 }
	keys := slices.Repeat([]latest{{txn: none}}, len(x.l.Keys))
	var unobserved []int32
	for t := range int32(len(x.l.Txns)) {
		for mop := x.l.Txns[t].First; mop < x.l.Txns[t].Last; mop++ {
			m := x.l.Mops[mop]
			if m.Fun == txnlog.Write || m.Fun == txnlog.Read && m.Value != txnlog.Nil {
				return fmt.Errorf("event %d: not a transaction on lists: it reads or writes a register", x.eventIndex(t))
			}
			if m.Fun != txnlog.Append {
				continue
			}
			n := x.numberOf(m.Key, m.Value)
			e, last := &x.elements[n], &keys[m.Key]
			if e.writer != none {
				return fmt.Errorf("%s was appended to key %s twice, at events %d and %d: nothing follows from reading it",
					x.l.FormatValue(m.Value), x.l.Keys[m.Key], x.eventIndex(e.writer), x.eventIndex(t))
			}
			e.writer, e.mop = t, mop
			if last.txn != t {
				*last = latest{t, n, none}
			} else {
				x.elements[last.element].intermediate = true
				if n < last.element && x.isVersion(last.element) {
					x.backward = append(x.backward, twoAppends{x.elements[last.element].mop, mop})
				}
			}
			last.element = n
			switch {
			case !x.isVersion(n):
				last.unseen = mop
				if !e.odd && !x.hasOutcome(e, txnlog.Fail) {
					unobserved = append(unobserved, n)
				}
			case last.unseen != none:
				x.headless = append(x.headless, twoAppends{last.unseen, mop})
			}
		}
	}
	x.unobserved = graph.NewRows(len(keys), func(add func(int32, element)) {
		for _, n := range unobserved {
			add(x.l.Mops[x.elements[n].mop].Key, x.elements[n])
		}
	})
	return nil
}

func (x *versions) eventIndex(t int32) int32 {
	if e := x.l.Txns[t].CompleteIndex; e != txnlog.Never {
		return e
	}
	return x.l.Txns[t].InvokeIndex
}

// findCommitted fills in the fields `committed` and `failed`.
func (x *versions) findCommitted() {
	x.failed = slices.Repeat([]int32{none}, len(x.order))
	for k := range x.order {
		last := int32(none)
		for v := x.first[k]; v < x.first[k+1]; v++ {
			e := &x.elements[v]
			if failed := x.hasOutcome(e, txnlog.Fail); failed && x.failed[k] == none {
				x.failed[k] = v
			} else if !failed && e.writer != none {
				last = v
			}
			e.committed = last
		}
	}
}

// endOf returns the first version that a read did not see, or the first one of the next
// key. The read must not have returned an odd list.
func (x *versions) endOf(m txnlog.Mop) int32 {
	if counts, twice := x.distinct[m.Key]; twice {
		return x.first[m.Key] + counts[m.Value]
	}
	return x.first[m.Key] + int32(m.Value)
}

// committedBefore returns the last version of a key before v whose transaction did not
// fail, or none.
func (x *versions) committedBefore(key, v int32) int32 {
	if v == x.first[key] {
		return none
	}
	return x.elements[v-1].committed
}

// committedFrom is like committedBefore, for the first such version from v on.
func (x *versions) committedFrom(key, v int32) int32 {
	for ; v < x.first[key+1]; v++ {
		if x.elements[v].committed == v {
			return v
		}
	}
	return none
}

// lastElement returns the last element of a list, or Nil.
func lastElement(list []txnlog.Value) txnlog.Value {
	if len(list) == 0 {
		return txnlog.Nil
	}
	return list[len(list)-1]
}
