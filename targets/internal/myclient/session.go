// Package myclient is the client for all servers that speak the protocol of MySQL:
// sessions, the workloads on SQL tables, the statements of users, and what errors prove.
package myclient

import (
	"context"
	"crypto/tls"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/go-sql-driver/mysql"

	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/deploy"
	"github.com/capstan-dev/capstan/targets/internal/singleconn"
)

// Session is one connection of the driver. A session does not use the pool of
// database/sql, which would reconnect and retry. After any error that is not an
// answer of the server, the session is closed.
type Session struct {
	conn   driver.Conn
	wire   *singleconn.Wire
	closed atomic.Bool
}

// Login says as whom, and to which database, a session connects.
type Login struct {
	User, Password, Database string
	TLS                      *tls.Config
}

// Form describes the URLs of servers.
func Form() deploy.Form {
	return deploy.Form{
		Schemes: map[string]bool{"mysql": false, "mariadb": false}, Port: 3306,
		Example: "mysql://USER:${PASSWORD}@HOST:3306, with ?tls=true for TLS",
	}
}

// LoginOf reads a URL with the user, the password, the database and the options of TLS.
func LoginOf(u *url.URL) (l Login, err error) {
	l.User, l.Database = u.User.Username(), strings.Trim(u.Path, "/")
	l.Password, _ = u.User.Password()
	l.TLS, err = Form().TLS(u)
	return l, err
}

// Connect opens a session for capstan's own statements.
func Connect(ctx context.Context, conn net.Conn, l Login) (*Session, error) {
	return openSession(ctx, conn, l, prepareOwn)
}

func openSession(ctx context.Context, conn net.Conn, l Login, prepare func(context.Context, driver.Conn) error) (*Session, error) {
	wire := singleconn.NewWire(conn)
	config := mysql.NewConfig()
	config.Net, config.Addr = "tcp", conn.RemoteAddr().String()
	config.User, config.Passwd, config.DBName, config.TLS = l.User, l.Password, l.Database, l.TLS
	config.InterpolateParams = true // so that each statement takes one round trip
	config.ClientFoundRows = true   // count the rows that an update has matched, not only those that it has changed
	config.Logger = log.New(io.Discard, "", 0)
	config.DialFunc = wire.TakeConn
	connector, err := mysql.NewConnector(config)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("configure connection: %w", err), wire.Close())
	}
	ses := &Session{wire: wire}
	err = wire.Until(ctx, func(ctx context.Context) (err error) {
		ses.conn, err = connector.Connect(ctx)
		if err != nil {
			return err
		}
		return prepare(ctx, ses.conn)
	})
	if err != nil {
		return nil, errors.Join(err, wire.Close())
	}
	return ses, nil
}

// Close ends the connection.
func (s *Session) Close() error {
	if s.closed.Swap(true) {
		return nil
	}
	return s.conn.Close()
}

// closeAfterError closes the connection after an error, because the state of
// the connection is then unknown. If the error is an answer of the server, the
// connection stays open.
func (s *Session) closeAfterError(err error) error {
	var answer *mysql.MySQLError
	if err != nil && !errors.As(err, &answer) {
		_ = s.Close() // only the first error matters
	}
	return err
}

// exec executes a statement. The result `found` is the number of rows that
// matched.
func (s *Session) exec(ctx context.Context, sql string, args ...any) (found, id int64, err error) {
	if s.closed.Load() {
		return 0, 0, targets.ErrClosed
	}
	var r driver.Result
	err = s.wire.Until(ctx, func(ctx context.Context) (err error) {
		r, err = s.conn.(driver.ExecerContext).ExecContext(ctx, sql, named(args))
		return err
	})
	if err != nil {
		return 0, 0, s.closeAfterError(err)
	}
	found, _ = r.RowsAffected() // neither call fails, because the driver has both numbers from the server's answer
	id, _ = r.LastInsertId()
	return found, id, nil
}

