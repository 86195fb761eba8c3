package mysql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/capstan-dev/capstan/targets/deploy"
	"github.com/capstan-dev/capstan/targets/internal/myclient"
	"github.com/capstan-dev/capstan/targets/internal/sqltables"
)

// Ready implements targets.System. Ready waits until every node answers and has
// the workloads' tables. All replicas must follow the primary, and must have
// the data that the primary had when Ready asked it. In a Galera cluster, all
// nodes must be synced members instead. Ready creates missing tables. If a node
// does not follow the primary, Ready changes this, even for a former primary.
func (s *system) Ready(ctx context.Context) error {
	if err := s.await(ctx); err != nil || s.prepared || s.Spec.Levels[sqltables.LevelForms] == "" {
		return err
	}
	if err := s.prepareForms(ctx); err != nil {
		return err
	}
	s.prepared = true
	return s.await(ctx)
}

func (s *system) prepareForms(ctx context.Context) error {
	node, err := s.findWriter(ctx, "")
	if err != nil {
		return err
	}
	c, err := s.Open(ctx, node, 0)
	if err != nil {
		return err
	}
	return errors.Join(c.(*Conn).PrepareForms(ctx), c.Close())
}

// findWriter returns a node that accepts writes, if possible the preferred one.
func (s *system) findWriter(ctx context.Context, preferred string) (string, error) {
	all, err := s.primaries(ctx)
	if len(all) == 0 {
		return "", errors.Join(errors.New("no node that accepts writes answers"), err)
	}
	return all[max(slices.Index(all, preferred), 0)], nil
}

func (s *system) await(ctx context.Context) error {
	if s.Spec.Topology == galera {
		return s.Await(ctx, s.checkGalera)
	}
	return s.Await(ctx, s.checkReady)
}

// checkReady returns an error if the nodes are not ready at this moment.
// checkReady first makes the replicas follow the primary, because the primary
// may have to wait for a replica when it creates tables.
func (s *system) checkReady(ctx context.Context) error {
	primary := s.primary.Node()
	if s.primary.Moved() {
		if err := s.promote(ctx, primary); err != nil { // this has no effect, unless an earlier transfer is incomplete
			return deploy.NotReady(primary, err)
		}
	}
	replicas := slices.DeleteFunc(s.Members(), func(n string) bool { return n == primary })
	for _, n := range replicas {
		if err := s.makeFollow(ctx, n, primary); err != nil {
			return deploy.NotReady(n, err)
		}
	}
	position, err := s.askPrimary(ctx, primary)
	if err != nil {
		return deploy.NotReady(primary, err)
	}
	for _, n := range replicas {
		if err := s.checkReplica(ctx, n, position); err != nil {
			return deploy.NotReady(n, err)
		}
	}
	return nil
}

// withSession calls f with a new connection to a node, with AskTimeout as the
// time limit.
func (s *system) withSession(ctx context.Context, node string, f func(context.Context, *myclient.Session) error) error {
	return s.withSessionFor(ctx, deploy.AskTimeout, node, f)
}

// withSessionFor does the same as withSession, but with the given time limit.
func (s *system) withSessionFor(ctx context.Context, d time.Duration, node string, f func(context.Context, *myclient.Session) error) error {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	ses, err := s.connect(ctx, node, admin, "")
	if err != nil {
		return err
	}
	return errors.Join(f(ctx, ses), ses.Close())
}

func (s *system) askPrimary(ctx context.Context, node string) (position string, err error) {
	err = s.withSession(ctx, node, func(ctx context.Context, ses *myclient.Session) error {
		row, err := ses.Row(ctx, "SELECT VERSION(), "+myclient.IsReplica+", ("+myclient.HasTables(s.database)+")")
		if err != nil {
			return err
		}
		s.SetVersion(s.server(), row[0])
		if row[1] != "0" {
			return errors.New("the primary is read-only")
		}
		if row[2] != "1" {
			if err := ses.Script(ctx, myclient.MakeTables(s.database)...); err != nil {
				return err
			}
		}
		if s.Spec.Topology == single {
			return nil
		}
		row, err = ses.Row(ctx, s.dialect.position)
		if err == nil {
			position = row[0]
		}
		return err
	})
	return position, err
}

