package counter

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/finalread"
	"github.com/capstan-dev/capstan/internal/humanize"
)

// Options change what the checker requires.
type Options struct {
	// Linearizable requires that every read includes all increments that were
	// acknowledged before it began. If Linearizable is false, only the final
	// reads must include all increments.
	Linearizable bool
	// If Eventual is true, a process may read a smaller value than before. This
	// can happen if the process then reads from another replica.
	Eventual bool
	// If Decrements is true, adds may be negative.
	Decrements bool
}

// NewChecker returns the checker named "counter". The check takes O(n log n)
// time.
//
// A final read is the last ok read through its node, if it was invoked after
// the last add completed and after the last fault was healed. In a history
// without nodes, each process has a final read, by the same rule. Earlier reads
// are not final, because a system that converges may need some time after the
// last add.
//
//   - lost, phantom: a final read must return a possible sum. A possible sum is
//     the sum of all ok adds and of any info adds. A value below all possible
//     sums is "lost", and any other wrong value is "phantom".
//   - phantom: a read may only include adds that did not fail and that had been
//     invoked before the read returned. The value must not exceed the greatest
//     sum of these adds.
//   - nonmonotonic: the reads of one process must not decrease, unless Options
//     allow it.
//   - stale: with Options.Linearizable, a read lacks an acknowledged
//     increment.
//
// If there is no final read, the verdict is at best unknown, because the check
// cannot tell whether increments were lost.
func NewChecker(o Options) checker.Checker { return counter{o} }

type counter struct{ o Options }

// Name returns "counter".
func (counter) Name() string { return "counter" }

type call = history.Call[int64, int64]

// maxAnomalies is the maximum number of anomalies of one kind that the result
// describes.
const maxAnomalies = 5

type figures struct {
	Adds       int   `json:"adds"`
	Reads      int   `json:"reads"`
	FinalReads int   `json:"final_reads"`
	SumOK      int64 `json:"sum_ok"`
	SumInfo    int64 `json:"sum_info"`
	// Final is the value of the last final read.
	Final *int64         `json:"final"`
	Found map[string]int `json:"found"`
}

type check struct {
	o     Options
	reads []call
	adds  []call // adds that did not fail
	acked runningSum
	ends  reachableSums    // the possible values of a final read
	quiet finalread.Moment // final reads are invoked after this moment
	res   checker.Result
	d     figures
}

// runningSum contains the sum of all adds up to each time.
type runningSum struct {
	at    []time.Duration
	total []int64
}

func (s *runningSum) push(at time.Duration, delta int64) {
	last := int64(0)
	if n := len(s.total); n > 0 {
		last = s.total[n-1]
	}
	s.at, s.total = append(s.at, at), append(s.total, last+delta)
}

// sumBefore returns the sum of all adds before time t.
func (s *runningSum) sumBefore(t time.Duration) int64 {
	n, _ := slices.BinarySearch(s.at, t)
	if n == 0 {
		return 0
	}
	return s.total[n-1]
}

// Check judges the history.
func (c counter) Check(ctx context.Context, h *history.History) (checker.Result, error) {
	if history.CompletionOnly(h) {
		return checker.Result{Verdict: checker.Unknown, Reason: "the history has no invocations, so it is unknown which adds a read must include"}, nil
	}
	k := check{o: c.o}
	if err := k.loadHistory(h); err != nil {
		return checker.Result{}, err
	}
	k.d.Found = map[string]int{}
	final := k.findFinals(h)
	possible := k.possibleSums()
	sessions := map[int]*call{}
	for i := range k.reads {
		if err := ctx.Err(); err != nil {
			return k.res, err
		}
		r := &k.reads[i]
		k.checkRead(r, possible[i], final[i])
		if last := sessions[r.Process]; last != nil && r.Out < last.Out && !k.o.Eventual && !k.o.Decrements {
			k.addAnomaly("nonmonotonic", fmt.Sprintf("%s read %d at %s, after it had read %d at %s: a counter that is only added to went back",
				humanize.Process(r.Process, r.Node), r.Out, humanize.Time(r.End), last.Out, humanize.Time(last.End)), last, r)
		}
		sessions[r.Process] = r
	}
	k.decideVerdict()
	var err error
	k.res.Data, err = json.Marshal(k.d)
	return k.res, err
}

