package lostwrites

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/finalread"
	"github.com/capstan-dev/capstan/internal/humanize"
)

func (v *version) isAcknowledged() bool { return v.Sets == 1 && v.ack < never }

// findLost finds the acknowledged writes of a register that were lost. A final read
// holds a write unless it returned an older value.
func (k *registerMeter) findLost() {
	if !slices.ContainsFunc(k.versions, func(v version) bool { return v.isAcknowledged() }) {
		return
	}
	var reads, finals []observation
	var ops []int32
	for _, l := range k.observations[k.firstAfter(k.quiet.At):] { // registers go by times alone
		if !l.CAS {
			reads, ops = append(reads, l), append(ops, l.Op)
		}
	}
	end, last := k.endOf(ops)
	var visible []time.Duration // of the values of the final reads, if they are single
	returned := map[int32]bool{}
	for _, i := range end.Finals {
		finals, returned[reads[i].Value] = append(finals, reads[i]), true
		if v := &k.versions[reads[i].Value]; v.IsSingle() {
			visible = append(visible, v.VisibleAt)
		}
	}
	slices.Sort(visible)
	known := end.IsKnown() && len(visible) == len(finals)
	k.countKey(known)
	var line lineage
	if known && len(returned) == 1 {
		line = k.lineageOf(finals[0].Value)
	}
	k.prepareMissed()
	for i := range k.versions {
		v := &k.versions[i]
		if !v.isAcknowledged() {
			continue
		}
		older, _ := slices.BinarySearch(visible, v.Call)
		isLost := true
		if !returned[v.value] && end.FateOf(len(finals)-older, v.last >= last.At) == finalread.Lost {
			k.count(lost, &v.write, func() (string, []int32) { return k.describeFinalReads(reads, finals) })
		} else if cas := line.ignoring(v); cas != nil {
			k.count(lost, &v.write, func() (string, []int32) { return k.describeLineage(cas, finals[0]) })
		} else {
			isLost = false
			if !returned[v.value] && older > 0 || k.wasMissed(v) {
				k.count(lost, &v.write, nil)
			}
		}
		k.countAcknowledged(&v.write, v.last >= 0, isLost)
	}
}

// firstAfter returns the position of the first observation that began after a time.
func (k *registerMeter) firstAfter(t time.Duration) int {
	return sort.Search(len(k.observations), func(i int) bool { return k.observations[i].Begin > t })
}

// lineage holds the cas operations that led to a value, in the order of their invocations.
type lineage struct {
	links []link
	has   map[int32]bool // the values on the way
}

type link struct {
	call time.Duration
	// Of this cas and the later ones, the one that wrote `to` replaced the value that was
	// visible first, which is `from`.
	from, to *version
}

func (k *registerMeter) lineageOf(n int32) lineage {
	l := lineage{has: map[int32]bool{}}
	for ; !l.has[n]; n = k.versions[n].From {
		l.has[n] = true
		v := &k.versions[n]
		if !v.IsSingle() || v.From < 0 || !k.versions[v.From].IsSingle() {
			break
		}
		l.links = append(l.links, link{v.Call, &k.versions[v.From], v})
	}
	slices.SortFunc(l.links, func(a, b link) int { return cmp.Compare(a.call, b.call) })
	for i := len(l.links) - 2; i >= 0; i-- {
		if x, next := &l.links[i], l.links[i+1]; next.from.VisibleAt < x.from.VisibleAt {
			x.from, x.to = next.from, next.to
		}
	}
	return l
}

// ignoring returns the value of a cas that was invoked after v was acknowledged, but
// replaced an older value. It returns nil if there is none, or if v is in the lineage.
func (l *lineage) ignoring(v *version) *version {
	i := sort.Search(len(l.links), func(i int) bool { return l.links[i].call > v.ack })
	if i == len(l.links) || l.has[v.value] || !l.links[i].from.OlderThan(&v.Version) {
		return nil
	}
	return l.links[i].to
}

