package decide

import (
	"math"
	"slices"

	"github.com/capstan-dev/capstan/checker/internal/ranks"
)

// oneKey decides the model Serial in real time if there is only one key. This
// needs no guess, and takes linear time (Gibbons and Korach, Testing shared
// memories, SIAM J. Comput. 26(4), 1997).
//
// If a transaction read one version and wrote another, nothing came between the
// two. Versions that are linked in this way form a chain, so only the order of
// the chains is open. Consider all transactions that used the versions of one
// chain. The key must have held these versions from the first return to the last
// call among these transactions. This time is the zone of the chain. For example,
// if the write of 1 returned at time 2, and a read of 1 was called at time 5, no
// other write took effect from time 2 to time 5. There is an execution if and only
// if each chain agrees with real time, and no two zones exclude each other.
type oneKey struct {
	*History
	links   []link  // by version
	version []int32 // by transaction: the version that it wrote, or else the one that it read
	clashes []Clash
	spare   *Decider
}

// filled returns n copies of a value. It overwrites the memory that it has returned before.
func filled[T any](memory *[]T, n int, value T) []T {
	*memory = slices.Grow((*memory)[:0], n+1)[:n] // an empty order is not nil
	for i := range *memory {
		(*memory)[i] = value
	}
	return *memory
}

// period sums up the transactions that used some versions: `first` returned
// first, and `last` was called last. For the initial version, `first` is None.
type period struct {
	firstReturn, lastCall int64
	first, last           int32
}

const dawn, never = math.MinInt64, math.MaxInt64

func (p *period) include(q period) {
	if q.firstReturn < p.firstReturn {
		p.firstReturn, p.first = q.firstReturn, q.first
	}
	if q.lastCall > p.lastCall {
		p.lastCall, p.last = q.lastCall, q.last
	}
}

// lasts reports whether the key held the versions all the time from firstReturn
// to lastCall. Otherwise, one moment between lastCall and firstReturn is enough.
func (p *period) lasts() bool { return p.firstReturn < p.lastCall }

// link is a version in its chain. Its period includes the writer, and the readers
// that wrote nothing.
type link struct {
	period
	prev, next int32
}

type zone struct {
	period
	head int32
}

// newOneKey returns nil if the history needs the search: for example, because a
// transaction has several reads, or no step.
func (d *Decider) newOneKey(h *History, m Model) *oneKey {
	if m != Serial || h.Keys != 1 || len(h.Calls) != h.Txns || len(h.Known)+len(h.Order) > 0 {
		return nil
	}
	k := &oneKey{History: h, links: filled(&d.links, len(h.Versions), link{}), version: filled(&d.version, h.Txns, None), spare: d}
	for v, x := range h.Versions {
		k.links[v] = (link{period{dawn, dawn, None, None}, None, None})
		if x.Writer != None {
			k.links[v].period, k.version[x.Writer] = k.periodOf(x.Writer), int32(v)
		}
	}
	for _, r := range h.Reads {
		switch read, own := &k.links[r.Version], k.version[r.By]; {
		case own == None:
			k.version[r.By] = r.Version
			read.include(k.periodOf(r.By))
		case h.Versions[own].Writer != r.By || k.links[own].prev != None:
			return nil
		case read.next != None:
			k.addClash(Fork, Stretch{r.Version, r.Version, h.Versions[read.next].Writer, r.By}, Stretch{})
		default:
			read.next, k.links[own].prev = own, r.Version
		}
	}
	if slices.Contains(k.version, None) {
		return nil
	}
	d.byCall = ranks.AscendingIn(d.byCall, h.Calls)
	return k
}

func (k *oneKey) periodOf(t int32) period { return period{k.Returns[t], k.Calls[t], t, t} }

func (k *oneKey) decide() Answer {
	zones, broken := k.findZones()
	if len(broken) > 0 {
		k.findReversals(broken)
	}
	heads := k.orderZones(zones)
	if len(k.clashes) > 0 {
		return Answer{Decided: true, Clashes: k.clashes}
	}
	return Answer{Decided: true, Order: k.placeTxns(heads)}
}

