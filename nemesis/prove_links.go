package nemesis

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/history"
)

// proveLinks sends canary packets over all links to check which ones are cut.
// If the fault makes links slow or unreliable, proveLinks sends more canaries
// over these links to measure their quality.
func (p *prover) proveLinks(ctx context.Context, all DesiredState, first bool) error {
	if first && p.recallLinks() {
		return nil
	}
	if !first && !p.base.gone {
		if _, err := p.b.countPackets(ctx, false); err != nil {
			return err
		}
	}
	p.noteLinkHits(first)
	reach, err := p.probeLinks(ctx, all.Links)
	if err != nil {
		return fmt.Errorf("probe links: %w", err)
	}
	p.checkReach(reach, all.Links)
	if len(p.own.Links.Shape) > 0 {
		if err := p.measureShapes(ctx, all.Links, reach, first); err != nil {
			return err
		}
	}
	if !first && p.b.c.Runtime == nil { // simulated canaries take no bandwidth
		if err := p.measureRates(ctx, all.Links); err != nil {
			return err
		}
	}
	if !first && !p.base.gone {
		if err := p.checkBypasses(ctx); err != nil {
			return err
		}
	}
	counters, err := p.b.countPackets(ctx, true)
	if err != nil {
		return err
	}
	var packets uint64
	for _, l := range p.t.links {
		packets += counters[l]
		if all.Links.Shape[l].Rate > 0 && all.Links.Cut[l] == cluster.Open && counters[l] == 0 && p.own.Links.Shape[l].Rate > 0 {
			p.addProblem("no packet of %s was slowed by its rate limit", arrow(l))
		}
	}
	if packets > 0 {
		p.observe("%d packets matched the rules", packets)
	}
	if p.proven() {
		p.b.rememberLinks(p.usual)
	}
	return nil
}

// freshFor is how long a measurement of links can serve as the baseline of the
// next fault. On a loaded machine, each measurement takes seconds, and no other
// link fault can begin in this time.
const freshFor = 15 * time.Second

// linkMeasurement is the last measurement in which all links were as intended.
// linkMeasurement also holds the latencies of the links without faults.
type linkMeasurement struct {
	known   bool
	at      time.Duration
	latency map[cluster.Link]usualLatency
}

func (b *Reconciler) rememberLinks(latency map[cluster.Link]usualLatency) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.lastLinks.latency == nil {
		b.lastLinks.latency = map[cluster.Link]usualLatency{}
	}
	maps.Copy(b.lastLinks.latency, latency)
	b.lastLinks.known, b.lastLinks.at = true, b.rt.Now()
}

// recallLinks uses the last measurement of the links as the baseline, or
// returns false if this measurement is too old or incomplete.
func (p *prover) recallLinks() bool {
	p.b.mu.Lock()
	defer p.b.mu.Unlock()
	last := p.b.lastLinks
	age := p.b.rt.Now() - last.at
	if !last.known || age > freshFor {
		return false
	}
	for l := range p.own.Links.Shape {
		usual, ok := last.latency[l]
		if !ok {
			return false
		}
		p.base.latency[l] = usual
	}
	for _, l := range p.t.links {
		p.base.packets += p.b.traffic.all[l]
	}
	p.observe("all links were as intended %v ago", age.Round(time.Millisecond))
	return true
}

// probeTries is the maximum number of probes if some links are closed but
// should be open. After a cut, nodes may need some time to find each other
// again.
const probeTries = 4

// probeLinks sends canaries over all links, and sends them again if some are
// missing.
func (p *prover) probeLinks(ctx context.Context, want cluster.LinkState) (probeLinks cluster.Reach, err error) {
	for try := 1; ; try++ {
		probeLinks, err = p.b.c.Net.Probe(ctx)
		missing := err != nil
		for l, open := range probeLinks {
			missing = missing || !open && want.Cut[l] == cluster.Open && !isUnreliable(want.Shape[l])
		}
		if !missing || try == probeTries || p.b.rt.Sleep(ctx, askAgain) != nil {
			return probeLinks, err
		}
	}
}

func arrow(l cluster.Link) string { return l.From + "→" + l.To }

// maxLinks is the maximum number of cut links that the history lists one by
// one. If a cut has more links, the history contains only their number.
const maxLinks = 200