// makeFollow makes a node follow the primary, unless the node already does. A
// former primary may have data that no other node has. Such a node starts again
// with an empty disk, and this data is lost.
func (s *system) makeFollow(ctx context.Context, node, primary string) error {
	var diverged error
	err := s.withSessionFor(ctx, tryTimeout, node, func(ctx context.Context, ses *myclient.Session) error {
		if err := ses.Script(ctx, "SET GLOBAL read_only = 1"); err != nil {
			return err
		}
		st, err := s.status(ctx, ses)
		switch {
		case err != nil:
			return err
		case st.of != primary:
			return s.followPrimary(ctx, ses, primary)
		case st.isBroken() && s.primary.Moved():
			diverged = errors.New(st.why)
		case st.io == "No" || st.sql == "No": // replication has stopped, and does not start again by itself
			return errors.Join(fmt.Errorf("it stopped: %s", st.why), s.followPrimary(ctx, ses, primary))
		case st.io != "Yes" || st.sql != "Yes":
			return fmt.Errorf("it does not follow the primary: receiving %s, applying %s %s", st.io, st.sql, st.why)
		}
		return nil
	})
	if diverged != nil {
		return errors.Join(fmt.Errorf("it has diverged and starts again with an empty disk: %w", diverged), s.restartEmpty(ctx, node))
	}
	return err
}

// checkReplica returns an error if a replica has not reached the primary's
// position.
func (s *system) checkReplica(ctx context.Context, node, position string) error {
	return s.withSession(ctx, node, func(ctx context.Context, ses *myclient.Session) error {
		row, err := ses.Row(ctx, s.dialect.caughtUp(position, 0.5))
		switch {
		case err != nil:
			return err
		case row[0] != "0":
			return errors.New("replica is behind the primary")
		}
		row, err = ses.Row(ctx, myclient.HasTables(s.database))
		if err == nil && row[0] != "1" {
			err = errors.New("tables have not arrived")
		}
		return err
	})
}

// status is a replica's report about its replication.
type status struct {
	of, io, sql  string // of is the node that the replica follows; io and sql tell whether the replica receives and applies data
	errno, sqlno string
	why          string
	// These are the positions in the primary's log up to which data was received
	// and applied.
	received, done [2]string
}

// hasApplied returns true if the replica has applied everything that it has
// received.
func (s status) hasApplied() bool { return s.received == s.done }

// isBroken returns true if replication will not continue by itself. Error 1236
// is the primary's answer to a replica that has data which the primary does not
// have.
func (s status) isBroken() bool { return s.errno == "1236" || s.sqlno != "0" && s.sqlno != "" }

func (s *system) status(ctx context.Context, ses *myclient.Session) (status, error) {
	columns, rows, err := ses.Query(ctx, s.dialect.status)
	if err != nil || len(rows) == 0 {
		return status{}, err
	}
	get := func(names ...string) string {
		for _, name := range names {
			if i := slices.Index(columns, name); i >= 0 {
				return rows[0][i]
			}
		}
		return ""
	}
	return status{
		of: get("Master_Host", "Source_Host"), io: get(s.dialect.io), sql: get(s.dialect.sql),
		errno: get("Last_IO_Errno"), sqlno: get("Last_SQL_Errno"), why: get("Last_IO_Error") + get("Last_SQL_Error"),
		received: [2]string{get("Master_Log_File", "Source_Log_File"), get("Read_Master_Log_Pos", "Read_Source_Log_Pos")},
		done:     [2]string{get("Relay_Master_Log_File", "Relay_Source_Log_File"), get("Exec_Master_Log_Pos", "Exec_Source_Log_Pos")},
	}, nil
}

func (s *system) followPrimary(ctx context.Context, ses *myclient.Session, primary string) error {
	return ses.Script(ctx, append(slices.Clone(s.dialect.forget), s.dialect.follow(primary)...)...)
}

// primaries returns the nodes that accept writes. Nodes that do
// not answer are left out.
func (s *system) primaries(ctx context.Context) ([]string, error) {
	return s.FindNodes(ctx, s.Members(), func(ctx context.Context, node string) bool {
		found := ""
		err := s.withSession(ctx, node, func(ctx context.Context, ses *myclient.Session) error {
			row, err := ses.Row(ctx, "SELECT "+myclient.IsReplica)
			if err == nil {
				found = row[0]
			}
			return err
		})
		return err == nil && found == "0"
	})
}

// nodeTime asks a node for its own time.
func (s *system) nodeTime(ctx context.Context, node string) (at time.Time, err error) {
	err = s.withSession(ctx, node, func(ctx context.Context, ses *myclient.Session) error {
		row, err := ses.Row(ctx, "SELECT CAST(UNIX_TIMESTAMP(SYSDATE(6)) * 1000000 AS SIGNED)")
		if err != nil {
			return err
		}
		micros, err := strconv.ParseInt(row[0], 10, 64)
		at = time.UnixMicro(micros)
		return err
	})
	return at, err
}
