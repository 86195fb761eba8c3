package ids_test

import (
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/internal/transcript"
	"github.com/capstan-dev/capstan/workloads/ids"
)

func TestAllDuplicatesAreCounted(t *testing.T) {
	h := transcript.Parse(t, strings.Repeat("0 invoke generate\n0 ok generate 7\n", 10))
	result, err := ids.NewChecker().Check(t.Context(), h)
	if got := result.Totals()["duplicated"]; err != nil || got != 9 {
		t.Errorf("got %d duplicates, error %v; want 9", got, err)
	}
}
