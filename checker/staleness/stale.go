// Package staleness measures how old the values are that reads returned. For
// each read of a register, the package computes how old the returned value
// certainly was: how long ago a newer value had replaced it, and how many newer
// versions there were. The true age may be higher. The result holds for every
// possible order of concurrent operations. The package gives no verdict.
//
// The package uses these definitions, for values that were written only once.
// The initial value counts as written.
//
//   - Of the operations that wrote or returned a value, take the one that ended
//     first. The end of this operation is the time f. The value is visible from
//     f on.
//   - A value is certainly replaced at the time T. To find T, take all values
//     whose write was invoked after f. T is the time when the first of these
//     values became visible.
//   - A read is stale if it was invoked after its value was certainly replaced.
//     The age of a stale read is the time from T to the invocation of the read.
//   - A read is k versions behind if k other values were written between its
//     value and the read. A value counts if its write was invoked after f, and
//     if it was visible before the read was invoked.
//
// For example, write(1) returned at 1 s. write(2) was invoked at 2 s and
// returned at 3 s. A read that was invoked at 5 s and returned 1 is stale. The
// age of this read is 2 s, and the read is one version behind.
//
// The greatest age is the smallest Delta for which the history may be
// Delta-atomic (Golab, Li, Shah, PODC 2011). If the greatest number of versions
// is k, the history is not k-atomic, nor atomic for any smaller number (Aiyer,
// Alvisi, Bazzi, DISC 2005).
package staleness

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/capstan-dev/capstan/checker/phase"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

// Options describes the history.
type Options struct {
	// Init is the initial value as JSON. If Init is empty, there is no value at
	// first, and reads return null.
	Init json.RawMessage
	// IgnoreNilReads leaves out reads that returned null.
	IgnoreNilReads bool
	// Level is the consistency level of the clients' requests. Level is empty
	// if the clients used several levels.
	Level string
}

// Report is the measured staleness of a history.
type Report struct {
	// Level is the field Level of the Options.
	Level string `json:"level,omitempty"`
	// All covers all reads. Groups contains separate figures for the reads of
	// each node, side and phase.
	All    Group   `json:"all"`
	Groups []Group `json:"groups"`
	// Ambiguous is the number of reads whose value was written several times.
	// Orphans is the number of reads whose value nobody wrote. The other
	// figures include neither ambiguous nor orphaned reads.
	Ambiguous int `json:"ambiguous"`
	Orphans   int `json:"orphans"`
	// Delta is the greatest age. The history is not Delta-atomic for any
	// smaller value.
	Delta time.Duration `json:"delta_ns"`
	// NotAtomic is the greatest k for which the history is certainly not k-atomic.
	NotAtomic int `json:"not_k_atomic"`
	// Timeless is true if the history has no times. Then the ages mean nothing.
	Timeless bool `json:"timeless,omitempty"`
	// Worst lists the stale reads with the greatest ages.
	Worst []Read `json:"worst"`
	// Stale lists the indexes of the invocations of all stale reads.
	Stale history.Indexes `json:"stale_events,omitempty"`
}

// These are the properties by which reads are grouped.
const (
	ByNode  = "node"
	BySide  = "side"
	ByPhase = "phase"
)

// Group holds the figures for the reads that share a property.
type Group struct {
	By    string `json:"by,omitempty"`
	Name  string `json:"name,omitempty"`
	Reads int    `json:"reads"`
	Stale int    `json:"stale"`
	// Age and Versions describe only the stale reads.
	Age      Ages   `json:"age"`
	Versions Counts `json:"versions"`
}

// Ages holds quantiles of the ages of stale reads, by the nearest-rank method.
type Ages struct {
	P50 time.Duration `json:"p50_ns"`
	P90 time.Duration `json:"p90_ns"`
	P99 time.Duration `json:"p99_ns"`
	Max time.Duration `json:"max_ns"`
}

// Counts holds quantiles of how many versions the stale reads were behind, by
// the nearest-rank method.
type Counts struct {
	P50 int `json:"p50"`
	P99 int `json:"p99"`
	Max int `json:"max"`
}

// Read describes one stale read.
type Read struct {
	Key      string        `json:"key,omitempty"`
	Node     string        `json:"node,omitempty"`
	Value    string        `json:"value"`
	Event    int           `json:"event"` // index of the invocation
	At       time.Duration `json:"at_ns"`
	Age      time.Duration `json:"age_ns"`
	Versions int           `json:"versions"`
}

const maxWorst = 10

// Measure returns the report for a history, in O(n log n). ok is false if the
// history has other operations than read, write and cas. Measure returns the
// errors of history.NewTable.
func Measure(ctx context.Context, h *history.History, o Options) (r Report, ok bool, err error) {
	if history.CompletionOnly(h) || !Registers(h) {
		return r, false, nil
	}
	t, err := history.NewTable(h)
	if err != nil {
		return r, false, fmt.Errorf("measure staleness: %w", err)
	}
	m := meter{Table: t, o: o, timeline: phase.Divide(h), groups: map[scope]*samples{}}
	for key := range t.Keys {
		m.measureKey(key)
		if err := ctx.Err(); err != nil {
			return r, false, err
		}
	}
	m.r.Level = o.Level
	m.r.Timeless = h.Timeless()
	return m.report(), true, nil
}

