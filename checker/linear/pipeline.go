package linear

import (
	"fmt"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/checker/internal/linear/wgl"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

// problem is one key whose operations have been decoded.
type problem interface {
	// decide decides whether the key is linearizable.
	decide(b spec.Budget) decision
	// secondOpinion asks porcupine, and returns the steps that it used.
	secondOpinion(b spec.Budget) (spec.Outcome, int64)
	// draw returns porcupine's picture of an illegal key, or nil.
	draw(b spec.Budget) []byte
	// buildWitnesses returns up to `most` witnesses for an illegal key, the
	// earliest violation first.
	buildWitnesses(d decision, sc *timeline, b spec.Budget, most int) []*witness
	// certificate returns the certificate of a legal key.
	certificate(d decision) (Certificate, error)
	// follow verifies a certificate.
	follow(Certificate) error
}

// decision is the result for one key.
type decision struct {
	outcome    spec.Outcome
	decider    string // the name of the decider that decided
	why        string // why the key is undecided
	defect     bool   // a bug in this package: two deciders disagree
	specialWhy string // why the special decider did not decide
	frontier   int64
	conflicts  []spec.Conflict
	steps      preSteps
	seconded   bool // porcupine came to the same result
	order      []int32
	assumed    any // map[int32]Out
}

// object is one key with its decoded operations and the rules for its kind of
// object.
type object[S, In, Out any] struct {
	calls  *keyCalls
	model  spec.Model[S, In, Out]
	ops    []spec.Op[In, Out] // ascending by Call
	at     []int32            // by op: the index of its call
	values *jsonvalue.Names   // numbers the values in ops; nil if ops has none
	needed [][]int32          // the result of `needs` for ops

	// special is the special decider for this kind of object, or nil. `named`
	// is its name.
	special func([]spec.Op[In, Out], spec.Budget) spec.Finding[Out]
	named   string
	// refute is nil, or finds some conflicts in ops even if `special` does not apply.
	refute func(spec.Budget) []spec.Conflict
	// needs returns, for each operation, the others without
	// which it may look wrong. For example, a read needs the write of its
	// value.
	needs func([]spec.Op[In, Out]) [][]int32
	// prefer determines in which order the search tries
	// operations. If `prefer` is nil, the search first tries the operation that
	// returned first.
	prefer preference[In, Out]
	// reduce removes or shortens crashed operations before the
	// search, without changing the verdict. If this is impossible for a kind of
	// object, reduce is nil.
	reduce func(*object[S, In, Out], []spec.Op[In, Out]) reduction[In, Out]
	// relax returns a similar operation that is legal in every
	// state. For example, it replaces a compare-and-set by a write of the new
	// value. If no operation can be replaced in this way, relax is nil.
	relax func(spec.Op[In, Out]) (spec.Op[In, Out], bool)
	// tell explains a witness, and returns further operations to
	// show with it. If `tell` has no explanation, it returns "".
	tell func(*object[S, In, Out], *candidate[In, Out], describer, []shownOp) (string, []shownOp)
	// state describes a state for porcupine's picture. If it is nil, see describeState.
	state func(S) string
}

type preference[In, Out any] func([]spec.Op[In, Out]) func(op, due int32) int64

// runSearch decides the operations with the search of package wgl.
func (x *object[S, In, Out]) runSearch(ops []spec.Op[In, Out], b spec.Budget) spec.Finding[Out] {
	if x.prefer == nil {
		return wgl.Decide(x.model, ops, b)
	}
	return wgl.DecideWithPreference(x.model, ops, b, x.prefer(ops))
}

// reduction is a smaller history. The smaller history is legal if and only if
// the original history is legal.
type reduction[In, Out any] struct {
	ops    []spec.Op[In, Out]
	origin []int32 // by op: its position in the original; nil if nothing was removed
	steps  preSteps
}

func (r reduction[In, Out]) originOf(i int32) int32 {
	if r.origin == nil {
		return i
	}
	return r.origin[i]
}

// preSteps says how many crashed operations were removed, shortened or left
// unchanged.
type preSteps struct {
	dropped   int
	truncated int
	ambiguous int // left unchanged, because their value was set several times
	unseen    int // had no effect, according to a special decider
	seen      int // took effect, according to a special decider
}

func (s *preSteps) add(t preSteps) {
	s.dropped += t.dropped
	s.truncated += t.truncated
	s.ambiguous += t.ambiguous
	s.unseen += t.unseen
	s.seen += t.seen
}

func (s preSteps) describe() []string {
	out := []string{}
	note := func(n int, format string) {
		if n > 0 {
			out = append(out, fmt.Sprintf(format, humanize.Number(n)))
		}
	}
	note(s.dropped, "dropped %s crashed operations whose effect nobody can have seen")
	note(s.truncated, "ended %s crashed operations at the return of the first operation that saw their effect")
	note(s.ambiguous, "left %s crashed operations open: others have the same effect")
	note(s.unseen, "%s crashed operations are not in the linearization: nobody saw an effect")
	note(s.seen, "%s crashed operations are in the linearization")
	return out
}

func (x *object[S, In, Out]) decide(b spec.Budget) decision {
	d := decision{why: "all steps that could decide it are switched off"}
	if x.special != nil && !x.calls.o.skipsStep(StepSpecial) {
		d = x.verifyFinding(x.trySpecial(x.ops, b), x.named)
	}
	if d.outcome == spec.Undecided && d.why != spec.OutOfTime && !d.defect && !x.calls.o.skipsStep(StepSearch) {
		passed := ""
		if d.decider != "" {
			passed = d.why
		}
		d = x.decideBySearch(b)
		if d.why == spec.OutOfSteps && b.Steps == firstSteps {
			if x.refute != nil && passed != "" {
				d.conflicts = x.refute(b)
			}
			if len(d.conflicts) > 0 {
				d = decision{outcome: spec.Illegal, decider: x.named, conflicts: d.conflicts}
			} else if c, ok := x.findViolationInWindows(b); ok {
				d = decision{outcome: spec.Illegal, decider: "windows", conflicts: []spec.Conflict{c}}
			}
		}
		d.specialWhy = passed
	}
	return d
}

// trySpecial runs the special decider. If the decider panics because of a bug,
// the search can still decide.
func (x *object[S, In, Out]) trySpecial(ops []spec.Op[In, Out], b spec.Budget) (f spec.Finding[Out]) {
	defer func() {
		if p := recover(); p != nil {
			f = spec.Finding[Out]{Why: fmt.Sprintf("defect: %s panicked: %v", x.named, p)}
		}
	}()
	return x.special(ops, b)
}

// verifyFinding turns the finding of a decider into a decision. If the finding
// is Legal, verifyFinding first verifies the linearization.
func (x *object[S, In, Out]) verifyFinding(f spec.Finding[Out], by string) decision {
	d := decision{outcome: f.Outcome, decider: by, why: f.Why, frontier: f.Frontier, conflicts: f.Conflicts}
	switch f.Outcome {
	case spec.Inapplicable:
		d.outcome = spec.Undecided
		d.why = by + " does not apply: " + f.Why
	case spec.Legal:
		if err := spec.Verify(x.ops, f.Order, f.Assumed, x.model.Object()); err != nil {
			return decision{defect: true, why: fmt.Sprintf("defect: %s found a linearization that does not hold: %v", by, err)}
		}
		d.order, d.assumed = f.Order, f.Assumed
		for _, i := range f.Order {
			if x.ops[i].Crashed {
				d.steps.seen++
			}
		}
		d.steps.unseen = -d.steps.seen
		for i := range x.ops {
			if x.ops[i].Crashed {
				d.steps.unseen++
			}
		}
	}
	return d
}

// decideBySearch decides the key with the search. Before the search, it calls
// `reduce` to remove or shorten crashed operations. After the search, it
// verifies the linearization with the original operations.
func (x *object[S, In, Out]) decideBySearch(b spec.Budget) decision {
	r := reduction[In, Out]{ops: x.ops}
	if x.reduce != nil {
		r = x.reduce(x, x.ops)
	}
	f := x.runSearch(r.ops, b)
	assumed := make(map[int32]Out, len(f.Assumed))
	for at, i := range f.Order {
		from := r.originOf(i)
		f.Order[at] = from
		if out, ok := f.Assumed[i]; ok {
			assumed[from] = out
		} else if x.ops[from].Crashed {
			assumed[from] = r.ops[i].Out
		}
	}
	f.Assumed = assumed
	d := x.verifyFinding(f, searchName)
	d.steps = r.steps
	return d
}

const searchName = "search"
