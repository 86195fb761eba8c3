package objects

import "github.com/capstan-dev/capstan/checker/internal/linear/spec"

// SetVerb is the kind of an operation on a set.
type SetVerb uint8

// These are the operations of a set. ReadAll returns all elements. The others
// have the same numbers as in package addremoveset.
const (
	Contains SetVerb = iota
	Add
	Remove
	ReadAll
)

// SetIn is the input of an operation. Element has no meaning for ReadAll.
type SetIn struct {
	Verb    SetVerb
	Element int32
}

// SetOut is the answer to an operation. If Known is false, the answer is unknown. There
// says whether the element was in the set before the operation. All is the answer to
// ReadAll.
type SetOut struct {
	Known, There bool
	All          *tree[number]
}

// SetState is the state of a set.
type SetState = *tree[number]

// Elements returns the answer to ReadAll with these elements.
func Elements(all []int32) SetOut {
	out := SetOut{Known: true}
	for _, v := range all {
		out.All = out.All.set(v, 1)
	}
	return out
}

// Set returns the specification of a set with all operations.
func Set() spec.Model[*tree[number], SetIn, SetOut] {
	return spec.Model[*tree[number], SetIn, SetOut]{
		Name: "set",
		Step: func(s *tree[number], in SetIn, out SetOut) (*tree[number], bool) {
			if in.Verb == ReadAll {
				return s, !out.Known || equalTrees(s, out.All)
			}
			_, there := s.get(in.Element)
			switch {
			case out.Known && out.There != there:
				return s, false
			case in.Verb == Add && !there:
				return s.set(in.Element, 1), true
			case in.Verb == Remove && there:
				return s.remove(in.Element), true
			}
			return s, true
		},
		Outs: func(s *tree[number], in SetIn) []SetOut {
			if in.Verb == ReadAll {
				return []SetOut{{Known: true, All: s}}
			}
			_, there := s.get(in.Element)
			return []SetOut{{Known: true, There: there}}
		},
		Pure: func(in SetIn, out SetOut) bool {
			return in.Verb == Contains || in.Verb == ReadAll || out.Known && out.There == (in.Verb == Add)
		},
		Equal: equalTrees[number],
		Hash:  (*tree[number]).hash,
		Object: func() func(SetIn, SetOut) bool {
			held := map[int32]bool{}
			return func(in SetIn, out SetOut) bool {
				if in.Verb == ReadAll {
					for v := range held {
						if _, there := out.All.get(v); out.Known && !there {
							return false
						}
					}
					return !out.Known || int(out.All.count()) == len(held)
				}
				right := !out.Known || out.There == held[in.Element]
				switch in.Verb {
				case Add:
					held[in.Element] = true
				case Remove:
					delete(held, in.Element)
				}
				return right
			}
		},
	}
}
