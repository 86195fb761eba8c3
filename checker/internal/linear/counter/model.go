// Package counter decides whether the history of a counter is linearizable. An
// add returns nothing, and a read returns the sum of the adds.
package counter

import (
	"sort"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
)

// Verb is the kind of an operation.
type Verb uint8

// These are the operations of a counter.
const (
	Read Verb = iota
	Add
)

// In is the input of an operation.
type In struct {
	Verb  Verb
	Delta int64 // what an add adds; may be negative
}

// Model returns the specification of a counter that starts at 0. The answer to
// a read is the sum, and the answer to an add is 0.
func Model() spec.Model[int64, In, int64] {
	return spec.Model[int64, In, int64]{
		Name: "counter",
		Step: func(s int64, in In, out int64) (int64, bool) {
			if in.Verb == Read {
				return s, s == out
			}
			return s + in.Delta, true
		},
		Outs: func(s int64, in In) []int64 {
			if in.Verb == Read {
				return []int64{s}
			}
			return []int64{0}
		},
		Pure:  func(in In, _ int64) bool { return in.Verb == Read || in.Delta == 0 },
		Equal: spec.Same[int64],
		Hash:  func(s int64) uint64 { return uint64(s) },
		Object: func() func(In, int64) bool {
			sum := int64(0)
			return func(in In, out int64) bool {
				if in.Verb == Add {
					sum += in.Delta
					return true
				}
				return out == sum
			}
		},
	}
}

// Needs is explained in package spec. A read needs all adds that were called before
// it returned. But some reads are impossible regardless of other reads. Such a read
// needs only the adds of its conflict, because no other add can make it legal.
func Needs(ops []spec.Op[In, int64]) [][]int32 {
	needs := make([][]int32, len(ops))
	adds := spec.ByCall(ops, spec.Where(ops, func(o *op) bool { return o.In.Verb == Add }))
	for _, i := range spec.Where(ops, isAnsweredRead) {
		n := sort.Search(len(adds), func(k int) bool { return ops[adds[k]].Call > ops[i].Return })
		needs[i] = adds[:n:n]
	}
	for _, c := range Decide(ops, spec.Budget{}).Conflicts {
		if reads := spec.Where(spec.Pick(ops, c.Ops), isAnsweredRead); len(reads) == 1 {
			needs[c.Ops[reads[0]]] = c.Ops
		}
	}
	return needs
}

func isAnsweredRead(o *op) bool { return o.In.Verb == Read && !o.Crashed }

func changes(o *op) bool { return o.In.Verb == Add && o.In.Delta != 0 }
