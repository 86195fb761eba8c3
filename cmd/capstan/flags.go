package main

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/harness/catalog"
	"github.com/capstan-dev/capstan/internal/settings"
	"github.com/capstan-dev/capstan/plan"
)

// planFlags contains the flags that change a plan. These flags override the
// plan file.
type planFlags struct {
	file, ran, workload  string
	level, fault         []string
	endpoint             []string
	set, config          []string
	nodes, concurrency   int
	opsPerKey            int
	rate, seed, disk     string
	transactions         string
	image, version       string
	memory, cpus         string
	timeLimit, opTimeout time.Duration
	clientPause, boot    time.Duration
	engine               engineFlags
	clientsFrom          int
}

const diskDoc = "`KIND` of disk for the data: plain, loop (ext4 on a loop device: lost writes, a full disk) or fuse (all faults of disks) (default: what the faults need)"

func (f *planFlags) register(cmd *cobra.Command) {
	d := plan.Default()
	fl := cmd.Flags()
	fl.StringVar(&f.file, "plan", "", "read the plan from `FILE`; flags override it")
	fl.StringVar(&f.ran, "as-run", "", "repeat the run in `DIR`: the same faults at the same times on the same nodes; flags override its plan")
	fl.StringVar(&f.workload, "workload", "", "`WORKLOAD` to run, see 'capstan list workloads' (default: the first one that the target supports)")
	fl.StringSliceVar(&f.level, "level", nil, "consistency level as `NAME=VALUE`, see 'capstan list targets'; repeatable")
	fl.StringArrayVar(&f.fault, "fault", nil, "`FAULT` to inject, see 'capstan list faults', optionally with a time: 'isolate(primary) 5s @12s'; repeatable; none for no faults (default: partition, or clients if there is only one node)")
	fl.StringVar(&f.disk, "disk", "", diskDoc)
	fl.IntVar(&f.nodes, "nodes", 0, "`NUMBER` of nodes (default: the topology's)")
	f.registerLimits(cmd)
	fl.StringArrayVar(&f.endpoint, "endpoint", nil, "`ADDRESS` of a node that is already running, like postgres://HOST:5432/DB; repeatable, once for each node; write '${NAME}' or '${file:PATH}' for a secret, to read it from the environment or a file")
	fl.IntVar(&f.concurrency, "concurrency", d.Concurrency, "`NUMBER` of clients at a time")
	fl.IntVar(&f.clientsFrom, "clients-from", 0, "`NUMBER` of pods over which the clients are spread, on Kubernetes (default: one)")
	fl.StringVar(&f.transactions, "transactions", "", "`SHAPE` of the transactions of append and wr: random (default), or crossed pairs")
	fl.IntVar(&f.opsPerKey, "ops-per-key", 0, "`NUMBER` of operations on a key before the clients use a new one (default: the workload's)")
	fl.StringVar(&f.rate, "rate", fmt.Sprint(d.Rate), "`NUMBER` of operations a second over all clients; 0: as many as they can send; "+
		"the latencies of reports and requirements leave out the wait for a free client")
	fl.DurationVar(&f.timeLimit, "time-limit", d.TimeLimit, "`TIME` during which clients send operations")
	fl.StringVar(&f.seed, "seed", fmt.Sprint(d.Seed), "`SEED` of all random choices: a number, or the word random")
	fl.DurationVar(&f.clientPause, "client-pause", 0, "`TIME` for which a client sometimes stops while it holds a lock, like a garbage collection (workload lock)")
	fl.DurationVar(&f.boot, "boot-timeout", d.BootTimeout, "`TIME` that the cluster may take to become ready")
	fl.DurationVar(&f.opTimeout, "op-timeout", d.OpTimeout, "`TIME` after which the outcome of an operation is unknown")
	completePlan(cmd)
}

// registerLimits adds the flags for the container of a node, its settings and its resources.
func (f *planFlags) registerLimits(cmd *cobra.Command) {
	f.engine.register(cmd)
	fl := cmd.Flags()
	fl.StringVar(&f.image, "image", "", "`IMAGE` of the servers, like example.org/redis:7.2 (default: the target's)")
	fl.StringVar(&f.version, "version", "", "`RELEASE` of the servers, like 7.2: capstan pulls or builds its image (default: the target's)")
	fl.StringArrayVar(&f.config, "config", nil, "`FILE` with settings of the servers, in their own format, like postgresql.conf; repeatable")
	fl.StringArrayVar(&f.set, "set", nil, "setting of the servers as `NAME=VALUE`, which overrides --config; repeatable")
	fl.StringVar(&f.memory, "node-memory", "", "memory of each node, as `SIZE` like 512MiB (default: the target's)")
	fl.StringVar(&f.cpus, "node-cpus", "", "`CPUS` that each node may use, like 0.5 (default: the target's)")
}

