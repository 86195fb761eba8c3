package lostwrites_test

import (
	"maps"
	"testing"

	"github.com/capstan-dev/capstan/checker/availability"
	"github.com/capstan-dev/capstan/checker/lostwrites"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/transcript"
)

// A node that acknowledges writes before it is cut off is not yet in the minority.
func TestWritesHaveASideOnlyWhileTheFaultIsInForce(t *testing.T) {
	const fault = `{"id":1,"fault":"partition","sides":{"n1":"minority"},"proven":true}`
	h := transcript.Parse(t, `
		nemesis invoke start-partition `+fault+`
		0 invoke write 1
		0 ok write 1
		nemesis info start-partition `+fault+`
		0 invoke write 2
		0 ok write 2
		nemesis invoke stop-partition `+fault+`
		0 invoke write 3
		0 ok write 3
		nemesis info stop-partition `+fault+`
		0 invoke read
		0 ok read 3`)
	for i := range h.Events {
		if h.Events[i].Process != history.Nemesis {
			h.Events[i].Node = "n1"
		}
	}
	r, _, err := lostwrites.Measure(t.Context(), h, lostwrites.Options{})
	got := map[string]int{}
	for _, g := range r.Groups {
		got[g.Name] = g.Acknowledged
	}
	want := map[string]int{availability.During: 1, availability.Changing: 2, "minority": 1, "fault 1 partition, minority": 1, "n1": 3}
	if err != nil || !maps.Equal(got, want) {
		t.Errorf("got %v, %v, want %v", got, err, want)
	}
}
