package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/cluster/docker"
	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/harness/catalog"
	"github.com/capstan-dev/capstan/harness/shrink"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/internal/output"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/reports"
	"github.com/capstan-dev/capstan/targets"
)

func (a *app) shrinkCommand() *cobra.Command {
	f := searchFlags{app: a}
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "shrink RUN | PLAN.yaml",
		Short: "Find the fewest faults that still show a violation",
		Long: `Makes the plan of a run smaller, step by step, as long as the plan still shows the same
violation. capstan removes and shortens faults, and makes the run shorter.

In the simulator, capstan also removes nodes, clients and operations. On a real cluster,
capstan repeats each plan until a statistical test is 95 % sure whether the plan shows the
violation. Most of these runs use the same cluster.

The output folder has the smallest run with its report. To repeat this run, use the file
plan.yaml in the folder. If you interrupt the search, you keep the smallest run so far.`,
		Example: `  capstan shrink runs/20261122T140311.000-sim-async-register
  capstan shrink nightly.yaml --time-budget 1h -o smallest`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.checkDir(); err != nil {
				return err
			}
			first, err := f.violatingRun(cmd, args[0])
			if err != nil {
				return err
			}
			return f.startSearch(first.Plan, func(o shrink.Options) error {
				r, err := shrink.Run(a.ctx, catalog.All(), first, o)
				if r.Run.History == nil {
					return searchError(err)
				}
				return worstError(a.printSmallest(r, asJSON), withRunCode(err))
			})
		},
	}
	f.register(cmd, "-shrunk", "`DIR` for the smallest run", 10*time.Minute)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the result as JSON")
	return cmd
}

func (a *app) printSmallest(r shrink.Result, asJSON bool) error {
	if asJSON {
		enc := json.NewEncoder(a.out)
		enc.SetIndent("", "  ")
		return withCode(exitEnvironment, enc.Encode(r))
	}
	fmt.Fprintf(a.out, "\n%s\n%s\n\n%s.\n%s\n", r.Anomaly, strings.TrimSpace(r.Matters+"\n"+r.Rest), r.Smaller(), r.Rate())
	fmt.Fprintf(a.out, "\nReport  %s\nRepeat  %s\n", r.Run.Dir.Report(), reports.Rerun(r.Run))
	return nil
}

// bisectFlags choose the releases that `capstan bisect` tests.
type bisectFlags struct {
	searchFlags
	file, from, to   string
	versions, images []string
}

func (a *app) bisectCommand() *cobra.Command {
	f := bisectFlags{searchFlags: searchFlags{app: a}}
	cmd := &cobra.Command{
		Use:   "bisect RUN | PLAN.yaml | TARGET --plan PLAN.yaml",
		Short: "Find the release that caused or fixed a violation",
		Long: `Repeats a run or a plan with other releases of the system, and finds the release in which
the violation appeared or disappeared. Use 'capstan shrink' first, so that each run is short.

capstan first tries the oldest and the newest release. One run with the violation proves that
a release has it. To show that a release does not have the violation, capstan usually needs
several runs. capstan skips a release that does not start, or whose runs have no verdict.

If the runs have no violation, but miss a requirement of the plan, capstan finds the release
that changed this.`,
		Example: `  capstan bisect smallest --from 7.0.0 --to 7.2.4
  capstan bisect etcd --plan lost.yaml --versions v3.5.3,v3.5.4,v3.5.5
  capstan bisect smallest --images example.org/db:monday,example.org/db:friday`,
		Args: cobra.MaximumNArgs(1),
		RunE: f.run,
	}
	f.register(cmd, "-bisect", "`DIR` for the latest run that shows the violation", 30*time.Minute) // includes the time to build images
	fl := cmd.Flags()
	fl.StringVar(&f.file, "plan", "", "read the plan from `FILE`")
	fl.StringVar(&f.from, "from", "", "oldest `RELEASE` to test; capstan finds all releases between --from and --to")
	fl.StringVar(&f.to, "to", "", "newest `RELEASE` to test")
	fl.StringSliceVar(&f.versions, "versions", nil, "`RELEASES` to choose from, the oldest first")
	fl.StringSliceVar(&f.images, "images", nil, "`IMAGES` to choose from, the oldest first")
	return cmd
}

func (f *bisectFlags) run(cmd *cobra.Command, args []string) error {
	if len(args) == 0 && f.file == "" {
		return usage("want a run, or a plan file")
	}
	if err := f.checkReleases(); err != nil {
		return err
	}
	if err := f.checkDir(); err != nil {
		return err
	}
	flags, want := planFlags{file: f.file}, shrink.Anomaly{}
	if f.file == "" && !plan.IsFileName(args[0]) {
		run, err := f.violatingRun(cmd, args[0])
		if err != nil {
			return err
		}
		want, _ = shrink.FindingOf(run)
		flags.ran, args = args[0], nil
	}
	s, err := flags.resolveSingle(cmd, args)
	if err != nil {
		return err
	}
	r, err := f.findVersions(s)
	if err != nil {
		return err
	}
	return f.startSearch(s.Plan, func(o shrink.Options) error {
		answer, err := shrink.Bisect(f.ctx, catalog.All(), s.Plan, want, r, o)
		if answer != "" {
			fmt.Fprintf(f.out, "\n%s\n\nReport  %s\n", answer, plan.Dir(f.dir).Report())
		}
		return searchError(err)
	})
}

