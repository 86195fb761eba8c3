// Package predicate is the workload of transactions that read by predicates,
// like Elle's closed-predicate. Package checker/txn judges its histories.
//
// The operation init {k: v, ...} inserts some keys. Then each txn has
// ["insert", k, v], ["w", k, v], ["delete", k], ["r", k, v] and
// ["rp", predicate, {"k": v, ...}]. A predicate is "true", ["=", v] or
// ["mod", m, r]. If an insert finds its key, or a delete does not, the
// transaction is rolled back.
package predicate

import "context"

// Mop is one micro-operation of a transaction.
type Mop struct {
	// F is "insert", "w" (creates or changes a key), "delete", "r", or "rp", a read
	// by predicate.
	F   string
	Key int
	// Value is the value to write, or the result of a read by key.
	Value int
	// Known is true if a read by key found a value.
	Known bool
	// Test is the predicate. Found holds the matching values by key.
	Test  Test
	Found map[int]int
}

// Writes returns true for a micro-operation that is not a read.
func (m Mop) Writes() bool { return m.F != "r" && m.F != "rp" }

// Test is a predicate on values.
type Test struct {
	// F is "true" for all values, "=" for values equal to Value, or "mod" for
	// values that have the remainder Value after a division by Modulus.
	F              string
	Modulus, Value int
}

// Store is the interface that a connection must implement for this workload. At
// the start of a run, there are no keys.
type Store interface {
	// PredicateTxn runs one transaction and returns its micro-operations with
	// the results of the reads. If the transaction inserts an existing key, or
	// deletes a missing key, the transaction has no effect, and PredicateTxn
	// returns history.ErrUnmet. Other errors have the same meaning as in
	// workloads.Client.
	PredicateTxn(context.Context, []Mop) ([]Mop, error)
}
