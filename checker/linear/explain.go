package linear

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/checker/phase"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

// shownOp is an operation of a witness, in the form in which it is displayed.
type shownOp struct {
	pair      history.Pair
	in, out   json.RawMessage // without the key
	call, ret int64
	crashed   bool
	at        int32 // its position in object.ops
}

// endsBefore reports whether a returned before b was called.
func (a *shownOp) endsBefore(b *shownOp) bool { return !a.crashed && a.ret < b.call }

// describer formats operations and times for explanations.
type describer struct {
	timeless bool // the history has no times, so explanations use the positions of events
	digits   int  // number of decimals of a second that are enough to tell all times in the witness apart
}

func newDescriber(timeless bool, ops []shownOp) describer {
	t := describer{timeless: timeless, digits: 3}
	for ; t.digits < 9; t.digits += 3 {
		moments, texts := map[time.Duration]bool{}, map[string]bool{}
		note := func(e *history.Event) {
			if e != nil {
				moments[e.Time], texts[t.seconds(e.Time)] = true, true
			}
		}
		for _, o := range ops {
			note(o.pair.Invoke)
			note(o.pair.Complete)
		}
		if len(moments) == len(texts) {
			break
		}
	}
	return t
}

func (t describer) seconds(d time.Duration) string {
	return humanize.PreciseTime(d, t.digits)
}

// describeCall returns text like "write 17".
func describeCall(o *shownOp) string {
	f := o.pair.Invoke.F
	if old, new, ok := history.SplitPair(o.in); ok && f == "cas" {
		return fmt.Sprintf("cas %s→%s", old, new)
	}
	if v := jsonvalue.Canonical(o.in); v != "null" {
		return f + " " + shortenValue(v)
	}
	return f
}

// shortenValue removes the middle of a long value.
func shortenValue(v string) string {
	const most = 60
	if r := []rune(v); len(r) > most {
		return string(r[:most/2]) + "…" + string(r[len(r)-most/2:])
	}
	return v
}

// describeCaller returns text like "write 17 (process 3 on n1)".
func describeCaller(o *shownOp) string {
	e := o.pair.Invoke
	return describeCall(o) + " (" + humanize.Process(e.Process, e.Node) + ")"
}

// describeAnswer returns text like "dequeue (process 3 on n1) → 5".
func describeAnswer(o *shownOp) string {
	if o.crashed && o.pair.Outcome() != history.Info {
		return describeCaller(o) + ", still in flight" // the operation was in flight when the violation was complete
	}
	if o.out == nil || jsonvalue.Canonical(o.out) == jsonvalue.Canonical(o.in) {
		return describeCaller(o)
	}
	return describeCaller(o) + " → " + shortenValue(jsonvalue.Canonical(o.out))
}

// describeOutcome is like describeAnswer, for a text that does not say otherwise whether
// the operation succeeded. Only a cas can be in a witness although it failed.
func describeOutcome(o *shownOp) string {
	if o.pair.Outcome() == history.Fail {
		return "failed " + describeAnswer(o)
	}
	return describeAnswer(o)
}

func (t describer) formatTime(e *history.Event) string {
	if t.timeless {
		return fmt.Sprintf("event %d", e.Index)
	}
	return t.seconds(e.Time)
}

func (t describer) began(o *shownOp) string { return t.formatTime(o.pair.Invoke) }

func (t describer) returned(o *shownOp) string {
	if e := o.pair.Complete; e != nil {
		return t.formatTime(e)
	}
	return "the end"
}

// timeBetween returns the time from the completion of `a` to the invocation of
// `b`, for example "2.7 ms". If the history has no times, timeBetween returns
// "".
func (t describer) timeBetween(a, b *shownOp) string {
	if t.timeless || a.pair.Complete == nil {
		return ""
	}
	return phase.FormatSpan(b.pair.Invoke.Time - a.pair.Complete.Time)
}

var placeholder = regexp.MustCompile(`\{(=?)(\d+)(?:<(\d+))?\}`)

// mentionedOps returns the operations that a decider's explanation mentions.
func mentionedOps(say string) (ids []int32) {
	for _, m := range placeholder.FindAllStringSubmatch(say, -1) {
		for _, digits := range m[2:] {
			if n, err := strconv.Atoi(digits); err == nil && m[1] == "" {
				ids = append(ids, int32(n))
			}
		}
	}
	return ids
}

// fillPlaceholders replaces the placeholders in a decider's explanation, see
// spec.Conflict. If the explanation mentions an operation that is not in `ops`,
// fillPlaceholders returns "".
func (t describer) fillPlaceholders(say string, ops []shownOp, values *jsonvalue.Names) string {
	shown := map[int32]*shownOp{}
	for n := range ops {
		shown[ops[n].at] = &ops[n]
	}
	if slices.ContainsFunc(mentionedOps(say), func(i int32) bool { return shown[i] == nil }) {
		return ""
	}
	text := placeholder.ReplaceAllStringFunc(say, func(s string) string {
		switch ids := mentionedOps(s); len(ids) {
		case 1:
			return describeAnswer(shown[ids[0]])
		case 2:
			return t.timeBetween(shown[ids[0]], shown[ids[1]])
		}
		v, _ := strconv.Atoi(strings.Trim(s, "{=}"))
		return shortenValue(values.Text(int32(v)))
	})
	return strings.ReplaceAll(text, "  ", " ") // a time may be empty
}

