package availability

import (
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

const (
	maxLatency = int64(time.Hour) // a call that takes longer counts as an hour
	digits     = 3
	maxListed  = 1 << 15 // so many latencies take as much memory as a histogram
)

func newHistogram() *hdrhistogram.Histogram { return hdrhistogram.New(1, maxLatency, digits) }

// latencies has a list of latencies, and a histogram of those that did not fit into the list.
type latencies struct {
	listed []int64
	others *hdrhistogram.Histogram
}

func (l *latencies) add(d time.Duration) {
	v := min(max(int64(d), 1), maxLatency)
	if len(l.listed) < maxListed {
		l.listed = append(l.listed, v)
		return
	}
	if l.others == nil {
		l.others = newHistogram()
	}
	_ = l.others.RecordValue(v) // it fails only for values outside its range
}

// latencyOf returns a row of the report. It overwrites h.
func latencyOf(s scope, parts []part, h *hdrhistogram.Histogram) Latency {
	quantiles := func(of func(part) *latencies) Quantiles {
		h.Reset()
		for _, p := range parts {
			for _, v := range of(p).listed {
				_ = h.RecordValue(v)
			}
			if others := of(p).others; others != nil {
				h.Merge(others)
			}
		}
		at := func(q float64) time.Duration { return time.Duration(h.ValueAtQuantile(q)) }
		return Quantiles{at(50), at(90), at(99), at(99.9), time.Duration(h.Max())}
	}
	l := Latency{Phase: s.phase, Side: s.side, F: s.name, N: rateOf(s, parts).OK}
	if l.N > 0 {
		l.Quantiles, l.Service = quantiles(func(p part) *latencies { return &p.response }), quantiles(func(p part) *latencies { return &p.service })
	}
	return l
}
