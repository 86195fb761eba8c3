package lostwrites

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

func TestEarliestFindingsOfEachKind(t *testing.T) {
	var m meter
	kinds := []string{Lost, Resurrected, Duplicated, Forked}
	for _, n := range rand.New(rand.NewPCG(1, 2)).Perm(4 * (maxFound + 3)) {
		m.addFinding(Finding{Kind: kinds[n%4], At: time.Duration(n / 4), Events: []int{2, 1, 2}}, noPlace)
	}
	if len(m.r.Found) != 4*maxFound {
		t.Fatalf("%d findings", len(m.r.Found))
	}
	for i, f := range m.r.Found {
		if f.Kind != kinds[i/maxFound] || int(f.At) != i%maxFound || !slices.Equal(f.Events, []int{1, 2}) {
			t.Errorf("finding %d is %+v", i, f)
		}
	}
}
