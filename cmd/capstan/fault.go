package main

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/capstan-dev/capstan/harness/catalog/parts"
	"github.com/capstan-dev/capstan/harness/live"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/nemesis"
	"github.com/capstan-dev/capstan/plan"
)

func (a *app) faultCommand() *cobra.Command {
	var name string
	cmd := &cobra.Command{
		Use:   "fault",
		Short: "Add, list and heal faults in a running cluster",
	}
	cmd.PersistentFlags().StringVar(&name, "cluster", "", "`NAME` of the cluster (default: the only cluster started from this folder)")
	cmd.AddCommand(
		&cobra.Command{
			Use:   "add FAULT",
			Short: "Add a fault, and measure that it works",
			Long: `Adds a fault, measures that it works, and prints the measurement. If a duration
follows the fault, it heals by itself after that time. You can add several faults
and heal each one separately.

Exit code 3 means that capstan could not prove that the fault works.`,
			Example: `  capstan fault add partition:halves
  capstan fault add 'isolate(primary) 5s'
  capstan fault add 'delay(50ms, jitter=10ms)'`,
			Args: cobra.MinimumNArgs(1),
			RunE: func(_ *cobra.Command, args []string) error { return a.faultAdd(name, strings.Join(args, " ")) },
		},
		&cobra.Command{
			Use: "ls", Aliases: []string{"list"}, Short: "Show the nodes and their faults", Args: maxArgs(0),
			RunE: func(*cobra.Command, []string) error { return a.faultList(name) },
		},
		&cobra.Command{
			Use:   "heal [NUMBER|all]",
			Short: "Heal one fault or all faults, and measure that they are gone",
			Args:  maxArgs(1),
			RunE:  func(_ *cobra.Command, args []string) error { return a.faultHeal(name, args) },
		})
	return cmd
}

// findLive finds the running cluster that a command applies to.
func (a *app) findLive(name string) (*live.Client, error) {
	c, err := live.Find(a.ctx, name)
	if err != nil {
		return nil, withCode(exitUsage, err)
	}
	return c, nil
}

func (a *app) faultAdd(name, text string) error {
	c, err := a.findLive(name)
	if err != nil {
		return err
	}
	s, err := c.Status(a.ctx)
	if err != nil {
		return withCode(exitEnvironment, err)
	}
	var nodes []string
	for _, n := range s.Nodes {
		nodes = append(nodes, n.Name, n.Role)
	}
	if _, _, err := parseFault(text, nodes); err != nil {
		return withCode(exitUsage, err)
	}
	f, err := c.Add(a.ctx, text)
	if err != nil {
		return withCode(exitEnvironment, err)
	}
	writeFault(a.out, f)
	return checkProven(f, "in force")
}

// checkProven returns an error unless a measurement proved that the fault is in
// the given state: "in force" or "healed".
func checkProven(f live.Fault, state string) error {
	switch {
	case f.Err != "":
		return withCode(exitEnvironment, errors.New(f.Err))
	case f.State == history.Masked:
		return withCode(exitUnknown, fmt.Errorf("fault %d is masked by another one", f.ID))
	case state == "in force" && f.Lapsed != "":
		return withCode(exitUnknown, fmt.Errorf("fault %d did not last: %s", f.ID, f.Lapsed))
	case !f.Proven:
		return withCode(exitUnknown, fmt.Errorf("fault %d was not proven %s", f.ID, state))
	}
	return nil
}

func (a *app) faultList(name string) error {
	if name != "" {
		c, err := a.findLive(name)
		if err != nil {
			return err
		}
		return a.printStatus(c)
	}
	up, err := live.All(a.ctx)
	if err != nil {
		return withCode(exitEnvironment, err)
	}
	if len(up) == 0 {
		fmt.Fprintln(a.out, live.ErrNone)
	}
	for _, c := range up {
		if err := a.printStatus(c); err != nil {
			return err
		}
	}
	return nil
}

func (a *app) faultHeal(name string, args []string) error {
	id := 0
	if len(args) == 1 && args[0] != "all" {
		var err error
		id, err = strconv.Atoi(args[0])
		if err != nil || id < 1 {
			return usage("fault %q: want a number as `capstan fault ls` shows it, or all", args[0])
		}
	}
	c, err := a.findLive(name)
	if err != nil {
		return err
	}
	if id == 0 {
		if err := c.HealAll(a.ctx); err != nil {
			return withCode(exitEnvironment, err)
		}
		fmt.Fprintln(a.out, "all is healed")
		return nil
	}
	f, err := c.Heal(a.ctx, id)
	if err != nil {
		return withCode(exitUsage, err)
	}
	writeFault(a.out, f)
	return checkProven(f, "healed")
}

func (a *app) downCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "down [NAME]",
		Short: "Heal and remove a running cluster, or detach from it",
		Long: `Heals all faults of the cluster NAME, and removes the cluster. Containers that
"capstan attach" uses keep running.

Without NAME, capstan takes the only cluster that was started from this folder.
"capstan fault ls" shows all your clusters.`,
		Args: maxArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			c, err := a.findLive(strings.Join(args, ""))
			if err != nil {
				return err
			}
			if err := c.Down(a.ctx); err != nil {
				return withCode(exitEnvironment, err)
			}
			fmt.Fprintf(a.out, "cluster %s is down\n", c.Name)
			return nil
		},
	}
}

// parseFault returns the fault that a text describes, and how long the fault
// stays in force. This time is 0 if a command must heal the fault.
func parseFault(text string, nodes []string) (nemesis.Fault, time.Duration, error) {
	entry, err := plan.ParseFault(text)
	if err != nil {
		return nil, 0, err
	}
	if entry.Once || entry.On != (plan.Trigger{}) || entry.Every > 0 {
		return nil, 0, fmt.Errorf("fault %q: by hand it begins now; leave out when", text)
	}
	f, err := nemesis.Parse(nemesis.ForNodes(parts.Faults(), nodes), entry.Name)
	return f, entry.For, err
}

func isTerminal(f *os.File) bool { return terminalSize(f) != [2]uint{} }
