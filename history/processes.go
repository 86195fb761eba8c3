package history

import (
	"maps"
	"slices"
)

// byProcess holds a value for each process. It is faster than a map, because
// processes almost always have small numbers.
type byProcess[T any] struct {
	small []T
	large map[int]*T
}

// of returns the value of a process. The pointer is valid until the next call.
func (b *byProcess[T]) of(process int) *T {
	if uint(process) < uint(len(b.small)) {
		return &b.small[process]
	}
	return b.add(process)
}

func (b *byProcess[T]) add(process int) *T {
	if uint(process) < 1<<16 {
		b.small = append(b.small, make([]T, process+1-len(b.small))...)
		return &b.small[process]
	}
	if b.large[process] == nil {
		if b.large == nil {
			b.large = map[int]*T{}
		}
		b.large[process] = new(T)
	}
	return b.large[process]
}

// all returns the values of all processes, with some zero values between them.
func (b *byProcess[T]) all() []T {
	out := slices.Clone(b.small)
	for _, process := range slices.Sorted(maps.Keys(b.large)) {
		out = append(out, *b.large[process])
	}
	return out
}
