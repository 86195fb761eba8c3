package spanner

import (
	"context"
	"errors"
	"fmt"
	"strings"

	pb "cloud.google.com/go/spanner/apiv1/spannerpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/workloads/counter"
	"github.com/capstan-dev/capstan/workloads/ids"
	"github.com/capstan-dev/capstan/workloads/register"
	"github.com/capstan-dev/capstan/workloads/set"
)

// Conn is the connection of one process to one node, with its own session. A
// Conn never reconnects. When Closed returns true, the caller must open a new
// Conn.
type Conn struct {
	ch      *channel
	session string
	bound   *pb.TransactionOptions_ReadOnly
}

var (
	_ register.Store = (*Conn)(nil)
	_ set.Store      = (*Conn)(nil)
	_ counter.Store  = (*Conn)(nil)
	_ ids.Store      = (*Conn)(nil)
)

// Close closes the connection without waiting for running calls. The server
// ends the session by itself.
func (c *Conn) Close() error { return c.ch.Close() }

// Closed returns true if the connection is broken.
func (c *Conn) Closed() bool { return c.ch.Closed() }

// readRows reads rows in a read-only transaction. One request reads all rows
// from one snapshot, whose timestamp depends on the level. A limit of 0 means
// no limit.
func (c *Conn) readRows(ctx context.Context, table string, keys *pb.KeySet, limit int64) ([]row, error) {
	if c.Closed() {
		return nil, targets.ErrClosed
	}
	got, err := c.ch.Read(ctx, &pb.ReadRequest{
		Session: c.session, Table: table, Columns: columns(), KeySet: keys, Limit: limit,
		Transaction: &pb.TransactionSelector{Selector: &pb.TransactionSelector_SingleUse{
			SingleUse: &pb.TransactionOptions{Mode: &pb.TransactionOptions_ReadOnly_{ReadOnly: c.bound}},
		}},
	})
	if err != nil {
		return nil, classifyError(c.checkSession(err))
	}
	return parseRows(got)
}

// checkSession closes the connection if the server has ended its session, for
// example because nobody has used it for an hour.
func (c *Conn) checkSession(err error) error {
	if status.Code(err) == codes.NotFound && strings.Contains(err.Error(), "Session not found") {
		return errors.Join(err, c.Close())
	}
	return err
}

// readNumbers reads the values of keys in one snapshot.
func (c *Conn) readNumbers(ctx context.Context, table string, keys ...int) (map[int]int, error) {
	rs, err := c.readRows(ctx, table, keySet(keys...), 0)
	if err != nil {
		return nil, err
	}
	values := make(map[int]int, len(rs))
	for _, r := range rs {
		values[r.key], err = r.number()
		if err != nil {
			return nil, err
		}
	}
	return values, nil
}

// readAll reads all values of a table in the order of their keys, from one
// snapshot.
func (c *Conn) readAll(ctx context.Context, table string) ([]int, error) {
	rs, err := c.readRows(ctx, table, &pb.KeySet{All: true}, 0)
	if err != nil {
		return nil, err
	}
	all := make([]int, len(rs))
	for i, r := range rs {
		all[i], err = r.number()
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

// write runs a transaction that only writes, in one request.
func (c *Conn) write(ctx context.Context, ms ...*pb.Mutation) error {
	t := transaction{c: c, writes: ms}
	return t.commit(ctx)
}

// Read implements register.Store.
func (c *Conn) Read(ctx context.Context, key int) (v int, ok bool, err error) {
	vs, err := c.readNumbers(ctx, "registers", key)
	v, ok = vs[key]
	return v, ok, err
}

// Write implements register.Store.
func (c *Conn) Write(ctx context.Context, key, v int) error {
	return c.write(ctx, upsertRow("registers", key, integer(v)))
}

// CAS implements register.Store. CAS commits the transaction even if the value
// differs, because only the commit confirms that the value was current.
func (c *Conn) CAS(ctx context.Context, key, old, new int) (swap register.Swap, err error) {
	err = c.transact(ctx, func(t *transaction) error {
		v, ok, err := t.readNumber(ctx, "registers", key)
		if err != nil {
			return err
		}
		if !ok || v != old {
			swap = register.Found(v, ok)
			return nil
		}
		swap = register.Swap{Done: true}
		t.write(upsertRow("registers", key, integer(new)))
		return nil
	})
	if err != nil {
		return register.Swap{}, err
	}
	return swap, nil
}

// Add implements set.Store. If an element is added twice, it appears twice,
// because the server generates a new key for each row.
func (c *Conn) Add(ctx context.Context, element int) error {
	return c.write(ctx, insert("elements", element))
}

// ReadAll implements set.Store.
func (c *Conn) ReadAll(ctx context.Context) ([]int, error) { return c.readAll(ctx, "elements") }

// AddTo implements counter.Store.
func (c *Conn) AddTo(ctx context.Context, delta int) error {
	_, err := c.addNumber(ctx, "counters", 0, delta)
	return err
}

// Get implements counter.Store.
func (c *Conn) Get(ctx context.Context) (int, error) {
	vs, err := c.readNumbers(ctx, "counters", 0)
	return vs[0], err
}

// NextID implements ids.Store. The id is the key of a new row. This key comes
// from a sequence.
func (c *Conn) NextID(ctx context.Context) (id string, err error) {
	err = c.transact(ctx, func(t *transaction) error {
		got, err := t.executeWrite(ctx, "INSERT INTO ids (v) VALUES (0) THEN RETURN k")
		if err == nil && len(got.Rows) != 1 {
			err = fmt.Errorf("%d rows, want 1", len(got.Rows))
		}
		if err != nil {
			return err
		}
		id = got.Rows[0].Values[0].GetStringValue()
		return nil
	})
	return id, err
}
