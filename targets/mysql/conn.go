package mysql

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/url"

	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/internal/myclient"
)

// Conn is the connection of one process to one node. A Conn never reconnects.
// When Closed returns true, the caller must open a new Conn.
type Conn = myclient.Conn

// These are the users of the servers. The clients log in with the name in
// `app`. A replica refuses the writes of this user. The user with the name in
// `admin` has all rights.
const (
	app   = "app"
	admin = "capstan"
)

// Open implements targets.System.
func (s *system) Open(ctx context.Context, node string, process int) (io.Closer, error) {
	ses, err := s.connect(ctx, node, app, s.database)
	if err != nil {
		return nil, targets.NotApplied(err)
	}
	var settings []string
	if wait := s.Spec.Levels[levelSyncWait]; s.Spec.Topology == external && wait != targets.Unchanged {
		settings = append(settings, "SET SESSION wsrep_sync_wait = "+wait)
	}
	c, err := myclient.NewConn(ctx, ses, node, s.Spec.Levels, settings...)
	if err != nil {
		return nil, targets.NotApplied(err)
	}
	return c, nil
}

func (s *system) connect(ctx context.Context, node, user, db string) (*myclient.Session, error) {
	conn, err := s.Dial(ctx, node, port)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", node, err)
	}
	login := myclient.Login{User: user, Database: db}
	if e := s.Endpoint(node); e.URL != nil {
		login.User, login.Password, login.TLS = e.User.Username(), e.Password(), e.TLS
	}
	ses, err := myclient.Connect(ctx, conn, login)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", node, err)
	}
	return ses, nil
}

// Endpoints implements targets.Endpoints.
func (s *system) Endpoints(node string) []string {
	addr, err := s.Addr(node, port)
	if err != nil {
		return nil
	}
	return []string{"mysql://" + admin + "@" + addr + "/" + s.database}
}

// Statements executes statements that a user has written, on any
// server that speaks the protocol of MySQL.
type Statements = myclient.Statements

// OpenStatements uses a network connection to log in to a server. The URL
// contains the user, the password, the database, and the parameters for TLS.
func OpenStatements(ctx context.Context, conn net.Conn, u *url.URL) (*Statements, error) {
	return myclient.OpenStatements(ctx, conn, u)
}

// TLS returns how connections to a URL are encrypted. The rules are the same as
// for the endpoints of this target.
func TLS(u *url.URL) (*tls.Config, error) { return myclient.Form().TLS(u) }
