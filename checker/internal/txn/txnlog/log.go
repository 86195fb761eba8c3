// Package txnlog stores a history of transactions in a compact form. This form
// needs little memory and is fast to search. The package converts the events
// that package history reads.
//
// Keys and values are numbers, see Value. The log does not store each list that
// was read. For each key, it stores only the longest list. Almost every read
// returned the beginning of this longest list. So for a read, the log stores
// only the number of elements. The few lists that differ are in Log.Odd.
package txnlog

import (
	"sort"
	"strconv"
	"time"

	"github.com/capstan-dev/capstan/history"
)

// Outcome says whether a transaction was committed, as far as its client knows.
type Outcome uint8

// OK means that the transaction was committed. Fail means that the transaction
// was not committed. Info means that the outcome is unknown: the transaction
// may have been committed at any time after its invocation.
const (
	OK Outcome = iota
	Info
	Fail
)

// String returns the name of the outcome in histories.
func (o Outcome) String() string { return [...]string{"ok", "info", "fail"}[o] }

// Fun is the kind of a micro-operation, which is one operation of a
// transaction.
type Fun uint8

const (
	// Append adds Value to the end of a list.
	Append Fun = iota
	// Write sets a register to Value.
	Write
	// Read is a read of a register that returned Value, or Nil.
	Read
	// The kind List is a read of a list. The read returned the first elements
	// of Log.Longest for this key. Value is the number of these elements.
	List
	// The kind Odd is a read of a list, too. The read returned Log.Odd[Value],
	// which is not the beginning of Log.Longest for this key.
	Odd
	// The kind Blind is a read that gives no information, because its outcome
	// is not OK.
	Blind
	// Insert creates a register with Value.
	Insert
	// Delete removes a register.
	Delete
	// Add adds Value to a set.
	Add
	// Set is a read of a set that returned Log.Sets[Value].
	Set
	// Predicate is a read of all registers that match a predicate. Predicate
	// has no Key. Value stands for the text of the predicate.
	Predicate
)

// Writes reports whether the micro-operation creates a version of a key.
func (f Fun) Writes() bool {
	return f == Append || f == Write || f == Insert || f == Delete || f == Add
}

// Value stands for an element of a list or a set, or for the value of a
// register. A natural number below 2^31 stands for itself. Nil means that there
// is no value. The other values are in Log.Texts: -2 stands for the first text,
// -3 for the second one, and so on.
type Value int32

// Nil is the value of a register before its first write.
const Nil Value = -1

// Mop is one micro-operation of a transaction.
type Mop struct {
	Key   int32
	Value Value // its meaning depends on Fun
	Fun   Fun
}

// Never is the position of an event that does not exist.
const Never = -1

// Txn is one transaction, with its events and its micro-operations.
type Txn struct {
	// Start and End are the times of the two events, or 0 if they were not
	// recorded.
	Start, End time.Duration
	// Invoke and Complete are the positions of the events in the history. These
	// positions show which of two transactions came first in real time. An
	// event that does not exist has the position Never.
	Invoke, Complete int32
	// InvokeIndex and CompleteIndex are the indexes of the two events, as they
	// were recorded. Reports use these indexes. If an event does not exist, its
	// index is Never.
	InvokeIndex, CompleteIndex int32
	Process                    int32
	Node                       int32 // index in Log.Nodes
	// Log.Mops[First:Last] has the micro-operations.
	First, Last int32
	Outcome     Outcome
}

// Log is a history of transactions, sorted by their completions. Transactions
// without a completion come last, sorted by their invocations.
type Log struct {
	Txns []Txn
	Mops []Mop
	// Keys lists the names of the keys, as JSON.
	Keys []string
	// Longest gives, for each key, the longest list that a transaction with the
	// outcome OK read. If several lists have this length, Longest has the first
	// of them.
	Longest [][]Value
	// Odd lists the lists that were read, but are not the beginning of the
	// longest list.
	Odd [][]Value
	// Sets lists the sets that were read, with their elements in the order of
	// the history. The first set is empty.
	Sets [][]Value
	// Texts lists the values that are not natural numbers below 2^31, as JSON.
	Texts []string
	// Unowned is copied from the history. If Unowned is true, it is unknown
	// which transactions belong to the same session.
	Unowned bool
	// Initial is the initial value of all registers, as JSON. Initial is empty
	// if the registers had no initial value.
	Initial string
	// Nodes lists the names of the nodes. The first name is "", which stands
	// for an unknown node.
	Nodes []string
	// Events is the number of all events, including the events of the nemesis,
	// which caused the faults.
	Events int
	// Sorted and Clients are copied from the history.
	Sorted  string
	Clients map[int]string
	// Nemesis lists the events that report when faults began and ended.
	Nemesis []history.Event
}

// MopsOf returns the micro-operations of a transaction.
func (l *Log) MopsOf(t int32) []Mop { return l.Mops[l.Txns[t].First:l.Txns[t].Last] }

// TxnOf returns the transaction of a micro-operation.
func TxnOf(l *Log, mop int32) int32 {
	return int32(sort.Search(len(l.Txns), func(t int) bool { return l.Txns[t].Last > mop }))
}

// Name returns the name of a transaction in reports: T and the index of its
// completion. If there is no completion, the name has the index of the
// invocation.
func (l *Log) Name(t int32) string {
	x := &l.Txns[t]
	if x.CompleteIndex != Never {
		return "T" + strconv.Itoa(int(x.CompleteIndex))
	}
	return "T" + strconv.Itoa(int(x.InvokeIndex))
}

// Elements returns the list or the set that a micro-operation read. Elements
// returns nil for other micro-operations.
func (l *Log) Elements(m Mop) []Value {
	switch m.Fun {
	case List:
		return l.Longest[m.Key][:m.Value]
	case Odd:
		return l.Odd[m.Value]
	case Set:
		return l.Sets[m.Value]
	}
	return nil
}

// FormatValue returns a value as JSON.
func (l *Log) FormatValue(v Value) string {
	switch {
	case v >= 0:
		return strconv.Itoa(int(v))
	case v == Nil:
		return "null"
	}
	return l.Texts[-2-v]
}

// CompletionOnly reports whether no transaction has an invocation. Without
// invocations, the order in real time is unknown.
func (l *Log) CompletionOnly() bool {
	for i := range l.Txns {
		if l.Txns[i].Invoke != Never {
			return false
		}
	}
	return true
}

// Outcomes returns the number of transactions with each outcome.
func (l *Log) Outcomes() (ok, fail, info int) {
	for i := range l.Txns {
		switch l.Txns[i].Outcome {
		case OK:
			ok++
		case Fail:
			fail++
		case Info:
			info++
		}
	}
	return ok, fail, info
}