// checkReach compares the canaries that arrived with those that should arrive.
func (p *prover) checkReach(reach cluster.Reach, want cluster.LinkState) {
	links, cut := 0, 0
	for _, l := range p.expectedLinks(reach) {
		links++
		arrived, measured := reach[l]
		closed := want.Cut[l] != cluster.Open
		switch {
		case !measured:
			p.addProblem("%s was not measured", arrow(l))
		case arrived && closed:
			p.addProblem("%s is open and should be cut", arrow(l))
		case !arrived && !closed && !isUnreliable(want.Shape[l]):
			p.addProblem("%s is cut and should be open", arrow(l))
		}
		if closed {
			cut++
		}
		if _, shaped := p.own.Links.Shape[l]; !shaped && len(p.t.links) <= maxLinks && slices.Contains(p.t.links, l) {
			p.links = append(p.links, history.LinkProof{From: l.From, To: l.To, Want: describeLink(want, l), Open: arrived})
		}
	}
	p.checkBystanders(reach)
	p.observe("canaries on all %d links: %d cut, %d open, as intended", links, cut, links-cut)
}

// checkBystanders checks that the nodes still reach everything that is no node.
func (p *prover) checkBystanders(reach cluster.Reach) {
	disturbed, others := false, map[string]bool{}
	for _, l := range slices.SortedFunc(maps.Keys(reach), compareLinks) {
		if l.To == cluster.Clients || slices.Contains(p.b.c.Nodes, l.To) {
			continue
		}
		others[l.To] = true
		if !reach[l] {
			disturbed = true
			p.addProblem("%s does not reach %s, which is no node", l.From, l.To)
			p.links = append(p.links, history.LinkProof{From: l.From, To: l.To, Want: describeLink(cluster.LinkState{}, l)})
		}
	}
	if len(others) > 0 && !disturbed {
		p.observe("all nodes still reach %s", strings.Join(slices.Sorted(maps.Keys(others)), ", "))
	}
}

// expectedLinks lists the links that must have been measured. The list contains
// all links between nodes. A link between a client and a node is only included
// if the fault touches it, or if it was measured. If somebody else runs the
// system, links between nodes cannot be measured.
func (p *prover) expectedLinks(reach cluster.Reach) []cluster.Link {
	all := cluster.Links(p.b.c.Nodes)
	if len(reach) > 0 && !slices.ContainsFunc(all, func(l cluster.Link) bool { _, measured := reach[l]; return measured }) {
		all = slices.DeleteFunc(all, func(l cluster.Link) bool { return !slices.Contains(p.t.links, l) })
	}
	for _, n := range p.b.c.Nodes {
		for _, l := range []cluster.Link{{From: cluster.Clients, To: n}, {From: n, To: cluster.Clients}} {
			if _, measured := reach[l]; measured || slices.Contains(p.t.links, l) {
				all = append(all, l)
			}
		}
	}
	return all
}

// isUnreliable returns true if a single canary on this link may be lost or
// late.
func isUnreliable(s cluster.Shape) bool {
	return s.Loss > 0 || s.Corrupt > 0 || s.Rate > 0 || s.Delay+s.Jitter >= 50*time.Millisecond
}

// These constants determine how many canary packets measure the quality of a
// link, and how often they are sent.
const (
	minCanaries = 50
	maxCanaries = 500
	wantedHits  = 100 // how often the rarest event should occur on all links together
	canaryEvery = 2 * time.Millisecond
)

// measureTries is the maximum number of measurements if the links do not seem to
// be as intended. On a busy machine, canaries may be late or lost for other
// reasons than the fault.
const measureTries = 6

// measureShapes measures the quality of the links that the fault makes slow or
// unreliable. At the same moment, it measures similar links without faults, to
// compare the two.
func (p *prover) measureShapes(ctx context.Context, want cluster.LinkState, reach cluster.Reach, first bool) error {
	links := slices.SortedFunc(maps.Keys(p.own.Links.Shape), compareLinks)
	links = slices.DeleteFunc(links, func(l cluster.Link) bool { return want.Cut[l] != cluster.Open })
	if len(links) == 0 {
		return nil // all these links are cut, so their quality cannot be measured
	}
	count := minCanaries
	if !first {
		count = canaryCount(links, want.Shape, p.own.Links.Shape)
	}
	peers := p.comparableLinks(links, want, reach)
	all := unique(slices.Concat(links, slices.Collect(maps.Values(peers))), compareLinks)
	problems, seen, proofs := len(p.problems), len(p.seen), len(p.links)
	for try := 1; ; try++ {
		qualities, err := p.b.c.Net.Measure(ctx, all, count, time.Duration(count)*canaryEvery)
		if err != nil {
			return fmt.Errorf("measure links: %w", err)
		}
		alive := slices.DeleteFunc(slices.Clone(links), func(l cluster.Link) bool { _, ok := qualities[l]; return !ok })
		p.asked++
		if len(alive) == 0 {
			p.idle++
			p.observe("the ends of all these links are dead")
			return nil
		}
		p.checkQualities(alive, peers, qualities, want, first)
		if len(p.problems) == problems || try == measureTries || p.b.rt.Sleep(ctx, askAgain/5) != nil {
			return nil
		}
		p.problems, p.seen, p.links = p.problems[:problems], p.seen[:seen], p.links[:proofs]
	}
}

