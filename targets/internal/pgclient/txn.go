package pgclient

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

// dialect returns the SQL dialect of PostgreSQL. All parameters are sent as
// text. If no column determines the type of a parameter, the statement names
// the type.
func dialect() sqltables.Dialect {
	return sqltables.Dialect{
		Forms:    Forms(),
		Half:     "SELECT balance FROM accounts WHERE id % 2 = $1 ORDER BY id",
		Count:    "INSERT INTO monotonic VALUES ($1, $2) ON CONFLICT (k) DO UPDATE SET v = excluded.v",
		NextRow:  "INSERT INTO list_rows SELECT $1::int, $1::int, $1::int, coalesce(max(i), 0) + 1, $2::int FROM list_rows",
		NewItem:  "INSERT INTO items VALUES ($1, $1, $1, $2, $2) ON CONFLICT DO NOTHING",
		Register: upsert("registers", "$2::int", "$2::int"),
		List:     upsert("lists", "$2::text", "$2::text"),
		Concat:   upsert("lists", "$2::text", "lists.v || ',' || $2::text"),
		Item: sqltables.Upsert{
			Update: "UPDATE items SET v = $2, iv = $2",
			Insert: "INSERT INTO items VALUES ($1, $1, $1, $2, $2) ON CONFLICT (pk) DO UPDATE SET v = excluded.v, iv = excluded.v",
		},
	}
}

func upsert(table, value, to string) sqltables.Upsert {
	return sqltables.Upsert{
		Update: "UPDATE " + table + " SET v = " + to,
		Insert: "INSERT INTO " + table + " VALUES ($1::int, $1::int, $1::int, " + value + ") ON CONFLICT (pk) DO UPDATE SET v = " + to,
	}
}

// transact runs one transaction. The function `do` makes the reads and writes,
// and returns true to commit them. Until the COMMIT is sent, the transaction
// certainly has no effect, because the server rolls it back when the connection
// ends. If `do` returns false without an error, the reads are still valid.
func (c *Conn) transact(ctx context.Context, do func() (commit bool, err error)) error {
	if err := c.begin(ctx); err != nil {
		return c.rollback(ctx, err)
	}
	commit, err := do()
	if err != nil {
		return c.rollback(ctx, err)
	}
	if commit {
		return c.commit(ctx)
	}
	if _, err := c.s.Script(ctx, "ROLLBACK"); err != nil {
		return errors.Join(Classify(fmt.Errorf("end the read transaction: %w", err)), c.Close())
	}
	return nil
}

// begin starts a transaction, and checks the role of the node in
// the same round trip.
func (c *Conn) begin(ctx context.Context) error {
	results, err := c.s.Script(ctx, "BEGIN; "+askRole)
	if err != nil {
		return fmt.Errorf("begin: %w", err)
	}
	answer := results[len(results)-1].Rows[0]
	return c.checkRole([]string{string(answer[0]), string(answer[1])})
}

// rollback ends a transaction after an error. If the rollback fails, the
// connection is closed, which also ends the transaction.
func (c *Conn) rollback(ctx context.Context, why error) error {
	if !c.s.IsClosed() {
		if _, err := c.s.Script(ctx, "ROLLBACK"); err != nil {
			why = errors.Join(why, err, c.Close())
		}
	}
	return targets.NotApplied(why)
}

// commit sends the COMMIT and classifies the outcome. For a failed transaction
// the server answers ROLLBACK, without an error.
func (c *Conn) commit(ctx context.Context) error {
	results, err := c.s.Script(ctx, "COMMIT")
	if err != nil {
		return Classify(fmt.Errorf("commit: %w", err))
	}
	if tag := results[len(results)-1].CommandTag.String(); tag != "COMMIT" {
		return targets.NotApplied(fmt.Errorf("commit: the server answered %s", tag))
	}
	return nil
}
