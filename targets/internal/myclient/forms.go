package myclient

import (
	"context"
	"errors"

	"github.com/go-sql-driver/mysql"

	"github.com/capstan-dev/capstan/targets/internal/sqltables"
)

// Forms returns the forms of statements that MariaDB and MySQL have.
func Forms() sqltables.Forms {
	return sqltables.Forms{
		Reads: append(accessPaths(), sqltables.StandardReads()...), Writes: append(writes(), sqltables.StandardWrites()...),
		Append: "CONCAT({t}.v, ',', {e})", Copy: "CREATE TABLE IF NOT EXISTS {t} LIKE {like}", Explain: "EXPLAIN FORMAT=TRADITIONAL ",
	}
}

// accessPaths looks in each plan for the type of access, the possible keys, and the key.
func accessPaths() []sqltables.Read {
	const near = "pk BETWEEN {k} - 1 AND {k} + 1 AND nk = {k}"
	path := func(name, keys, where, plan string) sqltables.Read {
		return sqltables.Read{Name: name, SQL: "SELECT v FROM {t} FORCE INDEX (" + keys + ") WHERE " + where, Locks: true, Plan: plan}
	}
	index := func(name, key, where, plan, change string) sqltables.Read {
		r := path(name, key, where, plan+" "+key+" "+key)
		r.Needs = "ALTER TABLE {t} " + change
		return r
	}
	// An entry of this index moves when the value changes, so a locking read without gap locks may miss it.
	covering := index("index-only", "by_value", "sk = {k}", "ref", "ADD INDEX by_value (sk, v)")
	covering.Locks, covering.Plan = false, covering.Plan+" .*Using index$"
	covering.NeedsText = "ALTER TABLE {t} MODIFY v VARCHAR(3000) CHARACTER SET ascii NOT NULL"
	return []sqltables.Read{
		path("primary", "PRIMARY", "pk = {k}", "const PRIMARY PRIMARY"),
		path("secondary", "sk", "sk = {k}", "ref sk sk"),
		{Name: "scan", SQL: "SELECT v FROM {t} USE INDEX () WHERE nk = {k}", Locks: true, Plan: "lists ALL"},
		path("range", "PRIMARY", near, "range PRIMARY PRIMARY"),
		path("backward", "PRIMARY", near+" ORDER BY pk DESC", "range PRIMARY PRIMARY .*Using where(; Backward index scan)?$"),
		path("in-list", "sk", "sk IN (-1, {k})", "range sk sk"),
		path("index-scan", "sk", "nk = {k} ORDER BY sk", "index sk"),
		path("index-merge", "PRIMARY, sk", "sk = {k} OR pk = {k}", "index_merge"),
		covering,
		index("unique", "by_unique", "sk = {k}", "const", "ADD UNIQUE INDEX by_unique (sk)"),
		index("expression", "by_virtual", "gk = {k} + 1", "ref", "ADD COLUMN gk BIGINT AS (nk + 1) VIRTUAL, ADD INDEX by_virtual (gk)"),
	}
}

func writes() []sqltables.Write {
	const (
		insert, update = sqltables.InsertRow, sqltables.UpdateRow
		into           = " INTO {t} (pk, sk, nk, v) VALUES ({k}, {k}, {k}, "
	)
	return []sqltables.Write{
		{Name: "upsert", Tries: []string{insert + " ON DUPLICATE KEY UPDATE v = {next}"}},
		{Name: "insert-ignore", Tries: []string{"INSERT IGNORE" + into + "{first})", update}},
		{Name: "update-join", Tries: []string{"UPDATE {t} JOIN {t} b ON {t}.pk = b.nk SET {t}.v = {next} WHERE b.sk = {k}", insert}},
		{Name: "replace", Locked: []string{"REPLACE" + into + "{next})"}},
	}
}

// alone implements sqltables.Session.Alone.
func (c *Conn) alone(ctx context.Context, writes bool, do func() error) error {
	err := do()
	if err == nil && !writes {
		err = c.stillReadable(ctx)
	}
	return Classify(err)
}

// lacks implements sqltables.Session.Lacks. The class 42 of SQLSTATE is for syntax and features.
func lacks(err error) bool {
	var e *mysql.MySQLError
	return errors.As(err, &e) && (string(e.SQLState[:2]) == "42" || string(e.SQLState[:2]) == "0A")
}
