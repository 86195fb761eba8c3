package txn

import (
	"context"
	"fmt"
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/txn/decide"
	"github.com/capstan-dev/capstan/checker/internal/txn/explain"
	"github.com/capstan-dev/capstan/checker/internal/txn/graph"
	"github.com/capstan-dev/capstan/checker/internal/txn/infer"
	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
	"github.com/capstan-dev/capstan/checker/isolation"
)

// definition is a model for which package decide can search for an execution.
// The field execution describes the executions that the model allows. The field
// keeps says which order these executions must respect: the order of processes,
// the order of real time, or none.
type definition struct {
	name      string // the friendly name
	execution decide.Model
	keeps     graph.Class // Process, Realtime, or WW for none
}

// listDefinitions returns the models that are decided by a search for an
// execution. A model comes before all models that imply it.
func listDefinitions() []definition {
	return []definition{
		{isolation.ReadAtomic, decide.Atomic, graph.WW},
		{"causal-cerone", decide.Causal, graph.WW},
		{isolation.StrongSessionReadAtomic, decide.Atomic, graph.Process},
		{isolation.StrongSessionCausal, decide.Causal, graph.Process},
		{"prefix", decide.Prefix, graph.WW},
		{"snapshot-isolation", decide.Snapshot, graph.WW},
		{"strong-session-snapshot-isolation", decide.Snapshot, graph.Process},
		{"strong-snapshot-isolation", decide.Snapshot, graph.Realtime},
		// Without predicates, repeatable-read and serializable allow the same histories.
		{"repeatable-read", decide.Serial, graph.WW},
		{isolation.Serializable, decide.Serial, graph.WW},
		{"strong-session-serializable", decide.Serial, graph.Process},
		{isolation.StrictSerializable, decide.Serial, graph.Realtime},
	}
}

// decidedByCycles returns the models that are decided by the search for cycles
// alone. If the history has no cycle that such a model forbids, the model
// allows the history.
func decidedByCycles() []string {
	return []string{
		"read-uncommitted", "strong-session-read-uncommitted", "strong-read-uncommitted",
		"read-committed", "strong-session-read-committed", "strong-read-committed",
	}
}

// Complete reports whether the check of registers finds every violation of a
// model.
func Complete(model string) bool {
	return slices.Contains(decidedByCycles(), model) || slices.ContainsFunc(listDefinitions(), func(d definition) bool { return d.name == model })
}

// isSerial reports whether the model allows only executions in which
// transactions run one after the other.
func isSerial(model string) bool { return isolation.ImpliesAny(model, []string{"repeatable-read"}) }

// decider searches for executions that explain one log.
type decider struct {
	ctx     context.Context
	log     *txnlog.Log
	history func() decide.History // computed once, when the history is first needed
	infer   Infer
	answers map[string]decide.Answer
}

// findExecution searches for an execution that a model allows.
func (d *decider) findExecution(def definition) decide.Answer {
	a, known := d.answers[def.name]
	if !known && !d.outOfTime() {
		h := def.withOrders(d.log, d.history())
		a = decide.Decide(&h, def.execution, d.outOfTime)
		d.answers[def.name] = a
	}
	return a
}

func (d *decider) outOfTime() bool { return d.ctx.Err() != nil }

// withOrders adds to a history the order that its executions must respect.
func (def definition) withOrders(l *txnlog.Log, h decide.History) decide.History {
	h.EndedBefore = completedBefore(l)
	switch {
	case def.keeps == graph.Realtime && !l.CompletionOnly():
		h.Known, h.Barriers = realtimeEdges(l, len(l.Txns))
	case def.keeps == graph.Realtime: // the order of processes is known even without times
		h.Known, h.Barriers = processEdges(l), 0
	case def.keeps == graph.Process:
		h.Known = processEdges(l)
	}
	return h
}

// allowsModel reports whether a model certainly allows the history: the search
// found an execution for this model or for a stronger one.
func (d *decider) allowsModel(model string) bool {
	var none []string
	for _, def := range listDefinitions() {
		if !isolation.ImpliesAny(def.name, []string{model}) || isolation.ImpliesAny(def.name, none) {
			continue
		}
		if d.findExecution(def).Order != nil {
			return true
		}
		none = append(none, def.name)
	}
	return false
}

// decideModel decides whether the model allows an execution. If there is none,
// decideModel adds a proof for each of the weakest models without an execution.
// `open` says which dependencies were left out.
func (o *Outcome) decideModel(d *decider, model string, open []string) {
	refuted := func(model string) bool { return isolation.ImpliesAny(model, o.weakestRefuted()) }
	if !refuted(model) && d.allowsModel(model) {
		return
	}
	late := false
	for _, def := range listDefinitions() {
		if !isolation.ImpliesAny(model, []string{def.name}) || refuted(def.name) {
			continue
		}
		a := d.findExecution(def)
		late = late || !a.Decided
		if a.Decided && a.Order == nil {
			o.addProof(d.proveRefuted(def, a.Core))
		}
	}
	switch {
	case refuted(model):
		return
	case late:
		o.Open = append(o.Open, fmt.Sprintf("the time ran out before it was decided whether %s allows an execution of this history", model))
	default:
		o.Notes = append(o.Notes, fmt.Sprintf("for %s, only cycles of dependencies are checked: other violations are not found", model))
	}
	if !Complete(model) { // open questions about cycles matter only if the model is undecided
		o.Open = append(o.Open, open...)
	}
}

