package consistency

import (
	"math/rand/v2"
	"testing"
)

// randomSequential returns a random history that is sequential. Its times say
// nothing about the order of different processes.
func randomSequential(r *rand.Rand, n, processes, keys int) ([]Op, []int32) {
	now := make([]int32, keys)
	by := make([][]Op, processes)
	for i := range n {
		p, key := r.IntN(processes), int32(r.IntN(keys))
		o := Op{Process: int32(p), Key: key, See: None, Set: None}
		if r.IntN(2) == 0 {
			o.See = now[key]
		}
		if o.See == None || r.IntN(8) == 0 {
			o.Set = int32(i) + 1
			now[key] = o.Set
		}
		by[p] = append(by[p], o)
	}
	var ops []Op
	for len(ops) < n {
		p := r.IntN(processes)
		if len(by[p]) > 0 {
			o := by[p][0]
			by[p] = by[p][1:]
			o.Call = int64(2 * len(ops))
			o.Return = o.Call + 1
			ops = append(ops, o)
		}
	}
	return ops, make([]int32, keys)
}

// TestSequentialIsConfirmed judges sequential histories whose times do not show
// the order. The search needs no vector clocks for this.
func TestSequentialIsConfirmed(t *testing.T) {
	for _, keys := range []int{1, 2, 5, 50} {
		for n, histories := range map[int]int{20: 30, 100: 30, 1000: 30, 10_000: 2} {
			r := rand.New(rand.NewPCG(uint64(keys), uint64(n)))
			for i := range histories {
				ops, init := randomSequential(r, n, 5, keys)
				c, err := decideModels(t.Context(), ops, init, Options{Memory: 1})
				if err != nil || c.states[Sequential] != holds {
					t.Fatalf("%d keys, %d operations, history %d: %v, %v, %v", keys, n, i, c.why, c.found, err)
				}
			}
		}
	}
}
