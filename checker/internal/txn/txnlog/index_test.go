package txnlog

import (
	"math/rand/v2"
	"testing"
)

// TestIndexIsAMap checks that a NumberIndex gives the same results as a map,
// for numbers of any size.
func TestIndexIsAMap(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for bits := range 63 {
		for range 50 {
			var x NumberIndex
			want := map[int64]int32{}
			numbers := []int64{-1, 0, -1 << bits}
			for range 6 { // numbers near a border, where the index may store them differently
				numbers = append(numbers, int64(1)<<max(bits-r.IntN(2), 0)+r.Int64N(5)-2, r.Int64N(2<<min(bits, 61)))
			}
			for i := range 12 {
				set := numbers[r.IntN(len(numbers))]
				x.Set(set, int32(i))
				want[set] = int32(i)
				for _, n := range numbers {
					at, known := x.Get(n)
					if wanted, there := want[n]; known != there || known && at != wanted {
						t.Fatalf("after %v: %d is at %d, %v, want %d, %v", want, n, at, known, wanted, there)
					}
				}
			}
		}
	}
}
