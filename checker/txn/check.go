package txn

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capstan-dev/capstan/checker/internal/txn/decide"
	"github.com/capstan-dev/capstan/checker/internal/txn/graph"
	"github.com/capstan-dev/capstan/checker/internal/txn/infer"
	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
	"github.com/capstan-dev/capstan/checker/isolation"
)

// Infer is a function that finds the dependencies and anomalies of a log. Each
// kind of object, such as a list or a register, has its own function.
type Infer func(*txnlog.Log) (*infer.Inference, error)

// searchShare is the share of the remaining time that the search for cycles may
// use. After that time, the search only reports whether there are cycles.
const searchShare = 0.8

// Check finds the anomalies of a log. If model is not empty, Check also decides
// whether this model allows an execution that explains the log. model is a
// friendly name, see package isolation. If Check returns an error, it is
// unknown whether the log has anomalies.
func Check(ctx context.Context, l *txnlog.Log, inf Infer, model string) (*Outcome, error) {
	out := &Outcome{Counts: map[string]int{}}
	out.OK, out.Fail, out.Info = l.Outcomes()
	if out.OK == 0 {
		return nil, fmt.Errorf("no transaction of %d was acknowledged (ok): nothing was shown", len(l.Txns))
	}
	found, err := inf(l)
	if err != nil {
		return nil, err
	}
	maps.Copy(out.Counts, found.Found.Counts)
	for i := range found.Found.All {
		f := &found.Found.All[i]
		out.Anomalies = append(out.Anomalies, infer.Anomaly{Kind: f.Kind, Found: f})
	}
	out.judgeOrder(ctx, l, inf, found, model)
	out.judgeModels()
	if l.CompletionOnly() {
		out.Notes = append(out.Notes, "the history has no invocations, so real time order is unknown")
	}
	return out, nil
}

// judgeOrder searches for cycles, and for an execution if cycles do not decide the model.
func (o *Outcome) judgeOrder(ctx context.Context, l *txnlog.Log, inf Infer, found *infer.Inference, model string) {
	d := &decider{ctx: ctx, log: l, history: sync.OnceValue(found.History), infer: inf, answers: map[string]decide.Answer{}}
	search := found.History != nil && model != "" && (!found.Ordered || !isSerial(model) || len(found.Dependencies().Open) > 0)
	if search && model == isolation.StrictSerializable && len(o.Anomalies) == 0 && d.allowsModel(model) {
		return // the strongest model allows no cycles
	}
	open := found.Dependencies().Open // found is large, and is not kept during the search for an execution
	o.searchCycles(ctx, l, found)
	switch {
	case slices.Contains(decidedByCycles(), model):
	case search:
		o.decideModel(d, model, open)
	default:
		o.Open = append(o.Open, open...)
	}
}

// searchCycles searches for cycles of dependencies, and adds those that it
// finds to the outcome.
func (o *Outcome) searchCycles(ctx context.Context, l *txnlog.Log, found *infer.Inference) {
	d := found.Dependencies()
	if !mayHaveCycle(l, d) {
		return
	}
	realtime, barriers := realtimeEdges(l, len(l.Txns)+d.Barriers)
	g := graph.New(len(l.Txns), d.Barriers+barriers, d.Edges, processEdges(l), realtime)
	o.addCycles(graph.Search(g, graph.Options{Implied: isolation.Implied, Stop: pastDeadline(ctx)}), found, l)
	if o.Counts[isolation.GSingleItem] > 0 {
		o.addSingleCycles(g, found, l)
	}
}

// pastDeadline returns a function that reports whether the search must stop.
func pastDeadline(ctx context.Context) func() bool {
	var end time.Time
	if d, ok := ctx.Deadline(); ok {
		end = time.Now().Add(time.Duration(searchShare * float64(time.Until(d))))
	}
	return func() bool { return ctx.Err() != nil || !end.IsZero() && time.Now().After(end) }
}

// maxCyclesOfKind is the maximum number of cycles of each kind that the outcome
// contains.
const maxCyclesOfKind = 16

func (o *Outcome) addCycles(c graph.Cycles, found *infer.Inference, l *txnlog.Log) {
	for _, cycle := range c.Found {
		cycle.Kind = certainKind(cycle, l)
		o.Counts[cycle.Kind]++
		if o.Counts[cycle.Kind] > maxCyclesOfKind {
			continue
		}
		o.Anomalies = append(o.Anomalies, infer.Anomaly{Kind: cycle.Kind, Cycle: provenCycle(cycle.Steps, found, l)})
	}
	for _, kind := range c.Longer {
		o.Notes = append(o.Notes, kind+": there may be a shorter cycle than the one shown")
	}
	refuted := o.weakestRefuted()
	for _, m := range c.Exists {
		if !isolation.ImpliesAny(m, refuted) {
			kind := isolation.CycleExists(m)
			o.Counts[kind]++
			o.Anomalies = append(o.Anomalies, infer.Anomaly{Kind: kind})
		}
	}
	for _, kind := range c.Open {
		o.Open = append(o.Open, fmt.Sprintf("%s: the time ran out before the shortest cycle of each component was found", kind))
	}
}

