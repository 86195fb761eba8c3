// Package kv decides whether the history of one key of a key-value store is
// linearizable. The operations are put, append and get. A piece is a string
// that was put or appended. No piece may be put or appended twice.
//
// The package translates the history of the key into the history of a register
// with unique values, see package register. The value of a get shows in which
// order its pieces were appended. For example, if a get returned "abc" and the
// pieces are "a", "b" and "c", then the append of "c" found "ab". So this
// append becomes a compare-and-set from "ab" to "abc". If no get returned the
// piece of an append, the append becomes a write.
package kv

import (
	"hash/maphash"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
)

// Verb is the kind of an operation.
type Verb uint8

// These are the operations on a key. The key initially holds the empty string.
const (
	Get Verb = iota
	Put
	Append
)

// In is the input of an operation. Piece is the string to put or
// append. A get has no Piece.
type In struct {
	Verb  Verb
	Piece string
}

// Out is the answer to a get: the string that the key held.
type Out struct{ Value string }

// Op is one operation on one key.
type Op = spec.Op[In, Out]

// Model returns the specification of a key that holds a string. Pieces may repeat.
func Model() spec.Model[string, In, Out] {
	seed := maphash.MakeSeed()
	return spec.Model[string, In, Out]{
		Name: "kv",
		Step: func(s string, in In, out Out) (string, bool) {
			switch in.Verb {
			case Put:
				return in.Piece, true
			case Append:
				return s + in.Piece, true
			}
			return s, out.Value == s
		},
		Outs: func(s string, in In) []Out {
			if in.Verb == Get {
				return []Out{{s}}
			}
			return []Out{{}}
		},
		Pure:  func(in In, _ Out) bool { return in.Verb == Get || in.Verb == Append && in.Piece == "" },
		Equal: spec.Same[string],
		Hash:  func(s string) uint64 { return maphash.String(seed, s) },
		Object: func() func(In, Out) bool {
			var k key
			return k.apply
		},
	}
}

// key is a second implementation of the specification, which spec.Verify uses.
type key struct{ held []byte }

func (k *key) apply(in In, out Out) bool {
	switch in.Verb {
	case Get:
		return string(k.held) == out.Value
	case Put:
		k.held = k.held[:0]
	}
	k.held = append(k.held, in.Piece...)
	return true
}