func (k *check) loadHistory(h *history.History) error {
	if err := history.Repeats(h, "add"); err != nil {
		return err
	}
	calls, err := history.Calls[json.RawMessage, json.RawMessage](h)
	if err != nil {
		return err
	}
	for _, c := range calls {
		if c.Key != "" {
			return fmt.Errorf("event %d is on key %s, but this checker knows one counter only", c.Invoke, c.Key)
		}
		x := call{Process: c.Process, F: c.F, Node: c.Node, Start: c.Start, End: c.End, Outcome: c.Outcome, Invoke: c.Invoke, Complete: c.Complete}
		switch c.F {
		case "add":
			if err := json.Unmarshal(c.In, &x.In); err != nil || x.In < 0 && !k.o.Decrements {
				want := "a whole number"
				if !k.o.Decrements {
					want += " of at least 0"
				}
				return fmt.Errorf("event %d adds %.40s, want %s", c.Invoke, c.In, want)
			}
			k.d.Adds++
			if c.Outcome != history.Fail {
				k.adds = append(k.adds, x)
			}
		case "read":
			if c.Outcome != history.OK {
				continue
			}
			if len(c.Out) == 0 {
				return fmt.Errorf("event %d read null, want a whole number", c.Complete)
			}
			if err := json.Unmarshal(c.Out, &x.Out); err != nil {
				return fmt.Errorf("event %d read %.40s, want a whole number", c.Complete, c.Out)
			}
			k.reads = append(k.reads, x)
		default:
			return fmt.Errorf("event %d is a %s, but a counter knows add and read only", c.Invoke, c.F)
		}
	}
	k.d.Reads = len(k.reads)
	if !fitsInt64(k.adds) {
		return errors.New("the adds sum up to 2^62 or more, which is beyond what is counted here")
	}
	k.quiet = finalread.Healed(h)
	k.sumAdds()
	return nil
}

// fitsInt64 returns true if no sum of adds comes near the limits of 64 bits.
func fitsInt64(adds []call) bool {
	left := int64(1) << 62
	for _, a := range adds {
		if a.In <= -left || a.In >= left {
			return false
		}
		left -= max(a.In, -a.In)
	}
	return true
}

func (k *check) sumAdds() {
	for _, a := range k.adds {
		if a.Outcome == history.Info {
			k.d.SumInfo += a.In
			continue
		}
		k.d.SumOK += a.In
		k.quiet = finalread.Later(k.quiet, finalread.Moment{At: a.End, Index: a.Complete})
	}
	k.ends = reachableSums{{k.d.SumOK, k.d.SumOK}}
	for _, a := range k.adds {
		if a.Outcome == history.Info {
			k.ends = k.ends.withAdd(a.In)
		}
	}
	byEnd := slices.Clone(k.adds)
	slices.SortStableFunc(byEnd, func(a, b call) int { return cmp.Compare(a.End, b.End) })
	for _, a := range byEnd {
		if a.Outcome == history.OK {
			k.acked.push(a.End, a.In)
		}
	}
}

// findFinals says for each read whether it is final. Adds of unknown outcome need not have
// begun before it, because a final read may lack them anyway.
func (k *check) findFinals(h *history.History) []bool {
	reads, final := make([]finalread.Read, len(k.reads)), make([]bool, len(k.reads))
	for i, r := range k.reads {
		reads[i] = finalread.Read{Node: r.Node, Process: r.Process, Begun: finalread.Moment{At: r.Start, Index: r.Invoke}}
	}
	end := finalread.EndOf(reads, k.quiet, nil)
	if r := end.ReplicasOf(h, reads, k.quiet); len(r.Waited) > 0 {
		end.Finals = slices.Concat(r.Waited, r.Hasty)
	}
	for _, i := range end.Finals {
		final[i] = true
	}
	return final
}

