package linear

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/history"
)

// witness is a small part of a key's history that has no legal order, with an
// explanation.
type witness struct {
	key       string
	ops       []shownOp // sorted by call time
	culprit   history.Pair
	text      string
	confirmed bool // porcupine also finds no legal order
	disputed  bool // porcupine finds a legal order, so this package has a bug
	cascade   bool // it shares an operation with an earlier witness of the key
}

// completedAt returns the time when the history became illegal.
func (w *witness) completedAt() time.Duration { return w.culprit.Complete.Time }

// showOp returns an operation in the form in which it is displayed.
func (x *object[S, In, Out]) showOp(i int32, o spec.Op[In, Out]) shownOp {
	s := showCall(x.calls.callAt(int(x.at[i])))
	s.call, s.ret, s.crashed, s.at = o.Call, o.Return, o.Crashed, i
	return s
}

// showCall returns a call in the form in which it is displayed, without its
// position in the history.
func showCall(c call) shownOp {
	return shownOp{pair: c.Pair, in: c.in, out: c.out, at: -1}
}

// timeline holds the information about the whole history that explanations
// need.
type timeline struct {
	timeless bool // the history has no times
	windows  []history.Window
}

func newTimeline(h *history.History) *timeline {
	return &timeline{timeless: h.Timeless(), windows: history.Windows(h)}
}

// buildWitnesses returns the witnesses of an illegal key. If a special decider
// checked the key, there is one witness for each conflict that the decider
// found. If the search decided the key, there is only one witness. To find this
// witness, buildWitnesses cuts the history after the completion that made it
// illegal, and then makes the history smaller.
func (x *object[S, In, Out]) buildWitnesses(d decision, sc *timeline, b spec.Budget, most int) []*witness {
	var out []*witness
	known := int64(spec.Never) // the earliest completion that made the history illegal
	for _, c := range d.conflicts {
		if len(out) == most || b.Stopped() && len(out) > 0 {
			break
		}
		if s, ok := x.fromConflict(c, b); ok {
			out = append(out, x.buildWitness(s, sc))
			known = min(known, s.culprit)
		}
	}
	if len(out) == 0 {
		s := &shrinker[S, In, Out]{x: x, budget: b}
		s.cutAfterFault(d.frontier, len(d.conflicts) == 0 && d.frontier != spec.Never)
		s.runSafely(s.shrinkWithExcuses)
		out = append(out, x.buildWitness(s, sc))
	} else if s, ok := x.faultBefore(known, b); ok {
		out = append(out[:min(len(out), most-1)], x.buildWitness(s, sc))
	}
	slices.SortStableFunc(out, byTime)
	markCascades(out)
	return out
}

// markCascades marks each witness that has an operation in common with an
// earlier witness.
func markCascades(ws []*witness) {
	seen := map[int32]bool{}
	for _, w := range ws {
		for _, o := range w.ops {
			w.cascade = w.cascade || o.at >= 0 && seen[o.at]
		}
		for _, o := range w.ops {
			seen[o.at] = true
		}
	}
}

// fromConflict turns the conflict c, which a decider found, into a candidate
// for a witness. The candidate has the operations of the conflict, and all
// operations that these operations need. ok is false if all operations of the
// candidate together have a legal order.
func (x *object[S, In, Out]) fromConflict(c spec.Conflict, b spec.Budget) (s *shrinker[S, In, Out], ok bool) {
	s = &shrinker[S, In, Out]{x: x, budget: b, candidate: candidate[In, Out]{say: c.Explanation, culprit: -1}}
	if !s.startWithNeeded(c) {
		// There are too many operations to show, for example because a read of
		// a counter needs all adds. So it is clearer to show only the
		// operations of the conflict, with the decider's explanation.
		s.startWithConflict(c)
		s.shrunk = true
		return s, s.illegal(s.ops, probeSteps)
	}
	if !s.illegal(s.ops, probeSteps) {
		return nil, false
	}
	if x.tell == nil {
		s.must = mentionedOps(c.Explanation)
	}
	keep := make([]bool, len(s.ops))
	for i := range keep {
		keep[i] = true
	}
	s.runSafely(func() { s.computeNeeds(); s.shrinkCandidate(keep) })
	return s, true
}