// resolvedPlan returns the plan that the command line describes, ready to run.
// The defaults are overridden by the file, the argument and the flags, in this
// order.
func (f *planFlags) resolvedPlan(cmd *cobra.Command, args []string) (harness.Experiment, error) {
	p, err := f.unresolvedPlan(cmd, args)
	if err != nil {
		return harness.Experiment{}, err
	}
	if _, err := p.Cells(); err != nil { // the fields of a matrix have a mistake
		return harness.Experiment{}, planCode(err)
	}
	s, err := catalog.All().Resolve(p)
	if strings.Contains(p.Target, "/") && !plan.IsFileName(p.Target) && err == nil && p.Target != s.Plan.Target {
		fmt.Fprintf(cmd.ErrOrStderr(), "note: %s is now called %s; see docs/upgrading.md\n", p.Target, s.Plan.Target)
	}
	return s, planCode(err)
}

// unresolvedPlan returns the plan without the defaults of its target.
func (f *planFlags) unresolvedPlan(cmd *cobra.Command, args []string) (plan.Plan, error) {
	p := plan.Default()
	p.Workload, p.Faults, p.TimeLimit = "", nil, 0 // use the defaults of the new target, unless flags say otherwise
	if f.ran != "" {
		if f.file != "" {
			return p, usage("--plan and --as-run exclude each other")
		}
		var err error
		p, err = planOfRun(f.ran)
		if err != nil {
			return p, withCode(exitData, err)
		}
	}
	if len(args) > 0 && f.file == "" && plan.IsFileName(args[0]) && isPlanFile(args[0]) {
		f.file, args = args[0], nil
	}
	if f.file != "" {
		p.Target = "" // the file names one, or args does
		var err error
		p, err = plan.ReadFile(f.file, p)
		if err != nil {
			return p, withCode(exitData, err)
		}
	}
	if len(args) > 0 {
		p.Target = args[0]
		p.Override("target")
	}
	if p.Target == "" {
		p.Target = plan.Default().Target
		fmt.Fprintf(cmd.ErrOrStderr(), "note: %s names no target, so capstan tests the simulated %s\n", f.file, p.Target)
	}
	return p, withCode(exitUsage, f.overrideFields(cmd, &p))
}

// planCode adds the exit code to an error. A mistake in a file has another code
// than a mistake on the command line.
func planCode(err error) error {
	var placed *plan.Error
	if errors.As(err, &placed) {
		return withCode(exitData, err)
	}
	return withCode(exitUsage, err)
}

