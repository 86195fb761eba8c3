package set

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/finalread"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

// Options change what the checker requires.
type Options struct {
	// Linearizable requires every read to have all elements that were
	// acknowledged before the read began. If Linearizable is false, the check
	// only counts stale reads.
	Linearizable bool
	// Regular lets an element come and go until its add is acknowledged: a read does not make it known.
	Regular bool
	// Duplicates allows that a read has an element several times.
	Duplicates bool
}

// NewChecker returns the checker named "set". The check follows Jepsen's
// set-full. An element is *known* when its add was acknowledged, or when a read
// returned it. A node's *final read* is the last read through this node, if it
// was invoked after the last add had completed and the last fault was healed.
// If the history has no nodes, each process has a final read. Nodes that refuse
// to be read need no final read (see history.Readable).
//
//   - lost: a known element is missing from all final reads.
//   - diverged: a known element is missing from the final read of a node, but
//     another node has it.
//   - stale: a read that began after the element was known lacks the element, but
//     no final read does. This means that a replica was late.
//   - possibly-lost: the element is missing from all final reads, but some node
//     has no final read and may have the element.
//   - phantom: a read returned an element that was never added, that was added
//     only later, or whose add failed.
//   - duplicated: one read has the element twice.
//   - never-read: the element was acknowledged, and no read began after that.
//
// Lost, phantom and duplicated elements make the history invalid. With
// Options.Linearizable, stale and possibly lost elements also make the history
// invalid. Diverged elements do so with this option too, or if the test has waited
// before the final read: it is marked (see history.Event.Final), or the history has no
// nodes and the read follows a pause of 5 s. If there is no final read, or if elements
// are diverged or possibly lost, the verdict is never valid. Package lostwrites counts the lost elements that were
// acknowledged.
//
// The time is proportional to the total length of the reads plus the number of
// adds. The memory is proportional to the number of elements.
func NewChecker(o Options) checker.Checker { return set{o} }

type set struct{ o Options }

// Name returns "set".
func (set) Name() string { return "set" }

// maxAnomalies is the maximum number of anomalies of one kind that the result
// describes.
const maxAnomalies = 5

type call = history.Call[json.RawMessage, json.RawMessage]

type moment = finalread.Moment

func begunAt(x *call) moment { return moment{At: x.Start, Index: x.Invoke} }
func endedAt(x *call) moment { return moment{At: x.End, Index: x.Complete} }

// element holds what the check knows about one element.
type element struct {
	text string
	add  *call // the first acknowledged add, or else an add that may have happened, or else a failed add
	// begun is the first invocation of an add that did not fail.
	begun   moment
	known   moment
	unknown bool // true until the element is known
	by      *call
	seen    moment // the latest end of a read that has the element
	ever    bool   // at least one read had the element
	visit   int    // the last visit that met the element, see eachElement
	held    int32  // number of final reads that have the element
	before  *call  // a node's last read that has the element and is not a final read
	// behind is a final read that lacks the element, and `had` an earlier read of the same
	// replica that has it. certain is true if the test has waited for this replica.
	behind, had *call
	certain     bool
}

type figures struct {
	Adds         int            `json:"adds"`
	Acknowledged int            `json:"acknowledged"`
	Reads        int            `json:"reads"`
	FinalReads   int            `json:"final_reads"`
	Found        map[string]int `json:"found"`
	// Repeated is the number of duplicates that Options.Duplicates allows.
	Repeated int `json:"repeated,omitempty"`
	// Stale describes how long reads still lacked an element after the element
	// was known.
	Stale *latency `json:"stale_ns,omitempty"`
	// StaleReads lists the invocations of all stale reads: when such a read began,
	// an element was known that it lacks, and that a final read still has.
	StaleReads history.Indexes `json:"stale_reads,omitempty"`
}

type latency struct {
	P50 time.Duration `json:"p50"`
	P99 time.Duration `json:"p99"`
	Max time.Duration `json:"max"`
}

