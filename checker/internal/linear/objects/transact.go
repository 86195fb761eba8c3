package objects

import (
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
)

// StepVerb is the kind of a step of a transaction.
type StepVerb uint8

// These are the steps of a transaction. Each key holds a list. A register is a
// key whose list has at most one value.
const (
	ReadKey     StepVerb = iota
	WriteKey             // the new list has only this value
	AppendToKey          // the value is appended to the list
)

// Empty is the value of a write that leaves the list empty, as it was at first.
const Empty = -1

// Step reads or changes the list of one key.
type Step struct {
	Verb  StepVerb
	Key   int32
	Value int32
}

// Lists is the answer to a transaction. It has an entry for each step. For a read, the
// entry is the list that it returned, with the oldest element first, or nil if the list
// is unknown. An empty list is not nil. For other steps, the entry has no meaning.
// Missing entries count as unknown.
type Lists [][]int32

// UnmarshalJSON reads the answer that a certificate assumes for a crashed transaction.
// Its form differs between releases, and an unknown answer fits every state.
func (*Lists) UnmarshalJSON([]byte) error { return nil }

// KeyLists is the state of all keys.
type KeyLists = *tree[*cells]

// Transactions returns the specification of many lists, one for each key. An
// operation reads and changes some of the lists atomically, step by step. A
// read sees the earlier changes of its operation.
func Transactions() spec.Model[KeyLists, []Step, Lists] {
	return spec.Model[KeyLists, []Step, Lists]{
		Name: "transactions",
		Step: func(s KeyLists, in []Step, out Lists) (KeyLists, bool) {
			before := s
			for k, a := range in {
				if a.Verb != ReadKey {
					s = applyStep(s, a)
					continue
				}
				if k >= len(out) || out[k] == nil {
					continue
				}
				if v, _ := s.get(a.Key); !v.matchesList(out[k]) {
					return before, false
				}
			}
			return s, true
		},
		Outs: func(s KeyLists, in []Step) []Lists {
			out := make(Lists, len(in))
			for k, a := range in {
				if a.Verb != ReadKey {
					s = applyStep(s, a)
					continue
				}
				v, _ := s.get(a.Key)
				out[k] = v.toSlice()
			}
			return []Lists{out}
		},
		Pure: func(in []Step, _ Lists) bool {
			return !slices.ContainsFunc(in, func(a Step) bool { return a.Verb != ReadKey })
		},
		Equal:  equalTrees[*cells],
		Hash:   KeyLists.hash,
		Object: newTransactional,
	}
}

func applyStep(s KeyLists, a Step) KeyLists {
	if a.Value == Empty {
		return s.remove(a.Key)
	}
	var v *cells
	if a.Verb == AppendToKey {
		v, _ = s.get(a.Key)
	}
	return s.set(a.Key, v.push(a.Value))
}

func newTransactional() func([]Step, Lists) bool {
	values := map[int32][]int32{}
	return func(in []Step, out Lists) bool {
		for k, a := range in {
			switch {
			case a.Verb == WriteKey && a.Value == Empty:
				delete(values, a.Key)
			case a.Verb == WriteKey:
				values[a.Key] = []int32{a.Value}
			case a.Verb == AppendToKey:
				values[a.Key] = append(values[a.Key], a.Value)
			case k < len(out) && out[k] != nil && !slices.Equal(out[k], values[a.Key]):
				return false
			}
		}
		return true
	}
}