// checkReleases returns an error if the flags do not choose the releases in exactly one way.
func (f *bisectFlags) checkReleases() error {
	ways := 0
	for _, given := range []bool{f.from+f.to != "", f.versions != nil, f.images != nil} {
		if given {
			ways++
		}
	}
	switch {
	case ways != 1:
		return usage("name the releases either with --from and --to, or with --versions, or with --images")
	case f.to == "" && f.from != "":
		return usage("--from needs --to")
	case f.from == "" && f.to != "":
		return usage("--to needs --from")
	}
	return nil
}

// findVersions returns the releases that the user listed, or all releases
// between --from and --to.
func (f *bisectFlags) findVersions(s harness.Experiment) (shrink.Releases, error) {
	r := shrink.Releases{Names: f.versions, Choose: func(p *plan.Plan, v string) { p.Image, p.Version = "", v }}
	if f.images != nil {
		r = shrink.Releases{Names: f.images, Choose: func(p *plan.Plan, image string) { p.Image, p.Version = image, "" }}
	}
	if f.from != "" {
		var listed []cluster.Image
		if t, ok := s.Target.(targets.Images); ok {
			listed = slices.DeleteFunc(t.Images(), func(i cluster.Image) bool { return i.Module == "" && i.Ref == "" })
		}
		if len(listed) != 1 {
			return r, usage("no list has the releases of %s; name them with --versions", s.Target.Name())
		}
		var err error
		r.Names, err = docker.Releases(f.stop, listed[0], f.from, f.to)
		if errors.Is(err, docker.ErrRange) {
			return r, usage("%w", err)
		} else if err != nil {
			return r, withCode(exitEnvironment, fmt.Errorf("%w; you can also name the releases with --versions", err))
		}
		fmt.Fprintf(f.err, "%s  %s: %s\n", f.err.clock(), humanize.Count(len(r.Names), "release"), strings.Join(r.Names, ", "))
	}
	if len(r.Names) < 2 {
		return r, usage("want at least two releases, the oldest first")
	}
	if err := docker.CheckOrder(f.versions); err != nil {
		return r, usage("--versions: %w", err)
	}
	return r, nil
}

// searchError adds the exit code to the error of a search that found nothing.
func searchError(err error) error {
	if e := (*harness.Error)(nil); errors.As(err, &e) {
		return withRunCode(err)
	}
	return withCode(exitUnknown, err)
}

// searchFlags contains the flags of commands that search for the cause of a
// violation.
type searchFlags struct {
	*app
	dir    string
	budget time.Duration
}

func (f *searchFlags) register(cmd *cobra.Command, suffix, doc string, budget time.Duration) {
	cmd.Flags().StringVarP(&f.dir, "output", "o", "", doc+" (default: runs/TIME"+suffix+")")
	cmd.Flags().DurationVar(&f.budget, "time-budget", budget, "`TIME` for all runs together")
	cmd.PreRun = func(*cobra.Command, []string) {
		if f.dir == "" {
			f.dir = filepath.Join("runs", time.Now().UTC().Format("20060102T150405.000")+suffix)
		}
	}
}

// checkDir returns an error if the output folder already contains a run, or files of
// others with the names that a run needs.
func (f *searchFlags) checkDir() error {
	if err := output.CheckRun(f.dir); err != nil {
		return withCode(fileCode(err), err)
	}
	if _, err := os.Stat(plan.Dir(f.dir).Plan()); err == nil {
		return withCode(exitData, fmt.Errorf("%s already holds a run; choose another folder", f.dir))
	}
	return nil
}

// startSearch starts a search that repeats a plan again and again.
func (f *searchFlags) startSearch(p plan.Plan, start func(shrink.Options) error) error {
	f.holding.Store(true)
	f.hide(p.Endpoint)
	progress := f.err.followRun("")
	defer progress.close()
	err := start(shrink.Options{
		Dir: f.dir, Budget: f.budget, Say: func(text string) { fmt.Fprintf(f.err, "%s  %s\n", f.err.clock(), text) },
		Each: harness.Options{Stop: f.stop, Version: version(), Guard: guardRunData, Progress: silentProgress{progress}},
	})
	if f.stop.Err() != nil {
		return worstError(err, &exitError{code: exitInterrupted})
	}
	return err
}

// violatingRun returns a run with a violation. arg is either the directory of
// the run, or a plan from which violatingRun makes the run.
func (f *searchFlags) violatingRun(cmd *cobra.Command, arg string) (reports.Run, error) {
	var run reports.Run
	var err error
	if plan.IsFileName(arg) {
		flags := planFlags{file: arg}
		s, bad := flags.resolveSingle(cmd, nil)
		if bad != nil {
			return run, bad
		}
		run, err = f.performRun(s, harness.Options{Dir: filepath.Join(f.dir, "first")})
	} else {
		run, err = f.load(arg)
		err = withCode(exitData, err)
	}
	if err != nil {
		return run, err
	}
	_, found := shrink.FindingOf(run)
	switch {
	case found:
		return run, nil
	case f.stop.Err() != nil:
		return run, withCode(exitInterrupted, errors.New("interrupted before there was a violation"))
	}
	return run, withCode(exitUnknown, fmt.Errorf("%s has no violation and missed no requirement, so there is no cause to find", run.Dir))
}

// silentProgress shows what a run does now, but leaves no lines on the
// terminal.
type silentProgress struct{ *progress }

func (s silentProgress) Phase(text string) { s.Step(text) }
func (s silentProgress) Found(string)      {}

func (s silentProgress) Event(e history.Event) {
	if e.Process != history.Nemesis {
		s.progress.Event(e)
	}
}
