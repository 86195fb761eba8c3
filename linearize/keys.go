package linearize

import (
	"cmp"
	"math"
	"slices"

	"github.com/capstan-dev/capstan/linearize/internal/verdict"
)

// split returns the positions of the operations of each key.
func (m Model[State, In, Out]) split(history []Op[In, Out]) [][]int {
	var keys [][]int
	numbers, n := map[any]int{}, 0
	for i := range history {
		if m.Key != nil {
			key, known := m.Key(history[i].In), false
			n, known = numbers[key]
			if !known {
				n, numbers[key] = len(keys), len(keys)
			}
		}
		if n == len(keys) {
			keys = append(keys, nil)
		}
		keys[n] = append(keys[n], i)
	}
	return keys
}

// positions returns where operations of one key are in the whole history.
func positions(ops []int32, at []int) []int {
	var all []int
	for _, op := range ops {
		all = append(all, at[op])
	}
	return all
}

// merge makes one linearization from those of the keys. An operation can take
// effect at the latest call of its key so far, which is not after its return.
func merge[In, Out any](history []Op[In, Out], keys [][]int, verdicts []verdict.Verdict) []int {
	order, moment := make([]int, 0, len(history)), make([]int64, len(history))
	for key, v := range verdicts {
		latest := int64(math.MinInt64)
		for _, op := range v.Order {
			i := keys[key][op]
			latest = max(latest, history[i].Call)
			order, moment[i] = append(order, i), latest
		}
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(moment[a], moment[b]) })
	return order
}
