package main

import (
	"fmt"
	"strings"

	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/targets"
)

// neverRun is how the description of a topology, or the field `about` of a file, admits that nobody has tried it.
const neverRun = "has never been run"

// untried returns the clause of a topology's description that says so, or "".
func untried(top targets.Topology) string {
	for clause := range strings.SplitSeq(top.Doc, "; ") {
		if strings.Contains(clause, neverRun) {
			return clause
		}
	}
	return ""
}

// warnIfUntried belongs before the start of a cluster.
func (a *app) warnIfUntried(s harness.Experiment) {
	if clause := untried(s.Topology); clause != "" {
		fmt.Fprintf(a.err, "warning: %s: %s, so a failure or a violation there may be capstan's mistake\n", s.Plan.Target, clause)
	}
}