// addProof adds a proof to the anomalies. If an anomaly already has the same
// cycle, addProof only adds the refuted models to it.
func (o *Outcome) addProof(proof infer.Anomaly) {
	for i := range o.Anomalies {
		if a := &o.Anomalies[i]; a.Cycle != nil && proof.Cycle != nil && a.Kind == proof.Kind && a.Cycle.Equal(proof.Cycle) {
			a.Models = append(a.Models, proof.Models...)
			return
		}
	}
	o.Counts[proof.Kind]++
	o.Anomalies = append(o.Anomalies, proof)
}

// proveRefuted returns an anomaly that proves that there is no execution. The
// anomaly contains as few transactions as possible.
func (d *decider) proveRefuted(def definition, core []int32) infer.Anomaly {
	shows := func(part *txnlog.Log) bool {
		found, err := d.infer(part)
		if err != nil {
			return false
		}
		h := def.withOrders(part, found.History())
		a := decide.Decide(&h, def.execution, d.outOfTime)
		return a.Decided && a.Order == nil
	}
	txns, minimal := explain.Minimal(d.ctx, d.log, core, shows)
	if len(txns) == 0 { // there was no time to look for a smaller set
		txns = core
	}
	kind := isolation.CycleExists(def.name)
	out := infer.Anomaly{Kind: kind, Models: []string{def.name}, Assumes: true, Found: &infer.Found{Kind: kind, Key: infer.None, Txns: txns}}
	if minimal {
		out.Found.Why = "without any one of them there is one"
	}
	if len(txns) > maxProof {
		return out
	}
	part := txnlog.Subset(d.log, txns)
	found, err := d.infer(part)
	if err != nil {
		return out
	}
	h := def.withOrders(part, found.History())
	t := translation{d.log, part, txns, &h, def.execution == decide.Snapshot}
	if cycle := decide.Prove(&h, def.execution); cycle != nil {
		out.Cycle = &infer.Cycle{Steps: t.steps(cycle)}
		out.Kind, out.Found = kindOf(out.Cycle.Steps), nil
	}
	return out
}

// maxProof is the maximum size of a proof, in transactions. Larger proofs are
// not explained.
const maxProof = 64

// kindOf returns the kind of a cycle, given its dependencies.
func kindOf(steps []infer.Step) string {
	anti := func(i int) bool { return steps[i%len(steps)].Class == graph.RW }
	count := map[graph.Class]int{}
	adjacent := false
	for i, s := range steps {
		count[s.Class]++
		adjacent = adjacent || anti(i) && anti(i+1)
	}
	kind := isolation.G0
	switch {
	case count[graph.RW] > 1 && adjacent:
		kind = isolation.G2Item
	case count[graph.RW] > 1:
		kind = isolation.GNonadjacentItem
	case count[graph.RW] == 1:
		kind = isolation.GSingleItem
	case count[graph.WR] > 0:
		kind = isolation.G1c
	}
	switch {
	case count[graph.Realtime] > 0:
		return kind + isolation.WithRealtime
	case count[graph.Process] > 0:
		return kind + isolation.WithProcess
	}
	return kind
}

// translation converts a proof for a part of the log into a proof for the whole
// log.
type translation struct {
	log, part *txnlog.Log
	txns      []int32 // by transaction of the part: its number in the whole log
	history   *decide.History
	snapshot  bool // the model requires that writers of the same key do not overlap
}

func (t translation) steps(steps []decide.Step) []infer.Step {
	var out []infer.Step
	for _, s := range steps {
		e := infer.NoEvidence()
		if s.First != decide.None {
			e.FromMop, e.Value = t.writeOf(s.First)
			switch s.Class {
			case graph.WR:
				e.ToMop = t.readOf(s.To, s.First)
			case graph.RW:
				e.FromMop = t.readOf(s.From, s.First)
			}
			if s.Second != decide.None {
				e.ToMop, e.Next = t.writeOf(s.Second)
			}
			e.Key = t.log.Mops[e.FromMop].Key
			e.Proof = t.steps(s.Proof)
			if t.snapshot && len(s.Proof) > 0 && s.Proof[0].Class == graph.RW {
				e.Why = "and who writes the same key does not overlap"
			}
		}
		out = append(out, infer.Step{Step: graph.Step{From: t.txns[s.From], To: t.txns[s.To], Class: s.Class}, Evidence: e})
	}
	return out
}

// readOf returns the micro-operation with which a transaction read a version.
func (t translation) readOf(txn, version int32) int32 {
	reads := slices.Concat(t.history.Reads, t.history.Saw)
	return t.mopInLog(txn, reads[slices.IndexFunc(reads, func(r decide.Read) bool { return r.By == txn && r.Version == version })].Mop)
}

// writeOf returns the micro-operation that wrote a version, and its value.
func (t translation) writeOf(version int32) (int32, txnlog.Value) {
	v := t.history.Versions[version]
	if v.Writer == decide.None {
		return infer.None, txnlog.Nil
	}
	return t.mopInLog(v.Writer, v.Mop), t.part.Mops[v.Mop].Value
}

// mopInLog returns the position that a micro-operation of the part has in the
// whole log.
func (t translation) mopInLog(txn, mop int32) int32 {
	return t.log.Txns[t.txns[txn]].First + mop - t.part.Txns[txn].First
}
