package cassandra

import (
	"context"
	"errors"
	"fmt"
	"io"

	gocql "github.com/apache/cassandra-gocql-driver/v2"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/internal/cqlclient"
	"github.com/capstan-dev/capstan/workloads/counter"
	"github.com/capstan-dev/capstan/workloads/ids"
	"github.com/capstan-dev/capstan/workloads/register"
	"github.com/capstan-dev/capstan/workloads/set"
)

// Conn is the session of one process with one node. The node coordinates all
// requests of the process. A Conn never reconnects. When Closed returns true,
// the caller must open a new Conn.
type Conn struct {
	s        *cqlclient.Session
	keyspace string
	levels   map[string]string
}

var (
	_ register.Store = (*Conn)(nil)
	_ set.Store      = (*Conn)(nil)
	_ counter.Store  = (*Conn)(nil)
	_ ids.Store      = (*Conn)(nil)
)

// Open implements targets.System.
func (s *system) Open(ctx context.Context, node string, _ int) (io.Closer, error) {
	ses, err := s.connect(ctx, node)
	if err != nil {
		return nil, targets.NotApplied(err)
	}
	return &Conn{s: ses, keyspace: s.keyspace, levels: s.Spec.Levels}, nil
}

// Close closes the connection without waiting for running calls.
func (c *Conn) Close() error { c.s.Close(); return nil }

// Closed returns true if the connection is broken.
func (c *Conn) Closed() bool { return c.s.Closed() }

func isSerial(level string) bool { return level == serial || level == localSerial }

// plainLevel returns the consistency level for requests without Paxos.
func plainLevel(level string) gocql.Consistency {
	switch level {
	case serial:
		return gocql.Quorum
	case localSerial:
		return gocql.LocalQuorum
	}
	return gocql.ParseConsistency(level)
}

// readQuery returns a query at the read level.
func (c *Conn) readQuery(cql string, args ...any) *gocql.Query {
	return c.s.Query(cql, args...).Consistency(plainLevel(c.levels[levelRead]))
}

// readRegister returns a query for a register. The level may be serial, because
// lightweight transactions may write registers.
func (c *Conn) readRegister(cql string, args ...any) *gocql.Query {
	if level := c.levels[levelRead]; isSerial(level) {
		return c.s.Query(cql, args...).Consistency(gocql.ParseConsistency(level))
	}
	return c.readQuery(cql, args...)
}

// write executes a plain write.
func (c *Conn) write(ctx context.Context, cql string, args ...any) error {
	if c.Closed() {
		return targets.ErrClosed
	}
	defer c.s.CloseAfter(ctx)()
	q := c.s.Query(cql, args...).Consistency(plainLevel(c.levels[levelWrite]))
	return cqlclient.Classify(q.ExecContext(ctx))
}

// serialLevels returns the serial consistency level of a lightweight
// transaction, and the level at which its commit is acknowledged. The
// transaction is serial in all datacenters, unless the level for writes limits
// it to the local datacenter.
func (c *Conn) serialLevels() (paxos, commit gocql.Consistency) {
	if c.levels[levelWrite] == localSerial {
		return gocql.LocalSerial, gocql.LocalQuorum
	}
	return gocql.Serial, gocql.Quorum
}

// transact executes a lightweight transaction. If the condition of the
// transaction does not hold, transact returns the current row, or nothing if
// there is no row.
func (c *Conn) transact(ctx context.Context, cql string, args ...any) (applied bool, found map[string]any, err error) {
	if c.Closed() {
		return false, nil, targets.ErrClosed
	}
	defer c.s.CloseAfter(ctx)()
	paxos, commit := c.serialLevels()
	found = map[string]any{}
	q := c.s.Query(cql, args...).Consistency(commit).SerialConsistency(paxos)
	applied, err = q.MapScanCASContext(ctx, found)
	return applied, found, cqlclient.ClassifyCAS(err)
}

// scanRow reads one row, and returns whether there was one.
func (c *Conn) scanRow(ctx context.Context, q *gocql.Query, dest ...any) (there bool, err error) {
	if c.Closed() {
		return false, targets.ErrClosed
	}
	defer c.s.CloseAfter(ctx)()
	it := q.IterContext(ctx)
	there = it.Scan(dest...)
	return there, cqlclient.Classify(it.Close())
}

