package faults

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
)

// Options says what the plan of the run contains.
type Options struct {
	// Expect is true if the plan of the run has faults. If Expect is true, but
	// the run had no faults, the result is unknown.
	Expect bool
}

// New returns a checker for the faults of a run. At least one fault of each
// kind must have been in force, and all faults must have been healed. If these
// conditions are not met, a run without violations proves nothing. The result
// is valid or unknown, never invalid.
func New(o Options) checker.Checker { return check{o} }

type check struct{ o Options }

func (check) Name() string { return "faults" }

// maxListed is the maximum number of faults that a reason lists.
const maxListed = 3

func (c check) Check(_ context.Context, h *history.History) (checker.Result, error) {
	r := Summarize(h)
	switch {
	case c.o.Expect && (r == nil || r.All == 0):
		return checker.Result{Verdict: checker.Unknown, Reason: "the plan has faults, but none was injected"}, nil
	case r == nil:
		return checker.Result{Reason: "no faults were planned, and none injected"}, nil
	}
	if doubts := r.listDoubts(); len(doubts) > 0 {
		return checker.Result{Verdict: checker.Unknown, Reason: joinFirst(doubts)}, nil
	}
	if weak := r.listTooFewCalls(); len(weak) > 0 {
		return checker.Result{Verdict: checker.Unknown, Shortfall: checker.TooWeak, Reason: joinFirst(weak)}, nil
	}
	reason := r.String()
	if names := r.notFelt(); len(names) > 0 {
		reason += "; the system never met " + strings.Join(names, ", ")
	}
	if r.InForce < r.All {
		reason += "; the run is judged by the faults that were in force"
	}
	var notes []string
	for _, w := range r.Windows {
		if w.State == history.NotProven {
			notes = append(notes, fmt.Sprintf("fault %d %s was not proven in force: %s", w.ID, w.Fault, w.Why))
		}
	}
	return checker.Result{Reason: reason, Notes: notes}, nil
}

// listDoubts returns the reasons why a valid verdict about this run proves
// little.
func (r *Report) listDoubts() (all []string) {
	for _, w := range r.Windows {
		if w.NotHealed != "" {
			all = append(all, fmt.Sprintf("fault %d %s was not proven healed: %s", w.ID, w.Fault, w.NotHealed))
		}
	}
	for _, k := range r.Kinds {
		if k.InForce > 0 {
			continue
		}
		text := fmt.Sprintf("no fault %s was in force: %d masked by others, %d not proven", k.Kind, k.Masked, k.NotProven)
		for _, w := range r.Windows {
			if w.kind == k.Kind && w.Why != "" {
				text += " (" + w.Why + ")"
				break
			}
		}
		all = append(all, text)
	}
	return all
}

// While a kind of fault is in force, clients must make at least one call in
// callEvery, and also to the nodes that it hits. A client makes few calls to a
// node that does not answer, so minCalls are always enough.
const (
	callEvery = 5 * time.Second
	minCalls  = 10
)

// listTooFewCalls returns the kinds of faults during which clients made too few
// calls to notice anything.
func (r *Report) listTooFewCalls() (all []string) {
	for _, k := range r.Kinds {
		if k.Kind == history.Unplanned {
			continue // nobody wanted to test this
		}
		calls, hit, hits, lasted := 0, 0, false, time.Duration(0)
		for _, w := range r.Windows {
			if w.kind == k.Kind && w.State == history.InForce {
				calls, hit, hits, lasted = calls+w.Asked, hit+w.hit, hits || w.hits, lasted+w.lasted
			}
		}
		least := min(minCalls, int(lasted/callEvery))
		switch {
		case calls < least:
			all = append(all, fmt.Sprintf("while %s was in force, clients made only %s", k.Kind, humanize.Count(calls, "call")))
		case hits && hit < least:
			all = append(all, fmt.Sprintf("while %s was in force, clients made only %s to the nodes that it hit", k.Kind, humanize.Count(hit, "call")))
		}
	}
	return all
}

// notFelt returns the kinds of faults that certainly never affected the system.
func (r *Report) notFelt() (names []string) {
	for _, k := range r.Kinds {
		if k.Felt == 0 && k.NotFelt > 0 {
			names = append(names, k.Kind)
		}
	}
	return names
}

func joinFirst(texts []string) string {
	if more := len(texts) - maxListed; more > 0 {
		texts = append(texts[:maxListed:maxListed], fmt.Sprintf("and %d more", more))
	}
	return strings.Join(texts, "; ")
}
