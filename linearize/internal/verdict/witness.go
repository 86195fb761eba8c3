package verdict

import (
	"context"
	"slices"

	"github.com/capstan-dev/capstan/internal/search"
)

// Effort is a value of Settings.Effort that suits models with costly steps.
const Effort = 1 << 12

const (
	// The trials for a long history begin this many returns before the end.
	recent = 256
	// A search that took more steps is not repeated for a better witness.
	mostSteps = 1 << 20
)

// shrink returns a witness for a history that `proof` found illegal. The
// operations of witness and given have no legal order, whichever of the other
// operations took effect.
//
// To leave an operation out would prove nothing, because others may need its
// effect. So shrink makes operations optional, which can only add legal orders.
// It works backwards from the operation at which the search was stuck, and keeps
// those without which the history becomes legal. What it has not reached when
// its budget ends is given.
func shrink[S any](ctx context.Context, part func() Part[S], proof *search.Search[S], effort int64) (witness, given []int32) {
	witness, given = []int32{proof.Stuck()}, proof.Passed()
	// A model may panic in states that only a trial reaches. The witness so far stands.
	_ = Catch(func() error {
		p, keep := part(), 0
		var t *trials[S]
		if past := len(given) - recent; past > recent {
			// Near their beginning, these trials allow too much.
			t, keep = recentTrials(ctx, p, proof, past, effort), past+recent/4
		}
		if t == nil || t.run(given, witness) == search.Legal {
			if proof.Steps() > mostSteps {
				return nil
			}
			t, keep = wholeTrials(ctx, p, proof, effort), 0
		}
		for size, growing := 1, true; len(given) > keep; {
			size = min(size, len(given)-keep)
			rest := given[:len(given)-size]
			switch outcome := t.run(rest, witness); {
			case ctx.Err() != nil:
				return nil
			case outcome == search.Illegal && growing:
				given, size = rest, size*4
			case outcome == search.Illegal:
				given, size = rest, max(1, size/2)
			case outcome != search.Legal:
				return nil
			case size > 1:
				size, growing = size/2, false
			default:
				witness, given, growing = slices.Insert(witness, 0, given[len(rest)]), rest, true
			}
		}
		return nil
	})
	return witness, given
}