type check struct {
	o        Options
	ctx      context.Context
	reads    []call
	elements []element
	names    *jsonvalue.Names
	visits   int
	quiet    moment // final reads are invoked after this moment
	end      finalread.End
	replicas finalread.Replicas
	stale    []time.Duration
	onlyRead int    // number of lost elements that a read returned, but whose add was not acknowledged
	possible string // describes an element that may be lost
	late     string // describes an element that a replica lacks, but may still get
	res      checker.Result
	d        figures
}

// Check judges the history.
func (s set) Check(ctx context.Context, h *history.History) (checker.Result, error) {
	if history.CompletionOnly(h) {
		return checker.Result{Verdict: checker.Unknown, Reason: "the history has no invocations, so it is unknown which elements a read must have"}, nil
	}
	c := check{o: s.o, ctx: ctx, names: jsonvalue.NewNames()}
	c.d.Found = map[string]int{}
	if err := c.loadHistory(h); err != nil {
		return checker.Result{}, err
	}
	if err := c.scanForward(); err != nil {
		return c.res, err
	}
	c.readFinals(h)
	if err := c.findDiverged(); err != nil {
		return c.res, err
	}
	if err := c.scanBackward(); err != nil {
		return c.res, err
	}
	if err := c.findStaleReads(); err != nil {
		return c.res, err
	}
	c.decideVerdict()
	var err error
	c.res.Data, err = json.Marshal(c.d)
	return c.res, err
}

func (c *check) loadHistory(h *history.History) error {
	if err := history.Repeats(h, "add"); err != nil {
		return err
	}
	calls, err := history.Calls[json.RawMessage, json.RawMessage](h)
	if err != nil {
		return err
	}
	c.quiet = finalread.Healed(h)
	marked := map[int]bool{} // by index
	for i := range h.Events {
		if h.Events[i].Final {
			marked[h.Events[i].Index] = true
		}
	}
	for i := range calls {
		x := &calls[i]
		if x.Key != "" {
			return fmt.Errorf("event %d is on key %s, but this checker knows one set only", x.Invoke, x.Key)
		}
		switch x.F {
		case "add":
			c.addElement(x)
		case "read":
			if len(x.Out) == 0 && (marked[x.Invoke] || marked[x.Complete]) { // some languages write an empty list as null
				x.Out = json.RawMessage("[]")
			}
			if x.Outcome == history.OK && len(x.Out) > 0 { // another read without a value proves nothing
				c.reads = append(c.reads, *x)
			}
		default:
			return fmt.Errorf("event %d is a %s, but a set knows add and read only", x.Invoke, humanize.Name(x.F))
		}
	}
	c.d.Reads = len(c.reads)
	slices.SortStableFunc(c.reads, func(a, b call) int { return cmp.Compare(a.Start, b.Start) })
	return nil
}

func (c *check) addElement(x *call) {
	c.d.Adds++
	id := c.elementID(x.In)
	e := &c.elements[id]
	begun := begunAt(x)
	switch {
	case x.Outcome == history.Fail:
		if e.add == nil {
			e.add = x
		}
		return
	case e.add == nil || e.add.Outcome == history.Fail || begun.Before(e.begun):
		e.begun = begun
	}
	if x.Outcome == history.Info {
		c.quiet = finalread.Later(c.quiet, begun)
		if e.add == nil || e.add.Outcome == history.Fail {
			e.add = x
		}
		return
	}
	done := endedAt(x)
	c.d.Acknowledged++
	c.quiet = finalread.Later(c.quiet, done)
	if e.unknown || done.Before(e.known) {
		e.add, e.known, e.unknown = x, done, false
	}
}

// elementID finds the number of an element, or adds the element.
func (c *check) elementID(v json.RawMessage) int32 {
	n := c.names.NumberOf(v)
	for int(n) >= len(c.elements) {
		c.elements = append(c.elements, element{text: c.names.Text(int32(len(c.elements))), unknown: true})
	}
	return n
}

// eachElement visits every element that a read returned. The parameter `again` is
// true if the read returned the element before. Afterwards, the field visit of
// these elements has the value c.visits. eachElement returns false if the read
// returned no list.
func (c *check) eachElement(r *call, f func(e *element, again bool)) bool {
	c.visits++
	return jsonvalue.Elements(r.Out, func(v json.RawMessage) {
		e := &c.elements[c.elementID(v)]
		again := e.visit == c.visits
		e.visit = c.visits
		f(e, again)
	})
}

