package register

import (
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/linear/judge"
	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/checker/internal/ranks"
	"github.com/capstan-dev/capstan/checker/internal/txn/decide"
)

// maxRounds says how often findConflicts checks the history again.
const maxRounds = 8

// Decide decides whether ops are linearizable on a register that initially
// holds init. Values are numbers from 0 to values-1.
//
// The result is Inapplicable if a value was set twice and some operation found
// this value. (A cas from a value to itself counts as a read.) The result is
// Undecided only if the budget runs out.
//
// Decide takes O(n) time. If there are opaque operations, it also needs a search.
// At worst, this search takes exponential time, but it rarely has to backtrack.
func Decide(ops []Op, init int32, values int, b spec.Budget) spec.Finding[Out] {
	return new(Decider).Decide(ops, init, values, b)
}

// Decider uses the same memory for one history after the other.
type Decider struct{ t translation }

// Decide is like the function of this name.
func (d *Decider) Decide(ops []Op, init int32, values int, b spec.Budget) spec.Finding[Out] {
	if need := int64(len(ops))*12 + int64(values)*88; b.Bytes > 0 && need > b.Bytes {
		return spec.Finding[Out]{Why: spec.OutOfMemory}
	}
	p := &part{ops: ops, init: init, values: values}
	v := p.decide(&d.t, b, true)
	if v.Outcome == spec.Illegal {
		return spec.Finding[Out]{Outcome: spec.Illegal, Conflicts: p.findConflicts(v, b)}
	}
	for _, i := range v.Order {
		if ops[i].Crashed && ops[i].In.Verb == CAS {
			if v.Assumed == nil {
				v.Assumed = map[int32]Out{}
			}
			v.Assumed[i] = Out{OK: true}
		}
	}
	return v.Finding
}

// Refute looks for conflicts in a history to which Decide does not apply. It ignores
// what the operations found if this value was set several times. So a history without
// such conflicts may still be illegal.
func (d *Decider) Refute(ops []Op, init int32, values int, b spec.Budget) []spec.Conflict {
	sets := map[int32]int{init: 1}
	for i := range ops {
		if v, writes := WrittenValue(&ops[i]); writes {
			sets[v]++
		}
	}
	certain := slices.Clone(ops)
	for i := range ops {
		v, _ := RequiredValue(&ops[i])
		if _, writes := WrittenValue(&ops[i]); writes && sets[v] > 1 {
			certain[i] = Blind(ops[i])
		} else if sets[v] > 1 {
			certain[i] = Op{In: In{Verb: Read}, Call: ops[i].Call, Return: spec.Never, Crashed: true}
		}
	}
	conflicts := d.Decide(certain, init, values, b).Conflicts
	for n, c := range conflicts {
		for _, i := range c.Ops {
			if certain[i].In.Verb != ops[i].In.Verb {
				conflicts[n].Blind = append(conflicts[n].Blind, i)
			}
		}
	}
	return conflicts
}

// verdict is a finding without conflicts, and what they can be made of.
type verdict struct {
	spec.Finding[Out]
	*translation
	clashes []decide.Clash
	search  *opaqueSearch // nil if there was none
	window  *part         // an illegal part, if it ended the search
}

// decide asks the judge, and then the search if there are opaque operations. With
// `windows`, it looks for a small illegal part wherever the search stalls. It
// overwrites t.
func (p *part) decide(t *translation, b spec.Budget, windows bool) verdict {
	v := verdict{translation: t}
	if err := t.translate(p.ops, p.init, p.values); err != nil {
		return verdict{Finding: spec.Finding[Out]{Outcome: spec.Inapplicable, Why: err.Error()}}
	}
	v.Finding, v.clashes = judge.Decide[Out](&t.History, b)
	switch {
	case v.Outcome != spec.Legal:
	case len(v.wrong) > 0:
		v.Finding = spec.Finding[Out]{Outcome: spec.Illegal}
	case len(v.opaque) > 0:
		v.search = newOpaqueSearch(v.translation, v.Order, b)
		v.Finding = v.search.run(func() bool {
			if windows {
				v.window = p.illegalWindow(v.opaque, v.search.stuck, maxWidth, b)
			}
			return v.window != nil
		})
	}
	return v
}

// findConflicts finds the conflicts of the history in several rounds. After
// each round, it removes the last operation of each conflict from the history.
// The next round checks the remaining history.
func (p *part) findConflicts(v verdict, b spec.Budget) []spec.Conflict {
	var all spec.Report[In, Out]
	whole, brief := p.ops, b
	if b.Steps == 0 {
		brief.Steps = 50*int64(len(whole)) + probeSteps
	}
	for round := 0; ; round++ {
		last := map[int32]bool{}
		for _, s := range p.illegalParts(v, spec.MaxConflicts-len(all.Conflicts), b) {
			c := s.shrink(b).toConflict(whole)
			all.Add(c)
			for _, i := range c.Ops {
				last[i] = last[i] || whole[i].Return == c.At
			}
		}
		if round == maxRounds || len(all.Conflicts) >= spec.MaxConflicts {
			break
		}
		p = p.withoutEffects(last, v.translation)
		v = p.decide(v.translation, brief, true)
		if v.Outcome != spec.Illegal {
			break
		}
	}
	return all.Conflicts
}

// illegalParts returns parts without common operations that are illegal by themselves.
func (p *part) illegalParts(v verdict, most int, b spec.Budget) (parts []*part) {
	if v.search != nil && v.window == nil {
		v.window = p.illegalWindow(v.opaque, v.search.stuck, 2*len(v.opaque), b)
	}
	if v.window != nil {
		return []*part{v.window}
	}
	used := map[int32]bool{}
	for c := range v.proofs() {
		if slices.ContainsFunc(c.Ops, func(i int32) bool { return used[i] }) {
			continue
		}
		for _, i := range c.Ops {
			used[i] = true
		}
		if s := p.only(c.Ops, c.Blind); s.isIllegal(b) {
			parts = append(parts, s)
			if len(parts) == most {
				break
			}
		}
	}
	if parts == nil {
		return []*part{p.only(ranks.Upto(len(p.ops)), nil)}
	}
	return parts
}

// withoutEffects removes the operations with the given ids, and those that found
// their values. A cas that found such a value stays, as a write.
func (p *part) withoutEffects(ids map[int32]bool, t *translation) *part {
	var kept, blind []int32
	for i, s := range t.steps {
		_, opaque := RequiredValue(&p.ops[i])
		orphan := s.source >= 0 && ids[p.idOf(s.source)] && !opaque
		if ids[p.idOf(int32(i))] || orphan && !s.writes {
			continue
		}
		kept = append(kept, int32(i))
		if orphan {
			blind = append(blind, int32(i))
		}
	}
	return p.only(kept, blind)
}
