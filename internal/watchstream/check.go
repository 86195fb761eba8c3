package watchstream

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/history"
)

// Recognizes returns true if a history has the operations of this package, whose values are objects.
func Recognizes(pairs []history.Pair) bool {
	i := slices.IndexFunc(pairs, func(p history.Pair) bool { return p.F() == "write" })
	return i >= 0 && bytes.HasPrefix(cmp.Or(pairs[i].Invoke, pairs[i].Complete).Value, []byte("{"))
}

// Check judges the operations. The acknowledged writes, and then the watches, say what has
// happened at each revision. Every response must agree with that:
//
//   - gap: a revision is left out, and was not compacted.
//   - early-progress: a notice of progress comes before an event that it covers.
//   - repeat: an event is not after the revision at which the watcher was, or a write has two revisions.
//   - torn-transaction: a response has only some events of a revision.
//   - disagreement: a revision has other events than for somebody else.
//   - phantom: no write can have caused an event.
//   - backwards: a write's revision is not after one that was known before the write began.
//
// The check takes O(n log n).
func Check(ctx context.Context, pairs []history.Pair) (checker.Result, error) {
	c := &check{
		writes: map[int]*write{}, changes: map[int64]change{}, places: map[int]change{}, told: map[int64]bool{}, observers: map[int]bool{},
	}
	if err := c.read(pairs); err != nil {
		return checker.Result{}, err
	}
	c.checkRealTime()
	for _, w := range c.watches {
		for _, r := range w.Responses {
			for _, events := range byRevision(r.Events) {
				c.learn(change{events, w.Pair})
			}
		}
	}
	c.revisions = slices.Sorted(maps.Keys(c.changes))
	for i, w := range c.watches {
		if i%1024 == 0 && ctx.Err() != nil {
			return checker.Result{}, ctx.Err()
		}
		c.checkWatch(w)
	}
	return c.result()
}

type figures struct {
	Acknowledged int            `json:"acknowledged"`
	Watches      int            `json:"watches"`
	Told         int            `json:"told"`
	Observers    int            `json:"observers"`
	Streams      int            `json:"streams"`
	Notices      int            `json:"notices"`
	Compacted    int            `json:"compacted"`
	Found        map[string]int `json:"found"`
}

type write struct {
	Write
	history.Pair
}

type watch struct {
	Watch
	history.Pair
}

// change is what an operation says about one revision. The events are in the order of their keys.
type change struct {
	events []Event
	by     history.Pair
}

func (c change) revision() int64 { return c.events[0].Revision }

type check struct {
	figures figures
	found   checker.Finds

	writes  map[int]*write
	acked   []*write
	unsure  []*write // the writes without a known outcome that only delete
	watches []watch  // those that were answered

	changes   map[int64]change
	places    map[int]change // by the id of a write
	revisions []int64
	told      map[int64]bool
	observers map[int]bool
}

