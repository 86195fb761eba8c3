// Package pgclient is the client for all servers that speak the protocol of PostgreSQL:
// sessions, the workloads on SQL tables, the statements of users, and what errors prove.
package pgclient

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"net"
	"net/netip"
	"net/url"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/internal/singleconn"
)

// Session is a connection of the driver, with the warnings that it has
// received. The driver never sees the deadline of a call. If the driver saw the
// deadline, it would open a second connection to cancel the statement. If a
// commit is cancelled while it waits for a standby, the commit becomes visible
// although the standby does not have it.
type Session struct {
	*pgconn.PgConn
	wire     *singleconn.Wire
	warnings []*pgconn.Notice
	// kept has the names of the statements that the server has prepared, by their texts.
	kept map[string]string
}

// Login returns the settings of the driver for a URL with the user, the password, the
// database and the options of TLS. PG* variables in the environment are ignored,
// because they are not meant for capstan.
func Login(u *url.URL) (*pgconn.Config, error) {
	secure, err := TLS(u)
	if err != nil {
		return nil, err
	}
	config, err := pgconn.ParseConfig("host=127.0.0.1 sslmode=disable target_session_attrs=any")
	if err != nil {
		return nil, fmt.Errorf("configure connection: %w", err)
	}
	if addr, err := netip.ParseAddrPort(u.Host); err == nil { // the driver needs it only for its errors
		config.Host, config.Port = addr.Addr().String(), addr.Port()
	}
	config.User, config.Database = u.User.Username(), strings.Trim(u.Path, "/")
	config.Password, _ = u.User.Password()
	config.Fallbacks, config.TLSConfig, config.RuntimeParams = nil, secure, map[string]string{"client_encoding": "UTF8"}
	return config, nil
}

// Connect opens a session for capstan's own statements. Only the given schema is in
// its search path, unless the name is empty.
func Connect(ctx context.Context, conn net.Conn, config *pgconn.Config, schema string) (*Session, error) {
	for _, limit := range []string{"statement_timeout", "lock_timeout", "idle_in_transaction_session_timeout"} {
		config.RuntimeParams[limit] = "0" // capstan has time limits of its own
	}
	if schema != "" {
		config.RuntimeParams["search_path"] = schema
	}
	return openSession(ctx, conn, config)
}

func openSession(ctx context.Context, conn net.Conn, config *pgconn.Config) (*Session, error) {
	s := &Session{wire: singleconn.NewWire(conn), kept: map[string]string{}}
	config.DialFunc = s.wire.TakeConn
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) {
		if n.SeverityUnlocalized == "WARNING" || n.Severity == "WARNING" {
			s.warnings = append(s.warnings, n)
		}
	}
	err := s.wire.Until(ctx, func(ctx context.Context) (err error) {
		s.PgConn, err = pgconn.ConnectConfig(ctx, config)
		return err
	})
	if err != nil {
		return nil, errors.Join(err, s.wire.Close())
	}
	return s, nil
}

// execute executes one statement with text parameters in a single round trip.
func (s *Session) execute(ctx context.Context, sql string, args ...any) *pgconn.Result {
	values := make([][]byte, len(args))
	for i, a := range args {
		values[i] = fmt.Append(nil, a)
	}
	if s.IsClosed() { // this error also occurs if the connection breaks later
		return &pgconn.Result{Err: targets.ErrClosed}
	}
	s.warnings = nil
	r := &pgconn.Result{}
	err := s.wire.Until(ctx, func(ctx context.Context) error {
		if name, ok := s.kept[sql]; ok {
			r = s.ExecPrepared(ctx, name, values, nil, nil).Read()
		} else {
			r = s.ExecParams(ctx, sql, values, nil, nil, nil).Read()
		}
		return r.Err
	})
	r.Err = err
	return r
}

// keep lets the server parse and plan a statement only once in this session. It is not for
// the statements of transactions, whose plans must follow the settings of the planner.
func (s *Session) keep(ctx context.Context, sql string) error {
	if _, ok := s.kept[sql]; ok {
		return nil
	}
	if s.IsClosed() {
		return targets.ErrClosed
	}
	name := fmt.Sprintf("capstan_%08x", crc32.ChecksumIEEE([]byte(sql))) // behind a pooler, it must not name another statement
	err := s.wire.Until(ctx, func(ctx context.Context) error {
		_, err := s.Prepare(ctx, name, sql, nil)
		return err
	})
	if err == nil {
		s.kept[sql] = name
	}
	return err
}

// query returns the rows of a statement as text.
func (s *Session) query(ctx context.Context, sql string, args ...any) ([][]string, error) {
	r := s.execute(ctx, sql, args...)
	return textRows(r), r.Err
}

func textRows(r *pgconn.Result) [][]string {
	rows := make([][]string, len(r.Rows))
	for i, row := range r.Rows {
		for _, col := range row {
			rows[i] = append(rows[i], string(col))
		}
	}
	return rows
}

// Row returns the only row of a statement.
func (s *Session) Row(ctx context.Context, sql string, args ...any) ([]string, error) {
	rows, err := s.query(ctx, sql, args...)
	if err != nil {
		return nil, err
	}
	if len(rows) != 1 {
		return nil, fmt.Errorf("%d rows, want 1", len(rows))
	}
	return rows[0], nil
}

// executeWrite executes a statement that writes, and returns how many rows it
// changed.
func (s *Session) executeWrite(ctx context.Context, sql string, args ...any) (int64, error) {
	r := s.execute(ctx, sql, args...)
	if r.Err != nil {
		return 0, r.Err
	}
	return r.CommandTag.RowsAffected(), checkWarnings(s.warnings)
}

// Script executes several statements without parameters.
func (s *Session) Script(ctx context.Context, sql string) ([]*pgconn.Result, error) {
	if s.IsClosed() {
		return nil, targets.ErrClosed
	}
	s.warnings = nil
	var results []*pgconn.Result
	err := s.wire.Until(ctx, func(ctx context.Context) (err error) {
		results, err = s.Exec(ctx, sql).ReadAll()
		return err
	})
	return results, errors.Join(err, checkWarnings(s.warnings))
}

// IsClosed returns true if the connection is broken.
func (s *Session) IsClosed() bool { return s.wire.Closed() || s.PgConn.IsClosed() }

var errWarning = errors.New("warning from the server")

// checkWarnings returns an error if the server sent a warning during a write.
// If the wait for the synchronous standbys is cancelled, a commit succeeds with
// a warning, although the commit is only on the primary.
func checkWarnings(warnings []*pgconn.Notice) error {
	var errs []error
	for _, w := range warnings {
		errs = append(errs, fmt.Errorf("%w: %s (%s) %s", errWarning, w.Message, w.Code, w.Detail))
	}
	return errors.Join(errs...)
}

// Run executes a statement whose rows and warnings do not matter.
func (s *Session) Run(ctx context.Context, sql string) error { return s.execute(ctx, sql).Err }
