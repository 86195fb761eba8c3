// Package cluster defines a cluster of nodes and the interfaces by which faults
// act on it: its network, processes, clocks, disks and limits. Package
// cluster/docker implements these interfaces for containers, cluster/sim for
// simulated nodes in virtual time, and cluster/external for systems that
// somebody else runs.
package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/clientpod"
)

// Cluster is a running set of nodes. The fields from Net to Members are the
// interfaces by which faults act on the nodes. If this cluster does not support
// an interface, the field is nil, and Why explains the reason.
type Cluster struct {
	// Nodes lists the names of the nodes, in order: n1, n2, ...
	Nodes []string
	// Roles maps nodes to their role in the system, e.g. "sentinel". Roles is
	// nil if all nodes have the same role.
	Roles map[string]string
	// Serving lists the nodes that clients connect to, in order. nil means all
	// nodes.
	Serving []string
	// Runtime runs tasks and provides the time. nil means real time.
	Runtime Runtime
	Net     Network
	Procs   Processes
	Clocks  Clocks
	Disks   Disks
	Limits  Resources
	Members *Members
	// Maintenance has what operators run beside the clients, like a compaction, by name. A task
	// returns when it is done, with a few words on what the server did.
	Maintenance map[string]func(ctx context.Context, node string) (proof string, err error)
	// HoldThread stops the first thread of a server that gets to a breakpoint, and lets the others
	// go on. It returns nil if none came in time. The function is nil outside of Docker.
	HoldThread func(ctx context.Context, node string, b Breakpoint) (*HeldThread, error)
	// Pods is only set if Kubernetes restarts the servers.
	Pods Pods
	// ClientPods is only set if capstan runs outside the Kubernetes cluster of the
	// nodes. Only capstan's own clusters can set it.
	ClientPods clientpod.Pods
	// Machines returns the machine on which each node runs now. The function is nil
	// if all nodes share one machine.
	Machines func() map[string]string
	// Primaries asks the system which nodes believe that they are primary.
	// There may be several primaries or none. The function is nil if the system
	// has no primary.
	Primaries func(context.Context) ([]string, error)
	// Incidents reports what happens to the servers without capstan's doing,
	// until the context ends. The function is nil if capstan cannot see this.
	Incidents func(ctx context.Context, report func(Incident))
	// EchoTime returns how long the slowest trivial call took to capstan's own
	// program beside a node, since the previous call of EchoTime. The servers are
	// not involved, so a long time comes from the machine. The function is nil if
	// there is no such program.
	EchoTime func() time.Duration
	// Exec runs a command in the container of a node's server, and returns its output. It is nil outside of Docker.
	Exec func(ctx context.Context, node string, command ...string) (string, error)
	// Prepare starts the program that shifts clocks, suspends processes and sets
	// limits. Otherwise the first such fault must wait for it. The function is nil
	// if there is no such program.
	Prepare func(context.Context) error
	Why     map[string]string
}

// Incident is something that happened to the server of a node, and that capstan
// did not do: somebody killed the server, or the server crashed.
type Incident struct {
	Node string
	// Fault is the kind of fault with the same effect on the node, e.g. "kill".
	Fault string
	// What describes the incident in a whole sentence without a full stop.
	What string
	// Exit is set if the server has ended by itself.
	Exit history.Exit
	// Over is true if the incident has ended, for example because somebody
	// started the server again. If Fault is empty then, all incidents of the
	// node have ended.
	Over bool
	// Ago is the time since the incident.
	Ago time.Duration
}

// ExitOf returns the Exit of a server that ended unasked with an exit code. As in a shell,
// a signal gives its number of Linux plus 128.
func ExitOf(code int) history.Exit {
	const signaled = 128
	switch code - signaled {
	case 4, 5, 6, 7, 8, 11: // SIGILL, SIGTRAP, SIGABRT, SIGBUS, SIGFPE, SIGSEGV
		return history.ExitSignal
	case -signaled, 1, 2, 3, 9, 15: // none, SIGHUP, SIGINT, SIGQUIT, SIGKILL, SIGTERM
		return ""
	}
	return history.ExitError
}

// ServingNodes returns the nodes that clients connect to.
func (c *Cluster) ServingNodes() []string {
	if c.Serving != nil {
		return c.Serving
	}
	return c.Nodes
}

