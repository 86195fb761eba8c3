package linear

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/failedcas"
	"github.com/capstan-dev/capstan/internal/humanize"
)

// resultData holds the figures in the field Data of the result.
type resultData struct {
	Model string `json:"model"`
	Keys  int    `json:"keys"`
	Ops   int    `json:"ops"`
	// Deciders gives the number of keys that each decider decided.
	Deciders map[string]int `json:"deciders"`
	// Certified is the number of keys whose linearization was verified.
	// Seconded is the number of keys for which porcupine came to the same
	// result.
	Certified int `json:"certified"`
	Seconded  int `json:"seconded"`
	// Passed says why special deciders did not decide some keys, with the
	// number of keys for each reason. The search decides these keys.
	Passed        map[string]int  `json:"passed,omitempty"`
	BadKeys       []string        `json:"bad_keys"`
	UndecidedKeys []string        `json:"undecided_keys"`
	Undecided     []undecidedData `json:"undecided"`
	Preprocessing []string        `json:"preprocessing"`
	Without       []string        `json:"without,omitempty"`
	Witnesses     []witnessData   `json:"witnesses"`
}

type undecidedData struct {
	Key    string `json:"key"`
	Ops    int    `json:"ops"`
	Reason string `json:"reason"`
}

func (l *linear) result(stop *atomic.Bool, h *history.History, t *history.Table, results []keyResult) (checker.Result, error) {
	d := resultData{
		Model: l.kind.name, Keys: len(results), Deciders: map[string]int{}, Passed: map[string]int{}, BadKeys: []string{}, UndecidedKeys: []string{},
		Undecided: []undecidedData{}, Preprocessing: []string{}, Without: l.o.Without, Witnesses: []witnessData{},
	}
	ws := l.explainKeys(stop, h, t, results)
	var bad, open []keyResult
	var steps preSteps
	acknowledged := 0
	for _, r := range results {
		d.Ops += r.counts.calls
		acknowledged += r.counts.acknowledged
		steps.add(r.steps)
		if r.seconded {
			d.Seconded++
		}
		if r.specialWhy != "" {
			d.Passed[r.specialWhy]++
		}
		switch r.outcome {
		case spec.Legal:
			d.Certified++
			d.Deciders[r.decider]++
		case spec.Illegal:
			bad = append(bad, r)
			d.Deciders[r.decider]++
			d.BadKeys = append(d.BadKeys, r.name)
		default:
			open = append(open, r)
			d.UndecidedKeys = append(d.UndecidedKeys, r.name)
			d.Undecided = append(d.Undecided, undecidedData{r.name, r.counts.calls, r.reason})
		}
	}
	d.Preprocessing = steps.describe()
	var res checker.Result
	for _, w := range ws {
		res.Anomalies = append(res.Anomalies, w.anomaly())
		d.Witnesses = append(d.Witnesses, w.toData())
	}
	switch {
	case len(bad) > 0:
		res.Verdict = checker.Invalid
		res.Reason = "not linearizable" + onKeys(bad, len(results)) + ": " + res.Anomalies[0].Text
		if len(open) > 0 {
			res.Reason += " Undecided" + onKeys(open, len(results)) + "."
		}
	case len(open) > 0:
		res.Verdict = checker.Unknown
		if open[0].why == spec.OutOfTime {
			res.Shortfall = checker.OutOfTime
		}
		res.Reason = open[0].reason + onKeys(open, len(results)) + fmt.Sprintf(" (%s operations)", humanize.Number(open[0].counts.calls))
	case acknowledged == 0:
		res.Verdict, res.Reason = checker.Unknown, "the history has no acknowledged (ok) operation"
	default:
		res.Reason = fmt.Sprintf("no violation found in %s operations", humanize.Number(d.Ops))
		if len(results) > 1 || results[0].name != "" {
			res.Reason += fmt.Sprintf(" on %s %s", humanize.Number(len(results)), map[bool]string{true: "key", false: "keys"}[len(results) == 1])
		}
		res.Reason += "; a linearization of each key was verified"
	}
	res.Notes = d.writeNotes()
	if l.kind.name == "cas-register" {
		res.Notes = append(res.Notes, failedcas.Rule(l.o.FailedCAS).Notes(h)...)
	}
	var err error
	res.Data, err = json.Marshal(d)
	if err != nil {
		return res, errors.Join(errors.New("encode figures"), err)
	}
	return res, nil
}

