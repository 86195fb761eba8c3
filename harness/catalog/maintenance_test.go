package catalog_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/harness/catalog"
	"github.com/capstan-dev/capstan/internal/settings"
	"github.com/capstan-dev/capstan/internal/testneeds"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/deploy"
	"github.com/capstan-dev/capstan/targets/targettest"
)

// withThresholds returns the plan of a topology with the first value of each threshold.
func withThresholds(name string, top targets.Topology) plan.Plan {
	p := plan.Default()
	p.Target, p.Workload, p.Faults, p.Set = name, "", []plan.Fault{}, map[string]string{}
	for setting, values := range top.Thresholds {
		p.Set[setting] = values[0]
	}
	return p
}

func TestPlansMayHaveAllThresholds(t *testing.T) {
	for _, target := range catalog.Targets() {
		for _, top := range target.Topologies() {
			if len(top.Thresholds) == 0 {
				continue
			}
			name := strings.TrimSuffix(target.Name()+"/"+top.Name, "/")
			s, err := catalog.All().Resolve(withThresholds(name, top))
			if err != nil {
				t.Errorf("%s refuses its thresholds: %v", name, err)
				continue
			}
			for setting := range top.Thresholds {
				if _, kept := s.Spec("", nil).Settings[setting]; !kept {
					t.Errorf("%s would replace its threshold %s", name, setting)
				}
			}
		}
	}
}

// TestMaintenance starts each system with all its thresholds, and runs each task in the place of a second run.
func TestMaintenance(t *testing.T) {
	testneeds.Asked(t, testneeds.Night)
	targettest.Engine(t)
	for _, name := range []string{
		"nats", "redis/sentinel", "cassandra/rf3", "kafka", "rabbitmq", "mongodb", "mongodb/sharded",
		"consul", "couchdb", "etcd-http", "zookeeper", "nats-kv", "mysql-group", "valkey/sentinel",
	} {
		t.Run(strings.ReplaceAll(name, "/", "-"), func(t *testing.T) {
			s, err := catalog.All().Resolve(withThresholds(name, targets.Topology{}))
			targettest.Must(t, err)
			s, err = catalog.All().Resolve(withThresholds(name, s.Topology))
			targettest.Must(t, err)
			system := targettest.Start(t, s.Target, s.Spec(fmt.Sprint("maintenance-", os.Getpid()), nil), 10*time.Minute)
			_, err = settings.Of(t.Context(), system)
			if err != nil {
				t.Errorf("the servers refuse their thresholds: %v", err)
			}
			if used, can := system.(targets.Reusable); can {
				began := time.Now()
				system = used.Fresh()
				targettest.Ready(t, system, time.Minute)
				t.Logf("fresh after %.1f s", time.Since(began).Seconds())
			}
			nodes := system.Cluster().Nodes
			for _, task := range s.Topology.Maintenance {
				ctx := targettest.Within(t, 40*time.Second)
				err := deploy.Poll(ctx, time.Second, func() error { // the last task may have caused an election
					proof, err := system.Cluster().Maintenance[task](ctx, nodes[len(nodes)-1])
					t.Logf("%s: %s, %v", task, proof, err)
					if err != nil && strings.Contains(err.Error(), "nothing to do") { // no client has written
						return nil
					}
					return err
				})
				if err != nil {
					t.Errorf("task %s: %v", task, err)
				}
			}
			targettest.Ready(t, system, time.Minute)
		})
	}
}
