package objects

import (
	"math"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
)

// NumberVerb is the kind of an operation on a register that holds a number.
type NumberVerb uint8

// These are the operations of a register that holds a number.
const (
	ReadNumber NumberVerb = iota
	WriteNumber
	AddNumber // may return the sum; if the register has no value, it counts as 0
)

// NumberIn is the input of an operation. N is the number that a write sets, or that an
// add adds.
type NumberIn struct {
	Verb NumberVerb
	N    int64
}

// These numbers have a meaning of their own.
const (
	NoNumber  = math.MinInt64     // the register has no value
	AnyNumber = math.MinInt64 + 1 // the answer is unknown
)

// Number returns the specification of a register that holds a number.
func Number(initial int64) spec.Model[int64, NumberIn, int64] {
	after := func(s int64, in NumberIn) int64 {
		switch {
		case in.Verb == WriteNumber:
			return in.N
		case in.Verb == AddNumber && s == NoNumber:
			return in.N
		case in.Verb == AddNumber:
			return s + in.N
		}
		return s
	}
	return spec.Model[int64, NumberIn, int64]{
		Name: "number",
		Init: initial,
		Step: func(s int64, in NumberIn, out int64) (int64, bool) {
			next := after(s, in)
			return next, in.Verb == WriteNumber || out == AnyNumber || out == next
		},
		Outs:  func(s int64, in NumberIn) []int64 { return []int64{after(s, in)} },
		Pure:  func(in NumberIn, _ int64) bool { return in.Verb == ReadNumber },
		Equal: spec.Same[int64],
		Hash:  func(s int64) uint64 { return mixHash(uint64(s)) },
		Object: func() func(NumberIn, int64) bool {
			value, there := initial, initial != NoNumber
			return func(in NumberIn, out int64) bool {
				switch in.Verb {
				case ReadNumber:
					return out == AnyNumber || there && out == value || !there && out == NoNumber
				case WriteNumber:
					value, there = in.N, in.N != NoNumber
				case AddNumber:
					if !there {
						value = 0
					}
					value += in.N
					there = true
					return out == AnyNumber || out == value
				}
				return true
			}
		},
	}
}
