package shrink

import (
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/nemesis"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/targets"
)

// candidate is a plan that may become the next, smaller plan. The faults of a
// candidate can be moved, shortened and given to other nodes.
type candidate struct {
	plan.Plan
	faults []history.Window
	// nodes lists the names of all nodes.
	nodes []string
}

// search makes a plan smaller as long as the plan still shows the anomaly.
type search struct {
	kinds []nemesis.Kind
	best  candidate
	// sets names the levels that have parts, and thresholds is targets.Topology.Thresholds.
	sets       []string
	thresholds map[string][]string
	// testPlan returns whether a plan shows the anomaly, after one or more
	// runs. `known` is the first witness of a run. After several runs, `known`
	// is the witness that took longest.
	testPlan func(plan.Plan) (known witness, found state)
	known    witness // of the best plan
	// isOver returns true when no more plans can be run.
	isOver func() bool
	// allNeeded is true if no fault of the best plan can be left out.
	allNeeded bool
	tried     map[string]state // the result of each plan, by the text of the plan
	// tolerance is how exactly the search finds the least value of a number.
	// With 1.5, the result may be 1.5 times as great as necessary.
	tolerance float64
	// margin is how much later the witness may occur in another run.
	margin time.Duration
	// shortEnough is the length of a run that need not be shortened further.
	// shortEnough is 0 in the simulator. On a real cluster, smaller plans show
	// the anomaly less often, and each attempt takes minutes.
	shortEnough time.Duration
	// seeds is the number of seeds with which the search tries each plan. The
	// last part of the search uses otherSeeds instead. otherSeeds is greater in
	// the simulator, where a smaller plan may need another seed.
	seeds, otherSeeds int
}

// run tries to reduce each part of the plan. The steps that reveal most about the cause come first,
// because the time may not suffice for all steps.
func (s *search) run() {
	if len(s.best.faults) > 1 {
		s.tryLikelyCause()
	}
	s.endAtWitness() // so that all following steps take less time
	s.dropFaults()
	s.allNeeded = s.needsAll()
	s.endAtWitness()
	s.dropParts()
	for i := range s.best.faults {
		s.shortenFault(i)
		s.closeGap(i)
	}
	s.shortenRun(s.lastFault() + minDuration)
	if s.shortEnough > 0 {
		return
	}
	for s.dropNode() {
	}
	s.minimizeValue(max(1, s.best.ClientsFrom), s.best.Concurrency, func(c *candidate, n int) { c.Concurrency = n })
	s.minimizeValue(1, int(s.best.Rate), func(c *candidate, n int) { c.Rate = float64(n) })
	s.seeds = s.otherSeeds
	s.dropFaults()
	c := s.best
	c.aimAtPrimary()
	s.tryPlan(c)
}

// minDuration is the minimum length of a fault, and of the time between two faults.
const minDuration = 100 * time.Millisecond

// minOperations is the minimum number of operations of a plan. With fewer
// operations, a run without the anomaly would have no verdict. Then nobody
// could use the plan to test whether a change has fixed the anomaly.
const minOperations = 200

// tryPlan returns true if a smaller plan still shows the anomaly. Then it
// becomes the best plan.
func (s *search) tryPlan(c candidate) bool {
	if c.Rate > 0 && c.Rate*c.TimeLimit.Seconds() < min(minOperations, s.best.Rate*s.best.TimeLimit.Seconds()) {
		return false
	}
	c.Faults = harness.RepeatFaults(s.kinds, c.faults)
	for range s.seeds {
		text := string(c.YAML())
		if _, tried := s.tried[text]; !tried {
			known, found := s.testPlan(c.Plan)
			s.tried[text] = found
			if found == isBad {
				s.best, s.known = c, known
				return true
			}
		}
		c.Seed++
	}
	return false
}

// tryLikelyCause tries the plan with only one fault, the most likely cause. The
// most likely cause is the last fault that began before the witness ended. But
// sometimes, only the final reads show the anomaly. In this case, the most
// likely cause is the first fault that ended after the beginning of the
// witness, for example after the lost write.
func (s *search) tryLikelyCause() bool {
	i := -1
	for j, w := range s.best.faults {
		if late := s.known.to > s.best.TimeLimit; late && i < 0 && max(w.Begin+w.For, w.Stop) > s.known.from || !late && w.Begin < s.known.to {
			i = j
		}
	}
	if i < 0 {
		return false
	}
	c, w := s.best, s.best.faults[i]
	c.faults = []history.Window{w}
	end := min(c.TimeLimit, s.known.to.Truncate(minDuration)+minDuration+s.margin)
	if s.known.to > c.TimeLimit {
		end = min(c.TimeLimit, w.Begin+w.For+s.margin)
	}
	early := w.Begin - s.margin
	return s.margin > 0 && early > 0 && s.tryPlan(c.endAt(end).movedEarlier(early)) || s.tryPlan(c.endAt(end))
}