// Query returns all rows of a statement as text. NULL becomes an empty text.
func (s *Session) Query(ctx context.Context, sql string, args ...any) (columns []string, rows [][]string, err error) {
	if s.closed.Load() {
		return nil, nil, targets.ErrClosed
	}
	err = s.wire.Until(ctx, func(ctx context.Context) (err error) {
		columns, rows, err = s.queryText(ctx, sql, args)
		return err
	})
	return columns, rows, s.closeAfterError(err)
}

func (s *Session) queryText(ctx context.Context, sql string, args []any) (columns []string, rows [][]string, err error) {
	r, err := s.conn.(driver.QueryerContext).QueryContext(ctx, sql, named(args))
	if err != nil {
		return nil, nil, err
	}
	defer r.Close()
	dest := make([]driver.Value, len(r.Columns()))
	for {
		err := r.Next(dest)
		if errors.Is(err, io.EOF) {
			return r.Columns(), rows, nil
		}
		if err != nil {
			return nil, nil, err
		}
		row := make([]string, len(dest))
		for i, v := range dest {
			row[i] = valueText(v)
		}
		rows = append(rows, row)
	}
}

// Row returns the only row of a statement.
func (s *Session) Row(ctx context.Context, sql string, args ...any) ([]string, error) {
	_, rows, err := s.Query(ctx, sql, args...)
	if err != nil {
		return nil, err
	}
	if len(rows) != 1 {
		return nil, fmt.Errorf("%d rows, want 1", len(rows))
	}
	return rows[0], nil
}

// queryRows returns the rows of a query as text. $1 stands for the first
// argument.
func (s *Session) queryRows(ctx context.Context, sql string, args ...any) ([][]string, error) {
	sql, args = withQuestionMarks(sql, args)
	_, rows, err := s.Query(ctx, sql, args...)
	return rows, err
}

// executeWrite executes a statement that writes, and returns how many rows
// matched. $1 stands for the first argument.
func (s *Session) executeWrite(ctx context.Context, sql string, args ...any) (int64, error) {
	sql, args = withQuestionMarks(sql, args)
	found, _, err := s.exec(ctx, sql, args...)
	return found, err
}

// withQuestionMarks replaces $1, $2 and so on by question marks, as the driver
// requires, and orders the arguments accordingly.
func withQuestionMarks(sql string, args []any) (string, []any) {
	parts := strings.Split(sql, "$")
	var ordered []any
	for i, p := range parts[1:] {
		ordered = append(ordered, args[p[0]-'1'])
		parts[i+1] = p[1:]
	}
	return strings.Join(parts, "?"), ordered
}

func valueText(v driver.Value) string {
	switch v := v.(type) {
	case nil:
		return ""
	case []byte:
		return string(v)
	}
	return fmt.Sprint(v)
}

func named(args []any) []driver.NamedValue {
	values := make([]driver.NamedValue, len(args))
	for i, a := range args {
		if n, ok := a.(int); ok {
			a = int64(n)
		}
		values[i] = driver.NamedValue{Ordinal: i + 1, Value: a}
	}
	return values
}

// parseNumbers returns a column as integers.
func parseNumbers(rows [][]string, column int) ([]int, error) {
	all := make([]int, 0, len(rows))
	for _, row := range rows {
		n, err := strconv.Atoi(row[column])
		if err != nil {
			return nil, fmt.Errorf("read number: %w", err)
		}
		all = append(all, n)
	}
	return all, nil
}

// Script executes statements that return no rows.
func (s *Session) Script(ctx context.Context, statements ...string) error {
	for _, sql := range statements {
		if _, _, err := s.exec(ctx, sql); err != nil {
			return fmt.Errorf("%s: %w", firstWords(sql), err)
		}
	}
	return nil
}

// firstWords returns the beginning of a statement, for error messages.
func firstWords(sql string) string {
	words := strings.Fields(sql)
	return strings.Join(words[:min(3, len(words))], " ")
}