// Registers reports whether all operations are read, write or cas.
func Registers(h *history.History) bool {
	reads, sets := false, false
	for i := range h.Events {
		e := &h.Events[i]
		if e.Process < 0 {
			continue
		}
		switch e.F {
		case "read":
			reads = true
		case "write", "cas":
			sets = true
		default:
			return false
		}
	}
	return reads && sets
}

type scope struct{ by, name string }

type samples struct {
	reads    int
	ages     []time.Duration
	versions []int32
}

type meter struct {
	*history.Table
	o        Options
	timeline *phase.Timeline
	r        Report
	all      samples
	groups   map[scope]*samples
	worst    []Read
}

// observation is one read, with its value.
type observation struct {
	value int32
	begin time.Duration
	event *history.Event // the invocation of the read
}

// version holds the known facts about one value.
type version struct {
	call       time.Duration // when the write of this value was invoked
	visibleAt  time.Duration // when the value was certainly visible: f in the package comment
	sets       int           // number of operations that wrote the value
	replacedAt time.Duration // when the value was certainly replaced: T in the package comment
}

const never = history.Forever

// registerHistory holds the values and reads of one key.
type registerHistory struct {
	names        *jsonvalue.Names
	versions     []version
	observations []observation
}

func (k *registerHistory) versionOf(v json.RawMessage) (int32, *version) {
	n := k.names.NumberOf(v)
	for int(n) >= len(k.versions) {
		k.versions = append(k.versions, version{call: never, visibleAt: never, replacedAt: never})
	}
	return n, &k.versions[n]
}

func (m *meter) measureKey(key int) {
	half := m.Len(key)/2 + 16
	k := &registerHistory{names: jsonvalue.NamesFor(half), versions: make([]version, 0, half), observations: make([]observation, 0, half)}
	k.versionOf(nil)
	init, v := k.versionOf(m.o.Init)
	v.sets, v.call, v.visibleAt = 1, -1, -1
	for i := range m.Len(key) {
		m.recordCall(k, key, m.Pair(key, i), init)
	}
	k.findReplaced()
	behind := k.versionsBehind()
	for i, l := range k.observations {
		m.countRead(key, k, l, behind[i])
	}
}

// recordCall records the value that an operation wrote. For a read, recordCall
// records the value that was returned. For a cas, recordCall also records the
// old value, which the cas found.
func (m *meter) recordCall(k *registerHistory, key int, p history.Pair, init int32) {
	end := never
	if p.Answered() {
		end = p.Complete.Time
	}
	old, new, pair := history.SplitPair(m.Value(key, p.Invoke))
	switch {
	case p.F() == "read":
		if p.Answered() {
			m.recordRead(k, m.Value(key, p.Complete), p, end)
		}
	case p.Outcome() == history.Fail:
	case p.F() == "write":
		k.write(m.Value(key, p.Invoke), p, end)
	case pair:
		k.write(new, p, end)
		_, v := k.versionOf(old)
		v.visibleAt = min(v.visibleAt, end) // the old value was visible at the latest when the cas ended
	}
}

func (k *registerHistory) write(v json.RawMessage, p history.Pair, end time.Duration) {
	_, x := k.versionOf(v)
	x.sets++
	x.call, x.visibleAt = min(x.call, p.Invoke.Time), min(x.visibleAt, end)
}

func (m *meter) recordRead(k *registerHistory, v json.RawMessage, p history.Pair, end time.Duration) {
	n, x := k.versionOf(v)
	if n == 0 && m.o.IgnoreNilReads {
		return
	}
	x.visibleAt = min(x.visibleAt, end)
	k.observations = append(k.observations, observation{n, p.Invoke.Time, p.Invoke})
}

// findReplaced finds out when each value was certainly replaced.
func (k *registerHistory) findReplaced() {
	type mark struct{ call, there time.Duration }
	var later []mark
	for i := range k.versions {
		if v := &k.versions[i]; v.sets == 1 {
			later = append(later, mark{v.call, v.visibleAt})
		}
	}
	slices.SortFunc(later, func(a, b mark) int { return cmp.Compare(a.call, b.call) })
	for i := len(later) - 2; i >= 0; i-- {
		later[i].there = min(later[i].there, later[i+1].there)
	}
	for i := range k.versions {
		v := &k.versions[i]
		at := sort.Search(len(later), func(i int) bool { return later[i].call > v.visibleAt })
		if at < len(later) {
			v.replacedAt = later[at].there
		}
	}
}