// Read implements register.Store.
func (c *Conn) Read(ctx context.Context, key int) (int, bool, error) {
	var v *int
	_, err := c.scanRow(ctx, c.readRegister("SELECT v FROM "+c.keyspace+".registers WHERE k = ?", key), &v)
	if err != nil || v == nil {
		return 0, false, err
	}
	return *v, true, nil
}

// Write implements register.Store. A lightweight transaction must have a
// condition, so the method uses the condition that the register does not have
// the new value yet. If the register already has this value, the write is not
// needed.
func (c *Conn) Write(ctx context.Context, key, v int) error {
	if !isSerial(c.levels[levelWrite]) {
		return c.write(ctx, "UPDATE "+c.keyspace+".registers SET v = ? WHERE k = ?", v, key)
	}
	_, _, err := c.transact(ctx, "UPDATE "+c.keyspace+".registers SET v = ? WHERE k = ? IF v != ?", v, key, v)
	return err
}

// CAS implements register.Store.
func (c *Conn) CAS(ctx context.Context, key, old, new int) (register.Swap, error) {
	if !isSerial(c.levels[levelWrite]) {
		switch c.levels[levelCAS] {
		case casRefused:
			return register.Swap{}, fmt.Errorf("%w: a plain write has no condition", history.ErrNotOffered)
		case casClient:
			return c.readModifyWrite(ctx, key, old, new)
		}
	}
	applied, found, err := c.transact(ctx, "UPDATE "+c.keyspace+".registers SET v = ? WHERE k = ? IF v = ?", new, key, old)
	if err != nil || applied {
		return register.Swap{Done: applied}, err
	}
	v, there := found["v"].(int)
	return register.Found(v, there), nil
}

// readModifyWrite is not atomic. If another client writes between the read and
// the write, the write of the other client is lost.
func (c *Conn) readModifyWrite(ctx context.Context, key, old, new int) (register.Swap, error) {
	v, there, err := c.Read(ctx, key)
	if err != nil {
		return register.Swap{}, targets.NotApplied(err)
	}
	if !there || v != old {
		return register.Found(v, there), nil
	}
	return register.Swap{Done: true}, c.Write(ctx, key, new)
}

// The set and the counter of a run are in one partition, with this key.
const only = 0

// Add implements set.Store.
func (c *Conn) Add(ctx context.Context, element int) error {
	if c.levels[levelSet] == "collection" {
		return c.write(ctx, "UPDATE "+c.keyspace+".sets SET v = v + ? WHERE k = ?", []int{element}, only)
	}
	return c.write(ctx, "INSERT INTO "+c.keyspace+".elements (k, v) VALUES (?, ?)", only, element)
}

// ReadAll implements set.Store.
func (c *Conn) ReadAll(ctx context.Context) ([]int, error) {
	if c.levels[levelSet] == "collection" {
		var all []int
		_, err := c.scanRow(ctx, c.readQuery("SELECT v FROM "+c.keyspace+".sets WHERE k = ?", only), &all)
		return all, err
	}
	if c.Closed() {
		return nil, targets.ErrClosed
	}
	defer c.s.CloseAfter(ctx)()
	all := []int{}
	it := c.readQuery("SELECT v FROM "+c.keyspace+".elements WHERE k = ?", only).IterContext(ctx)
	for v := 0; it.Scan(&v); {
		all = append(all, v)
	}
	return all, cqlclient.Classify(it.Close())
}

// AddTo implements counter.Store.
func (c *Conn) AddTo(ctx context.Context, delta int) error {
	return c.write(ctx, "UPDATE "+c.keyspace+".counters SET n = n + ? WHERE k = ?", int64(delta), only)
}

// Get implements counter.Store.
func (c *Conn) Get(ctx context.Context) (int, error) {
	n := 0
	_, err := c.scanRow(ctx, c.readQuery("SELECT n FROM "+c.keyspace+".counters WHERE k = ?", only), &n)
	return n, err
}

// NextID implements ids.Store. The id is a UUID from the node's address and
// clock.
func (c *Conn) NextID(ctx context.Context) (string, error) {
	var id gocql.UUID
	q := c.s.Query("SELECT now() FROM system.local").Consistency(gocql.One)
	if there, err := c.scanRow(ctx, q, &id); err != nil {
		return "", err
	} else if !there {
		return "", errors.New("the answer has no identifier")
	}
	return id.String(), nil
}