// State is the state of a node's server process.
type State string

// A server process is in one of these states.
const (
	Running State = "running"
	// Paused means that all processes of the server are frozen, as in a stopped
	// virtual machine.
	Paused State = "paused"
	// Suspended means that only the server process and its descendants are stopped, by SIGSTOP.
	Suspended State = "suspended"
	Dead      State = "dead"
	// Gone means that somebody else has removed the server. capstan cannot start it again.
	Gone State = "gone"
)

// ErrGone means that somebody else has removed a part of the cluster, which
// capstan cannot create again.
var ErrGone = errors.New("somebody has removed a part of the cluster")

// Processes controls the server process of each node. Every method is
// idempotent.
type Processes interface {
	// Kill ends the process with SIGKILL. To lose unsynced data as well, see
	// Disks.Crash.
	Kill(ctx context.Context, node string) error
	// Stop shuts the process down gracefully, by SIGTERM or the stop signal of
	// its image.
	Stop(ctx context.Context, node string) error
	// Start starts a dead process again with the data on its disk.
	Start(ctx context.Context, node string) error
	Pause(ctx context.Context, node string) error
	Resume(ctx context.Context, node string) error
	// Suspend pauses only the server process, with SIGSTOP. Continue resumes
	// the server process.
	Suspend(ctx context.Context, node string) error
	Continue(ctx context.Context, node string) error
	// State finds out the current state of the process. State does not rely on
	// what earlier calls have done.
	State(ctx context.Context, node string) (State, error)
}

// Breakpoint is the place at which a thread shall stop.
type Breakpoint struct {
	// Function is the name of a function of the server, or "any". If it is empty, Seed chooses
	// among the functions that the server is running.
	Function string
	Seed     uint64
	// Within is how long to wait for a thread.
	Within time.Duration
}

// HeldThread is a thread that has stopped at a Breakpoint.
type HeldThread struct {
	Function string
	// Check proves that the thread is held, or was until its process ended. Release lets it go on,
	// and may be called again.
	Check, Release func(context.Context) (seen string, proven bool, err error)
}

// Skew is the difference between a node's wall clock and the true time. The
// zero value is a correct clock.
type Skew struct {
	// Offset is the difference from the true time at the moment when the skew
	// is set.
	Offset time.Duration
	// Drift is how many seconds the clock gains per true second. Drift is
	// negative if the clock loses time.
	Drift float64
}

// ClockReading is a node's answer when it is asked for its time.
type ClockReading struct {
	// Offset is the difference from the true time. Within is the maximum error
	// of Offset. The node may have read its clock at any moment between
	// question and answer.
	Offset, Within time.Duration
	// System is true if the system under test itself reported the time. System
	// is false if capstan only read the clock that the system uses.
	System bool
}

// Clocks shifts the wall clock that a node sees. Clocks never changes the
// host's clock.
type Clocks interface {
	// Skew sets the node's clock. The zero value sets the clock right again.
	// The skew survives a restart of the server.
	Skew(ctx context.Context, node string, s Skew) error
	// Offset asks the node for its time.
	Offset(ctx context.Context, node string) (ClockReading, error)
}

// Disk is the desired state of a node's disk. The zero value is a healthy disk.
type Disk struct {
	ReadOnly bool
	// Full makes every write that needs space fail with ENOSPC. Whether
	// overwriting existing data needs space depends on the disk.
	Full bool
	// Delay is added to each read, write and sync.
	Delay time.Duration
	// ReadErrors, WriteErrors and SyncErrors are the probabilities of EIO.
	ReadErrors, WriteErrors, SyncErrors float64
}

// Damage describes damage to the data files of a node. The damage cannot be
// undone. To remove the damage, the system must repair itself or the node must
// be replaced.
type Damage struct {
	// Files is a pattern for path.Match. The pattern matches the path below the
	// data folder, or the last element of that path. Empty means any file.
	Files string
	// Flips is how many bits are flipped, at random places.
	Flips int
	// Truncate is how many bytes are cut off the end.
	Truncate int64
	Seed     uint64
}