// provenCycle adds the evidence for each step to a cycle. provenCycle also adds
// the models that are refuted by the form of the cycle, see cycleForm.
func provenCycle(cycle []graph.Step, found *infer.Inference, l *txnlog.Log) *infer.Cycle {
	steps := make([]infer.Step, len(cycle))
	for i, s := range cycle {
		steps[i] = infer.Step{Step: s, Evidence: infer.NoEvidence()}
		if s.Class != graph.Process && s.Class != graph.Realtime {
			steps[i].Evidence = found.Evidence(s.From, s.To, s.Class)
		}
	}
	return &infer.Cycle{Steps: steps, Refutes: cycleForm{l, steps}.formRefutes()}
}

// addSingleCycles adds cycles of two transactions that refute further models by
// their form. The search for cycles may have missed these cycles, because it
// returns only one cycle of each kind for each component.
func (o *Outcome) addSingleCycles(g *graph.Graph, found *infer.Inference, l *txnlog.Log) {
	known := o.weakestRefuted()
	var open []string
	for _, r := range rules() {
		if !isolation.ImpliesAny(r.model, known) {
			open = append(open, r.model)
		}
	}
	for pair := range g.Singles() {
		if len(open) == 0 {
			return
		}
		cycle := provenCycle(pair[:], found, l)
		if !slices.ContainsFunc(open, func(m string) bool { return slices.Contains(cycle.Refutes, m) }) {
			continue
		}
		open = slices.DeleteFunc(open, func(m string) bool { return isolation.ImpliesAny(m, cycle.Refutes) })
		o.Counts[isolation.GSingleItem]++
		o.Anomalies = append(o.Anomalies, infer.Anomaly{Kind: isolation.GSingleItem, Cycle: cycle})
	}
}

// certainKind returns a kind that the cycle certainly has, even if transactions
// of unknown outcome were aborted. If a dirty write (G0) contains a transaction
// of unknown outcome, only G1c is certain. If this transaction was aborted, the
// other transactions did nothing that read-uncommitted forbids.
func certainKind(c graph.Cycle, l *txnlog.Log) string {
	rest, dirty := strings.CutPrefix(c.Kind, isolation.G0)
	if dirty && slices.ContainsFunc(c.Steps, func(s graph.Step) bool { return l.Txns[s.From].Outcome == txnlog.Info }) {
		return isolation.G1c + rest
	}
	return c.Kind
}

// sortedKinds returns the kinds of the anomalies, the most severe first.
func (o *Outcome) sortedKinds() []string {
	return slices.SortedFunc(maps.Keys(o.Counts), bySeverity)
}

func bySeverity(a, b string) int {
	return cmp.Or(isolation.SeverityRank(a)-isolation.SeverityRank(b), cmp.Compare(a, b))
}

// judgeModels sorts the anomalies, and finds the models that they refute.
func (o *Outcome) judgeModels() {
	slices.SortStableFunc(o.Anomalies, func(a, b infer.Anomaly) int {
		return cmp.Or(bySeverity(a.Kind, b.Kind), stepCount(a)-stepCount(b))
	})
	v := o.refutedModels()
	o.RefutedByForm, o.Besides = v.RefutedByForm, v.RefutedByForm
	o.Refuted, o.AlsoRefuted, o.NotRefuted, o.Strongest = v.Refuted, v.AlsoRefuted, v.NotRefuted, v.Strongest
}

func stepCount(a infer.Anomaly) int {
	if a.Cycle == nil {
		return 0
	}
	return len(a.Cycle.Steps)
}

// refutedModels returns the models that the kinds of the anomalies refute.
// refutedModels ignores each anomaly whose field Assumes is set, because such
// an anomaly refutes only some models.
func (o *Outcome) refutedModels() isolation.Verdict {
	var besides []string
	proofs := map[string]int{}
	for _, a := range o.Anomalies {
		besides = append(besides, a.Refutes()...)
		if a.Assumes {
			proofs[a.Kind]++
		}
	}
	kinds := slices.DeleteFunc(o.sortedKinds(), func(kind string) bool { return proofs[kind] == o.Counts[kind] })
	return isolation.JudgeWithForms(kinds, besides)
}

// weakestRefuted returns some models, such that each refuted model implies one of them.
func (o *Outcome) weakestRefuted() []string {
	v := o.refutedModels()
	return slices.Concat(v.Refuted, v.RefutedByForm)
}
