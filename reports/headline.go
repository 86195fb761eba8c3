package reports

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/consistency"
	"github.com/capstan-dev/capstan/internal/humanize"
)

// SizeAndCost returns the first sentence of a report: how much went wrong, and how long
// the system was down. An example is "Lost 1,039 of 2,186 acknowledged writes; no writes
// for 4.7 s." The words of the verdict, see Headline, follow it.
func SizeAndCost(r Run) string {
	parts := systemFindings(r.Results)
	parts = append(parts, describeSize(r.Results))
	parts = append(parts, describeCost(r.Results.Availability), describeFutileTime(r), describeTried(r))
	text := strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), "; ")
	if first, _, _ := strings.Cut(text, " "); slices.Contains(r.Info.Nodes, first) {
		return text + "." // a name keeps its small letter
	}
	return asSentence(text)
}

// isAboutSystem is true for the checks that judge the servers, and not their answers.
// The reason of such a check is short enough for the headline.
func isAboutSystem(c checker.Result) bool {
	return slices.Contains([]string{"servers", "objects", "recovery", "agreement"}, c.Name)
}

func systemFindings(r Results) (reasons []string) {
	for _, c := range r.Checks {
		if c.Verdict == checker.Invalid && isAboutSystem(c) {
			reasons = append(reasons, strings.TrimSuffix(showControls(firstLine(c.Reason)), "."))
		}
	}
	return reasons
}

// describeSize says how much of the data was wrong. Lost writes matter most.
func describeSize(r Results) string {
	if lost := describeLoss(r); lost != "" {
		return lost
	}
	wrong := slices.IndexFunc(r.Checks, func(c checker.Result) bool { return c.Verdict == checker.Invalid && !isAboutSystem(c) })
	operations, d := humanize.Count(r.Operations.Total, "operation"), r.Durability
	switch {
	case wrong >= 0:
		return describeAnomalies(r, r.Checks[wrong])
	case r.Verdict == checker.Invalid:
		return ""
	case r.Shortfall() == checker.Running:
		return operations + " so far"
	case r.Verdict == checker.Unknown:
		return "no verdict on " + operations
	case d == nil || d.All.Acknowledged == 0:
		return "nothing wrong found in " + operations
	}
	text := "no loss found among " + humanize.Count(d.All.Acknowledged, "acknowledged write")
	if stale := describeStale(r); stale != "" {
		text += ", but " + stale
	}
	return text
}

// checkFigures has what the headline takes from the data of the checks.
type checkFigures struct {
	Acknowledged, Reads, Keys int
	BadKeys                   []string `json:"bad_keys"`
	Total, Lowest, Highest    *big.Int
}

func figuresOf(c checker.Result) (f checkFigures) {
	_ = json.Unmarshal(c.Data, &f) // a figure that is missing, or of another type, stays zero
	return f
}

// describeLoss is empty if nothing is known to be lost.
func describeLoss(r Results) string {
	if d := r.Durability; d != nil && d.All.Lost > 0 {
		return fmt.Sprintf("lost %s of %s", humanize.Number(d.All.Lost), humanize.Count(d.All.Acknowledged, "acknowledged write"))
	}
	for _, c := range r.Checks {
		if c.Verdict != checker.Invalid || c.Name != "log" && c.Name != "queue" {
			continue
		}
		found := c.Totals()
		if lost, all := found["lost"]+found["lost-write"], figuresOf(c).Acknowledged; 0 < lost && lost <= all {
			return fmt.Sprintf("lost %s of %s", humanize.Number(lost), humanize.Count(all, "acknowledged message"))
		}
	}
	return ""
}

func describeStale(r Results) string {
	s := r.Staleness
	if s == nil || s.All.Stale == 0 {
		return ""
	}
	text := fmt.Sprintf("%s of %s returned old data", humanize.Number(s.All.Stale), humanize.Count(s.All.Reads, "read"))
	if !s.Timeless {
		text += ", up to " + humanize.Duration(s.All.Age.Max) + " old"
	}
	return text
}

// describeAnomalies says in plain words what a check found, and how often.
func describeAnomalies(r Results, c checker.Result) string {
	found, f, kind := c.Totals(), figuresOf(c), c.Anomalies[0].Kind
	ofRegisters := c.Name == consistency.Linearizable || c.Name == "regular" || slices.Contains(consistency.Models(), c.Name)
	switch stale := describeStale(r); {
	case ofRegisters && stale != "":
		return stale
	case len(f.BadKeys) > 0:
		return fmt.Sprintf("answers contradict each other on %s of %s", humanize.Number(len(f.BadKeys)), humanize.Count(f.Keys, "key"))
	case kind == "wrong-total" && f.Total != nil && f.Lowest != nil && f.Highest != nil:
		return fmt.Sprintf("%s of %s had a wrong sum (%d to %d, not %d)",
			humanize.Number(found[kind]), humanize.Count(f.Reads, "read"), f.Lowest, f.Highest, f.Total)
	}
	meaning, _, _ := strings.Cut(strings.TrimSuffix(describeProblem(kind, false), "."), ":")
	if meaning != "" {
		meaning = strings.ToLower(meaning[:1]) + meaning[1:]
	}
	others := -found[kind]
	for _, n := range found {
		others += n
	}
	cases := humanize.Count(found[kind], "case")
	if others > 0 {
		cases += fmt.Sprintf(", and %s of other kinds,", humanize.Number(others))
	}
	return fmt.Sprintf("%s (%s in %s)", cmp.Or(meaning, "found "+showControls(kind)), cases, humanize.Count(r.Operations.Total, "operation"))
}
