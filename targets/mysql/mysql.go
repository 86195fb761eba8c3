// Package mysql runs MariaDB or MySQL. The
// topologies are a single server, a primary with asynchronous or
// semi-synchronous replicas, and MariaDB's Galera cluster, in which every node
// accepts writes. Replication has no automatic failover, so an operator must
// promote a replica.
package mysql

import (
	"maps"
	"slices"

	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/internal/failover"
	"github.com/capstan-dev/capstan/targets/internal/myclient"
	"github.com/capstan-dev/capstan/targets/internal/sqltables"
)

// Target is MariaDB or MySQL.
type Target struct{}

var (
	_ targets.Target = Target{}
	_ targets.Images = Target{}
)

// Name implements targets.Target.
func (Target) Name() string { return "mysql" }

// Doc implements targets.Target.
func (Target) Doc() string { return "MariaDB or MySQL, replicated or as a Galera cluster, in Docker" }

// These are the names of topologies, of levels and of their values.
const (
	single   = "single"
	async    = "async"
	semisync = "semisync"
	galera   = "galera"
	external = "external"

	levelServer   = "server"
	levelFlush    = "innodb_flush_log_at_trx_commit"
	levelWait     = "wait_point"
	levelTimeout  = "timeout"
	levelSyncWait = "wsrep_sync_wait"
	levelEviction = "eviction"
)

// Topologies implements targets.Target.
func (Target) Topologies() []targets.Topology {
	alone := append(targets.ContainerFaults(), "upgrade")
	many := append(targets.NetworkFaults(), targets.ContainerFaults()...)
	many = append(many, "remove", "replace", "upgrade")
	replicated := append(many[:len(many):len(many)], "transfer")
	all := []targets.Topology{
		{
			Name: async, Doc: "a primary with asynchronous replicas",
			Nodes: 3, Min: 2, Max: 6, Faults: replicated, Conn: (*Conn)(nil), Claims: claims, Settings: scheme,
			DefaultFaults: failover.Faults(),
			Levels:        levels(server(), myclient.Reads()),
		},
		{
			Name: semisync, Doc: "a primary that waits until a replica has received each transaction, up to a time-out",
			Nodes: 3, Min: 2, Max: 6, Faults: replicated, Conn: (*Conn)(nil), Claims: claims, Settings: scheme,
			DefaultFaults: failover.Faults(),
			Levels:        levels(server(), myclient.Reads(), waitPoint(), waitTimeout()),
		},
		{
			Name: galera, Doc: "a Galera cluster: every node accepts writes, and the nodes agree on each commit",
			Nodes: 3, Min: 3, Max: 7, Faults: many, Conn: (*Conn)(nil), Claims: claims, Settings: scheme,
			DefaultFaults: []string{"partition"}, Recovery: galeraRecovery,
			Levels: levels(syncWait(), eviction()),
		},
		{
			Name: single, Doc: "one node",
			Nodes: 1, Min: 1, Max: 1, Faults: alone, Conn: (*Conn)(nil), Claims: claims, Settings: scheme,
			Levels: levels(server()),
		},
		targets.External(myclient.Form().Example, 9, (*Conn)(nil),
			append([]targets.Level{myclient.Reads(), myclient.Isolation(), syncWait().Optional()}, tableLevels()...)...),
	}
	for i := range all {
		t := &all[i]
		t.Maintenance = slices.Sorted(maps.Keys(tasks(t.External)))
		if !t.External {
			t.Thresholds = thresholds()
		}
	}
	return all
}

// levels returns the levels of one topology together with the
// common levels.
func levels(own ...targets.Level) []targets.Level {
	all := append(own, myclient.Isolation(),
		targets.Level{
			Name: levelFlush, Doc: "where a commit is when it is acknowledged; 1: on disk; 2: in the operating system's cache; 0: in the server's memory, written once a second",
			Values: []string{"1", "0", "2"},
		},
	)
	return append(all, tableLevels()...)
}

func tableLevels() []targets.Level { return append(sqltables.Levels(), myclient.Forms().Level()) }

func server() targets.Level {
	return targets.Level{
		Name: levelServer, Doc: "which server to use; by default the one that has the release of --version",
		Values: []string{mariaDB, mySQL}, OfVersion: serverOf, Fixed: true,
	}
}

func waitPoint() targets.Level {
	return targets.Level{
		Name: levelWait, Doc: "whether the primary waits for a replica before it commits, so that no client sees data that may be lost, or afterwards",
		Values: []string{"after-sync", "after-commit"},
	}
}

func waitTimeout() targets.Level {
	return targets.Level{
		Name: levelTimeout, Doc: "how long the primary waits for a replica before it silently continues without one",
		Values: []string{"10s", "1s", "never"},
	}
}

func syncWait() targets.Level {
	return targets.Level{
		Name: levelSyncWait, Doc: "which statements wait until their node of a Galera cluster has applied all earlier commits; 0: none; 1: reads; 3: also updates; 7: also inserts",
		Values: []string{"0", "1", "3", "7"},
	}
}

func eviction() targets.Level {
	return targets.Level{
		Name: levelEviction, Doc: "how soon a silent node is removed from the cluster: after about 5 s, as by Galera's defaults, or after 1.5 s",
		Values: []string{"default", "fast"},
	}
}
