// Package plan defines the settings of a run. The settings come from a plan
// file and from the command line. Each run directory contains the plan of its
// run.
package plan

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/internal/settings"
	"gopkg.in/yaml.v3"
)

// Plan contains the settings of one run. harness.Catalog.Resolve fills in the
// settings that are missing.
type Plan struct {
	// Title describes in one sentence what the plan shows. Expect is the result
	// that the plan expects, one of Expectations. Title and Expect may be
	// empty.
	Title, Expect string
	// Target names the system to test, usually as TARGET/TOPOLOGY.
	Target string
	// Image is the container image of the servers. Empty means the target's
	// default.
	Image string
	// Version is the release of the servers. Empty means the target's default.
	Version string
	// On is the engine that runs the nodes, one of Engines. Empty means Docker.
	On string
	// Context and Namespace say where on Kubernetes the nodes run. AgentImage is the
	// image of capstan's agents there. Empty means the default.
	Context, Namespace, AgentImage string
	// Nodes is the number of nodes. 0 means the topology's default.
	Nodes int
	// Level maps the target's consistency settings to their values.
	Level map[string]string
	// Config lists files with settings of the servers, in the servers' own format. Set has single settings,
	// which override these. Resolve moves the content of the files into Set, without its passwords.
	Config []string
	Set    map[string]string
	// Resolved is what Resolve remembers about the origin of settings and levels. No file has it.
	Resolved settings.Request
	// Workload is the name of the workload.
	Workload string
	// OpsPerKey is the number of operations on a key before the clients
	// continue with a new key. 0 means the workload's default.
	OpsPerKey int
	// Transactions is one of TransactionShapes, or empty for the first.
	Transactions string
	// Concurrency is the number of client processes at the same time.
	Concurrency int
	// ClientsFrom is the number of pods over which the clients are spread, on
	// Kubernetes. 0 means one.
	ClientsFrom int
	// Rate is the number of operations per second of all clients together. 0 means
	// as fast as possible.
	Rate float64
	// TimeLimit is how long the clients send the operations of the workload. 0 stands
	// for a minute, or for what the default faults need to cause a failover.
	TimeLimit time.Duration
	// BootTimeout is how long the cluster may take to become ready.
	BootTimeout time.Duration
	// OpTimeout is the time after which a call ends with an unknown outcome.
	OpTimeout time.Duration
	// ClientPause simulates garbage collection. A client that holds a lock
	// sometimes stops for this time. 0 means never.
	ClientPause time.Duration
	// Quiesce is the quiet time between the last heal and the final reads.
	Quiesce time.Duration
	// CheckTimeout limits the time of each check.
	CheckTimeout time.Duration
	// CheckMemory limits the memory of the checks, in bytes.
	CheckMemory int64
	Seed        uint64
	// Disk is the kind of disk for the nodes' data: plain, loop or fuse. If
	// Disk is empty, capstan chooses a disk that supports the faults.
	Disk string
	// NodeMemory, in bytes, and NodeCPUs limit each node. 0 means the target's
	// default.
	NodeMemory int64
	NodeCPUs   float64
	// Endpoint contains the addresses of a system that capstan does not run
	// itself.
	Endpoint Endpoint
	// Faults is the schedule of faults. Empty means none.
	Faults []Fault
	// Require lists the bounds that the run must keep.
	Require []Requirement
	// Stop lists more bounds. If the run misses one of them for the
	// time StopFor, the run ends early.
	Stop    []Requirement
	StopFor time.Duration
	// Vary turns the plan into a matrix, with one run for each combination of
	// values. Exclude removes combinations, and Include adds runs. Repeat is
	// the number of times that each run is made. 0 means once.
	Vary             []Axis
	Exclude, Include []Choice
	Repeat           int

	places map[string]place
}

// A plan can expect one of these results.
const (
	Violation   = "violation"
	NoViolation = "no violation"
)

