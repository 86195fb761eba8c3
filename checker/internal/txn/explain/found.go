package explain

import (
	"fmt"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/checker/internal/txn/infer"
	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
	"github.com/capstan-dev/capstan/checker/isolation"
)

// describeFound explains an anomaly that is not a cycle.
func (t *Explainer) describeFound(f *infer.Found) string {
	w := wording{t: t, f: f}
	if model, ok := strings.CutSuffix(f.Kind, "-cycle-exists"); ok {
		return fmt.Sprintf("%s allows no execution of these %d transactions, in any order of their writes%s.", isolation.Friendly(model), len(f.Txns), strings.TrimSuffix("; "+f.Why, "; "))
	}
	read := fmt.Sprintf("%s read key %s as %s", w.txnName(0), w.keyName(), w.describeRead(0, 0))
	write := t.updateVerb(w.mop(1)) + " of " + w.value(0)
	switch f.Kind {
	case isolation.Internal:
		return fmt.Sprintf("%s contradicts itself: after its own %s it read key %s as %s, which does not follow from what it had read and written.",
			w.txnName(0), w.describeMop(1), w.keyName(), w.describeRead(0, 1))
	case isolation.G1a:
		return fmt.Sprintf("%s, seeing %s's %s: but that transaction failed, so it must not be seen by anyone (aborted read).", read, w.txnName(1), write)
	case isolation.G1b:
		if t.addsToSet(w.mop(1)) {
			return fmt.Sprintf("%s, with one element that %s added to it, but without its %s (intermediate read).", read, w.txnName(1), write)
		}
		return fmt.Sprintf("%s, seeing %s's %s, which that transaction itself overwrote before it committed (intermediate read).", read, w.txnName(1), write)
	case isolation.DirtyUpdate:
		return fmt.Sprintf("%s's version %s of key %s was built on %s of %s, which failed (dirty update).", w.txnName(0), w.value(1), w.keyName(), w.value(0), w.txnName(1))
	case isolation.DuplicateElements:
		return fmt.Sprintf("%s, which has %s more than once, although it was written only once.", read, w.value(0))
	case isolation.IncompatibleOrder:
		return w.describeIncompatible(read)
	case isolation.FutureRead:
		return fmt.Sprintf("%s, with %s, which it only wrote afterwards.", read, w.value(0))
	case isolation.LostUpdate:
		return fmt.Sprintf("%s all read key %s at the same version, %s, and then wrote to it: at most one of these updates can have built on what was there, the others are lost.",
			w.allTxnNames(), w.keyName(), w.describeRead(0, 0))
	case isolation.CyclicVersions:
		return w.describeCyclic()
	case isolation.PredicateReadMiss:
		return fmt.Sprintf("%s ran %s, which does not have key %s, though every version of that key matches.", w.txnName(0), w.describeRead(0, 0), w.keyName())
	case isolation.GarbageRead:
		if t.hasFun(w.mop(0), txnlog.Read) {
			return fmt.Sprintf("%s read key %s as %s, which nobody wrote; if registers had an initial value, set --init.", w.txnName(0), w.keyName(), w.value(0))
		}
		return fmt.Sprintf("%s, with %s, which nobody wrote.", read, w.value(0))
	}
	return fmt.Sprintf("%s on key %s: %s.", f.Kind, w.keyName(), w.allTxnNames())
}

// wording formats the details of a Found as text.
type wording struct {
	t *Explainer
	f *infer.Found
}

func (w wording) txnName(i int) string {
	if i < len(w.f.Txns) {
		return w.t.txnName(w.f.Txns[i])
	}
	return "a transaction"
}

// allTxnNames lists the names of the transactions.
func (w wording) allTxnNames() string {
	var names []string
	for _, x := range firstShown(Transactions(infer.Anomaly{Found: w.f})) {
		names = append(names, w.t.txnName(x))
	}
	return strings.Join(names, ", ")
}

func (w wording) keyName() string {
	if w.f.Key == infer.None {
		return "?"
	}
	return w.t.log.Keys[w.f.Key]
}

func (w wording) value(i int) string {
	if i < len(w.f.Values) {
		return w.t.formatValue(w.f.Values[i])
	}
	return "?"
}

// mop returns the micro-operation of the i-th transaction, or None.
func (w wording) mop(i int) int32 {
	if i < len(w.f.Mops) {
		return w.f.Mops[i]
	}
	return infer.None
}

// describeRead returns what the i-th transaction read. If this is unknown,
// describeRead returns f.Values[value].
func (w wording) describeRead(i, value int) string {
	if mop := w.mop(i); mop != infer.None && !w.t.log.Mops[mop].Fun.Writes() {
		return w.t.describeResult(w.t.log.Mops[mop])
	}
	return w.value(value)
}

// describeMop returns the i-th micro-operation in quotes.
func (w wording) describeMop(i int) string {
	if mop := w.mop(i); mop != infer.None {
		return "\"" + w.t.describeMop(w.t.log.Mops[mop]) + "\""
	}
	return "operations"
}

func (w wording) describeIncompatible(first string) string {
	if l := w.t.log; w.t.hasFun(w.mop(1), txnlog.Append) {
		if w.mop(0) != infer.None && !slices.Contains(l.Elements(l.Mops[w.mop(0)]), l.Mops[w.mop(1)].Value) {
			return fmt.Sprintf("%s, with %s but without %s, which %s had appended before it.", first, w.value(0), w.value(1), w.txnName(1))
		}
		return fmt.Sprintf("%s, with %s before %s, but %s appended %s first.", first, w.value(0), w.value(1), w.txnName(1), w.value(1))
	}
	second := fmt.Sprintf("%s read it as %s", w.txnName(1), w.describeRead(1, 1))
	return first + ", but " + second + ": neither is the beginning of the other, so there is no order of the appends that both can have seen."
}

func (w wording) describeCyclic() string {
	var versions []string
	for _, v := range w.f.Values {
		versions = append(versions, w.t.formatValue(v))
	}
	if len(versions) > 0 {
		versions = append(versions, versions[0])
	}
	text := fmt.Sprintf("the versions of key %s cannot be ordered: %s", w.keyName(), strings.Join(versions, " < "))
	if w.f.Why != "" {
		text += " (by " + w.f.Why + ")"
	}
	return text + "."
}
