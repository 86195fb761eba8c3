package explain

import (
	"fmt"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/checker/internal/txn/graph"
	"github.com/capstan-dev/capstan/checker/internal/txn/infer"
	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
	"github.com/capstan-dev/capstan/checker/isolation"
	"github.com/capstan-dev/capstan/checker/phase"
	"github.com/capstan-dev/capstan/internal/humanize"
)

// doubtfulLast rotates a cycle so that its least obvious step comes last. The
// least obvious step is one that only the order in time explains. If the cycle
// has no such step, an anti-dependency is the least obvious step.
func doubtfulLast(c *infer.Cycle) []infer.Step {
	last := 0
	for i, s := range c.Steps {
		if s.Class > c.Steps[last].Class {
			last = i
		}
	}
	return slices.Concat(c.Steps[last+1:], c.Steps[:last+1])
}

// describeCycle describes the steps of a cycle, for example "A, so T1 < T2; but
// B, so T2 < T1: a contradiction."
func (t *Explainer) describeCycle(c *infer.Cycle) string {
	steps := doubtfulLast(c)
	var s strings.Builder
	for i, step := range steps {
		switch {
		case i > 0 && i == len(steps)-1:
			s.WriteString("; but ")
		case i > 0:
			s.WriteString("; ")
		}
		fmt.Fprintf(&s, "%s, so %s < %s", t.describeStep(step), t.txnName(step.From), t.txnName(step.To))
	}
	s.WriteString(": a contradiction.")
	return s.String()
}

// describeStep explains why the first transaction of a step came before the
// second one.
func (t *Explainer) describeStep(s infer.Step) string {
	a, b := t.txnName(s.From), t.txnName(s.To)
	switch s.Class {
	case graph.Process:
		return fmt.Sprintf("%s ran %s and then %s", humanize.Process(int(t.log.Txns[s.From].Process), ""), a, b)
	case graph.Realtime:
		return t.describeRealtime(s)
	}
	if s.Key == infer.None {
		return fmt.Sprintf("%s depends on %s (%s)", b, a, s.Class)
	}
	if text := t.describeDependency(s, a, b); text != "" {
		return text
	}
	return fmt.Sprintf("%s depends on %s because of key %s (%s)", b, a, t.log.Keys[s.Key], s.Class)
}

func (t *Explainer) describeDependency(s infer.Step, a, b string) string {
	key := t.log.Keys[s.Key]
	switch {
	case s.Class == graph.WW && t.isAppend(s.ToMop):
		return fmt.Sprintf("%s appended %s to key %s after %s had appended %s", b, t.formatValue(s.Next), key, a, t.formatValue(s.Value))
	case s.Class == graph.WW:
		return fmt.Sprintf("%s %s, which came after %s's %s%s", b, t.describeWrite(s.ToMop, key, s.Next), a, t.formatValue(s.Value), t.describeReason(s))
	case s.Class == graph.WR && t.isAppend(s.FromMop):
		return fmt.Sprintf("%s read key %s as %s, seeing %s's %s of %s", b, key, t.describeRead(s.ToMop, s.Value), a, t.updateVerb(s.FromMop), t.formatValue(s.Value))
	case s.Class == graph.WR && t.isPredicate(s.ToMop):
		return fmt.Sprintf("%s ran %s, which must have looked at the version of key %s that %s left, %s%s", b, t.describeRead(s.ToMop, s.Value), key, a, t.formatValue(s.Value), t.describeReason(s))
	case s.Class == graph.WR:
		return fmt.Sprintf("%s read key %s as %s, which %s wrote%s", b, key, t.formatValue(s.Value), a, t.describeReason(s))
	case s.Class == graph.RW && t.isAppend(s.ToMop):
		return fmt.Sprintf("%s read key %s as %s, not seeing %s's %s of %s", a, key, t.describeRead(s.FromMop, s.Value), b, t.updateVerb(s.ToMop), t.formatValue(s.Next))
	case s.Class == graph.RW:
		return fmt.Sprintf("%s read key %s as %s, and %s overwrote that: it %s%s", a, key, t.formatValue(s.Value), b, t.describeWrite(s.ToMop, key, s.Next), t.describeReason(s))
	case s.Class == graph.RWP:
		return fmt.Sprintf("%s ran %s, which looked at key %s as %s, and %s changed whether it matches: it %s%s", a, t.describeRead(s.FromMop, s.Value), key, t.formatValue(s.Value), b, t.describeWrite(s.ToMop, key, s.Next), t.describeReason(s))
	}
	return ""
}

