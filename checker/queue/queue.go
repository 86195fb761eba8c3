// Package queue checks that every element that was put into a queue came out
// again. New is like Jepsen's total-queue, and does not check the order of the
// elements. NewAcknowledged is for queues whose consumers acknowledge elements.
package queue

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

// New returns the checker named "total-queue". The history consists of the
// operations enqueue, dequeue and drain. A drain empties the queue and returns
// a list of elements. At the end of the history, the queue must be drained.
//
//   - lost: an acknowledged element never came out. If a crashed dequeue or
//     drain may have taken the element, the verdict is unknown.
//   - unexpected: an element came out although nobody enqueued it, or its
//     enqueue failed.
//   - duplicated: an element came out more often than it was enqueued. A
//     duplicated element is a violation only with Options.Once. Without this
//     option, only the reason of the verdict mentions duplicated elements.
//
// An element may come out although the outcome of its enqueue is unknown. Such
// an element counts as recovered. The check takes O(n) time.
func New(options ...Options) checker.Checker {
	var o Options
	if len(options) > 0 {
		o = options[0]
	}
	return totalQueue{o}
}

// Options sets further requirements.
type Options struct {
	// Once means that no element may come out more often than it was enqueued.
	Once bool
}

type totalQueue struct{ o Options }

// Name returns "total-queue".
func (totalQueue) Name() string { return "total-queue" }

type figures struct {
	Attempted    int            `json:"attempted"`
	Acknowledged int            `json:"acknowledged"`
	OK           int            `json:"ok"`
	Lost         int            `json:"lost"`
	Unexpected   int            `json:"unexpected"`
	Duplicated   int            `json:"duplicated"`
	Recovered    int            `json:"recovered"`
	Crashed      int            `json:"crashed_dequeues"`
	Found        map[string]int `json:"found,omitempty"`
}

// element holds the calls that enqueued or dequeued one value.
type element struct {
	attempted, acknowledged, out int
	enqueue, first, last         history.Pair // the last enqueue that was acknowledged, and the first and last dequeue
	failed                       history.Pair // an enqueue that failed
}

type check struct {
	o        Options
	d        figures
	names    *jsonvalue.Names
	elements []element
	drains   bool // some drain crashed
	cut      bool // the end of the history is missing
	emptied  int  // index of the invocation of the last call that left the queue empty, or -1
}

// Check judges the history.
func (t totalQueue) Check(ctx context.Context, h *history.History) (checker.Result, error) {
	pairs, err := history.Pairs(h)
	if err != nil {
		return checker.Result{}, err
	}
	c := check{o: t.o, names: jsonvalue.NewNames(), cut: h.Cut, emptied: -1}
	for i, p := range pairs {
		if i%4096 == 0 && ctx.Err() != nil {
			return checker.Result{}, ctx.Err()
		}
		if err := c.addCall(p); err != nil {
			return checker.Result{}, err
		}
	}
	return c.judge()
}

func (c *check) elementOf(v json.RawMessage) *element {
	n := c.names.NumberOf(v)
	for int(n) >= len(c.elements) {
		c.elements = append(c.elements, element{})
	}
	return &c.elements[n]
}

func (c *check) addCall(p history.Pair) error {
	ok, begin := p.Outcome() == history.OK, cmp.Or(p.Invoke, p.Complete)
	switch p.F() {
	case "enqueue":
		if err := p.Repeats(); err != nil {
			return err
		}
		c.addEnqueue(p, c.elementOf(begin.Value))
	case "dequeue":
		switch {
		case ok && !jsonvalue.IsNull(p.Complete.Value):
			c.addDelivery(p, p.Complete.Value)
		case ok:
			c.emptied = begin.Index
		case p.Outcome() == history.Info:
			c.d.Crashed++
		}
	case "drain":
		c.drains = c.drains || p.Outcome() == history.Info
		if ok {
			c.emptied = begin.Index
		}
		if ok && !jsonvalue.IsNull(p.Complete.Value) && !jsonvalue.Elements(p.Complete.Value, func(v json.RawMessage) { c.addDelivery(p, v) }) {
			return fmt.Errorf("event %d is an ok drain with the value %.60s, want a list of elements", p.Complete.Index, p.Complete.Value)
		}
	default:
		return fmt.Errorf("%s does %s, but total-queue knows enqueue, dequeue and drain only", humanize.Process(p.Process(), ""), p.F())
	}
	return nil
}

func (c *check) addEnqueue(p history.Pair, e *element) {
	switch p.Outcome() {
	case history.Fail:
		e.failed = p
		return
	case history.OK:
		e.acknowledged++
		e.enqueue = p
		c.d.Acknowledged++
	}
	e.attempted++
	c.d.Attempted++
}

