package postgres

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// task lists the statements of one kind of maintenance. If they name a table {t}, they run for each table of
// the run that is in use. {key} stands for the table's primary index, and {column} for its first column.
type task []string

// tasks leaves out TRUNCATE and the forms of ALTER TABLE that rewrite a table: by the chapter "Caveats", older
// snapshots see an empty table after them. On a system of somebody else, the tasks touch only the run's tables.
func tasks(external bool) map[string]task {
	all := map[string]task{
		"vacuum": {"VACUUM {t}"}, "vacuum-freeze": {"VACUUM FREEZE {t}"}, "vacuum-full": {"VACUUM FULL {t}"},
		"analyze": {"ANALYZE {t}"}, "cluster": {"CLUSTER {t} USING {key}"},
		"reindex": {"REINDEX TABLE {t}"}, "reindex-concurrently": {"REINDEX TABLE CONCURRENTLY {t}"},
		"create-index": {"DROP INDEX CONCURRENTLY IF EXISTS {t}_extra", "CREATE INDEX CONCURRENTLY {t}_extra ON {t} ({column})"},
	}
	if !external {
		maps.Copy(all, map[string]task{"checkpoint": {"CHECKPOINT"}, "switch-wal": {"SELECT pg_switch_wal()"}})
	}
	return all
}

func thresholds() map[string][]string {
	return map[string][]string{
		"max_wal_size": {"32MB"}, "wal_buffers": {"32kB"}, "shared_buffers": {"2MB"}, "work_mem": {"64kB"}, "bgwriter_delay": {"10ms"},
		"autovacuum_naptime": {"1s"}, "autovacuum_vacuum_threshold": {"1"}, "vacuum_freeze_min_age": {"0"},
		"max_pred_locks_per_transaction": {"10"}, "max_pred_locks_per_relation": {"1", "4"}, "max_pred_locks_per_page": {"0", "1"},
	}
}

func (s *system) maintenance() map[string]func(context.Context, string) (string, error) {
	all := map[string]func(context.Context, string) (string, error){}
	for name, t := range tasks(s.Spec.Topology == external) {
		all[name] = func(ctx context.Context, node string) (string, error) { return s.maintain(ctx, node, t) }
	}
	return all
}

// tablesInUse finds the newest tables of the run that have rows.
const tablesInUse = `SELECT quote_ident(relname), quote_ident(attname), indexrelid::regclass
	FROM pg_class c JOIN pg_attribute ON attrelid = c.oid AND attnum = 1 LEFT JOIN pg_index ON indrelid = c.oid AND indisprimary
	WHERE relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = current_schema()) AND relkind = 'r' AND pg_relation_size(c.oid) > 0
	ORDER BY c.oid DESC LIMIT 4`

// maintain runs a task on the primary. A standby can only make a checkpoint.
func (s *system) maintain(ctx context.Context, node string, t task) (proof string, err error) {
	if t[0] != "CHECKPOINT" || !slices.Contains(s.servers(), node) {
		node, err = s.findPrimary(ctx)
		if err != nil {
			return "", err
		}
	}
	c, err := s.connect(ctx, node, "capstan-maintenance")
	if err != nil {
		return "", err
	}
	defer c.Close(ctx)
	statements := t
	if strings.Contains(t[0], "{t}") {
		found, err := c.Script(ctx, tablesInUse)
		if err != nil {
			return "", fmt.Errorf("list the tables on %s: %w", node, err)
		}
		statements = t.on(found[0].Rows)
	}
	if len(statements) == 0 {
		return "", fmt.Errorf("%s has no table with rows for this task", node)
	}
	for _, sql := range statements {
		if err := c.Run(ctx, sql); err != nil {
			return "", fmt.Errorf("%s on %s: %w", sql, node, err)
		}
	}
	return node + " ran " + strings.Join(statements, "; "), nil
}

// on returns the statements for the rows of tablesInUse.
func (t task) on(tables [][][]byte) (statements []string) {
	for _, row := range tables {
		names := strings.NewReplacer("{t}", string(row[0]), "{column}", string(row[1]), "{key}", string(row[2]))
		for _, sql := range t {
			if row[2] != nil || !strings.Contains(sql, "{key}") {
				statements = append(statements, names.Replace(sql))
			}
		}
	}
	return statements
}
