package append

import (
	"github.com/capstan-dev/capstan/checker/internal/txn/graph"
	"github.com/capstan-dev/capstan/checker/internal/txn/infer"
	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
)

// findEvidence returns the reason why `to` depends on `from`.
func (x *versions) findEvidence(from, to int32, c graph.Class) infer.Evidence {
	a, b := &x.l.Txns[from], &x.l.Txns[to]
	for i := a.First; i < a.Last; i++ {
		for j := b.First; j < b.Last; j++ {
			m, n := x.l.Mops[i], x.l.Mops[j]
			if m.Key != n.Key {
				continue
			}
			if e, ok := x.causesEdge(m, n, c); ok {
				e.Key, e.FromMop, e.ToMop = m.Key, i, j
				return e
			}
		}
	}
	return infer.NoEvidence()
}

// causesEdge reports whether operation n depends on operation m, and which
// values show this.
func (x *versions) causesEdge(m, n txnlog.Mop, c graph.Class) (e infer.Evidence, ok bool) {
	switch {
	case c == graph.WW && m.Fun == txnlog.Append && n.Fun == txnlog.Append:
		v := x.index.Get(m.Key, m.Value)
		return infer.Evidence{Value: m.Value, Next: n.Value}, x.isVersion(v) && x.elements[v].committed == v && x.isNext(v+1, n)
	case c == graph.WR && m.Fun == txnlog.Append && n.Fun == txnlog.List:
		return infer.Evidence{Value: m.Value, Next: txnlog.Nil}, x.committedBefore(n.Key, x.endOf(n)) == x.index.Get(m.Key, m.Value)
	case c == graph.WR && m.Fun == txnlog.Append && n.Fun == txnlog.Odd:
		return infer.Evidence{Value: m.Value, Next: txnlog.Nil}, lastElement(x.l.Elements(n)) == m.Value
	case c == graph.RW && m.Fun == txnlog.List && n.Fun == txnlog.Append:
		return infer.Evidence{Value: lastElement(x.l.Elements(m)), Next: n.Value}, x.isNext(x.endOf(m), n)
	}
	return e, false
}

// isNext reports whether m can have appended the first committed version from v on.
func (x *versions) isNext(v int32, m txnlog.Mop) bool {
	e := x.index.Get(m.Key, m.Value)
	if next := x.committedFrom(m.Key, v); next != none {
		return e == next
	}
	return !x.isVersion(e) && !x.elements[e].odd
}