// Expectations returns the values of Plan.Expect.
func Expectations() []string { return []string{Violation, NoViolation} }

// These are the values of Plan.Transactions.
const (
	Random  = "random"
	Crossed = "crossed"
)

// TransactionShapes returns the values of Plan.Transactions.
func TransactionShapes() []string { return []string{Random, Crossed} }

// Disks returns the values of Plan.Disk.
func Disks() []string { return []string{"plain", "loop", "fuse"} }

// Default returns the plan of `capstan run` without arguments.
func Default() Plan {
	return Plan{
		Target:       "sim/async",
		Workload:     "register",
		Level:        map[string]string{},
		Concurrency:  10,
		Rate:         200,
		TimeLimit:    60 * time.Second,
		BootTimeout:  15 * time.Minute,
		OpTimeout:    time.Second,
		Quiesce:      2 * time.Second,
		CheckTimeout: 2 * time.Minute,
		CheckMemory:  4 << 30,
		Seed:         1,
		Faults:       []Fault{{Name: "partition"}},
	}
}

// FillFaultTimes sets the times of all faults without times. By default, a
// fault is in force for five of every ten seconds. In a short run, these
// default times are shorter, so that each fault happens.
func (p *Plan) FillFaultTimes() {
	recurring := 0
	for _, f := range p.Faults {
		if f.Every == 0 && !f.Once && f.On == (Trigger{}) {
			recurring++
		}
	}
	for i := range p.Faults {
		f := &p.Faults[i]
		once := f.Once || f.On != Trigger{}
		if f.Every == 0 && !once {
			f.Every = max(min(10*time.Second, p.TimeLimit/time.Duration(3*recurring+1)*2), 2*f.For)
		}
		if f.For == 0 && once {
			f.For = min(5*time.Second, p.TimeLimit/4)
		}
		if f.For == 0 {
			f.For = f.Every / 2
		}
	}
}

// These engines run the containers of nodes.
const (
	OnDocker     = "docker"
	OnKubernetes = "kubernetes"
)

// Engines lists the values of the field On.
func Engines() []string { return []string{OnDocker, OnKubernetes} }

// formatVersion is the version of the format of plans and run directories.
const formatVersion = 2

