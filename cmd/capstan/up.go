package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/harness/catalog"
	"github.com/capstan-dev/capstan/harness/live"
	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/internal/settings"
	"github.com/capstan-dev/capstan/internal/startwatch"
	"github.com/capstan-dev/capstan/nemesis"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/targets"
)

func (a *app) upCommand() *cobra.Command {
	var f planFlags
	var name string
	var detach bool
	cmd := &cobra.Command{
		Use:   "up TARGET[/TOPOLOGY]",
		Short: "Start a cluster, to add faults by hand",
		Long: `Starts the target's cluster, and keeps it until "capstan down" or an interrupt.
Use these commands in another terminal:

  capstan fault add FAULT   add a fault
  capstan fault ls          show the nodes and their faults
  capstan shell NODE        open a shell in a node

If this process dies, all faults heal. When you next start a cluster, capstan removes the
old one.`,
		Example: `  capstan up postgres/async --detach
  capstan fault add 'isolate(primary)'
  capstan fault heal
  capstan down`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := f.clusterPlan(cmd, args[0])
			if err != nil {
				return err
			}
			if s.Target.Name() == "sim" {
				return usage("sim lives in virtual time, within a run; there is nothing to break by hand: `capstan run` it")
			}
			if name == "" {
				name = strings.ReplaceAll(s.Plan.Target, "/", "-")
			}
			if detach {
				return a.detach(name)
			}
			return a.startCluster(s, name)
		},
	}
	f.registerCluster(cmd)
	registerLive(cmd, &name, &detach)
	return cmd
}

// registerCluster adds the flags that describe a cluster. registerCluster
// leaves out the flags for workloads and faults.
func (f *planFlags) registerCluster(cmd *cobra.Command) {
	fl := cmd.Flags()
	fl.StringSliceVar(&f.level, "level", nil, "consistency level as `NAME=VALUE`, repeatable (see 'capstan list targets')")
	fl.IntVar(&f.nodes, "nodes", 0, "number of nodes (default: that of the topology)")
	fl.StringVar(&f.disk, "disk", "", diskDoc)
	fl.StringArrayVar(&f.endpoint, "endpoint", nil, "`ADDRESS` of a node that is already running")
	fl.MarkHidden("endpoint") // there is nothing to hold, but old scripts have it
	f.registerLimits(cmd)
}

// clusterPlan returns the plan of a cluster without a workload and without
// faults.
func (f *planFlags) clusterPlan(cmd *cobra.Command, target string) (harness.Experiment, error) {
	p := plan.Default()
	p.Workload = ""
	p.Target, p.Faults = target, []plan.Fault{}
	if err := f.overrideFields(cmd, &p); err != nil {
		return harness.Experiment{}, withCode(exitUsage, err)
	}
	s, err := catalog.All().Resolve(p)
	return s, planCode(err)
}

// registerLive adds the flags for commands that leave a cluster running.
func registerLive(cmd *cobra.Command, name *string, detach *bool) {
	cmd.Flags().StringVar(name, "name", "", "name of the cluster (default: from the target or the Compose project)")
	cmd.Flags().BoolVarP(detach, "detach", "d", false, "return when the cluster is ready, and keep it in the background")
}

// startCluster starts a target's cluster and keeps it.
func (a *app) startCluster(s harness.Experiment, name string) error {
	a.holding.Store(true)
	l, err := live.Listen(a.ctx, name)
	if err != nil {
		return withCode(exitUsage, err)
	}
	defer l.Close()
	a.warnIfUntried(s)
	boot, cancel := context.WithTimeout(a.stop, s.Plan.BootTimeout)
	defer cancel()
	if s.Plan.BootTimeout == plan.Default().BootTimeout {
		boot = startwatch.Enable(boot)
	}
	p := a.err.followRun("")
	if s.Topology.Pods {
		p.Phase("attaching to the pods of " + s.Plan.Target)
	} else {
		p.Phase(fmt.Sprintf("starting %s with %s", s.Plan.Target, humanize.Count(s.Plan.Nodes, "node")))
	}
	sys, err := s.Target.Start(boot, s.Spec(name, harness.ForwardSteps(a.logger(), p.Step)))
	if err == nil {
		p.Step("waiting until all nodes are ready")
		err = sys.Ready(boot)
	}
	var found settings.InForce
	if err == nil {
		found, err = settings.Of(boot, sys)
	}
	p.close()
	for _, s := range found.Settings.Replaced() {
		fmt.Fprintf(a.err, "note: %s is replaced, because %s\n", humanize.Name(s.Name), s.Replaced)
	}
	if err != nil {
		if sys != nil {
			err = errors.Join(err, a.closeWith(sys.Close))
		}
		return a.bootError(err)
	}
	endpoints := func(string) []string { return nil }
	if e, ok := sys.(targets.Endpoints); ok {
		endpoints = e.Endpoints
	}
	return a.serveCluster(l, &live.Server{
		Name: name, Target: s.Plan.Target, Cluster: sys.Cluster(), Endpoints: endpoints, Down: sys.Close,
	})
}