// comparableLinks returns for each link another link without faults that ends at
// the same node, if there is one. A busy machine delays the canaries of both links
// in the same way. In virtual time, nothing else can delay a canary, so no other
// link is needed.
func (p *prover) comparableLinks(links []cluster.Link, want cluster.LinkState, reach cluster.Reach) map[cluster.Link]cluster.Link {
	peers := map[cluster.Link]cluster.Link{}
	if p.b.c.Runtime != nil {
		return peers
	}
	ends := append([]string{cluster.Clients}, p.b.c.Nodes...)
	for _, l := range links {
		for _, from := range ends {
			o := cluster.Link{From: from, To: l.To}
			if reach[o] && want.Cut[o] == cluster.Open && want.Shape[o] == (cluster.Shape{}) && !slices.Contains(links, o) {
				peers[l] = o
				break
			}
		}
	}
	return peers
}

// checkQualities compares the measured qualities with the desired state.
func (p *prover) checkQualities(links []cluster.Link, peers map[cluster.Link]cluster.Link, qualities map[cluster.Link]cluster.Quality, want cluster.LinkState, first bool) {
	groups := map[cluster.Shape][]cluster.Link{}
	for _, l := range links {
		q := qualities[l]
		if first || p.base.gone {
			shape := want.Shape[l]
			p.usual[l] = usualLatency{max(0, q.Min-shape.Delay), max(0, q.P50-shape.Delay)}
		}
		if first {
			p.base.latency[l] = p.usual[l]
		}
		groups[want.Shape[l]] = append(groups[want.Shape[l]], l)
		p.links = append(p.links, history.LinkProof{From: l.From, To: l.To, Want: describeLink(want, l), Open: q.Arrived > 0,
			Sent: q.Sent, Arrived: q.Arrived, Duplicates: q.Duplicates, Reordered: q.Reordered, Corrupted: q.Corrupted,
			P50: q.P50, P99: q.P99})
	}
	for _, l := range links { // the order is fixed, and each group of links with the same shape is checked once
		shape := want.Shape[l]
		if group := groups[shape]; group[0] == l {
			p.checkShape(shape, group, peers, qualities)
		}
	}
}

// canaryCount returns how many canaries each link needs. After the heal, the
// shapes that the fault wanted determine how many canaries prove their absence.
func canaryCount(links []cluster.Link, shapes ...map[cluster.Link]cluster.Shape) int {
	count := minCanaries
	for _, all := range shapes {
		for _, l := range links {
			s := all[l]
			for _, chance := range []float64{s.Loss, s.Duplicate, s.Reorder, s.Corrupt} {
				if chance > 0 {
					count = max(count, int(wantedHits/chance)/len(links)+1)
				}
			}
		}
	}
	return min(count, maxCanaries)
}

// checkShape compares the measured quality of links with the shape that all of
// them should have. It checks latencies for each link, and random events for
// all links together.
func (p *prover) checkShape(s cluster.Shape, links []cluster.Link, peers map[cluster.Link]cluster.Link, qualities map[cluster.Link]cluster.Quality) {
	var sum, others cluster.Quality
	var p50s, p99s, bases []time.Duration
	counted := map[cluster.Link]bool{}
	for _, l := range links {
		q, usual := qualities[l], p.base.latency[l]
		sum = addCounts(sum, q)
		when := "before"
		if o, ok := peers[l]; ok && qualities[o].Arrived > 0 {
			usual, when = usualLatency{qualities[o].Min, qualities[o].P50}, "at the same time on links without faults"
			if !counted[o] {
				counted[o] = true
				others = addCounts(others, qualities[o])
			}
		}
		p50s, p99s, bases = append(p50s, q.P50), append(p99s, q.P99), append(bases, usual.median)
		var removed cluster.Shape
		if p.base.gone {
			removed = p.own.Links.Shape[l]
		}
		if why := latencyProblem(s, removed, usual, q); why != "" && q.Arrived > 0 {
			p.addProblem("%s: %s (p50 %v %s)", arrow(l), why, usual.median.Round(time.Microsecond), when)
		}
	}
	p.checkChances(s, sum, others)
	by := ""
	if m, ok := p.b.c.Net.(cluster.Mechanism); ok && s != (cluster.Shape{}) {
		by = " by " + m.Mechanism(links[0], s)
	}
	than := "before"
	if others.Sent > 0 {
		than = "without it"
	}
	p.observe("%s on %d links%s: achieved p50 %v, p99 %v (p50 %v %s), %s", describeShape(s), len(links), by,
		median(p50s), slices.Max(p99s).Round(time.Microsecond), median(bases), than, describeChances(s, sum))
}

