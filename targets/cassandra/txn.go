package cassandra

import (
	"context"
	"fmt"
	"slices"

	gocql "github.com/apache/cassandra-gocql-driver/v2"

	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/internal/cqlclient"
	"github.com/capstan-dev/capstan/workloads/txn"
)

var (
	_ txn.Appender  = (*Conn)(nil)
	_ txn.Registers = (*Conn)(nil)
)

// cell is a row of the partition for transactions. The version counts the
// changes of the row.
type cell struct {
	version *int
	v       []int
	changed bool // the transaction has changed the row
}

// AppendTxn implements txn.Appender.
func (c *Conn) AppendTxn(ctx context.Context, mops []txn.Mop) ([]txn.Mop, error) {
	return c.runTransaction(ctx, mops, func(m *txn.Mop, row *cell) {
		if m.F == "append" {
			row.v = append(slices.Clone(row.v), m.Value)
			row.changed = true
			return
		}
		m.List = append([]int{}, row.v...)
	})
}

// WriteTxn implements txn.Registers. A register is a list with one element.
func (c *Conn) WriteTxn(ctx context.Context, mops []txn.Mop) ([]txn.Mop, error) {
	return c.runTransaction(ctx, mops, func(m *txn.Mop, row *cell) {
		if m.F == "w" {
			row.v = []int{m.Value}
			row.changed = true
			return
		}
		m.Known = len(row.v) > 0
		if m.Known {
			m.Value = row.v[0]
		}
	})
}

// runTransaction reads all rows together, computes the changes in the client,
// and writes them in one batch. The batch takes effect only if no row has
// changed since the read. If the consistency level for writes is not serial,
// the batch has no conditions.
func (c *Conn) runTransaction(ctx context.Context, mops []txn.Mop, do func(*txn.Mop, *cell)) ([]txn.Mop, error) {
	var keys []int
	for _, m := range mops {
		if !slices.Contains(keys, m.Key) {
			keys = append(keys, m.Key)
		}
	}
	// Lists and registers can share the same keys, because a run uses only one
	// of them.
	rows, err := c.readCells(ctx, keys)
	if err != nil {
		return nil, targets.NotApplied(fmt.Errorf("read: %w", err))
	}
	writes := false
	for i := range mops {
		row := rows[mops[i].Key]
		do(&mops[i], row)
		writes = writes || row.changed
	}
	if !writes {
		return mops, nil
	}
	return mops, c.writeCells(ctx, keys, rows)
}

// readCells reads rows of the partition in one request.
func (c *Conn) readCells(ctx context.Context, keys []int) (map[int]*cell, error) {
	if c.Closed() {
		return nil, targets.ErrClosed
	}
	defer c.s.CloseAfter(ctx)()
	rows := map[int]*cell{}
	for _, k := range keys {
		rows[k] = &cell{}
	}
	it := c.readRegister("SELECT k, version, v FROM "+c.keyspace+".cells WHERE p = ? AND k IN ?", only, keys).IterContext(ctx)
	var k int
	for row := (cell{}); it.Scan(&k, &row.version, &row.v); row = (cell{}) {
		if rows[k] != nil {
			*rows[k] = row
		}
	}
	return rows, cqlclient.Classify(it.Close())
}

// writeCells writes the changed rows. The batch also contains the rows that
// were only read, because it must check their versions.
func (c *Conn) writeCells(ctx context.Context, keys []int, rows map[int]*cell) error {
	if c.Closed() {
		return targets.ErrClosed
	}
	defer c.s.CloseAfter(ctx)()
	serially := isSerial(c.levels[levelWrite])
	paxos, commit := c.serialLevels()
	if !serially {
		commit = plainLevel(c.levels[levelWrite])
	}
	b := c.s.Batch(gocql.UnloggedBatch).Consistency(commit).SerialConsistency(paxos)
	for _, k := range keys {
		c.addRow(b, k, rows[k], serially)
	}
	if !serially {
		return cqlclient.Classify(b.ExecContext(ctx))
	}
	applied, it, err := b.ExecCASContext(ctx)
	if it != nil {
		_ = it.Close() // the rows of the answer are not needed
	}
	if err != nil {
		return cqlclient.ClassifyCAS(err)
	}
	if !applied {
		return targets.NotApplied(fmt.Errorf("a row has changed"))
	}
	return nil
}

// addRow adds the write of a row to a batch. If `serially` is true, the write
// has the condition that the row has not changed.
func (c *Conn) addRow(b *gocql.Batch, key int, row *cell, serially bool) {
	update := "UPDATE " + c.keyspace + ".cells SET version = ?, v = ? WHERE p = ? AND k = ?"
	switch {
	case !serially && row.changed:
		b.Query(update, nextVersion(row.version), row.v, only, key)
	case !serially:
	case row.changed:
		b.Query(update+" IF version = ?", nextVersion(row.version), row.v, only, key, row.version)
	default:
		b.Query(update+" IF version = ?", row.version, row.v, only, key, row.version)
	}
}

func nextVersion(version *int) int {
	if version == nil {
		return 1
	}
	return *version + 1
}
