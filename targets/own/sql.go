package own

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/plan/yamlnode"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/deploy"
	"github.com/capstan-dev/capstan/targets/internal/myclient"
	"github.com/capstan-dev/capstan/targets/internal/pgclient"
	"github.com/capstan-dev/capstan/targets/internal/sqltables"
)

// dialect performs all workloads of the built-in target with its name, on tables
// in a schema of the run.
type dialect struct {
	conn   io.Closer // a nil pointer of the type that open returns
	levels []targets.Level
	open   func(ctx context.Context, l link, node, schema string, levels map[string]string) (io.Closer, error)
	// The query `exist` returns 1 if a node has the tables.
	statements func(schema string) (create []string, exist, drop string)
}

func dialects() map[string]*dialect {
	return map[string]*dialect{
		"postgres": {
			conn: (*pgclient.Conn)(nil), open: openPostgresTables,
			levels: append(sqltables.Levels(), pgclient.Forms().Portable().Level(),
				pgclient.Isolation(), pgclient.Reads(pgclient.ReadPrimary, pgclient.ReadReplica)),
			statements: func(schema string) ([]string, string, string) {
				use, create := "SET search_path = "+schema+";", []string{"CREATE SCHEMA IF NOT EXISTS " + schema}
				for line := range strings.Lines(strings.TrimSpace(pgclient.MakeTables)) { // some servers allow only one change in a transaction
					create = append(create, use+line)
				}
				return create, "SELECT count(*) FROM pg_indexes WHERE indexname = 'registers_sk' AND schemaname = '" + schema + "'", "DROP SCHEMA IF EXISTS " + schema + " CASCADE"
			},
		},
		"mysql": {
			conn: (*myclient.Conn)(nil), open: openMySQLTables,
			levels: append(sqltables.Levels(), myclient.Forms().Portable().Level(), myclient.Isolation(), myclient.Reads()),
			statements: func(schema string) ([]string, string, string) {
				return myclient.MakeTables(schema), myclient.HasTables(schema), "DROP DATABASE IF EXISTS " + schema
			},
		},
	}
}

func openPostgresTables(ctx context.Context, l link, node, schema string, levels map[string]string) (io.Closer, error) {
	config, err := pgclient.Login(l.url)
	if err != nil {
		return nil, errors.Join(err, l.conn.Close())
	}
	s, err := pgclient.Connect(ctx, l.conn, config, schema)
	if err != nil {
		return nil, err
	}
	return pgclient.NewConn(ctx, s, node, levels)
}

func openMySQLTables(ctx context.Context, l link, node, schema string, levels map[string]string) (io.Closer, error) {
	login, err := myclient.LoginOf(l.url)
	if err != nil {
		return nil, errors.Join(err, l.conn.Close())
	}
	login.Database = schema
	s, err := myclient.Connect(ctx, l.conn, login)
	if err != nil {
		return nil, err
	}
	return myclient.NewConn(ctx, s, node, levels)
}

// readDialect reads the field sql, and adds its levels.
func (r *reader) readDialect(f yamlnode.Field, levels *yamlnode.Field) {
	s, name := r.s, r.Text(f)
	s.sql = dialects()[name]
	if s.sql == nil {
		r.Errorf(f, "want one of %s, got %s", strings.Join(slices.Sorted(maps.Keys(dialects())), ", "), yamlnode.Describe(f.Node))
		return
	}
	if s.scheme != name {
		r.Errorf(f, "want the field url with the same protocol, like %s://user:password@${address}/database, or such endpoints", name)
	}
	r.addLevels(s.sql.levels, levels)
}

// addLevels adds the levels of a built-in client. A level of the file with the same name chooses among the values.
func (r *reader) addLevels(all []targets.Level, levels *yamlnode.Field) {
	s := r.s
	for _, l := range all {
		i := slices.IndexFunc(s.levels, func(own targets.Level) bool { return own.Name == l.Name })
		if i < 0 {
			s.levels = append(s.levels, l)
			continue
		}
		s.levels[i].Doc = l.Doc
		r.Each(*levels, func(name string, _, values yamlnode.Field) {
			if name == l.Name {
				r.choices(values, "value", l.Values)
			}
		})
	}
}

func (c *clients) schema() string { return fmt.Sprintf("capstan_%d", c.base) }

func (c *clients) openTables(ctx context.Context, node string) (io.Closer, error) {
	l, err := c.link(ctx, node)
	if err != nil {
		return nil, err
	}
	levels := map[string]string{}
	for _, known := range c.s.sql.levels {
		levels[known.Name] = c.spec.Levels[known.Name]
	}
	return c.s.sql.open(ctx, l, node, c.schema(), levels)
}

// tableRequests returns the requests that create and drop the tables of the field sql.
func (c *clients) tableRequests() (create, drop []*request) {
	if c.s.sql == nil {
		return nil, nil
	}
	statements, _, last := c.s.sql.statements(c.schema())
	for _, text := range statements {
		create = append(create, &request{body: text, name: "create the tables"})
	}
	return create, []*request{{body: last}}
}

// awaitTables waits until all nodes have the tables. Then it tries a session, so that
// a setting that the server lacks ends the run with a reason.
func (c *clients) awaitTables(ctx context.Context, nodes []string) error {
	_, exist, _ := c.s.sql.statements(c.schema())
	tell := deploy.LogWaiting(c.spec.Log)
	for _, n := range nodes {
		err := deploy.Poll(ctx, deploy.PollEvery, func() error {
			got, err := c.askNode(ctx, n, &request{body: exist, answers: true})
			if err == nil && string(got) != `"1"` {
				err = errors.New("the tables have not arrived; are the nodes one cluster?")
			}
			tell(err)
			return err
		})
		if err != nil {
			return fmt.Errorf("%s: %w", n, err)
		}
	}
	if c.probed {
		return nil
	}
	conn, err := c.openTables(ctx, nodes[0])
	if err != nil {
		return fmt.Errorf("try a session before the run: %s: %w", nodes[0], err)
	}
	c.probed = true
	return errors.Join(conn.(interface{ PrepareForms(context.Context) error }).PrepareForms(ctx), conn.Close())
}
