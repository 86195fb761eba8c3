// Package oracle decides tiny histories of transactions directly from the
// definitions of the models. The package tries all possibilities: all orders of
// commits, all snapshots, all sets of visible transactions, and all orders of
// versions. If the outcome of a transaction is unknown, the package tries both
// cases: the transaction took effect, or it did not. Tests compare the fast
// checker with this package. The fast checker and this package share no code
// except the log.
//
// The definitions with orders of versions are from Adya, Weak Consistency
// (thesis, 1999), chapters 3 and 4. The definitions with visibility are from
// Cerone, Bernardi and Gotsman (CONCUR 2015). The definitions with serial
// orders are from Papadimitriou (JACM 1979).
package oracle

import (
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
)

// op is one micro-operation: a write of `value`, or a read that returned
// `seen`. If the key is a register, `seen` has at most one value.
type op struct {
	write bool
	key   int32
	value txnlog.Value
	seen  []txnlog.Value
}

// txn is a transaction that did not fail.
type txn struct {
	ok               bool
	place            int // position in the log
	process          int32
	invoke, complete int32
	ops              []op
}

// History is a tiny history of transactions, in the form that the oracle needs.
type History struct {
	lists bool
	keys  int
	// txns lists the transactions that succeeded. After them come the
	// transactions of unknown outcome.
	txns []txn
	oks  int
	// `failed` lists the values that failed transactions wrote.
	failed map[keyed]bool
}

// Empty reports whether no transaction succeeded.
func (h *History) Empty() bool { return h.oks == 0 }

type keyed struct {
	key   int32
	value txnlog.Value
}

// New returns the history of a log. At most 8 transactions of the log may have
// succeeded or have an unknown outcome.
func New(l *txnlog.Log) *History {
	members := membersOf(l)
	h := &History{keys: max(len(l.Keys), len(members)), failed: map[keyed]bool{}}
	for t := range l.Txns {
		x := txn{place: t, ok: l.Txns[t].Outcome == txnlog.OK, process: l.Txns[t].Process, invoke: l.Txns[t].Invoke, complete: l.Txns[t].Complete}
		for _, m := range l.MopsOf(int32(t)) {
			h.lists = h.lists || m.Fun == txnlog.Append || m.Fun == txnlog.List || m.Fun == txnlog.Odd
			switch {
			case m.Fun == txnlog.Add || m.Fun == txnlog.Set:
				x.ops = append(x.ops, members.expandMop(m, l.Elements(m))...)
			case m.Fun == txnlog.Append || m.Fun == txnlog.Write:
				x.ops = append(x.ops, op{write: true, key: m.Key, value: m.Value})
			case !x.ok || m.Fun == txnlog.Blind:
			case m.Fun == txnlog.Read && m.Value == txnlog.Nil:
				x.ops = append(x.ops, op{key: m.Key})
			case m.Fun == txnlog.Read:
				x.ops = append(x.ops, op{key: m.Key, seen: []txnlog.Value{m.Value}})
			default:
				x.ops = append(x.ops, op{key: m.Key, seen: l.Elements(m)})
			}
		}
		if l.Txns[t].Outcome == txnlog.Fail {
			for _, o := range x.ops {
				h.failed[keyed{o.key, o.value}] = true
			}
			continue
		}
		h.txns = append(h.txns, x)
	}
	slices.SortStableFunc(h.txns, func(a, b txn) int {
		switch {
		case a.ok == b.ok:
			return 0
		case a.ok:
			return -1
		}
		return 1
	})
	for _, t := range h.txns {
		if t.ok {
			h.oks++
		}
	}
	return h
}

// members gives each element of each set a number. The oracle treats
// each element as a register. The value of this register says whether the
// element is in the set.
type members map[keyed]int32

func membersOf(l *txnlog.Log) members {
	all := members{}
	number := func(e keyed) {
		if _, known := all[e]; !known {
			all[e] = int32(len(all))
		}
	}
	for _, m := range l.Mops {
		switch m.Fun {
		case txnlog.Add:
			number(keyed{m.Key, m.Value})
		case txnlog.Set:
			for _, v := range l.Elements(m) {
				number(keyed{m.Key, v})
			}
		}
	}
	return all
}

// expandMop converts a micro-operation on a set to operations on its elements.
func (all members) expandMop(m txnlog.Mop, seen []txnlog.Value) []op {
	if m.Fun == txnlog.Add {
		return []op{{write: true, key: all[keyed{m.Key, m.Value}], value: m.Value}}
	}
	var out []op
	for e, n := range all {
		switch {
		case e.key != m.Key:
		case slices.Contains(seen, e.value):
			out = append(out, op{key: n, seen: []txnlog.Value{e.value}})
		default:
			out = append(out, op{key: n})
		}
	}
	return out
}

// A function of the type `order` reports whether transaction a is known to come
// before transaction b.
type order func(a, b *txn) bool

// noOrder reports that no transaction must come before another.
func noOrder(_, _ *txn) bool { return false }

// realtimeOrder reports whether transaction a ended before b began.
func realtimeOrder(a, b *txn) bool {
	return a.ok && b.invoke != txnlog.Never && a.complete < b.invoke
}

// sessionOrder reports whether one process ran transaction a and then b, and
// both succeeded. As in Elle, transactions of unknown outcome have no order.
func sessionOrder(a, b *txn) bool {
	return a.ok && b.ok && a.process == b.process && a.place < b.place
}

func (t *txn) writes(key int32) bool {
	return slices.ContainsFunc(t.ops, func(o op) bool { return o.write && o.key == key })
}

// readsMatch reports whether all reads of a transaction returned the right
// values. The function `values` returns the values that a key had when the
// transaction began.
func (h *History) readsMatch(t *txn, values func(key int32) []txnlog.Value) bool {
	var own []op
	for _, o := range t.ops {
		if o.write {
			own = append(own, o)
		} else if !h.matchesRead(o, values(o.key), own) {
			return false
		}
	}
	return true
}

// matchesRead reports whether the answer of a read is right. `values` lists the
// values of the key before the transaction. `own` lists what the transaction
// itself wrote before the read.
func (h *History) matchesRead(read op, values []txnlog.Value, own []op) bool {
	want := slices.Clone(values)
	for _, o := range own {
		if o.key == read.key {
			want = append(want, o.value)
		}
	}
	if !h.lists && len(want) > 1 {
		want = want[len(want)-1:]
	}
	return slices.Equal(want, read.seen)
}

// exposesAppend reports whether a transaction reads a list after it has
// appended to it. The read then shows which element is directly before the
// appended one.
func (h *History) exposesAppend(t *txn, key int32) bool {
	wrote := false
	for _, o := range t.ops {
		if h.lists && o.key == key && !o.write && wrote {
			return true
		}
		wrote = wrote || o.key == key && o.write
	}
	return false
}

// writtenValues returns the values that some transactions wrote to a key, in
// their order.
func (h *History) writtenValues(done []*txn, key int32) []txnlog.Value {
	var out []txnlog.Value
	for _, t := range done {
		for _, o := range t.ops {
			if o.write && o.key == key {
				out = append(out, o.value)
			}
		}
	}
	return out
}