// findZones returns the zones of the chains that agree with real time, and the
// first versions of the others.
func (k *oneKey) findZones() (zones []zone, broken []int32) {
	zones = filled(&k.spare.zones, len(k.links), zone{})[:0]
	reached := make([]bool, len(k.links))
	for head := range int32(len(k.links)) {
		if k.links[head].prev != None {
			continue
		}
		z, agrees := zone{k.links[head].period, head}, true
		earlier := int64(dawn) // the last call on earlier versions
		for v := head; v != None; v = k.links[v].next {
			if w := k.Versions[v].Writer; w != None && k.links[v].firstReturn < max(earlier, k.Calls[w]) {
				agrees = false
			}
			z.include(k.links[v].period)
			earlier, reached[v] = z.lastCall, true
		}
		if agrees {
			zones = append(zones, z)
		} else {
			broken = append(broken, head)
		}
	}
	for v := range int32(len(k.links)) {
		if from := k.links[v].prev; !reached[v] {
			k.addClash(Circle, Stretch{from, k.links[from].prev, None, None}, Stretch{})
		}
		for u := v; !reached[u]; u = k.links[u].next {
			reached[u] = true
		}
	}
	return zones, broken
}

// orderZones returns the first version of each chain, in a possible order, and
// records which zones exclude each other. It goes through the zones by their last
// calls. A zone that does not last waits for the next one that does. It comes
// before that zone if this is possible, and after it if not.
func (k *oneKey) orderZones(zones []zone) (heads []int32) {
	heads = filled(&k.spare.heads, len(zones), 0)[:0]
	var waiting []*zone
	place := func(some ...*zone) {
		for _, z := range some {
			heads = append(heads, z.head)
		}
	}
	var before *zone // the previous zone that lasts
	k.eachByLastCall(zones, func(z *zone) {
		if !z.lasts() {
			waiting = append(waiting, z)
			return
		}
		if before != nil && z.firstReturn < before.lastCall {
			k.addOverlap(before, z)
		}
		n := 0
		for n < len(waiting) && waiting[n].lastCall <= z.firstReturn {
			n++
		}
		if at := slices.IndexFunc(waiting[n:], func(w *zone) bool { return w.firstReturn < z.lastCall }); at >= 0 {
			k.addEnclosed(z, waiting[n+at])
		}
		place(waiting[:n]...)
		place(z)
		place(waiting[n:]...)
		before, waiting = z, waiting[:0]
	})
	place(waiting...)
	return heads
}

func (k *oneKey) eachByLastCall(zones []zone, f func(*zone)) {
	at := filled(&k.spare.at, k.Txns, 0) // by transaction: 1 + the zone in which it was called last
	for n := range zones {
		if t := zones[n].last; t != None {
			at[t] = int32(n) + 1
		} else {
			f(&zones[n]) // the initial version, which nobody used
		}
	}
	for _, t := range k.spare.byCall {
		if at[t] > 0 {
			f(&zones[at[t]-1])
		}
	}
}

// placeTxns returns the position of each transaction if the chains have the given
// order, or None if it belongs to another chain. The writer of a version comes
// first, and the readers follow by their calls.
func (k *oneKey) placeTxns(heads []int32) []int32 {
	at := filled(&k.spare.at, k.Txns, None)
	count, next := filled(&k.spare.count, len(k.links), 0), filled(&k.spare.next, len(k.links), None)
	for _, v := range k.version {
		count[v]++
	}
	placed := int32(0)
	for _, head := range heads {
		for v := head; v != None; v = k.links[v].next {
			next[v], placed = placed, placed+count[v]
			if w := k.Versions[v].Writer; w != None {
				at[w] = next[v]
				next[v]++
			}
		}
	}
	for _, t := range k.spare.byCall {
		if v := k.version[t]; at[t] == None && next[v] != None {
			at[t] = next[v]
			next[v]++
		}
	}
	return at
}
