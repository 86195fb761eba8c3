package plan

import (
	"slices"
	"time"

	"gopkg.in/yaml.v3"
)

// field describes one field of a mapping in a plan file. The parser and the
// schema both use this description, so both always have the same fields.
type field[T any] struct {
	name, doc string
	value     value[T]
}

// value describes the possible values of a field. The function `read` reads the
// value from the file into a T, for example a Plan.
type value[T any] struct {
	schema schema
	read   func(d *decoder, n *yaml.Node, at string, to *T)
}

// planFields returns the fields of a plan file, in their usual order.
func planFields() []field[Plan] {
	return []field[Plan]{
		{"extends", "A plan file, relative to this one, that gives the missing fields. The entries of level, set, require and vary are merged.", value[Plan]{
			text(), func(*decoder, *yaml.Node, string, *Plan) {}}}, // the parser reads this field before all others
		{"format", "Version of the file's format. Without it, the words of every version work.", value[Plan]{
			schema{"type": "integer", "minimum": 1, "maximum": formatVersion}, func(d *decoder, n *yaml.Node, at string, _ *Plan) { d.readInteger(n, at, 1, formatVersion) }}},
		{"title", "What the plan is to show, in one sentence.", name(func(p *Plan) *string { return &p.Title })},
		{"expect", "The result that counts as success.", oneOf(Expectations(), func(p *Plan) *string { return &p.Expect })},
		{"require", "Bounds for measured figures, like {p99: 200ms}. If one is missed, the exit code is 4.", value[Plan]{
			requireSchema(), func(d *decoder, n *yaml.Node, at string, p *Plan) { p.Require = d.readRequirements(n, at, p.Require) }}},
		{"stop", "Bounds that end the run early if it misses one for some time, like {p99: 2s, for: 10s}.", value[Plan]{
			stopSchema(), func(d *decoder, n *yaml.Node, at string, p *Plan) { p.Stop, p.StopFor = d.readStop(n, at) }}},
		{"target", "The system to test: TARGET, TARGET/TOPOLOGY, or the path of a system file, relative to this file or to the folder of the command.", value[Plan]{
			text(), func(d *decoder, n *yaml.Node, at string, p *Plan) { p.Target = d.readTarget(n, at) }}},
		{"image", "Container image of the servers, like redis:7.2. Default: the target's.", name(func(p *Plan) *string { return &p.Image })},
		{"version", "Release of the servers, like 7.2 or v3.5.4, instead of an image.", name(func(p *Plan) *string { return &p.Version })},
		{"on", "The engine that runs the nodes. Default: docker.", oneOf(Engines(), func(p *Plan) *string { return &p.On })},
		{"context", "Context of Kubernetes. Default: kubectl's.", name(func(p *Plan) *string { return &p.Context })},
		{"namespace", "Namespace of Kubernetes. Default: kubectl's.", name(func(p *Plan) *string { return &p.Namespace })},
		{"agent-image", "Image of capstan's agents on Kubernetes.", name(func(p *Plan) *string { return &p.AgentImage })},
		{"nodes", "Number of nodes. Default: the topology's.", integer(1, 1000, func(p *Plan) *int { return &p.Nodes })},
		{"workload", "What the clients do, and which checks their history gets. Default: the target's first.", name(func(p *Plan) *string { return &p.Workload })},
		{"level", "Levels of the target, in its own words, like {read: replica}.", value[Plan]{
			// If the schema allowed booleans here, editors would suggest true.
			// Without booleans, editors suggest only the values of the target.
			schema{"type": "object", "additionalProperties": schema{"not": schema{"type": []string{"array", "object", "null"}}}},
			func(d *decoder, n *yaml.Node, at string, p *Plan) { p.Level = d.readLevels(n, at, p.Level) }}},
		{"config", "File with settings of the servers, like postgresql.conf, or a list; relative to this file.", value[Plan]{
			schema{"anyOf": []schema{text(), {"type": "array", "items": text()}}},
			func(d *decoder, n *yaml.Node, at string, p *Plan) { p.Config = d.readConfig(n, at) }}},
		{"set", "Single settings of the servers, like {fsync: off}. They override config.", value[Plan]{
			schema{"type": "object", "additionalProperties": text()},
			func(d *decoder, n *yaml.Node, at string, p *Plan) { p.Set = d.readSet(n, at, p.Set) }}},
		{"ops-per-key", "Operations on a key before the clients use a new one. Default: the workload's.", integer(1, 1e6, func(p *Plan) *int { return &p.OpsPerKey })},
		{"transactions", "Shape of the transactions of append and wr; crossed: in pairs that invite write skew. Default: random.",
			oneOf(TransactionShapes(), func(p *Plan) *string { return &p.Transactions })},
		{"clients-from", "Number of pods for the clients, on Kubernetes. Default: 1.", integer(1, 100, func(p *Plan) *int { return &p.ClientsFrom })},
		{"concurrency", "Number of clients at the same time.", integer(1, 100000, func(p *Plan) *int { return &p.Concurrency })},
		{"rate", "Operations per second of all clients together; 0 for no limit.", value[Plan]{
			schema{"anyOf": []schema{{"type": "number", "minimum": 0, "maximum": maxRate}, {"type": "string", "pattern": `^[0-9]+(\.[0-9]+)?(/s)?$`}}},
			func(d *decoder, n *yaml.Node, at string, p *Plan) { p.Rate = d.readRate(n, at) }}},
		{"time-limit", "Time during which the clients send operations.", duration(func(p *Plan) *time.Duration { return &p.TimeLimit })},
		{"boot-timeout", "Time that the cluster may take to become ready.", duration(func(p *Plan) *time.Duration { return &p.BootTimeout })},
		{"op-timeout", "Time after which the outcome of an operation is unknown.", duration(func(p *Plan) *time.Duration { return &p.OpTimeout })},
		{"client-pause", "Time for which a client sometimes stops while it holds a lock.", durationOrZero(func(p *Plan) *time.Duration { return &p.ClientPause })},
		{"quiesce", "Quiet time between the last heal and the final reads.", durationOrZero(func(p *Plan) *time.Duration { return &p.Quiesce })},
		{"check-timeout", "Time that each check may take.", duration(func(p *Plan) *time.Duration { return &p.CheckTimeout })},
		{"check-memory", "Memory that the checks may use.", size(func(p *Plan) *int64 { return &p.CheckMemory })},
		{"seed", "The same seed gives the same faults and operations.", value[Plan]{
			schema{"type": []string{"integer", "string"}, "minimum": 0, "pattern": "^[0-9]+$"}, func(d *decoder, n *yaml.Node, at string, p *Plan) { p.Seed = d.readSeed(n, at) }}},
		{"disk", "Kind of disk for the data. Default: what the faults need.", oneOf(Disks(), func(p *Plan) *string { return &p.Disk })},
		{"node-memory", "Memory of each node, like 512MiB. Default: the target's.", size(func(p *Plan) *int64 { return &p.NodeMemory })},
		{"node-cpus", "CPUs that each node may use, like 0.5. Default: the target's.", value[Plan]{
			schema{"type": "number", "minimum": minCPUs, "maximum": maxCPUs}, func(d *decoder, n *yaml.Node, at string, p *Plan) { p.NodeCPUs = d.readCPUs(n, at) }}},
		{"endpoint", "Address of a system that runs already, or a list with one for each node. ${NAME} and ${file:PATH} stand for secrets.", value[Plan]{
			schema{"anyOf": []schema{text(), {"type": "array", "minItems": 1, "items": text()}}},
			func(d *decoder, n *yaml.Node, at string, p *Plan) { p.Endpoint = d.readEndpoint(n, at) }}},
		{"vary", "Makes the plan a matrix: one run for each combination of the values. Keys are fields, level.NAME, set.NAME or fault: {level.read: [ONE, QUORUM], fault: [none, partition]}.", value[Plan]{
			schema{}, func(d *decoder, n *yaml.Node, at string, p *Plan) { p.Vary = d.readAxes(n, at, p.Vary) }}},
		{"exclude", "Leaves out the runs of vary that have all values of an entry, like {level.read: ONE, fault: none}.", value[Plan]{
			schema{}, func(d *decoder, n *yaml.Node, at string, p *Plan) { p.Exclude = d.readChoices(n, at) }}},
		{"include", "Adds a run for each entry, like {nodes: 7, expect: violation}, with these values.", value[Plan]{
			schema{}, func(d *decoder, n *yaml.Node, at string, p *Plan) { p.Include = d.readChoices(n, at) }}},
		{"repeat", "With how many seeds each run is made.", integer(1, maxCells, func(p *Plan) *int { return &p.Repeat })},
		{"faults", "The faults and their times. [] means none. Default: a recurring partition, or clients for one node.", value[Plan]{
			faultsSchema(), func(d *decoder, n *yaml.Node, at string, p *Plan) { p.Faults = d.readFaults(n, at) }}},
	}
}

