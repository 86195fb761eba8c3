package main

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/capstan-dev/capstan/cluster/docker"
	"github.com/capstan-dev/capstan/harness/live"
)

func (a *app) shellCommand() *cobra.Command {
	var name string
	var net bool
	cmd := &cobra.Command{
		Use:   "shell NODE [--] [COMMAND...]",
		Short: "Open a shell in a node, or run a command there",
		Long: `Opens a shell in the container of a node's server. With --net, it opens the shell
in the container that owns the node's network, which has iptables, ss and ip.

You can use this command with every cluster that capstan started in Docker, also with
clusters that "capstan run --keep" left running. The exit code is that of the shell, or of
COMMAND.`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			role := docker.RoleServer
			if net {
				role = docker.RoleHolder
			}
			command := args[1:]
			if len(command) > 0 && command[0] == "--" {
				command = command[1:]
			}
			return a.shell(name, args[0], role, command)
		},
	}
	cmd.Flags().SetInterspersed(false)
	cmd.Flags().StringVar(&name, "cluster", "", "`NAME` of the cluster or run (default: the cluster of 'capstan up', or the only one with such a node)")
	cmd.Flags().BoolVar(&net, "net", false, "use the container that owns the node's network")
	return cmd
}

func (a *app) shell(run, node, role string, command []string) error {
	a.holding.Store(true) // at least the terminal must be restored at the end
	if run == "" {
		// A cluster that a person breaks by hand has priority over the clusters of
		// runs.
		if up, err := live.Find(a.ctx, ""); err == nil {
			run = up.Name
		}
	}
	eng, err := docker.Connect(a.ctx, nil)
	if err != nil {
		return withCode(exitEnvironment, withHint(err))
	}
	defer eng.Close()
	t := docker.Terminal{In: os.Stdin, Out: a.data, Err: a.err.verbatim()}
	if isTerminal(os.Stdin) && isTerminal(os.Stdout) {
		old, err := term.MakeRaw(int(os.Stdin.Fd()))
		if err != nil {
			return withCode(exitEnvironment, fmt.Errorf("take over the terminal: %w", err))
		}
		defer func() { _ = term.Restore(int(os.Stdin.Fd()), old) }() // ignore an error, because the shell has ended anyway
		t.TTY, t.Sizes = true, terminalSizes(os.Stdout)
	}
	code, err := eng.Shell(a.ctx, run, node, role, command, t)
	if err != nil {
		return withCode(exitEnvironment, err)
	}
	if code != 0 {
		return &exitError{code: code}
	}
	return nil
}

// terminalSize returns rows and columns. Both are 0 if f is not a terminal.
func terminalSize(f *os.File) [2]uint {
	w, h, err := term.GetSize(int(f.Fd()))
	if err != nil {
		return [2]uint{}
	}
	return [2]uint{uint(h), uint(w)}
}

// terminalSizes delivers the size now and whenever it changes.
func terminalSizes(f *os.File) <-chan [2]uint {
	sizes := make(chan [2]uint, 1)
	sizes <- terminalSize(f)
	changed := resized()
	go func() {
		for range changed {
			sizes <- terminalSize(f)
		}
	}()
	return sizes
}