// movedEarlier moves the only fault to an earlier time, and shortens the run by the same time.
func (c candidate) movedEarlier(by time.Duration) candidate {
	c = c.clone()
	c.TimeLimit -= by
	c.faults[0].Begin -= by
	return c
}

// dropFaults removes faults until the anomaly needs every remaining fault.
func (s *search) dropFaults() {
	reduce(s.best.faults, func(a, b history.Window) bool { return a.ID == b.ID }, s.tryFaults)
}

// dropParts removes the parts of levels, like forms of statements, and the settings that the anomaly does not need.
func (s *search) dropParts() {
	same := func(a, b string) bool { return a == b }
	for _, level := range s.sets {
		reduce(targets.SplitParts(s.best.Level[level]), same, func(parts []string) bool {
			c := s.best
			c.Level = maps.Clone(c.Level)
			c.Level[level] = strings.Join(parts, "+")
			if len(parts) == 0 {
				delete(c.Level, level)
			}
			return s.tryPlan(c)
		})
	}
	reduce(s.drawnSettings(), same, func(names []string) bool {
		c := s.best
		c.Set = maps.Clone(c.Set)
		maps.DeleteFunc(c.Set, func(name, _ string) bool { return s.isThreshold(name) && !slices.Contains(names, name) })
		return s.tryPlan(c)
	})
}

// drawnSettings returns the settings of the best plan that a hunt may have drawn. The others are the user's configuration.
func (s *search) drawnSettings() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.best.Set)), func(name string) bool { return !s.isThreshold(name) })
}

func (s *search) isThreshold(name string) bool {
	return slices.Contains(s.thresholds[name], s.best.Set[name])
}

// reduce tries smaller parts of a list, until each remaining element is needed (Zeller's delta debugging).
func reduce[T any](all []T, same func(a, b T) bool, suffices func([]T) bool) {
	if len(all) == 0 || suffices(nil) {
		return
	}
	alone := func(chunk []T) bool {
		if !suffices(chunk) {
			return false
		}
		all = chunk
		return true
	}
	without := func(chunk []T) bool {
		return alone(slices.DeleteFunc(slices.Clone(all), func(a T) bool {
			return slices.ContainsFunc(chunk, func(b T) bool { return same(a, b) })
		}))
	}
	for parts := 2; len(all) > 1; {
		chunks := slices.Collect(slices.Chunk(all, (len(all)+parts-1)/parts))
		slices.Reverse(chunks)
		switch {
		case slices.ContainsFunc(chunks, alone):
			parts = 2
		case parts > 2 && slices.ContainsFunc(chunks, without):
			parts = max(parts-1, 2)
		case parts >= len(all):
			return
		default:
			parts = min(2*parts, len(all))
		}
	}
}

// needsAll returns true if the best plan needs each of its faults to show the anomaly.
func (s *search) needsAll() bool {
	for i := range s.best.faults {
		c := s.best.Plan
		c.Faults = harness.RepeatFaults(s.kinds, slices.Delete(slices.Clone(s.best.faults), i, i+1))
		if s.tried[string(c.YAML())] != isGood {
			return false
		}
	}
	return true
}

func (s *search) tryFaults(faults []history.Window) bool {
	c := s.best
	c.faults = faults
	return s.tryPlan(c)
}

// endAtWitness removes the part of the run after the first witness. If the first witness is in the
// final reads, endAtWitness tries shorter runs.
func (s *search) endAtWitness() {
	if s.best.TimeLimit <= s.shortEnough {
		return
	}
	if s.known.to > s.best.TimeLimit {
		least := time.Second
		if len(s.best.faults) == 1 { // without this fault, there would hardly be a witness
			least = s.lastFault() + minDuration
		}
		s.shortenRun(least)
		return
	}
	for {
		end := s.known.to.Truncate(minDuration) + minDuration + s.margin
		if float64(end)*s.tolerance > float64(s.best.TimeLimit) || !s.tryPlan(s.best.endAt(end)) {
			return
		}
	}
}

// shortenRun looks for the shortest run that still shows the anomaly.
func (s *search) shortenRun(least time.Duration) {
	s.minimizeTime(least, s.best.TimeLimit, func(c *candidate, d time.Duration) { *c = c.endAt(d) })
}

