package myclient

import (
	"context"
	"errors"
	"fmt"

	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/internal/sqltables"
	"github.com/capstan-dev/capstan/workloads/predicate"
	"github.com/capstan-dev/capstan/workloads/txn"
)

var (
	_ txn.Appender    = (*Conn)(nil)
	_ txn.Registers   = (*Conn)(nil)
	_ predicate.Store = (*Conn)(nil)
)

// statements returns the SQL dialect of MariaDB and MySQL.
func statements() sqltables.Dialect {
	return sqltables.Dialect{
		Forms:    Forms(),
		Half:     "SELECT balance FROM accounts WHERE MOD(id, 2) = $1 ORDER BY id",
		Count:    "INSERT INTO monotonic VALUES ($1, $2) ON DUPLICATE KEY UPDATE v = VALUES(v)",
		NextRow:  "INSERT INTO list_rows (pk, sk, nk, i, v) SELECT $1, $1, $1, COALESCE(MAX(i), 0) + 1, $2 FROM list_rows",
		NewItem:  "INSERT IGNORE INTO items (pk, sk, nk, v, iv) VALUES ($1, $1, $1, $2, $2)",
		Register: upsert("registers", "$2"),
		List:     upsert("lists", "$2"),
		Concat:   upsert("lists", "CONCAT(v, ',', $2)"),
		Item: sqltables.Upsert{
			Update: "UPDATE items SET v = $2, iv = $2",
			Insert: "INSERT INTO items (pk, sk, nk, v, iv) VALUES ($1, $1, $1, $2, $2) ON DUPLICATE KEY UPDATE v = $2, iv = $2",
		},
	}
}

func upsert(table, to string) sqltables.Upsert {
	return sqltables.Upsert{
		Update: "UPDATE " + table + " SET v = " + to,
		Insert: "INSERT INTO " + table + " (pk, sk, nk, v) VALUES ($1, $1, $1, $2) ON DUPLICATE KEY UPDATE v = " + to,
	}
}

// transact runs one transaction. The function `do` makes the reads and writes,
// and returns true to commit them. Until the COMMIT is sent, the transaction
// certainly has no effect, because the server rolls it back when the connection
// ends. If `do` returns false without an error, the reads are still valid.
func (c *Conn) transact(ctx context.Context, do func() (commit bool, err error)) error {
	if _, _, err := c.s.exec(ctx, "START TRANSACTION"); err != nil {
		return c.rollback(ctx, fmt.Errorf("begin: %w", err))
	}
	commit, err := do()
	if err == nil {
		err = c.stillReadable(ctx)
	}
	if err != nil {
		return c.rollback(ctx, err)
	}
	if !commit {
		if _, _, err := c.s.exec(ctx, "ROLLBACK"); err != nil {
			return errors.Join(Classify(fmt.Errorf("end the read transaction: %w", err)), c.Close())
		}
		return nil
	}
	if _, _, err := c.s.exec(ctx, "COMMIT"); err != nil {
		err = classifyCommit(fmt.Errorf("commit: %w", err))
		return errors.Join(err, c.Close()) // the end of the connection also ends the transaction
	}
	return nil
}

// stillReadable returns an error if the node has become a replica, unless reads
// from replicas are allowed. Writes need no check, because a replica refuses
// them.
func (c *Conn) stillReadable(ctx context.Context) error {
	if c.levels[LevelRead] != ReadPrimary {
		return nil
	}
	row, err := c.s.Row(ctx, "SELECT "+IsReplica)
	if err != nil {
		return err
	}
	return c.checkSource(row[0])
}

// rollback ends a transaction after an error. If the rollback fails, the
// connection is closed, which also ends the transaction.
func (c *Conn) rollback(ctx context.Context, why error) error {
	if !c.Closed() {
		if _, _, err := c.s.exec(ctx, "ROLLBACK"); err != nil {
			why = errors.Join(why, err, c.Close())
		}
	}
	return targets.NotApplied(why)
}