// writeNotes returns sentences about how the keys were decided.
func (d resultData) writeNotes() []string {
	var out []string
	for _, name := range slices.Sorted(maps.Keys(d.Deciders)) {
		out = append(out, fmt.Sprintf("%s decided %s of %s keys", name, humanize.Number(d.Deciders[name]), humanize.Number(d.Keys)))
	}
	if d.Certified > 0 {
		out = append(out, fmt.Sprintf("verified the linearizations of %s keys", humanize.Number(d.Certified)))
	}
	if !slices.Contains(d.Without, StepSecond) {
		note := fmt.Sprintf("porcupine came to the same verdict on %s of %s", humanize.Number(d.Seconded), humanize.Count(d.Keys, "key"))
		if d.Seconded < d.Keys-len(d.Undecided) {
			note += fmt.Sprintf("; the others did not fit into its budget of %s steps", humanize.Number(int(keySteps(d.Ops))))
		}
		out = append(out, note)
	}
	out = append(out, d.Preprocessing...)
	const most = 5
	passed := slices.Sorted(maps.Keys(d.Passed))
	for _, why := range passed[:min(len(passed), most)] {
		out = append(out, fmt.Sprintf("%s (%s keys)", why, humanize.Number(d.Passed[why])))
	}
	if len(d.Without) > 0 {
		out = append(out, "left out: "+strings.Join(d.Without, ", "))
	}
	return out
}

// onKeys returns text that names the keys, for example " on keys 3, 5 and 7
// more of 52". onKeys returns "" if the history has no keys.
func onKeys(rs []keyResult, of int) string {
	if of == 1 && rs[0].name == "" {
		return ""
	}
	var names []string
	for _, r := range rs[:min(len(rs), maxWitnesses)] {
		names = append(names, r.name)
	}
	s := " on key " + names[0]
	if len(rs) > 1 {
		s = " on keys " + strings.Join(names, ", ")
	}
	if more := len(rs) - len(names); more > 0 {
		s += fmt.Sprintf(" and %s more", humanize.Number(more))
	}
	return s + fmt.Sprintf(" of %s", humanize.Number(of))
}

// explainKeys returns the witnesses of the illegal keys. The earliest witness
// comes first. If porcupine finds that a witness is legal, there is a bug in
// this package, and the key becomes undecided.
func (l *linear) explainKeys(stop *atomic.Bool, h *history.History, t *history.Table, results []keyResult) []*witness {
	var all []*witness
	var sc *timeline
	var illegal []*keyResult
	for i := range results {
		if results[i].outcome == spec.Illegal {
			illegal = append(illegal, &results[i])
		}
	}
	slices.SortStableFunc(illegal, func(a, b *keyResult) int { return cmp.Compare(a.conflictAt(), b.conflictAt()) })
	for _, r := range illegal[:min(len(illegal), maxLocated)] {
		if sc == nil {
			sc = newTimeline(h)
		}
		p, _, err := l.openKey(t, r.key, new(spare))
		if err != nil {
			continue // cannot happen, because the key was decoded before
		}
		ws := p.buildWitnesses(r.decision, sc, spec.Budget{Stop: stop, Bytes: l.o.Memory}, maxWitnesses)
		if slices.ContainsFunc(ws, func(w *witness) bool { return w.disputed }) {
			r.outcome, r.reason = spec.Undecided, "defect: porcupine finds an order of the witness: "+ws[0].text
			continue
		}
		for _, w := range ws {
			w.of = p
		}
		all = append(all, ws...)
	}
	all = earliestWitnesses(all)
	drawWitnesses(all)
	return all
}

// drawWitnesses adds porcupine's picture of the whole key to each witness. If the key is
// too hard for porcupine, the picture has only the operations of the witness.
func drawWitnesses(all []*witness) {
	defer func() { _ = recover() }() // a violation stands without its picture
	byKey := map[string][]byte{}
	for _, w := range all {
		if _, drawn := byKey[w.key]; !drawn {
			byKey[w.key] = w.of.draw(spec.Budget{Steps: pictureSteps})
		}
		w.picture = byKey[w.key]
		if w.picture == nil && w.confirmed {
			w.picture = w.draw(spec.Budget{Steps: witnessSteps})
		}
	}
}

// conflictAt returns the time of the earliest conflict that the decider found.
func (d decision) conflictAt() int64 {
	at := d.frontier
	for i, c := range d.conflicts {
		if i == 0 || c.At < at {
			at = c.At
		}
	}
	return at
}

// earliestWitnesses returns the witnesses of the earliest violations.
// earliestWitnesses takes at most two witnesses of each key, unless there are
// too few keys.
func earliestWitnesses(all []*witness) []*witness {
	slices.SortStableFunc(all, byTime)
	const each = 2
	count := map[string]int{}
	rank := map[*witness]int{}
	for _, w := range all {
		rank[w] = count[w.key] / each
		count[w.key]++
	}
	slices.SortStableFunc(all, func(a, b *witness) int { return cmp.Compare(rank[a], rank[b]) })
	all = all[:min(len(all), maxWitnesses)]
	slices.SortStableFunc(all, byTime)
	return all
}
