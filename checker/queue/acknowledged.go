package queue

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

// NewAcknowledged returns the checker named "queue", for queues that keep an
// element until a consumer acknowledges it. Each key is a queue. The operations
// are enqueue [key element], dequeue [key nil], acknowledge [key element] and
// drain [key nil]. A dequeue returns [key element], or [key nil] if there is no
// element for it. A drain is a dequeue that returns nil only if the queue is
// empty and no consumer holds an element. All elements must be different.
//
//   - lost: an element was certainly in the queue and nobody acknowledged it, but
//     a later drain found the queue empty. Without such a drain, the verdict is
//     unknown.
//   - unexpected: an element came out of a queue into which nobody had put it.
//   - duplicated: an element came out after it was acknowledged, or it was
//     acknowledged twice. This is a violation only with Options.Once.
//   - overtaken: a process put two elements into a queue, and the second one came
//     out before anybody asked for the first one. Each dequeue of unknown outcome
//     excuses one overtaken element, because it may have held this element.
//
// The check takes O(n log n) time.
func NewAcknowledged(o Options) checker.Checker { return acknowledged{o} }

type acknowledged struct{ o Options }

// Name returns "queue".
func (acknowledged) Name() string { return "queue" }

// item holds the calls about one element. A call is nil if there is none.
type item struct {
	key         *line
	enqueue     *history.Pair
	first, last *history.Pair // the deliveries that began first and last
	out         *history.Pair // the delivery that ended first
	done        *history.Pair // the acknowledgement that succeeded first
	again       *history.Pair // another one that succeeded
	released    bool          // some acknowledgement may have taken effect
}

// line is the queue of one key.
type line struct {
	name    string
	emptied *history.Pair // the last drain that found it empty
	unknown []int         // the indexes at which dequeues of unknown outcome began
	items   []int32       // in the order in which their enqueues began
}

type ledger struct {
	o           Options
	d           figures
	found       checker.Finds
	keys, names *jsonvalue.Names
	lines       []*line
	items       []item
}

// Check judges the history.
func (a acknowledged) Check(ctx context.Context, h *history.History) (checker.Result, error) {
	pairs, err := history.Pairs(h)
	if err != nil {
		return checker.Result{}, err
	}
	l := ledger{o: a.o, keys: jsonvalue.NewNames(), names: jsonvalue.NamesFor(len(pairs) / 3)}
	for i := range pairs {
		if i%4096 == 0 && ctx.Err() != nil {
			return checker.Result{}, ctx.Err()
		}
		if err := l.addCall(&pairs[i]); err != nil {
			return checker.Result{}, err
		}
	}
	unproven := 0
	for n := range l.items {
		if !l.judgeItem(int32(n)) {
			unproven++
		}
	}
	if l.d.Lost > 1 {
		first := slices.IndexFunc(l.found.Anomalies, func(a checker.Anomaly) bool { return a.Kind == "lost" })
		l.found.Anomalies[first].Text += fmt.Sprintf(" (%s are lost in all)", humanize.Count(l.d.Lost, "element"))
	}
	for _, q := range l.lines {
		l.findOvertaken(q)
	}
	reason := "no violation found in " + humanize.Count(l.d.Acknowledged, "element")
	if l.d.Recovered > 0 {
		reason += fmt.Sprintf("; %d more came out after an enqueue of unknown outcome", l.d.Recovered)
	}
	if l.d.Duplicated > 0 {
		reason += fmt.Sprintf("; %d came out again after their acknowledgement, which only exactly-once forbids", l.d.Duplicated)
	}
	l.d.Found = l.found.Counts
	res, err := l.found.Result(reason, l.d)
	switch {
	case res.Verdict == checker.Invalid:
	case l.d.Acknowledged == 0:
		res.Verdict, res.Reason = checker.Unknown, "nothing was enqueued"
	case unproven > 0:
		res.Verdict, res.Reason = checker.Unknown, fmt.Sprintf("no drain found the queue empty after %s, so it is unknown whether anything was lost", humanize.Count(unproven, "element"))
	}
	return res, err
}

