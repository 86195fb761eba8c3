// Package health finds three defects that no consistency model describes: a system that
// does not come back, replicas that differ for good, and a server that ends by itself.
//
// None of them may be said of a slow machine, of capstan's own deeds, or of a system
// whose manual asks for an operator. In doubt, the verdict is unknown.
package health

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/faultkinds"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/nemesis"
	"github.com/capstan-dev/capstan/plan"
)

// Run is what the checks read.
type Run struct {
	Dir     plan.Dir
	Plan    plan.Plan
	Info    plan.Info
	History *history.History
	Kinds   []nemesis.Kind
}

// Check returns a result for each defect that it finds or suspects, causes before
// their consequences. There are none for a run that did not wait for its system.
func Check(r Run) (results []checker.Result) {
	if r.Info.Health == nil {
		return nil
	}
	w := NewWatch(r.Plan.OpTimeout)
	for _, e := range r.History.Events {
		w.Add(e)
	}
	c := check{Run: r, watch: w, windows: history.Windows(r.History), kinds: faultkinds.NewSet(r.Kinds)}
	for _, result := range []checker.Result{c.servers(), c.objects(), c.states(), c.recovery(), c.agreement()} {
		if result.Verdict != checker.Valid {
			results = append(results, result)
		}
	}
	return results
}

type check struct {
	Run
	watch   *Watch
	windows []history.Window
	kinds   faultkinds.Set
}

func doubt(name, format string, args ...any) checker.Result {
	return checker.Result{Name: name, Verdict: checker.Unknown, Reason: fmt.Sprintf(format, args...), Anomalies: []checker.Anomaly{}}
}

// objects finds a system that has lost a whole object, even if no client misses its content.
func (c check) objects() checker.Result {
	gone := c.Info.Health.Vanished
	if gone == "" || c.lastingFault() != "" {
		return checker.Result{}
	}
	witness := c.afterAllFaults("vanished", "Before the run, all replicas had "+gone+
		". Nobody has deleted it, but after the heal the system kept answering that it does not exist.")
	return checker.Result{Name: "objects", Verdict: checker.Invalid, Reason: "the system has lost " + gone, Anomalies: witness}
}

// states finds replicas that have made different states of the same log.
func (c check) states() checker.Result {
	how := c.Info.Health.Disagreement
	if how == "" || c.lastingFault() != "" {
		return checker.Result{}
	}
	witness := c.afterAllFaults("no-convergence", "After the heal, "+how+". So one has left out an entry, or has applied one twice.")
	return checker.Result{Name: "states", Verdict: checker.Invalid, Reason: "the replicas differ for good", Anomalies: witness}
}

// afterAllFaults returns a witness that no operation of a client is part of.
func (c check) afterAllFaults(kind, text string) []checker.Anomaly {
	witness := checker.Anomaly{Kind: kind, Events: []int{}, Text: text}
	for _, w := range c.windows {
		witness.Events = append(witness.Events, w.Events...)
	}
	slices.Sort(witness.Events)
	return []checker.Anomaly{witness}
}

// lastingFault names a fault after which no manual promises that a system gets well by itself, or is empty.
func (c check) lastingFault() string {
	for _, w := range c.windows {
		switch {
		case !w.Healed:
			return nameOf(w) + " was not healed"
		case w.Kind() == history.Unplanned && w.Exit == "" && c.has(w, endsServer):
			return w.Proof
		case c.has(w, shiftsClock) || c.has(w, c.mayBreakNode):
			return nameOf(w) + " may need an operator"
		}
	}
	return c.Info.Health.Disturbed
}

// withoutSpared leaves out the faults that took data from some nodes, if the system can do without all of these.
func (c check) withoutSpared() check {
	var others []history.Window
	hit := map[string]bool{}
	for _, w := range c.windows {
		losesData := func(k nemesis.Kind) bool { return k.Effects&(nemesis.DamagesData|nemesis.LosesUnsynced) != 0 }
		breaksOtherwise := func(k nemesis.Kind) bool { return shiftsClock(k) || c.mayBreakNode(k) && !losesData(k) }
		if !w.Healed || len(w.Nodes) == 0 || !c.has(w, losesData) || c.has(w, breaksOtherwise) {
			others = append(others, w)
			continue
		}
		for _, node := range w.Nodes {
			hit[node] = true
		}
	}
	if len(hit) <= c.Info.Health.Spare {
		c.windows = others
	}
	return c
}

// has returns true if a fault contains a kind that fits.
func (c check) has(w history.Window, fits func(nemesis.Kind) bool) bool {
	names := faultkinds.InText(strings.TrimPrefix(w.Fault, history.Unplanned+" "))
	return w.Fault != OwnPause && slices.ContainsFunc(names, func(name string) bool { return fits(c.kinds.Kind(name)) })
}

// OwnPause is the unplanned fault in which capstan itself stood still, and not the system.
const OwnPause = history.Unplanned + " freeze(capstan)"

func endsServer(k nemesis.Kind) bool  { return k.Effects&(nemesis.EndsServer|nemesis.StopsServer) != 0 }
func shiftsClock(k nemesis.Kind) bool { return k.Effects&nemesis.ShiftsClock != 0 }

// mayBreakNode returns true if a right server may give up after a kind of fault: it has lost
// its disk or memory, got another program, or lost data that it did not promise to keep.
func (c check) mayBreakNode(k nemesis.Kind) bool {
	lossAllowed := c.Info.Claim == "" && c.Info.ClaimSource != ""
	return k.Effects&(nemesis.RefusesWrites|nemesis.FailsDisk|nemesis.DamagesData) != 0 ||
		k.Effects&nemesis.LosesUnsynced != 0 && lossAllowed ||
		k.Needs&nemesis.Limits != 0 && endsServer(k) ||
		k.Needs&nemesis.Images != 0
}

func nameOf(w history.Window) string { return fmt.Sprintf("fault %d %s", w.ID, w.Fault) }

func seconds(d time.Duration) string { return humanize.Duration(d.Round(100 * time.Millisecond)) }

// setting describes the period in which a defect was seen, and why it is long enough.
func (c check) setting() string {
	text := "There was no fault."
	if len(c.windows) > 0 {
		text = fmt.Sprintf("The last fault had ended at %s.", humanize.PreciseTime(c.watch.calmSince, 1))
	}
	if boot := c.Info.Health.Boot; boot > 0 {
		text += fmt.Sprintf(" The cluster had needed %s to start.", seconds(boot))
	}
	return fmt.Sprintf("%s capstan allows it %s.", text, seconds(c.watch.Patience(*c.Info.Health)))
}

// tooShort says why a period proves nothing, or is empty.
func (c check) tooShort(s Span) string {
	patience := c.watch.Patience(*c.Info.Health)
	switch {
	case s.Length() < patience:
		return "a healthy system may need " + seconds(patience)
	case s.Worth(c.Info) < patience:
		return "the machine was too busy to blame the system"
	}
	return ""
}

// eventsOf returns the indexes of the events of some calls, in ascending order.
func eventsOf(calls ...call) (events []int) {
	for _, c := range calls {
		events = append(events, c.invoke, c.complete)
	}
	slices.Sort(events)
	return slices.Compact(events)
}
