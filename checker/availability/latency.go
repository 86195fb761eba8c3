package availability

import (
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"github.com/capstan-dev/capstan/history"
)

// callScope says which calls a number in the report covers. If `side` is empty,
// the number covers all sides.
type callScope struct{ phase, side, f string }

// latencySamples holds the latencies of the calls in one callScope.
type latencySamples struct{ response, service []int64 }

const (
	maxLatency = int64(time.Hour) // a call that takes longer counts as an hour
	digits     = 3
)

func (c *latencySamples) record(p history.Pair) {
	c.response = push(c.response, int64(p.Complete.Time-p.Invoke.Asked()))
	c.service = push(c.service, int64(p.Complete.Time-p.Invoke.Time))
}

// newHistogram returns an empty histogram for latencies. A histogram takes half
// a megabyte, so the caller creates only one and uses it for all latencies.
func newHistogram() *hdrhistogram.Histogram { return hdrhistogram.New(1, maxLatency, digits) }

func (c *latencySamples) latency(k callScope, h *hdrhistogram.Histogram) Latency {
	return Latency{Phase: k.phase, Side: k.side, F: k.f, N: len(c.response), Quantiles: quantiles(h, c.response), Service: quantiles(h, c.service)}
}

func quantiles(h *hdrhistogram.Histogram, values []int64) Quantiles {
	h.Reset()
	for _, v := range values {
		// RecordValue fails only if the value is outside the histogram's range.
		// min and max keep the value inside this range.
		_ = h.RecordValue(min(max(v, 1), maxLatency))
	}
	at := func(q float64) time.Duration { return time.Duration(h.ValueAtQuantile(q)) }
	return Quantiles{at(50), at(90), at(99), at(99.9), time.Duration(h.Max())}
}