// scanForward finds phantoms and duplicates, and records when each element was
// first and last seen. The reads are examined in the order of their
// invocations.
func (c *check) scanForward() error {
	for i := range c.reads {
		if c.ctx.Err() != nil {
			return c.ctx.Err()
		}
		r := &c.reads[i]
		end := endedAt(r)
		isList := c.eachElement(r, func(e *element, again bool) {
			if again && c.o.Duplicates {
				c.d.Repeated++
				return
			}
			if again {
				c.addAnomaly("duplicated", fmt.Sprintf("element %s is more than once in the read of %s at %s", e.text, describeProcess(r), humanize.Time(r.End)), r)
				return
			}
			if why := e.phantom(end); why != "" && !e.ever {
				c.addAnomaly("phantom", fmt.Sprintf("element %s is in the read of %s at %s, but %s", e.text, describeProcess(r), humanize.Time(r.End), why), e.add, r)
			}
			e.ever = true
			if e.seen.Before(end) {
				e.seen = end
			}
			if !c.o.Regular && (e.unknown || end.Before(e.known)) {
				e.known, e.unknown, e.by = end, false, r
			}
		})
		if !isList {
			return fmt.Errorf("event %d read %.40s, want an array of elements", r.Complete, r.Out)
		}
	}
	return nil
}

func (e *element) phantom(read moment) string {
	switch {
	case e.add == nil:
		return "nobody ever added it"
	case e.add.Outcome == history.Fail:
		return fmt.Sprintf("its add by %s failed at %s, so it certainly did not happen", describeProcess(e.add), humanize.Time(e.add.End))
	case read.Before(e.begun):
		return fmt.Sprintf("its add by %s began only at %s", describeProcess(e.add), humanize.Time(e.begun.At))
	}
	return ""
}

// readFinals examines the last read through each node.
func (c *check) readFinals(h *history.History) {
	reads := make([]finalread.Read, len(c.reads))
	for i := range c.reads {
		reads[i] = finalread.Read{Node: c.reads[i].Node, Process: c.reads[i].Process, Begun: begunAt(&c.reads[i])}
	}
	c.end = finalread.EndOf(reads, c.quiet, history.Readable(h))
	c.replicas = c.end.ReplicasOf(h, reads, c.quiet)
	for _, i := range c.end.Finals {
		c.eachElement(&c.reads[i], func(e *element, again bool) {
			if !again {
				e.held++
			}
		})
	}
	for _, i := range c.end.Earlier {
		c.eachElement(&c.reads[i], func(e *element, _ bool) { e.before = &c.reads[i] })
	}
	c.d.FinalReads = len(c.end.Finals)
}

// scanBackward finds the last read that lacks an element, for each known
// element, and calls judgeMissing. The reads are examined from the last to the
// first. An element leaves the list `open` when its read is found. The cost of
// each step is therefore the size of the read, plus the number of elements that
// leave the list.
func (c *check) scanBackward() error {
	var open []int32
	for i := range c.elements {
		if !c.elements[i].unknown {
			open = append(open, int32(i))
		}
	}
	for i := len(c.reads) - 1; i >= 0 && len(open) > 0; i-- {
		if c.ctx.Err() != nil {
			return c.ctx.Err()
		}
		r := &c.reads[i]
		c.eachElement(r, func(*element, bool) {})
		begin := begunAt(r)
		open = slices.DeleteFunc(open, func(id int32) bool {
			e := &c.elements[id]
			if e.visit == c.visits {
				return false
			}
			if e.known.Before(begin) {
				c.judgeMissing(e, r, begin)
			}
			return true
		})
	}
	return nil
}

// findStaleReads compares how many elements a read had to return with how many
// of these it returned.
func (c *check) findStaleReads() error {
	var known []moment
	for i := range c.elements {
		if e := &c.elements[i]; e.held > 0 && !e.unknown {
			known = append(known, e.known)
		}
	}
	slices.SortFunc(known, moment.Compare)
	for i := range c.reads {
		if c.ctx.Err() != nil {
			return c.ctx.Err()
		}
		r := &c.reads[i]
		begin := begunAt(r)
		missing, _ := slices.BinarySearchFunc(known, begin, moment.Compare)
		c.eachElement(r, func(e *element, again bool) {
			if e.held > 0 && !e.unknown && !again && e.known.Before(begin) {
				missing--
			}
		})
		if missing > 0 {
			c.d.StaleReads = append(c.d.StaleReads, r.Invoke)
		}
	}
	c.d.StaleReads.Sort()
	return nil
}

