package swarm

import (
	"fmt"
	"slices"

	"github.com/capstan-dev/capstan/nemesis"
	"github.com/capstan-dev/capstan/targets"
)

// edge is a place where the manual ends a promise: a fault at some levels. What is lost there is no
// defect, but few users expect it. So a hunt tries each edge until it has shown that once.
type edge struct {
	name     string
	topology *topology
	levels   map[string]string
	kind     nemesis.Kind
	// together is true if the fault ends the promise only beside another fault.
	together bool
	// isSharp is true if the promise outlasts the fault of one node, so that users count on their copies.
	isSharp bool
	weight  float64
	// workloads has those whose promise ends here.
	workloads map[string]bool
}

// edgeTries is how often an edge that shows nothing is tried.
const edgeTries = 2

const ofEdge = "edge"

func (d *drawing) isOpen(e edge) bool {
	tried := d.memory.Decks[pick{dimension: ofEdge, value: e.name}.deckKey()]
	return tried == nil || tried.Runs < edgeTries
}

// hasSharpEdge returns true if an edge is left at which copies on other nodes do not help.
func (d *drawing) hasSharpEdge() bool {
	return slices.ContainsFunc(d.topologies, func(t *topology) bool {
		return d.suits(t, edges()) && slices.ContainsFunc(t.edges, func(e edge) bool { return e.isSharp && d.isOpen(e) })
	})
}

func (d *drawing) chooseEdge() *edge {
	var options []option
	byName := map[string]*edge{}
	for _, t := range d.topologies {
		for i, e := range t.edges {
			if d.suits(t, edges()) && d.isOpen(e) {
				options, byName[e.name] = append(options, option{e.name, e.weight}), &t.edges[i]
			}
		}
	}
	return byName[d.chooseHidden("", ofEdge, options)]
}

// findEdges returns the edges at the usual levels, and those that one other value brings.
func (s *Swarm) findEdges(t *topology) (all []edge) {
	nodes := t.first.Plan.Nodes
	kinds := kindsWith(s.kindsOf(t, nodes), serverDeaths, powerFailures, networkFaults, stalls)
	for _, w := range t.workloads {
		if edges().workloads[w.Name()] == 0 {
			continue
		}
		var usual []edge
		for i, levels := range t.neighbours() {
			if !t.supports(w, levels) {
				continue
			}
			found := edgesOf(t.claimAt(w, nodes, levels), kinds, nodes)
			if i == 0 {
				usual = found
			}
			for _, e := range found {
				if i > 0 && slices.ContainsFunc(usual, func(u edge) bool { return u.name == e.name }) {
					continue
				}
				e.name, e.topology, e.levels = fmt.Sprint(t.target, " ", levels, " ", e.name), t, levels
				if i == 0 {
					e.weight *= 2
				}
				all = addEdge(all, e, w.Name())
			}
		}
	}
	return all
}

func addEdge(all []edge, e edge, workload string) []edge {
	if i := slices.IndexFunc(all, func(o edge) bool { return o.name == e.name }); i >= 0 {
		all[i].workloads[workload] = true
		return all
	}
	e.workloads = map[string]bool{workload: true}
	return append(all, e)
}

// edgesOf returns an edge for each condition of a claim, with the first of its faults.
func edgesOf(c targets.Claim, kinds []nemesis.Kind, nodes int) (all []edge) {
	for _, p := range c.All() {
		for _, extent := range append([]targets.Extent{{Faults: p.Except}}, p.Extents...) {
			i := slices.IndexFunc(kinds, func(k nemesis.Kind) bool { return slices.Contains(extent.Faults, k.Name) })
			if i < 0 {
				continue
			}
			e := edge{kind: kinds[i], together: len(extent.With) > 0 && nodes >= 3, weight: 1}
			e.name = fmt.Sprint(e.kind.Name, " ", e.together)
			e.isSharp = e.together || extent.Nodes > 1
			switch {
			case e.together:
				e.weight *= 6
			case extent.Nodes > 1:
				e.weight *= 24
			}
			if threatOf(e.kind) != powerFailures { // it happens more often
				e.weight *= 4
			}
			if !slices.ContainsFunc(all, func(o edge) bool { return o.name == e.name }) {
				all = append(all, e)
			}
		}
	}
	return all
}