func (l *ledger) addCall(p *history.Pair) error {
	if p.Invoke == nil {
		return &history.MalformedError{Event: *p.Complete, Msg: "the call has no invocation, which the check of a queue needs"}
	}
	e, ok, takes := p.Invoke, p.Outcome() == history.OK, p.F() == "dequeue" || p.F() == "drain"
	if takes && ok {
		e = p.Complete
	}
	key, value, pair := history.SplitPair(e.Value)
	if !pair || !takes && jsonvalue.IsNull(value) {
		return &history.MalformedError{Event: *e, Msg: fmt.Sprintf("value: %.60s, want [key, element]", e.Value)}
	}
	k := l.keys.NumberOf(key)
	for int(k) >= len(l.lines) {
		l.lines = append(l.lines, &line{name: l.keys.Text(int32(len(l.lines)))})
	}
	q, n := l.lines[k], l.names.NumberOf(value)
	for int(n) >= len(l.items) {
		l.items = append(l.items, item{})
	}
	it := &l.items[n]
	switch {
	case p.F() == "enqueue" && it.enqueue != nil:
		return &history.MalformedError{Event: *e, Msg: fmt.Sprintf("element %s was already enqueued at event %d; elements must be unique", value, it.enqueue.Invoke.Index)}
	case p.F() == "enqueue":
		it.enqueue = p
		if it.key != nil && it.key != q { // a dequeue that began earlier got it
			l.addUnexpected(n, it.out, it.key, "it was enqueued into key "+q.name)
			it.first, it.last, it.out = nil, nil, nil
		}
		it.key, q.items = q, append(q.items, n)
	case p.F() == "acknowledge":
		it.released = it.released || p.Outcome() != history.Fail
		if ok && it.done == nil {
			it.done = p
		} else if ok {
			it.again = p
		}
	case !takes:
		return p.UnknownOp("queue", "enqueue", "dequeue", "acknowledge", "drain")
	case p.Outcome() == history.Info:
		l.d.Crashed++
		q.unknown = append(q.unknown, p.Invoke.Index)
	case !ok:
	case n == 0 && p.F() == "drain":
		q.emptied = p
	case n == 0:
	case it.key != nil && it.key != q:
		l.addUnexpected(n, p, q, "it was enqueued into key "+it.key.name)
	default:
		it.key, it.first, it.last = q, cmp.Or(it.first, p), p
		if it.out == nil || p.Complete.Index < it.out.Complete.Index {
			it.out = p
		}
	}
	return nil
}

func describeEvent(e *history.Event) string {
	return checker.DescribeProcess(e) + " at " + checker.FormatTime(e.Time)
}

func (l *ledger) addUnexpected(n int32, out *history.Pair, q *line, why string) {
	l.d.Unexpected++
	put := cmp.Or(l.items[n].enqueue, out)
	l.found.Add("unexpected", func() string {
		return fmt.Sprintf("element %s came out of key %s to %s, but %s", l.names.Text(n), q.name, describeEvent(out.Complete), why)
	}, out.Invoke, out.Complete, put.Invoke, put.Complete)
}