// variableFields returns the fields that a matrix can vary, in addition to
// level.NAME, set.NAME and fault.
func variableFields() []string {
	var all []string
	for _, f := range planFields() {
		if !slices.Contains([]string{"extends", "require", "stop", "level", "set", "vary", "exclude", "include", "repeat", "faults"}, f.name) {
			all = append(all, f.name)
		}
	}
	return all
}

// faultFields returns the fields of a fault that is written as a mapping.
func faultFields() []field[Fault] {
	return []field[Fault]{
		{"fault", "The fault, like partition or kill(primary).", value[Fault]{text(), func(d *decoder, n *yaml.Node, at string, f *Fault) { f.Name = d.readText(n, at) }}},
		{"at", "When the fault happens once: a time since the start of the run, leader-change, op:NUMBER or info:NUMBER.", value[Fault]{
			schema{"type": []string{"string", "number"}}, func(d *decoder, n *yaml.Node, at string, f *Fault) { d.addError(n, at, f.parseWhen(d.scalarText(n))) }}},
		{"every", "Average time from one start of the fault to the next.", duration(func(f *Fault) *time.Duration { return &f.Every })},
		{"for", "How long the fault is in force.", duration(func(f *Fault) *time.Duration { return &f.For })},
		{"jitter", "Share by which the times of a recurring fault vary.", value[Fault]{
			schema{"type": "number", "minimum": 0, "exclusiveMaximum": 1, "default": 0.2}, func(d *decoder, n *yaml.Node, at string, f *Fault) { d.addError(n, at, f.setJitter(d.scalarText(n))) }}},
		{"from", "Time from which the fault recurs.", durationOrZero(func(f *Fault) *time.Duration { return &f.From })},
		{"until", "Time until which the fault recurs.", duration(func(f *Fault) *time.Duration { return &f.Until })},
	}
}

