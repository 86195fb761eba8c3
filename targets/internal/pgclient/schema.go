package pgclient

import "github.com/capstan-dev/capstan/targets"

// MakeTables creates the tables of all workloads in the first schema of the search path.
const MakeTables = `
CREATE TABLE IF NOT EXISTS kv (k int PRIMARY KEY, v int NOT NULL);
CREATE TABLE IF NOT EXISTS elements (v int NOT NULL);
CREATE TABLE IF NOT EXISTS lists (pk int PRIMARY KEY, sk int NOT NULL, nk int NOT NULL, v text NOT NULL);
CREATE INDEX IF NOT EXISTS lists_sk ON lists (sk);
CREATE TABLE IF NOT EXISTS list_rows (pk int, sk int NOT NULL, nk int NOT NULL, i int, v int NOT NULL, PRIMARY KEY (pk, i));
CREATE INDEX IF NOT EXISTS list_rows_sk ON list_rows (sk);
CREATE TABLE IF NOT EXISTS registers (pk int PRIMARY KEY, sk int NOT NULL, nk int NOT NULL, v int NOT NULL);
CREATE TABLE IF NOT EXISTS items (pk int PRIMARY KEY, sk int NOT NULL, nk int NOT NULL, v bigint NOT NULL, iv bigint NOT NULL);
CREATE INDEX IF NOT EXISTS items_sk ON items (sk);
CREATE INDEX IF NOT EXISTS items_iv ON items (iv);
CREATE TABLE IF NOT EXISTS counters (id int PRIMARY KEY, v bigint NOT NULL);
CREATE TABLE IF NOT EXISTS accounts (id int PRIMARY KEY, balance bigint NOT NULL);
CREATE TABLE IF NOT EXISTS monotonic (k int PRIMARY KEY, v int NOT NULL);
CREATE TABLE IF NOT EXISTS skew_a (id int PRIMARY KEY, k int NOT NULL);
CREATE INDEX IF NOT EXISTS skew_a_k ON skew_a (k);
CREATE TABLE IF NOT EXISTS skew_b (id int PRIMARY KEY, k int NOT NULL);
CREATE INDEX IF NOT EXISTS skew_b_k ON skew_b (k);
CREATE SEQUENCE IF NOT EXISTS ids;
CREATE INDEX IF NOT EXISTS registers_sk ON registers (sk);`

// HasTables is an SQL condition that is true if the tables exist. One table
// proves this, because one transaction creates all tables.
const HasTables = "to_regclass('registers_sk') IS NOT NULL"

// These are the names of the levels that a Conn follows, besides those of sqltables.
const (
	LevelRead      = "read"
	LevelCommit    = "synchronous_commit"
	LevelIsolation = "isolation"

	ReadPrimary = "primary"
	ReadReplica = "replica"
)

// Reads returns the level that says which nodes answer reads.
func Reads(values ...string) targets.Level {
	return targets.Level{
		Name: LevelRead, Doc: "primary: a standby refuses reads; replica: every node answers from its own copy",
		Values: values, OfClients: true,
	}
}

// Isolation returns the level for the isolation of transactions. The default is
// PostgreSQL's own default. This default is enough for single operations,
// because each operation is one statement on one row. A statement on one row is
// atomic at every level.
func Isolation() targets.Level {
	return targets.Level{
		Name: LevelIsolation, Doc: "the isolation level of transactions; a standby supports at most repeatable-read",
		Values: []string{"read-committed", "repeatable-read", "serializable"}, OfClients: true,
	}
}
