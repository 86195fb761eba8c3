package register

import (
	"math"
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
)

// part is the history, or some of its operations. The function Blind may have
// turned some cas operations into writes.
type part struct {
	ops    []Op
	ids    []int32 // the positions in the whole history; nil if the part is the whole
	init   int32
	values int
}

func (p *part) idOf(i int32) int32 {
	if p.ids == nil {
		return i
	}
	return p.ids[i]
}

// only returns some of the operations, sorted by call time.
func (p *part) only(some, blind []int32) *part {
	slices.Sort(some)
	some = spec.ByCall(p.ops, some)
	s := &part{ops: make([]Op, len(some)), ids: make([]int32, len(some)), init: p.init, values: p.values}
	for n, i := range some {
		s.ops[n], s.ids[n] = p.ops[i], p.idOf(i)
		if slices.Contains(blind, i) {
			s.ops[n] = Blind(s.ops[n])
		}
	}
	return s
}

func (p *part) toConflict(whole []Op) spec.Conflict {
	c := spec.Conflict{Ops: p.ids, Explanation: p.explain(whole)}
	for n, i := range p.ids {
		if p.ops[n].In.Verb != whole[i].In.Verb {
			c.Blind = append(c.Blind, i)
		}
		if !whole[i].Crashed {
			c.At = max(c.At, whole[i].Return)
		}
	}
	return c
}

const (
	probeSteps  = 300_000   // search steps after which a part counts as legal
	shrinkSteps = 6_000_000 // search steps after which shrink gives up
	maxShrink   = 20_000    // operations that shrink accepts
	maxWidth    = 64        // of a window, while the history may still be legal
)

func (p *part) probe(b spec.Budget) verdict {
	return p.decide(new(translation), spec.Budget{Stop: b.Stop, Steps: probeSteps}, false)
}

func (p *part) isIllegal(b spec.Budget) bool { return p.probe(b).Outcome == spec.Illegal }

// shrink removes operations as long as the part stays illegal: first many
// neighbors at once, and then fewer and fewer. With an operation, it removes those
// that need it. At last, it turns each cas into a write if that is possible.
func (p *part) shrink(b spec.Budget) *part {
	spent := int64(0)
	for run := max(len(p.ops)/2, 1); len(p.ops) <= maxShrink; run = max(run/2, 1) {
		before, needs := len(p.ops), Needs(p.ops)
		for at := 0; at < len(p.ops); {
			if b.Stopped() || spent > shrinkSteps {
				return p
			}
			keep := slices.Repeat([]bool{true}, len(p.ops))
			clear(keep[at:min(at+run, len(keep))])
			rest := p.only(spec.Supported(keep, needs), nil)
			v := rest.probe(b)
			if v.search != nil {
				spent += v.search.Steps()
			}
			if v.Outcome == spec.Illegal {
				p, needs = rest, Needs(rest.ops)
			} else {
				at += run
			}
		}
		if run == 1 && len(p.ops) == before && !p.blindCAS(b) {
			break
		}
	}
	return p
}

// blindCAS turns each cas into a write if the part stays illegal, and reports
// whether it changed any.
func (p *part) blindCAS(b spec.Budget) (some bool) {
	for i, o := range p.ops {
		if v, writes := WrittenValue(&o); !writes || v == o.In.A {
			continue
		}
		p.ops[i] = Blind(o)
		if p.isIllegal(b) {
			some = true
		} else {
			p.ops[i] = o
		}
	}
	return some
}

// illegalWindow returns a part that is illegal by itself, or nil. It begins with
// the operation at which the search is stuck, and adds more and more of the opaque
// operations near it, the operations that overlap them, and all that these need.
func (p *part) illegalWindow(opaque []int32, stuck int32, widest int, b spec.Budget) *part {
	center := slices.Index(opaque, stuck)
	if center < 0 {
		center = max(0, slices.IndexFunc(opaque, func(i int32) bool { return p.ops[i].Call > p.ops[stuck].Return }))
	}
	needs, keep := Needs(p.ops), make([]bool, len(p.ops))
	keep[stuck] = true
	for width := 1; !b.Stopped(); width *= 2 {
		spec.AddNeeded(keep, needs)
		if s := p.only(spec.Kept(keep), nil); s.isIllegal(b) {
			return s
		}
		if width > min(widest, 2*len(opaque)) {
			break
		}
		p.keepOverlapping(keep, opaque[max(0, center-3*width):min(len(opaque), center+width+1)])
	}
	return nil
}

// keepOverlapping keeps some opaque operations, and the completed operations of
// other kinds that overlap them.
func (p *part) keepOverlapping(keep []bool, some []int32) {
	from, to := int64(spec.Never), int64(math.MinInt64)
	for _, i := range some {
		keep[i] = true
		from, to = min(from, p.ops[i].Call), max(to, p.ops[i].Return)
	}
	for i := range p.ops {
		if o := &p.ops[i]; o.Return >= from && o.Call <= to && !o.Crashed {
			_, opaque := RequiredValue(o)
			keep[i] = keep[i] || !opaque
		}
	}
}
