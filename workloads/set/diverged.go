package set

import (
	"fmt"
	"slices"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
)

// findDiverged finds the elements that the final read of a replica lacks, although they were
// known when it began.
func (c *check) findDiverged() error {
	for _, i := range slices.Concat(c.replicas.Waited, c.replicas.Hasty) {
		if c.ctx.Err() != nil {
			return c.ctx.Err()
		}
		r := &c.reads[i]
		c.eachElement(r, func(*element, bool) {})
		for id := range c.elements {
			e := &c.elements[id]
			added := e.add != nil && e.add.Outcome != history.Fail
			if added && e.behind == nil && e.visit != c.visits && !e.unknown && e.known.Before(begunAt(r)) {
				e.behind, e.certain = r, slices.Contains(c.replicas.Waited, i)
			}
		}
	}
	c.noteDropped()
	return nil
}

// noteDropped finds out whether the replicas that lack an element had it before.
func (c *check) noteDropped() {
	behind := map[replica]bool{}
	for i := range c.elements {
		if r := c.elements[i].behind; r != nil {
			behind[replicaOf(r)] = true
		}
	}
	for i := range c.reads {
		r := &c.reads[i]
		if !behind[replicaOf(r)] || c.ctx.Err() != nil {
			continue
		}
		c.eachElement(r, func(e *element, _ bool) {
			if e.behind != nil && replicaOf(e.behind) == replicaOf(r) {
				e.had = r
			}
		})
	}
}

// replica is a node, or a process that stands for one.
type replica struct {
	node    string
	process int
}

func replicaOf(x *call) replica {
	if x.Node != "" {
		return replica{node: x.Node}
	}
	return replica{process: x.Process}
}

// judgeDiverged reports an element that some replicas have at the end, and others lack.
func (c *check) judgeDiverged(e *element) {
	if e.certain || c.o.Linearizable {
		c.addAnomaly("diverged", e.explainDiverged(), e.add, e.by, e.had, e.behind)
		return
	}
	c.d.Found["diverged"]++
	if c.late == "" {
		c.late = e.explainDiverged()
	}
}

func (e *element) explainDiverged() string {
	r := e.behind
	who := humanize.Name(r.Node)
	if r.Node == "" {
		who = fmt.Sprintf("the node of process %d", r.Process)
	}
	final := fmt.Sprintf("it is missing from the final read of %s, which began at %s", describeProcess(r), humanize.Time(r.Start))
	if e.had != nil {
		return fmt.Sprintf("%s no longer has element %s, which it returned at %s: %s", who, e.text, humanize.Time(e.had.End), final)
	}
	if replicaOf(e.add) == replicaOf(r) && e.add.Outcome == history.OK {
		return fmt.Sprintf("%s never returned element %s, %s: %s", who, e.text, e.explainKnown(), final)
	}
	return fmt.Sprintf("%s never got element %s, %s: %s", who, e.text, e.explainKnown(), final)
}
