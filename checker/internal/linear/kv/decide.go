package kv

import (
	"fmt"
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/linear/register"
	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
)

// maxTries is the maximum number of ways to split the values into pieces that
// Decide tries. The maximum is maxTwofoldTries if the key can have held a
// string twice, because the result cannot be Illegal then.
const (
	maxTries        = 1024
	maxTwofoldTries = 64
)

// Decide decides whether ops are linearizable. Decide splits the value of each
// get into pieces. There can be several ways to split a value, if one piece is
// part of another, or if several operations put or appended the same piece. If
// there are several ways, Decide tries one after the other. The finding is
// Illegal only if every way is illegal.
//
// The finding is Inapplicable if an empty piece was appended. The finding is
// also Inapplicable if every way to split the values is illegal, but the key
// can have held the same string several times. Each way takes as long as
// register.Decide, plus the time to compare the strings.
func Decide(ops []Op, b spec.Budget) spec.Finding[Out] {
	ix, err := newIndex(ops)
	if err != nil {
		return spec.Finding[Out]{Outcome: spec.Inapplicable, Why: err.Error()}
	}
	var plan []int
	var among []int32 // the operations of one conflict for each way
	example, repeated := "", false
	for tries := 1; ; tries++ {
		r := reduce(ops, ix, plan)
		f := r.decide(b)
		if f.Outcome != spec.Illegal {
			return f
		}
		if tries == 1 {
			if certain := r.certainConflicts(f.Conflicts); certain.Refuted() {
				return certain.Finding()
			}
			example = f.Conflicts[0].Explanation
		}
		among, repeated, plan = append(among, f.Conflicts[0].Ops...), repeated || r.repeated, nextPlan(r.plan, r.open)
		switch {
		case repeated && (plan == nil || tries == maxTwofoldTries):
			return spec.Finding[Out]{Outcome: spec.Inapplicable, Why: "the key can have held what was seen more than once"}
		case plan == nil:
			c := spec.NewConflict(ops, "some pieces are equal, but no assignment of them to the gets is possible; for example: "+example, among...)
			return spec.Finding[Out]{Outcome: spec.Illegal, Conflicts: []spec.Conflict{c}}
		case b.Stopped():
			return spec.Finding[Out]{Why: spec.OutOfTime}
		case tries == maxTries:
			return spec.Finding[Out]{Why: fmt.Sprintf("pieces can be told apart in more than %d ways", maxTries)}
		}
	}
}

// nextPlan returns the plan after the given one, or nil after the last plan. If
// several operations can have set a string, a plan chooses one of them. For
// string k, there are open[k] operations to choose from.
func nextPlan(plan, open []int) []int {
	plan = append(slices.Clone(plan), make([]int, max(0, len(open)-len(plan)))...)[:len(open)]
	for k := len(plan) - 1; k >= 0; k-- {
		plan[k]++
		if plan[k] < open[k] {
			return plan[:k+1]
		}
	}
	return nil
}

// certainConflicts returns the conflicts that exist however the values are split
// into pieces. One of them is each get whose value cannot consist of pieces. If there
// is only one way to split the values, those that were found without such a get count too.
func (r *reduction) certainConflicts(found []spec.Conflict) *spec.Report[In, Out] {
	certain := &spec.Report[In, Out]{Ops: r.Ops}
	impossible := func(i int32) bool { return isAnsweredGet(&r.Ops[i]) && len(r.ix.split(r.Ops[i].Out.Value).roots) == 0 }
	for i := range int32(len(r.Ops)) {
		if impossible(i) {
			certain.Refute(describeForeign(i), i)
		}
	}
	for _, c := range found {
		if len(r.open) == 0 && !slices.ContainsFunc(c.Ops, impossible) {
			certain.Add(c)
		}
	}
	return certain
}

func (r *reduction) decide(b spec.Budget) spec.Finding[Out] {
	if r.Refuted() {
		return r.Finding()
	}
	f := register.Decide(r.out, 0, r.values, b)
	for k, c := range f.Conflicts {
		// A conflict of the key also has the gets that show what an append found,
		// and the operations that set the pieces of each get.
		f.Conflicts[k] = spec.NewConflict(r.Ops, c.Explanation, spec.WithNeeded(c.Ops, func(i int32) []int32 {
			switch verb := r.Ops[i].In.Verb; {
			case verb == Get:
				return r.findParts(i)
			case verb == Append && r.seen[i] && !slices.Contains(c.Blind, i):
				return r.witness[i : i+1]
			}
			return nil
		}, len(r.Ops))...)
	}
	return spec.Finding[Out]{Outcome: f.Outcome, Order: f.Order, Conflicts: f.Conflicts, Why: f.Why}
}

// reduction translates the history of a key into the history of a register.
// Strings become numbers: 0 is the empty string, and i+1 is the string that the
// key held after operation i. If no operation can have set a string, the string
// gets a number from len(ops)+1 on.
type reduction struct {
	spec.Report[In, Out]
	out      []register.Op
	values   int
	ix       *index
	plan     []int            // see nextPlan
	open     []int            // see nextPlan
	taken    map[string]int32 // string -> the operation that the plan chooses as its setter
	repeated bool             // the key can have held some string twice
	after    []string         // by operation: the string that the key held after it, if a get shows this
	before   []int32          // by operation: the number of the string that the key held before it, if a get shows this
	seen     []bool           // by operation: a get returned its piece
	witness  []int32          // by operation: the first get that returned its piece
	strays   map[string]int32 // string that no operation can have set -> its number
}

