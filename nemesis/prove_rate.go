package nemesis

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/internal/humanize"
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

// measureRate takes a few links at a time, because together they would carry more than the machine can send.
// The first few stand for all, except after a heal that leaves other shapes: then each link was changed by itself.
func (p *prover) measureRate(ctx context.Context, rate int64, links []cluster.Link, want cluster.LinkState) error {
	right, wrong := "bursts on %s pass no faster than %s allows", "%s passes a burst faster than %s allows"
	if p.base.gone {
		right, wrong = "bursts on %s pass faster than %s again", "%s is still limited to about %s"
	}
	few := max(1, int(maxMeasuredRate/2/rate))
	if !p.base.gone || len(want.Shape) == 0 {
		links = links[:min(few, len(links))]
	}
	for some := range slices.Chunk(links, few) {
		unfit, err := p.sendBursts(ctx, rate, some, want)
		if err != nil {
			return fmt.Errorf("measure rates: %w", err)
		}
		for _, l := range unfit {
			p.addProblem(wrong, arrow(l), formatRate(rate))
		}
	}
	p.observe(right, humanize.Count(len(links), "link"), formatRate(rate))
	return nil
}

// sendBursts returns the links on which no burst went as it should.
func (p *prover) sendBursts(ctx context.Context, rate int64, links []cluster.Link, want cluster.LinkState) ([]cluster.Link, error) {
	each := time.Duration(canaryBits * int64(time.Second) / rate)
	count := min(max(int(burstTime/each), minBurst), maxBurst)
	for try := 0; try < measureTries && len(links) > 0; try++ {
		qualities, err := p.b.c.Net.Measure(ctx, links, count, 0)
		if err != nil {
			return nil, err
		}
		links = slices.DeleteFunc(links, func(l cluster.Link) bool {
			q, isAlive := qualities[l]
			return !isAlive || fitsRate(q, want.Shape[l], each, p.base.gone)
		})
	}
	return links, nil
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
