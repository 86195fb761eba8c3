package redis

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"

	"github.com/gomodule/redigo/redis"

	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/deploy"
	"github.com/capstan-dev/capstan/targets/internal/rollback"
	"github.com/capstan-dev/capstan/targets/internal/singleconn"
)

// Commands executes commands that a user has written, on any server
// that speaks the protocol of Redis.
type Commands struct {
	conn redis.Conn
	wire *singleconn.Wire
}

// TLS returns how connections to a URL are encrypted. The rules are the same as
// for the endpoints of this target.
func TLS(u *url.URL) (*tls.Config, error) { return form().TLS(u) }

// OpenCommands uses a network connection to log in to a server. The URL may
// contain the user, the password, the number of the database, and the
// parameters for TLS.
func OpenCommands(ctx context.Context, conn net.Conn, u *url.URL) (*Commands, error) {
	config, err := TLS(u)
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	conn, err = deploy.Endpoint{TLS: config}.Secure(ctx, conn)
	if err != nil {
		return nil, err
	}
	wire := singleconn.NewWire(conn)
	c := &Commands{redis.NewConn(wire, 0, 0), wire}
	for _, words := range firstCommands(u) {
		if _, _, err := c.Do(ctx, words); err != nil {
			return nil, errors.Join(err, wire.Close())
		}
	}
	return c, nil
}

// firstCommands returns the commands with which a connection begins: the login, the choice of the
// database, and a command that the server must answer. u may be nil.
func firstCommands(u *url.URL) (all [][]string) {
	if u != nil {
		if password, given := u.User.Password(); u.User.Username() != "" {
			all = append(all, []string{"AUTH", u.User.Username(), password})
		} else if given {
			all = append(all, []string{"AUTH", password})
		}
		if database := strings.Trim(u.Path, "/"); database != "" {
			all = append(all, []string{"SELECT", database})
		}
	}
	return append(all, []string{"PING"})
}

// Do executes a command. Do returns the values of the answer,
// without nil values. The result `done` is false if the answer is nil or 0.
func (c *Commands) Do(ctx context.Context, words []string) (values []string, done bool, err error) {
	if c.Closed() {
		return nil, false, targets.ErrClosed
	}
	args := make([]any, len(words)-1)
	for i, w := range words[1:] {
		args[i] = w
	}
	var answer any
	err = c.wire.Until(ctx, func(context.Context) (err error) {
		answer, err = c.conn.Do(words[0], args...)
		return err
	})
	if err != nil {
		said := redis.Error("")
		if errors.As(err, &said) && !rollback.Redis(words[0], string(said)) {
			return nil, false, fmt.Errorf("%s: %w", words[0], err)
		}
		return nil, false, classifyError(fmt.Errorf("%s: %w", words[0], err))
	}
	list, isList := answer.([]any)
	if !isList {
		list = []any{answer}
	}
	for _, v := range list {
		switch v := v.(type) {
		case nil:
		case []byte:
			values = append(values, string(v))
		default:
			values = append(values, fmt.Sprint(v))
		}
	}
	return values, answer != nil && answer != int64(0), nil
}

// Closed returns true if the connection is broken.
func (c *Commands) Closed() bool { return c.wire.Closed() || c.conn.Err() != nil }

// Close closes the connection.
func (c *Commands) Close() error { return c.wire.Close() }
