package kv

import (
	"fmt"
	"slices"
)

// index finds the operations that can have put or appended a given piece.
type index struct {
	ops     []Op
	puts    map[string][]int32
	appends map[string][]int32
	lengths []int // distinct lengths of the appended pieces
	splits  map[string]*split
}

func newIndex(ops []Op) (*index, error) {
	x := &index{ops: ops, puts: map[string][]int32{}, appends: map[string][]int32{}, splits: map[string]*split{}}
	for i := range ops {
		switch in := ops[i].In; {
		case in.Verb == Put:
			x.puts[in.Piece] = append(x.puts[in.Piece], int32(i))
		case in.Verb == Append && in.Piece == "":
			return nil, fmt.Errorf("operation %d appends nothing", i)
		case in.Verb == Append:
			x.appends[in.Piece] = append(x.appends[in.Piece], int32(i))
			if !slices.Contains(x.lengths, len(in.Piece)) {
				x.lengths = append(x.lengths, len(in.Piece))
			}
		}
	}
	return x, nil
}

// possibleSetters returns the operations after which the key can have held s.
// possibleSetters compares only the end of s with the pieces.
func (x *index) possibleSetters(s string) []int32 {
	out := x.puts[s]
	for _, n := range x.lengths {
		if n > len(s) {
			continue
		}
		if more := x.appends[s[len(s)-n:]]; len(more) > 0 {
			out = append(out[:len(out):len(out)], more...)
		}
	}
	return out
}

// before returns what the key held before append i, if it held s after it.
func (x *index) before(s string, i int32) string { return s[:len(s)-len(x.ops[i].In.Piece)] }

// split holds all ways to split a string into pieces.
type split struct {
	last []int32  // the operations that can have set the last piece
	rest []*split // by operation in `last`: the string before it; nil for a put
	// The roots are the puts with which the string can begin, and none if it can begin
	// with the initial empty string. With several roots, the key may have held the
	// string more than once. Without any, the string cannot consist of pieces.
	roots []int32
}

func (x *index) split(s string) *split {
	if p := x.splits[s]; p != nil {
		return p
	}
	p := new(split)
	for _, i := range x.possibleSetters(s) {
		if x.ops[i].In.Verb == Put {
			p.last, p.rest, p.roots = append(p.last, i), append(p.rest, nil), append(p.roots, i)
		} else if rest := x.split(x.before(s, i)); len(rest.roots) > 0 {
			p.last, p.rest, p.roots = append(p.last, i), append(p.rest, rest), append(p.roots, rest.roots...)
		}
	}
	if s == "" {
		p.roots = []int32{none}
	}
	slices.Sort(p.roots)
	p.roots, x.splits[s] = slices.Compact(p.roots), p
	return p
}
