package txn

import (
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/txn/graph"
	"github.com/capstan-dev/capstan/checker/internal/txn/infer"
	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
)

// cycleForm is a cycle with its evidence. The classes of the dependencies
// determine the kind of the cycle. All cycles of one kind refute the same
// models. But some cycles refute further models, because of their keys,
// micro-operations or transactions. These properties of a cycle are called its
// form.
//
// These models are refuted as follows:
//
//   - cursor-stability: the cycle has one anti-dependency. All other
//     dependencies are overwrites of the same key (G-cursor, Adya's thesis,
//     section 4.2.1).
//   - monotonic-view: the cycle has one anti-dependency. When the reader of the
//     old version read it, the reader already depended on the previous
//     transaction in the cycle (G-monotonic, section 4.2.2).
//   - update-serializable: at most one transaction in the cycle writes nothing
//     (G-update, section 4.3.2).
//   - monotonic-atomic-view: a transaction sees another one, and later does not
//     see it (OTV; Bailis et al., VLDB 2013).
//
// The models of Cerone, Bernardi and Gotsman (CONCUR 2015) say which other
// transactions a transaction must see. A cycle refutes such a model if the
// transaction did not see one of these transactions:
//
//   - read-atomic: the transactions from which it reads
//   - update-atomic: the transactions from which it reads, and those whose
//     versions it overwrites
//   - causal-cerone: the transactions from which it reads, and all transactions
//     that these transactions saw
//   - parallel-snapshot-isolation: as for update-atomic, and all transactions
//     that these transactions saw
//   - prefix: the transactions from which it reads, and all transactions that
//     were committed before these
type cycleForm struct {
	log   *txnlog.Log
	steps []infer.Step
}

// formRefutes returns the friendly names of the models that the form of the
// cycle refutes.
func (f cycleForm) formRefutes() []string {
	if f.hasClass(graph.Process) || f.hasClass(graph.Realtime) || !f.hasClass(graph.RW) && !f.hasClass(graph.RWP) {
		return nil
	}
	var out []string
	if f.countReaders() <= 1 {
		out = append(out, "update-serializable")
	}
	if f.hasClass(graph.RWP) || slices.ContainsFunc(f.steps, f.isUnclear) {
		return out
	}
	if f.refutesPrefix() {
		out = append(out, "prefix")
	}
	anti := slices.IndexFunc(f.steps, func(s infer.Step) bool { return s.Class == graph.RW })
	rest := slices.Concat(f.steps[anti+1:], f.steps[:anti])
	if !(cycleForm{f.log, rest}).hasClass(graph.RW) {
		out = append(out, f.refutedBySingle(f.steps[anti], rest)...)
	}
	return out
}

// shape describes a cycle with a single anti-dependency, in which one
// transaction (the reader) did not see a write of another one (the writer). The
// fields describe the other dependencies, which lead from the writer back to
// the reader:
//
//   - reads: all other dependencies are reads.
//   - cursor: all other dependencies are overwrites of the key that was read.
//   - pair: there is only one other dependency.
//   - before: when the reader read the old version, it already depended on the
//     previous transaction in the cycle.
type shape struct{ reads, cursor, pair, before bool }

// rule is a model, with a function that reports whether a cycle of a given
// shape refutes it.
type rule struct {
	model string
	by    func(shape) bool
}

func rules() []rule {
	return []rule{
		{"parallel-snapshot-isolation", func(shape) bool { return true }},
		{"causal-cerone", func(s shape) bool { return s.reads }},
		{"update-atomic", func(s shape) bool { return s.pair }},
		{"read-atomic", func(s shape) bool { return s.pair && s.reads }},
		{"monotonic-atomic-view", func(s shape) bool { return s.pair && s.reads && s.before }},
		{"monotonic-view", func(s shape) bool { return s.before }},
		{"cursor-stability", func(s shape) bool { return s.cursor }},
	}
}

// refutedBySingle returns the models that a cycle with a single anti-dependency
// refutes. `miss` is the anti-dependency, and `back` lists the other
// dependencies.
func (f cycleForm) refutedBySingle(miss infer.Step, back []infer.Step) (models []string) {
	s := shape{
		reads:  !slices.ContainsFunc(back, func(s infer.Step) bool { return s.Class != graph.WR }),
		cursor: !slices.ContainsFunc(back, func(s infer.Step) bool { return s.Class != graph.WW || s.Key != miss.Key }),
		pair:   len(back) == 1,
		before: f.dependsBefore(back[len(back)-1], miss),
	}
	for _, r := range rules() {
		if r.by(s) {
			models = append(models, r.model)
		}
	}
	return models
}

// dependsBefore reports whether a transaction already had the dependency `on`
// when it read an old version. `read` is the anti-dependency that begins with
// this read. If `on` is an overwrite, the transaction has this dependency only
// after its last write to the key.
func (f cycleForm) dependsBefore(on, read infer.Step) bool {
	last := on.ToMop
	if on.Class == graph.WW {
		for at := on.ToMop + 1; at < f.log.Txns[on.To].Last; at++ {
			if m := f.log.Mops[at]; m.Key == on.Key && m.Fun.Writes() {
				last = at
			}
		}
	}
	return last < read.FromMop
}

func (f cycleForm) hasClass(c graph.Class) bool {
	return slices.ContainsFunc(f.steps, func(s infer.Step) bool { return s.Class == c })
}

// countReaders returns the number of transactions that write nothing.
func (f cycleForm) countReaders() int {
	n := 0
	for _, s := range f.steps {
		if !slices.ContainsFunc(f.log.MopsOf(s.From), func(m txnlog.Mop) bool { return m.Fun.Writes() }) {
			n++
		}
	}
	return n
}

// isUnclear reports whether one of the two micro-operations of a dependency is
// unknown or is a predicate read.
func (f cycleForm) isUnclear(s infer.Step) bool {
	return slices.ContainsFunc([]int32{s.FromMop, s.ToMop}, func(mop int32) bool {
		return mop == infer.None || f.log.Mops[mop].Fun == txnlog.Predicate
	})
}

// refutesPrefix reports whether the cycle refutes the model with the name
// prefix. In such a cycle, each transaction that did not see a write has read
// from the previous transaction of the cycle. So the transaction should have
// seen everything before this previous transaction. It follows that each unseen
// write comes before the next unseen write in the cycle. In a cycle, this is
// impossible.
func (f cycleForm) refutesPrefix() bool {
	for i, s := range f.steps {
		if s.Class == graph.RW && f.steps[(i+len(f.steps)-1)%len(f.steps)].Class != graph.WR {
			return false
		}
	}
	return true
}