func (c *check) read(pairs []history.Pair) error {
	for _, p := range pairs {
		var err error
		switch p.F() {
		case "write":
			err = c.readWrite(p)
		case "watch":
			err = c.readWatch(p)
		case "compact":
		default:
			err = p.UnknownOp("watch", "write", "watch", "compact")
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func decode[T Write | Watch](e *history.Event, into *T, want string) error {
	d := json.NewDecoder(bytes.NewReader(e.Value))
	d.DisallowUnknownFields()
	if !bytes.HasPrefix(e.Value, []byte("{")) || d.Decode(into) != nil {
		return fmt.Errorf("event %d is a %s of %.60s, want %s", e.Index, e.F, e.Value, want)
	}
	return nil
}

func (c *check) readWrite(p history.Pair) error {
	const want = `{"id": n, "put": [key, ...], "delete": [key, ...]} with an id above 0 of its own, and with "revision" if it is ok`
	w, e := &write{Pair: p}, cmp.Or(p.Invoke, p.Complete)
	if p.Outcome() == history.OK {
		e = p.Complete
	}
	if err := decode(e, &w.Write, want); err != nil {
		return err
	}
	if w.ID <= 0 || c.writes[w.ID] != nil || p.Outcome() == history.OK && w.Revision <= 0 {
		return fmt.Errorf("event %d is a write of %.60s, want %s", e.Index, e.Value, want)
	}
	c.writes[w.ID] = w
	switch {
	case p.Outcome() == history.OK:
		c.acked = append(c.acked, w)
	case p.Outcome() == history.Info && len(w.Put) == 0:
		c.unsure = append(c.unsure, w)
	}
	if events := w.events(); p.Outcome() == history.OK && len(events) > 0 {
		c.learn(change{events, p})
	}
	return nil
}

// events returns what an acknowledged write has changed.
func (w *write) events() (all []Event) {
	for _, key := range w.Put {
		all = append(all, Event{w.Revision, key, w.ID})
	}
	for _, key := range w.Deleted {
		all = append(all, Event{w.Revision, key, 0})
	}
	return sortedByKey(all)
}

func (c *check) readWatch(p history.Pair) error {
	if p.Outcome() != history.OK {
		return nil
	}
	w := watch{Pair: p}
	err := decode(p.Complete, &w.Watch, `{"after": revision, "responses": [...]}`)
	c.watches = append(c.watches, w)
	return err
}

func sortedByKey(events []Event) []Event {
	return slices.SortedFunc(slices.Values(events), func(a, b Event) int { return a.Key - b.Key })
}

// byRevision cuts the events of a response wherever the revision changes.
func byRevision(events []Event) (groups [][]Event) {
	for len(events) > 0 {
		n := 1
		for n < len(events) && events[n].Revision == events[0].Revision {
			n++
		}
		groups, events = append(groups, sortedByKey(events[:n])), events[n:]
	}
	return groups
}

// learn compares a change with what is known about its revision, or else about its write.
func (c *check) learn(now change) {
	before, known := c.changes[now.revision()]
	if known {
		c.compare(before, now)
		return
	}
	c.changes[now.revision()] = now
	id := slices.MaxFunc(now.events, func(a, b Event) int { return a.Value - b.Value }).Value
	if other, again := c.places[id]; again && id != 0 {
		c.add("repeat", func() string { return fmt.Sprintf("one write has two revisions: %v, but %v", other, now) }, other.by, now.by)
		return
	}
	c.places[id] = now
	if now.by.F() == "watch" {
		c.checkCause(id, now)
	}
}

func (c *check) compare(a, b change) {
	if slices.Equal(a.events, b.events) {
		return
	}
	part, whole := a, b
	if len(a.events) > len(b.events) {
		part, whole = b, a
	}
	kind := "disagreement"
	if part.by.F() == "watch" && len(part.events) < len(whole.events) && isSubset(part.events, whole.events) {
		kind = "torn-transaction"
	}
	c.add(kind, func() string { return fmt.Sprintf("%v, but %v", a, b) }, a.by, b.by)
}

func isSubset[T comparable](part, whole []T) bool {
	return !slices.ContainsFunc(part, func(x T) bool { return !slices.Contains(whole, x) })
}

// checkCause looks for the write behind a change that only a watch has reported.
func (c *check) checkCause(id int, seen change) {
	var puts, deletes []int
	mixed := false
	for _, e := range seen.events {
		if e.Value == 0 {
			deletes = append(deletes, e.Key)
		} else {
			puts = append(puts, e.Key)
		}
		mixed = mixed || e.Value != 0 && e.Value != id
	}
	fits := func(w *write) bool {
		begun := w.Invoke == nil || w.Invoke.Index < seen.by.Complete.Index
		return begun && w.Outcome() == history.Info && !mixed && isSubset(puts, w.Put) && isSubset(deletes, w.Delete)
	}
	w := c.writes[id]
	switch {
	case id == 0 && slices.ContainsFunc(c.unsure, fits):
	case w == nil:
		c.add("phantom", func() string { return fmt.Sprintf("%v, but no write can have done that", seen) }, seen.by)
	case !fits(w):
		c.add("phantom", func() string {
			return fmt.Sprintf("%v, but write %d failed, began later, or asked for something else", seen, id)
		}, w.Pair, seen.by)
	case len(puts) < len(w.Put):
		c.add("torn-transaction", func() string { return fmt.Sprintf("%v, but write %d puts the keys %v", seen, id, w.Put) }, w.Pair, seen.by)
	}
}

// checkRealTime compares each acknowledged write with the highest revision that any client knew when the write began.
func (c *check) checkRealTime() {
	type report struct {
		revision int64
		by       history.Pair
	}
	var reports []report
	for _, w := range c.acked {
		reports = append(reports, report{w.Revision, w.Pair})
	}
	for _, w := range c.watches {
		var highest int64
		for _, r := range w.Responses {
			highest = max(highest, Response{Events: r.Events}.Advance(0))
		}
		reports = append(reports, report{highest, w.Pair})
	}
	slices.SortFunc(reports, func(a, b report) int { return a.by.Complete.Index - b.by.Complete.Index })
	highest := slices.Clone(reports)
	for i := 1; i < len(highest); i++ {
		if highest[i].revision <= highest[i-1].revision {
			highest[i] = highest[i-1]
		}
	}
	for _, w := range c.acked {
		if w.Invoke == nil {
			continue
		}
		n, _ := slices.BinarySearchFunc(reports, w.Invoke.Index, func(r report, index int) int { return r.by.Complete.Index - index })
		if n == 0 {
			continue
		}
		if known := highest[n-1]; w.Revision < known.revision || w.Revision == known.revision && len(w.Put)+len(w.Deleted) > 0 {
			c.add("backwards", func() string {
				return fmt.Sprintf("%s got revision %d for a write that began at %s, although %s had been told of revision %d at %s",
					checker.DescribeProcess(w.Complete), w.Revision, checker.FormatTime(w.Invoke.Time),
					checker.DescribeProcess(known.by.Complete), known.revision, checker.FormatTime(known.by.Complete.Time))
			}, known.by, w.Pair)
		}
	}
}

// checkWatch follows a watcher through the responses of one operation. It stops at the first
// anomaly, because the rest would only repeat it.
func (c *check) checkWatch(w watch) {
	if w.Opened {
		c.figures.Streams++
	}
	at := w.After
	for _, r := range w.Responses {
		for _, events := range byRevision(r.Events) {
			revision := events[0].Revision
			if revision <= at {
				c.add("repeat", func() string {
					return fmt.Sprintf("%v, although its watch had already reached revision %d", change{events, w.Pair}, at)
				}, w.Pair)
				return
			}
			if c.skips("gap", w, at, revision-1, fmt.Sprintf("received revision %d", revision)) {
				return
			}
			at, c.observers[w.Process()], c.told[revision] = revision, true, true
		}
		if r.Progress > 0 {
			c.figures.Notices++
			if c.skips("early-progress", w, at, r.Progress, fmt.Sprintf("was told that it has all events up to revision %d", r.Progress)) {
				return
			}
		}
		if r.Compacted > 0 {
			c.figures.Compacted++
		}
		at = r.Advance(at)
	}
}

// skips reports an anomaly if something has happened after the revision `at`, up to the revision `to`.
func (c *check) skips(kind string, w watch, at, to int64, did string) bool {
	i, _ := slices.BinarySearch(c.revisions, at+1)
	if i == len(c.revisions) || c.revisions[i] > to {
		return false
	}
	missed := c.changes[c.revisions[i]]
	c.add(kind, func() string {
		return fmt.Sprintf("%s watched after revision %d, and next %s at %s; but %v",
			checker.DescribeProcess(w.Complete), at, did, checker.FormatTime(w.Complete.Time), missed)
	}, missed.by, w.Pair)
	return true
}

func (c *check) add(kind string, text func() string, pairs ...history.Pair) {
	var events []*history.Event
	for _, p := range pairs {
		events = append(events, p.Invoke, p.Complete)
	}
	c.found.Add(kind, text, events...)
}

func (c change) String() string {
	var words []string
	for _, e := range c.events {
		if e.Value == 0 {
			words = append(words, fmt.Sprintf("the delete of key %d", e.Key))
		} else {
			words = append(words, fmt.Sprintf("key %d = %d", e.Key, e.Value))
		}
	}
	verb := "received"
	if c.by.F() == "write" {
		verb = "wrote"
	}
	return fmt.Sprintf("%s %s %s as revision %d at %s", checker.DescribeProcess(c.by.Complete), verb, strings.Join(words, " and "),
		c.revision(), checker.FormatTime(c.by.Complete.Time))
}

func (c *check) result() (checker.Result, error) {
	f := c.figures
	f.Acknowledged, f.Watches, f.Told, f.Observers, f.Found = len(c.acked), len(c.watches), len(c.told), len(c.observers), c.found.Counts
	res, err := c.found.Result(fmt.Sprintf("%d observers received %d revisions in order, whole and without gaps, on %d streams, "+
		"with %d notices of progress and %d of compaction", f.Observers, f.Told, f.Streams, f.Notices, f.Compacted), f)
	switch {
	case res.Verdict != checker.Valid:
	case f.Acknowledged == 0 || f.Told == 0:
		res.Verdict, res.Reason = checker.Unknown, "no write was acknowledged, or no observer received one"
	case f.Observers < 2:
		res.Verdict, res.Reason = checker.Unknown, "only one observer received anything, so there is nothing to compare"
	case !c.told[c.revisions[len(c.revisions)-1]]:
		res.Verdict, res.Reason = checker.Unknown, "the observers did not receive the last write, which may still be on its way"
	}
	return res, err
}