// serveCluster serves a cluster until it is taken down.
func (a *app) serveCluster(l net.Listener, srv *live.Server) error {
	srv.Parse = func(text string) (nemesis.Fault, time.Duration, error) { return parseFault(text, namesOf(srv.Cluster)) }
	srv.Log = func(format string, args ...any) { fmt.Fprintf(a.err, format+"\n", args...) }
	down := srv.Down
	srv.Down = func(context.Context) error { return a.closeWith(down) }
	for _, why := range srv.LeftOut {
		fmt.Fprintf(a.err, "left out: %s\n", why)
	}
	fmt.Fprintf(a.err, "cluster %s is up: %s\nbreak it with `capstan fault add`, end it with `capstan down` or Ctrl-C\n",
		srv.Name, strings.Join(nodesInWords(srv.Cluster), ", "))
	if err := srv.Serve(a.stop, l); err != nil {
		return withCode(exitEnvironment, fmt.Errorf("keep cluster %s: %w; `capstan clean --run %s` removes what is left", srv.Name, err, srv.Name))
	}
	fmt.Fprintf(a.err, "cluster %s is down\n", srv.Name)
	log := os.Getenv(envLog)
	if detached, _ := filepath.Match(logPattern(srv.Name), filepath.Base(log)); detached { // the user may have set the variable, too
		_ = os.Remove(log) // nobody needs the log of a cluster that ended well
	}
	return nil
}

// envLog is the variable that tells a process in the background where its log is.
const envLog = "CAPSTAN_LOG"

func logPattern(cluster string) string { return "capstan-" + cluster + "-*.log" }

// closeWith calls a function that closes something. The function gets its own
// time limit, and also runs after a signal.
func (a *app) closeWith(f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(a.ctx), closeTimeout)
	defer cancel()
	return f(ctx)
}

func (a *app) logger() *slog.Logger {
	return slog.New(slog.NewTextHandler(a.err, &slog.HandlerOptions{Level: slog.LevelWarn}))
}

// namesOf returns the names and roles with which a fault can choose nodes.
func namesOf(c *cluster.Cluster) []string {
	return slices.AppendSeq(slices.Clone(c.Nodes), maps.Values(c.Roles))
}

func nodesInWords(c *cluster.Cluster) []string {
	words := slices.Clone(c.Nodes)
	for i, n := range words {
		if r := c.Roles[n]; r != "" {
			words[i] += " (" + r + ")"
		}
	}
	return words
}

// detach starts the same command in the background and returns when its
// cluster is up.
func (a *app) detach(name string) error {
	a.holding.Store(true)
	if err := live.CheckName(name); err != nil {
		return withCode(exitUsage, err)
	}
	self, err := os.Executable()
	if err != nil {
		return withCode(exitBug, fmt.Errorf("find this program: %w", err))
	}
	log, err := os.CreateTemp("", logPattern(name))
	if err != nil {
		return withCode(exitEnvironment, fmt.Errorf("create a log: %w", err))
	}
	defer log.Close()
	cmd := exec.Command(self, append(slices.Clone(a.args), "--detach=false")...)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.Env = append(os.Environ(), envLog+"="+log.Name())
	cmd.SysProcAttr = ownSession()
	if err := cmd.Start(); err != nil {
		return withCode(exitEnvironment, fmt.Errorf("start in the background: %w", err))
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	ctx, cancel := context.WithCancel(a.stop) // the child process has its own time limit
	defer cancel()
	type answer struct {
		client *live.Client
		err    error
	}
	up := make(chan answer, 1)
	go func() {
		c, err := live.Await(ctx, name, cmd.Process.Pid)
		up <- answer{c, err}
	}()
	select {
	case err := <-ended:
		text, _ := os.ReadFile(log.Name()) // if the log cannot be read, the error is still clear enough
		os.Remove(log.Name())
		code := exitEnvironment
		var exit *exec.ExitError
		if errors.As(err, &exit) && exit.ExitCode() > 0 {
			code = exit.ExitCode()
		}
		return &exitError{code, errors.New(strings.TrimPrefix(strings.TrimSpace(string(text)), "error: "))}
	case got := <-up:
		if got.err != nil {
			_ = cmd.Process.Signal(os.Interrupt) // the child process then takes its cluster down
			return withCode(exitEnvironment, got.err)
		}
		fmt.Fprintf(a.err, "Its log: %s\n", filepath.Clean(log.Name()))
		return a.printStatus(got.client)
	}
}

func (a *app) printStatus(c *live.Client) error {
	s, err := c.Status(a.ctx)
	if err != nil {
		return withCode(exitEnvironment, err)
	}
	writeStatus(a.out, s)
	return nil
}

func writeStatus(w io.Writer, s live.Status) {
	fmt.Fprintf(w, "cluster %s: %s, up for %v, process %d\n", s.Name, s.Target, time.Since(s.Since).Round(time.Second), s.PID)
	tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, n := range s.Nodes {
		role := n.Role
		if n.Primary {
			role = strings.TrimSpace(role + " primary")
		}
		fmt.Fprintf(tw, "  %s\t%s\t%s\t%s\n", n.Name, n.State, role, strings.Join(n.Endpoints, " "))
	}
	tw.Flush()
	for _, why := range s.LeftOut {
		fmt.Fprintf(w, "  left out: %s\n", why)
	}
	if len(s.Faults) == 0 {
		fmt.Fprintln(w, "no fault is in force")
		return
	}
	for _, f := range s.Faults {
		writeFault(w, f)
	}
}

// writeFault describes the current state of a fault.
func writeFault(w io.Writer, f live.Fault) {
	fmt.Fprintf(w, "fault %d  %s  %s, since %v", f.ID, f.Fault, f.State, time.Since(f.Since).Round(time.Second))
	if left := time.Until(f.Until); left > 0 {
		fmt.Fprintf(w, ", heals in %v", left.Round(time.Second))
	}
	fmt.Fprintf(w, "\n  %s\n", f.Proof)
	if f.Lapsed != "" {
		fmt.Fprintf(w, "  it did not last all the time: %s\n", f.Lapsed)
	}
	if f.Err != "" {
		fmt.Fprintf(w, "  error: %s\n", f.Err)
	}
}
