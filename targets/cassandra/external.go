package cassandra

import (
	"context"
	"fmt"
	"time"

	gocql "github.com/apache/cassandra-gocql-driver/v2"

	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/deploy"
	"github.com/capstan-dev/capstan/targets/internal/cqlclient"
)

// external is the topology of a system that somebody else runs.
const external = "external"

// join returns a system that somebody else runs. Each run has a
// keyspace of its own.
func join(spec targets.Spec) (targets.System, error) {
	endpoints, err := cqlclient.Form().Parse(spec.Endpoints)
	if err != nil {
		return nil, err
	}
	s := &system{keyspace: deploy.PlaceOf(spec), schemaWait: 5 * time.Second}
	drop := "DROP KEYSPACE IF EXISTS " + s.keyspace
	s.Deployment, err = deploy.Join(spec, endpoints, deploy.RunData{
		Form: cqlclient.Form().Example, Place: "keyspace " + s.keyspace, ByHand: drop,
		Ask: func(ctx context.Context, node string) (bool, error) {
			return true, s.doOn(ctx, node, func(ctx context.Context, ses *cqlclient.Session) error {
				version := ""
				err := ses.Query("SELECT release_version FROM system.local").Consistency(gocql.One).ScanContext(ctx, &version)
				s.SetVersion("cassandra", version)
				return err
			})
		},
		Make: func(ctx context.Context, node string) error {
			return s.doOn(ctx, node, func(ctx context.Context, ses *cqlclient.Session) error {
				r, err := findRing(ctx, ses)
				if err != nil {
					return err
				}
				all := s.tables(r)
				if err := execAll(ctx, ses, all[:1]); err != nil {
					return cqlclient.Classify(err)
				}
				return execAll(ctx, ses, all[1:])
			})
		},
		Check: func(ctx context.Context, node string) error { return s.doOn(ctx, node, s.hasTables) },
		Remove: func(ctx context.Context, node string) error {
			return s.doOn(ctx, node, func(ctx context.Context, ses *cqlclient.Session) error { return execAll(ctx, ses, []string{drop}) })
		},
	})
	if err != nil {
		return nil, err
	}
	s.Cluster().Why["Primaries"] = "Cassandra has no leader: every node takes requests"
	return s, nil
}

// doOn opens a session with one node, and passes it to the function `do`.
func (s *system) doOn(ctx context.Context, node string, do func(context.Context, *cqlclient.Session) error) error {
	ses, err := s.connect(ctx, node)
	if err != nil {
		return err
	}
	defer ses.Close()
	return do(ctx, ses)
}

// findRing asks a node which datacenters there are.
func findRing(ctx context.Context, ses *cqlclient.Session) (ring, error) {
	r := ring{dcs: map[string][]string{}}
	for _, table := range []string{"local", "peers"} {
		it := ses.Query("SELECT data_center, host_id FROM system." + table).Consistency(gocql.One).IterContext(ctx)
		for dc, id := "", (gocql.UUID{}); it.Scan(&dc, &id); {
			r.dcs[dc] = append(r.dcs[dc], id.String())
		}
		if err := it.Close(); err != nil {
			return r, fmt.Errorf("ask for the datacenters: %w", err)
		}
	}
	return r, nil
}
