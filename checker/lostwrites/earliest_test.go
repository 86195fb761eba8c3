package lostwrites

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/checker/internal/place"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

func TestEarliestFindingsOfEachKind(t *testing.T) {
	h := &history.History{Events: []history.Event{{Index: 1, F: "read"}, {Index: 2, F: "read", Kind: history.OK}}}
	table, err := history.NewTable(h)
	if err != nil {
		t.Fatal(err)
	}
	m := meter{Table: table, names: jsonvalue.NewNames(), places: place.NewIndex[Group](h)}
	for _, n := range rand.New(rand.NewPCG(1, 2)).Perm(4 * (maxFound + 3)) {
		m.count(kind(n%4), &write{at: time.Duration(n / 4)}, func() (string, []int32) { return "", []int32{0, -1} })
	}
	found := m.report().Found
	if len(found) != 4*maxFound {
		t.Fatalf("%d findings", len(found))
	}
	kinds := []string{Lost, Resurrected, Duplicated, Forked}
	for i, f := range found {
		if f.Kind != kinds[i/maxFound] || int(f.At) != i%maxFound || !slices.Equal(f.Events, []int{1, 2}) {
			t.Errorf("finding %d is %+v", i, f)
		}
	}
}
