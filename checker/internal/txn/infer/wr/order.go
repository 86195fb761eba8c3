package wr

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/checker/internal/txn/graph"
	"github.com/capstan-dev/capstan/checker/internal/txn/infer"
	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
)

// source says why one version came before another: because of an assumption in
// Options, or because each key begins with its initial version.
type source uint8

const (
	initial source = iota
	given
	follows
	sequential
	linearizable
)

// arc means that version `from` of a key came before version `to`. The touches a and b
// prove this, or are None. All are positions in the lists of versionOrder.
type arc struct {
	from, to int32
	a, b     int32
	by       source
}

func (a arc) Ends() (from, to int32) { return a.from, a.to }

func byEnds(a, b arc) int { return cmp.Or(cmp.Compare(a.from, b.from), cmp.Compare(a.to, b.to)) }

// versionOrder infers the order of versions, for one key after the other.
type versionOrder struct {
	*inference
	local []int32 // by slot: 1 + its position in met
	// cyclic lists the keys whose versions would have a cyclic order if an assumption
	// were true. So the assumption is wrong, or the database violated it.
	cyclic []infer.Found

	// The following fields belong to the current key.
	key     int32
	touches []touch // sorted by completion
	met     []met   // the initial version comes first
	arcs    []arc   // sorted by their ends
}

// met is a version that other transactions can have met. Its writer is None if no
// transaction left this version behind.
type met struct {
	slot, writer int32
	mop          int32 // a micro-operation with its value, or None for the initial version
}

func (w *inference) newVersionOrder() *versionOrder {
	return &versionOrder{inference: w, local: make([]int32, len(w.versions))}
}

// numberOf returns the position in o.met of the version that a micro-operation read or wrote.
func (o *versionOrder) numberOf(mop int32) int32 {
	slot := o.slots[mop]
	if o.local[slot] == 0 {
		o.met = append(o.met, met{slot, infer.None, mop})
		o.local[slot] = int32(len(o.met))
	}
	return o.local[slot] - 1
}

func (o *versionOrder) valueOf(version int32) txnlog.Value {
	if version == 0 {
		return txnlog.Nil
	}
	return o.log.Mops[o.met[version].mop].Value
}

// selectKey makes a key the current one. No key may be selected twice.
func (o *versionOrder) selectKey(key int32) {
	o.key, o.touches, o.arcs = key, o.touches[:0], o.arcs[:0]
	o.met, o.local[key] = append(o.met[:0], met{key, infer.None, infer.None}), 1
	for _, i := range o.byKey().Row(key) {
		x := o.inference.touches[i]
		o.touches = append(o.touches, x)
		o.numberOf(x.firstMop())
		if x.write != infer.None {
			v := o.numberOf(x.write)
			o.met[v].writer = x.txn
		}
	}
}

// inferOrder finds the order of a key's versions. Each assumption in the options
// adds arcs to this order. If these arcs lead to a cycle, inferOrder records
// the cycle and removes them again. If several assumptions give an order for
// the same two versions, inferOrder keeps only the first arc.
func (o *versionOrder) inferOrder(key int32) {
	o.selectKey(key)
	if !o.options.assumesOrder() {
		return
	}
	for n := range o.met[1:] {
		o.addArc(arc{0, int32(n + 1), infer.None, infer.None, initial})
	}
	for _, s := range []struct {
		by   source
		used bool
		add  func()
	}{
		{given, o.options.Orders != nil, o.addGiven},
		{follows, o.options.WritesFollowReads || o.options.Sequential || o.options.Linearizable, o.addWritesAfterReads},
		{sequential, o.options.Sequential, o.addSequential},
		{linearizable, o.options.Linearizable, o.addLinearizable},
	} {
		before := len(o.arcs)
		if s.used {
			s.add()
		}
		if len(o.arcs) == before {
			continue
		}
		o.sortArcs()
		g := graph.Reasons[arc]{Vertices: len(o.met), Edges: o.arcs}
		if _, cycle := g.Order(); cycle != nil {
			o.cyclic = append(o.cyclic, o.describeCycle(cycle))
			o.arcs = slices.DeleteFunc(o.arcs, func(a arc) bool { return a.by == s.by })
		}
	}
}

// sortArcs sorts the arcs by their ends. Of several arcs with the same ends, it keeps
// the first.
func (o *versionOrder) sortArcs() {
	byTo := graph.NewRows(len(o.met), func(add func(int32, arc)) {
		for _, a := range o.arcs {
			add(a.to, a)
		}
	})
	byFrom := graph.NewRows(len(o.met), func(add func(int32, arc)) {
		for _, a := range byTo.All() {
			add(a.from, a)
		}
	})
	o.arcs = o.arcs[:0]
	for _, a := range byFrom.All() {
		o.addArc(a)
	}
}

