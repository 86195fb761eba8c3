package nemesis

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/capstan-dev/capstan/cluster"
)

// A limited link lets a burst of canaries through one by one, so the median canary arrives half
// a burst's time after the first. On a free link, they arrive together.
const (
	canaryBits         = 8 * 540
	burstTime          = 200 * time.Millisecond
	minBurst, maxBurst = 7, 400
	// maxMeasuredRate is what a sender of canaries can clearly exceed on a slow machine.
	maxMeasuredRate = 20_000_000
)

// measureRates proves that the fault's rate limits are in force or, after the heal, gone.
func (p *prover) measureRates(ctx context.Context, want cluster.LinkState) error {
	byRate := map[int64][]cluster.Link{}
	for _, l := range slices.SortedFunc(maps.Keys(p.own.Links.Shape), compareLinks) {
		own, now := p.own.Links.Shape[l].Rate, want.Shape[l].Rate
		switch {
		case own == 0 || want.Cut[l] != cluster.Open:
		case !p.base.gone && now > 0:
			byRate[now] = append(byRate[now], l)
		case now == 0 || now >= 4*own: // a similar limit of another fault would hide the heal
			byRate[own] = append(byRate[own], l)
		}
	}
	for _, rate := range slices.Sorted(maps.Keys(byRate)) {
		if rate > maxMeasuredRate {
			p.observe("%s is too fast to measure", formatRate(rate))
		} else if err := p.measureRate(ctx, rate, byRate[rate], want); err != nil {
			return err
		}
	}
	return nil
}

func (p *prover) measureRate(ctx context.Context, rate int64, links []cluster.Link, want cluster.LinkState) error {
	each := time.Duration(canaryBits * int64(time.Second) / rate)
	count := min(max(int(burstTime/each), minBurst), maxBurst)
	for try := 0; try < measureTries && len(links) > 0; try++ {
		qualities, err := p.b.c.Net.Measure(ctx, links, count, 0)
		if err != nil {
			return fmt.Errorf("measure rates: %w", err)
		}
		links = slices.DeleteFunc(links, func(l cluster.Link) bool {
			q, isAlive := qualities[l]
			return !isAlive || fitsRate(q, want.Shape[l], each, p.base.gone)
		})
	}
	right, wrong := "bursts pass no faster than %s allows", "%s passes a burst faster than %s allows"
	if p.base.gone {
		right, wrong = "bursts pass faster than %s again", "%s is still limited to about %s"
	}
	for _, l := range links {
		p.addProblem(wrong, arrow(l), formatRate(rate))
	}
	p.observe(right, formatRate(rate))
	return nil
}

// fitsRate judges a burst over a link of shape s. Under the limit, one canary takes the time `each`.
func fitsRate(q cluster.Quality, s cluster.Shape, each time.Duration, isHealed bool) bool {
	passing := float64(q.Sent) * (1 - combineRates(s.Loss, s.Corrupt))
	isBackedUp := float64(q.Arrived) < passing/2 // the rest still waits, or found the queue full
	spread, threshold := q.P50-q.Min, time.Duration(passing*float64(each)/4)
	switch {
	case passing < 3: // another fault leaves nothing to measure
		return true
	case !isHealed:
		return isBackedUp || spread >= threshold
	}
	return !isBackedUp && spread < threshold+s.Delay-leastLatency(s)+s.Jitter
}
