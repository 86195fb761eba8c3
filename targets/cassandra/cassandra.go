// Package cassandra runs Apache Cassandra, a ring of nodes without a leader, in
// one or two datacenters. Each node accepts requests and waits for as many
// replicas as the request's consistency level requires.
package cassandra

import (
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/internal/cqlclient"
)

// Target is Cassandra.
type Target struct{}

var (
	_ targets.Target = Target{}
	_ targets.Images = Target{}
)

// Name implements targets.Target.
func (Target) Name() string { return "cassandra" }

// Doc implements targets.Target.
func (Target) Doc() string {
	return "Apache Cassandra 5, leaderless with tunable consistency, in Docker"
}

// These are the names of levels, and of the level values that the code needs.
const (
	levelRead       = "read"
	levelWrite      = "write"
	levelCAS        = "cas"
	levelTimestamps = "timestamps"
	levelSet        = "set"
	levelHints      = "hinted_handoff"
	levelRepair     = "read_repair"
	levelPaxos      = "paxos"
	levelCommitlog  = "commitlog_sync"

	serial      = "SERIAL"
	localSerial = "LOCAL_SERIAL"

	casRefused = "refused"
	casClient  = "rmw"
)

const repair = `Hints are best effort, and only a repair makes all replicas agree (Cassandra documentation, "Repair").`

// Topologies implements targets.Target.
func (Target) Topologies() []targets.Topology {
	faults := append(targets.NetworkFaults(), targets.ContainerFaults()...)
	faults = append(faults, "upgrade")
	topology := func(name, doc string, nodes, least, most int) targets.Topology {
		return targets.Topology{
			Name: name, Doc: doc, Nodes: nodes, Min: least, Max: most,
			Faults: faults, Conn: (*Conn)(nil), Claims: claims, Settings: scheme, Levels: append(clientLevels(), serverLevels()...),
			Maintenance: taskNames(), Thresholds: thresholds(),
			Recovery: func(targets.Spec) targets.Recovery { return targets.Recovery{Repair: repair} },
		}
	}
	return []targets.Topology{
		topology("rf3", "three nodes that all hold everything", 3, 3, 3),
		topology("five", "a ring in which three of the nodes hold each row", 5, 4, 8),
		topology("dcs", "two datacenters of up to three replicas each; the first half of the nodes is dc1", 6, 2, 8),
		targets.External(cqlclient.Form().Example, 9, (*Conn)(nil), clientLevels()...),
	}
}

// clientLevels returns the levels of all topologies. By default registers are
// only read and written by lightweight transactions. Cassandra promises
// linearizability only for these transactions, and only they offer a
// compare-and-set.
func clientLevels() []targets.Level {
	levels := []targets.Level{
		{Name: levelRead, Doc: "consistency level of reads; the serial ones read registers and lists by Paxos, and all else at QUORUM or LOCAL_QUORUM",
			Values: []string{serial, localSerial, "ONE", "TWO", "QUORUM", "LOCAL_ONE", "LOCAL_QUORUM", "EACH_QUORUM", "ALL"}},
		{Name: levelWrite, Doc: "consistency level of writes; the serial ones write registers and lists by lightweight transactions, and all else at QUORUM or LOCAL_QUORUM",
			Values: []string{serial, localSerial, "ANY", "ONE", "TWO", "QUORUM", "LOCAL_ONE", "LOCAL_QUORUM", "EACH_QUORUM", "ALL"}},
		{Name: levelCAS, Doc: "a compare-and-set where write is not serial: refused, as plain writes have no condition; rmw: the client reads, compares and writes back, the last writer wins; lwt: a lightweight transaction among plain writes",
			Values: []string{casRefused, casClient, "lwt"}},
		{Name: levelTimestamps, Doc: "whose clock orders plain writes: the client's or that of the node that takes the request",
			Values: []string{"client", "server"}},
		{Name: levelSet, Doc: "a set is a column of a collection type, or a row for each element",
			Values: []string{"rows", "collection"}},
		{Name: levelRepair, Doc: "whether a read that finds replicas differ repairs them before it answers", Values: []string{"blocking", "none"}},
	}
	for i := range levels {
		levels[i].OfClients = true // read_repair belongs to the tables of a run
	}
	return levels
}

// serverLevels returns the levels that are only possible if capstan starts the
// servers.
func serverLevels() []targets.Level {
	return []targets.Level{
		{Name: levelHints, Doc: "whether nodes keep writes for replicas that are down", Values: []string{"on", "off"}},
		{Name: levelPaxos, Doc: "the variant of Paxos of lightweight transactions", Values: []string{"v1", "v2"}},
		{Name: levelCommitlog, Doc: "when a node acknowledges a write: before (periodic) or after (batch) its commit log is on the disk", Values: []string{"periodic", "batch"}},
	}
}
