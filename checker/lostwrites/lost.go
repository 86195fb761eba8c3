package lostwrites

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/checker"
)

// findLost finds the acknowledged writes of a key that were lost.
func (m *meter) findLost(k *registerHistory) {
	finals := m.finalReads(k)
	known := m.finalStateKnown(k, finals)
	acked := false
	for i := range k.versions {
		acked = acked || k.versions[i].sets == 1 && k.versions[i].ack < never
	}
	if !acked {
		return
	}
	if !known {
		m.r.Unsettled++
	}
	oldest, newest := never, time.Duration(-1)
	for _, l := range finals {
		f := never // when the value was certainly written; never if it is ambiguous
		if v := &k.versions[l.value]; v.isSingle() {
			f = v.visibleAt
		}
		oldest, newest = min(oldest, f), max(newest, f)
	}
	returned := map[int32]bool{}
	for _, l := range finals {
		returned[l.value] = true
	}
	line := k.casLineage(finals, known)
	hint := k.findMissedValues()
	for i := range k.versions {
		v := &k.versions[i]
		if v.sets != 1 || v.ack == never {
			continue
		}
		link, jumped := line.replacedOlder(v)
		switch {
		case known && !returned[int32(i)] && newest < v.call:
			v.isLost = true
			m.recordLoss(k, v, int32(i), func() (string, []int32) { return m.describeFinalReads(k, finals) })
		case known && jumped && !line.has[int32(i)]:
			v.isLost = true
			m.recordLoss(k, v, int32(i), func() (string, []int32) { return m.describeLineage(k, link, finals[0]) })
		case !returned[int32(i)] && len(finals) > 0 && oldest < v.call, hint.wasMissed(k, v, int32(i)):
			m.groupAt(v.place).Possible.Lost++
		}
		if v.last < 0 && !v.isLost {
			m.r.Unseen = append(m.r.Unseen, m.Pair(k.key, int(v.op)).Invoke.Index)
		}
	}
}

// finalReads returns the final reads of a key. If the history does not name
// nodes, finalReads returns only the last final read of each value.
func (m *meter) finalReads(k *registerHistory) []observation {
	var out []observation
	position := map[int32]int{} // by node or value
	for _, l := range k.observations {
		if !l.final || !m.withoutNodes() && int(l.node) == len(m.nodes) {
			continue
		}
		of := l.node
		if m.withoutNodes() {
			of = l.value
		}
		at, known := position[of]
		switch {
		case !known:
			position[of] = len(out)
			out = append(out, l)
		case out[at].end <= l.end:
			out[at] = l
		}
	}
	return out
}

func (m *meter) finalStateKnown(k *registerHistory, finals []observation) bool {
	if len(finals) == 0 || !m.withoutNodes() && len(finals) < len(m.readable) {
		return false
	}
	return !slices.ContainsFunc(finals, func(l observation) bool { return !k.versions[l.value].isSingle() })
}

// lineage holds the cas operations that led to the final value.
type lineage struct {
	// The field links lists these cas operations in the order of their
	// invocations.
	links []link
	has   map[int32]bool
}

type link struct {
	value, from     int32
	call, visibleAt time.Duration // when the cas was invoked, and when the value that it replaced was certainly written
	best            int           // the link with the smallest visibleAt, of this one and the later ones
}

// casLineage returns the cas operations that led to the value which all final
// reads returned.
func (k *registerHistory) casLineage(finals []observation, known bool) lineage {
	l := lineage{has: map[int32]bool{}}
	if !known || slices.ContainsFunc(finals, func(x observation) bool { return x.value != finals[0].value }) {
		return l
	}
	for n := finals[0].value; !l.has[n]; {
		l.has[n] = true
		v := &k.versions[n]
		if !v.isSingle() || v.from < 0 || !k.versions[v.from].isSingle() {
			break
		}
		l.links = append(l.links, link{value: n, from: v.from, call: v.call, visibleAt: k.versions[v.from].visibleAt})
		n = v.from
	}
	slices.SortFunc(l.links, func(a, b link) int { return cmp.Compare(a.call, b.call) })
	for i := len(l.links) - 1; i >= 0; i-- {
		l.links[i].best = i
		if i+1 < len(l.links) {
			if b := l.links[i+1].best; l.links[b].visibleAt < l.links[i].visibleAt {
				l.links[i].best = b
			}
		}
	}
	return l
}

// replacedOlder returns a cas that should have found v or a newer value, but
// replaced an older one. This cas was invoked after v was acknowledged.
func (l *lineage) replacedOlder(v *version) (link, bool) {
	i, _ := slices.BinarySearchFunc(l.links, v.ack, func(x link, ack time.Duration) int { return cmp.Compare(x.call, ack+1) })
	if i == len(l.links) {
		return link{}, false
	}
	x := l.links[l.links[i].best]
	return x, x.visibleAt < v.call
}

// missedValueSearch is a search for operations that had to return or find a
// value, but did not.
type missedValueSearch struct {
	updates      []update        // sorted by visibleAt
	first        []earliestCalls // by update: the earliest invocations among this one and the later ones
	observations []observation   // reads of values that were written once, sorted by begin; without reads that returned before the write was invoked
	end          []time.Duration
	older        []time.Duration // the smallest visibleAt of a value that this cas or a later one replaced
}

// earliestCalls holds two updates with different values: the ones that were
// invoked first.
type earliestCalls struct {
	call  [2]time.Duration
	value int32 // the value of the update that was invoked first
}

func (t *earliestCalls) add(call time.Duration, value int32) {
	switch {
	case call < t.call[0]:
		if value != t.value {
			t.call[1] = t.call[0]
		}
		t.call[0], t.value = call, value
	case value != t.value:
		t.call[1] = min(t.call[1], call)
	}
}

