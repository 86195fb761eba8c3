// Package strength checks whether a history has enough operations for a verdict
// that means something. The result is valid or unknown, never invalid.
package strength

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/history"
)

// Options says what a history needs for the result "valid".
type Options struct {
	// MinOK is the minimum number of successful operations.
	MinOK int
	// FinalReads means that a successful operation must have been invoked after
	// the last heal.
	FinalReads bool
}

// New returns a checker with four requirements. The history must have enough
// operations, and the outcome of most operations must be known. Some of the
// operations must be concurrent. And an operation must have succeeded after the
// last heal.
func New(o Options) checker.Checker { return strength{o} }

type strength struct{ o Options }

func (strength) Name() string { return "strength" }

func (c strength) Check(_ context.Context, h *history.History) (checker.Result, error) {
	pairs, err := history.Pairs(h)
	if err != nil {
		return checker.Result{}, err
	}
	s := countCalls(h, pairs)
	var weak []string
	say := func(cond bool, format string, args ...any) {
		if cond {
			weak = append(weak, fmt.Sprintf(format, args...))
		}
	}
	say(s.ok < c.o.MinOK, "only %d operations are ok, but at least %d are needed", s.ok, c.o.MinOK)
	missing := ""
	for _, f := range slices.Sorted(maps.Keys(s.byF)) {
		n := s.byF[f]
		if n.notOffered && n.ok == 0 {
			missing += ", " + f + " is not offered"
			continue
		}
		say(n.ok == 0, "none of %d %s operations is ok", n.asked, f)
		say(n.ok > 0 && 2*n.unknown > n.asked, "the outcome of %d of %d %s operations is unknown", n.unknown, n.asked, f)
	}
	onKey := ""
	if history.Keyed(h) {
		onKey = " on one key"
	}
	say(s.most < 2, "no two operations were in flight at the same time%s", onKey)
	say(c.o.FinalReads && s.healed > 0 && s.afterHeal == 0, "no operation that was invoked after the last heal is ok")
	say(c.o.FinalReads && s.healed == 0 && s.windows > 0, "the last fault was not healed before the end")
	if len(weak) > 0 {
		return checker.Result{Verdict: checker.Unknown, Shortfall: checker.TooWeak, Reason: "the history is too weak for a conclusion: " + strings.Join(weak, "; ")}, nil
	}
	reason := fmt.Sprintf("%d operations ok, up to %d at a time%s", s.ok, s.most, onKey)
	if s.windows > 0 {
		reason += fmt.Sprintf(", %d of them asked after the last heal", s.afterHeal)
	}
	res := checker.Result{Reason: reason + missing}
	if s.byF["write"].asked > 0 && s.reads >= minReads && s.quiet*25 < s.reads {
		res.Notes = []string{fmt.Sprintf("Only %d of %d reads saw a key that nobody was writing, so a lost write would hardly show; a lower rate gives more such reads.", s.quiet, s.reads)}
	}
	return res, nil
}

// minReads is the least number of reads from which it matters how many were quiet.
const minReads = 100

// figures holds the numbers on which the result is based.
type figures struct {
	ok, afterHeal   int
	windows, healed int
	quiet, reads    int // see countOverlaps
	most            int // the maximum number of calls that ran at the same time on one key
	byF             map[string]outcomes
}

type outcomes struct {
	asked, ok, unknown int
	notOffered         bool // the system said that it does not have the operation
}

func countCalls(h *history.History, pairs []history.Pair) figures {
	s := figures{byF: map[string]outcomes{}}
	var lastHeal time.Duration
	for _, w := range history.Windows(h) {
		s.windows++
		if w.Healed {
			s.healed++
		}
		lastHeal = max(lastHeal, w.End)
	}
	for _, p := range pairs {
		n := s.byF[p.F()]
		n.asked++
		switch p.Outcome() {
		case history.Fail:
			n.notOffered = n.notOffered || p.Complete.NotOffered()
		case history.Info:
			n.unknown++
		case history.OK:
			s.ok, n.ok = s.ok+1, n.ok+1
			if p.Invoke != nil && p.Invoke.Time >= lastHeal {
				s.afterHeal++
			}
		}
		s.byF[p.F()] = n
	}
	for _, k := range history.SplitKeys(h) {
		s.countOverlaps(k.History)
	}
	return s
}

// countOverlaps counts the calls on one key that ran at the same time. A call of unknown
// outcome runs until its completion was recorded. A read is quiet if no update was in
// flight with it. Other reads may return several values, so they cannot show a lost write.
func (s *figures) countOverlaps(h *history.History) {
	running, writing, begun := 0, 0, 0 // calls and updates in flight, and updates so far
	ended := map[int]int{}             // by process: the updates that had ended when its read began
	for i := range h.Events {
		e := &h.Events[i]
		if e.Process == history.Nemesis {
			continue
		}
		step := -1
		if e.Kind == history.Invoke {
			step = 1
		}
		running += step
		s.most = max(s.most, running)
		switch {
		case e.F != "read":
			writing, begun = writing+step, begun+max(step, 0)
		case e.Kind == history.Invoke:
			ended[e.Process] = begun - writing
		case e.Kind == history.OK:
			s.reads++
			if ended[e.Process] == begun {
				s.quiet++
			}
		}
	}
}