// startWithNeeded begins with the operations of a conflict, and all operations
// that these operations need. If possible, it relaxes the needed operations,
// because a relaxed operation needs nothing. If there are too many operations
// to show, it returns false.
func (s *shrinker[S, In, Out]) startWithNeeded(c spec.Conflict) bool {
	s.part, s.origin = s.x.needs != nil, slices.Clone(c.Ops)
	in := map[int32]bool{}
	for _, i := range c.Ops {
		in[i] = true
	}
	given := maps.Clone(in)
	for _, i := range c.Blind {
		given[i] = false
	}
	for n := 0; n < len(s.origin) && s.x.needs != nil; n++ {
		i := s.origin[n]
		if _, loose := s.relaxable(i); loose && !given[i] {
			continue
		}
		for _, j := range s.x.wholeNeeds()[i] {
			if !in[j] {
				in[j] = true
				s.origin = append(s.origin, j)
			}
		}
		if len(s.origin) > len(c.Ops)+maxNeeded {
			return false
		}
	}
	slices.Sort(s.origin)
	for _, i := range s.origin {
		o := s.x.ops[i]
		s.full = append(s.full, o)
		if loose, ok := s.relaxable(i); ok && !given[i] {
			o = loose
		}
		s.ops = append(s.ops, o)
	}
	return true
}

// mentionedOps returns the operations that a decider's explanation mentions.
func mentionedOps(say string) map[int32]bool {
	named := map[int32]bool{}
	for _, m := range placeholder.FindAllStringSubmatch(say, -1) {
		if m[1] != "" {
			continue
		}
		for _, digits := range m[2:] {
			if n, err := strconv.Atoi(digits); err == nil {
				named[int32(n)] = true
			}
		}
	}
	return named
}

// maxNeeded is the maximum number of operations that are added to a conflict
// because its operations need them.
const maxNeeded = 300

// startWithConflict begins with only the operations of a conflict.
func (s *shrinker[S, In, Out]) startWithConflict(c spec.Conflict) {
	s.origin = slices.Clone(c.Ops)
	slices.Sort(s.origin)
	s.ops = nil
	for _, i := range s.origin {
		s.ops = append(s.ops, s.x.ops[i])
	}
}

func (s *shrinker[S, In, Out]) relaxable(i int32) (spec.Op[In, Out], bool) {
	if s.x.relax == nil {
		return s.x.ops[i], false
	}
	return s.x.relax(s.x.ops[i])
}

// wholeNeeds returns what each operation of the key needs, see object.needs.
func (x *object[S, In, Out]) wholeNeeds() [][]int32 {
	if x.needed == nil {
		x.needed = x.needs(x.ops)
	}
	return x.needed
}

// findCulprit finds the completion that made a small witness illegal.
func (s *shrinker[S, In, Out]) findCulprit() {
	var returns []int64
	for i := range s.ops {
		if s.ops[i].Return < spec.Never {
			returns = append(returns, s.ops[i].Return)
		}
	}
	slices.Sort(returns)
	for _, ret := range returns {
		s.culprit = ret
		if s.illegal(s.candidatePrefix(ret), probeSteps) {
			return
		}
	}
}

// buildWitness returns the witness for a candidate, with an explanation.
func (x *object[S, In, Out]) buildWitness(s *shrinker[S, In, Out], sc *timeline) *witness {
	if !slices.ContainsFunc(s.ops, func(o spec.Op[In, Out]) bool { return o.Return == s.culprit }) {
		s.findCulprit()
	}
	w := &witness{key: x.calls.Keys[x.calls.key]}
	for n, i := range s.origin {
		w.ops = append(w.ops, x.showOp(i, s.ops[n]))
		if s.ops[n].Return == s.culprit {
			w.culprit = w.ops[n].pair
		}
	}
	t := newDescriber(sc.timeless, w.ops)
	w.text = x.explanation(s, t, w)
	second := spec.Porcupine(x.model, s.ops, 2*time.Second)
	w.confirmed, w.disputed = second == spec.Illegal, second == spec.Legal
	faults := t.describeFaults(sc.windows, w.culprit)
	if faults == "" {
		faults = t.describeFaultBetween(sc.windows, w)
	}
	w.text += faults
	slices.SortStableFunc(w.ops, byCall)
	return w
}

