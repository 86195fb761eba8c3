package register

import (
	"math/rand/v2"
	"testing"

	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/checker/internal/linear/spectest"
)

// TestNoneCanBeLast compares this shortcut with brute force. Decide takes it only
// in histories that are too large for that.
func TestNoneCanBeLast(t *testing.T) {
	s := spectest.Subject[int32, In, Out]{
		Model: Model(0),
		In: func(r *rand.Rand, i int) In {
			return []In{{}, {Write, int32(i + 1), 0}, {CAS, int32(max(0, i-r.IntN(3))), int32(i + 1)}}[min(r.IntN(5), 2)]
		},
		Mutate: func(_ *rand.Rand, in In, out Out) Out {
			if in.Verb == CAS {
				return Out{V: Opaque}
			}
			return out
		},
	}
	r, proven := rand.New(rand.NewPCG(1, 2)), 0
	for range spectest.Histories(t) {
		ops := s.Random(r)
		v := (&part{ops: ops, values: 13}).probe(spec.Budget{})
		for _, i := range v.opaque {
			if v.search == nil || !v.search.noneCanBeLast(ops[i].Return) {
				continue
			}
			proven++
			if spectest.Brute(s.Model, ops) {
				t.Fatalf("refuted at %d, but legal:\n%s", ops[i].Return, spectest.Format(ops))
			}
		}
	}
	if proven < spectest.Histories(t)/200 {
		t.Errorf("it proved only %d", proven)
	}
}
