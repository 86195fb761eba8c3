package riak

import (
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/internal/promise"
)

// claims returns what the documentation promises.
func claims(spec targets.Spec) targets.Claims { return promises().Claims(spec) }

// promises returns the promises of buckets with and without
// consensus. Without consensus, no quorum makes reads fresh, because other nodes
// replace the nodes that are down.
func promises() promise.Table {
	return promise.Table{
		Operations: []promise.Row{
			{At: "resolve=strong", Model: "linearizable", Source: `Riak KV documentation, "Strong Consistency"`,
				Says: "Operations on a single key are linearizable. But this is an experimental feature, which is not supported commercially and not ready for production."},
			{Source: `Riak KV documentation, "Eventual Consistency"`, Says: "Replicas converge; until then a read may be stale."},
		},
		Losses: []promise.Loss{
			{Faults: []string{"crash"}, Source: `Riak KV documentation, "Bitcask"`, Says: "By default, a crash of the operating system may lose the last writes."},
		},
	}
}
