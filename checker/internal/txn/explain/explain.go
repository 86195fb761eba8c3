// Package explain explains anomalies of transactions to people, with a text and
// a picture. The package also finds the few transactions that are enough to
// show an anomaly.
package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/checker/internal/txn/infer"
	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
	"github.com/capstan-dev/capstan/checker/phase"
	"github.com/capstan-dev/capstan/internal/humanize"
)

// Explainer explains the anomalies of one log.
type Explainer struct {
	log      *txnlog.Log
	timeline *phase.Timeline // nil if the faults are unknown
	timeless bool            // the history has no times
}

// New returns an Explainer for a log. timeline lists the faults during the same
// history. timeline is nil if the faults are unknown.
func New(l *txnlog.Log, timeline *phase.Timeline) *Explainer {
	timeless := !slices.ContainsFunc(l.Txns, func(t txnlog.Txn) bool { return t.Start > 0 || t.End > 0 })
	return &Explainer{log: l, timeline: timeline, timeless: timeless}
}

// Explain returns a text that explains an anomaly: what was observed, and why
// this is a contradiction. Then it lists the transactions, each with its time,
// process, node and side of a partition. At the end it lists the faults that
// were active.
func (t *Explainer) Explain(a infer.Anomaly) string {
	var s strings.Builder
	switch {
	case a.Cycle != nil:
		s.WriteString(t.describeCycle(a.Cycle))
		if meaning := t.nameCycle(a.Kind, a.Cycle); meaning != "" {
			s.WriteString(" " + meaning)
		}
	case a.Found != nil:
		s.WriteString(t.describeFound(a.Found))
	default:
		return describeExistence(a.Kind)
	}
	txns := Transactions(a)
	for _, i := range firstShown(txns) {
		s.WriteString("\n  " + t.Transaction(i))
	}
	if more := len(txns) - maxShown; more > 0 {
		fmt.Fprintf(&s, "\n  and %d more", more)
	}
	s.WriteString(t.describeFaults(txns))
	return s.String()
}

func describeExistence(kind string) string {
	if model, ok := strings.CutSuffix(kind, "-cycle-exists"); ok {
		return "some cycle of dependencies exists that " + model + " forbids; there was no time to find one."
	}
	return "a cycle of this class exists; there was no time to find one."
}

// Transactions returns the transactions of an anomaly, without repetitions.
// First come the transactions of the cycle, and then the transactions that
// prove the order of versions.
func Transactions(a infer.Anomaly) []int32 {
	var out []int32
	added := map[int32]bool{}
	add := func(txns ...int32) {
		for _, t := range txns {
			if !added[t] {
				out, added[t] = append(out, t), true
			}
		}
	}
	var steps []infer.Step
	if a.Cycle != nil {
		steps = a.Cycle.Steps
	}
	for len(steps) > 0 {
		var because []infer.Step
		for _, s := range steps {
			add(s.From, s.To)
			because = append(because, s.Proof...)
		}
		steps = because
	}
	if a.Found != nil {
		add(a.Found.Txns...)
	}
	return out
}