// versionsBehind returns, for each stale read, how many versions it is behind.
// versionsBehind visits the reads in the order of their invocations, and counts
// with a Fenwick tree.
func (k *registerHistory) versionsBehind() []int32 {
	out := make([]int32, len(k.observations))
	var stale []int32
	for i, l := range k.observations {
		if v := &k.versions[l.value]; v.sets == 1 && v.replacedAt < l.begin {
			stale = append(stale, int32(i))
		}
	}
	if len(stale) == 0 {
		return out
	}
	var calls []time.Duration // sorted, to find the position of each call
	var byThere []int32
	for i := range k.versions {
		if v := &k.versions[i]; v.sets == 1 {
			calls = append(calls, v.call)
			byThere = append(byThere, int32(i))
		}
	}
	slices.Sort(calls)
	slices.SortFunc(byThere, func(a, b int32) int { return cmp.Compare(k.versions[a].visibleAt, k.versions[b].visibleAt) })
	slices.SortFunc(stale, func(a, b int32) int { return cmp.Compare(k.observations[a].begin, k.observations[b].begin) })
	tree := make(fenwick, len(calls)+1)
	next := 0
	for _, i := range stale {
		l := k.observations[i]
		for ; next < len(byThere) && k.versions[byThere[next]].visibleAt < l.begin; next++ {
			at, _ := slices.BinarySearch(calls, k.versions[byThere[next]].call)
			tree.add(at)
		}
		before, _ := slices.BinarySearch(calls, k.versions[l.value].visibleAt+1)
		out[i] = int32(next) - tree.countBelow(before)
	}
	return out
}

// fenwick is a tree that can quickly count the entries up to a position.
type fenwick []int32

func (f fenwick) add(at int) {
	for at++; at < len(f); at += at & -at {
		f[at]++
	}
}

// countBelow returns the number of entries at positions below `at`.
func (f fenwick) countBelow(at int) (n int32) {
	for ; at > 0; at -= at & -at {
		n += f[at]
	}
	return n
}

func (m *meter) countRead(key int, k *registerHistory, l observation, versions int32) {
	v := &k.versions[l.value]
	switch {
	case v.sets == 0:
		m.r.Orphans++
		return
	case v.sets > 1:
		m.r.Ambiguous++
		return
	}
	age := max(0, l.begin-v.replacedAt)
	in := m.timeline.PhaseAt(l.begin)
	node := l.event.Node
	m.all.record(age, versions)
	m.group(ByPhase, m.timeline.Phases[in].Stage).record(age, versions)
	if node != "" {
		m.group(ByNode, node).record(age, versions)
	}
	if side := m.timeline.SideOf(in, node); side != "all" {
		m.group(BySide, side).record(age, versions)
	}
	if age > 0 {
		m.r.Stale = append(m.r.Stale, l.event.Index)
	}
	if age == 0 || len(m.worst) == maxWorst && age <= m.worst[maxWorst-1].Age {
		return
	}
	m.worst = append(m.worst, Read{Key: m.Keys[key], Node: node, Value: k.names.Text(l.value), Event: l.event.Index, At: l.begin, Age: age, Versions: int(versions)})
	slices.SortStableFunc(m.worst, func(a, b Read) int { return cmp.Compare(b.Age, a.Age) })
	m.worst = m.worst[:min(len(m.worst), maxWorst)]
}

func (m *meter) group(by, name string) *samples {
	s := m.groups[scope{by, name}]
	if s == nil {
		s = &samples{}
		m.groups[scope{by, name}] = s
	}
	return s
}

func (s *samples) record(age time.Duration, versions int32) {
	s.reads++
	if age > 0 {
		s.ages, s.versions = append(s.ages, age), append(s.versions, versions)
	}
}

func (m *meter) report() Report {
	m.r.Stale.Sort()
	m.r.All = m.all.group(scope{})
	m.r.Groups, m.r.Worst = []Group{}, m.worst
	if m.worst == nil {
		m.r.Worst = []Read{}
	}
	for s, g := range m.groups {
		m.r.Groups = append(m.r.Groups, g.group(s))
	}
	order := map[string]int{ByPhase: 0, BySide: 1, ByNode: 2, phase.Before: -3, phase.During: -2, phase.After: -1}
	slices.SortFunc(m.r.Groups, func(a, b Group) int {
		return cmp.Or(cmp.Compare(order[a.By], order[b.By]), cmp.Compare(order[a.Name], order[b.Name]), cmp.Compare(a.Name, b.Name))
	})
	m.r.Delta, m.r.NotAtomic = m.r.All.Age.Max, m.r.All.Versions.Max
	return m.r
}

func (s *samples) group(at scope) Group {
	g := Group{By: at.by, Name: at.name, Reads: s.reads, Stale: len(s.ages)}
	if g.Stale == 0 {
		return g
	}
	slices.Sort(s.ages)
	slices.Sort(s.versions)
	rank := func(per100 int) int { return (g.Stale*per100+99)/100 - 1 }
	g.Age = Ages{s.ages[rank(50)], s.ages[rank(90)], s.ages[rank(99)], s.ages[g.Stale-1]}
	g.Versions = Counts{int(s.versions[rank(50)]), int(s.versions[rank(99)]), int(s.versions[g.Stale-1])}
	return g
}
