package mysql

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/targets/internal/myclient"
)

// tasks returns the statement of each kind of maintenance. If it names a table {t}, it runs for each table of the
// run that is in use. {index} adds an index, or drops it again. A transaction whose snapshot is older than a new
// table or index gets an error. On a system of somebody else, the tasks touch only the run's tables.
func tasks(external bool) map[string]string {
	all := map[string]string{
		"optimize": "OPTIMIZE TABLE {t}", "analyze": "ANALYZE TABLE {t}",
		"rebuild": "ALTER TABLE {t} FORCE, ALGORITHM = INPLACE", "copy-table": "ALTER TABLE {t} FORCE, ALGORITHM = COPY",
		"create-index": "ALTER TABLE {t} {index}",
	}
	if !external { // LOCAL keeps a replica from logging a transaction that its primary does not have
		maps.Copy(all, map[string]string{"flush-logs": "FLUSH LOCAL LOGS", "flush-tables": "FLUSH LOCAL TABLES"})
	}
	return all
}

func thresholds() map[string][]string {
	return map[string][]string{
		"innodb_buffer_pool_size": {"16M"}, "innodb_log_buffer_size": {"2M"}, "innodb_purge_batch_size": {"1"},
		"max_binlog_size": {"65536"}, "binlog_cache_size": {"4096"}, "table_open_cache": {"16"},
	}
}

func (s *system) maintenance() map[string]func(context.Context, string) (string, error) {
	all := map[string]func(context.Context, string) (string, error){}
	for name, sql := range tasks(s.Spec.Topology == external) {
		all[name] = func(ctx context.Context, node string) (string, error) { return s.maintain(ctx, node, sql) }
	}
	return all
}

// maintain runs a task. One that changes tables runs on a node that accepts writes.
func (s *system) maintain(ctx context.Context, node, task string) (proof string, err error) {
	onTables := strings.Contains(task, "{t}")
	if onTables {
		node, err = s.findWriter(ctx, node)
		if err != nil {
			return "", err
		}
	}
	ses, err := s.connect(ctx, node, admin, s.database)
	if err != nil {
		return "", err
	}
	defer ses.Close()
	statements := []string{task}
	if onTables {
		statements, err = forTablesInUse(ctx, ses, task)
		if err != nil {
			return "", fmt.Errorf("list the tables on %s: %w", node, err)
		}
	}
	if len(statements) == 0 {
		return "", fmt.Errorf("%s has no table with rows for this task", node)
	}
	for _, sql := range statements {
		if err := runTask(ctx, ses, sql); err != nil {
			return "", fmt.Errorf("%s on %s: %w", sql, node, err)
		}
	}
	return node + " ran " + strings.Join(statements, "; "), nil
}

// runTask also looks at the rows of a statement, in which OPTIMIZE and ANALYZE report their errors.
func runTask(ctx context.Context, ses *myclient.Session, sql string) error {
	_, rows, err := ses.Query(ctx, sql)
	if i := slices.IndexFunc(rows, func(row []string) bool { return len(row) == 4 && strings.EqualFold(row[2], "error") }); i >= 0 {
		return errors.New(rows[i][3])
	}
	return err
}

// forTablesInUse returns the statements of a task for the newest tables that have rows.
func forTablesInUse(ctx context.Context, ses *myclient.Session, task string) (statements []string, err error) {
	const most = 4
	_, tables, err := ses.Query(ctx, `SELECT table_name FROM information_schema.tables WHERE table_schema = DATABASE()
		ORDER BY create_time DESC LIMIT 16`)
	if err != nil {
		return nil, err
	}
	for _, t := range tables {
		columns, rows, err := ses.Query(ctx, "SELECT * FROM "+t[0]+" LIMIT 1")
		if err != nil {
			return nil, err
		}
		if len(rows) == 0 || len(statements) == most {
			continue
		}
		_, extra, err := ses.Query(ctx, "SHOW INDEX FROM "+t[0]+" WHERE key_name = 'extra'")
		if err != nil {
			return nil, err
		}
		change := "ADD INDEX extra (" + columns[0] + ")"
		if len(extra) > 0 {
			change = "DROP INDEX extra"
		}
		statements = append(statements, strings.NewReplacer("{t}", t[0], "{index}", change).Replace(task))
	}
	return statements, nil
}