// missedValueSearch finds operations that had to return or find a value, but did not. It
// uses only observations of single values that did not end before their write was invoked.
type missedValueSearch struct {
	// By observation, for this one and the later ones: their earliest end, and the earliest
	// time when a value was visible that a cas among them replaced.
	end, replaced []time.Duration
	// By write: the latest time when this one or an earlier one became visible.
	visible []time.Duration
}

func (k *registerMeter) prepareMissed() {
	s, n := &k.missed, len(k.observations)
	s.end, s.replaced, s.visible = slices.Grow(s.end[:0], n+1)[:n+1], slices.Grow(s.replaced[:0], n+1)[:n+1], s.visible[:0]
	s.end[n], s.replaced[n] = never, never
	for i, l := range slices.Backward(k.observations) {
		s.end[i], s.replaced[i] = s.end[i+1], s.replaced[i+1]
		if v := &k.versions[l.Value]; v.IsSingle() && v.Call <= l.End {
			s.end[i] = min(s.end[i], l.End)
			if l.CAS {
				s.replaced[i] = min(s.replaced[i], v.VisibleAt)
			}
		}
	}
	latest := -never
	for i := range k.writes {
		latest = max(latest, k.visibleAt(i))
		s.visible = append(s.visible, latest)
	}
}

// visibleAt returns when one of the writes had certainly taken effect.
func (k *registerMeter) visibleAt(write int) time.Duration {
	w := k.writes[write]
	if v := &k.versions[w.Value]; v.IsSingle() {
		return v.VisibleAt
	}
	if p := k.call(w.Op); p.Outcome() == history.OK {
		return p.Complete.Time
	}
	return never
}

// wasMissed reports whether a read or a cas did not see v, although it came after all
// operations that did. The package comment has the exact conditions, as "possibly lost".
func (k *registerMeter) wasMissed(v *version) bool {
	from := k.firstAfter(max(v.ack, v.last))
	if k.missed.replaced[from] < v.Call {
		return true
	}
	for i, _ := slices.BinarySearch(k.missed.visible, v.Call); i < len(k.writes); i++ {
		if w := k.writes[i]; w.Value != v.value && k.visibleAt(i) >= v.Call { // the first that may have replaced v
			return k.missed.end[from] < k.call(w.Op).Invoke.Time
		}
	}
	return k.missed.end[from] < never
}

// describeFinalReads lists the last final read of each node, or of each value if there are
// no nodes, in the order in which these were first read after the key was quiet. It also
// returns the operations that prove that their values are older.
func (k *registerMeter) describeFinalReads(reads, finals []observation) (string, []int32) {
	of := func(l observation) string {
		if len(k.nodes) == 0 {
			return k.names.Text(l.Value)
		}
		return k.call(l.Op).Invoke.Node
	}
	last := map[string]observation{}
	for _, l := range finals {
		last[of(l)] = l
	}
	var parts []string
	var ops []int32
	for _, read := range reads {
		if l, waiting := last[of(read)]; waiting && len(parts) < maxListed {
			delete(last, of(read))
			v := &k.versions[l.Value]
			ops = append(ops, l.Op, v.op, k.firstWitness(v))
			parts = append(parts, fmt.Sprintf("%s to %s at %s", k.names.Text(l.Value), k.who(l.Op), humanize.Time(l.End)))
		}
	}
	return "after the cluster had settled, every node still returned an older value: " + strings.Join(parts, ", "), ops
}

func (k *registerMeter) describeLineage(to *version, final observation) (string, []int32) {
	from := &k.versions[to.From]
	text := fmt.Sprintf("the compare-and-set from %s to %s by %s, invoked at %s, replaced an older value; it led to %s, which the last reads returned",
		k.names.Text(from.value), k.names.Text(to.value), k.who(to.op), humanize.Time(to.Call), k.names.Text(final.Value))
	return text, []int32{to.op, final.Op, k.firstWitness(to), k.firstWitness(from), from.op}
}