// judgeMissing decides whether an element is lost, or only missing from a stale
// read. r is the last read without this element. If any reads began later, they
// all have it.
func (c *check) judgeMissing(e *element, r *call, begin moment) {
	if e.add == nil || e.add.Outcome == history.Fail {
		return // a phantom, which is reported separately
	}
	again, owed := e.ever && begin.Before(e.seen), c.o.Linearizable
	switch fate := c.end.FateOf(int(e.held), again); {
	case e.behind != nil && (fate == finalread.Stale || e.certain && fate == finalread.PossiblyLost):
		c.stale = append(c.stale, r.Start-e.known.At)
		c.judgeDiverged(e)
	case fate == finalread.Stale || fate == finalread.Kept:
		c.stale = append(c.stale, r.Start-e.known.At)
		text := fmt.Sprintf("element %s, %s, is missing from the read of %s that began at %s, and was there ", e.text, e.explainKnown(), describeProcess(r), humanize.Time(r.Start))
		if again {
			text += "again later"
		} else {
			text += "when another node was read last"
		}
		if owed {
			c.addAnomaly("stale", text, e.add, r)
		} else {
			c.d.Found["stale"]++
		}
	case fate == finalread.PossiblyLost && !owed:
		c.d.Found["possibly-lost"]++
		if c.possible == "" {
			c.possible = fmt.Sprintf("element %s, %s, is in no final read, but %s was not read then",
				e.text, e.explainKnown(), humanize.Name(c.end.Unread[0]))
			if e.before != nil {
				c.possible += fmt.Sprintf("; it was in the last read of %s, which returned at %s", describeProcess(e.before), humanize.Time(e.before.End))
			}
		}
	case fate == finalread.Lost:
		if e.add.Outcome != history.OK {
			c.onlyRead++
		}
		c.addAnomaly("lost", fmt.Sprintf("element %s, %s, is missing from the read of %s that began at %s, and from all later ones", e.text, e.explainKnown(), describeProcess(r), humanize.Time(r.Start)), e.add, r)
	case owed:
		c.addAnomaly("stale", fmt.Sprintf("element %s, %s, is missing from the read of %s that began at %s", e.text, e.explainKnown(), describeProcess(r), humanize.Time(r.Start)), e.add, r)
	}
}

// describeStaleNodes lists the nodes whose final read lacked elements that the
// final reads of other nodes had.
func (c *check) describeStaleNodes() string {
	held := func(e *element) bool { return e.held > 0 && e.add != nil }
	all := 0
	for i := range c.elements {
		if held(&c.elements[i]) {
			all++
		}
	}
	var parts []string
	for _, i := range c.replicas.Hasty {
		r := &c.reads[i]
		lacks := all
		c.eachElement(r, func(e *element, again bool) {
			if held(e) && !again {
				lacks--
			}
		})
		if lacks == 0 {
			continue
		}
		var which []string
		for id := range c.elements {
			if e := &c.elements[id]; held(e) && e.visit != c.visits && len(which) < maxAnomalies {
				which = append(which, e.text)
			}
		}
		if lacks > len(which) {
			which = append(which, "...")
		}
		parts = append(parts, fmt.Sprintf("%s lacks %d (%s)", describeProcess(r), lacks, strings.Join(which, ", ")))
		if len(parts) == maxAnomalies {
			break
		}
	}
	return strings.Join(parts, ", ")
}

// explainKnown explains why an element counts as known: its add was
// acknowledged, or a read returned it.
func (e *element) explainKnown() string {
	if e.by != nil {
		return fmt.Sprintf("which %s had read at %s", describeProcess(e.by), humanize.Time(e.known.At))
	}
	return fmt.Sprintf("acknowledged to %s at %s", describeProcess(e.add), humanize.Time(e.known.At))
}