func (x *object[S, In, Out]) explanation(s *shrinker[S, In, Out], t describer, w *witness) string {
	if !s.shrunk {
		return fmt.Sprintf("no order of the %d operations up to event %d is legal (and the contradiction could not be narrowed down in time)", len(s.ops), w.culprit.Complete.Index)
	}
	if x.tell != nil {
		text, support := x.tell(x, &s.candidate, t, w.ops)
		for _, o := range support {
			if !slices.ContainsFunc(w.ops, func(p shownOp) bool { return p.pair.Invoke == o.pair.Invoke }) {
				w.ops = append(w.ops, o)
			}
		}
		if text != "" {
			return text + s.suffix
		}
	}
	if text := t.fillPlaceholders(s.say, w.ops, x.values); text != "" {
		return sentence(text) + s.suffix
	}
	return t.listOps(w.ops) + describeLongestOrder(x.model, s.ops, w.ops[:len(s.ops)]) + s.suffix
}

func sentence(s string) string {
	if strings.HasSuffix(s, ".") {
		return s
	}
	return s + "."
}

// runSafely calls `shrink`. If `shrink` panics, runSafely restores the
// candidate. Such a bug must not turn a violation into "unknown".
func (s *shrinker[S, In, Out]) runSafely(shrink func()) {
	before := s.candidate
	before.ops = slices.Clone(s.ops)
	defer func() {
		if recover() != nil {
			s.candidate = before
		}
	}()
	shrink()
}

// witnessData is a witness in the form in which the report draws it.
type witnessData struct {
	Key       string   `json:"key"`
	Confirmed bool     `json:"confirmed"` // porcupine also finds no order
	Cascade   bool     `json:"cascade"`
	Ops       []opData `json:"ops"`
}

type opData struct {
	Process  int             `json:"process"`
	Node     string          `json:"node"`
	F        string          `json:"f"`
	In       json.RawMessage `json:"in"`
	Out      json.RawMessage `json:"out"`
	Outcome  string          `json:"outcome"`
	Start    int64           `json:"start_ns"`
	End      int64           `json:"end_ns"` // -1 if it never returned
	Invoke   int             `json:"invoke"`
	Complete int             `json:"complete"` // -1 if there is no completion
}

func (w *witness) toData() witnessData {
	d := witnessData{Key: w.key, Confirmed: w.confirmed, Cascade: w.cascade, Ops: []opData{}}
	for i := range w.ops {
		o := &w.ops[i]
		p := o.pair
		x := opData{
			Process: p.Invoke.Process, Node: p.Invoke.Node, F: p.Invoke.F, In: orNull(o.in), Out: orNull(o.out),
			Outcome: p.Outcome().String(), Start: int64(p.Invoke.Time), End: -1, Invoke: p.Invoke.Index, Complete: -1,
		}
		if c := p.Complete; c != nil {
			x.Complete = c.Index
			if c.Kind != history.Info {
				x.End = int64(c.Time)
			}
		}
		d.Ops = append(d.Ops, x)
	}
	return d
}

func orNull(v json.RawMessage) json.RawMessage {
	if len(v) == 0 {
		return json.RawMessage("null")
	}
	return v
}

func (w *witness) anomaly() checker.Anomaly {
	a := checker.Anomaly{Kind: "nonlinearizable", Key: w.key, Events: []int{}, Text: w.text, Cascade: w.cascade}
	for _, o := range w.ops {
		a.Events = append(a.Events, o.pair.Invoke.Index)
		// An operation may still run at the time when the violation is
		// complete. The witness then shows this operation without its later
		// completion.
		inFlight := o.crashed && o.pair.Outcome() != history.Info
		if o.pair.Complete != nil && !inFlight {
			a.Events = append(a.Events, o.pair.Complete.Index)
		}
	}
	slices.Sort(a.Events)
	return a
}

func byTime(a, b *witness) int { return cmp.Compare(a.completedAt(), b.completedAt()) }