func (c *check) addDelivery(p history.Pair, v json.RawMessage) {
	e := c.elementOf(v)
	e.out++
	if e.out == 1 {
		e.first = p
	}
	e.last = p
}

func (c *check) judge() (checker.Result, error) {
	var found checker.Finds
	var lost []int
	left := false    // some elements may still be in the queue
	var again string // describes an element that came out too often
	for n := range c.elements {
		e := &c.elements[n]
		c.d.OK += min(e.out, e.attempted)
		c.d.Recovered += max(0, min(e.out, e.attempted)-e.acknowledged)
		if missing := e.acknowledged - e.out; missing > 0 {
			c.d.Lost += missing
			lost = append(lost, n)
			left = left || e.enqueue.Complete.Index > c.emptied
		}
		switch {
		case e.out > 0 && e.attempted == 0:
			c.d.Unexpected += e.out
			found.Add("unexpected", func() string { return c.describeUnexpected(n) }, e.last.Invoke, e.last.Complete, e.failed.Invoke, e.failed.Complete)
		case e.out > e.attempted:
			c.d.Duplicated += e.out - e.attempted
			if c.o.Once {
				found.Add("duplicated", func() string { return c.describeDuplicated(n) }, e.first.Invoke, e.first.Complete, e.last.Invoke, e.last.Complete)
			} else if again == "" {
				again = "; " + c.describeDuplicated(n)
			}
		}
	}
	certain := !c.cut && !c.drains && !left && c.d.Lost > c.d.Crashed
	for _, n := range lost {
		if e := &c.elements[n]; certain {
			found.Add("lost", func() string {
				return fmt.Sprintf("element %s, acknowledged to %s, never came out%s", c.names.Text(int32(n)), describeEvent(e.enqueue.Complete), c.unexplainedLosses())
			}, e.enqueue.Invoke, e.enqueue.Complete)
		}
	}
	if c.d.Duplicated > 1 {
		again += fmt.Sprintf(" (%d deliveries too many in all)", c.d.Duplicated)
	}
	c.d.Found = found.Counts
	res, err := found.Result(fmt.Sprintf("no violation found in %d elements%s", c.d.Acknowledged, again), c.d)
	switch {
	case res.Verdict == checker.Invalid || err != nil:
	case c.d.Acknowledged == 0:
		res.Verdict, res.Reason = checker.Unknown, "nothing was enqueued"
	case c.cut:
		res.Verdict, res.Reason = checker.Unknown, fmt.Sprintf("the history is cut off: %d elements had not come out by then", c.d.Lost)
	case left && !c.drains:
		res.Verdict, res.Reason = checker.Unknown, fmt.Sprintf("%d elements never came out, but may be in the queue still: nothing emptied it after they were enqueued; want a drain at the end", c.d.Lost)
	case c.d.Lost > 0:
		res.Verdict = checker.Unknown
		res.Reason = fmt.Sprintf("%d elements never came out, but a dequeue or drain whose outcome is unknown may have taken them", c.d.Lost)
	}
	return res, err
}

// unexplainedLosses returns text that compares the number of losses with the
// number of dequeues of unknown outcome. If there are no dequeues of unknown
// outcome, the text is empty.
func (c *check) unexplainedLosses() string {
	if c.d.Crashed == 0 {
		return ""
	}
	return fmt.Sprintf(" (%d did not, and only %d dequeues have an unknown outcome)", c.d.Lost, c.d.Crashed)
}

// describeDuplicated returns text about an element that came out more often
// than it was enqueued.
func (c *check) describeDuplicated(n int) string {
	e := &c.elements[n]
	times := "twice"
	if e.out > 2 {
		times = fmt.Sprintf("%d times", e.out)
	}
	s := fmt.Sprintf("element %s was delivered %s, first to %s and last to %s", c.names.Text(int32(n)), times, describeEvent(e.first.Complete), describeEvent(e.last.Complete))
	if e.attempted > 1 {
		s += fmt.Sprintf(", though it was enqueued only %d times", e.attempted)
	}
	return s
}

func (c *check) describeUnexpected(n int) string {
	e := &c.elements[n]
	s := fmt.Sprintf("element %s came out to %s, but ", c.names.Text(int32(n)), describeEvent(e.last.Complete))
	if e.failed.Complete != nil {
		return s + fmt.Sprintf("its enqueue failed at event %d, so it certainly was not enqueued", e.failed.Complete.Index)
	}
	return s + "nobody enqueued it"
}
