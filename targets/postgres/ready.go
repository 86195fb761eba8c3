package postgres

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/targets/deploy"
	"github.com/capstan-dev/capstan/targets/internal/pgclient"
	"github.com/capstan-dev/capstan/targets/internal/sqltables"
)

// Ready implements targets.System. Ready waits until every node answers a query
// and has the workloads' tables. All standbys must also stream from the
// primary, and have replayed the data that the primary had when Ready asked it.
// Ready creates missing tables. After a transfer of the primary's role, Ready
// also restarts nodes that no longer follow the primary.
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
	primary, err := s.findPrimary(ctx)
	if err != nil {
		return err
	}
	c, err := s.Open(ctx, primary, 0)
	if err != nil {
		return err
	}
	return errors.Join(c.(*Conn).PrepareForms(ctx), c.Close())
}

func (s *system) findPrimary(ctx context.Context) (string, error) {
	all, err := s.primaries(ctx)
	if len(all) == 0 {
		return "", errors.Join(errors.New("no primary answers"), err)
	}
	return all[0], nil
}

func (s *system) await(ctx context.Context) error {
	if s.Spec.Topology == patroni {
		return s.Await(ctx, s.checkPatroni)
	}
	return s.Await(ctx, func(ctx context.Context) error {
		primary := s.primary.Node()
		if s.primary.Moved() {
			if err := s.promote(ctx, primary); err != nil { // this has no effect, unless an earlier transfer is incomplete
				return deploy.NotReady(primary, err)
			}
		}
		return s.checkStreams(ctx, primary, s.Members())
	})
}

// servers returns the nodes with PostgreSQL that were not removed.
func (s *system) servers() []string {
	members := s.Members()
	return slices.DeleteFunc(slices.Clone(s.Cluster().ServingNodes()), func(n string) bool { return !slices.Contains(members, n) })
}

// checkStreams returns an error unless all other nodes follow the primary at
// this moment.
func (s *system) checkStreams(ctx context.Context, primary string, names []string) error {
	lsn, streaming, err := s.askPrimary(ctx, primary, len(names)-1)
	if err != nil {
		return deploy.NotReady(primary, err)
	}
	for _, n := range names {
		switch {
		case n == primary:
			continue
		case !slices.Contains(streaming, n):
			return deploy.NotReady(n, errors.Join(errors.New("standby does not stream from the primary"), s.rejoin(ctx, n)))
		}
		if err := s.askStandby(ctx, n, lsn); err != nil {
			return deploy.NotReady(n, errors.Join(err, s.writeLogRecord(ctx, primary)))
		}
	}
	return nil
}

// askPrimary returns the position of the primary's log, and the standbys that
// stream from the primary. As soon as all standbys stream, askPrimary creates
// the tables. Earlier, a commit could wait for one standby while another one is
// still being copied. The copy would not show this commit until the primary
// logs its running transactions again.
func (s *system) askPrimary(ctx context.Context, node string, standbys int) (lsn string, streaming []string, err error) {
	err = s.withSession(ctx, node, func(ctx context.Context, c *pgclient.Session) error {
		position := "pg_current_wal_lsn()"
		if standbys == 0 { // old releases have another name for it
			position = "''"
		}
		row, err := c.Row(ctx, `SELECT current_setting('server_version'), `+position+`,
			(SELECT coalesce(string_agg(application_name, ','), '') FROM pg_stat_replication WHERE state = 'streaming' AND application_name <> 'pg_basebackup'),
			`+pgclient.HasTables+`, current_setting('default_transaction_read_only')`)
		if err != nil {
			return err
		}
		if row[4] == "on" { // an earlier transfer has failed and could not undo this setting
			return errors.Join(errors.New("it takes no writes"), changeSetting(ctx, c, "ALTER SYSTEM RESET default_transaction_read_only"))
		}
		s.SetVersion("postgres", row[0])
		lsn, streaming = row[1], strings.FieldsFunc(row[2], func(r rune) bool { return r == ',' })
		if row[3] != "t" && len(streaming) >= standbys {
			sql := pgclient.MakeTables
			if s.schema != "" {
				sql = "CREATE SCHEMA IF NOT EXISTS " + s.schema + ";" + sql
			}
			_, err = c.Script(ctx, sql)
		}
		return err
	})
	return lsn, streaming, err
}

// withSession calls f with a new connection to a node.
func (s *system) withSession(ctx context.Context, node string, f func(context.Context, *pgclient.Session) error) error {
	return s.withSessionFor(ctx, deploy.AskTimeout, node, f)
}

// withSessionFor does the same as withSession, but with the given time limit.
func (s *system) withSessionFor(ctx context.Context, limit time.Duration, node string, f func(context.Context, *pgclient.Session) error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	c, err := s.connect(ctx, node, "capstan-ready")
	if err != nil {
		return err
	}
	defer c.Close(ctx)
	return f(ctx, c)
}

func (s *system) askStandby(ctx context.Context, node, lsn string) error {
	row, err := s.query(ctx, node, "capstan-ready", `SELECT coalesce(pg_last_wal_replay_lsn() >= $1::pg_lsn, false),
		`+pgclient.HasTables, lsn)
	switch {
	case err != nil:
		return err
	case row[0] != "t":
		return errors.New("standby is behind the primary")
	case row[1] != "t":
		return errors.New("tables have not arrived")
	}
	return nil
}

// writeLogRecord makes an idle primary write a log record. After a base backup,
// the primary's position is at the start of an empty segment of the log. A
// standby reaches that position only with the next record, which may otherwise
// take 15 s.
func (s *system) writeLogRecord(ctx context.Context, primary string) error {
	_, err := s.query(ctx, primary, "capstan-ready", "SELECT pg_create_restore_point('capstan')")
	return err
}

// primaries returns the nodes that believe that they are primary.
// Nodes that do not answer are left out.
func (s *system) primaries(ctx context.Context) ([]string, error) {
	return s.FindNodes(ctx, s.servers(), s.isPrimary)
}

func (s *system) isPrimary(ctx context.Context, node string) bool {
	c, err := s.connect(ctx, node, "capstan-primaries")
	if err != nil {
		return false
	}
	defer c.Close(ctx)
	row, err := c.Row(ctx, "SELECT pg_is_in_recovery()")
	return err == nil && row[0] == "f"
}
