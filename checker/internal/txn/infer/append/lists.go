package append

import (
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/txn/infer"
	"github.com/capstan-dev/capstan/checker/internal/txn/txnlog"
	"github.com/capstan-dev/capstan/checker/isolation"
)

// checkLists adds the anomalies of each list: repeated elements, elements that
// nobody appended, versions that follow aborted ones, and reads that contradict
// each other.
func (x *versions) checkLists(f *infer.Finds) {
	for key := range int32(len(x.order)) {
		x.checkLongest(f, key)
	}
	for _, two := range x.backward {
		x.reportMisplaced(f, two, two.earlier)
	}
	for _, two := range x.headless {
		x.reportMisplaced(f, two, two.later)
	}
	garbage := map[*element]bool{}
	x.eachOdd(func(mop int32, m txnlog.Mop) {
		list := x.l.Odd[m.Value]
		f.Add(isolation.IncompatibleOrder, func() infer.Found {
			longest := x.l.Longest[m.Key]
			at := txnlog.CommonPrefix(list, longest)
			return infer.At(x.l, m.Key, []int32{mop, x.longestRead(m.Key)}, list[at], longest[at])
		})
		x.findRepeated(f, m.Key, list, func() int32 { return mop })
		for _, v := range list {
			if e := x.elementOf(m.Key, v); e.odd && e.writer == none && !garbage[e] {
				garbage[e] = true
				f.Add(isolation.GarbageRead, func() infer.Found { return infer.At(x.l, m.Key, []int32{mop}, v) })
			}
		}
	})
}

// checkLongest checks the longest list of a key. A dirty update is a version of a
// successful transaction that follows one of a failed transaction. Between the two,
// there are only versions whose outcome is unknown.
func (x *versions) checkLongest(f *infer.Finds, key int32) {
	if _, twice := x.distinct[key]; twice {
		x.findRepeated(f, key, x.l.Longest[key], func() int32 { return x.longestRead(key) })
	}
	aborted := int32(none)
	for v := x.first[key]; v < x.first[key+1]; v++ {
		switch e := &x.elements[v]; {
		case e.writer == none:
			f.Add(isolation.GarbageRead, func() infer.Found { return infer.At(x.l, key, []int32{x.firstRead(key, v)}, x.valueOf(key, v)) })
		case e.committed != v:
			aborted = v
		case aborted != none && x.hasOutcome(e, txnlog.OK):
			f.Add(isolation.DirtyUpdate, func() infer.Found {
				return infer.At(x.l, key, []int32{e.mop, x.elements[aborted].mop}, x.valueOf(key, aborted), x.valueOf(key, v))
			})
			aborted = none
		}
	}
}

// reportMisplaced reports that a list has the later of two appends, but the earlier one
// does not come before it. `last` is the append with which such a list ends.
func (x *versions) reportMisplaced(f *infer.Finds, two twoAppends, last int32) {
	f.Add(isolation.IncompatibleOrder, func() infer.Found {
		m := x.l.Mops[last]
		read := x.firstRead(m.Key, x.index.Get(m.Key, m.Value))
		return infer.At(x.l, m.Key, []int32{read, two.earlier}, x.l.Mops[two.later].Value, x.l.Mops[two.earlier].Value)
	})
}

// firstRead returns the first read that saw a version.
func (x *versions) firstRead(key, version int32) int32 {
	return int32(slices.IndexFunc(x.l.Mops, func(m txnlog.Mop) bool { return m.Key == key && m.Fun == txnlog.List && x.endOf(m) > version }))
}

// longestRead returns the first read of the longest list of a key.
func (x *versions) longestRead(key int32) int32 {
	return int32(slices.Index(x.l.Mops, txnlog.Mop{Fun: txnlog.List, Key: key, Value: txnlog.Value(len(x.l.Longest[key]))}))
}

func (x *versions) findRepeated(f *infer.Finds, key int32, list []txnlog.Value, read func() int32) {
	seen := map[txnlog.Value]bool{}
	for _, v := range list {
		if seen[v] {
			f.Add(isolation.DuplicateElements, func() infer.Found { return infer.At(x.l, key, []int32{read()}, v) })
			return
		}
		seen[v] = true
	}
}