func addCounts(sum, q cluster.Quality) cluster.Quality {
	sum.Sent += q.Sent
	sum.Arrived += q.Arrived
	sum.Duplicates += q.Duplicates
	sum.Reordered += q.Reordered
	sum.Corrupted += q.Corrupted
	return sum
}

// checkChances compares the counts of random events with their probabilities. The
// parameter `others` has the counts of links without faults.
func (p *prover) checkChances(s cluster.Shape, q, others cluster.Quality) {
	lost, missing := s.Loss, q.Sent-q.Arrived
	if s.Corrupt > 0 && !s.Disguise { // the receiver drops corrupt packets because of their checksum
		lost, missing = combineRates(lost, s.Corrupt), missing+q.Corrupted
	}
	check := func(what string, hits, of int, chance float64, otherHits, otherOf int) {
		if why := chanceProblem(hits, of, chance, otherHits, otherOf); why != "" {
			p.addProblem("%s: %s", what, why)
		}
	}
	if s.Rate == 0 || float64(missing) < lost*float64(q.Sent) { // the queue of a rate limit may lose more
		check("loss", missing, q.Sent, lost, others.Sent-others.Arrived, others.Sent)
	}
	check("duplicates", q.Duplicates, q.Arrived, s.Duplicate, others.Duplicates, others.Arrived)
	if s.Disguise {
		check("corruption", q.Corrupted, q.Arrived, s.Corrupt, others.Corrupted, others.Arrived)
	}
	if s.Reorder > 0 && q.Reordered == 0 {
		p.addProblem("reordering: none of %d canaries overtook another", q.Arrived)
	}
}

func median(ds []time.Duration) time.Duration {
	ds = slices.Sorted(slices.Values(ds))
	return ds[len(ds)/2].Round(time.Microsecond)
}

func describeChances(s cluster.Shape, q cluster.Quality) string {
	parts := []string{fmt.Sprintf("%d of %d canaries lost", q.Sent-q.Arrived, q.Sent)}
	if s.Loss > 0 && q.Sent > 0 {
		parts[0] += fmt.Sprintf(" (%s)", percent(float64(q.Sent-q.Arrived)/float64(q.Sent)))
	}
	for _, c := range []struct {
		what string
		n    int
	}{{"duplicated", q.Duplicates}, {"reordered", q.Reordered}, {"corrupted", q.Corrupted}} {
		if c.n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", c.n, c.what))
		}
	}
	return strings.Join(parts, ", ")
}

func percent(p float64) string {
	return strconv.FormatFloat(math.Round(p*1e4)/100, 'f', -1, 64) + " %"
}

// describeLink describes the desired state of a link.
func describeLink(want cluster.LinkState, l cluster.Link) string {
	switch want.Cut[l] {
	case cluster.Drop:
		return "drop"
	case cluster.Hold:
		return "hold"
	case cluster.Reject:
		return "reject"
	}
	return describeShape(want.Shape[l])
}

func describeShape(s cluster.Shape) string {
	var parts []string
	if s.Delay > 0 || s.Jitter > 0 {
		d := fmt.Sprintf("delay %v", s.Delay)
		if s.Jitter > 0 {
			d += fmt.Sprintf(" ± %v", s.Jitter)
			if s.Distribution != "" && s.Distribution != cluster.Uniform {
				d += " " + string(s.Distribution)
			}
		}
		parts = append(parts, d)
	}
	for _, c := range []struct {
		what   string
		chance float64
	}{{"loss", s.Loss}, {"duplicate", s.Duplicate}, {"reorder", s.Reorder}, {"corrupt", s.Corrupt}} {
		if c.chance > 0 {
			parts = append(parts, c.what+" "+percent(c.chance))
		}
	}
	if s.Rate > 0 {
		parts = append(parts, "rate "+formatRate(s.Rate))
	}
	if len(parts) == 0 {
		return "open"
	}
	return strings.Join(parts, ", ")
}
