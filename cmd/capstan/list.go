package main

import (
	"fmt"
	"io"

	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/harness/catalog"
	"github.com/capstan-dev/capstan/harness/catalog/parts"
	"github.com/capstan-dev/capstan/harness/recorded"
	"github.com/capstan-dev/capstan/internal/suggest"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/targets"
)

func (a *app) listCommand() *cobra.Command {
	sections := []struct {
		name string
		list func(io.Writer)
	}{
		{"targets", func(w io.Writer) { listTargets(w, catalog.Targets()) }},
		{"workloads", listWorkloads},
		{"faults", listFaults},
		{"checks", listChecks},
	}
	return &cobra.Command{
		Use:       "list [targets|workloads|faults|checks|TARGET[/TOPOLOGY]|FILE]",
		Short:     "List targets, workloads, faults and checks",
		Long:      "Lists everything that capstan offers, or only one part of it. For a TARGET, or for a\nFILE that describes your own system, it shows what that system can do.",
		ValidArgs: []string{"targets", "workloads", "faults", "checks"},
		Args:      maxArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				if t, err := findTarget(args[0]); err != nil {
					return err
				} else if t != nil {
					listTargets(a.out, []targets.Target{t})
					return nil
				}
			}
			if len(args) == 1 && !slices.Contains(cmd.ValidArgs, args[0]) {
				names := slices.Clone(cmd.ValidArgs)
				for _, t := range catalog.Targets() {
					names = append(names, t.Name())
				}
				return usage("cannot list %q%s; there are: %s", args[0], suggest.Hint(args[0], names), strings.Join(names, ", "))
			}
			for i, s := range sections {
				if len(args) == 1 && args[0] != s.name {
					continue
				}
				if len(args) == 0 {
					if i > 0 {
						fmt.Fprintln(a.out)
					}
					fmt.Fprintf(a.out, "%s\n", strings.ToUpper(s.name))
				}
				s.list(a.out)
			}
			return nil
		},
	}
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
			f(t, top)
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
		for _, l := range top.Levels {
			values := strings.Join(l.Values, "|")
			if values == "" {
				values = fmt.Sprintf("(default %q)", l.Default)
			}
			fmt.Fprintf(w, "  --level %s=%s\n      %s\n", l.Name, values, l.Doc)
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
	fmt.Fprintf(w, "\nOnly in Docker, not with --on kubernetes: %s, and the target riak.\n", strings.Join(harness.DockerFaults(), ", "))
	fmt.Fprintln(w, "\nNODES is one, minority, minority-third, majority, all, primary, primaries, non-primary, same (as in the step before), names of nodes, or roles.")
	fmt.Fprintln(w, "FAULT + 2s FAULT lets the second fault join the first, 2 s after that was in force. FAULT 5s @12s happens once; instead of a time, @leader-change,")
	fmt.Fprintln(w, "@op:1000 and @info:5 wait for that moment. FAULT 5s every 10s recurs; jitter 0, from 20s and until 40s may follow.")
}

func listChecks(w io.Writer) {
	fmt.Fprintln(w, "linearizable\n    per key, with a linearization or a minimal witness")
	fmt.Fprintln(w, "regular\n    if the system promises no more: reads return the latest acknowledged value, or one that is being written")
	fmt.Fprintln(w, "set\n    lost, stale, duplicated, phantom and never-read elements")
	fmt.Fprintln(w, "counter\n    lost and duplicated increments, non-monotonic reads")
	fmt.Fprintln(w, "faults\n    of each kind a fault was in force, and all were healed, or the run is unknown")
	fmt.Fprintln(w, "strength\n    enough operations, concurrency, and reads after the heal, or the run is unknown")
	fmt.Fprintln(w, "\nmodels for `capstan check --model`:")
	for _, m := range recorded.Models() {
		fmt.Fprintf(w, "%s\n    %s\n", m.Name, m.Doc)
	}
}
