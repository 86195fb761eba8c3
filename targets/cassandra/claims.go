package cassandra

import (
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/internal/promise"
)

// These constants name the chapters that contain the promises.
const (
	guarantees = `Cassandra documentation, "Guarantees"`
	dynamo     = `Cassandra documentation, "Dynamo", "Picking Consistency Levels"`
	readRepair = `Cassandra documentation, "Read repair"`
	functions  = `Cassandra documentation, "Functions"`
	commitLog  = `Cassandra documentation, "Storage Engine"`
)

// claims returns what the documentation promises.
func claims(spec targets.Spec) targets.Claims { return promises().Claims(spec) }

// promises returns the promises for the topologies that capstan
// starts. Only lightweight transactions are linearizable. Sets and counters
// never use them. A batch of conditions and writes in one partition is one
// lightweight transaction. If a transaction reads at a serial level, and then
// writes under the condition that nothing has changed, it is strictly
// serializable.
func promises() promise.Table {
	const overlap = "A read sees every acknowledged write if both wait for overlapping sets of replicas."
	converge := promise.Row{Source: guarantees, Says: "Of plain reads and writes it is promised that replicas converge."}
	return promise.Table{
		Operations: []promise.Row{
			{Workloads: "ids", Model: "linearizable", Source: functions, Ends: targets.ClockFaults(), Says: "Each id from the function now is unique."},
			{Workloads: "set counter", At: "read_repair=none", Source: readRepair, Says: "Without read repair, a read may miss what an earlier read has returned."},
			{Workloads: "set counter", If: quorumsOverlap, Model: "regular", Source: dynamo, Says: overlap + " Sets and counters do not use lightweight transactions."},
			{If: allSerial, Model: "linearizable", Source: guarantees, Says: "Lightweight transactions are linearizable."},
			{At: "cas=refused timestamps=client", If: quorumsOverlap, Model: "regular", Source: dynamo, Says: overlap},
			converge,
		},
		Transactions: []promise.Row{
			{If: allSerial, Model: "strict-serializable", Source: guarantees, Says: "Lightweight transactions are linearizable, even if they write several rows of a partition."},
			converge,
		},
		Losses: []promise.Loss{
			{At: "commitlog_sync=periodic", Faults: targets.DeadlyFaults(), Source: commitLog, Says: "With commitlog_sync=periodic, a server that dies may lose its last writes."},
		},
	}
}

// allSerial returns true if all reads and writes of registers and lists are
// lightweight transactions. With LOCAL_SERIAL, the documentation promises
// linearizability only within one datacenter.
func allSerial(spec targets.Spec) bool {
	read, write := spec.Levels[levelRead], spec.Levels[levelWrite]
	return read == serial && write == serial || len(newRing(spec).dcs) == 1 && isSerial(read) && isSerial(write)
}

func quorumsOverlap(spec targets.Spec) bool {
	return newRing(spec).levelsOverlap(spec.Levels[levelRead], spec.Levels[levelWrite])
}
