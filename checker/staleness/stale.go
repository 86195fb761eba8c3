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

	"github.com/capstan-dev/capstan/checker/internal/place"
	"github.com/capstan-dev/capstan/checker/internal/versions"
	"github.com/capstan-dev/capstan/history"
)

// Options describes the history.
type Options struct {
	// Init is the initial value as JSON. If Init is empty, there is no value at
	// first, and reads return null.
	Init json.RawMessage
	// IgnoreNilReads leaves out reads that returned null.
	IgnoreNilReads bool
	// Deprecated: Use IgnoreNilReads.
	NilSaysNothing bool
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

// These are the properties by which reads are grouped. A fault lasts from the beginning of
// its injection to the end of its heal.
const (
	ByNode  = place.ByNode
	BySide  = place.BySide
	ByPhase = place.ByPhase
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
	m := meter{Table: t, o: o, places: place.NewIndex[samples](h), r: Report{Level: o.Level, Timeless: h.Timeless(), Groups: []Group{}, Worst: []Read{}}}
	for key := range t.Keys {
		m.measureKey(ctx, key)
		if err := ctx.Err(); err != nil {
			return r, false, err
		}
	}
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

type samples struct {
	reads    int
	ages     []time.Duration
	versions []int32
}

type meter struct {
	*history.Table
	o      Options
	places *place.Index[samples]
	r      Report
}

// register holds the values and reads of one key.
type register struct {
	*versions.Register
	replacedAt []time.Duration // by value: T in the package comment
}

func (m *meter) measureKey(ctx context.Context, key int) {
	k := register{Register: versions.Read(ctx, m.Table, key, m.o.Init, m.o.IgnoreNilReads || m.o.NilSaysNothing)}
	k.replacedAt = k.ReplacedAt()
	k.Observations = slices.DeleteFunc(k.Observations, func(l versions.Observation) bool { return l.CAS })
	for i, behind := range k.versionsBehind() {
		m.countRead(key, k, k.Observations[i], behind)
	}
}

// versionsBehind returns, for each stale read, how many versions it is behind.
// versionsBehind visits the reads in the order of their invocations, and counts
// with a Fenwick tree.
func (k register) versionsBehind() []int32 {
	out := make([]int32, len(k.Observations))
	var stale []int32
	for i, l := range k.Observations {
		if k.replacedAt[l.Value] < l.Begin {
			stale = append(stale, int32(i))
		}
	}
	if len(stale) == 0 {
		return out
	}
	var calls []time.Duration // sorted, to find the position of each call
	var byThere []int32
	for i := range k.Versions {
		if v := &k.Versions[i]; v.Sets == 1 {
			calls = append(calls, v.Call)
			byThere = append(byThere, int32(i))
		}
	}
	slices.Sort(calls)
	slices.SortFunc(byThere, func(a, b int32) int { return cmp.Compare(k.Versions[a].VisibleAt, k.Versions[b].VisibleAt) })
	slices.SortFunc(stale, func(a, b int32) int { return cmp.Compare(k.Observations[a].Begin, k.Observations[b].Begin) })
	tree := make(fenwick, len(calls)+1)
	next := 0
	for _, i := range stale {
		l := k.Observations[i]
		for ; next < len(byThere) && k.Versions[byThere[next]].VisibleAt < l.Begin; next++ {
			at, _ := slices.BinarySearch(calls, k.Versions[byThere[next]].Call)
			tree.add(at)
		}
		before, _ := slices.BinarySearch(calls, k.Versions[l.Value].VisibleAt+1)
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

func (m *meter) countRead(key int, k register, l versions.Observation, behind int32) {
	v := &k.Versions[l.Value]
	switch {
	case v.Sets == 0:
		m.r.Orphans++
		return
	case v.Sets > 1:
		m.r.Ambiguous++
		return
	}
	event := m.Pair(key, int(l.Op)).Invoke
	s := &m.places.At(l.Begin, event.Node).Figures
	s.reads++
	if k.replacedAt[l.Value] >= l.Begin {
		return
	}
	age := l.Begin - k.replacedAt[l.Value]
	s.ages, s.versions = append(s.ages, age), append(s.versions, behind)
	m.r.Stale = append(m.r.Stale, event.Index)
	if at := sort.Search(len(m.r.Worst), func(i int) bool { return m.r.Worst[i].Age < age }); at < maxWorst {
		read := Read{Key: m.Keys[key], Node: event.Node, Value: k.Names.Text(l.Value), Event: event.Index, At: l.Begin, Age: age, Versions: int(behind)}
		m.r.Worst = slices.Insert(m.r.Worst[:min(len(m.r.Worst), maxWorst-1)], at, read)
	}
}

func (m *meter) report() Report {
	m.r.Stale.Sort()
	var all []*samples
	for _, g := range m.places.Groups() {
		if g.By == ByPhase {
			all = append(all, g.Parts...)
		}
		if g.By != place.ByFault && (g.By != BySide || g.Name != "all") {
			m.r.Groups = append(m.r.Groups, groupOf(g.By, g.Name, g.Parts))
		}
	}
	m.r.All = groupOf("", "", all)
	m.r.Delta, m.r.NotAtomic = m.r.All.Age.Max, m.r.All.Versions.Max
	return m.r
}

func groupOf(by, name string, parts []*samples) Group {
	var s samples
	for _, p := range parts {
		s = samples{s.reads + p.reads, append(s.ages, p.ages...), append(s.versions, p.versions...)}
	}
	g := Group{By: by, Name: name, Reads: s.reads, Stale: len(s.ages)}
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
