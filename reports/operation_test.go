package reports

import (
	"testing"
	"time"

	"github.com/capstan-dev/capstan/checker/availability"
	"github.com/capstan-dev/capstan/history"
)

// TestLatencyIsWithoutTheWaitForAClient checks that both the chart and the table
// count latencies from the invocation.
func TestLatencyIsWithoutTheWaitForAClient(t *testing.T) {
	h := &history.History{Events: []history.Event{
		{Index: 0, Time: 5 * time.Second, Due: 2 * time.Second, Kind: history.Invoke, F: "read"},
		{Index: 1, Time: 6 * time.Second, Kind: history.OK, F: "read"},
	}}
	o := operations(h).at(0)
	drawn, known := o.latency()
	r, err := availability.Measure(h)
	if err != nil || !known || drawn != time.Second || r.Latency[0].Service.P50.Round(time.Second) != drawn {
		t.Errorf("drawn %v, %+v, %v", drawn, r.Latency, err)
	}
}