func (c *check) addAnomaly(kind, text string, calls ...*call) {
	c.d.Found[kind]++
	if c.d.Found[kind] > maxAnomalies {
		return
	}
	a := checker.Anomaly{Kind: kind, Text: text, Events: []int{}}
	for _, x := range calls {
		if x == nil {
			continue
		}
		a.Events = append(a.Events, x.Invoke)
		if x.Complete >= 0 {
			a.Events = append(a.Events, x.Complete)
		}
	}
	slices.Sort(a.Events)
	a.Events = slices.Compact(a.Events)
	c.res.Anomalies = append(c.res.Anomalies, a)
}

func (c *check) decideVerdict() {
	last := moment{At: -1}
	for i := range c.reads {
		last = finalread.Later(last, begunAt(&c.reads[i]))
	}
	for i := range c.elements {
		if e := &c.elements[i]; e.add != nil && e.add.Outcome == history.OK && !e.ever && last.Before(endedAt(e.add)) {
			c.d.Found["never-read"]++
		}
	}
	if n := len(c.stale); n > 0 {
		slices.Sort(c.stale)
		c.d.Stale = &latency{c.stale[n/2], c.stale[n*99/100], c.stale[n-1]}
	}
	rank := map[string]int{"lost": 0, "phantom": 1, "duplicated": 2, "diverged": 3, "stale": 4}
	slices.SortStableFunc(c.res.Anomalies, func(a, b checker.Anomaly) int { return cmp.Compare(rank[a.Kind], rank[b.Kind]) })
	switch {
	case len(c.res.Anomalies) > 0:
		c.res.Verdict, c.res.Reason = checker.Invalid, c.countText()+": "+c.res.Anomalies[0].Text
	case c.d.Acknowledged == 0:
		c.res.Verdict, c.res.Reason = checker.Unknown, "no add was acknowledged"
	case c.quiet.At == history.Forever:
		c.res.Verdict, c.res.Reason = checker.Unknown, "the history is cut off: later reads may have the missing elements"
	case c.d.FinalReads == 0:
		c.res.Verdict, c.res.Reason = checker.Unknown, fmt.Sprintf("no read was invoked after the last add had completed and the last fault was healed: %d acknowledged elements were never read", c.d.Found["never-read"])
	case c.possible != "":
		c.res.Verdict, c.res.Reason = checker.Unknown, fmt.Sprintf("%d elements may be lost: %s", c.d.Found["possibly-lost"], c.possible)
	case c.late != "":
		c.res.Verdict = checker.Unknown
		c.res.Reason = fmt.Sprintf("the replicas differ at the end, but may only be late: %s; in the final reads, %s",
			c.late, c.describeStaleNodes())
	default:
		c.res.Reason = fmt.Sprintf("no element lost of %s acknowledged, in %s, %d of them final", humanize.Number(c.d.Acknowledged), humanize.Count(c.d.Reads, "read"), c.d.FinalReads)
		if n := c.d.Found["stale"]; n > 0 {
			c.res.Reason += fmt.Sprintf("; stale: reads lacked %s up to %s after the add was known", humanize.Count(n, "element"), humanize.Time(c.d.Stale.Max))
		}
		if c.d.Repeated > 0 {
			c.res.Reason += fmt.Sprintf("; reads had %s, as they may", humanize.Count(c.d.Repeated, "duplicate"))
		}
	}
}

// countText returns text like "3 lost elements (2 acknowledged, 1 only read), 1
// phantom element".
func (c *check) countText() string {
	var parts []string
	for _, kind := range []string{"lost", "phantom", "duplicated", "diverged", "stale"} {
		if n := c.d.Found[kind]; slices.ContainsFunc(c.res.Anomalies, func(a checker.Anomaly) bool { return a.Kind == kind }) {
			parts = append(parts, humanize.Count(n, kind+" element"))
			if kind == "lost" && c.onlyRead > 0 {
				parts[0] += fmt.Sprintf(" (%s acknowledged, %s only read)", humanize.Number(n-c.onlyRead), humanize.Number(c.onlyRead))
			}
		}
	}
	return strings.Join(parts, ", ")
}

func describeProcess(x *call) string { return humanize.Process(x.Process, x.Node) }
