// Package redis runs Redis. The topologies are a single server, replicas under
// Sentinel, a Redis Cluster, and the independent servers of the Redlock
// algorithm.
package redis

import (
	"time"

	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/internal/failover"
	"github.com/capstan-dev/capstan/workloads/lock"
)

// Target is Redis.
type Target struct{}

var _ targets.Target = Target{}

// Name implements targets.Target.
func (Target) Name() string { return "redis" }

// Doc implements targets.Target.
func (Target) Doc() string { return "Redis, a data structure store, in Docker" }

// These are the names of topologies, of levels and of their values.
const (
	single   = "single"
	sentinel = "sentinel"
	sharded  = "cluster"
	redlock  = "redlock"
	external = "external"

	levelRead = "read"
	levelWait = "wait"
	levelMin  = "min-replicas-to-write"
	levelSync = "appendfsync"
	levelAOF  = "appendonly"

	readReplica = "replica"
)

// Topologies implements targets.Target.
func (Target) Topologies() []targets.Topology {
	alone := append(targets.ContainerFaults(), "upgrade")
	several := append(targets.NetworkFaults(), alone...)
	replicated := append([]string{"transfer"}, several...)
	return []targets.Topology{
		{
			Name: sentinel, Doc: "a primary with asynchronous replicas, and three sentinels s1 to s3 for automatic failover",
			Nodes: 3, Min: 2, Max: 5, Faults: replicated, Conn: (*Conn)(nil), Claims: claims, Settings: scheme,
			Maintenance: taskNames(), Thresholds: thresholds(),
			DefaultFaults: failover.Faults(),
			Recovery:      failover.Timeout{Setting: "down-after-milliseconds", Unit: "ms", Usual: 2 * time.Second}.Recovery,
			Levels:        []targets.Level{reads(), waits("0", "1", "2"), minReplicas(), fsync(), fencing()},
		},
		{
			Name: sharded, Doc: "Redis Cluster with three shards of two nodes; a hash tag puts all keys into the shard of n1 and n4, which clients connect to; the other nodes only vote",
			Nodes: 6, Min: 6, Max: 6, Faults: replicated, Conn: (*Conn)(nil), Claims: claims, Settings: scheme,
			Maintenance: taskNames(), Thresholds: thresholds(),
			DefaultFaults: failover.Faults(),
			Recovery:      failover.Timeout{Setting: "cluster-node-timeout", Unit: "ms", Usual: 2 * time.Second}.Recovery,
			Levels:        []targets.Level{reads(), waits("0", "1"), minReplicas(), fsync(), fencing()},
		},
		{
			Name: single, Doc: "one server",
			Nodes: 1, Min: 1, Max: 1, Faults: alone, Conn: (*Conn)(nil), Claims: claims, Settings: scheme,
			Maintenance: taskNames(), Thresholds: thresholds(),
			Levels: []targets.Level{fsync(), fencing()},
		},
		{
			Name: redlock, Doc: "independent lock servers, of which a majority grants a lock, and the node store with the data that the locks protect; each client connects to all",
			Nodes: 5, Min: 3, Max: 7, Faults: several, Conn: (*Redlock)(nil), Claims: claims, Settings: scheme,
			Maintenance: taskNames(), Thresholds: thresholds(),
			DefaultFaults: []string{"clients"}, // the servers do not talk to each other
			Levels: []targets.Level{
				{Name: levelAOF, Doc: "whether the lock servers keep a log on disk; without it, a restarted server has forgotten all locks", Values: []string{"yes", "no"}},
				fsync(), fencing(),
			},
		},
		targets.External(form().Example, 9, (*Conn)(nil), reads(), waits("0", "1", "2"), fencing()),
	}
}

func reads() targets.Level {
	return targets.Level{
		Name: levelRead, Doc: "primary: a replica refuses reads; replica: every node answers from its own copy",
		Values: []string{"primary", readReplica}, OfClients: true,
	}
}

func waits(values ...string) targets.Level {
	return targets.Level{
		Name: levelWait, Doc: "how many replicas a write waits for, by WAIT; if fewer confirm it within half a second, the outcome is unknown",
		Values: values, OfClients: true,
	}
}

func minReplicas() targets.Level {
	return targets.Level{
		Name: levelMin, Doc: "a primary refuses writes if it has heard from fewer replicas in the last 2 s",
		Values: []string{"0", "1"},
	}
}

func fsync() targets.Level {
	return targets.Level{
		Name: levelSync, Doc: "when the log is synced to disk: every second, before each answer, or when the kernel decides",
		Values: []string{"everysec", "always", "no"},
	}
}

func fencing() targets.Level {
	return targets.Level{
		Name: lock.Fencing, Doc: "whether the data that a lock protects is read and written with a fencing token",
		Values: []string{lock.NoFencing, lock.FencingToken}, OfClients: true,
	}
}