// overrideFields applies the flags that were given.
func (f *planFlags) overrideFields(cmd *cobra.Command, p *plan.Plan) error {
	var errs []error
	given := func(flag string) bool {
		if !cmd.Flags().Changed(flag) {
			return false
		}
		p.Override(flag)
		return true
	}
	if given("workload") {
		p.Workload = f.workload
	}
	if given("nodes") {
		p.Nodes = f.nodes
	}
	if given("disk") {
		p.Disk = f.disk
		if !slices.Contains(plan.Disks(), f.disk) {
			errs = append(errs, fmt.Errorf("--disk %q: want one of %s", f.disk, strings.Join(plan.Disks(), ", ")))
		}
	}
	if given("on") {
		p.On, errs = f.engine.on, append(errs, f.engine.checkEngine())
	}
	if given("context") {
		p.Context = f.engine.Context
	}
	if given("namespace") {
		p.Namespace = f.engine.Namespace
	}
	if given("agent-image") {
		p.AgentImage = f.engine.AgentImage
	}
	if given("clients-from") {
		p.ClientsFrom = f.clientsFrom
	}
	if given("concurrency") {
		p.Concurrency = f.concurrency
	}
	if given("transactions") {
		p.Transactions = f.transactions
		if !slices.Contains(plan.TransactionShapes(), f.transactions) {
			errs = append(errs, fmt.Errorf("--transactions %q: want one of %s", f.transactions, strings.Join(plan.TransactionShapes(), ", ")))
		}
	}
	if given("ops-per-key") {
		p.OpsPerKey = f.opsPerKey
	}
	if given("time-limit") {
		p.TimeLimit = f.timeLimit
	}
	if given("boot-timeout") {
		p.BootTimeout = f.boot
	}
	if given("op-timeout") {
		p.OpTimeout = f.opTimeout
	}
	if given("client-pause") {
		p.ClientPause = f.clientPause
	}
	if given("rate") {
		rate, err := plan.ParseRate(f.rate)
		p.Rate, errs = rate, append(errs, err)
	}
	if given("seed") {
		seed, err := parseSeed(f.seed)
		p.Seed, errs = seed, append(errs, err)
	}
	if given("endpoint") {
		p.Endpoint = plan.NewEndpoint(f.endpoint...)
	}
	if given("image") {
		p.Image = f.image
	}
	if given("version") {
		p.Version = f.version
	}
	if given("node-memory") {
		size, err := plan.ParseSize(f.memory)
		p.NodeMemory, errs = size, append(errs, err)
	}
	if given("node-cpus") {
		cpus, err := plan.ParseCPUs(f.cpus)
		p.NodeCPUs, errs = cpus, append(errs, err)
	}
	if given("fault") {
		faults, err := parseFaults(f.fault)
		p.Faults, errs = faults, append(errs, err)
		p.Override("faults")
	}
	if given("config") {
		p.Config = f.config
	}
	errs = append(errs, overrideSettings(p, f.set))
	for _, l := range f.level {
		k, v, ok := strings.Cut(l, "=")
		if !ok || k == "" || v == "" {
			errs = append(errs, fmt.Errorf("--level %q: want NAME=VALUE, like read=replica", l))
			continue
		}
		p.Level[k] = v
		p.Override("level." + k)
	}
	switch {
	case p.Concurrency < 1 || p.Concurrency > 100000:
		errs = append(errs, fmt.Errorf("--concurrency %d: want 1 to 100000", p.Concurrency))
	case given("clients-from") && (p.ClientsFrom < 1 || p.ClientsFrom > 100):
		errs = append(errs, fmt.Errorf("--clients-from %d: want 1 to 100", p.ClientsFrom))
	case given("nodes") && p.Nodes < 1:
		errs = append(errs, fmt.Errorf("--nodes %d: want at least 1", p.Nodes))
	case p.OpsPerKey < 0:
		errs = append(errs, fmt.Errorf("--ops-per-key %d: want at least 0", p.OpsPerKey))
	case given("time-limit") && p.TimeLimit <= 0:
		errs = append(errs, fmt.Errorf("--time-limit %v: want more than 0s", p.TimeLimit))
	case p.ClientPause < 0:
		errs = append(errs, fmt.Errorf("--client-pause %v: want at least 0s", p.ClientPause))
	case p.BootTimeout <= 0:
		errs = append(errs, fmt.Errorf("--boot-timeout %v: want more than 0s", p.BootTimeout))
	case p.OpTimeout <= 0:
		errs = append(errs, fmt.Errorf("--op-timeout %v: want more than 0s", p.OpTimeout))
	}
	return errors.Join(errs...)
}

// overrideSettings applies the values of --set.
func overrideSettings(p *plan.Plan, pairs []string) error {
	set := map[string]string{}
	maps.Copy(set, p.Set)
	for _, pair := range pairs {
		name, value, ok := strings.Cut(pair, "=")
		name = strings.TrimSpace(name)
		if !ok || name == "" {
			return fmt.Errorf("--set %s: want NAME=VALUE, like synchronous_commit=off", settings.FirstWord(pair))
		}
		set[name], p.Set = strings.TrimSpace(value), set
		p.Override("set." + name)
	}
	return nil
}

func parseSeed(s string) (uint64, error) {
	if s == "random" {
		return rand.Uint64() >> 16, nil
	}
	seed, err := strconv.ParseUint(s, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("--seed %q: want a whole number of at least 0, or random", s)
	}
	return seed, nil
}

// parseFaults reads the values of --fault. Commas outside of parentheses
// separate faults.
func parseFaults(values []string) ([]plan.Fault, error) {
	var texts []string
	for _, v := range values {
		texts = append(texts, plan.SplitOutside(v)...)
	}
	faults := []plan.Fault{}
	for _, text := range texts {
		if text == "none" {
			if len(texts) > 1 {
				return nil, errors.New("--fault none excludes other faults")
			}
			return faults, nil
		}
		f, err := plan.ParseFault(text)
		if err != nil {
			return nil, fmt.Errorf("--fault %q: %w", text, err)
		}
		faults = append(faults, f)
	}
	return faults, nil
}
