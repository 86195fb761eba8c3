package consistency

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/txn/decide"
	txngraph "github.com/capstan-dev/capstan/checker/internal/txn/graph"
)

var errSearch = errors.New("neither an order nor a contradiction was found within the step limit")

// asTransactions returns each operation as a transaction of one step. The model
// sequential is then decide.Serial, causal-convergence is decide.Causal, and causal is
// decide.WeakCausal.
func (t *trace) asTransactions(keys int, m decide.Model) *decide.History {
	n := int32(len(t.ops))
	h := &decide.History{Txns: int(n), Keys: keys, Known: make([]txngraph.Edge, 0, n)}
	version := t.versionNumbers()
	for i := range n {
		if t.writer(i) {
			h.Versions = append(h.Versions, decide.Version{Key: t.ops[i].Key, Writer: i})
		}
	}
	first := int32(len(h.Versions))
	for key := range int32(keys) {
		h.Versions = append(h.Versions, decide.Version{Key: key, Writer: decide.None})
	}
	for i := range n {
		if p := t.prev[i]; p >= 0 {
			h.Known = append(h.Known, txngraph.NewEdge(p, i, txngraph.Process))
		}
		switch w := t.writerOf[i]; {
		case t.ops[i].Crashed && m != decide.Serial:
		case w == initial:
			h.Reads = append(h.Reads, decide.Read{By: i, Version: first + t.ops[i].Key})
		case w >= 0:
			h.Reads = append(h.Reads, decide.Read{By: i, Version: version[w]})
		}
	}
	return h
}

// versionNumbers returns, for each operation, the number of writes before it.
func (t *trace) versionNumbers() []int32 {
	numbers, n := make([]int32, len(t.ops)), int32(0)
	for i := range numbers {
		numbers[i] = n
		if t.writer(int32(i)) {
			n++
		}
	}
	return numbers
}

// effort limits a search by its steps, so that the answer does not depend on
// the machine. The search asks whether to stop after every 256 steps.
type effort struct{ base, perOperation int }

var (
	brief    = effort{1 << 12, 8}
	thorough = effort{1 << 22, 64}
)

// ask passes a history to the judge of transactions. It returns the operations in
// an order that the model allows, or else a core of them that contradict each other.
func (t *trace) ask(ctx context.Context, h *decide.History, m decide.Model, e effort) (order, core []int32, err error) {
	if ctx.Err() != nil {
		return nil, nil, ctx.Err()
	}
	left := e.base + e.perOperation*h.Txns
	a := decide.Decide(h, m, func() bool {
		left -= 256
		return left < 0 || ctx.Err() != nil
	})
	switch {
	case !a.Decided && ctx.Err() != nil:
		return nil, nil, ctx.Err()
	case !a.Decided, a.Order == nil && a.Core == nil:
		return nil, nil, errSearch
	case a.Order == nil:
		return nil, a.Core, nil
	}
	order = make([]int32, len(a.Order))
	for i, at := range a.Order {
		order[at] = int32(i)
	}
	if m == decide.Serial {
		err = t.verifyOrder(order, h.Keys)
	}
	return order, nil, err
}

// sequentialBriefly decides the model sequential for most histories. The first
// attempt keeps the order of writes that each key has by itself, so it needs no
// search. It always succeeds if there is only one key.
func (c *classifier) sequentialBriefly() (core []int32) {
	writes, bad, err := orderEachKey(c.ctx, c.t, c.keys)
	if bad != nil || err != nil {
		c.recordDecision(Sequential, bad, err)
		return nil
	}
	h, version := c.t.asTransactions(c.keys, decide.Serial), c.t.versionNumbers()
	for _, p := range writes {
		h.Order = append(h.Order, decide.Pair{First: version[p.First], Second: version[p.Second]})
	}
	_, core, err = c.t.ask(c.ctx, h, decide.Serial, brief)
	if core != nil || err != nil {
		h.Order = nil
		_, core, err = c.t.ask(c.ctx, h, decide.Serial, brief)
	}
	if core == nil {
		c.recordDecision(Sequential, nil, err)
	}
	return core
}

// sequentialThoroughly decides the model sequential if no weaker model has refuted
// it. core is the result of sequentialBriefly. A cycle of inferred edges is the
// best witness, because each of its steps has a reason.
func (c *classifier) sequentialThoroughly(core []int32) {
	g := c.t.newGraph(c.t.sawValue)
	if bad, _ := c.sharedView().refute(c.ctx, Sequential, g, c.t.chains...); bad != nil { // at a limit, the judge goes on
		c.markRefuted(*bad, 1)
		return
	}
	var err error
	if core == nil {
		_, core, err = c.t.ask(c.ctx, c.t.asTransactions(c.keys, decide.Serial), decide.Serial, thorough)
	}
	c.recordCore(Sequential, core, err)
}

// recordCore records an answer of the judge. The operations of a core are few, so
// judging them alone shows which weaker models they refute, and explains why.
func (c *classifier) recordCore(model string, core []int32, err error) {
	if core == nil {
		c.recordDecision(model, nil, err)
		return
	}
	ops := c.t.selfContained(core)
	if len(ops) < len(c.t.ops) {
		found := c.t.judgeAlone(c.ctx, ops, c.init, c.o.Memory)
		for _, m := range []string{Causal, PRAM, CausalConvergence, CausalMemory, Sequential} {
			if v, ok := found[m]; ok && c.states[m] == open {
				c.markRefuted(v, 1)
			}
		}
	}
	if c.states[model] == open {
		c.markRefuted(newViolation(model, slices.Max(ops), ops, "no order of these operations explains their results; all orders were tried"), 1)
	}
}

// selfContained adds to some operations the write of each value that they read,
// and for each crashed write an operation that shows that it happened.
func (t *trace) selfContained(core []int32) []int32 {
	reader := map[int32]int32{} // by crashed write; an answered operation, if there is one
	for i, w := range t.writerOf {
		if w < 0 || !t.ops[w].Crashed || w == int32(i) {
			continue
		}
		if r, known := reader[w]; !known || t.ops[r].Crashed {
			reader[w] = int32(i)
		}
	}
	all := map[int32]bool{}
	for work := slices.Clone(core); len(work) > 0; work = work[1:] {
		i := work[0]
		if i < 0 || all[i] {
			continue
		}
		all[i] = true
		work = append(work, t.writerOf[i])
		if r, crashed := reader[i]; crashed {
			work = append(work, r)
		}
	}
	return slices.Sorted(maps.Keys(all))
}

// verifyOrder returns an error if an order does not prove that the history is
// sequential. The order must contain each operation once and agree with program
// order, and each read must return the latest write.
func (t *trace) verifyOrder(order []int32, keys int) error {
	now := slices.Repeat([]int32{initial}, keys)
	done := make([]bool, len(t.ops))
	for at, i := range order {
		o := &t.ops[i]
		switch p := t.prev[i]; {
		case done[i]:
			return fmt.Errorf("verify order: entry %d: operation %d is there twice", at, i)
		case p >= 0 && !done[p]:
			return fmt.Errorf("verify order: entry %d: operation %d is before %d of the same process", at, i, p)
		case t.writerOf[i] != noRead && t.writerOf[i] != now[o.Key]:
			return fmt.Errorf("verify order: entry %d: operation %d does not find the latest write", at, i)
		}
		done[i] = true
		if t.writer(i) {
			now[o.Key] = i
		}
	}
	if len(order) != len(t.ops) {
		return fmt.Errorf("verify order: %d operations are missing", len(t.ops)-len(order))
	}
	return nil
}
