package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/harness/catalog"
	"github.com/capstan-dev/capstan/harness/catalog/parts"
	"github.com/capstan-dev/capstan/internal/faultkinds"
	"github.com/capstan-dev/capstan/internal/suggest"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/targets"
)

func (a *app) listCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "list [all|targets|workloads|faults|checks|TARGET[/TOPOLOGY]|FILE]",
		Short: "List targets, workloads, faults and checks",
		Long: `Lists everything that capstan offers, or only one part of it. For a TARGET, or for a
FILE that describes your own system, it shows what that system can do.

Without an argument, a terminal gets only the names, and a pipe or a file gets all.`,
		ValidArgs: append(listParts(), everything),
		Args:      maxArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			switch {
			case len(args) == 0 && a.inTerminal:
				listSummary(a.out)
				return nil
			case len(args) == 0 || args[0] == everything:
				return listAll(a.out)
			case slices.Contains(listParts(), args[0]):
				return listPart(a.out, args[0])
			}
			return listTarget(a.out, args[0])
		},
	}
}

func listParts() []string { return []string{"targets", "workloads", "faults", "checks"} }

func listAll(w io.Writer) error {
	for i, part := range listParts() {
		if i > 0 {
			fmt.Fprintln(w)
		}
		fmt.Fprintln(w, strings.ToUpper(part))
		if err := listPart(w, part); err != nil {
			return err
		}
	}
	return nil
}

func listPart(w io.Writer, part string) error {
	switch part {
	case "targets":
		listTargets(w, catalog.Targets())
	case "workloads":
		listWorkloads(w)
	case "faults":
		listFaults(w)
	case "checks":
		return listChecks(w, catalog.All())
	}
	return nil
}

func listTarget(w io.Writer, name string) error {
	t, err := findTarget(name)
	if err != nil {
		return err
	}
	if t == nil {
		names := append(listParts(), everything)
		for _, t := range catalog.Targets() {
			names = append(names, t.Name())
		}
		return usage("cannot list %q%s; there are: %s", name, suggest.Hint(name, names), strings.Join(names, ", "))
	}
	listTargets(w, []targets.Target{t})
	return nil
}

// findTarget returns the target with a name, or the target that a file
// describes. If the name has a topology, the target has only this one. The result
// is nil if there is no such target.
func findTarget(name string) (targets.Target, error) {
	first, topology := plan.SplitTarget(name)
	t, _ := harness.Named("target", first, catalog.Targets())
	if plan.IsFileName(name) {
		var err error
		t, err = catalog.All().File(first)
		if err != nil {
			return nil, withCode(exitData, err)
		}
	}
	if t == nil || topology == "" {
		return t, nil
	}
	var names []string
	for _, top := range t.Topologies() {
		if top.Name == topology {
			return oneTopology{t, top}, nil
		}
		names = append(names, top.Name)
	}
	return nil, usage("target %s has no topology %q%s; there are: %s", first, topology, suggest.Hint(topology, names), strings.Join(names, ", "))
}

type oneTopology struct {
	targets.Target
	only targets.Topology
}

func (t oneTopology) Topologies() []targets.Topology { return []targets.Topology{t.only} }

// topologyName returns the name of a topology in plans.
func topologyName(t targets.Target, top targets.Topology) string {
	return strings.TrimSuffix(t.Name()+"/"+top.Name, "/")
}

func eachTopology(all []targets.Target, f func(targets.Target, targets.Topology)) {
	for _, t := range all {
		for _, top := range t.Topologies() {
			f(t, top.WithKinds(parts.Faults()))
		}
	}
}

// listTargets prints the topologies with the matrix of workloads and faults.
func listTargets(w io.Writer, all []targets.Target) {
	tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	loads := parts.Workloads(plan.Default(), "")
	header := "TARGET\tNODES"
	for _, l := range loads {
		header += "\t" + l.Name()
	}
	fmt.Fprintln(tw, header)
	eachTopology(all, func(t targets.Target, top targets.Topology) {
		nodes := fmt.Sprintf("%d (%d-%d)", top.Nodes, top.Min, top.Max)
		if top.Pods {
			nodes = "its pods"
		}
		fmt.Fprintf(tw, "%s\t%s", topologyName(t, top), nodes)
		for _, l := range loads {
			_, err := l.NewClient(top.Conn)
			fmt.Fprint(tw, "\t", checkMark(err == nil))
		}
		fmt.Fprintln(tw)
	})
	tw.Flush()
	eachTopology(all, func(t targets.Target, top targets.Topology) {
		fmt.Fprintf(w, "\n%s: %s\n", topologyName(t, top), top.Doc)
		fmt.Fprintf(w, "  faults: %s\n", strings.Join(top.Faults, ", "))
		if len(top.Maintenance) > 0 {
			fmt.Fprintf(w, "  tasks of the fault maintain: %s\n", strings.Join(top.Maintenance, ", "))
		}
		for _, l := range top.Levels {
			values := strings.Join(l.Values, "|")
			if len(l.Parts) > 0 {
				values = "WORD+WORD+..., of: " + strings.Join(l.Parts, ", ")
			} else if values == "" {
				values = fmt.Sprintf("(default %q)", l.Default)
			}
			fmt.Fprintf(w, "  --level %s=%s\n      %s\n", l.Name, values, l.Doc)
		}
		if top.Settings != nil {
			scheme := top.Settings(targets.Spec{Topology: top.Name, Nodes: top.Nodes})
			fmt.Fprintf(w, "  --config FILE, --set NAME=VALUE\n      settings of the servers, as in %s\n", scheme.File)
		}
		if len(top.Thresholds) > 0 {
			fmt.Fprintf(w, "      a hunt draws small values for: %s\n", strings.Join(slices.Sorted(maps.Keys(top.Thresholds)), ", "))
		}
		listClaims(w, top)
	})
}

func checkMark(ok bool) string {
	if ok {
		return "yes"
	}
	return "-"
}

func listWorkloads(w io.Writer) {
	tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, l := range parts.Workloads(plan.Default(), "") {
		fmt.Fprintf(tw, "%s\t%s\n", l.Name(), l.Doc())
	}
	tw.Flush()
}

func listFaults(w io.Writer) {
	for _, f := range parts.Faults() {
		fmt.Fprintf(w, "%s\n    %s\n", f.Usage(), f.Doc)
	}
	dockerOnly := faultkinds.DockerOnly(parts.Faults())
	fmt.Fprintf(w, "\nOnly in Docker, not with --on kubernetes: %s, and the target riak.\n", strings.Join(dockerOnly, ", "))
	fmt.Fprintln(w, "\nNODES is one, minority, minority-third, majority, all, primary, primaries, non-primary, same (as in the step before), names of nodes, or roles.")
	fmt.Fprintln(w, "FAULT + 2s FAULT lets the second fault join the first, 2 s after that was in force. FAULT 5s @12s happens once; instead of a time, @leader-change,")
	fmt.Fprintln(w, "@op:1000 and @info:5 wait for that moment. FAULT 5s every 10s recurs; jitter 0, from 20s and until 40s may follow.")
}
