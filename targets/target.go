// Package targets defines the interface of the systems that capstan can test. A
// target starts a cluster, checks that the cluster is ready, and opens client
// connections. Each target has its own folder.
package targets

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/internal/clientpod"
	"github.com/capstan-dev/capstan/internal/faultkinds"
	"github.com/capstan-dev/capstan/internal/settings"
	"github.com/capstan-dev/capstan/nemesis"
)

// Target is a system that capstan can test. Only Start has side effects.
type Target interface {
	// Name returns the name of the target. This name is the first half of
	// TARGET/TOPOLOGY.
	Name() string
	Doc() string
	// Topologies lists the ways to deploy the system, the default first.
	Topologies() []Topology
	// Start creates and starts a cluster. If Start fails in the middle, it
	// returns the incomplete system together with the error. The caller must
	// close this system.
	Start(context.Context, Spec) (System, error)
}

// Topology is one way to deploy a target, e.g. with a single node or with
// replicas.
type Topology struct {
	Name, Doc string
	// Nodes is the default number of nodes. Min and Max are the limits for the
	// number of nodes.
	Nodes, Min, Max int
	// Names lists the names of the nodes if they are not n1, n2 and so on.
	Names []string
	// Roles lists the groups of further nodes, like shards, which Nodes does not count.
	Roles  []string
	Levels []Level
	// Claims returns what the system's documentation promises at the levels of
	// a request. Claims is nil if the documentation promises nothing.
	Claims func(Spec) Claims
	// Settings describes the settings of the servers for a request. It is nil if they take none.
	Settings func(Spec) settings.Scheme
	// Recovery returns how the system gets over faults. It is nil for the zero Recovery.
	Recovery func(Spec) Recovery
	// OpTimeout, if set, returns how long the calls of a request need, or 0. It replaces the default of plans.
	OpTimeout func(Spec) time.Duration
	// Faults lists the names of the kinds of faults that the topology supports,
	// e.g. partition, kill, pause, clock. WithKinds adds the kinds that are newer
	// than this list, if the topology has what they need.
	Faults []string
	// DefaultFaults are the faults of a plan that names none. They take turns, and each
	// lasts long enough for a failover. If there are none, the default is a random partition.
	DefaultFaults []string
	// Maintenance lists the tasks that the fault maintain can run, see cluster.Cluster.Maintenance.
	Maintenance []string
	// Thresholds has small values for settings like the distance between snapshots, by name. With
	// them, a run of seconds sees what otherwise takes hours. None of them ends a promise.
	Thresholds map[string][]string
	// External is true if capstan does not run the system itself. For such a
	// topology, the request must have an endpoint for each node.
	External bool
	// Shared is true if all runs use the same system. With a shared system,
	// only one run is possible at a time.
	Shared bool
	// Pods is true if the nodes are pods that somebody else runs. Their number is
	// only known after the start, so the field Nodes is 0.
	Pods bool
	// Conn is a nil pointer of the type that System.Open returns. This type
	// tells Workload.NewClient whether the topology supports a workload.
	Conn io.Closer
	// If the type of connection depends on the levels, the function At is set
	// and replaces the field Conn.
	At func(levels map[string]string) io.Closer

	kinds faultkinds.Set
}

// External returns the topology for a system that somebody else runs. The
// parameter `form` shows how its endpoints look, and `nodes` is the maximum
// number of nodes.
func External(form string, nodes int, conn io.Closer, levels ...Level) Topology {
	return Topology{
		Name: "external", Doc: "your own system, which runs already, with an --endpoint for each node: " + form,
		Nodes: 1, Min: 1, Max: nodes, External: true, Faults: faultkinds.Within(nemesis.ClientLinks),
		Conn: conn, Claims: dependsOnSetup, Levels: append(levels, claimLevel()),
	}
}

// ConnAt returns a nil pointer of the type that System.Open returns at the
// given levels, for Workload.NewClient.
func (t Topology) ConnAt(levels map[string]string) io.Closer {
	if t.At == nil {
		return t.Conn
	}
	return t.At(levels)
}

// FindTopology returns the topology that a request names. The error explains
// what is wrong with the request.
func FindTopology(t Target, spec Spec) (Topology, error) {
	for _, top := range t.Topologies() {
		if top.Name != spec.Topology {
			continue
		}
		if spec.Nodes < top.Min || spec.Nodes > top.Max {
			return top, fmt.Errorf("%s/%s with %d nodes, want %d to %d", t.Name(), top.Name, spec.Nodes, top.Min, top.Max)
		}
		return top, nil
	}
	return Topology{}, fmt.Errorf("%s has no topology %q", t.Name(), spec.Topology)
}

// Level is one setting of a client or a deployment that affects consistency, in
// the target's own terms. Example: name "read", values "primary" and "replica".
type Level struct {
	Name, Doc string
	// Values lists the allowed values, the default first. An empty list allows
	// any value.
	Values []string
	// Default is the default value if Values is empty.
	Default string
	// OfVersion, if set, returns the default for a release of the servers, or "" for the usual default.
	OfVersion func(version string) string
	// Parts, if set, makes the value a set: none or some of these words, joined by "+". Values is empty then.
	Parts []string
	// Families, if set, divides Parts into those that compete with each other, like the ways to read.
	Families [][]string
	// Workload is the only workload on which the Parts act. If it is empty, they act on transactions.
	Workload string
	// OfClients is true if only the clients and their data depend on the level, see Tunable.
	OfClients bool
	// Hardest, if set, is the value that asks most of the servers under faults. A hunt prefers it.
	Hardest string
	// Fixed is true if a hunt leaves the level alone, because another value is another system, or another question.
	Fixed bool
}

