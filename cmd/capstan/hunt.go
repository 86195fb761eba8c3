package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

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
	var fail failOn
	cmd := &cobra.Command{
		Use:   "hunt [TARGET[/TOPOLOGY] | PLAN.yaml]",
		Short: "Search for bugs, without being told where",
		Long: `Makes one short run after another, until the time is over or you press Ctrl-C. Each run
draws all that you do not name: topology, nodes, workload, levels, load, faults, and small
thresholds for the servers. The strongest promises get the most time.

Each finding is printed at once, with the command that repeats it. Later, capstan finds the
fewest faults that still cause it, as 'capstan shrink' does. DIR/index.html lists the
findings, what was tried, and what never was. To continue a hunt, use the same command with
its folder. 'capstan report DIR DIR...' joins hunts with different seeds on one page.`,
		Example: `  capstan hunt etcd --for 10m
  capstan hunt postgres/async --level read=replica --for 8h -o found
  capstan hunt sim/async --runs 100 -o found`,
		Args: maxArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if limit < 0 || runs < 0 {
				return usage("want no negative --for or --runs")
			}
			dir = cmp.Or(dir, filepath.Join("runs", time.Now().UTC().Format("20060102T150405.000")+"-hunt"))
			h, err := a.openHunt(cmd, args, &f, dir)
			if err != nil {
				return err
			}
			s := h.First()
			a.hide(s.Plan.Endpoint)
			a.warnIfUntried(s)
			stop, cancel := context.WithTimeout(a.stop, cmp.Or(limit, math.MaxInt64))
			defer cancel()
			err = a.hunt(h, hunt.Options{Runs: runs, Each: harness.Options{Stop: stop, Version: version(), Guard: guardRunData}}, fail)
			page := filepath.Join(dir, "index.html")
			if _, missing := os.Stat(page); missing == nil { // there is no page if no run was made, or if the disk is full
				fmt.Fprintf(a.out, "Overview  %s\n", page)
			}
			return err
		},
	}
	f.register(cmd)
	fail.register(cmd, anyViolation)
	cmd.Flags().StringVarP(&dir, "output", "o", "", "`DIR` for the findings; to continue an earlier hunt, name its folder (default: runs/TIME-hunt)")
	cmd.Flags().DurationVar(&limit, "for", 0, "`TIME` after which the hunt ends (default: none)")
	cmd.Flags().IntVar(&runs, "runs", 0, "`NUMBER` of runs after which the hunt ends (default: none)")
	return cmd
}

// openHunt begins or continues the hunt that the command line describes.
func (a *app) openHunt(cmd *cobra.Command, args []string, f *planFlags, dir string) (*hunt.Hunt, error) {
	p, err := f.unresolvedPlan(cmd, args)
	if err != nil {
		return nil, err
	}
	if err := refuseMatrix(p); err != nil {
		return nil, err
	}
	var named []string
	cmd.Flags().Visit(func(flag *pflag.Flag) { named = append(named, flag.Name) })
	h, err := hunt.Explore(catalog.All(), p, named, dir)
	var failed *harness.Error
	if errors.As(err, &failed) && failed.Cause == harness.BadPlan {
		return nil, planCode(failed.Err)
	}
	if err == nil && p.Workload != "" {
		a.warnOfIdleFields(h.First())
	}
	return h, withRunCode(err)
}

func (a *app) hunt(h *hunt.Hunt, o hunt.Options, fail failOn) error {
	a.holding.Store(true)
	p := a.err.followRun("")
	defer p.close()
	o.Each.Progress = silentProgress{p}
	o.Found = func(text string) { fmt.Fprintln(a.out, text) }
	o.Count = func(text string) { p.rename(text + ": ") }
	o.Warn = func(err error) { fmt.Fprintf(a.err, "warning: %v\n", err) }
	err := withRunCode(h.Search(a.ctx, o))
	fmt.Fprintln(a.out, h)
	if effort := h.Effort(); effort != "" {
		fmt.Fprintln(a.out, effort)
	}
	code := exitValid
	switch {
	case h.Total(overview.Broken, overview.Violated) > 0, fail == anyViolation && h.Total(overview.Allowed) > 0:
		code = exitInvalid
	case a.stop.Err() != nil:
		code = exitInterrupted
	case h.Total(overview.NoneFound, overview.Allowed) == 0:
		code = exitUnknown
	}
	if code == exitValid {
		return err
	}
	return worstError(err, &exitError{code: code})
}
