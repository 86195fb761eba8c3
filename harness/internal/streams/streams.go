// Package streams derives all random numbers of a run from the seed of its plan.
package streams

import "math/rand/v2"

// Stream names one use of random numbers. The numbers of one stream do not depend on
// how the other streams are used.
type Stream uint64

// A new stream goes to the end. Otherwise old seeds would give other runs.
const (
	Schedule Stream = 1 + iota
	Operations
	Pace
	Nemesis
	System
	Faults
)

// Of returns the random numbers of this stream for a seed.
func (s Stream) Of(seed uint64) *rand.Rand { return rand.New(rand.NewPCG(seed, uint64(s))) }
