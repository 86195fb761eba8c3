// Package infer defines what can be inferred from a log of transactions:
// dependencies with their evidence, and anomalies. The subpackages infer
// dependencies and anomalies for lists, sets and registers.
package infer

import (
	"maps"

	"github.com/capstan-dev/capstan/checker/internal/txn/decide"
	"github.com/capstan-dev/capstan/checker/internal/txn/graph"
	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
)

// None stands for a missing micro-operation, key or transaction. A
// micro-operation is one operation of a transaction, for example a read of a
// key.
const None = -1

// Inference holds everything that was inferred from a log.
type Inference struct {
	Found Finds
	// Dependencies returns the dependencies between the transactions. The first
	// call may take a long time.
	Dependencies func() Dependencies
	// Evidence returns the reason for a dependency.
	Evidence func(from, to int32, c graph.Class) Evidence
	// History returns the input for decide.Decide. This input does not include
	// the order of processes and of real time. History is nil if package decide
	// cannot handle these objects.
	History func() decide.History
	// Ordered is true if cycles alone show whether the transactions can have
	// run one after the other. For this, the reads must determine the order of
	// all versions, as far as it matters.
	Ordered bool
}

// Dependencies holds the dependencies between the transactions of a log.
type Dependencies struct {
	// Edges lead from one transaction to another transaction, never to itself.
	// A transaction has the same number as in the log. The edges do not include
	// the order of processes and of real time. Barriers are numbered after the
	// transactions, see graph.Graph.
	Edges    []graph.Edge
	Barriers int
	// Open lists what could not be inferred completely, and why. If Open is not
	// empty, the verdict must not be "valid".
	Open []string
}

// Evidence holds the micro-operations and values that cause a dependency. The
// order of processes and of real time needs no evidence.
type Evidence struct {
	Key int32 // may be None
	// FromMop and ToMop are positions in Log.Mops, or None.
	FromMop, ToMop int32
	// Value is the version that causes the dependency. For ww, Value was
	// written and then overwritten. For wr, Value was written and then read.
	// For rw, Value was read and then overwritten. The version of a list is
	// named by its last element. txnlog.Nil is the initial version.
	Value txnlog.Value
	// Next is the version that overwrote Value. Next is set only for ww and rw.
	Next txnlog.Value
	// Why is the reason why Value came before Next, for example
	// "sequential-keys". Why is empty for lists, and if the reads alone prove
	// this order.
	Why string
	// Proof shows that Value came before Next. Its steps lead from the writer
	// of Value to the writer of Next, or to a transaction that read Next. In
	// the second case, the last step is this read.
	Proof []Step
}

// NoEvidence returns empty evidence, for dependencies that need no evidence.
func NoEvidence() Evidence {
	return Evidence{Key: None, FromMop: None, ToMop: None, Value: txnlog.Nil, Next: txnlog.Nil}
}

// Found is an anomaly that is not a cycle.
type Found struct {
	// Kind is the name of the anomaly in package isolation.
	Kind string
	Key  int32
	// Txns lists the transactions of the anomaly. The first one violated a
	// rule.
	Txns []int32
	// Mops has one micro-operation for each transaction in Txns: its position
	// in Log.Mops, or None.
	Mops []int32
	// The meaning of Values depends on Kind:
	//	G1a, G1b, garbage-read, future-read: the value that was read
	//	dirty-update: the failed version, and the next one
	//	duplicate-elements: the element
	//	incompatible-order: the first two elements that differ between two
	//	lists, or txnlog.Nil where a list ends. If the second transaction
	//	appended the elements: two elements in the order of the list, which
	//	is not the order in which it appended them.
	//	lost-update: the version that all of them read (the last element)
	//	cyclic-versions: the versions of the cycle
	//	internal: the expected last value, and the last value read
	//	predicate-read-miss: the versions of the key
	Values []txnlog.Value
	// Why explains the order of the versions if Values does not show it.
	Why string
}

// At returns an anomaly that some micro-operations show.
func At(l *txnlog.Log, key int32, mops []int32, values ...txnlog.Value) Found {
	f := Found{Key: key, Mops: mops, Values: values}
	for _, mop := range mops {
		f.Txns = append(f.Txns, txnlog.TxnOf(l, mop))
	}
	return f
}

// Kept is the maximum number of anomalies of each kind that are stored. Further
// anomalies are only counted.
const Kept = 16

// Finds counts the anomalies of each kind. The field All has at most Kept
// anomalies of each kind.
type Finds struct {
	Counts map[string]int
	All    []Found
}

// Add counts an anomaly. Add calls the function `make` only if it stores the
// anomaly.
func (f *Finds) Add(kind string, make func() Found) {
	if f.Counts == nil {
		f.Counts = map[string]int{}
	}
	f.Counts[kind]++
	if f.Counts[kind] > Kept {
		return
	}
	found := make()
	found.Kind = kind
	f.All = append(f.All, found)
}

// Merge adds the anomalies of o. No kind of anomaly may occur in both
// collections.
func (f *Finds) Merge(o *Finds) {
	if f.Counts == nil {
		f.Counts = map[string]int{}
	}
	maps.Copy(f.Counts, o.Counts)
	f.All = append(f.All, o.All...)
}