func name[T any](of func(*T) *string) value[T] {
	return value[T]{text(), func(d *decoder, n *yaml.Node, at string, to *T) { *of(to) = d.readText(n, at) }}
}

func oneOf[T any](values []string, of func(*T) *string) value[T] {
	return value[T]{schema{"enum": values}, func(d *decoder, n *yaml.Node, at string, to *T) { *of(to) = d.readOneOf(n, at, values) }}
}

func integer[T any](low, high int, of func(*T) *int) value[T] {
	return value[T]{schema{"type": []string{"integer", "string"}, "minimum": low, "maximum": high, "pattern": "^[0-9]+$"},
		func(d *decoder, n *yaml.Node, at string, to *T) { *of(to) = d.readInteger(n, at, low, high) }}
}

func size[T any](of func(*T) *int64) value[T] {
	return value[T]{schema{"type": "string", "pattern": `^[0-9]+(\.[0-9]+)? *([KMG]iB|[kMG]?B)$`},
		func(d *decoder, n *yaml.Node, at string, to *T) { *of(to) = d.readSize(n, at) }}
}

// durationPattern matches everything that time.ParseDuration accepts, except
// signs and fractions without a digit.
const durationPattern = `^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$`

func duration[T any](of func(*T) *time.Duration) value[T] {
	return value[T]{schema{"type": "string", "pattern": durationPattern},
		func(d *decoder, n *yaml.Node, at string, to *T) { *of(to) = d.readDuration(n, at) }}
}

func durationOrZero[T any](of func(*T) *time.Duration) value[T] {
	return value[T]{schema{"anyOf": []schema{{"type": "string", "pattern": durationPattern}, {"const": 0}}},
		func(d *decoder, n *yaml.Node, at string, to *T) { *of(to) = d.readDurationOrZero(n, at) }}
}
