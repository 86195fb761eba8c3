package myclient

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/internal/sqltables"
	"github.com/capstan-dev/capstan/workloads/counter"
	"github.com/capstan-dev/capstan/workloads/ids"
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
	// replica is "1" if the node was a replica when the session began.
	replica string
}

var (
	_ register.Store = (*Conn)(nil)
	_ set.Store      = (*Conn)(nil)
	_ counter.Store  = (*Conn)(nil)
	_ ids.Store      = (*Conn)(nil)
)

// NewConn gives a session the isolation of the levels and the other settings, and takes it over.
func NewConn(ctx context.Context, s *Session, node string, levels map[string]string, settings ...string) (*Conn, error) {
	isolation := levels[LevelIsolation]
	err := s.Script(ctx, append(settings, "SET SESSION TRANSACTION ISOLATION LEVEL "+strings.ReplaceAll(isolation, "-", " "))...)
	replica := ""
	if err == nil {
		replica, err = s.checkIsolation(ctx, isolation)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("set the session's levels: %w", err), s.Close())
	}
	c := &Conn{s: s, node: node, levels: levels, replica: replica}
	c.Client = sqltables.New(sqltables.Session{
		Transact: c.transact, Query: s.queryRows, Change: s.executeWrite, Alone: c.alone, Lacks: lacks,
	}, statements(), levels)
	return c, nil
}

// checkIsolation checks that the session has an isolation level, and returns
// whether the node is a replica.
func (s *Session) checkIsolation(ctx context.Context, want string) (replica string, err error) {
	_, rows, err := s.Query(ctx, "SHOW SESSION VARIABLES WHERE Variable_name IN ('tx_isolation', 'transaction_isolation')")
	if err != nil {
		return "", err
	}
	for _, row := range rows { // some servers have both names
		if !strings.EqualFold(row[1], want) {
			return "", fmt.Errorf("%s is %s, want %s", row[0], row[1], want)
		}
	}
	row, err := s.Row(ctx, "SELECT "+IsReplica)
	if err != nil {
		return "", err
	}
	return row[0], nil
}

// Close closes the connection without waiting for running calls.
func (c *Conn) Close() error { return c.s.Close() }

// Closed returns true if the connection is broken.
func (c *Conn) Closed() bool { return c.s.closed.Load() }

// readValue reads one value, and checks whether the node may answer reads (see
// checkSource). Without an answer the outcome is unknown, as for a write.
func (c *Conn) readValue(ctx context.Context, column string, args ...any) (string, error) {
	row, err := c.s.Row(ctx, "SELECT "+IsReplica+", "+column, args...)
	if err != nil {
		return "", Classify(err)
	}
	return row[1], c.checkSource(row[0])
}

// checkSource returns an error if the answer came from a replica, unless reads
// from replicas are allowed. If the role of the node has changed, the session
// ends, because a transaction may have begun before the change.
func (c *Conn) checkSource(replica string) error {
	switch {
	case replica != c.replica:
		return errors.Join(targets.NotApplied(errors.New("the role of the node has changed since the session began")), c.Close())
	case replica == "1" && c.levels[LevelRead] == ReadPrimary:
		return targets.NotApplied(fmt.Errorf("%s is a replica; level read=primary", c.node))
	}
	return nil
}

// executeWrite executes a statement that writes, in a transaction of its own.
func (c *Conn) executeWrite(ctx context.Context, sql string, args ...any) error {
	_, _, err := c.s.exec(ctx, sql, args...)
	return Classify(err)
}

// Read implements register.Store.
func (c *Conn) Read(ctx context.Context, key int) (v int, ok bool, err error) {
	text, err := c.readValue(ctx, "(SELECT v FROM kv WHERE k = ?)", key)
	if err != nil || text == "" {
		return 0, false, err
	}
	v, err = strconv.Atoi(text)
	return v, true, err
}

// Write implements register.Store.
func (c *Conn) Write(ctx context.Context, key, v int) error {
	return c.executeWrite(ctx, "INSERT INTO kv VALUES (?, ?) ON DUPLICATE KEY UPDATE v = VALUES(v)", key, v)
}

// CAS implements register.Store. CAS reads with a lock, because such a read
// returns the latest committed value at any isolation level. If this value is
// `old`, CAS writes the new value.
func (c *Conn) CAS(ctx context.Context, key, old, new int) (swap register.Swap, err error) {
	err = c.transact(ctx, func() (commits bool, err error) {
		_, rows, err := c.s.Query(ctx, "SELECT v FROM kv WHERE k = ? FOR UPDATE", key)
		if err != nil {
			return false, err
		}
		vs, err := parseNumbers(rows, 0)
		if err != nil {
			return false, err
		}
		if len(vs) == 0 || vs[0] != old {
			swap = register.Found(append(vs, 0)[0], len(vs) > 0)
			return false, nil
		}
		swap = register.Swap{Done: true}
		_, _, err = c.s.exec(ctx, "UPDATE kv SET v = ? WHERE k = ?", new, key)
		return true, err
	})
	return swap, err
}

// Add implements set.Store.
func (c *Conn) Add(ctx context.Context, element int) error {
	return c.executeWrite(ctx, "INSERT INTO elements (v) VALUES (?)", element)
}

// ReadAll implements set.Store.
func (c *Conn) ReadAll(ctx context.Context) ([]int, error) {
	// The outer join returns a row with the node's role even if there is no
	// element.
	_, rows, err := c.s.Query(ctx, "SELECT "+IsReplica+", v FROM (SELECT 1) AS one LEFT JOIN elements ON TRUE")
	if err != nil {
		return nil, Classify(err)
	}
	if err := c.checkSource(rows[0][0]); err != nil || rows[0][1] == "" {
		return []int{}, err
	}
	return parseNumbers(rows, 1)
}

// AddTo implements counter.Store.
func (c *Conn) AddTo(ctx context.Context, delta int) error {
	return c.executeWrite(ctx, "INSERT INTO counters VALUES (0, ?) ON DUPLICATE KEY UPDATE v = v + VALUES(v)", delta)
}

// Get implements counter.Store.
func (c *Conn) Get(ctx context.Context) (int, error) {
	text, err := c.readValue(ctx, "COALESCE((SELECT v FROM counters WHERE id = 0), 0)")
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(text)
}

// NextID implements ids.Store. The id comes from an AUTO_INCREMENT column.
func (c *Conn) NextID(ctx context.Context) (string, error) {
	_, id, err := c.s.exec(ctx, "INSERT INTO ids () VALUES ()")
	return strconv.FormatInt(id, 10), Classify(err)
}
