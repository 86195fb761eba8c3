// Package workloads defines the interface of a workload: a generator of
// operations, a client that sends them, and the checks for the histories. Each
// workload has its own folder. The folder also defines the interface that the
// connections of a target must implement.
package workloads

import (
	"context"
	"encoding/json"
	"io"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/workloads/gen"
)

// Params are the values of a plan that a workload depends on.
type Params struct {
	// Seed is the seed of the generated operations.
	Seed uint64
	// Concurrency is the number of workers.
	Concurrency int
	// Nodes is the number of nodes. Worker w is connected to node w mod Nodes.
	Nodes int
	// OpsPerKey is the number of operations on a key before the clients
	// continue with a new key, if the workload has keys. 0 means the workload's
	// default.
	OpsPerKey int
	// Crossed is only for workloads that are Crossable.
	Crossed bool
}

// Crossable is a workload whose transactions can come in pairs, in which each reads what the other writes.
type Crossable interface{ Crossable() }

// Workload generates operations, sends them over a target's connection, and
// provides the checks for the history.
type Workload interface {
	Name() string
	// Doc returns one line for `capstan list`.
	Doc() string
	// Operations lists the names of the operations that the workload sends. A
	// plan can only limit the latency of these operations.
	Operations() []string
	// Source generates the operations of the main phase. This source never ends
	// by itself. The harness limits the rate and the duration.
	Source(Params) gen.Source
	// Final generates the operations after the last heal, usually reads. The
	// source ends by itself. Final returns nil if the workload needs no such
	// operations.
	Final(Params) gen.Source
	// NewClient returns a client that performs the workload's operations over
	// conn. If conn does not implement the required interface, the error names
	// this interface. NewClient does not use the connection. You can therefore
	// pass a typed nil to find out whether a target supports a workload.
	NewClient(conn io.Closer) (Client, error)
	Checks() ([]checker.Checker, error)
}

// Transactional marks workloads whose operations are transactions. For these
// workloads, systems promise isolation instead of linearizability.
type Transactional interface{ Transactional() }

// Preparer is implemented by workloads that need some data before their first
// operation, like accounts with money.
type Preparer interface {
	// Prepare creates the data over a connection that NewClient accepts.
	// Prepare may be called several times, even after a success.
	Prepare(ctx context.Context, conn io.Closer) error
}

// Client performs operations over one connection.
type Client interface {
	// Invoke makes one call and returns the value of its completion. If the value
	// is nil, the completion repeats the value of the invocation. An error that
	// proves that the call had no effect wraps history.ErrNotApplied. After any
	// other error the call may still take effect.
	Invoke(context.Context, gen.Op) (json.RawMessage, error)
}
