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
	minArrivals        = 3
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

// measureRate measures a few links at a time, because the machine cannot fill them all at once.
// It measures only the first few, unless a heal has left other shapes in place.
func (p *prover) measureRate(ctx context.Context, rate int64, links []cluster.Link, want cluster.LinkState) error {
	right, wrong := "bursts on %s pass no faster than %s allows", "%s passes a burst faster than %s allows"
	if p.base.gone {
		right, wrong = "bursts on %s pass faster than %s again", "%s is still limited to about %s"
	}
	few := max(1, int(maxMeasuredRate/2/rate))
	if !p.base.gone || len(want.Shape) == 0 {
		links = links[:min(few, len(links))]
	}
	measured := 0
	for some := range slices.Chunk(links, few) {
		fit, unfit, err := p.sendBursts(ctx, rate, some, want)
		if err != nil {
			return fmt.Errorf("measure rates: %w", err)
		}
		measured += fit
		for _, l := range unfit {
			p.addProblem(wrong, arrow(l), formatRate(rate))
		}
	}
	if measured == 0 {
		p.observe("no burst could confirm the change of rate")
		return nil
	}
	p.observe(right, humanize.Count(measured, "link"), formatRate(rate))
	return nil
}

// sendBursts counts the links that have the expected rate, and lists those that do not.
// A link that cannot be measured is in neither result.
func (p *prover) sendBursts(ctx context.Context, rate int64, links []cluster.Link, want cluster.LinkState) (int, []cluster.Link, error) {
	fit := 0
	each := time.Duration(canaryBits * int64(time.Second) / rate)
	count := min(max(int(burstTime/each), minBurst), maxBurst)
	for try := 0; try < measureTries && len(links) > 0; try++ {
		qualities, err := p.b.c.Net.Measure(ctx, links, count, 0)
		if err != nil {
			return 0, nil, err
		}
		links = slices.DeleteFunc(links, func(l cluster.Link) bool {
			q, isAlive := qualities[l]
			if !isAlive || expectedArrivals(q, want.Shape[l]) < minArrivals {
				return true // another fault leaves nothing to measure
			}
			fits := fitsRate(q, want.Shape[l], each, p.base.gone)
			if fits {
				fit++
			}
			return fits
		})
	}
	return fit, links, nil
}

func expectedArrivals(q cluster.Quality, s cluster.Shape) float64 {
	return float64(q.Sent) * (1 - combineRates(s.Loss, s.Corrupt))
}

// fitsRate judges a burst over a link of shape s. Under the limit, one canary takes the time `each`.
func fitsRate(q cluster.Quality, s cluster.Shape, each time.Duration, isHealed bool) bool {
	passing := expectedArrivals(q, s)
	isBackedUp := float64(q.Arrived) < passing/2 // the rest still waits, or found the queue full
	spread, threshold := q.P50-q.Min, time.Duration(passing*float64(each)/4)
	if !isHealed {
		return isBackedUp || spread >= threshold
	}
	return !isBackedUp && spread < threshold+s.Delay-leastLatency(s)+s.Jitter
}
