package health

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
)

// Silence is a series of calls without an answer. It is that of one node, of the whole system, or
// of all updates. For one node, even a refusal is an answer, because standbys always refuse.
type Silence struct {
	// Node is empty if the silence is that of the whole system.
	Node string
	// Updates is true if only updates count.
	Updates bool

	answered *call
	// lost is true if the node of the last answer has failed since. Until then, only standbys or sick nodes may have been asked.
	lost bool
	// Unanswered is the period of the calls since then, also during faults.
	Unanswered Span
	evidence
}

// evidence is the unanswered calls after the last fault.
type evidence struct {
	first, last            call
	calls, timeouts, unmet int
	asked                  []string // nodes
	lastError              string
}

// Calm returns the period of the unanswered calls after the last fault.
func (s Silence) Calm() Span { return Span{s.first.From, s.last.To} }

// Hangs returns true if most of these calls timed out.
func (s Silence) Hangs() bool { return 2*s.timeouts > s.calls }

func (s *Silence) addAnswer(c call) {
	if s.answered == nil {
		s.answered = new(call)
	}
	*s.answered, s.lost, s.Unanswered, s.evidence = c, false, Span{}, evidence{}
}

func (w *Watch) addUnanswered(s *Silence, c call, e *history.Event) {
	if s.Unanswered == (Span{}) {
		s.Unanswered.From = c.From
	}
	s.Unanswered.To = c.To
	s.lost = s.lost || s.answered != nil && c.node == s.answered.node
	if !w.isCalm(c.From) {
		return
	}
	if s.calls == 0 {
		s.first = c
	}
	s.calls, s.last, s.lastError = s.calls+1, c, e.Err
	if c.Length() >= w.opTimeout*9/10 {
		s.timeouts++
	}
	if !slices.Contains(s.asked, c.node) {
		s.asked = append(s.asked, c.node)
	}
}

func (w *Watch) addOutcome(c call, e *history.Event) {
	node := w.nodes[c.node]
	if node == nil {
		node = &Silence{Node: c.node}
		w.nodes[c.node] = node
	}
	if e.Kind == history.OK || e.Kind == history.Fail && e.Refusal != history.NotConnected {
		node.addAnswer(c)
	} else {
		w.addUnanswered(node, c, e)
	}
	if e.Answered() {
		w.all.addAnswer(c)
	} else {
		w.addUnanswered(&w.all, c, e)
	}
	switch {
	case e.F == "read":
	case e.Kind == history.OK:
		w.updates.addAnswer(c)
	case e.Unmet(): // a node may know that from its own old data
		w.updates.unmet++
	default:
		w.addUnanswered(&w.updates, c, e)
	}
}

func (w *Watch) silences() []*Silence {
	all := []*Silence{&w.all, &w.updates}
	for _, node := range slices.Sorted(maps.Keys(w.nodes)) {
		all = append(all, w.nodes[node])
	}
	return all
}

// Silences returns the silences that have not ended, that of the whole system first.
// A node that has never answered has none.
func (w *Watch) Silences() (open []Silence) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, s := range w.silences() {
		if s.lost && s.unmet <= s.calls {
			open = append(open, *s)
		}
	}
	return open
}

// leastCalls is how many unanswered calls a silence needs.
const leastCalls = 10

// recovery finds a system, or a node, that stays without answers although no fault is left.
func (c check) recovery() (result checker.Result) {
	all := c.watch.Silences()
	for _, s := range all {
		if s.Node == "" && len(s.asked) < c.Info.Health.Serving && all[len(all)-1].Node != "" {
			continue // the last calls went only to silent nodes
		}
		if s.calls < leastCalls || s.Calm().Length() < leastPatience/2 {
			continue // the run did not wait, and other checks say why
		}
		lasting := c.lastingFault()
		if s.Node == "" {
			lasting = c.withoutSpared().lastingFault()
		}
		why := cmp.Or(c.Info.Health.Operator, lasting, c.otherCause(s), c.tooShort(s.Calm()))
		if why == "" {
			witnesses := []checker.Anomaly{c.witnessOf(s)}
			return checker.Result{Name: "recovery", Verdict: checker.Invalid, Reason: c.describeSilence(s), Anomalies: witnesses}
		}
		if result.Verdict == checker.Valid {
			result = doubt("recovery", "%s (%s without an answer), but %s", c.describeSilence(s), seconds(s.Calm().Length()), why)
		}
	}
	return result
}

func (c check) describeSilence(s Silence) string {
	who, what := cmp.Or(s.Node, "the system"), "answering"
	if s.Updates {
		what = "taking writes"
	}
	switch {
	case len(c.windows) == 0:
		return who + " stopped " + what + " without any fault"
	case s.Updates:
		return who + " took no writes after the last fault"
	}
	return who + " did not come back after the last fault"
}

// otherCause returns what else may be the reason of a silence, or an empty text.
func (c check) otherCause(s Silence) string {
	h, hangs := c.Info.Health, s.Hangs()
	switch {
	case !h.Watched && !hangs:
		return "capstan cannot see whether somebody has stopped the servers, or moved the primary"
	case s.Node != "" && !hangs && h.NotReady == "":
		return "the system says that it is ready"
	case s.Node == "" && len(s.asked) < h.Serving:
		return fmt.Sprintf("the clients asked only %d of %d nodes", len(s.asked), h.Serving)
	}
	return ""
}

func (c check) witnessOf(s Silence) checker.Anomaly {
	text := fmt.Sprintf("The last answer came at %s. From %s to %s, %s followed without one; the last ended with %q. %s",
		humanize.PreciseTime(s.answered.To, 1), humanize.PreciseTime(s.first.From, 1), humanize.PreciseTime(s.last.To, 1),
		humanize.Count(s.calls, "call"), s.lastError, c.setting())
	if why, _, _ := strings.Cut(c.Info.Health.NotReady, "\n"); why != "" {
		text += " The system is not ready: " + strings.TrimRight(why, ":.") + "."
	}
	a := checker.Anomaly{Kind: "no-recovery", Events: eventsOf(*s.answered, s.first, s.last), Text: text}
	a.Log = quote(lastLines(c.readLog(cmp.Or(s.Node, s.last.node), Span{To: s.last.To}), witnessLines/2))
	return a
}