// For each read, possibleSums returns the smallest and the largest sum of the
// adds that had begun before the read ended. An add that began exactly at the
// end of the read counts too.
func (k *check) possibleSums() []span {
	order := make([]int, len(k.reads))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(k.reads[a].End, k.reads[b].End) })
	out := make([]span, len(k.reads))
	var sums span
	begun := 0
	for _, i := range order {
		for ; begun < len(k.adds) && k.adds[begun].Start <= k.reads[i].End; begun++ { // in order of invocation
			if n := k.adds[begun].In; n > 0 {
				sums.high += n
			} else {
				sums.low += n
			}
		}
		out[i] = sums
	}
	return out
}

func (k *check) checkRead(r *call, possible span, final bool) {
	low := int64(math.MinInt64)
	if final {
		k.d.FinalReads++
		k.d.Final = &r.Out
	} else if k.o.Linearizable {
		low = k.acked.sumBefore(r.Start)
	}
	switch {
	case r.Out > possible.high || r.Out < possible.low:
		k.addAnomaly("phantom", fmt.Sprintf("read of %s returned %d at %s, but only %v could have been added by then",
			humanize.Process(r.Process, r.Node), r.Out, humanize.Time(r.End), possible), r)
	case final && !k.ends.contains(r.Out):
		kind := "phantom"
		if r.Out < k.ends[0].low {
			kind = "lost"
		}
		k.addAnomaly(kind, fmt.Sprintf("final read of %s returned %d at %s, but what was acknowledged adds up to %d%s: it is %d off",
			humanize.Process(r.Process, r.Node), r.Out, humanize.Time(r.End), k.d.SumOK, k.describeUnknownAdds(), k.ends.distanceTo(r.Out)), r)
	case r.Out < low:
		k.addAnomaly("stale", fmt.Sprintf("read of %s returned %d at %s, but %d had been acknowledged when it began at %s",
			humanize.Process(r.Process, r.Node), r.Out, humanize.Time(r.End), low, humanize.Time(r.Start)), r)
	}
}

// describeUnknownAdds describes how much the adds with an unknown outcome may
// change the sum.
func (k *check) describeUnknownAdds() string {
	if len(k.ends) == 1 && k.ends[0].low == k.ends[0].high {
		return ""
	}
	return fmt.Sprintf(", and with adds of unknown outcome to %v", k.ends)
}

func (k *check) addAnomaly(kind, text string, calls ...*call) {
	k.d.Found[kind]++
	if k.d.Found[kind] > maxAnomalies {
		return
	}
	a := checker.Anomaly{Kind: kind, Text: text}
	for _, c := range calls {
		a.Events = append(a.Events, c.Invoke, c.Complete)
	}
	slices.Sort(a.Events)
	k.res.Anomalies = append(k.res.Anomalies, a)
}

func (k *check) decideVerdict() {
	switch {
	case len(k.res.Anomalies) > 0:
		k.res.Verdict, k.res.Reason = checker.Invalid, k.res.Anomalies[0].Text
	case len(k.adds) == 0:
		k.res.Verdict, k.res.Reason = checker.Unknown, "nothing was added"
	case k.quiet.At == history.Forever:
		k.res.Verdict, k.res.Reason = checker.Unknown, "the history is cut off: later reads may include the missing adds"
	case k.d.FinalReads == 0:
		k.res.Verdict, k.res.Reason = checker.Unknown, "no read was invoked after the last add had completed and the last fault was healed, so losses cannot be determined"
	default:
		k.res.Reason = fmt.Sprintf("no violation found in %s and %s: the final value is %d, and what was acknowledged adds up to %d%s", humanize.Count(k.d.Adds, "add"), humanize.Count(k.d.Reads, "read"), *k.d.Final, k.d.SumOK, k.describeUnknownAdds())
	}
}
