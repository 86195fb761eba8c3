package lostwrites

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/capstan-dev/capstan/internal/humanize"
)

// findReturned finds values that were returned again after they had been replaced. A
// finding is certain if the operations of a single node show it.
func (k *registerMeter) findReturned() {
	for _, l := range k.observations {
		if n, known := k.nodeOf(l.Op); known {
			k.byNode[n] = append(k.byNode[n], l)
		}
	}
	for n, observations := range k.byNode {
		k.findReturnedIn(observations, true)
		k.byNode[n] = observations[:0]
	}
	k.findReturnedIn(k.observations, false)
}

// seenTimes says when some operations returned or found a value.
type seenTimes struct {
	first time.Duration // when the first of them returned
	last  *observation  // the one that began last
}

func (k *registerMeter) findReturnedIn(observations []observation, certain bool) {
	for i := range observations {
		l := &observations[i]
		s := &k.versions[l.Value].seen
		if s.last == nil {
			*s = seenTimes{l.End, l}
		} else {
			s.first = min(s.first, l.End)
			if l.Begin > s.last.Begin {
				s.last = l
			}
		}
	}
	k.findNewer(observations)
	for _, l := range observations {
		v := &k.versions[l.Value]
		first, again := v.seen.first, v.seen.last
		v.seen.last = nil
		if again == nil || !v.IsSingle() {
			continue
		}
		i := sort.Search(len(k.newer), func(i int) bool { return v.OlderThan(&k.versions[k.newer[i].Value].Version) })
		if i < len(k.newer) && k.newer[i].End < again.Begin {
			k.count(resurrected, &v.write, onlyIf(certain, func() (string, []int32) { return k.describeResurrected(v, &k.newer[i], again) }))
		} else if other := otherBetween(observations, first, again); other != nil {
			k.count(duplicated, &v.write, onlyIf(certain, func() (string, []int32) { return k.describeDuplicated(v, other, again) }))
		}
	}
}

// findNewer lists the observations of a value whose write was invoked later than those of
// all values that were seen before. So the list is sorted both by End and by this invocation.
func (k *registerMeter) findNewer(observations []observation) {
	call := func(l observation) time.Duration { return k.versions[l.Value].Call }
	k.newer = slices.DeleteFunc(append(k.newer[:0], observations...), func(l observation) bool { return !k.versions[l.Value].IsSingle() })
	slices.SortFunc(k.newer, func(a, b observation) int {
		if a.End != b.End {
			return cmp.Compare(a.End, b.End)
		}
		return cmp.Or(cmp.Compare(call(a), call(b)), cmp.Compare(a.Op, b.Op))
	})
	newest := -never
	k.newer = slices.DeleteFunc(k.newer, func(l observation) bool {
		old := call(l) <= newest
		newest = max(newest, call(l))
		return old
	})
}

// otherBetween returns the observation that ended first, of those of another value that lie
// between the time `after` and the observation `again`. All other values that it passes
// were being read at the same time, so it takes few steps.
func otherBetween(observations []observation, after time.Duration, again *observation) (other *observation) {
	if again.Begin <= after {
		return nil
	}
	limit := again.Begin - 1
	for i := sort.Search(len(observations), func(i int) bool { return observations[i].Begin > after }); observations[i].Begin <= limit; i++ {
		l := &observations[i]
		if l.Value == again.Value || l.End > limit {
			continue
		}
		other, limit = l, l.End
		if l.Begin == l.End {
			break
		}
	}
	return other
}

func (k *registerMeter) describeResurrected(v *version, newer, again *observation) (string, []int32) {
	w := &k.versions[newer.Value]
	text := fmt.Sprintf("%s was present by %s. Then %s, invoked at %s, replaced it. %s saw %s at %s, but after that, at %s, %s saw %[1]s again",
		k.names.Text(v.value), humanize.Time(v.VisibleAt), k.describeWrite(&w.write), humanize.Time(w.Call),
		k.who(newer.Op), k.names.Text(w.value), humanize.Time(newer.End), humanize.Time(again.Begin), k.who(again.Op))
	return text, []int32{k.firstWitness(v), w.op, newer.Op, again.Op}
}

func (k *registerMeter) describeDuplicated(v *version, other, again *observation) (string, []int32) {
	text := fmt.Sprintf("%s was written once, and was seen. Then, at %s, %s saw %s instead. After that, at %s, %s saw %[1]s again",
		k.names.Text(v.value), humanize.Time(other.End), k.who(other.Op), k.names.Text(other.Value), humanize.Time(again.Begin), k.who(again.Op))
	return text, []int32{k.firstWitness(v), k.versions[other.Value].op, other.Op, again.Op}
}
