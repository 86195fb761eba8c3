package decide

import (
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/txn/graph"
)

// Step says that one transaction came before another one, and why.
type Step struct {
	From, To int32
	Class    graph.Class
	// First and Second are versions of a key. If Class is wr, First is the
	// version that To read, and Second is None. If Class is ww or rw, First is
	// the version that From wrote or read. Second is a later version, which To
	// wrote. For other classes, First and Second are None.
	First, Second int32
	// Proof shows that First came before Second. The proof is a path of
	// steps. There are two kinds of paths: one kind leads from the writer of
	// First to the writer of Second. The other kind leads from the writer of
	// First to a transaction that read Second, and its last step is this read.
	// The path is empty if the order of the versions was given or is obvious.
	Proof []Step
}

// Prove explains why a few transactions have no execution. Prove returns a
// cycle of steps, or nil if there is an execution. In rare cases, it also
// returns nil if there is no execution: several writes together may have no
// possible order, although each pair of them has one.
func Prove(h *History, m Model) []Step {
	p := newProver(h, m)
	if cycle := p.knownCycle(); cycle != nil {
		return cycle
	}
	return p.deriveOrders()
}

// prover holds all edges that are known to hold, each with its Step.
type prover struct {
	*problem
	known   graph.Reasons[labelled]
	initial []int32           // by key: its initial version
	ordered map[question]bool // the pairs of versions whose order is known
}

// labelled is an edge with its Step. The Step is nil if the edge leads from the
// beginning of a transaction to its end.
type labelled struct {
	edge
	*Step
}

func newProver(h *History, m Model) *prover {
	p := &prover{problem: newProblem(h, m), initial: make([]int32, h.Keys), ordered: map[question]bool{}}
	for v := range h.Versions {
		if h.Versions[v].Writer == None {
			p.initial[h.Versions[v].Key] = int32(v)
		}
	}
	p.known.Vertices = p.vertices
	if !p.hasSingleMoment() {
		for t := range int32(h.Txns) {
			p.addEdge(labelled{edge{p.beginOf(t), p.endOf(t)}, nil})
		}
	}
	for _, e := range h.Known {
		m := p.betweenMoments(e)
		p.addEdge(labelled{m, &Step{p.txnOf(m.from), p.txnOf(m.to), e.Head.Class(), None, None, nil}})
	}
	for _, r := range slices.Concat(h.Reads, h.Saw) {
		if w := h.Versions[r.Version].Writer; w != None {
			p.addEdge(labelled{edge{p.endOf(w), p.beginOf(r.By)}, &Step{w, r.By, graph.WR, r.Version, None, nil}})
		}
	}
	return p
}

func (p *prover) addEdge(l ...labelled) { p.known.Edges = append(p.known.Edges, l...) }

// shortestPath returns the steps of a shortest path between two vertices.
// shortestPath uses only edges for which `use` returns true.
func (p *prover) shortestPath(from, to int32, use func(*labelled) bool) (steps []Step, found bool) {
	if from == to {
		return nil, true
	}
	path := p.known.Path(from, to, func(n, _ int32) bool { return use(&p.known.Edges[n]) })
	for _, l := range path {
		if l.Step != nil {
			steps = append(steps, *l.Step)
		}
	}
	return joinBarriers(steps), path != nil
}

// joinBarriers joins the two steps before and after a barrier into one.
func joinBarriers(steps []Step) []Step {
	var out []Step
	for _, s := range steps {
		if last := len(out) - 1; last >= 0 && out[last].To == None {
			out[last].To = s.To
		} else {
			out = append(out, s)
		}
	}
	return out
}

func anyEdge(*labelled) bool { return true }

// knownCycle returns a cycle of steps that hold in every execution, or nil.
func (p *prover) knownCycle() []Step {
	for _, o := range p.Order {
		p.ordered[question{o.First, o.Second}] = true
		p.addEdge(p.consequencesOf(o.First, o.Second, nil)...)
	}
	for _, l := range p.known.Edges {
		if l.Step == nil {
			continue
		}
		if back, found := p.shortestPath(l.edge.to, l.edge.from, anyEdge); found {
			return startAtTxn(joinBarriers(append([]Step{*l.Step}, back...)))
		}
	}
	return nil
}

// startAtTxn rotates a cycle so that it does not begin at a barrier.
func startAtTxn(cycle []Step) []Step {
	if last := len(cycle) - 1; cycle[0].From == None {
		cycle[last].To = cycle[0].To
		return cycle[1:]
	}
	return cycle
}

// consequencesOf returns the edges that hold if version a came before version
// b. `because` is the proof that version a came before version b.
func (p *prover) consequencesOf(a, b int32, because []Step) (out []labelled) {
	class := graph.WW
	p.eachConsequence(a, b, func(e edge) {
		if class == graph.RW || p.Versions[a].Writer != None {
			out = append(out, labelled{e, &Step{p.txnOf(e.from), p.txnOf(e.to), class, a, b, because}})
		}
		class = graph.RW
	})
	return out
}