// judgeItem looks for the anomalies of one element. It returns false if the
// element was in the queue, and no drain shows what became of it.
func (l *ledger) judgeItem(n int32) (decided bool) {
	it := &l.items[n]
	var proof *history.Pair // the last call that shows that the element was in the queue
	if it.enqueue != nil && it.enqueue.Outcome() != history.Fail {
		l.d.Attempted++
		if it.enqueue.Outcome() == history.OK {
			l.d.Acknowledged++
			proof = it.enqueue
		}
	}
	switch {
	case it.out == nil:
	case it.enqueue == nil:
		l.addUnexpected(n, it.out, it.key, "nobody enqueued it")
	case it.enqueue.Outcome() == history.Fail:
		l.addUnexpected(n, it.out, it.key, "its enqueue by "+describeEvent(it.enqueue.Complete)+" failed")
	case it.out.Complete.Index < it.enqueue.Invoke.Index:
		l.addUnexpected(n, it.out, it.key, "it was enqueued only later, by "+describeEvent(it.enqueue.Invoke))
	default:
		l.d.OK++
		if proof == nil {
			l.d.Recovered++
		}
		proof = it.last
		l.findDuplicate(n)
	}
	if proof == nil {
		return true
	}
	drain := it.key.emptied
	if drain == nil || drain.Invoke.Index < proof.Complete.Index {
		return false
	}
	if !it.released {
		l.d.Lost++
		l.found.Add("lost", func() string {
			fate := "was enqueued by " + describeEvent(proof.Complete) + " and never came out"
			if it.out != nil {
				fate = "came out to " + describeEvent(proof.Complete) + ", was not acknowledged, and never came out again"
			}
			return fmt.Sprintf("element %s of key %s %s, but %s found the queue empty", l.names.Text(n), it.key.name, fate, describeEvent(drain.Complete))
		}, it.enqueue.Invoke, it.enqueue.Complete, proof.Invoke, proof.Complete, drain.Invoke, drain.Complete)
	}
	return true
}

func (l *ledger) findDuplicate(n int32) {
	it := &l.items[n]
	if it.done == nil {
		return
	}
	second, what := it.again, "was acknowledged again by"
	if it.last.Invoke.Index > it.done.Complete.Index {
		second, what = it.last, "came out again to"
	}
	if second == nil {
		return
	}
	l.d.Duplicated++
	if l.o.Once {
		l.found.Add("duplicated", func() string {
			return fmt.Sprintf("element %s of key %s was acknowledged by %s, but %s %s", l.names.Text(n), it.key.name, describeEvent(it.done.Complete), what, describeEvent(second.Complete))
		}, it.first.Invoke, it.first.Complete, it.done.Invoke, it.done.Complete, second.Invoke, second.Complete)
	}
}

// findOvertaken finds elements that were overtaken by a later element of the same
// process, if there are too few dequeues of unknown outcome to explain them.
func (l *ledger) findOvertaken(q *line) {
	type overtaking struct{ slow, fast int32 }
	outAt := func(n int32) int { return l.items[n].out.Complete.Index }
	var all []overtaking
	fastest := map[int]int32{} // by process: of its later elements, the one that came out first
	for _, n := range slices.Backward(q.items) {
		it := &l.items[n]
		if it.out == nil || it.enqueue.Outcome() == history.Fail {
			continue
		}
		fast, ok := fastest[it.enqueue.Process()]
		if ok && it.enqueue.Outcome() == history.OK && outAt(fast) < it.first.Invoke.Index {
			all = append(all, overtaking{n, fast})
		}
		if !ok || outAt(n) < outAt(fast) {
			fastest[it.enqueue.Process()] = n
		}
	}
	slices.SortStableFunc(all, func(a, b overtaking) int { return outAt(a.fast) - outAt(b.fast) })
	excused := 0
	for _, o := range all {
		if excused < len(q.unknown) && q.unknown[excused] < outAt(o.fast) {
			excused++
			continue
		}
		slow, fast := &l.items[o.slow], &l.items[o.fast]
		l.found.Add("overtaken", func() string {
			text := fmt.Sprintf("%s enqueued element %s and then %s into key %s, but %[3]s came out to %[5]s, before the dequeue that got %[2]s began, by %[6]s",
				checker.DescribeProcess(slow.enqueue.Invoke), l.names.Text(o.slow), l.names.Text(o.fast), q.name, describeEvent(fast.out.Complete), describeEvent(slow.first.Invoke))
			if excused > 0 {
				text += fmt.Sprintf(" (more elements were overtaken than the %s of unknown outcome can have held)", humanize.Count(excused, "dequeue"))
			}
			return text
		}, slow.enqueue.Invoke, slow.enqueue.Complete, fast.enqueue.Invoke, fast.enqueue.Complete, fast.out.Invoke, fast.out.Complete, slow.first.Invoke, slow.first.Complete)
	}
}