// isAppend reports whether a micro-operation adds to a list or a set.
func (t *Explainer) isAppend(mop int32) bool { return t.hasFun(mop, txnlog.Append) || t.addsToSet(mop) }

func (t *Explainer) addsToSet(mop int32) bool { return t.hasFun(mop, txnlog.Add) }

func (t *Explainer) hasFun(mop int32, f txnlog.Fun) bool {
	return mop != infer.None && t.log.Mops[mop].Fun == f
}

func (t *Explainer) updateVerb(mop int32) string {
	switch {
	case t.addsToSet(mop):
		return "add"
	case t.isAppend(mop):
		return "append"
	}
	return "write"
}

func (t *Explainer) isPredicate(mop int32) bool { return t.hasFun(mop, txnlog.Predicate) }

// describeRead returns the result of a read as text. If mop is no read, it returns the text of v.
func (t *Explainer) describeRead(mop int32, v txnlog.Value) string {
	if mop == infer.None || t.log.Mops[mop].Fun.Writes() {
		return t.formatValue(v)
	}
	return t.describeResult(t.log.Mops[mop])
}

// describeWrite returns a text like "deleted key 3".
func (t *Explainer) describeWrite(mop int32, key string, v txnlog.Value) string {
	switch {
	case t.hasFun(mop, txnlog.Delete):
		return "deleted key " + key
	case t.hasFun(mop, txnlog.Insert):
		return "inserted key " + key + " with " + t.formatValue(v)
	}
	return "set key " + key + " to " + t.formatValue(v)
}

// describeReason explains why one version came before the other, if the
// versions themselves do not show it.
func (t *Explainer) describeReason(s infer.Step) string {
	why := s.Why
	if len(s.Proof) > 0 {
		var steps []string
		for i, b := range s.Proof {
			text := t.describeStep(b)
			if i == 0 || b.Class != graph.WR || b.To != s.Proof[i-1].To { // in all other cases, the text of the previous step already says this
				text += fmt.Sprintf(", so %s < %s", t.txnName(b.From), t.txnName(b.To))
			}
			steps = append(steps, text)
		}
		why = strings.TrimSuffix("since "+strings.Join(steps, ", and ")+", "+why, ", ")
	}
	if why == "" {
		return ""
	}
	return " (" + why + ")"
}

func (t *Explainer) describeRealtime(s infer.Step) string {
	a, b := &t.log.Txns[s.From], &t.log.Txns[s.To]
	gap := b.Start - a.End
	if t.timeless || gap < 0 {
		return fmt.Sprintf("%s was completed before %s was invoked", t.txnName(s.From), t.txnName(s.To))
	}
	return fmt.Sprintf("%s was completed %s before %s was invoked", t.txnName(s.From), phase.FormatSpan(gap), t.txnName(s.To))
}

// nameCycle explains a cycle by its usual name, such as write skew. nameCycle
// returns "" if the cycle has no usual name.
func (t *Explainer) nameCycle(kind string, c *infer.Cycle) string {
	classes := map[graph.Class]int{}
	keys := map[int32]bool{}
	for _, s := range c.Steps {
		classes[s.Class]++
		if s.Class <= graph.RWP {
			keys[s.Key] = true
		}
	}
	rw := classes[graph.RW] + classes[graph.RWP]
	timed := classes[graph.Process] + classes[graph.Realtime]
	n := len(c.Steps)
	switch {
	case n == 2 && rw == 1 && classes[graph.Realtime] == 1:
		return "This is a stale read: it missed a write that had been acknowledged."
	case n == 2 && rw == 1 && classes[graph.Process] == 1:
		return "The process did not see its own write."
	case timed > 0:
		return ""
	case n == 2 && rw == 2 && (len(keys) > 1 || t.addsToSet(c.Steps[0].ToMop)):
		return "This is write skew: each read what the other was about to overwrite, and neither saw the other."
	case n == 2 && rw == 2:
		return "Each overwrote what the other had read: one of the two updates is lost."
	case n == 2 && rw == 1 && classes[graph.WR] == 1:
		return "This is a fractured read: one transaction saw a part of the other and missed another part (read skew)."
	case n == 2 && rw == 1 && len(keys) == 1:
		return "This is a lost update: the one overwrote what the other wrote without having seen it."
	case n == 4 && rw == 2 && classes[graph.WR] == 2 && strings.HasPrefix(kind, isolation.GNonadjacent):
		return "This is a long fork: two readers see two writes in opposite orders."
	case rw == 1:
		return "This is read skew: its reads are not from one moment."
	case classes[graph.WW] == n:
		return "This is a dirty write: the writes of the transactions are interleaved."
	case rw == 0:
		return "The transactions depend on each other in a circle."
	}
	return ""
}
