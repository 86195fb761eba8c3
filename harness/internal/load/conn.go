package load

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"runtime/debug"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/workloads"
	"github.com/capstan-dev/capstan/workloads/gen"
)

// Conn is an open connection, and the client of the workload that uses it.
type Conn struct {
	conn   io.Closer
	client workloads.Client
}

// Bind makes the client of a connection. If that fails, it closes the connection.
func Bind(conn io.Closer, newClient func(io.Closer) (workloads.Client, error)) (*Conn, error) {
	client, err := newClient(conn)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("bind workload: %w", err), conn.Close())
	}
	return &Conn{conn, client}, nil
}

// Outcome returns the kind of a completion. It returns Fail only if the
// error proves that the call had no effect.
func Outcome(err error) history.Kind {
	switch {
	case err == nil:
		return history.OK
	case errors.Is(err, history.ErrNotApplied):
		return history.Fail
	}
	return history.Info
}

// Invoke makes one call. If the client panics, the outcome is unknown.
func (c *Conn) Invoke(ctx context.Context, op gen.Op) (v json.RawMessage, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("client panicked: %v\n%s", p, debug.Stack())
		}
	}()
	return c.client.Invoke(ctx, op)
}

// IsBroken returns true if the connection reports that it can no longer be
// used.
func (c *Conn) IsBroken() bool {
	b, ok := c.conn.(interface{ Closed() bool })
	return ok && b.Closed()
}

// Close closes the connection, and may block.
func (c *Conn) Close() error { return c.conn.Close() }

// closeLater closes the connection in a task of its own.
func (c *Conn) closeLater(rt cluster.Runtime) {
	rt.Go(func() { _ = c.conn.Close() }) // nothing to be done about an error
}

// Sent returns the statements of the last call, if the connection records them.
func (c *Conn) Sent() string {
	if s, ok := c.conn.(interface{ Sent() string }); ok {
		return s.Sent()
	}
	return ""
}
