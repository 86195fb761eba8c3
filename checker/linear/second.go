package linear

import (
	"fmt"
	"strings"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

// These are porcupine's budgets, in the steps of spec.SecondOpinion.
const (
	witnessSteps = 4_000_000 // for each witness
	pictureSteps = 200_000   // for the picture of a whole key
	mostDrawn    = 2000      // operations in a picture; a browser is slow with more
)

// keySteps returns porcupine's budget for all keys of a history together. A large history
// gets less, because porcupine's garbage adds to a peak of memory that is already high.
func keySteps(calls int) int64 {
	if calls > 100_000 {
		return 150_000
	}
	return 500_000
}

// askPorcupine lets porcupine judge the decided keys again, the shortest first. A key can
// take exponential time, so at first each one gets only a few times the least that it needs.
// The keys take turns, so that the result does not depend on the speed of the machine.
func (r *keyDecider) askPorcupine() {
	calls := 0
	for i := range r.results {
		calls += r.results[i].counts.calls
	}
	left, waiting := keySteps(calls), r.shortestFirst()
	var s spare
	for times := int64(4); len(waiting) > 0; times *= 8 {
		var again []int
		for _, key := range waiting {
			res, least := &r.results[key], spec.LeastSteps(r.table.Len(key))
			if res.outcome == spec.Undecided {
				continue
			}
			if least > left || r.stop.Load() {
				break
			}
			steps := min(times*least, left)
			second, used := r.secondOpinion(key, steps, &s)
			left -= max(used, int64(r.table.Len(key))) // decoding is not free either
			switch second {
			case spec.Undecided:
				again = append(again, key)
			case res.outcome:
				res.seconded = true
			default:
				res.reason = fmt.Sprintf("defect: %s decided %v, porcupine %v", res.decider, res.outcome, second)
				res.decision = decision{defect: true, why: res.reason}
			}
		}
		waiting = again
	}
}

func (r *keyDecider) secondOpinion(key int, steps int64, s *spare) (spec.Outcome, int64) {
	p, _, err := r.l.openKey(r.table, key, s)
	if err != nil { // cannot happen, because the key was decoded before
		return spec.Undecided, steps
	}
	return p.secondOpinion(spec.Budget{Stop: r.stop, Steps: steps})
}

func (x *object[S, In, Out]) secondOpinion(b spec.Budget) (spec.Outcome, int64) {
	return spec.SecondOpinion(x.model, x.ops, b)
}

func (x *object[S, In, Out]) draw(b spec.Budget) []byte {
	return x.drawOps(x.ops, func(n int) shownOp { return x.showOp(int32(n), x.ops[n]) }, b)
}

func (x *object[S, In, Out]) drawOps(ops []spec.Op[In, Out], show func(n int) shownOp, b spec.Budget) []byte {
	if len(ops) > mostDrawn {
		return nil
	}
	return spec.Picture(x.model, ops, b, spec.Labels[S]{State: x.describeState, Op: func(n int) (text, details string, process int) {
		o := show(n)
		e := o.pair.Invoke
		text = strings.Replace(describeOutcome(&o), describeCaller(&o), describeCall(&o), 1)
		if o.crashed {
			text += " (no answer)"
		} else if jsonvalue.IsNull(o.in) && jsonvalue.IsNull(o.out) && (e.F == "read" || e.F == "get") {
			text += " → null"
		}
		return text, fmt.Sprintf("%s, event %d", humanize.Process(e.Process, e.Node), e.Index), e.Process
	}})
}

// describeState returns the content of an object. Most states have numbers in the place of
// values, which would mislead a reader.
func (x *object[S, In, Out]) describeState(state S) string {
	if x.state != nil {
		return x.state(state)
	}
	switch s := any(state).(type) {
	case int64:
		return fmt.Sprint(s)
	case string:
		return fmt.Sprintf("%q", s)
	case []int32:
		if x.values != nil {
			var all []string
			for _, v := range s {
				all = append(all, x.values.Text(v))
			}
			return "[" + strings.Join(all, ", ") + "]"
		}
	}
	return "(not shown for this model)"
}
