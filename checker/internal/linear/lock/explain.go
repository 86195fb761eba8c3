package lock

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
)

// findConflict looks for a small conflict in the illegal history of a lock that
// anyone may release. The history is illegal as soon as the operation that ends
// at `until` has returned. If findConflict finds no small conflict, it returns
// nil.
func findConflict(l Lock, ops []op, until int64, b spec.Budget) []spec.Conflict {
	found := slices.Concat(holdsUntil(l, ops, until, b), findOutnumbered(ops, until))
	if found == nil {
		return nil
	}
	c := slices.MinFunc(found, func(a, b spec.Conflict) int { return len(a.Ops) - len(b.Ops) })
	c.At = until
	return []spec.Conflict{c}
}

// holdsUntil returns the first conflict between holds, in the history up to the
// time `until`. holdsUntil finds conflicts only if each owner alternated
// acquires and releases, and only if ops is sorted by call time.
func holdsUntil(l Lock, ops []op, until int64, b spec.Budget) []spec.Conflict {
	if !slices.IsSortedFunc(ops, func(a, b op) int { return cmp.Compare(a.Call, b.Call) }) {
		return nil
	}
	past, _ := spec.Until(ops, until, Model(l).Pure)
	w := findHolds(l, past, b)
	if w.why != "" || w.Refuted() || b.Stopped() || w.decide().Outcome != spec.Illegal {
		return nil
	}
	return w.Conflicts[:1]
}

// findOutnumbered looks for a short period before the time `until` in which too
// many operations of one verb took effect. Acquires and releases must
// alternate. So between n operations of one verb, there must be at least n-1
// operations of the other verb. If the period begins at the start of the
// history, the lock is free at first, so there must be at least as many
// acquires as releases.
func findOutnumbered(ops []op, until int64) []spec.Conflict {
	for _, verb := range []Verb{Acquire, Release} {
		many := spec.ByCall(ops, spec.Where(ops, func(o *op) bool { return o.In.Verb == verb && o.Return <= until }))
		few := spec.ByReturn(ops, spec.Where(ops, func(o *op) bool { return o.In.Verb != verb && o.Call <= until }))
		slices.Reverse(many)
		slices.Reverse(few)
		between := 0
		for n, i := range many {
			for between < len(few) && ops[few[between]].Return >= ops[i].Call {
				between++
			}
			if n+1 >= between+2 {
				many, few = many[:n+1], few[:between]
				return []spec.Conflict{spec.NewConflict(ops, describeTooMany(ops, many, few, until), append(many, few...)...)}
			}
		}
		if verb == Release && len(many) > len(few) {
			say := fmt.Sprintf("{%d} succeeded, but no acquire had begun when it returned", many[0])
			if len(few) > 0 {
				say = fmt.Sprintf("%d releases succeeded, but only %d acquires had begun by the end of the last", len(many), len(few))
			}
			return []spec.Conflict{spec.NewConflict(ops, say, append(many, few...)...)}
		}
	}
	return nil
}

// describeTooMany explains that too many operations of one verb took effect in a period.
func describeTooMany(ops []op, many, few []int32, until int64) string {
	verb, other := "acquires", "release"
	if ops[many[0]].In.Verb == Release {
		verb, other = "releases", "acquire"
	}
	first, last := many[len(many)-1], many[0]
	for _, i := range many {
		if ops[i].Return == until {
			last = i
		}
	}
	if len(few) == 0 {
		return fmt.Sprintf("{%d} and {%d} both succeeded, and no %s can have come in between", first, last, other)
	}
	say := fmt.Sprintf("%d %s, from {%d} to {%d}, all succeeded, and there must be one %s between any two; but only ", len(many), verb, first, last, other)
	if len(few) == 1 {
		return say + fmt.Sprintf("{%d} can have come then", few[0])
	}
	say += fmt.Sprintf("%d can have come then", len(few))
	if crashed := spec.Where(spec.Pick(ops, few), func(o *op) bool { return o.Crashed }); crashed != nil {
		say += fmt.Sprintf(", %d without an answer among them", len(crashed))
	}
	return say
}