// Events returns the indexes of all events of an anomaly's transactions, in
// ascending order.
func (t *Explainer) Events(a infer.Anomaly) []int {
	out := []int{}
	for _, i := range Transactions(a) {
		x := &t.log.Txns[i]
		for _, e := range []int32{x.InvokeIndex, x.CompleteIndex} {
			if e != txnlog.Never {
				out = append(out, int(e))
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// maxShown is the maximum number of transactions in the text of one anomaly.
const maxShown = 24

func firstShown(txns []int32) []int32 { return txns[:min(len(txns), maxShown)] }

func (t *Explainer) txnName(i int32) string { return t.log.Name(i) }

// Transaction returns the description of a transaction, for example "T7
// (process 3 on n1, minority side, ok, 1.204 s to 1.310 s): r 17 [1 2], append
// 17 3".
func (t *Explainer) Transaction(i int32) string {
	x := &t.log.Txns[i]
	facts := []string{humanize.Process(int(x.Process), t.nodeOf(x))}
	if side := t.sideOf(x); side != "" {
		facts = append(facts, side+" side")
	}
	facts = append(facts, x.Outcome.String())
	if span := t.timeRange(x); span != "" {
		facts = append(facts, span)
	}
	return fmt.Sprintf("%s (%s): %s", t.txnName(i), strings.Join(facts, ", "), strings.Join(t.describeMops(i), ", "))
}

func (t *Explainer) nodeOf(x *txnlog.Txn) string {
	if n := t.log.Nodes; int(x.Node) < len(n) {
		return n[x.Node]
	}
	return ""
}

// sideOf returns the side of the partition to which the transaction's node
// belonged when the transaction began. sideOf returns "" if there was no
// partition.
func (t *Explainer) sideOf(x *txnlog.Txn) string {
	if t.timeline == nil || t.timeless || len(t.timeline.Windows) == 0 || int(x.Node) >= len(t.log.Nodes) {
		return ""
	}
	if s := t.timeline.SideOf(t.timeline.PhaseAt(x.Start), t.log.Nodes[x.Node]); s != "all" {
		return s
	}
	return ""
}

// timeRange returns text that says when a transaction began and ended.
func (t *Explainer) timeRange(x *txnlog.Txn) string {
	switch {
	case t.timeless && x.InvokeIndex != txnlog.Never && x.CompleteIndex != txnlog.Never:
		return fmt.Sprintf("events %d to %d", x.InvokeIndex, x.CompleteIndex)
	case t.timeless || x.Invoke == txnlog.Never:
		return ""
	case x.Complete == txnlog.Never || x.Outcome == txnlog.Info:
		return seconds(x.Start) + ", end unknown"
	}
	return seconds(x.Start) + " to " + seconds(x.End)
}

func seconds(d time.Duration) string { return humanize.PreciseTime(d, 6) }

// describeFaults lists the faults that were active during one of the
// transactions.
func (t *Explainer) describeFaults(txns []int32) string {
	if t.timeline == nil || t.timeless {
		return ""
	}
	var s strings.Builder
	for _, w := range t.timeline.Windows {
		during := func(from, to time.Duration) bool {
			return slices.ContainsFunc(txns, func(i int32) bool {
				x := &t.log.Txns[i]
				return x.Start < to && max(x.End, x.Start) >= from
			})
		}
		stop := w.End
		if w.Stopped {
			stop = w.Stop
		}
		switch {
		case w.StartErr != "":
		case during(w.Start, stop) && w.Stopped:
			fmt.Fprintf(&s, "\n  Fault %s was in force from %s to %s.", w.Fault, seconds(w.Start), seconds(stop))
		case during(w.Start, stop):
			fmt.Fprintf(&s, "\n  Fault %s was in force from %s.", w.Fault, seconds(w.Start))
		case during(w.Begin, w.Start):
			fmt.Fprintf(&s, "\n  Fault %s was coming into force, from %s to %s.", w.Fault, seconds(w.Begin), seconds(w.Start))
		case during(stop, w.End):
			fmt.Fprintf(&s, "\n  Fault %s was being healed, from %s to %s.", w.Fault, seconds(stop), seconds(w.End))
		}
	}
	return s.String()
}

// describeMops describes the micro-operations of a transaction.
func (t *Explainer) describeMops(i int32) []string {
	const most = 16
	all := t.log.MopsOf(i)
	var out []string
	for _, m := range all[:min(len(all), most)] {
		out = append(out, t.describeMop(m))
	}
	if more := len(all) - most; more > 0 {
		out = append(out, fmt.Sprintf("%d more", more))
	}
	return out
}

func (t *Explainer) describeMop(m txnlog.Mop) string {
	switch m.Fun {
	case txnlog.Predicate:
		return t.describeResult(m)
	case txnlog.Delete:
		return "delete " + t.log.Keys[m.Key]
	}
	verb := map[txnlog.Fun]string{txnlog.Insert: "insert", txnlog.Append: "append", txnlog.Add: "add", txnlog.Write: "w"}[m.Fun]
	return cmp.Or(verb, "r") + " " + t.log.Keys[m.Key] + " " + t.describeResult(m)
}

func (t *Explainer) formatValue(v txnlog.Value) string {
	if v == txnlog.Nil {
		return cmp.Or(t.log.Initial, "nil")
	}
	return t.log.FormatValue(v)
}

// describeResult returns what a micro-operation read or wrote, as text.
func (t *Explainer) describeResult(m txnlog.Mop) string {
	switch m.Fun {
	case txnlog.Set:
		return "#{" + t.lastElements(slices.Sorted(slices.Values(t.log.Elements(m)))) + "}"
	case txnlog.List, txnlog.Odd:
		return "[" + t.lastElements(t.log.Elements(m)) + "]"
	case txnlog.Blind:
		return "?"
	}
	return t.formatValue(m.Value)
}

// lastElements shortens a list to its last 12 elements, and returns them as
// text.
func (t *Explainer) lastElements(elements []txnlog.Value) string {
	const most = 12
	var out []string
	if skip := len(elements) - most; skip > 0 {
		out, elements = append(out, "…"), elements[skip:]
	}
	for _, v := range elements {
		out = append(out, t.formatValue(v))
	}
	return strings.Join(out, " ")
}
