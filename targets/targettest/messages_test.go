package targettest

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/workloads/queue"
)

// laggingQueue refuses some times to say whether it is empty.
type laggingQueue struct {
	queue.Store
	elements []int
	refusals int
}

func (q *laggingQueue) Dequeue(context.Context, int) (int, bool, error) {
	if len(q.elements) == 0 {
		return 0, false, nil
	}
	return q.elements[0], true, nil
}

func (q *laggingQueue) Acknowledge(context.Context, int, int) error {
	q.elements = q.elements[1:]
	return nil
}

func (q *laggingQueue) Empty(context.Context, int) (bool, error) {
	q.refusals--
	if q.refusals >= 0 {
		return false, history.ErrNotApplied
	}
	return len(q.elements) == 0, nil
}

func TestDrainWaitsForALaggingReplica(t *testing.T) {
	got, err := drain(t.Context(), &laggingQueue{elements: []int{1, 2}, refusals: 2}, 0)
	if err != nil || !slices.Equal(got, []int{1, 2}) {
		t.Errorf("drained %v, %v; want [1 2]", got, err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), settle)
	defer cancel()
	if _, err := drain(ctx, &laggingQueue{refusals: 1 << 30}, 0); !errors.Is(err, history.ErrNotApplied) {
		t.Errorf("a store that never answers: %v, want its refusal", err)
	}
}
