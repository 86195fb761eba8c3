package cassandra

import (
	"context"
	"fmt"
	"sync"
	"time"

	gocql "github.com/apache/cassandra-gocql-driver/v2"

	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/deploy"
	"github.com/capstan-dev/capstan/targets/internal/cqlclient"
)

// everywhere is the name of a keyspace whose rows are on every
// node.
const everywhere = "capstan_everywhere"

// Ready implements targets.System. Ready creates the workloads' tables if they
// are missing. Then Ready waits until every node answers, knows all other
// nodes, and has the same schema. A write through any node must also arrive on
// all nodes.
func (s *system) Ready(ctx context.Context) error {
	if err := s.Await(ctx, s.checkReady); err != nil {
		return err
	}
	if s.Spec.Levels[levelRepair] == "none" && s.oldProtocol.Load() {
		return &targets.LacksError{Field: "level." + levelRepair, Values: []string{"none"}, Why: "this release of Cassandra always repairs"}
	}
	if s.Spec.Levels[levelPaxos] == "v2" && !s.knowsSetting(ctx, paxosVariant) {
		return &targets.LacksError{Field: "level." + levelPaxos, Values: []string{"v2"}, Why: "this release of Cassandra has only one Paxos"}
	}
	return nil
}

// checkReady returns an error if the cluster is not ready at this moment.
func (s *system) checkReady(ctx context.Context) error {
	first := s.Cluster().Nodes[0]
	if err := s.forEachNode(ctx, s.checkNode); err != nil {
		return err
	}
	schema, err := s.makeTables(ctx, first)
	if err != nil {
		return deploy.NotReady(first, err)
	}
	return s.forEachNode(ctx, func(ctx context.Context, ses *cqlclient.Session, node string) error {
		return checkWrites(ctx, ses, node, schema)
	})
}

// forEachNode calls the function `ask` for all nodes in parallel. If some of
// the calls fail, forEachNode returns the error of the first of these nodes.
func (s *system) forEachNode(ctx context.Context, ask func(context.Context, *cqlclient.Session, string) error) error {
	nodes := s.Cluster().Nodes
	errs := make([]error, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		wg.Go(func() { errs[i] = s.withSession(ctx, n, ask) })
	}
	wg.Wait()
	for i, err := range errs {
		if err != nil {
			return deploy.NotReady(nodes[i], err)
		}
	}
	return nil
}

// withSession opens a session with one node, and passes it to the function
// `ask`.
func (s *system) withSession(ctx context.Context, node string, ask func(context.Context, *cqlclient.Session, string) error) error {
	ctx, cancel := context.WithTimeout(ctx, deploy.AskTimeout)
	defer cancel()
	ses, err := s.connect(ctx, node)
	if err != nil {
		return err
	}
	defer ses.Close()
	return ask(ctx, ses, node)
}

// checkNode returns an error if a node does not know all other nodes.
func (s *system) checkNode(ctx context.Context, ses *cqlclient.Session, _ string) error {
	version, peers := "", 0
	if err := ses.Query("SELECT release_version FROM system.local").Consistency(gocql.One).ScanContext(ctx, &version); err != nil {
		return err
	}
	if err := ses.Query("SELECT count(*) FROM system.peers").Consistency(gocql.One).ScanContext(ctx, &peers); err != nil {
		return err
	}
	s.SetVersion("cassandra", version)
	if want := len(s.Cluster().Nodes) - 1; peers != want {
		return fmt.Errorf("knows %d of %d peers", peers, want)
	}
	return nil
}

// tables returns the statements that create the run's keyspace,
// and the tables of the workloads in it.
func (s *system) tables(r ring) []string {
	with := " WITH read_repair = 'BLOCKING'"
	if s.oldProtocol.Load() { // the option is as new as the protocol
		with = ""
	} else if s.Spec.Levels[levelRepair] == "none" {
		with = " WITH read_repair = 'NONE'"
	}
	all := []string{"CREATE KEYSPACE IF NOT EXISTS " + s.keyspace + " WITH replication = " + r.replication(replicas)}
	for _, t := range []string{
		"registers (k int PRIMARY KEY, v int)",
		"elements (k int, v int, PRIMARY KEY (k, v))",
		"sets (k int PRIMARY KEY, v set<int>)",
		"counters (k int PRIMARY KEY, n counter)",
		"cells (p int, k int, version int, v frozen<list<int>>, PRIMARY KEY (p, k))",
	} {
		all = append(all, "CREATE TABLE IF NOT EXISTS "+s.keyspace+"."+t+with)
	}
	return all
}

const schemaTimeout = 30 * time.Second

// makeTables creates missing tables through one node, which informs the other
// nodes. The result is the version of the schema that contains all tables.
func (s *system) makeTables(ctx context.Context, node string) (version gocql.UUID, err error) {
	ctx, cancel := context.WithTimeout(ctx, schemaTimeout)
	defer cancel()
	ses, err := s.connect(ctx, node)
	if err != nil {
		return version, err
	}
	defer ses.Close()
	if s.hasTables(ctx, ses) != nil {
		err = execAll(ctx, ses, append([]string{
			"CREATE KEYSPACE IF NOT EXISTS " + everywhere + " WITH replication = " + s.ring.replication(len(s.ring.names)),
			"CREATE TABLE IF NOT EXISTS " + everywhere + ".asked (node text PRIMARY KEY, at timestamp)",
		}, s.tables(s.ring)...))
	}
	if err != nil {
		return version, err
	}
	return schemaVersion(ctx, ses)
}

// schemaVersion returns the version of the schema that a node uses. Nodes with
// the same tables have the same version. A node first stores a new table, then
// opens it, and then changes the version.
func schemaVersion(ctx context.Context, ses *cqlclient.Session) (version gocql.UUID, err error) {
	err = ses.Query("SELECT schema_version FROM system.local").Consistency(gocql.One).ScanContext(ctx, &version)
	return version, err
}

func execAll(ctx context.Context, ses *cqlclient.Session, statements []string) error {
	for _, cql := range statements {
		if err := ses.Query(cql).ExecContext(ctx); err != nil {
			return fmt.Errorf("make tables: %w", err)
		}
	}
	return nil
}

// hasTables returns an error unless a node has the tables of the workloads.
func (s *system) hasTables(ctx context.Context, ses *cqlclient.Session) error {
	n := 0
	err := ses.Query("SELECT count(*) FROM system_schema.tables WHERE keyspace_name = ?", s.keyspace).
		Consistency(gocql.One).ScanContext(ctx, &n)
	if err == nil && n != len(s.tables(s.ring))-1 {
		err = deploy.ErrNoPlace
	}
	return err
}

// checkWrites returns an error unless a node uses this version of the schema
// and a write through the node arrives on all nodes.
func checkWrites(ctx context.Context, ses *cqlclient.Session, node string, schema gocql.UUID) error {
	version, err := schemaVersion(ctx, ses)
	if err != nil {
		return err
	}
	if version != schema {
		return deploy.ErrNoPlace
	}
	return ses.Query("INSERT INTO "+everywhere+".asked (node, at) VALUES (?, ?)", node, time.Now()).
		Consistency(gocql.All).ExecContext(ctx)
}

// nodeTime asks a node for its time. The answer is in milliseconds.
func (s *system) nodeTime(ctx context.Context, node string) (t time.Time, err error) {
	err = s.withSession(ctx, node, func(ctx context.Context, ses *cqlclient.Session, _ string) error {
		return ses.Query("SELECT toTimestamp(now()) FROM system.local").Consistency(gocql.One).ScanContext(ctx, &t)
	})
	return t, err
}
