package linear

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/checker/internal/ranks"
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

	of      problem                  // the whole key
	draw    func(spec.Budget) []byte // returns porcupine's picture of the witness alone
	picture []byte
}

// completedAt returns the time when the history became illegal.
func (w *witness) completedAt() time.Duration { return w.culprit.Complete.Time }

func (w *witness) includes(other *witness) bool {
	mine := map[*history.Event]bool{}
	for _, o := range w.ops {
		mine[o.pair.Invoke] = true
	}
	return !slices.ContainsFunc(other.ops, func(o shownOp) bool { return !mine[o.pair.Invoke] })
}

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
	b.Steps = probeSteps
	if len(out) == 0 {
		s := x.fromHistory(func(o *spec.Op[In, Out]) bool { // see spec.Finding
			return len(d.conflicts) > 0 || d.frontier == spec.Never || o.Call <= d.frontier && o.Return > d.frontier
		}, b)
		s.runSafely(s.shrinkWithExcuses)
		out = append(out, x.buildWitness(s, sc))
	} else if x.isIllegal(x.until(x.ops, known-1), b) { // the special deciders need not find the earliest violation
		s := x.fromHistory(func(o *spec.Op[In, Out]) bool { return o.Return < known }, b)
		// If it only adds operations to the first witness, this one says the same more clearly.
		if w := s.earliestWitness(sc); w != nil && !w.includes(slices.MinFunc(out, byTime)) {
			out = append(out[:min(len(out), most-1)], w)
		}
	}
	slices.SortStableFunc(out, byTime)
	markCascades(out)
	return out
}

// earliestWitness returns the witness for a candidate of fromHistory, or nil if the
// time runs out. It prefers a conflict of the special decider, which has an explanation.
func (s *shrinker[S, In, Out]) earliestWitness(sc *timeline) *witness {
	if s.x.special != nil {
		past := *s.x
		past.ops, past.at, past.needed = s.ops, spec.Pick(s.x.at, s.origin), nil
		if conflicts := past.trySpecial(past.ops, s.budget).Conflicts; len(conflicts) > 0 {
			if small, ok := past.fromConflict(conflicts[0], s.budget); ok && small.shrunk {
				small.culprit = s.culprit
				w := past.buildWitness(small, sc)
				for n := range w.ops {
					if at := w.ops[n].at; at >= 0 { // the others only support the explanation
						w.ops[n].at = s.origin[at]
					}
				}
				return w
			}
		}
	}
	s.runSafely(s.shrinkWithExcuses)
	if !s.shrunk {
		return nil
	}
	return s.x.buildWitness(s, sc)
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

// findCulprit finds the completion that made a small witness illegal.
func (s *shrinker[S, In, Out]) findCulprit() {
	for _, i := range spec.NewTimeline(s.ops, ranks.Upto(len(s.ops))).Returns {
		s.culprit = s.ops[i].Return
		if s.illegal(s.x.until(s.ops, s.culprit)) {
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
	second, _ := spec.SecondOpinion(x.model, s.ops, spec.Budget{Steps: witnessSteps})
	w.confirmed, w.disputed = second == spec.Illegal, second == spec.Legal
	shown := slices.Clone(w.ops)
	w.draw = func(b spec.Budget) []byte { return x.drawOps(s.ops, func(n int) shownOp { return shown[n] }, b) }
	faults := t.describeFaults(sc.windows, w.culprit)
	if faults == "" {
		faults = t.describeFaultBetween(sc.windows, w)
	}
	w.text += faults
	slices.SortStableFunc(w.ops, func(a, b shownOp) int { return cmp.Compare(a.call, b.call) })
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
		return text + "." + s.suffix
	}
	return t.listOps(w.ops) + describeLongestOrder(x.model, s.ops, w.ops[:len(s.ops)]) + s.suffix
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
	a := checker.Anomaly{Kind: "nonlinearizable", Key: w.key, Events: []int{}, Text: w.text, Cascade: w.cascade, Picture: w.picture}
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
