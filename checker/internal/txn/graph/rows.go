package graph

import "github.com/capstan-dev/capstan/internal/memory"

// Rows stores many lists in one slice. The lists are numbered from 0.
type Rows[T any] struct {
	start []int32 // by list: its position in all; the last entry is len(all)
	all   []T
}

// NewRows returns n lists, with a counting sort. It calls `each` twice, which must
// add the same values in the same order both times.
func NewRows[T any](n int, each func(add func(row int32, value T))) Rows[T] {
	start := make([]int32, n+2)
	each(func(row int32, _ T) { start[row+2]++ })
	for i := 2; i < len(start); i++ {
		start[i] += start[i-1]
	}
	all := memory.Large[T](int(start[n+1]), int(start[n+1]))
	each(func(row int32, value T) {
		all[start[row+1]] = value
		start[row+1]++
	})
	return Rows[T]{start[:n+1], all}
}

// Row returns list i.
func (r *Rows[T]) Row(i int32) []T { return r.all[r.start[i]:r.start[i+1]] }

// All returns all lists, one after the other.
func (r *Rows[T]) All() []T { return r.all }

// sortVertices orders the vertices of a graph so that all edges lead forward (Kahn,
// CACM 5, 1962). They stay in ascending order as far as possible. The order omits the
// vertices that are on a cycle or after one. ok is true if there are none.
func sortVertices[T any](out Rows[T], head func(T) int32) (order []int32, ok bool) {
	incoming := make([]int32, len(out.start)-1)
	for _, e := range out.all {
		incoming[head(e)]++
	}
	order = make([]int32, 0, len(incoming))
	for v := range int32(len(incoming)) {
		if incoming[v] > 0 {
			continue
		}
		order = append(order, v)
		for i := len(order) - 1; i < len(order); i++ {
			for _, e := range out.Row(order[i]) {
				to := head(e)
				incoming[to]--
				if incoming[to] == 0 && to < v {
					order = append(order, to)
				}
			}
		}
	}
	return order, len(order) == len(incoming)
}