// SplitParts returns the words in the value of a level that has Parts.
func SplitParts(value string) []string {
	return strings.FieldsFunc(value, func(r rune) bool { return r == '+' || r == ' ' })
}

// If a level has the value Unchanged, capstan does not change the setting of
// the server.
const Unchanged = settings.Other

// Optional returns a copy of the level for servers that somebody
// else has configured. The default of this copy is Unchanged.
func (l Level) Optional() Level {
	l.Doc += "; server: as the server is configured"
	l.Values = append([]string{Unchanged}, l.Values...)
	return l
}

// Spec is a request for a cluster with all defaults filled in.
type Spec struct {
	Topology string
	// Image is the container image of the servers. Empty means the target's
	// default.
	Image string
	// Version is the release of the servers, like 7.2. Empty means the target's
	// default.
	Version string
	// Versions contains what System.Versions of the running system returned.
	// Before the system runs, Versions is nil.
	Versions map[string]string
	// Settings has the values that somebody chose for the servers, by their canonical names. A missing setting
	// has the vendor's default. Once the system runs, these are the values that it reports.
	Settings map[string]string
	// Config is what the plan asks of the servers. Package deploy takes care of it.
	Config settings.Request
	Nodes  int
	// Workload is the name of the run's workload, or empty if there is no run.
	Workload string
	// Levels contains a value for every level of the topology.
	Levels map[string]string
	Seed   uint64
	// OnKubernetes is true if capstan starts the nodes on Kubernetes instead of in
	// Docker. The field Kubernetes says where.
	OnKubernetes bool
	Kubernetes   cluster.Kubernetes
	// Disk is the storage for the nodes' data: plain, loop or fuse. The storage
	// determines which disk faults are possible. Empty means plain. Targets
	// without disks ignore this field.
	Disk string
	// Memory and CPUs are the limits of each node. Memory is in bytes. 0 means
	// the target's default.
	Memory int64
	CPUs   float64
	// Clients is the number of connections at a time. 0 means that the number
	// is unknown.
	Clients int
	// Endpoints lists the address of each node, for topologies that are
	// External.
	Endpoints []string
	// Place is the name of the schema, database, table or key prefix for the
	// data of the run, for topologies that are External. Empty means a new name.
	// If LeftBehind is true, a killed run has left its data there, and Close
	// removes this data.
	Place      string
	LeftBehind bool
	// Handover is only set in a pod of the clients, see deploy.Config.Portable.
	Handover *clientpod.Handover
	// Route, if set, replaces the address of a node. For example, Route can
	// return the address of a proxy.
	Route func(node, addr string) (string, error)
	// RunID identifies the run. The target adds the RunID as a label to
	// everything that it creates outside of this process.
	RunID string
	// If Keep is true, the cluster continues to run after Close.
	Keep bool
	Log  *slog.Logger
}

// System is a started target.
type System interface {
	Cluster() *cluster.Cluster
	// Ready waits until every node answers and the system itself reports that
	// it is complete. The error names the node that is not ready, and includes
	// its last log lines.
	Ready(context.Context) error
	// Open connects one process to one node. Open does not retry,
	// and never connects to another node. The calls of the connection follow
	// the rule of workloads.Client: an error wraps history.ErrNotApplied only
	// if the call had no effect. A failed Open certainly had no effect.
	Open(ctx context.Context, node string, process int) (io.Closer, error)
	// Versions returns the versions of the system, e.g. {"postgres": "15.18",
	// "image": "..."}.
	Versions() map[string]string
	// Logs writes each node's logs to dir/NODE/*.log.
	Logs(ctx context.Context, dir string) error
	// Close removes everything that Start created, unless Spec.Keep is set.
	Close(context.Context) error
}

// Reusable is implemented by systems that several runs can use, one after another.
type Reusable interface {
	System
	// Fresh returns a System for another run on the same cluster.
	// Ready then creates a new place for the data of this run, so that the run
	// finds no data of earlier runs. For a further run, call Fresh on the result.
	Fresh() System
}

// Tunable is implemented by reusable systems whose next run may have other values for the levels of clients.
type Tunable interface {
	Reusable
	// FreshAt is like Fresh, for a run at these levels. Only those with OfClients differ from the earlier run.
	FreshAt(levels map[string]string) System
}

// Endpoints is implemented by systems that users can reach with their own
// clients.
type Endpoints interface {
	// Endpoints returns the addresses of a node, e.g.
	// "postgres://127.0.0.1:41234".
	Endpoints(node string) []string
}

// Secrets is implemented by targets that read secrets from the environment or
// from files. The method Secrets returns their names, like "${TOKEN}". No output
// may contain the secrets themselves.
type Secrets interface{ Secrets() []string }

// Images is implemented by targets in containers. The method Images lists all
// images that the topologies of the target may need. capstan can then download
// the images in advance.
type Images interface{ Images() []cluster.Image }
