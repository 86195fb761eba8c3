package decide

import (
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/txn/graph"
)

type rows = graph.Rows[int32]

// edge means that vertex `from` comes before vertex `to`.
type edge struct{ from, to int32 }

func (e edge) Ends() (from, to int32) { return e.from, e.to }

// problem is a history together with a model. The vertices of the problem are
// the moments when transactions begin and end, followed by the barriers. For
// the models Serial, Snapshot and Prefix, there is also one vertex for each
// key. The vertex of a key comes after all reads of the key's initial version,
// and before all writes of the key.
type problem struct {
	*History
	model    Model
	vertices int
	versions rows // by key, without the initial version
	readers  rows // by version
	writes   rows // by transaction: the versions that it wrote
}

func newProblem(h *History, m Model) *problem {
	p := &problem{History: h, model: m}
	p.vertices = int(p.countMoments()) + h.Barriers
	if m <= Prefix {
		p.vertices += h.Keys
	}
	eachWritten := func(f func(int32, Version)) {
		for v, x := range h.Versions {
			if x.Writer != None {
				f(int32(v), x)
			}
		}
	}
	p.versions = graph.NewRows(h.Keys, func(add func(int32, int32)) { eachWritten(func(v int32, x Version) { add(x.Key, v) }) })
	p.writes = graph.NewRows(h.Txns, func(add func(int32, int32)) { eachWritten(func(v int32, x Version) { add(x.Writer, v) }) })
	p.readers = graph.NewRows(len(h.Versions), func(add func(int32, int32)) {
		for _, r := range h.Reads {
			add(r.Version, r.By)
		}
	})
	return p
}

// hasSingleMoment reports whether each transaction has only one vertex, because
// it begins and ends at the same moment.
func (p *problem) hasSingleMoment() bool { return p.model != Snapshot && p.model != Prefix }

// countMoments returns the number of vertices that belong to transactions.
func (p *problem) countMoments() int32 {
	if p.hasSingleMoment() {
		return int32(p.Txns)
	}
	return 2 * int32(p.Txns)
}

func (p *problem) beginOf(txn int32) int32 {
	if p.hasSingleMoment() {
		return txn
	}
	return 2 * txn
}

func (p *problem) endOf(txn int32) int32 {
	if p.hasSingleMoment() {
		return txn
	}
	return 2*txn + 1
}

// txnOf returns the transaction of a vertex, or None.
func (p *problem) txnOf(vertex int32) int32 {
	switch {
	case vertex >= p.countMoments():
		return None
	case p.hasSingleMoment():
		return vertex
	}
	return vertex / 2
}