func reduce(ops []Op, ix *index, plan []int) *reduction {
	n := len(ops)
	r := &reduction{
		out: make([]register.Op, n), values: n + 1,
		ix: ix, plan: plan, taken: map[string]int32{}, strays: map[string]int32{},
		after: make([]string, n), before: make([]int32, n), seen: make([]bool, n), witness: make([]int32, n),
	}
	r.Ops = ops
	for _, i := range spec.ByReturn(ops, spec.Where(ops, isAnsweredGet)) {
		r.out[i].Out.V = r.numberOf(ops[i].Out.Value, i)
	}
	for i := range ops {
		o := &r.out[i]
		o.Call, o.Return, o.Crashed = ops[i].Call, ops[i].Return, ops[i].Crashed
		switch in := ops[i].In; {
		case in.Verb == Get:
		case in.Verb == Append && r.seen[i]:
			o.In = register.In{Verb: register.CAS, A: r.before[i], B: int32(i) + 1}
			o.Out.OK = !o.Crashed
		case in.Verb == Put && in.Piece == "":
			o.In = register.In{Verb: register.Write, A: 0}
		default:
			o.In = register.In{Verb: register.Write, A: int32(i) + 1}
		}
	}
	return r
}

// numberOf returns the number of the string s, which is the answer of a get.
// numberOf removes pieces from the end of s until it reaches a string that an
// earlier call has split.
func (r *reduction) numberOf(s string, get int32) int32 {
	whole := s
	head := int32(none) // the number of the whole string
	above := int32(none)
	for {
		i, known := r.findSetter(s, get)
		v := i + 1
		if i == none && s != "" {
			r.Refute(describeForeign(get), append(r.findParts(get), get)...)
			v = r.strayValue(s)
		}
		if above == none {
			head = v
		} else {
			r.before[above] = v
		}
		if i == none || known {
			return head
		}
		if r.seen[i] && r.after[i] != s {
			return r.reportDisagreement(i, whole, get)
		}
		r.seen[i], r.after[i], r.witness[i] = true, s, get
		if r.Ops[i].In.Verb == Put {
			return head
		}
		above, s = i, r.ix.before(s, i)
	}
}

const none = -1

func describeForeign(get int32) string {
	return fmt.Sprintf("{%d} returned a string that the put and appended pieces cannot make up", get)
}

func (r *reduction) strayValue(s string) int32 {
	v, ok := r.strays[s]
	if !ok {
		v = int32(r.values)
		r.strays[s] = v
		r.values++
	}
	return v
}

// findSetter returns the operation after which the key held s, or none. `known`
// is true if an earlier call of numberOf has already split s. Several gets may
// have returned values that begin with s. `get` is the one that returned first.
func (r *reduction) findSetter(s string, get int32) (i int32, known bool) {
	if s == "" {
		return none, false
	}
	if i, ok := r.taken[s]; ok {
		return i, r.seen[i] && r.after[i] == s
	}
	options := r.ix.possibleSetters(s)
	if len(options) == 0 {
		return none, false
	}
	pick := 0
	if len(options) > 1 {
		options = r.likelySetters(s, options, get)
	}
	if len(options) > 1 {
		if n := len(r.open); n < len(r.plan) {
			pick = r.plan[n]
		}
		r.open = append(r.open, len(options))
		r.taken[s] = options[pick]
	}
	i = options[pick]
	return i, r.seen[i] && r.after[i] == s
}

// likelySetters returns the options that can have set s. Such an option began
// before the get returned, and set the last piece of s. The rest of s must
// consist of pieces. If there is no such option, likelySetters returns all
// options.
func (r *reduction) likelySetters(s string, options []int32, get int32) []int32 {
	p := r.ix.split(s)
	r.repeated = r.repeated || len(p.roots) > 1
	out := slices.DeleteFunc(slices.Clone(p.last), func(i int32) bool { return r.Ops[i].Call > r.Ops[get].Return })
	if len(out) == 0 {
		return options
	}
	return out
}

// reportDisagreement reports a contradiction about the piece of operation i.
// There are two kinds of contradictions: two gets returned the piece after
// different strings, or one get returned the piece twice.
func (r *reduction) reportDisagreement(i int32, whole string, get int32) int32 {
	other := r.witness[i]
	say := fmt.Sprintf("{%d} and {%d} returned what {%d} appended after different things, but it was appended once", other, get, i)
	if other == get {
		say = fmt.Sprintf("{%d} returned the piece that {%d} set twice, but it was set once", get, i)
	}
	r.Refute(say, slices.Concat([]int32{i, get, other}, r.findParts(get), r.findParts(other))...)
	return r.strayValue(whole)
}

// findParts finds the operations that set the pieces in the answer of a get.
func (r *reduction) findParts(get int32) (out []int32) {
	s := r.Ops[get].Out.Value
	for s != "" {
		i, _ := r.findSetter(s, get)
		if i == none {
			break
		}
		out = append(out, i)
		if r.Ops[i].In.Verb == Put {
			break
		}
		s = r.ix.before(s, i)
	}
	return out
}
