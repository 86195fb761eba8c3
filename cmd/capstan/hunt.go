package main

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/harness/catalog"
	"github.com/capstan-dev/capstan/harness/hunt"
	"github.com/capstan-dev/capstan/reports/overview"
)

func (a *app) huntCommand() *cobra.Command {
	var f planFlags
	var dir string
	var limit time.Duration
	var runs int
	cmd := &cobra.Command{
		Use:   "hunt [TARGET[/TOPOLOGY] | PLAN.yaml] -o DIR",
		Short: "Search for violations for hours, and find the cause of each",
		Long: `Makes one run after another, each with another seed, until the time is over or you press
Ctrl-C. If you name no faults, capstan chooses new faults for each run. A run ends at its
first violation. Then capstan finds the fewest faults that still cause this violation, as
'capstan shrink' does, and continues with the next run.

DIR/index.html lists the findings. For each finding, it shows which faults the violation
needs, how often the violation occurred, and the command that repeats the run. capstan keeps
the smallest run of each finding, and removes all other runs. To continue the hunt, use the
same command again.`,
		Example: `  capstan hunt postgres/async --level read=replica --for 8h -o found
  capstan hunt sim/async --runs 100 -o found`,
		Args: maxArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := f.resolveSingle(cmd, args)
			if err != nil {
				return err
			}
			if dir == "" || limit < 0 || runs < 0 {
				return usage("want a folder for the findings, --output DIR, and no negative --for or --runs")
			}
			h, err := hunt.Open(catalog.All(), s, dir)
			if err != nil {
				return withRunCode(err)
			}
			a.hide(s.Plan.Endpoint)
			a.warnIfUntried(s)
			stop, cancel := context.WithTimeout(a.stop, cmp.Or(limit, math.MaxInt64))
			defer cancel()
			err = a.hunt(h, hunt.Options{Runs: runs, Each: harness.Options{Stop: stop, Version: version(), Guard: guardRunData}})
			page := filepath.Join(dir, "index.html")
			if _, missing := os.Stat(page); missing == nil { // there is no page if no run was made, or if the disk is full
				fmt.Fprintf(a.out, "Overview  %s\n", page)
			}
			return err
		},
	}
	f.register(cmd)
	cmd.Flags().StringVarP(&dir, "output", "o", "", "`DIR` for the findings; to continue an earlier hunt, name its folder")
	cmd.Flags().DurationVar(&limit, "for", 0, "`TIME` after which the hunt ends (default: none)")
	cmd.Flags().IntVar(&runs, "runs", 0, "`NUMBER` of runs after which the hunt ends (default: none)")
	return cmd
}

func (a *app) hunt(h *hunt.Hunt, o hunt.Options) error {
	a.holding.Store(true)
	p := a.err.followRun("")
	defer p.close()
	o.Each.Progress = silentProgress{p}
	o.Found = func(text string) { fmt.Fprintln(a.out, text) }
	o.Count = func(text string) { p.rename(text + ": ") }
	o.Warn = func(err error) { fmt.Fprintf(a.err, "warning: %v\n", err) }
	err := withRunCode(h.Search(a.ctx, o))
	fmt.Fprintln(a.out, h)
	code := exitValid
	switch {
	case h.Total(overview.Broken, overview.Violated, overview.Allowed) > 0:
		code = exitInvalid
	case a.stop.Err() != nil:
		code = exitInterrupted
	case h.Total(overview.NoneFound) == 0:
		code = exitUnknown
	}
	if code == exitValid {
		return err
	}
	return worstError(err, &exitError{code: code})
}