// txnsOf returns the transactions to which some vertices belong, in ascending
// order.
func (p *problem) txnsOf(vertices []int32) []int32 {
	var out []int32
	for _, v := range vertices {
		if t := p.txnOf(v); t != None {
			out = append(out, t)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// fixedEdges returns the edges that hold in every execution.
func (p *problem) fixedEdges() []edge {
	room := len(p.Reads) + len(p.Known)
	if p.model <= Prefix {
		room += 2 * len(p.Versions)
	}
	out := make([]edge, 0, room)
	if !p.hasSingleMoment() {
		for t := range int32(p.Txns) {
			out = append(out, edge{p.beginOf(t), p.endOf(t)})
		}
	}
	for _, e := range p.Known {
		out = append(out, p.betweenMoments(e))
	}
	for _, r := range p.Reads {
		if w := p.Versions[r.Version].Writer; w != None {
			out = append(out, edge{p.endOf(w), p.beginOf(r.By)})
		}
	}
	for _, r := range p.Saw {
		out = append(out, edge{p.endOf(p.Versions[r.Version].Writer), p.beginOf(r.By)})
	}
	for _, o := range p.Order {
		p.eachConsequence(o.First, o.Second, func(e edge) { out = append(out, e) })
	}
	for v := range p.Versions {
		if p.model <= Prefix && p.Versions[v].Writer == None && len(p.readers.Row(int32(v))) > 0 {
			out = p.addInitialReads(out, int32(v))
		}
	}
	return out
}

// betweenMoments converts an edge between transactions to an edge between
// vertices. The new edge leads from the end of the first transaction to the
// beginning of the second one.
func (p *problem) betweenMoments(e graph.Edge) edge {
	from, to, barrier := e.From, e.Head.Vertex(), p.countMoments()-int32(p.Txns)
	if from < int32(p.Txns) {
		from = p.endOf(from)
	} else {
		from += barrier
	}
	if to < int32(p.Txns) {
		to = p.beginOf(to)
	} else {
		to += barrier
	}
	return edge{from, to}
}

// addInitialReads adds the edges that follow from reads of a key's initial
// version. These reads come before all writes of the key.
func (p *problem) addInitialReads(out []edge, initial int32) []edge {
	key := p.Versions[initial].Key
	after := int32(p.vertices-p.Keys) + key
	writers := p.versions.Row(key)
	wrote := make(map[int32]bool, len(writers))
	for _, v := range writers {
		wrote[p.Versions[v].Writer] = true
		out = append(out, edge{after, p.endOf(p.Versions[v].Writer)})
	}
	var updates []int32
	for _, r := range p.readers.Row(initial) {
		if !wrote[r] {
			out = append(out, edge{p.beginOf(r), after})
			continue
		}
		if slices.Contains(updates, r) || len(updates) == 2 {
			continue // two transactions that read the initial version and write the key are already a contradiction
		}
		updates = append(updates, r)
		for _, v := range writers {
			if w := p.Versions[v].Writer; w != r {
				out = append(out, edge{p.beginOf(r), p.endOf(w)})
			}
		}
	}
	return out
}

// endOrder sorts the transactions by their ends, and returns the position of
// each transaction.
func (p *problem) endOrder(o *order) []int32 {
	out, n := make([]int32, p.Txns), int32(0)
	for _, v := range o.by {
		if t := p.txnOf(v); t != None && v == p.endOf(t) {
			out[t] = n
			n++
		}
	}
	return out
}

// question asks whether version a of a key came before version b. The answer
// "no" means that b came before a.
type question struct{ a, b int32 }

// eachConsequence calls f for each edge that holds if version a came before
// version b: first the one between their writers, then those from the readers of a.
func (p *problem) eachConsequence(a, b int32, f func(edge)) {
	first, second := p.Versions[a].Writer, p.Versions[b].Writer
	if p.model == Prefix {
		f(edge{p.endOf(first), p.endOf(second)})
	} else {
		f(edge{p.endOf(first), p.beginOf(second)})
	}
	if p.model > Prefix {
		return
	}
	for _, r := range p.readers.Row(a) {
		if r != second {
			f(edge{p.beginOf(r), p.endOf(second)})
		}
	}
}

// sortedVersions returns the versions of a key in the order in which their
// writers ended, without the initial version. It sorts the stored list in
// place, which is fast because the order of the versions rarely changes.
func (p *problem) sortedVersions(o *order, key int32) []int32 {
	versions := p.versions.Row(key)
	end := func(v int32) int32 { return o.at[p.endOf(p.Versions[v].Writer)] }
	moves := 0
	for i := 1; i < len(versions); i++ {
		for k := i; k > 0 && end(versions[k-1]) > end(versions[k]); k-- {
			versions[k-1], versions[k] = versions[k], versions[k-1]
			moves++
		}
		if moves > 16*len(versions) { // the order has changed a lot
			slices.SortFunc(versions, func(a, b int32) int { return int(end(a) - end(b)) })
			break
		}
	}
	return versions
}

// eachNeighbours calls f for each pair of consecutive versions of a key.
// eachNeighbours includes only keys for which `keys` is true.
func (p *problem) eachNeighbours(o *order, keys []bool, f func(a, b int32)) {
	for key, wanted := range keys {
		if !wanted {
			continue
		}
		versions := p.sortedVersions(o, int32(key))
		for i := 1; i < len(versions); i++ {
			f(versions[i-1], versions[i])
		}
	}
}

// contradictsOrder reports whether two consecutive versions a and b show that
// the order of the vertices is no execution.
func (p *problem) contradictsOrder(o *order, a, b int32) bool {
	return p.model == Snapshot && o.at[p.beginOf(p.Versions[b].Writer)] < o.at[p.endOf(p.Versions[a].Writer)] || p.isOvertaken(o, a, b)
}

// isOvertaken reports whether some transaction began to read version a after
// the next version already existed.
func (p *problem) isOvertaken(o *order, a, next int32) bool {
	writer := p.Versions[next].Writer
	end := o.at[p.endOf(writer)]
	for _, r := range p.readers.Row(a) {
		if r != writer && o.at[p.beginOf(r)] > end {
			return true
		}
	}
	return false
}
