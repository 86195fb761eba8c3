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
	visited := map[*split]int32{} // 1 + the last get
	for _, get := range spec.Where(ops, isAnsweredGet) {
		for work := []*split{ix.split(ops[get].Out.Value)}; len(work) > 0; work = work[1:] {
			if p := work[0]; p != nil && visited[p] != get+1 {
				visited[p], needs[get], work = get+1, append(needs[get], p.last...), append(work, p.rest...)
			}
		}
		slices.Sort(needs[get])
		needs[get] = slices.Compact(needs[get])
	}
	return needs
}

func isAnsweredGet(o *Op) bool { return o.In.Verb == Get && !o.Crashed }
