package mysql

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/deploy"
	"github.com/capstan-dev/capstan/targets/internal/myclient"
)

// join returns a system that somebody else runs. Each run has a
// database of its own.
func join(spec targets.Spec) (targets.System, error) {
	endpoints, err := myclient.Form().Parse(spec.Endpoints)
	if err != nil {
		return nil, err
	}
	s := &system{database: deploy.PlaceOf(spec)}
	drop := "DROP DATABASE IF EXISTS " + s.database
	s.Deployment, err = deploy.Join(spec, endpoints, deploy.RunData{
		Form: myclient.Form().Example, Place: "database " + s.database, ByHand: drop,
		Ask: s.checkExternal, Make: s.makeDatabase,
		Check: func(ctx context.Context, node string) error {
			return s.withSession(ctx, node, func(ctx context.Context, ses *myclient.Session) error {
				row, err := ses.Row(ctx, myclient.HasTables(s.database))
				if err == nil && row[0] != "1" {
					err = deploy.ErrNoPlace
				}
				return err
			})
		},
		Remove: func(ctx context.Context, node string) error {
			return s.withSessionFor(ctx, tryTimeout, node, func(ctx context.Context, ses *myclient.Session) error { return ses.Script(ctx, drop) })
		},
	})
	if err != nil {
		return nil, err
	}
	s.Cluster().Primaries, s.Cluster().Maintenance = s.primaries, s.maintenance()
	return s, nil
}

// mayIgnoreReadOnly matches grants that let a user write to a replica.
var mayIgnoreReadOnly = regexp.MustCompile(`^GRANT .*\b(ALL PRIVILEGES|SUPER|CONNECTION_ADMIN|READ[_ ]ONLY[_ ]ADMIN)\b.* ON \*\.\*`)

// checkExternal returns whether a node accepts writes, or an error if capstan
// cannot use the node. A replica must refuse writes, which would break its
// replication.
func (s *system) checkExternal(ctx context.Context, node string) (writes bool, err error) {
	err = s.withSession(ctx, node, func(ctx context.Context, ses *myclient.Session) error {
		row, err := ses.Row(ctx, "SELECT VERSION(), "+myclient.IsReplica+", CURRENT_USER()")
		if err != nil {
			return err
		}
		s.SetVersion("mysql", row[0])
		writes = row[1] == "0"
		if writes {
			return nil
		}
		_, grants, err := ses.Query(ctx, "SHOW GRANTS")
		for _, g := range grants {
			if mayIgnoreReadOnly.MatchString(g[0]) {
				return fmt.Errorf("it is a replica, and user %s may write to it all the same; use a user without rights on *.*, "+
					"who needs: GRANT ALL ON `capstan\\_%%`.* TO USER", row[2])
			}
		}
		return err
	})
	return writes, err
}

// makeDatabase creates the run's database and its tables. If several nodes
// accept writes, they must be a Galera cluster.
func (s *system) makeDatabase(ctx context.Context, node string) error {
	writers, err := s.primaries(ctx)
	if err != nil {
		return err
	}
	return s.withSessionFor(ctx, tryTimeout, node, func(ctx context.Context, ses *myclient.Session) error {
		_, rows, err := ses.Query(ctx, "SHOW GLOBAL VARIABLES LIKE 'wsrep_on'")
		if err != nil {
			return err
		}
		if len(writers) > 1 && (len(rows) == 0 || rows[0][1] != "ON") {
			return targets.NotApplied(fmt.Errorf("%s take writes, and are no Galera cluster; set read_only on the replicas, or leave them out", strings.Join(writers, " and ")))
		}
		all := myclient.MakeTables(s.database)
		if err := ses.Script(ctx, all[0]); err != nil {
			return myclient.ExplainRights(myclient.Classify(err))
		}
		return ses.Script(ctx, all[1:]...)
	})
}
