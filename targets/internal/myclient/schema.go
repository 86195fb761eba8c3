package myclient

import (
	"strconv"

	"github.com/capstan-dev/capstan/targets"
)

// tables contains the definition of each table that a workload
// uses.
var tables = []string{
	"kv (k BIGINT PRIMARY KEY, v BIGINT NOT NULL)",
	"elements (pk BIGINT AUTO_INCREMENT PRIMARY KEY, v BIGINT NOT NULL)",
	"counters (id INT PRIMARY KEY, v BIGINT NOT NULL)",
	"ids (id BIGINT AUTO_INCREMENT PRIMARY KEY)",
	"lists (pk BIGINT PRIMARY KEY, sk BIGINT NOT NULL, nk BIGINT NOT NULL, v LONGTEXT NOT NULL, INDEX (sk))",
	"list_rows (pk BIGINT, sk BIGINT NOT NULL, nk BIGINT NOT NULL, i INT, v BIGINT NOT NULL, PRIMARY KEY (pk, i), INDEX (sk))",
	"registers (pk BIGINT PRIMARY KEY, sk BIGINT NOT NULL, nk BIGINT NOT NULL, v BIGINT NOT NULL, INDEX (sk))",
	"items (pk BIGINT PRIMARY KEY, sk BIGINT NOT NULL, nk BIGINT NOT NULL, v BIGINT NOT NULL, iv BIGINT NOT NULL, INDEX (sk), INDEX (iv))",
	"accounts (id INT PRIMARY KEY, balance BIGINT NOT NULL)",
	"monotonic (k BIGINT PRIMARY KEY, v BIGINT NOT NULL)",
	"skew_a (id BIGINT PRIMARY KEY, k BIGINT NOT NULL, INDEX (k))",
	"skew_b (id BIGINT PRIMARY KEY, k BIGINT NOT NULL, INDEX (k))",
}

// MakeTables returns the statements that create a database and its tables.
func MakeTables(database string) []string {
	all := []string{"CREATE DATABASE IF NOT EXISTS " + database}
	for _, t := range tables {
		all = append(all, "CREATE TABLE IF NOT EXISTS "+database+"."+t)
	}
	return all
}

// HasTables returns a query whose result is 1 if a database has all tables, and otherwise 0.
func HasTables(database string) string {
	return "SELECT COUNT(*) >= " + strconv.Itoa(len(tables)) + " FROM information_schema.tables WHERE table_schema = '" + database + "'"
}

// These are the names of the levels that a Conn follows, besides those of sqltables.
const (
	LevelIsolation = "isolation"
	LevelRead      = "read"

	ReadPrimary = "primary"
	ReadReplica = "replica"
)

// Isolation returns the level for the isolation of transactions.
func Isolation() targets.Level {
	return targets.Level{
		Name: LevelIsolation, Doc: "the isolation level of transactions",
		Values: []string{"repeatable-read", "read-uncommitted", "read-committed", "serializable"}, OfClients: true,
	}
}

// Reads returns the level that says which nodes answer reads.
func Reads() targets.Level {
	return targets.Level{
		Name: LevelRead, Doc: "primary: a replica refuses reads; replica: every node answers from its own copy",
		Values: []string{ReadPrimary, ReadReplica}, OfClients: true,
	}
}
