package kv

import (
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/linear/register"
	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
)

// Needs is explained in package spec.
//
// A get needs the operations that put or appended the pieces of its value. If
// several operations may have set a piece, the get needs all of them. If a get
// returned the piece of an append, the append needs the operations that set the
// pieces before it. If the value of a get cannot consist of pieces, the get
// needs no other operation, because no operation can make it legal.
func Needs(ops []Op) [][]int32 {
	ix, err := newIndex(ops)
	if err != nil {
		return spec.NeedAll(ops, func(*Op) bool { return true })
	}
	if r := reduce(ops, ix, nil); !r.Refuted() && len(r.open) == 0 {
		return register.Needs(r.out)
	}
	needs := make([][]int32, len(ops))
	known := map[*split][]int32{}
	for _, get := range spec.Where(ops, isAnsweredGet) {
		p := ix.split(ops[get].Out.Value)
		if known[p] == nil {
			known[p] = p.setters(known)
		}
		needs[get] = known[p]
	}
	return needs
}

// setters returns the operations that can have set any piece, in ascending order.
// `known` holds this result for some other strings.
func (p *split) setters(known map[*split][]int32) []int32 {
	var all []int32
	visited := map[*split]bool{nil: true}
	for work := []*split{p}; len(work) > 0; work = work[1:] {
		switch p := work[0]; {
		case visited[p]:
		case known[p] != nil:
			visited[p], all = true, append(all, known[p]...)
		default:
			visited[p], all, work = true, append(all, p.last...), append(work, p.rest...)
		}
	}
	slices.Sort(all)
	return slices.Clone(slices.Compact(all)) // equal pieces can have made it much longer
}

func isAnsweredGet(o *Op) bool { return o.In.Verb == Get && !o.Crashed }