// listOps returns a list of all operations with their intervals.
func (t describer) listOps(ops []shownOp) string {
	const most = 12
	if len(ops) == 1 {
		return fmt.Sprintf("%s, which returned at %s, is not possible, whatever else happened.", describeOutcome(&ops[0]), t.returned(&ops[0]))
	}
	var parts []string
	for i := range ops[:min(len(ops), most)] {
		o := &ops[i]
		until := "never returned"
		if o.crashed && o.pair.Outcome() != history.Info {
			until = "had not returned"
		} else if e := o.pair.Complete; e != nil && e.Kind != history.Info {
			until = "returned at " + t.returned(o)
		}
		parts = append(parts, fmt.Sprintf("%s began at %s and %s", strings.TrimSuffix(describeOutcome(o), ", still in flight"), t.began(o), until))
	}
	s := fmt.Sprintf("no order of these %d operations is legal: %s", len(ops), strings.Join(parts, "; "))
	if more := len(ops) - most; more > 0 {
		s += fmt.Sprintf("; and %d more", more)
	}
	return s + "."
}

// describeLongestOrder returns text about a small witness. The text shows a
// legal order of as many operations as possible, and names the operations that
// cannot come next.
func describeLongestOrder[S, In, Out any](m spec.Model[S, In, Out], ops []spec.Op[In, Out], show []shownOp) string {
	const most = 8 // all their orders are tried
	if len(ops) < 2 || len(ops) > most {
		return ""
	}
	best := longestOrder(m, ops)
	rest := []string{}
	for i := range ops {
		if !ops[i].Crashed && !slices.Contains(best, i) {
			rest = append(rest, describeOutcome(&show[i]))
		}
	}
	if len(rest) == 0 {
		return ""
	}
	if len(best) == 0 {
		return fmt.Sprintf(" Nothing can come first: not %s.", strings.Join(rest, ", nor "))
	}
	names := []string{}
	for _, i := range best {
		names = append(names, describeOutcome(&show[i]))
	}
	then := rest[0] + " cannot follow"
	if len(rest) > 1 {
		then = "none of " + strings.Join(rest, ", ") + " can follow"
	}
	return fmt.Sprintf(" The longest legal order is %s; %s.", strings.Join(names, ", "), then)
}

// longestOrder returns a legal order of as many operations as possible.
func longestOrder[S, In, Out any](m spec.Model[S, In, Out], ops []spec.Op[In, Out]) []int {
	var best, path []int
	var try func(done uint, s S)
	try = func(done uint, s S) {
		if len(path) > len(best) {
			best = slices.Clone(path)
		}
		deadline := int64(spec.Never)
		for i := range ops {
			if done&(1<<i) == 0 && !ops[i].Crashed {
				deadline = min(deadline, ops[i].Return)
			}
		}
		for i := range ops {
			if done&(1<<i) != 0 || ops[i].Call > deadline {
				continue
			}
			outs := []Out{ops[i].Out}
			if ops[i].Crashed {
				outs = m.Outs(s, ops[i].In)
			}
			for _, out := range outs {
				if next, ok := m.Step(s, ops[i].In, out); ok && !(ops[i].Crashed && m.Equal(next, s)) {
					path = append(path, i)
					try(done|1<<i, next)
					path = path[:len(path)-1]
				}
			}
		}
	}
	try(0, m.Init)
	return best
}

// describeFaults lists the faults that were in force while an operation ran.
func (t describer) describeFaults(windows []history.Window, p history.Pair) string {
	var s strings.Builder
	end := p.Invoke.Time
	if p.Complete != nil {
		end = p.Complete.Time
	}
	for _, f := range windows {
		if f.Begin > end || f.End < p.Invoke.Time || !wasInForce(&f) {
			continue
		}
		fmt.Fprintf(&s, " Fault %s was in force", f.Fault)
		if !t.timeless {
			fmt.Fprintf(&s, " from %s", t.seconds(f.Start))
		}
		if f.Stopped && !t.timeless {
			fmt.Fprintf(&s, " to %s", t.seconds(f.Stop))
		}
		if end < f.Start && !t.timeless {
			fmt.Fprintf(&s, "; its injection began at %s", t.seconds(f.Begin))
		}
		if side := f.Sides[p.Invoke.Node]; side != "" {
			fmt.Fprintf(&s, "; %s was on its %s side", humanize.Name(p.Invoke.Node), side)
		}
		s.WriteString(".")
	}
	return s.String()
}

// wasInForce returns true if a fault may explain an answer. Other tools do not tell
// whether their faults worked.
func wasInForce(f *history.Window) bool {
	return f.StartErr == "" && (f.Foreign || f.Force() == history.InForce)
}

// describeFaultBetween names the latest fault that ended before the impossible answer,
// but after the first operation of the witness. For example, a server lost a value
// because it was killed.
func (t describer) describeFaultBetween(windows []history.Window, w *witness) string {
	first := w.culprit.Invoke.Time
	for _, o := range w.ops {
		first = min(first, o.pair.Invoke.Time)
	}
	for _, f := range slices.Backward(windows) {
		if t.timeless || !wasInForce(&f) || f.Begin > w.culprit.Invoke.Time || f.End < first {
			continue
		}
		return fmt.Sprintf(" Between these operations, from %s to %s, fault %s was in force.", t.seconds(f.Start), t.seconds(f.Stop), f.Fault)
	}
	return ""
}