// DiskReport is the result of a small write, sync and read on the node's disk.
type DiskReport struct {
	// Write, Sync and Read are the durations of the operations. Err describes a
	// failure, e.g. "write: no space left on device". Err is empty if there was
	// no failure.
	Write, Sync, Read time.Duration
	Err               string
	// Met counts how often the server's disk operations have been affected by
	// each fault so far. Met is nil if this cluster does not count disk faults.
	Met map[DiskFault]int64
}

// DiskFault is the effect of a fault on a disk operation: the text of an error, or a delay.
type DiskFault string

// Disk faults have these effects.
const (
	NoSpace  DiskFault = "no space left on device"
	ReadOnly DiskFault = "read-only file system"
	IOError  DiskFault = "input/output error"
	Slow     DiskFault = "delay"
)

// Disks breaks the disk under a node's data.
type Disks interface {
	// Supports returns an error if this cluster cannot bring a disk into that
	// state.
	Supports(Disk) error
	// Apply brings the node's disk into the wanted state.
	Apply(ctx context.Context, node string, want Disk) error
	// CrashLoses returns nil if a crash of a node loses unsynced writes.
	// Otherwise, CrashLoses returns an error that explains why these writes are
	// not lost.
	CrashLoses() error
	// Crash kills the server and discards all writes to its disk that were not
	// synced. Processes.Start starts the server again.
	Crash(ctx context.Context, node string) error
	// Damage damages data files. The result describes the damage to each file.
	Damage(ctx context.Context, node string, d Damage) ([]string, error)
	// Probe writes, syncs and reads a small file of its own.
	Probe(ctx context.Context, node string) (DiskReport, error)
}

// Limits are limits on the resources of a node. The zero value means the limits
// with which the node was started.
type Limits struct {
	// CPU is the maximum number of CPUs. 0 means the number with which the node
	// was started.
	CPU float64
	// Headroom is how many bytes of memory the server may use in addition to its
	// current usage. 0 means the limit with which the node was started.
	Headroom int64
}

// Usage is the measured resource usage of a node.
type Usage struct {
	// CPU is the average number of CPUs used during the measurement. Throttled
	// is the fraction of scheduling periods in which the node reached its
	// limit, 0 to 1.
	CPU, Throttled float64
	// Memory is the memory that the node uses now. MemoryLimit is the limit in
	// force. Both are in bytes.
	Memory, MemoryLimit int64
	// CPULimit is the CPU limit in force. 0 means that there is none.
	CPULimit float64
	// Throttles counts how often the node had to wait for CPU time because of
	// its limit. Squeezes counts how often the node asked for memory and did
	// not get it. Both start at 0 with each new server.
	Throttles, Squeezes uint64
}

// Resources limits the CPU time and memory of nodes.
type Resources interface {
	Limit(ctx context.Context, node string, l Limits) error
	Usage(ctx context.Context, node string) (Usage, error)
}

// Members changes which nodes are members of the system. A function is nil if
// the system does not support it.
type Members struct {
	// List asks the system for its members.
	List func(context.Context) ([]string, error)
	// Remove removes a node from the system and stops its server.
	Remove func(ctx context.Context, node string) error
	// Add lets a removed node join again, with an empty disk.
	Add func(ctx context.Context, node string) error
	// Transfer hands the primary's role to another node, as an operator does.
	Transfer func(ctx context.Context, to string) error
	// Upgrade restarts the node's server from another image, with its data. If
	// image is empty, the server restarts from the image with which the cluster
	// was started.
	Upgrade func(ctx context.Context, node, image string) error
}

// Runtime runs tasks and provides the time. The real runtime uses goroutines
// and the monotonic clock. The simulation uses coroutines and virtual time, in
// one thread. Now, Go, Sleep, WithTimeout and Wake may be called from any task,
// Wait only from the task that owns the run.
type Runtime interface {
	// Now returns the time since the runtime was created.
	Now() time.Duration
	// Go runs f in a new task.
	Go(f func())
	// Sleep pauses the calling task. Sleep returns the context's error if the
	// context ends first.
	Sleep(ctx context.Context, d time.Duration) error
	// WithTimeout is like context.WithTimeout, but uses this runtime's clock.
	WithTimeout(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc)
	// Wait pauses the owner until the given time, until the context ends, or
	// until Wake is called. Wait returns at once if Wake was called since the
	// last Wait. Virtual time only advances inside Wait and Sleep.
	Wait(ctx context.Context, until time.Duration)
	Wake()
}
