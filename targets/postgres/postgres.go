// Package postgres runs PostgreSQL. The topologies are a single server, a
// primary with two asynchronous or synchronous standbys, and a cluster under
// Patroni. Only Patroni has automatic failover. In the other topologies n1 is
// the primary until the fault `transfer` promotes another node, as an operator
// would.
package postgres

import (
	"maps"
	"slices"

	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/internal/failover"
	"github.com/capstan-dev/capstan/targets/internal/pgclient"
	"github.com/capstan-dev/capstan/targets/internal/sqltables"
)

// Target is PostgreSQL.
type Target struct{}

var _ targets.Target = Target{}

// Name implements targets.Target.
func (Target) Name() string { return "postgres" }

// Doc implements targets.Target.
func (Target) Doc() string { return "PostgreSQL with streaming replication, in Docker" }

// These are the names of levels and their values.
const (
	levelRead      = pgclient.LevelRead
	levelCommit    = pgclient.LevelCommit
	levelIsolation = pgclient.LevelIsolation
	levelStandbys  = "synchronous_standby_names"

	readPrimary = pgclient.ReadPrimary
	readReplica = pgclient.ReadReplica
)

// Topologies implements targets.Target.
func (Target) Topologies() []targets.Topology {
	faults := append(targets.NetworkFaults(), targets.ContainerFaults()...)
	faults = append(faults, "remove", "replace", "upgrade", "transfer")
	all := []targets.Topology{
		{
			Name: "async", Doc: "a primary with asynchronous streaming standbys",
			Nodes: 3, Min: 2, Max: 8, Faults: faults, Conn: (*Conn)(nil), Claims: claims, Settings: scheme,
			DefaultFaults: failover.Faults(),
			Levels:        levels(pgclient.Reads(readPrimary, readReplica), commit()),
		},
		{
			Name: "sync", Doc: "a primary that waits for its streaming standbys at each commit",
			Nodes: 3, Min: 2, Max: 8, Faults: faults, Conn: (*Conn)(nil), Claims: claims, Settings: scheme,
			DefaultFaults: failover.Faults(),
			Levels:        levels(pgclient.Reads(readPrimary, readReplica), commit(), standbys()),
		},
		patroniTopology(),
		{
			Name: "single", Doc: "one node",
			Nodes: 1, Min: 1, Max: 1, Faults: append(targets.ContainerFaults(), "upgrade"), Conn: (*Conn)(nil), Claims: claims, Settings: scheme,
			Levels: levels(pgclient.Reads(readPrimary), commit()),
		},
		targets.External(form().Example, 9, (*Conn)(nil), levels(pgclient.Reads(readPrimary, readReplica), commit().Optional())...),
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

// levels returns the levels of one topology, and the levels of
// transactions.
func levels(own ...targets.Level) []targets.Level {
	return append(append(own, pgclient.Isolation()), append(sqltables.Levels(), pgclient.Forms().Level())...)
}

func commit() targets.Level {
	return targets.Level{
		Name: levelCommit, Doc: "when a commit is acknowledged (synchronous_commit); without synchronous standbys, all values except off mean on",
		Values: []string{"on", "off", "local", "remote_write", "remote_apply"},
	}
}

func standbys() targets.Level {
	return targets.Level{
		Name: levelStandbys, Doc: "which standbys a commit waits for",
		Values: []string{"any-1", "first-1", "all"},
	}
}
