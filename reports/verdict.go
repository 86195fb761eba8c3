package reports

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/phase"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/plan"
)

// whyUnknown returns the reason of an unknown verdict, or an empty text.
func whyUnknown(r Run) string {
	if r.Results.Verdict != checker.Unknown {
		return ""
	}
	return asSentence(shortReason(r.Results))
}

// reasonAndScale returns the reason of a known verdict, and the numbers of
// operations and faults. The first witness is left out, because the report
// shows it next.
func reasonAndScale(r Run) string {
	if r.Results.Verdict == checker.Unknown {
		return describeScale(r)
	}
	text := shortReason(r.Results)
	if first, _ := firstWitness(r.Results); first != nil {
		text, _, _ = strings.Cut(text, ": "+showControls(first.Text))
		if text == showControls(first.Text) {
			text = "found: " + found(r.Results)
		}
	}
	return strings.TrimSpace(asSentence(text) + " " + describeScale(r))
}

// shortReason returns the reason for the verdict, without the name of the
// check.
func shortReason(r Results) string {
	text := showControls(r.Reason)
	for _, c := range r.Checks {
		if rest, found := strings.CutPrefix(text, c.Name+": "); found {
			return rest
		}
	}
	return text
}

// asSentence returns a text with a capital letter at the beginning and a full
// stop at the end. If the text begins with the name of a file, this name does
// not change.
func asSentence(s string) string {
	if s == "" {
		return ""
	}
	first, size := utf8.DecodeRuneInString(s)
	if word, _, _ := strings.Cut(s, " "); isName(strings.TrimRight(word, ".:,")) {
		return strings.TrimSuffix(s, ".") + "."
	}
	return string(unicode.ToUpper(first)) + strings.TrimSuffix(s[size:], ".") + "."
}

// isName returns true for a word like n2 or plans/a.yaml, which keeps its small letter.
func isName(word string) bool { return strings.ContainsAny(word, `/\.0123456789`) }

// describeScale describes how many operations and faults there were.
func describeScale(r Run) string {
	c, l, end := r.Results.Operations, measureLoad(r), ""
	switch {
	case r.Info.Stopped != "":
		end = " The run ended at its first violation."
	case r.Results.Verdict != checker.Invalid: // if the run ended early, this is already the reason of the verdict
	case r.Info.Interrupted:
		end = " The run was interrupted " + r.Info.InterruptedAfter(r.Plan.TimeLimit) + ", so there may be more violations."
	case r.Info.Limit != "":
		end = " The run ended early: " + showControls(r.Info.Limit) + "."
	}
	for _, check := range r.Results.Checks {
		if check.Name == "strength" && r.Results.Verdict == checker.Valid {
			end += " " + showControls(strings.Join(check.Notes, " "))
		}
	}
	if m := r.Results.Machine; m.TooBusy() {
		end += " " + asSentence(m.String()+", so latencies and silences may not be the system's")
	}
	end = strings.TrimRight(end, " ") + describeFallbacks(r.Info.Versions)
	refused := c.Fail - l.unmet
	return fmt.Sprintf("%s: %s answered, %s refused%s, %s unknown%s.%s %s.%s", humanize.Count(c.Total, "operation"),
		humanize.Number(c.OK+l.unmet), humanize.Number(refused), explainOutcome(r, history.Fail, refused),
		humanize.Number(c.Info), explainOutcome(r, history.Info, c.Info), l.describeBacklog(r), faultsInShort(r), end)
}

// describeFallbacks names the official images that the run had to do without.
func describeFallbacks(versions map[string]string) (text string) {
	for _, key := range slices.Sorted(maps.Keys(versions)) {
		if image, found := strings.CutSuffix(key, "-instead-of"); found {
			text += fmt.Sprintf(" The servers ran capstan's own image %s, whose release may differ from that of %s; "+
				"CAPSTAN_IMAGES=official prevents that.", versions[image], versions[key])
		}
	}
	return showControls(text)
}

// explainOutcome returns the most frequent error of `count` calls that were refused
// or have an unknown outcome, if there are many such calls. The reason may be a
// mistake in the description of the system, or nodes that refuse writes by rule.
func explainOutcome(r Run, outcome history.Kind, count int) string {
	if r.History == nil || count < 10 || 10*count < r.Results.Operations.Total {
		return ""
	}
	all, _ := groupErrors(operations(r.History))
	i := slices.IndexFunc(all, func(e errorRow) bool {
		return e.Outcome == outcome && !strings.HasPrefix(e.Text, history.ErrUnmet.Error())
	})
	if i < 0 {
		return ""
	}
	text := fmt.Sprintf("%q", firstLine(all[i].Text))
	if n := all[i].Count; n < count {
		text = humanize.Number(n) + " times " + text
	}
	return " (" + text + ")"
}

// load describes the calls of the clients.
type load struct {
	unmet   int           // calls that were refused because their precondition did not hold
	sent    int           // calls before the end of the workload
	longest time.Duration // the longest time that one of them waited for a free client
	// calm is the time that calls took outside of all faults. hung is the part of
	// it that ended with a timeout.
	calm, hung time.Duration
}

