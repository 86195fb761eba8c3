package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/cluster/docker"
	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/harness/catalog/parts"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/faultkinds"
	"github.com/capstan-dev/capstan/nemesis"
)

const doctorTimeout = 10 * time.Minute

func (a *app) doctorCommand() *cobra.Command {
	var engine engineFlags
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Test which faults work on this machine",
		Long: `Tests each kind of fault on three small nodes in the Docker engine. capstan starts the
fault, measures that it works, heals it, and measures that it is gone. It also
tries faults that overlap. If a fault does not work on this machine, the output
gives the reason. At the end, capstan removes the nodes.

With --on kubernetes, capstan first checks your rights, and prints the lines that your
Role lacks.

Exit code 69 means that clusters or their networks do not work at all.`,
		Args: maxArgs(0),
		RunE: func(*cobra.Command, []string) error {
			onKubernetes, err := engine.onKubernetes()
			if err != nil {
				return err
			}
			a.holding.Store(true)
			ctx, cancel := context.WithTimeout(a.stop, doctorTimeout)
			defer cancel()
			fmt.Fprintf(a.out, "capstan   %s, %s/%s, %d CPUs\n", version(), runtime.GOOS, runtime.GOARCH, runtime.NumCPU())
			if onKubernetes {
				return withCode(exitEnvironment, withHint(a.runKubernetesDoctor(ctx, engine.Kubernetes)))
			}
			fmt.Fprintln(a.out, "sim       ok: needs nothing, `capstan run` works")
			return a.runDoctor(ctx)
		},
	}
	engine.register(cmd)
	return cmd
}

// runDoctor shows facts about the engine, and then tries all faults on three
// nodes.
func (a *app) runDoctor(ctx context.Context) error {
	eng, err := docker.Connect(ctx, nil)
	if err != nil {
		return withCode(exitEnvironment, withHint(err))
	}
	defer eng.Close()
	f, err := eng.Facts(ctx)
	if err != nil {
		return withCode(exitEnvironment, withHint(err))
	}
	fmt.Fprintf(a.out, "engine    %s at %s, API %s, %s/%s, kernel %s\n", f.Version, f.Host, f.API, f.OS, f.Arch, f.Kernel)
	fmt.Fprintf(a.out, "limits    %d CPUs, %.1f GiB, cgroup v%s, storage %s\n", f.CPUs, float64(f.Memory)/(1<<30), f.Cgroup, f.StorageDriver)
	if f.Remote {
		fmt.Fprintln(a.out, "warning   the engine is on another machine: clients reach nodes on 127.0.0.1, which will not work")
	}
	swept, err := eng.Sweep(ctx)
	if err != nil {
		return withCode(exitEnvironment, withHint(err))
	}
	if !swept.Empty() {
		fmt.Fprintf(a.out, "leftovers removed what dead runs left:\n%v\n", swept)
	}
	var errs []error
	var tried faultTrials
	for _, disk := range []docker.DiskBacking{docker.DiskPlain, docker.DiskLoop, docker.DiskFUSE} {
		errs = append(errs, a.tryFaults(ctx, eng, disk, &tried))
	}
	fmt.Fprintf(a.out, "\n%s\n", tried)
	return withCode(exitEnvironment, withHint(errors.Join(errs...)))
}

// faultTrials holds which faults worked on at least one kind of disk.
type faultTrials struct{ worked, failed []string }

func (f *faultTrials) add(fault string, worked bool) {
	switch {
	case worked && !slices.Contains(f.worked, fault):
		f.worked = append(f.worked, fault)
	case !worked && !slices.Contains(f.failed, fault):
		f.failed = append(f.failed, fault)
	}
}

// String returns the verdict of the doctor.
func (f faultTrials) String() string {
	missing := slices.DeleteFunc(slices.Clone(f.failed), func(name string) bool { return slices.Contains(f.worked, name) })
	switch {
	case len(f.worked) == 0:
		return "verdict   no fault works on this machine"
	case len(missing) == 0:
		return fmt.Sprintf("verdict   all %d faults work on this machine", len(f.worked))
	}
	return fmt.Sprintf("verdict   %d of %d faults work on this machine; these do not: %s", len(f.worked), len(f.worked)+len(missing), strings.Join(missing, ", "))
}

// extraFaults are tried in addition to one fault of each kind.
var extraFaults = []string{"partition(one, how=reject)", "partition(one, how=hold)", "corrupt(0.3, disguise)"}

