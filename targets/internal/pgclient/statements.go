package pgclient

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/internal/rollback"
)

// Statements executes statements that a user has written, on any
// server that speaks the protocol of PostgreSQL.
type Statements struct{ s *Session }

// tlsModes are the values of sslmode that need only one attempt to connect.
var tlsModes = []string{"disable", "require", "verify-ca", "verify-full"}

// TLS returns how connections to a URL are encrypted, by the same options as in
// psql. Without the option sslmode, connections are not encrypted.
func TLS(u *url.URL) (*tls.Config, error) {
	given, known := u.Query(), []string{"sslmode", "sslrootcert", "sslcert", "sslkey"}
	for name := range given {
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("unknown option %s; there are: %s", name, strings.Join(known, ", "))
		}
	}
	mode := given.Get("sslmode")
	switch {
	case !given.Has("sslmode") && len(given) > 0:
		return nil, fmt.Errorf("the option sslmode is missing; it can be %s", strings.Join(tlsModes, ", "))
	case len(given) == 0:
		return nil, nil
	case !slices.Contains(tlsModes, mode):
		return nil, fmt.Errorf("sslmode=%s; it can be %s", mode, strings.Join(tlsModes, ", "))
	}
	config, err := pgconn.ParseConfig((&url.URL{Scheme: "postgres", Host: u.Host, Path: "/", RawQuery: u.RawQuery}).String())
	if err != nil {
		return nil, fmt.Errorf("read the options of TLS: %w", err)
	}
	return config.TLSConfig, nil
}

// OpenStatements uses a network connection to log in to a server. The URL
// contains the user, the password, the database, and the parameters for TLS.
func OpenStatements(ctx context.Context, conn net.Conn, u *url.URL) (*Statements, error) {
	config, err := Login(u)
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	s, err := openSession(ctx, conn, config)
	if err != nil {
		return nil, err
	}
	return &Statements{s}, nil
}

// Do executes a statement, or several as one transaction. `column`
// is the first column of the last rows, without NULL values, or nil if no
// statement returns rows. `changed` is the number of rows that the statements
// changed, or -1 if the server does not report this number, for example for a
// procedure.
func (s *Statements) Do(ctx context.Context, statement string) (column []string, changed int, err error) {
	if s.Closed() {
		return nil, 0, targets.ErrClosed
	}
	results, err := s.s.Script(ctx, statement)
	if s.s.TxStatus() != 'I' { // the server undoes an open transaction when its connection ends
		if err == nil {
			err = errors.New("the statement does not end its transaction")
		}
		err = errors.Join(err, s.Close())
	}
	if err != nil && (rollback.SQL(statement) || s.s.ParameterStatus("in_hot_standby") == "on") { // a standby writes nothing
		err = Classify(err)
	}
	if err != nil {
		return nil, 0, err
	}
	changed = -1
	for _, r := range results {
		tag := r.CommandTag
		if len(r.Rows) > 0 || tag.Select() {
			column = firstColumn(r.Rows)
		}
		if tag.Insert() || tag.Update() || tag.Delete() || strings.HasPrefix(tag.String(), "MERGE") {
			changed = max(changed, 0) + int(tag.RowsAffected())
		}
	}
	return column, changed, nil
}

func firstColumn(rows [][][]byte) []string {
	column := []string{}
	for _, row := range rows {
		if len(row) > 0 && row[0] != nil {
			column = append(column, string(row[0]))
		}
	}
	return column
}

// Closed returns true if the connection is broken.
func (s *Statements) Closed() bool { return s.s.IsClosed() }

// Close closes the connection.
func (s *Statements) Close() error { return s.s.wire.Close() }
