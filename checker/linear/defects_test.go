package linear

import (
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/history"
)

// TestWrongDeciderGivesNoVerdict checks the guards against bugs in a special decider. The history
// is legal: a counter answers 0, and then 1.
func TestWrongDeciderGivesNoVerdict(t *testing.T) {
	type finding = spec.Finding[int]
	model := spec.Model[int, int, int]{
		Step:  func(s, _, out int) (int, bool) { return s + 1, out == s },
		Pure:  func(int, int) bool { return false },
		Equal: func(a, b int) bool { return a == b },
		Hash:  func(s int) uint64 { return uint64(s) },
		Object: func() func(int, int) bool {
			s := -1
			return func(_, out int) bool { s++; return out == s }
		},
	}
	for says, c := range map[string]struct {
		decide func() finding
		want   spec.Outcome
	}{
		"found a linearization that does not hold": {func() finding { return finding{Outcome: spec.Legal, Order: []int32{1, 0}} }, spec.Undecided},
		"panicked: bug": {func() finding { panic("bug") }, spec.Legal},
	} {
		x := object[int, int, int]{
			calls: &keyCalls{}, model: model, ops: []spec.Op[int, int]{{Call: 1, Return: 3}, {Out: 1, Call: 2, Return: 4}},
			special: func([]spec.Op[int, int], spec.Budget) finding { return c.decide() }, named: "special",
		}
		if d := x.decide(spec.Budget{Bytes: 1 << 20}); d.outcome != c.want || !strings.Contains(d.why+d.specialWhy, says) {
			t.Errorf("got %+v, want %v and %q", d, c.want, says)
		}
	}

	accuses := modelKind{open: func(k *keyCalls) (problem, error) {
		return &object[int, int, int]{
			calls: k, model: model, ops: []spec.Op[int, int]{{Call: 1, Return: 3}, {Out: 1, Call: 2, Return: 4}},
			special: func([]spec.Op[int, int], spec.Budget) finding { return finding{Outcome: spec.Illegal} }, named: "special",
		}, nil
	}}
	h := &history.History{Events: []history.Event{{Kind: history.Invoke, F: "next"}, {Index: 1, Kind: history.OK, F: "next"}}}
	res := checker.Run(t.Context(), &linear{kind: accuses, o: Options{Memory: 1 << 20}}, h)
	if want := "decided illegal, porcupine legal"; res.Verdict != checker.Unknown || !strings.Contains(res.Reason, want) {
		t.Errorf("got %v: %s; want unknown and %q", res.Verdict, res.Reason, want)
	}
}
