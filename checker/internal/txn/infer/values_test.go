package infer

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
)

// TestValueIndex compares the index with a map. The written values are close together or
// far apart, also at the limits of their type. Some values were never written.
func TestValueIndex(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	near := []txnlog.Value{0, -40, 1000, math.MaxInt32 - 19, math.MinInt32}
	for range 500 {
		some := func(kinds []txnlog.Value) txnlog.Mop {
			return txnlog.Mop{Fun: txnlog.Write, Key: r.Int32N(3), Value: kinds[r.IntN(len(kinds))] + txnlog.Value(r.IntN(20))}
		}
		l, first := &txnlog.Log{Keys: make([]string, 3)}, r.IntN(len(near)-1)
		for range r.IntN(20) {
			l.Mops = append(l.Mops, some(near[first:first+1+r.IntN(20)/19]))
		}
		x, want := NewValueIndex(l), map[txnlog.Mop]int32{}
		for n := range int32(200) {
			m := some(near)
			if got := x.Get(m.Key, m.Value); got != want[m]-1 {
				t.Fatalf("%+v has the number %d, want %d; written: %v", m, got, want[m]-1, l.Mops)
			}
			x.Set(m.Key, m.Value, n)
			want[m] = n + 1
		}
	}
}