// earliestExcept returns the time of the earliest invocation of an update with
// another value than v.
func (t *earliestCalls) earliestExcept(v int32) time.Duration {
	if t.value == v {
		return t.call[1]
	}
	return t.call[0]
}

func (k *registerHistory) findMissedValues() missedValueSearch {
	m := missedValueSearch{updates: slices.Clone(k.updates)}
	slices.SortFunc(m.updates, func(a, b update) int { return cmp.Compare(a.visibleAt, b.visibleAt) })
	m.first = make([]earliestCalls, len(m.updates)+1)
	m.first[len(m.updates)] = earliestCalls{[2]time.Duration{never, never}, -1}
	for i := len(m.updates) - 1; i >= 0; i-- {
		m.first[i] = m.first[i+1]
		m.first[i].add(m.updates[i].call, m.updates[i].value)
	}
	for _, l := range k.observations {
		if v := &k.versions[l.value]; v.isSingle() && v.call <= l.end {
			m.observations = append(m.observations, l)
		}
	}
	slices.SortFunc(m.observations, func(a, b observation) int { return cmp.Compare(a.begin, b.begin) })
	m.end = make([]time.Duration, len(m.observations)+1)
	m.older = make([]time.Duration, len(m.observations)+1)
	m.end[len(m.observations)], m.older[len(m.observations)] = never, never
	for i := len(m.observations) - 1; i >= 0; i-- {
		l := m.observations[i]
		m.end[i], m.older[i] = min(m.end[i+1], l.end), m.older[i+1]
		if l.cas {
			m.older[i] = min(m.older[i], k.versions[l.value].visibleAt)
		}
	}
	return m
}

// wasMissed reports whether the value v was possibly lost. A value was possibly
// lost if a read or a cas did not see it, although this read or cas came after
// all operations that returned or found the value. The package comment has the
// exact conditions.
func (m *missedValueSearch) wasMissed(k *registerHistory, v *version, n int32) bool {
	after := max(v.ack, v.last)
	from, _ := slices.BinarySearchFunc(m.observations, after, func(l observation, t time.Duration) int { return cmp.Compare(l.begin, t+1) })
	if m.older[from] < v.call {
		return true
	}
	i, _ := slices.BinarySearchFunc(m.updates, v.call, func(u update, t time.Duration) int { return cmp.Compare(u.visibleAt, t) })
	return m.end[from] < m.first[i].earliestExcept(n)
}

// recordLoss counts a lost write. Only the earliest losses get an explanation.
func (m *meter) recordLoss(k *registerHistory, v *version, n int32, why func() (string, []int32)) {
	m.groupAt(v.place).Lost++
	m.r.Lost = append(m.r.Lost, m.Pair(k.key, int(v.op)).Invoke.Index)
	if !m.wouldKeep(Lost, v.ack) {
		return
	}
	p := m.Pair(k.key, int(v.op))
	text, ops := why()
	m.addFinding(Finding{Kind: Lost, Key: m.Keys[k.key], Value: k.names.Text(n), At: v.ack,
		Events: m.eventIndexes(k.key, append(ops, v.op)),
		Text:   fmt.Sprintf("the %s of %s by %s was acknowledged at %s and is lost: %s", p.F(), k.names.Text(n), checker.DescribeProcess(p.Invoke), checker.FormatTime(v.ack), text),
	}, v.place)
}

// maxListed is the maximum number of final reads that a witness lists.
const maxListed = 9

// describeFinalReads lists the values that the final reads returned instead of
// the lost value. describeFinalReads also returns the operations that prove
// that these values are older.
func (m *meter) describeFinalReads(k *registerHistory, finals []observation) (string, []int32) {
	var parts []string
	var ops []int32
	for _, l := range finals[:min(len(finals), maxListed)] {
		ops = append(ops, l.op, k.versions[l.value].op, k.firstWitness(l.value))
		e := m.Pair(k.key, int(l.op)).Invoke
		parts = append(parts, fmt.Sprintf("%s to %s at %s", k.names.Text(l.value), checker.DescribeProcess(e), checker.FormatTime(l.end)))
	}
	return fmt.Sprintf("after the cluster had settled, every node still returned an older value: %s", strings.Join(parts, ", ")), ops
}

func (m *meter) describeLineage(k *registerHistory, x link, final observation) (string, []int32) {
	v := &k.versions[x.value]
	e := m.Pair(k.key, int(v.op)).Invoke
	ops := []int32{v.op, final.op, k.firstWitness(x.value), k.firstWitness(x.from), k.versions[x.from].op}
	return fmt.Sprintf("the compare-and-set from %s to %s by %s, invoked at %s, replaced an older value; it led to %s, which the last reads returned",
		k.names.Text(x.from), k.names.Text(x.value), checker.DescribeProcess(e), checker.FormatTime(v.call), k.names.Text(final.value)), ops
}

// firstWitness returns the operation that ended first, of those that wrote,
// returned or found a value.
func (k *registerHistory) firstWitness(n int32) int32 {
	v := &k.versions[n]
	for _, l := range k.observations {
		if l.value == n && l.end == v.visibleAt {
			return l.op
		}
	}
	return v.op
}

// eventIndexes returns the indexes of the events of some calls. eventIndexes
// skips the number -1, which means that there is no call.
func (m *meter) eventIndexes(key int, ops []int32) []int {
	var out []int
	for _, op := range ops {
		if op < 0 {
			continue
		}
		p := m.Pair(key, int(op))
		out = append(out, p.Invoke.Index)
		if p.Complete != nil {
			out = append(out, p.Complete.Index)
		}
	}
	return out
}