// endAt ends the run, and all its faults, at the given time.
func (c candidate) endAt(limit time.Duration) candidate {
	all := c.faults
	c.TimeLimit, c.faults = limit, nil
	for _, w := range all {
		w.For = min(w.For, limit-w.Begin)
		if w.For > 0 {
			c.faults = append(c.faults, w)
		}
	}
	return c
}

// lastFault returns the time at which the last fault begins.
func (s *search) lastFault() (last time.Duration) {
	for _, w := range s.best.faults {
		last = max(last, w.Begin)
	}
	return last
}

func (s *search) shortenFault(i int) {
	s.minimizeTime(minDuration, s.best.faults[i].For, func(c *candidate, d time.Duration) { c.faults[i].For = d })
}

// closeGap shortens the time without faults before a fault.
func (s *search) closeGap(i int) {
	calm := time.Duration(0) // the time at which the gap begins
	for _, w := range s.best.faults[:i] {
		calm = max(calm, w.Begin+w.For)
	}
	s.minimizeTime(minDuration, s.best.faults[i].Begin-calm, func(c *candidate, d time.Duration) {
		earlier := c.faults[i].Begin - calm - d
		c.TimeLimit -= earlier
		for j := range c.faults[i:] {
			c.faults[i+j].Begin -= earlier
		}
	})
}

// aimAtPrimary changes each fault that was aimed at the primary. The fault then hits the
// node that is primary at that time, not the node that was primary in the first run.
func (c *candidate) aimAtPrimary() {
	*c = c.clone()
	for i := range c.faults {
		if w := &c.faults[i]; strings.Contains(w.Fault, "primary") {
			w.Cut, w.Nodes = nil, nil
		}
	}
}

// clone returns a copy of the candidate, so that its faults can be changed.
func (c candidate) clone() candidate {
	c.faults = slices.Clone(c.faults)
	return c
}

// dropNode removes a node, if possible the last node. Each node after the
// removed node gets the name of its predecessor.
func (s *search) dropNode() bool {
	for gone := len(s.best.nodes) - 1; gone >= 0; gone-- {
		if c, possible := s.best.withoutNode(gone); possible && s.tryPlan(c) {
			return true
		}
	}
	return false
}

func (c candidate) withoutNode(gone int) (smaller candidate, possible bool) {
	names := map[string]string{}
	for i, n := range c.nodes {
		switch {
		case i < gone:
			names[n] = n
		case i > gone:
			names[n] = c.nodes[i-1]
		}
	}
	faults := slices.Clone(c.faults)
	c.Nodes, c.nodes, c.faults = len(c.nodes)-1, c.nodes[:len(c.nodes)-1], faults
	for i, w := range faults {
		f := &faults[i]
		f.Nodes, f.Cut, f.Sides = nil, nil, map[string]string{}
		for _, n := range w.Nodes {
			if names[n] != "" {
				f.Nodes = append(f.Nodes, names[n])
			}
		}
		for _, l := range w.Cut {
			if names[l[0]] != "" && names[l[1]] != "" {
				f.Cut = append(f.Cut, [2]string{names[l[0]], names[l[1]]})
			}
		}
		for n, side := range w.Sides {
			if names[n] != "" {
				f.Sides[names[n]] = side
			}
		}
		if len(w.Nodes) > 0 && len(f.Nodes) == 0 || len(w.Cut) > 0 && len(f.Cut) == 0 {
			return c, false
		}
	}
	return c, len(c.nodes) > 0
}

// minimizeValue finds the least value with which the best plan still shows the
// anomaly. If the value `least` is too small, minimizeValue repeatedly tries a
// value between the greatest that failed and the least that succeeded, until
// these two are near each other.
func (s *search) minimizeValue(least, now int, set func(*candidate, int)) {
	try := func(value int) bool {
		c := s.best.clone()
		set(&c, value)
		return s.tryPlan(c)
	}
	if least >= now || try(least) {
		return
	}
	for float64(now) > s.tolerance*float64(least) {
		middle := roundToTwoDigits(math.Sqrt(float64(least) * float64(now)))
		if middle <= least || middle >= now {
			return
		}
		if try(middle) {
			now = middle
		} else {
			least = middle
		}
	}
}

func (s *search) minimizeTime(least, now time.Duration, set func(*candidate, time.Duration)) {
	if s.best.TimeLimit <= s.shortEnough {
		return
	}
	s.minimizeValue(int(least.Milliseconds()), int(now.Milliseconds()), func(c *candidate, ms int) { set(c, time.Duration(ms)*time.Millisecond) })
}

func roundToTwoDigits(x float64) int {
	unit := math.Pow(10, max(0, math.Floor(math.Log10(x))-1))
	return int(math.Round(x/unit) * unit)
}
