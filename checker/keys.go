package checker

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
)

// PerKey returns a checker that checks each independent key of a history
// separately. If a history has no keys, it is checked as a whole.
func PerKey(c Checker) Checker { return perKey{c} }

type perKey struct{ Checker }

// maxKeyAnomalies is the maximum number of anomalies in the result, for all
// keys together.
const maxKeyAnomalies = 20

// Check returns the worst verdict of all keys. Check also returns the
// anomalies, each with the name of its key.
func (p perKey) Check(ctx context.Context, h *history.History) (Result, error) {
	if err := history.CheckKeys(h); err != nil {
		return Result{}, err
	}
	if !history.Keyed(h) {
		return p.Checker.Check(ctx, h)
	}
	keys := history.SplitKeys(h)
	var faults []history.Event
	for _, e := range h.Events {
		if e.Process == history.Nemesis {
			faults = append(faults, e)
		}
	}
	res, totals := Result{}, map[string]int{}
	first, count := map[Verdict]string{}, map[Verdict]int{}
	for _, k := range keys {
		k.History.Events = append(k.History.Events, faults...)
		k.History.Sort()
		r := Run(ctx, p.Checker, k.History)
		if r.Malformed != nil {
			return Result{}, r.Malformed
		}
		count[r.Verdict]++
		if count[r.Verdict] == 1 {
			first[r.Verdict] = fmt.Sprintf("key %s: %s", k.Key, r.Reason)
		}
		res.Verdict = max(res.Verdict, r.Verdict)
		for kind, n := range r.Totals() {
			totals[kind] += n
		}
		for _, a := range r.Anomalies[:min(len(r.Anomalies), maxKeyAnomalies-len(res.Anomalies))] {
			a.Key = k.Key
			res.Anomalies = append(res.Anomalies, a)
		}
	}
	var parts []string
	if n := count[Invalid]; n > 0 {
		parts = append(parts, fmt.Sprintf("violations on %d of %d keys, first on %s", n, len(keys), first[Invalid]))
	}
	if n := count[Unknown]; n > 0 {
		parts = append(parts, fmt.Sprintf("unknown on %d of %d keys, first on %s", n, len(keys), first[Unknown]))
	}
	if len(parts) == 0 {
		parts = []string{fmt.Sprintf("no violation found on %s; %s", humanize.Count(len(keys), "key"), first[Valid])}
	}
	res.Reason = strings.Join(parts, "; ")
	if len(totals) == 0 {
		return res, nil
	}
	var err error
	res.Data, err = json.Marshal(map[string]any{"found": totals})
	return res, err
}
