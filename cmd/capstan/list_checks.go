package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/checker/isolation"
	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/harness/recorded"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/targets"
)

// listedCheck is a check with the workloads whose histories get it.
type listedCheck struct {
	name, doc string
	workloads []string
	// promised means that only a promise brings the check. It may have the name of another one, like sequential.
	promised bool
}

// listChecks prints the checks of runs, and the models for recorded histories.
func listChecks(w io.Writer, c harness.Catalog) error {
	checks, err := checksOf(c)
	if err != nil {
		return withCode(exitBug, err)
	}
	for _, check := range checks {
		fmt.Fprintf(w, "%s\n    %s\n    workloads: %s\n", check.name, check.doc, strings.Join(check.workloads, ", "))
	}
	fmt.Fprintln(w, "faults\n    of each kind a fault was in force, and all were healed, or the run is unknown\n    workloads: all")
	fmt.Fprintln(w, "strength\n    enough operations, concurrency, and reads after the heal, or the run is unknown\n    workloads: all")
	fmt.Fprintln(w, "\nmodels for `capstan check --model`:")
	for _, m := range recorded.Models() {
		fmt.Fprintf(w, "%s\n    %s\n", m.Name, m.Doc)
	}
	return nil
}

// checksOf asks each workload for its checks, under every model that a system can promise.
// A check that only some promises bring comes after the others.
func checksOf(c harness.Catalog) (all []listedCheck, _ error) {
	for _, promise := range slices.Concat([]string{""}, targets.OperationModels(), isolation.Checkable()) {
		for _, load := range c.Workloads(plan.Default(), promise) {
			checks, err := load.Checks()
			if err != nil && promise == "" {
				return nil, fmt.Errorf("list the checks of workload %s: %w", load.Name(), err)
			}
			if err != nil { // the promise does not fit the workload
				continue
			}
			for _, check := range checks {
				i := slices.IndexFunc(all, func(l listedCheck) bool {
					return l.name == check.Name() && (l.promised == (promise != "") || slices.Contains(l.workloads, load.Name()))
				})
				if i < 0 {
					doc := load.Doc()
					if promise != "" {
						doc = "if the system promises " + promise + ": the history keeps this model"
					}
					i = len(all)
					all = append(all, listedCheck{name: check.Name(), doc: cmp.Or(ownDocOf(check.Name()), doc), promised: promise != ""})
				}
				if !slices.Contains(all[i].workloads, load.Name()) {
					all[i].workloads = append(all[i].workloads, load.Name())
				}
			}
		}
	}
	return all, nil
}

// ownDocOf describes the checks about which the description of their workload says too little.
func ownDocOf(check string) string {
	return map[string]string{
		"linearizable":     "per key, with a linearization or a minimal witness",
		"regular":          "if the system promises no more: reads return the latest acknowledged value, or one that is being written",
		"set":              "lost, stale, duplicated, phantom and never-read elements",
		"counter":          "lost and duplicated increments, non-monotonic reads",
		"mutual-exclusion": "no two clients use a lock at the same time, and fencing tokens increase",
		"protected-lists":  "no element that the holder of a lock saved is lost",
	}[check]
}