func measureLoad(r Run) (l load) {
	if r.History == nil {
		return l
	}
	for i := range r.History.Events {
		switch e := &r.History.Events[i]; {
		case e.Process < 0:
		case e.Unmet():
			l.unmet++
		case e.Kind == history.Invoke && e.Time < r.Info.Load:
			l.sent, l.longest = l.sent+1, max(l.longest, e.Time-e.Asked())
		}
	}
	if r.Plan.OpTimeout == 0 {
		return l
	}
	pairs, err := history.Pairs(r.History)
	if err != nil {
		return l
	}
	line := phase.Divide(r.History)
	for _, p := range pairs {
		if p.Invoke == nil || p.Invoke.Time >= r.Info.Load || line.Phases[line.PhaseAt(p.Invoke.Time)].Stage == phase.During {
			continue
		}
		took := r.Plan.OpTimeout
		if p.Complete != nil {
			took = p.Complete.Time - p.Invoke.Time
		}
		l.calm += took
		if took >= r.Plan.OpTimeout && !p.Answered() {
			l.hung += took
		}
	}
	return l
}

// describeBacklog says whether the clients sent fewer operations than planned,
// because all of them were waiting for answers. If they did not,
// describeBacklog returns an empty text.
func (l load) describeBacklog(r Run) string {
	rate := float64(l.sent) / r.Info.Load.Seconds()
	if l.longest < 100*time.Millisecond || rate > 0.9*r.Plan.Rate { // the times between operations are random, so a small difference is normal
		return ""
	}
	text := fmt.Sprintf(" The clients sent only %.0f of the planned %.0f operations a second, because they waited for answers.", rate, r.Plan.Rate)
	if 4*l.hung > l.calm {
		text += fmt.Sprintf(" Even without a fault, the clients spent %s of their time on calls that timed out: the machine was overloaded, or the system did not recover.", percent(int(l.hung), int(l.calm)))
	}
	return text
}

// describeIntent describes what the plan should show, whether the run showed
// this, and which requirements it missed. If the plan has no title, no
// expectation and no requirements, describeIntent returns an empty text.
func describeIntent(r Run) string {
	return strings.TrimSpace(describePurpose(r) + "\n" + describeRequired(r))
}

// describePurpose describes what the plan should show, and whether the run
// showed it.
func describePurpose(r Run) string {
	text := showControls(strings.Join(strings.Fields(r.Plan.Title), " "))
	if text != "" {
		text = "The plan: " + strings.TrimSuffix(text, ".") + "."
	}
	if Expected(r) == AsExpected {
		text = strings.TrimSpace(text + " The result is as expected: the plan expects " + expectation(r) + ".")
	}
	return text
}

func expectation(r Run) string {
	return map[string]string{plan.Violation: "a violation", plan.NoViolation: "no violation"}[r.Plan.Expect]
}

func symbolOf(v checker.Verdict) string {
	return map[checker.Verdict]string{checker.Valid: "✓", checker.Unknown: "?", checker.Invalid: "✗"}[v]
}

// These names determine how a verdict looks in the report. A violation that the
// system's design allows looks different from a broken promise.
const (
	looksBroken  = "broken"
	looksAllowed = "allowed"
	looksMissed  = "missed"
	looksClean   = "clean"
	looksUnknown = "unknown"
)

func appearance(r Run) string {
	switch {
	case r.Results.Verdict == checker.Valid && (Expected(r) == NotAsExpected || worstRequirement(r.Results) != checker.Valid):
		return looksMissed
	case r.Results.Verdict == checker.Valid:
		return looksClean
	case r.Results.Verdict != checker.Invalid:
		return looksUnknown
	case r.Info.Recorded != nil:
		return looksBroken
	}
	return map[string]string{PromiseBroken: looksBroken, PromiseKept: looksAllowed, PromiseUnknown: looksUnknown}[JudgePromise(r)]
}

// Headline returns the verdict in words, with a sign for each kind of verdict.
// These words never say that a history satisfies a model, only that no
// violation was found.
func Headline(r Run) string {
	switch appearance(r) {
	case looksBroken:
		if r.Info.Recorded != nil {
			return "✗ VIOLATION"
		}
		if isOnlyIll(r) {
			return "✗ VIOLATION: the system has a defect"
		}
		return "✗ VIOLATION: a promise is broken"
	case looksAllowed:
		return "◇ VIOLATION, but the documentation allows it"
	case looksMissed:
		if Expected(r) == NotAsExpected {
			return "✓ NO VIOLATION FOUND, but the plan expects one"
		}
		if worstRequirement(r.Results) == checker.Unknown {
			return "✓ NO VIOLATION FOUND, but a requirement was not measured"
		}
		return "✓ NO VIOLATION FOUND, but a requirement was not met"
	case looksClean:
		if what := untried(r); what != "" {
			return "✓ NO VIOLATION FOUND, but " + what
		}
		return "✓ NO VIOLATION FOUND"
	}
	if r.Results.Verdict == checker.Invalid {
		return "? VIOLATION: it is unknown whether a promise is broken"
	}
	short := r.Results.Shortfall()
	text := "? " + strings.ToUpper(cmp.Or(string(short), "unknown"))
	if short != checker.Running {
		text += ": no conclusion"
	}
	return text
}

// longOutage is the length of an outage that every user notices.
const longOutage = 3 * time.Second

// hadLongOutage is false if a busy machine may be the reason.
func hadLongOutage(r Results) bool {
	d, _ := mainDowntime(r.Availability)
	return d != nil && d.Waited >= longOutage && !r.Machine.TooBusy()
}