// describeCycle returns the anomaly for a cycle of versions. The anomaly has the
// transactions that prove the cycle, and the writers of the versions.
func (o *versionOrder) describeCycle(cycle []arc) infer.Found {
	first := slices.Index(cycle, slices.MinFunc(cycle, byEnds))
	cycle = slices.Concat(cycle[first:], cycle[:first])
	f, added := infer.Found{Key: o.key}, map[int32]bool{}
	add := func(txn, mop int32) {
		if txn != infer.None && !added[txn] {
			f.Txns, f.Mops, added[txn] = append(f.Txns, txn), append(f.Mops, mop), true
		}
	}
	var why []string
	for _, a := range cycle {
		why = append(why, o.describeArc(a))
		if a.a != infer.None {
			add(o.touches[a.a].txn, o.touches[a.a].firstMop())
			add(o.touches[a.b].txn, o.touches[a.b].firstMop())
		}
	}
	for _, a := range cycle {
		v := o.versions[o.met[a.from].slot]
		f.Values = append(f.Values, o.valueOf(a.from))
		add(v.writer, v.mop)
	}
	f.Why = strings.Join(why, "; ")
	return f
}

func (o *versionOrder) addArc(a arc) {
	if n := len(o.arcs); a.from != a.to && (n == 0 || o.arcs[n-1].from != a.from || o.arcs[n-1].to != a.to) {
		o.arcs = append(o.arcs, a)
	}
}

// addAfter records that touch b began with the version with which touch a ended, or
// with a later one.
func (o *versionOrder) addAfter(a, b int32, by source) {
	o.addArc(arc{o.numberOf(o.touches[a].lastMop()), o.numberOf(o.touches[b].firstMop()), a, b, by})
}

func (o *versionOrder) txnOf(touch int32) *txnlog.Txn { return &o.log.Txns[o.touches[touch].txn] }

// addGiven adds the order that the database reported.
func (o *versionOrder) addGiven() {
	number := map[string]int32{}
	for n := range int32(len(o.met)) {
		number[o.log.FormatValue(o.valueOf(n))] = n
	}
	before := int32(infer.None)
	for _, v := range o.options.Orders[o.log.Keys[o.key]] {
		n, ok := number[v]
		if !ok {
			continue
		}
		if before != infer.None {
			o.addArc(arc{before, n, infer.None, infer.None, given})
		}
		before = n
	}
}

// addWritesAfterReads adds the order of two versions if a transaction read the
// first one and then wrote the second one.
func (o *versionOrder) addWritesAfterReads() {
	for i, x := range o.touches {
		o.addArc(arc{o.numberOf(x.firstMop()), o.numberOf(x.lastMop()), int32(i), int32(i), follows})
	}
}

// addSequential adds the order in which each process read and wrote the
// versions of a key. addSequential skips transactions of unknown outcome,
// because they may take effect at any time, even after their process has
// continued.
func (o *versionOrder) addSequential() {
	latest := map[int32]int32{} // by process: its last touch
	for i := range int32(len(o.touches)) {
		if x := o.txnOf(i); x.Outcome == txnlog.OK {
			if before, ok := latest[x.Process]; ok {
				o.addAfter(before, i, sequential)
			}
			latest[x.Process] = i
		}
	}
}

// addLinearizable adds the order that follows from real time. If a transaction
// had completed before another one was invoked, the second transaction sees the
// same version of a key as the first one, or a newer one. addLinearizable
// visits the transactions in the order of their invocations. `front` lists the
// transactions that had completed before the current invocation. When another
// transaction completes, addLinearizable removes from `front` all transactions
// that had completed before its invocation. The order of the removed
// transactions follows from the order of the remaining ones.
func (o *versionOrder) addLinearizable() {
	begun := make([]int32, len(o.touches))
	for i := range begun {
		begun[i] = int32(i)
	}
	slices.SortFunc(begun, func(a, b int32) int { return cmp.Compare(o.txnOf(a).Invoke, o.txnOf(b).Invoke) })
	front, next := make([]int32, 0, len(begun)), int32(0)
	for _, i := range begun {
		for ; int(next) < len(begun) && o.txnOf(next).Complete != txnlog.Never && o.txnOf(next).Complete < o.txnOf(i).Invoke; next++ {
			if done := o.txnOf(next); done.Outcome == txnlog.OK {
				for len(front) > 0 && o.txnOf(front[0]).Complete < done.Invoke {
					front = front[1:]
				}
				front = append(front, next)
			}
		}
		for _, f := range front {
			o.addAfter(f, i, linearizable)
		}
	}
}

// describeArc explains why one version of an arc came before the other.
func (o *versionOrder) describeArc(a arc) string {
	name := func(touch int32) string { return o.log.Name(o.touches[touch].txn) }
	from, to := o.versionText(a.from), o.versionText(a.to)
	switch a.by {
	case given:
		return fmt.Sprintf("version-order: the database says %s, %s", from, to)
	case follows:
		return fmt.Sprintf("wfr-keys: %s read %s before it wrote %s", name(a.a), from, to)
	case sequential:
		return fmt.Sprintf("sequential-keys: one process met %s in %s and then %s in %s", from, name(a.a), to, name(a.b))
	case linearizable:
		return fmt.Sprintf("linearizable-keys: %s, which met %s, was completed before %s, which met %s, was invoked", name(a.a), from, name(a.b), to)
	}
	return "initial-state: nil comes first"
}

func (o *versionOrder) versionText(version int32) string {
	if v := o.valueOf(version); v != txnlog.Nil {
		return o.log.FormatValue(v)
	}
	return "nil"
}
