package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/harness/catalog"
	"github.com/capstan-dev/capstan/harness/catalog/parts"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/targets"
)

// summaryColumns is the width of the smallest usual terminal, which has 24 lines.
const summaryColumns = 80

// listSummary prints only names, for a person at a terminal.
func listSummary(w io.Writer) {
	var systems, untried, loads, faults []string
	for _, t := range catalog.Targets() {
		systems = append(systems, t.Name())
		untried = append(untried, untriedNames(t)...)
	}
	for _, l := range parts.Workloads(plan.Default(), "") {
		loads = append(loads, l.Name())
	}
	for _, f := range parts.Faults() {
		faults = append(faults, f.Name)
	}
	printNames(w, "Targets", systems)
	printNames(w, "Never run", untried)
	printNames(w, "Workloads", loads)
	printNames(w, "Faults", faults)
	fmt.Fprint(w, `
capstan list postgres   one target: its topologies, levels and promises
capstan list faults     one part: targets, workloads, faults or checks
capstan list all        everything, as 'capstan list' prints it into a pipe
`)
}

// untriedNames returns the topologies of a target that have never been run, or the name of the
// target if that is true of all.
func untriedNames(t targets.Target) (names []string) {
	all := t.Topologies()
	if !slices.ContainsFunc(all, func(top targets.Topology) bool { return untried(top) == "" }) {
		return []string{t.Name()}
	}
	for _, top := range all {
		if untried(top) != "" && !top.External { // an external topology has run, if only against an emulator
			names = append(names, topologyName(t, top))
		}
	}
	return names
}

// printNames prints a title, and beside it names in as few lines as possible.
func printNames(w io.Writer, title string, names []string) {
	const indent = 10
	line := fmt.Sprintf("%-*s", indent, title)
	for _, name := range names {
		if len(line)+1+len(name) >= summaryColumns {
			fmt.Fprintln(w, line)
			line = strings.Repeat(" ", indent)
		}
		line += " " + name
	}
	fmt.Fprintln(w, line)
}