// deriveOrders finds out which versions must have come before other versions.
// In each round, it finds the pair of versions with the shortest proof, and
// records the order of this pair. deriveOrders stops when there is a cycle, and
// returns this cycle. If deriveOrders finds no further pair, it returns nil.
func (p *prover) deriveOrders() (cycle []Step) {
	derive := p.deriveOrder
	if p.model > Prefix {
		derive = p.deriveCommit
	}
	for {
		var best *forced
		for key := range int32(p.Keys) {
			for _, q := range p.openPairs(key) {
				best = shorter(best, derive(q))
			}
		}
		if best == nil {
			return nil
		}
		cycle = p.addOrder(best)
		if cycle != nil {
			return cycle
		}
	}
}

// forced means that version a certainly came before version b. `because` is the
// proof, and size is the number of its steps.
type forced struct {
	question
	because []Step
	size    int
}

func newForced(q question, because []Step) *forced { return &forced{q, because, countSteps(because)} }

// shorter returns the shorter of two proofs, which may be nil.
func shorter(a, b *forced) *forced {
	if a == nil || b != nil && b.size < a.size {
		return b
	}
	return a
}

// countSteps returns the number of steps, including the steps in their field
// Proof.
func countSteps(steps []Step) int {
	n := len(steps)
	for _, s := range steps {
		n += countSteps(s.Proof)
	}
	return n
}

// openPairs returns the pairs of versions of a key whose order is still
// unknown.
func (p *prover) openPairs(key int32) []question {
	versions := p.versions.Row(key)
	var out []question
	add := func(a, b int32) {
		// In the weak models, two readers can require opposite orders.
		if a != b && !p.ordered[question{a, b}] && (p.model > Prefix || !p.ordered[question{b, a}]) {
			out = append(out, question{a, b})
		}
	}
	for _, b := range versions {
		add(p.initial[key], b)
		for _, a := range versions {
			add(a, b)
		}
	}
	return out
}

// deriveOrder returns the proof that version a came before b: the opposite
// order would close a cycle. If it closes no cycle, deriveOrder returns nil.
func (p *prover) deriveOrder(q question) (best *forced) {
	if p.Versions[q.a].Writer == None {
		return newForced(q, nil)
	}
	for _, l := range p.consequencesOf(q.b, q.a, nil) {
		because, found := p.shortestPath(l.edge.to, l.edge.from, anyEdge)
		if !found {
			continue
		}
		if l.Class == graph.RW { // this edge belongs to a transaction that read version b
			because = append(because, p.readStep(l.From, q.b))
		}
		best = shorter(best, newForced(q, because))
	}
	return best
}

func (p *prover) readStep(by, version int32) Step {
	return Step{p.Versions[version].Writer, by, graph.WR, version, None, nil}
}

// deriveCommit is deriveOrder for the weak models. deriveCommit returns the
// proof that version a was committed before version b. The proof is a
// transaction that saw the writer of a, but read b.
func (p *prover) deriveCommit(q question) (best *forced) {
	if p.Versions[q.a].Writer == None { // no transaction that saw the other version may read the initial one
		q.a, q.b = q.b, q.a
	}
	writer := p.Versions[q.a].Writer
	for _, t := range p.readers.Row(q.b) {
		if sees, found := p.pathSeen(t, writer); found && t != writer {
			best = shorter(best, newForced(q, append(sees, p.readStep(t, q.b))))
		}
	}
	return best
}

// pathSeen returns the path that proves that transaction t saw another
// transaction.
func (p *prover) pathSeen(t, other int32) ([]Step, bool) {
	return p.shortestPath(other, t, func(l *labelled) bool {
		return l.Class == graph.Process || l.Class == graph.WR && (p.model == Causal || l.edge == edge{other, t})
	})
}

// addOrder records that version a came before b, and adds the edges that
// follow. If one of these edges closes a cycle, it returns the cycle.
func (p *prover) addOrder(f *forced) (cycle []Step) {
	p.ordered[f.question] = true
	if p.model > Prefix {
		return p.addCommitOrder(f)
	}
	for _, l := range p.consequencesOf(f.a, f.b, f.because) {
		if back, found := p.shortestPath(l.edge.to, l.edge.from, anyEdge); found {
			if last := len(f.because) - 1; l.Class == graph.WW && last >= 0 && f.because[last].First == f.b {
				return p.missedCycle(f, back)
			}
			return joinBarriers(append([]Step{*l.Step}, back...))
		}
		p.addEdge(l)
	}
	return nil
}

// missedCycle returns the cycle of a transaction that read an old version. The
// transaction saw version a or a later one, but it read version b. `older`
// proves that version b came before version a.
func (p *prover) missedCycle(f *forced, older []Step) []Step {
	last := len(f.because) - 1
	reader, from := f.because[last].To, p.Versions[f.a].Writer
	return append([]Step{{reader, from, graph.RW, f.b, f.a, older}}, f.because[:last]...)
}

// addCommitOrder is addOrder for the weak models. If addCommitOrder returns a
// cycle, this cycle contains a transaction that saw version a, but read the
// older version b.
func (p *prover) addCommitOrder(f *forced) (cycle []Step) {
	from, to := p.Versions[f.a].Writer, p.Versions[f.b].Writer
	var older []Step
	if to != None {
		var found bool
		older, found = p.shortestPath(to, from, anyEdge)
		if !found {
			p.addEdge(labelled{edge{from, to}, &Step{from, to, graph.WW, f.a, f.b, f.because}})
			return nil
		}
	}
	return p.missedCycle(f, older)
}
