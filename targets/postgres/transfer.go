package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/targets/deploy"
	"github.com/capstan-dev/capstan/targets/internal/pgclient"
)

// transfer makes another node the primary, as an operator does. If the old
// primary answers and the new primary receives data from it, transfer stops the
// writes until the new primary has all data, and then shuts the old primary
// down. If the old primary does not answer or does not send data, the new
// primary is promoted with the data that it has. When a dead old primary starts
// again, it copies the new primary. If the old primary is alive but
// unreachable, it remains a second primary until Ready restarts it.
func (s *system) transfer(ctx context.Context, to string) error {
	from := s.primary.Node()
	if from == to {
		return s.promote(ctx, to) // an earlier attempt may be incomplete
	}
	if row, err := s.querySlowly(ctx, to, "SELECT pg_is_in_recovery()"); err != nil {
		return fmt.Errorf("transfer to %s: it cannot be asked whether it is a standby: %w", to, err)
	} else if row[0] != "t" {
		s.Withdraw("%s took itself for the primary already when capstan handed it the role of %s.", to, from)
	}
	unsent := s.drainWrites(ctx, from, to)
	if err := s.SetPrimary(ctx, s.primary, to); err != nil {
		return errors.Join(fmt.Errorf("transfer to %s: %w", to, err), s.setReadOnly(ctx, from, false))
	}
	s.forgetMissing()
	if unsent == nil {
		unsent = s.StopServer(ctx, from)
	}
	if unsent != nil {
		s.Withdraw("capstan promoted %s, as an operator would, while %s could not hand over what it had.", to, from)
		s.Log.Info("a forced promotion", "from", from, "to", to, "why", unsent)
	}
	err := s.promote(ctx, to)
	for _, n := range s.Members() {
		if n != from && n != to && err == nil {
			_ = s.changePrimary(ctx, n, to) // if a node cannot be reached now, Ready makes it follow the new primary later
		}
	}
	if unsent == nil {
		err = errors.Join(err, s.RestartServer(ctx, from))
	}
	return err
}

// promoteTimeout is the time limit for a promotion. promoteEvery is the
// interval between two requests for the promotion.
const promoteTimeout, promoteEvery = time.Minute, 300 * time.Millisecond

