package swarm

import (
	"math"
	"time"
)

// option is a value that a deck can give. Its share of the time follows its weight.
type option struct {
	value  string
	weight float64
}

// pick is a choice that a run has made. Each scope has its own deck for a dimension.
type pick struct {
	scope, dimension, value string
	// hidden picks only steer later choices, and are not in Memory.Tried.
	hidden bool
}

func (p pick) deckKey() string { return p.scope + "|" + p.dimension + "=" + p.value }

func failureKey(target, dimension, value string) string {
	return target + "|" + dimension + "=" + value
}

// hopeless is the number of failed starts after which a choice that has never worked is given up.
const hopeless = 2

// trust lowers the weight of a choice with which runs could not start.
func (m *Memory) trust(target, dimension, value string) float64 {
	switch n := m.Failures[failureKey(target, dimension, value)]; {
	case n >= hopeless:
		return 0
	case n > 0:
		return 0.2
	}
	return 1
}

// choose returns the option that is furthest behind its share of the time, give or take one
// run. So all likely options come before any comes often. The result is empty if no option is left.
func (d *drawing) choose(scope, dimension string, options []option) string {
	return d.take(pick{scope: scope, dimension: dimension}, options)
}

// chooseHidden is like choose, for a choice that the page of the hunt does not show.
func (d *drawing) chooseHidden(scope, dimension string, options []option) string {
	return d.take(pick{scope: scope, dimension: dimension, hidden: true}, options)
}

func (d *drawing) take(p pick, options []option) string {
	tallies := make([]Tally, len(options))
	var all Tally
	for i, o := range options {
		p.value = o.value
		if t := d.memory.Decks[p.deckKey()]; t != nil {
			tallies[i] = *t
			all.add(*t)
		}
	}
	oneRun := max(time.Millisecond, all.Time/time.Duration(max(1, all.Runs)))
	best, least := "", math.Inf(1)
	for i, o := range options {
		weight := o.weight * tallies[i].promise() * d.trust(p.dimension, o.value) * d.urgency(p.dimension, o.value)
		turn := (float64(tallies[i].Time)/float64(oneRun) + 0.2 + d.luck*d.rng.Float64()) / weight
		if weight > 0 && turn < least {
			best, least = o.value, turn
		}
	}
	if best != "" {
		p.value = best
		d.picks = append(d.picks, p)
	}
	return best
}

// urgency raises the weight of a value that no run has had, once the likely ones have had their time.
func (d *drawing) urgency(dimension, value string) float64 {
	const patience = 15 * time.Minute
	if t := d.memory.Tried[dimension][value]; t == nil || t.Runs > 0 || d.hasHad(dimension, value) {
		return 1
	}
	return max(1, math.Pow(float64(d.memory.Total.Time)/float64(patience), 2))
}

// hasHad is also true for a fault that was drawn, but had no effect.
func (d *drawing) hasHad(dimension, value string) bool {
	return d.visit != nil && d.visit.topology != nil && d.memory.Failures[failureKey(d.visit.topology.target, dimension, value)] < 0
}

func (d *drawing) trust(dimension, value string) float64 {
	switch {
	case dimension == ofTopology:
		return d.memory.trust(value, dimension, value)
	case d.visit == nil || d.visit.topology == nil:
		return 1
	}
	return d.memory.trust(d.visit.topology.target, dimension, value)
}

// promise is between 1, if runs never brought something new, and 3, if they always did.
func (t Tally) promise() float64 { return 1 + 2*(float64(t.Novel)+1)/(float64(t.Runs)+1) }

// note records a value that needed no deck.
func (d *drawing) note(dimension, value string) {
	d.picks = append(d.picks, pick{dimension: dimension, value: value})
}

// chance returns true with a probability.
func (d *drawing) chance(p float64) bool { return d.rng.Float64() < p }

// between returns a time whose logarithm is uniform.
func (d *drawing) between(least, most time.Duration) time.Duration {
	return time.Duration(float64(least) * math.Pow(float64(most)/float64(least), d.rng.Float64())).Round(10 * time.Millisecond)
}

// evenly returns options of the same weight.
func evenly(values []string) []option { return weighted(values, nil, 1) }

// weighted returns options with the weights of a table. Values that are not in it get the weight `other`.
func weighted(values []string, table map[string]float64, other float64) []option {
	all := make([]option, len(values))
	for i, v := range values {
		weight, listed := table[v]
		if !listed {
			weight = other
		}
		all[i] = option{v, weight}
	}
	return all
}
