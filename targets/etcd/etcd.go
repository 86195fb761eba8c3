// Package etcd runs etcd 3.4 or later, with one to seven members.
package etcd

import (
	"maps"
	"slices"
	"time"

	"github.com/capstan-dev/capstan/internal/watchstream"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/internal/failover"
	"github.com/capstan-dev/capstan/workloads/lock"
)

// Target is etcd.
type Target struct{}

var _ targets.Target = Target{}

// Name implements targets.Target.
func (Target) Name() string { return "etcd" }

// Doc implements targets.Target.
func (Target) Doc() string { return "etcd, a replicated key-value store on Raft, in Docker" }

// These are the names of levels and their values.
const (
	levelRead  = "read"
	levelSync  = "fsync"
	levelBatch = "batch"

	readSerializable = "serializable"
	syncNever        = "unsafe-never"
)

// Topologies implements targets.Target.
func (Target) Topologies() []targets.Topology {
	faults := append(targets.NetworkFaults(), targets.ContainerFaults()...)
	faults = append(faults, "remove", "replace", "transfer", "upgrade")
	cluster := targets.Topology{
		Name: "cluster", Doc: "members that replicate by Raft; before 3.5, a member that comes back deposes the leader, as there is no pre-vote",
		Nodes: 3, Min: 1, Max: 7, Faults: faults, Conn: (*Conn)(nil), Claims: claims, Settings: scheme,
		DefaultFaults: failover.Faults(),
		Recovery:      failover.Timeout{Setting: "election-timeout", Unit: "ms", Usual: time.Second}.Recovery,
		Maintenance:   slices.Sorted(maps.Keys(tasks())), Thresholds: thresholds(),
		Levels: append(clientLevels(watchstream.Compaction), targets.Level{
			Name: levelSync, Doc: "always: a member syncs its log before it acknowledges; unsafe-never: --unsafe-no-fsync",
			Values: []string{"always", syncNever},
		}, targets.Level{
			Name: levelBatch, Doc: "how long a member collects changes before it writes them from its log to its database",
			Values: []string{"100ms", "10s"},
		}),
	}
	return []targets.Topology{cluster, targets.External(form().Example, 9, (*Conn)(nil), clientLevels()...)}
}

// clientLevels takes the parts of watches that only a cluster of our own can have, because they affect all keys.
func clientLevels(ownParts ...string) []targets.Level {
	return []targets.Level{
		{
			Name: levelRead, Doc: "linearizable: a read asks a quorum; serializable: the member answers from its own copy",
			Values: []string{"linearizable", readSerializable}, OfClients: true,
		},
		{
			Name: lock.Fencing, Doc: "whether the data that a lock protects is read and written with the lock's creation revision as a fencing token",
			Values: []string{lock.NoFencing, lock.FencingToken}, OfClients: true,
		},
		{
			Name: watchstream.Level, Default: watchstream.Puts, Workload: "watch", OfClients: true,
			Doc: "what the clients of the workload watch do besides puts: txns change several keys, progress asks for notices, " +
				"moves resume on other members, slow watchers rest for seconds",
			Parts: append([]string{
				watchstream.Puts, watchstream.Deletes, watchstream.Txns, watchstream.Progress, watchstream.Moves, watchstream.Slow,
			}, ownParts...),
		},
	}
}
