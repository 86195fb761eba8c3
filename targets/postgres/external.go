package postgres

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/deploy"
	"github.com/capstan-dev/capstan/targets/internal/pgclient"
)

// external is the topology of a system that somebody else runs.
const external = "external"

func form() deploy.Form {
	return deploy.Form{
		Schemes: map[string]bool{"postgres": false, "postgresql": false}, Port: port, Native: true,
		Example: "postgres://USER:${PASSWORD}@HOST:5432/DATABASE, with ?sslmode=require for TLS",
	}
}

// join returns a system that somebody else runs. Each run has a
// schema of its own, and no other schema is in its search path.
func join(spec targets.Spec) (targets.System, error) {
	endpoints, err := form().Parse(spec.Endpoints)
	if err != nil {
		return nil, err
	}
	s := &system{schema: deploy.PlaceOf(spec)}
	drop := "DROP SCHEMA IF EXISTS " + s.schema + " CASCADE"
	s.Deployment, err = deploy.Join(spec, endpoints, deploy.RunData{
		Form: form().Example, Place: "schema " + s.schema, ByHand: drop,
		Ask: s.checkExternal,
		Make: func(ctx context.Context, node string) error {
			return pgclient.Classify(s.execOn(ctx, node, "CREATE SCHEMA "+s.schema+";"+pgclient.MakeTables)) // one transaction
		},
		Check: func(ctx context.Context, node string) error {
			row, err := s.query(ctx, node, "capstan-ready", "SELECT "+pgclient.HasTables)
			if err == nil && row[0] != "t" {
				err = deploy.ErrNoPlace
			}
			return err
		},
		Remove: func(ctx context.Context, node string) error { return s.execOn(ctx, node, drop) },
	})
	if err != nil {
		return nil, err
	}
	s.Cluster().Primaries, s.Cluster().Maintenance = s.primaries, s.maintenance()
	return s, nil
}

// driverConfig returns the settings of the driver for an endpoint. If the URL
// has no password, the driver looks for the password in the same places as
// psql.
func driverConfig(e deploy.Endpoint) (*pgconn.Config, error) {
	u := *e.URL
	options := u.Query()
	if !options.Has("sslmode") {
		options.Set("sslmode", "disable")
	}
	u.RawQuery = options.Encode()
	c, err := pgconn.ParseConfig(u.String())
	if err != nil {
		return nil, fmt.Errorf("configure connection: %w", err)
	}
	c.Fallbacks, c.ValidateConnect = nil, nil
	c.LookupFunc = func(_ context.Context, host string) ([]string, error) { return []string{host}, nil } // the connection exists already, so the name need not be resolved
	return c, nil
}

func (s *system) execOn(ctx context.Context, node, sql string) error {
	c, err := s.connect(ctx, node, "capstan-ready")
	if err != nil {
		return err
	}
	defer c.Close(ctx)
	_, err = c.Script(ctx, sql)
	return err
}

// checkExternal returns whether a node accepts writes, or an error if the run
// cannot have a schema of its own on this node.
func (s *system) checkExternal(ctx context.Context, node string) (writes bool, err error) {
	c, err := s.connect(ctx, node, "capstan-ready")
	if err != nil {
		if strings.Contains(err.Error(), "unsupported startup parameter") {
			err = errors.Join(pgclient.ErrPooler, err)
		}
		return false, err
	}
	defer c.Close(ctx)
	row, err := c.Row(ctx, `SELECT current_setting('server_version'), current_setting('transaction_read_only'), current_setting('search_path'),
		has_database_privilege(current_database(), 'CREATE'), quote_ident(current_database()), quote_ident(current_user),
		pg_is_in_recovery()`)
	if err != nil {
		return false, err
	}
	s.SetVersion("postgres", row[0])
	switch {
	case row[2] != s.schema:
		return false, pgclient.ErrPooler
	case row[1] == "on" && row[6] == "f": // its reads would count as reads from the primary
		return false, errors.New("it is no standby, but its transactions are read-only by default (default_transaction_read_only); change this, or leave the node out")
	case row[3] != "t":
		return false, fmt.Errorf("the user may not create a schema; allow it with: GRANT CREATE ON DATABASE %s TO %s", row[4], row[5])
	}
	return row[1] == "off", nil
}