// YAML returns the text of a plan file with these settings. Parse turns this
// file back into the same plan.
func (p Plan) YAML() []byte {
	var b strings.Builder
	line := func(key, format string, args ...any) {
		fmt.Fprintf(&b, "%s: %s\n", key, fmt.Sprintf(format, args...))
	}
	line("format", "%d", formatVersion)
	if p.Title != "" {
		line("title", "%s", yamlScalar(p.Title))
	}
	if p.Expect != "" {
		line("expect", "%s", yamlScalar(p.Expect))
	}
	if len(p.Require) > 0 {
		fmt.Fprintf(&b, "require:\n%s", requirementLines(p.Require))
	}
	if len(p.Stop) > 0 {
		fmt.Fprintf(&b, "stop:\n%s  for: %v\n", requirementLines(p.Stop), p.StopFor)
	}
	line("target", "%s", yamlScalar(p.Target))
	if p.Image != "" {
		line("image", "%s", yamlScalar(p.Image))
	}
	if p.Version != "" {
		line("version", "%s", yamlScalar(p.Version))
	}
	for _, f := range [][2]string{{"on", p.On}, {"context", p.Context}, {"namespace", p.Namespace}, {"agent-image", p.AgentImage}} {
		if f[1] != "" {
			line(f[0], "%s", yamlScalar(f[1]))
		}
	}
	if p.Nodes > 0 {
		line("nodes", "%d", p.Nodes)
	}
	line("workload", "%s", yamlScalar(p.Workload))
	if len(p.Level) > 0 {
		fmt.Fprintf(&b, "level:\n")
		for _, k := range sortedKeys(p.Level) {
			fmt.Fprintf(&b, "  %s: %s\n", yamlScalar(k), yamlScalar(p.Level[k]))
		}
	}
	if p.OpsPerKey > 0 {
		line("ops-per-key", "%d", p.OpsPerKey)
	}
	if p.Transactions != "" {
		line("transactions", "%s", p.Transactions)
	}
	line("concurrency", "%d", p.Concurrency)
	if p.ClientsFrom > 0 {
		line("clients-from", "%d", p.ClientsFrom)
	}
	line("rate", "%g", p.Rate)
	line("time-limit", "%v", p.TimeLimit)
	line("boot-timeout", "%v", p.BootTimeout)
	line("op-timeout", "%v", p.OpTimeout)
	if p.ClientPause > 0 {
		line("client-pause", "%v", p.ClientPause)
	}
	line("quiesce", "%v", p.Quiesce)
	line("check-timeout", "%v", p.CheckTimeout)
	line("check-memory", "%s", FormatSize(p.CheckMemory))
	line("seed", "%d", p.Seed)
	if p.Disk != "" {
		line("disk", "%s", p.Disk)
	}
	if p.NodeMemory > 0 {
		line("node-memory", "%s", FormatSize(p.NodeMemory))
	}
	if p.NodeCPUs > 0 {
		line("node-cpus", "%g", p.NodeCPUs)
	}
	switch all := p.Endpoint.Shown(); {
	case p.Endpoint.IsZero():
	case len(all) == 1:
		line("endpoint", "%s", yamlScalar(all[0]))
	default:
		line("endpoint", "%s", yamlList(all))
	}
	p.writeSettings(&b)
	p.writeMatrix(&b)
	if len(p.Faults) == 0 {
		line("faults", "[]")
		return []byte(b.String())
	}
	fmt.Fprintf(&b, "faults:\n")
	for _, f := range p.Faults {
		fmt.Fprintf(&b, "  - {%s}\n", strings.Join(f.yamlFields(), ", "))
	}
	return []byte(b.String())
}

// writeMatrix writes the fields that make a plan a matrix.
func (p Plan) writeMatrix(b *strings.Builder) {
	if len(p.Vary) > 0 {
		fmt.Fprintf(b, "vary:\n")
	}
	for _, a := range p.Vary {
		var values []string
		for _, v := range a.Values {
			values = append(values, Setting{a.Field, v}.maskSecrets())
		}
		fmt.Fprintf(b, "  %s: %s\n", yamlScalar(a.Field), yamlList(values))
	}
	for _, list := range []struct {
		field   string
		choices []Choice
	}{{"exclude", p.Exclude}, {"include", p.Include}} {
		if len(list.choices) > 0 {
			fmt.Fprintf(b, "%s:\n", list.field)
		}
		for _, c := range list.choices {
			var settings []string
			for _, s := range c {
				settings = append(settings, fmt.Sprintf("%q: %q", s.Field, s.maskSecrets()))
			}
			fmt.Fprintf(b, "  - {%s}\n", strings.Join(settings, ", "))
		}
	}
	if p.Repeat > 0 {
		fmt.Fprintf(b, "repeat: %d\n", p.Repeat)
	}
}

// yamlList returns a list in one line.
func yamlList(values []string) string {
	var quoted []string
	for _, v := range values {
		quoted = append(quoted, strconv.Quote(v))
	}
	return "[" + strings.Join(quoted, ", ") + "]"
}

// yamlScalar quotes a string if YAML would read it as another type.
func yamlScalar(s string) string {
	out, err := yaml.Marshal(s)
	if err != nil {
		return fmt.Sprintf("%q", s)
	}
	return strings.TrimSpace(string(out))
}

// yamlFlowScalar quotes a string for use between braces, where more characters
// are special.
func yamlFlowScalar(s string) string {
	if strings.ContainsAny(s, ",[]{}") {
		return strconv.Quote(s)
	}
	return yamlScalar(s)
}
