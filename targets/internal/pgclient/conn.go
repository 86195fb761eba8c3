package pgclient

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/internal/sqltables"
	"github.com/capstan-dev/capstan/workloads/register"
	"github.com/capstan-dev/capstan/workloads/set"
)

// Conn is the connection of one process to one node. A Conn never reconnects.
// When Closed returns true, the caller must open a new Conn.
type Conn struct {
	*sqltables.Client
	s      *Session
	node   string
	levels map[string]string
	role   role
}

var (
	_ register.Store = (*Conn)(nil)
	_ set.Store      = (*Conn)(nil)
)

// NewConn gives a session the settings for the levels, and takes it over.
func NewConn(ctx context.Context, s *Session, node string, levels map[string]string) (*Conn, error) {
	r, err := s.prepare(ctx, levels)
	if err != nil {
		return nil, errors.Join(err, s.Close(ctx))
	}
	c := &Conn{s: s, node: node, levels: levels, role: r}
	c.Client = sqltables.New(sqltables.Session{
		Transact: c.transact, Query: s.query, Change: s.executeWrite, Alone: c.alone, Steer: s.steer, Lacks: s.lacks,
	}, dialect(), levels)
	return c, nil
}

// Close closes the connection without waiting for running calls.
func (c *Conn) Close() error {
	// A stuck server must not delay the end of a process.
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	return c.s.Close(ctx)
}

// Closed returns true if the connection is broken.
func (c *Conn) Closed() bool { return c.s.IsClosed() }

// query reads one value. At the level read=primary, query returns an error if
// the node is a standby. Without an answer the outcome counts as unknown,
// because the availability check distinguishes between a time-out and a
// refusal.
func (c *Conn) query(ctx context.Context, column string, args ...any) (string, error) {
	row, err := c.keptRow(ctx, askRole+", "+column, args...)
	if err != nil {
		return "", Classify(err)
	}
	return row[2], c.checkRole(row)
}

// keptRow returns the only row of a statement that the session sends again and again.
func (c *Conn) keptRow(ctx context.Context, sql string, args ...any) ([]string, error) {
	if err := c.s.keep(ctx, sql); err != nil {
		return nil, err
	}
	return c.s.Row(ctx, sql, args...)
}

// executeWrite executes a write and returns how many rows it changed.
func (c *Conn) executeWrite(ctx context.Context, sql string, args ...any) (int64, error) {
	if err := c.s.keep(ctx, sql); err != nil {
		return 0, c.refused(err)
	}
	n, err := c.s.executeWrite(ctx, sql, args...)
	return n, c.refused(err)
}

// Read implements register.Store.
func (c *Conn) Read(ctx context.Context, key int) (v int, ok bool, err error) {
	text, err := c.query(ctx, "coalesce((SELECT v FROM kv WHERE k = $1)::text, '')", key)
	if err != nil || text == "" {
		return 0, false, err
	}
	v, err = strconv.Atoi(text)
	if err != nil {
		return 0, false, targets.NotApplied(fmt.Errorf("read value: %w", err))
	}
	return v, true, nil
}

// Write implements register.Store.
func (c *Conn) Write(ctx context.Context, key, v int) error {
	_, err := c.executeWrite(ctx, "INSERT INTO kv VALUES ($1, $2) ON CONFLICT (k) DO UPDATE SET v = excluded.v", key, v)
	return err
}

// CAS implements register.Store. If the key has another value than `old`, CAS
// reports that value, except in one case. The update may wait for a concurrent
// update, and then find a new value. The statement still returns the value from
// before, which is `old`, so the new value is unknown.
func (c *Conn) CAS(ctx context.Context, key, old, new int) (register.Swap, error) {
	row, err := c.keptRow(ctx, `WITH swapped AS (UPDATE kv SET v = $3 WHERE k = $1 AND v = $2 RETURNING 1)
		SELECT (SELECT count(*) FROM swapped), coalesce((SELECT v FROM kv WHERE k = $1)::text, '')`, key, old, new)
	if err := errors.Join(err, checkWarnings(c.s.warnings)); err != nil {
		return register.Swap{}, c.refused(err)
	}
	found, err := strconv.Atoi(row[1])
	switch {
	case row[0] != "0":
		return register.Swap{Done: true}, nil
	case row[1] == "":
		return register.Found(0, false), nil
	case err != nil || found == old:
		return register.Swap{}, nil
	}
	return register.Found(found, true), nil
}

// Add implements set.Store.
func (c *Conn) Add(ctx context.Context, element int) error {
	_, err := c.executeWrite(ctx, "INSERT INTO elements VALUES ($1)", element)
	return err
}

// ReadAll implements set.Store.
func (c *Conn) ReadAll(ctx context.Context) ([]int, error) {
	text, err := c.query(ctx, "coalesce((SELECT string_agg(v::text, ',') FROM elements), '')")
	if err != nil {
		return nil, err
	}
	elements := []int{}
	for f := range strings.SplitSeq(text, ",") {
		if f == "" {
			continue
		}
		e, err := strconv.Atoi(f)
		if err != nil {
			return nil, targets.NotApplied(fmt.Errorf("read element: %w", err))
		}
		elements = append(elements, e)
	}
	return elements, nil
}

// SessionOf returns the session of a connection.
func SessionOf(c *Conn) *Session { return c.s }