// promote makes a standby the primary, and returns when the node
// confirms its new role. The answer to the request itself proves nothing,
// because the promotion may happen later, even after an error.
func (s *system) promote(ctx context.Context, node string) error {
	ctx, cancel := context.WithTimeout(ctx, promoteTimeout)
	defer cancel()
	err := deploy.Poll(ctx, promoteEvery, func() error {
		row, err := s.querySlowly(ctx, node,
			"SELECT pg_is_in_recovery(), CASE WHEN pg_is_in_recovery() THEN pg_promote(false) END")
		if err == nil && row[0] == "t" {
			err = errors.New("it is a standby still")
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("promote %s: it is unknown whether it will be the primary: %w", node, err)
	}
	return nil
}

// drainTimeout is the time limit for a standby to receive all data.
const drainTimeout = time.Minute

// drainWrites stops the writes on the primary, and waits until another node has
// all data. If one of these steps fails, drainWrites allows writes again and
// returns an error.
func (s *system) drainWrites(ctx context.Context, from, to string) error {
	limit, cancel := context.WithTimeout(ctx, drainTimeout)
	defer cancel()
	if err := s.waitForAnswer(limit, from); err != nil {
		return err
	}
	if err := s.waitForData(limit, from, to); err != nil {
		return err
	}
	err := s.setReadOnly(limit, from, true)
	if err == nil {
		err = s.waitForWriters(limit, from)
	}
	if err == nil {
		err = s.waitForData(limit, from, to)
	}
	if err != nil {
		return errors.Join(err, s.setReadOnly(ctx, from, false))
	}
	return nil
}

// bootTimeout is how long to wait for the answer of a running server. The
// server may have started a moment ago. Without the wait, this server could
// become a second primary.
const bootTimeout = 10 * time.Second

// waitForAnswer waits until a server answers. If the server is dead,
// waitForAnswer immediately returns an error.
func (s *system) waitForAnswer(ctx context.Context, node string) error {
	for began := time.Now(); ; {
		_, err := s.querySlowly(ctx, node, "SELECT 1")
		if err == nil || ctx.Err() != nil || time.Since(began) > bootTimeout {
			return err
		}
		if state, serr := s.Procs.State(ctx, node); serr != nil || state != cluster.Running {
			return errors.Join(err, serr)
		}
		select {
		case <-ctx.Done():
		case <-time.After(deploy.PollEvery):
		}
	}
}

// setReadOnly makes all new transactions read-only, or allows them to write
// again. The change is completed even if the caller has given up.
func (s *system) setReadOnly(ctx context.Context, node string, yes bool) error {
	change := "ALTER SYSTEM RESET default_transaction_read_only"
	if yes {
		change = "ALTER SYSTEM SET default_transaction_read_only = on"
	}
	return s.withSessionFor(context.WithoutCancel(ctx), slowTimeout, node, func(ctx context.Context, ses *pgclient.Session) error {
		return changeSetting(ctx, ses, change)
	})
}

// changeSetting changes a setting of the server and reloads its configuration.
func changeSetting(ctx context.Context, s *pgclient.Session, change string) error {
	for _, sql := range []string{change, "SELECT pg_reload_conf()"} {
		if _, err := s.Script(ctx, sql); err != nil {
			return err
		}
	}
	return nil
}

// waitForWriters waits until there is no transaction left that may still write.
// First, waitForWriters opens a new connection to check the setting. If this
// new connection is read-only, the server has already applied the setting to
// all other connections.
func (s *system) waitForWriters(ctx context.Context, node string) error {
	var running string
	err := deploy.Poll(ctx, deploy.PollEvery, func() error {
		row, err := s.querySlowly(ctx, node, `SELECT current_setting('default_transaction_read_only'),
			(SELECT coalesce(string_agg(virtualtransaction, ','), '') FROM pg_locks WHERE locktype = 'virtualxid' AND pid <> pg_backend_pid())`)
		if err == nil && row[0] != "on" {
			err = errors.New("it takes writes still")
		}
		if err == nil {
			running = row[1]
		}
		return err
	})
	if err != nil {
		return err
	}
	return deploy.Poll(ctx, deploy.PollEvery, func() error {
		row, err := s.querySlowly(ctx, node, `SELECT count(*) FROM pg_locks
			WHERE locktype = 'virtualxid' AND virtualtransaction = ANY (string_to_array($1, ','))`, running)
		if err == nil && row[0] != "0" {
			err = fmt.Errorf("%s transactions are not over", row[0])
		}
		return err
	})
}

// reconnects is how long a standby may be without a connection
// before waitForData checks the network.
const reconnects = 3 * time.Second

// waitForData waits until the primary's current data has arrived at a standby.
// waitForData does not give up as long as the primary sends data to the
// standby, or could do so. A standby with a slow disk may lose its connection
// several times before it is up to date.
func (s *system) waitForData(ctx context.Context, primary, standby string) error {
	at, err := s.querySlowly(ctx, primary, "SELECT pg_create_restore_point('capstan')")
	if err != nil {
		return err
	}
	tick := time.NewTicker(deploy.PollEvery)
	defer tick.Stop()
	for sent := time.Now(); ; {
		row, err := s.querySlowly(ctx, standby, "SELECT pg_last_wal_receive_lsn() >= $1::pg_lsn", at[0])
		if err != nil || row[0] == "t" {
			return err
		}
		row, err = s.querySlowly(ctx, primary, "SELECT count(*) FROM pg_stat_replication WHERE state IN ('catchup', 'streaming') AND application_name = $1", standby)
		switch {
		case err != nil:
			return err
		case row[0] != "0":
			sent = time.Now()
		case time.Since(sent) > reconnects:
			if err := s.CheckLink(ctx, primary, standby); err != nil {
				return err
			}
			sent = time.Now()
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
	}
}

// slowTimeout is the time limit for a query to a node that may be slow, e.g.
// because of its disk.
const slowTimeout = 15 * time.Second

func (s *system) querySlowly(ctx context.Context, node, sql string, args ...any) ([]string, error) {
	return s.queryWithin(ctx, slowTimeout, node, "capstan-members", sql, args...)
}

// changePrimary makes a standby follow another primary without a restart.
func (s *system) changePrimary(ctx context.Context, standby, primary string) error {
	_, err := s.querySlowly(ctx, primary, `SELECT count(pg_create_physical_replication_slot($1, true))
		WHERE NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = $1)`, standby)
	if err != nil {
		return fmt.Errorf("make a slot for %s: %w", standby, err)
	}
	row, err := s.querySlowly(ctx, standby,
		`SELECT quote_literal(regexp_replace(current_setting('primary_conninfo'), 'host=\S+', 'host=' || $1)), pg_is_in_recovery()`, primary)
	if err != nil {
		return err
	}
	if row[1] != "t" {
		return fmt.Errorf("%s is no standby", standby)
	}
	return s.withSessionFor(ctx, slowTimeout, standby, func(ctx context.Context, ses *pgclient.Session) error {
		return changeSetting(ctx, ses, "ALTER SYSTEM SET primary_conninfo = "+row[0])
	})
}

// rejoinAfter is how long a standby may receive no data from the primary
// although both answer. After this time, the standby copies the primary again.
const rejoinAfter = 8 * time.Second

// rejoin restarts a node that does not stream from the primary after a transfer
// of the role. This node is either the former primary, or a standby that has
// received more data than the new primary. When a former primary starts, it
// copies the new primary.
func (s *system) rejoin(ctx context.Context, node string) error {
	if !s.primary.Moved() {
		return nil
	}
	row, err := s.query(ctx, node, "capstan-ready", "SELECT pg_is_in_recovery()")
	if err != nil {
		return err
	}
	if row[0] == "t" && s.missingFor(node) < rejoinAfter {
		return s.changePrimary(ctx, node, s.primary.Node())
	}
	if err := s.Procs.Kill(ctx, node); err != nil {
		return err
	}
	if row[0] == "t" {
		return s.RestartEmpty(ctx, node)
	}
	return s.Procs.Start(ctx, node)
}

// forgetMissing resets the record of nodes that do not stream.
func (s *system) forgetMissing() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.missing)
}

// missingFor returns how long a node has received no data from the primary.
// After the time rejoinAfter, missingFor starts again at 0.
func (s *system) missingFor(node string) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	since, ok := s.missing[node]
	if !ok {
		since = time.Now()
		s.missing[node] = since
	}
	gone := time.Since(since)
	if gone >= rejoinAfter {
		delete(s.missing, node)
	}
	return gone
}
