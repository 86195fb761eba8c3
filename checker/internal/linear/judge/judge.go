// Package judge hands operations to the judge of transactions, package decide. An
// operation is a transaction that read and wrote some versions. Operations are
// linearizable if and only if these transactions are strictly serializable.
package judge

import (
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/checker/internal/txn/decide"
)

// History holds the operations that took effect. The initial version of a key has
// the number of the key.
type History struct {
	decide.History
	Ops     []int32 // by transaction: its operation
	decider decide.Decider
	order   []int32
}

// Reset leaves a history without operations, with room for the given numbers.
func (h *History) Reset(keys, ops, writes, reads int) {
	h.History = decide.History{
		Keys: keys, Calls: slices.Grow(h.Calls[:0], ops), Returns: slices.Grow(h.Returns[:0], ops),
		Versions: slices.Grow(h.Versions[:0], keys+writes), Reads: slices.Grow(h.Reads[:0], reads),
	}
	h.Ops = slices.Grow(h.Ops[:0], ops)
	for key := range int32(keys) {
		h.AddWrite(decide.None, key)
	}
}

// AddOp adds an operation as a transaction without steps.
func (h *History) AddOp(op int32, call, ret int64) (txn int32) {
	h.Ops, h.Calls, h.Returns = append(h.Ops, op), append(h.Calls, call), append(h.Returns, ret)
	h.Txns++
	return int32(h.Txns - 1)
}

// AddWrite lets a transaction write a new version of a key.
func (h *History) AddWrite(txn, key int32) (version int32) {
	h.Versions = append(h.Versions, decide.Version{Key: key, Writer: txn})
	return int32(len(h.Versions) - 1)
}

// AddRead lets a transaction read a version, before it writes.
func (h *History) AddRead(txn, version int32) {
	h.Reads = append(h.Reads, decide.Read{By: txn, Version: version})
}

// Decide asks the judge. An illegal finding has no conflicts: the caller knows
// the words for the clashes. The next call for h overwrites the order of the finding.
func Decide[Out any](h *History, b spec.Budget) (spec.Finding[Out], []decide.Clash) {
	var a decide.Answer
	if steps := int64(0); !b.Stopped() {
		a = h.decider.Decide(&h.History, decide.Serial, func() bool {
			steps += 256
			return b.Stopped() || b.Steps > 0 && steps > b.Steps
		})
	}
	switch {
	case !a.Decided && b.Stopped():
		return spec.Finding[Out]{Why: spec.OutOfTime}, nil
	case !a.Decided:
		return spec.Finding[Out]{Why: spec.OutOfSteps}, nil
	case a.Order == nil:
		return spec.Finding[Out]{Outcome: spec.Illegal, Frontier: spec.Never}, a.Clashes
	}
	h.order = append(h.order[:0], a.Order...)
	for txn, at := range a.Order {
		h.order[at] = h.Ops[txn]
	}
	return spec.Finding[Out]{Outcome: spec.Legal, Order: h.order}, nil
}
