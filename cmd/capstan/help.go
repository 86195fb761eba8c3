package main

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"
)

// everything is the argument by which `help` and `list` print their long pages.
const everything = "all"

// dailyCommands returns the commands of the first help page, in the order in which a newcomer needs them.
func dailyCommands() []string {
	return []string{"run", "list", "doctor", "init", "matrix", "report", "shrink", "check"}
}

// shortenHelp gives the root a short first page, and moves cobra's page of all commands to
// `capstan help all`. It hides no command, because a hidden one is not completed by the shell.
func shortenHelp(root *cobra.Command) {
	fullPage := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		if cmd == root {
			printFirstPage(root)
		} else {
			fullPage(cmd, args)
		}
	})

	root.InitDefaultHelpCmd()
	help := subcommand(root, "help")
	help.Long = "Prints the help of a command. 'capstan help all' lists all commands."
	helpOfCommand := help.Run
	help.Run = func(cmd *cobra.Command, args []string) {
		if !slices.Equal(args, []string{everything}) {
			helpOfCommand(cmd, args)
			return
		}
		root.InitDefaultHelpFlag()
		root.InitDefaultVersionFlag()
		fullPage(root, nil)
	}
}

func printFirstPage(root *cobra.Command) {
	w := root.OutOrStdout()
	fmt.Fprintf(w, "%s\n\nUsage:\n  capstan COMMAND [flags]\n\nExamples:\n%s\n\nCommands:\n", root.Long, root.Example)
	for _, name := range dailyCommands() {
		fmt.Fprintf(w, "  %-7s %s\n", name, subcommand(root, name).Short)
	}
	fmt.Fprintf(w, "\n'capstan help %s' lists all commands; 'capstan help COMMAND' explains one.\n", everything)
}

// subcommand panics if there is no command with this name.
func subcommand(parent *cobra.Command, name string) *cobra.Command {
	all := parent.Commands()
	return all[slices.IndexFunc(all, func(c *cobra.Command) bool { return c.Name() == name })]
}
