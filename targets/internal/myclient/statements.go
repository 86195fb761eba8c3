package myclient

import (
	"context"
	"database/sql/driver"
	"errors"
	"io"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/internal/rollback"
)

// Statements executes statements that a user has written, on any
// server that speaks the protocol of MySQL.
type Statements struct{ s *Session }

// OpenStatements uses a network connection to log in to a server. The URL
// contains the user, the password, the database, and the parameters for TLS.
func OpenStatements(ctx context.Context, conn net.Conn, u *url.URL) (*Statements, error) {
	l, err := LoginOf(u)
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	s, err := openSession(ctx, conn, l, prepareStatements)
	if err != nil {
		return nil, err
	}
	return &Statements{s}, nil
}

// Do executes a statement. `column` is the first column of the last
// rows, without NULL values, or nil if the statement returns no rows. `changed`
// is the number of rows that the statement changed, or -1 if the server does
// not report this number, for example for a procedure.
func (s *Statements) Do(ctx context.Context, statement string) (column []string, changed int, err error) {
	if s.Closed() {
		return nil, 0, targets.ErrClosed
	}
	words := strings.Fields(strings.ToUpper(statement))
	verb := append(words, "")[0]
	if slices.Contains([]string{"INSERT", "UPDATE", "DELETE", "REPLACE"}, verb) && !slices.Contains(words, "RETURNING") {
		var found int64
		found, _, err = s.s.exec(ctx, statement)
		changed = int(found)
	} else {
		changed, err = -1, s.s.closeAfterError(s.s.wire.Until(ctx, func(ctx context.Context) (err error) {
			column, err = s.lastRows(ctx, statement)
			return err
		}))
	}
	if rollback.SQL(statement) {
		err = Classify(err)
	}
	return column, changed, err
}

func (s *Statements) lastRows(ctx context.Context, statement string) (column []string, err error) {
	r, err := s.s.conn.(driver.QueryerContext).QueryContext(ctx, statement, nil)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	// A procedure can return rows and fail after that.
	for ; err == nil; err = r.(driver.RowsNextResultSet).NextResultSet() {
		if len(r.Columns()) == 0 {
			continue
		}
		column, err = firstColumn(r)
		if err != nil {
			return nil, err
		}
	}
	if errors.Is(err, io.EOF) {
		return column, nil
	}
	return nil, err
}

func firstColumn(r driver.Rows) ([]string, error) {
	column := []string{}
	for row := make([]driver.Value, len(r.Columns())); ; {
		if err := r.Next(row); errors.Is(err, io.EOF) {
			return column, nil
		} else if err != nil {
			return nil, err
		}
		if row[0] != nil {
			column = append(column, valueText(row[0]))
		}
	}
}

// Closed returns true if the connection is broken.
func (s *Statements) Closed() bool { return s.s.wire.Closed() }

// Close closes the connection.
func (s *Statements) Close() error { return s.s.wire.Close() }