// tryFaults tries faults on nodes with one kind of disk. On plain disks,
// tryFaults tries all faults that do not affect disks. On other disks,
// tryFaults tries only disk faults.
func (a *app) tryFaults(ctx context.Context, eng *docker.Engine, disk docker.DiskBacking, tried *faultTrials) (err error) {
	c, err := eng.StartTestCluster(ctx, fmt.Sprintf("doctor-%s-%d", disk, time.Now().UnixNano()), disk)
	if c != nil {
		defer func() { err = errors.Join(err, a.closeWith(c.Close)) }()
	}
	if err != nil {
		if disk == docker.DiskPlain {
			return fmt.Errorf("start three nodes: %w", err)
		}
		fmt.Fprintf(a.out, "\nno disks of kind %s: %v\n", disk, withHint(err))
		return nil
	}
	cl := c.Cluster()
	fmt.Fprintf(a.out, "\nfaults on nodes with disks of kind %s (%s)\n", disk, c.Families())
	if disk == docker.DiskPlain {
		for _, line := range c.Net.Mechanisms() {
			fmt.Fprintf(a.out, "  %s\n", line)
		}
	}
	return a.tryEach(ctx, cl, faultsToTry(parts.Faults(), cl, disk, nemesis.PeerLinks|faultkinds.InContainers), tried)
}

// tryEach tries faults one after another, and prints a line for each.
func (a *app) tryEach(ctx context.Context, cl *cluster.Cluster, faults []string, tried *faultTrials) (err error) {
	tw := tabwriter.NewWriter(a.out, 0, 0, 2, ' ', 0)
	defer tw.Flush()
	nem := harness.NewNemesis(cl, 1)
	for _, text := range faults {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		verdict, took, words := tryFault(ctx, cl, nem, text)
		tried.add(text, verdict == "ok")
		fmt.Fprintf(tw, "%s\t%s\t%s\t%s\n", text, verdict, took, shorten(words))
		if text == "partition" && verdict != "ok" {
			err = fmt.Errorf("cut the network of three nodes: %s", words)
		}
	}
	return err
}

// faultsToTry returns the texts of the faults to try on nodes with one kind of
// disk. The result contains one fault of each kind, with its default arguments.
// faultsToTry leaves out kinds without defaults, and kinds that need more than
// the given powers, such as a system with members.
func faultsToTry(kinds []nemesis.Kind, c *cluster.Cluster, disk docker.DiskBacking, powers nemesis.Powers) []string {
	var all []string
	for _, k := range kinds {
		f, err := nemesis.Parse(kinds, k.Name)
		onDisk := faultkinds.Needs(k)&faultkinds.OnDisks != 0
		switch {
		case err != nil || faultkinds.Needs(k)&^powers != 0:
		case onDisk != (disk != docker.DiskPlain):
		case disk == docker.DiskLoop && f.Applicable(c) != nil: // this fault needs the other kind of disk
		default:
			all = append(all, k.Name)
		}
	}
	if disk == docker.DiskPlain {
		all = append(all, extraFaults...)
		all = append(all, "rate(1mbit, between=n1..n2)"+during+"delay(20ms, between=n1..n3)")
		if c.Clocks != nil {
			all = append(all, "clock(n1, offset=30s)"+during+"pause(n1)")
		}
	}
	return all
}

// during joins two faults of which the first begins and ends while the second is in force.
const during = " during "

// tryFault injects a fault, heals it, and describes the measurements.
func tryFault(ctx context.Context, c *cluster.Cluster, nem *nemesis.Nemesis, text string) (verdict, took, words string) {
	inner, outer, isOverlap := strings.Cut(text, during)
	f, err := nemesis.Parse(parts.Faults(), cmp.Or(outer, text))
	if err != nil {
		return "-", "", err.Error()
	}
	if err := f.Applicable(c); err != nil {
		return "no", "", err.Error()
	}
	began := time.Now()
	in, err := nem.Start(ctx, nem.Number(), f)
	took = time.Since(began).Round(time.Millisecond).String()
	verdict, words = "ok", in.Proof
	if isOverlap && err == nil {
		verdict, took, words = tryFault(ctx, c, nem, inner)
	}
	out, herr := nem.Heal(ctx, in.ID)
	switch {
	case err != nil:
		return "no", took, err.Error()
	case herr != nil:
		return "no", took, "heal: " + herr.Error()
	case !in.Proven && in.State != history.Masked:
		return "no", took, "not in force: " + in.Proof
	case !out.Proven:
		return "no", took, "not healed: " + out.Proof
	}
	return verdict, took, words
}

const proofShown = 110

// shorten shortens a proof to one line.
func shorten(s string) string {
	s = strings.Join(strings.Fields(s), " ")
	if r := []rune(s); len(r) > proofShown {
		return string(r[:proofShown]) + "…"
	}
	return s
}

// withHint adds the hint of an error to its text.
func withHint(err error) error {
	var h interface{ Hint() string }
	if errors.As(err, &h) && h.Hint() != "" {
		return fmt.Errorf("%w\n  hint: %s", err, h.Hint())
	}
	return err
}
