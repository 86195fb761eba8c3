package history

import (
	"cmp"
	"slices"
	"time"
)

// Sort sorts the events by time. Events with equal times keep their order. The
// events of one process also keep their order. If an event has an earlier time
// than the previous event of its process, it gets the time of the previous
// event. A call can therefore not end before it began. The indexes do not
// change.
func (h *History) Sort() {
	if isChronological(h.Events) {
		return
	}
	latest := map[int]time.Duration{}
	for i := range h.Events {
		e := &h.Events[i]
		if t, ok := latest[e.Process]; ok && t > e.Time {
			e.Time = t
		}
		latest[e.Process] = e.Time
	}
	sortByTime(h.Events)
}

func isChronological(events []Event) bool {
	for i := 1; i < len(events); i++ {
		if events[i-1].Time > events[i].Time {
			return false
		}
	}
	return true
}

// sortByTime keeps the order of events with equal times.
func sortByTime(events []Event) {
	// In most files, each event is near its place. Then an insertion sort needs no memory.
	for i, moves := 1, 0; moves <= 32*i; i++ {
		if i >= len(events) {
			return
		}
		at := i
		for at > 0 && events[at-1].Time > events[i].Time {
			at--
		}
		if e := events[i]; at < i {
			moves += copy(events[at+1:], events[at:i])
			events[at] = e
		}
	}
	rearrange(events, orderBy(events, func(e *Event) int64 { return int64(e.Time) }))
}

// place stands for an event while it is sorted, because events are slow to move.
type place struct {
	key  int64
	from int
}

func orderBy(events []Event, key func(*Event) int64) []place {
	order := make([]place, len(events))
	for i := range events {
		order[i] = place{key(&events[i]), i}
	}
	slices.SortFunc(order, func(a, b place) int {
		if a.key != b.key {
			return cmp.Compare(a.key, b.key)
		}
		return a.from - b.from
	})
	return order
}

func hasTies(order []place) bool {
	for i := 1; i < len(order); i++ {
		if order[i-1].key == order[i].key {
			return true
		}
	}
	return false
}

// rearrange moves each event to its place. It overwrites the order.
func rearrange(events []Event, order []place) {
	for start := range order {
		if order[start].from == start {
			continue
		}
		first, at := events[start], start
		for order[at].from != start {
			from := order[at].from
			events[at], order[at].from = events[from], at
			at = from
		}
		events[at], order[at].from = first, at
	}
}
