package dynamodb

import (
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/internal/promise"
)

// These constants name the chapters that contain the promises.
const (
	reading    = `Amazon DynamoDB Developer Guide, "DynamoDB read consistency"`
	isolating  = `Amazon DynamoDB Developer Guide, "DynamoDB transactions: how it works"`
	localUsage = `Amazon DynamoDB Developer Guide, "DynamoDB local usage notes"`
	alternator = `ScyllaDB documentation, "Alternator: DynamoDB API in ScyllaDB"`
	scyllaLog  = `ScyllaDB documentation, "commitlog_sync"`
)

// claims returns what the documentation promises.
func claims(spec targets.Spec) targets.Claims { return promises().Claims(spec) }

// promises returns the promises of all systems with this API.
// Amazon's guide is only about Amazon's own endpoints. Our transactions read
// with TransactGetItems, and then write with TransactWriteItems, under the
// condition that nothing has changed since the read.
func promises() promise.Table {
	others := []promise.Row{
		{At: "topology=local", Source: localUsage, Says: "In DynamoDB Local, reads are eventually consistent, although most of them appear to be strongly consistent."},
		{At: "topology=external", If: isForeign, Says: "Amazon's guide is only about Amazon's own endpoints. State the promise of another system with --level claim=MODEL."},
		{At: "topology=alternator read=eventual", Source: alternator, Says: "An eventually consistent read asks only one replica, and may be stale."},
		{At: "read=eventual", Source: reading, Says: "An eventually consistent read may be stale."},
	}
	return promise.Table{
		Operations: append(others[:4:4],
			promise.Row{At: "topology=alternator", Model: "regular", Source: alternator, Ends: targets.ClockFaults(),
				Says: "Strongly consistent reads and all writes wait for a quorum. The nodes give each write a time, so wrong clocks end this promise."},
			promise.Row{Workloads: "set", At: "set=items", Model: "regular", Source: isolating, Says: "A query reads each item by itself, and not all items at the same moment."},
			promise.Row{Model: "linearizable", Source: reading, Says: "A strongly consistent read reflects all successful writes before it."}),
		Transactions: append(others[:4:4],
			promise.Row{At: "topology=alternator", Source: alternator, Says: "Alternator has no transactions."},
			promise.Row{Model: "serializable", Source: isolating, Says: "Transactional reads and writes are serializable."}),
		Losses: []promise.Loss{
			{At: "topology=external", Says: "Only Amazon's own endpoints promise this."},
			{At: "topology=alternator", Faults: targets.DeadlyFaults(), Source: scyllaLog, Says: "A server that dies may lose its last writes, because it syncs its log only every 10 s."},
		},
	}
}

// isForeign returns true if the endpoint does not belong to Amazon.
func isForeign(spec targets.Spec) bool {
	return len(spec.Endpoints) > 0 && !isAmazon(spec.Endpoints[0])
}
