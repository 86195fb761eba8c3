package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/capstan-dev/capstan/cluster/docker"
)

func (a *app) cleanCommand() *cobra.Command {
	var run string
	var all bool
	var engine engineFlags
	cmd := &cobra.Command{
		Use:   "clean",
		Short: "Remove the containers, networks and volumes that ended runs have left",
		Long: `Removes from the Docker engine what runs of capstan have left: containers, networks
and volumes, also those of clusters that were kept with --keep, and the images that
Docker Compose built for a run. Runs that are still going on stay, unless you use --all.

Kubernetes removes the pods of a dead run by itself. With --on kubernetes, capstan removes
what remains: runs whose pods never started, and the rules of agents that were killed.`,
		Args: maxArgs(0),
		RunE: func(*cobra.Command, []string) error {
			a.holding.Store(true)
			ctx, cancel := context.WithTimeout(a.stop, closeTimeout)
			defer cancel()
			if on, err := engine.onKubernetes(); err != nil {
				return err
			} else if on {
				return withCode(exitEnvironment, withHint(a.cleanKubernetes(ctx, engine.Kubernetes, run, all)))
			}
			eng, err := docker.Connect(ctx, nil)
			if err != nil {
				return withCode(exitEnvironment, withHint(err))
			}
			defer eng.Close()
			var removed docker.Removed
			var running []string
			if all {
				removed, err = eng.Clean(ctx, run)
			} else {
				removed, running, err = eng.CleanEnded(ctx, run)
			}
			if !removed.Empty() {
				fmt.Fprintf(a.out, "%v\n", removed)
			} else if err == nil {
				fmt.Fprintln(a.out, "nothing to remove")
			}
			a.listRunning(running)
			return withCode(exitEnvironment, withHint(err))
		},
	}
	cmd.Flags().StringVar(&run, "run", "", "remove only the containers, networks and volumes of this run; `NAME` is the last part of the run's directory (default: all runs)")
	cmd.Flags().BoolVar(&all, "all", false, "also remove what belongs to runs that are still going on")
	engine.register(cmd)
	return cmd
}

func (a *app) listRunning(runs []string) {
	if len(runs) > 0 {
		fmt.Fprintf(a.out, "still going on: %s; --all removes them, too\n", strings.Join(runs, ", "))
	}
}
