package catalog_test

import (
	"strings"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/harness/catalog"
	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/internal/testneeds"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/targets"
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

// TestMaintenance starts each system with all its thresholds, and wants each task in force under load.
// A kill comes first, because some tasks only bring back the leaders that it has moved.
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
			p := withThresholds(name, s.Topology)
			p.Faults, p.TimeLimit = []plan.Fault{{Name: "kill(n1)", At: 2 * time.Second, For: 6 * time.Second, Once: true}}, 20*time.Second
			for _, task := range s.Topology.Maintenance {
				p.Faults = append(p.Faults, plan.Fault{Name: "maintain(" + task + ", of=all)", At: p.TimeLimit, For: taskTime, Once: true})
				p.TimeLimit += taskTime + time.Second
			}
			s, err = catalog.All().Resolve(p)
			targettest.Must(t, err)
			run, err := s.Run(t.Context(), harness.Options{Dir: t.TempDir(), VerdictOnly: true})
			targettest.Must(t, err)
			done := 0
			for _, w := range history.Windows(run.History) {
				if w.Kind() == "maintain" {
					t.Logf("%s: %s", w.Fault, w.Last.Proof)
					if w.Force() == history.InForce {
						done++
					}
				}
			}
			if done != len(s.Topology.Maintenance) {
				t.Errorf("%d tasks were in force, want all of %v", done, s.Topology.Maintenance)
			}
		})
	}
}

const taskTime = 8 * time.Second
