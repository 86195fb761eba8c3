// Package catalog lists the targets that come with capstan, and everything that can be
// combined with them. To add a target, write its folder, and add a line here.
package catalog

import (
	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/harness/catalog/parts"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/cassandra"
	"github.com/capstan-dev/capstan/targets/dynamodb"
	"github.com/capstan-dev/capstan/targets/etcd"
	"github.com/capstan-dev/capstan/targets/kafka"
	"github.com/capstan-dev/capstan/targets/mysql"
	"github.com/capstan-dev/capstan/targets/nats"
	"github.com/capstan-dev/capstan/targets/own"
	"github.com/capstan-dev/capstan/targets/postgres"
	"github.com/capstan-dev/capstan/targets/rabbitmq"
	"github.com/capstan-dev/capstan/targets/redis"
	"github.com/capstan-dev/capstan/targets/riak"
	"github.com/capstan-dev/capstan/targets/sim"
	"github.com/capstan-dev/capstan/targets/spanner"
)

// All returns the catalog with all targets, workloads and faults.
func All() harness.Catalog {
	return harness.Catalog{Targets: Targets(), File: readTarget, Workloads: parts.Workloads, Faults: parts.Faults()}
}

// readTarget returns the target that a file describes.
func readTarget(path string) (targets.Target, error) {
	t, err := own.ReadFileWithKinds(path, parts.Faults())
	if err != nil {
		return nil, err
	}
	return t, nil
}

// Targets returns the systems that can be tested.
func Targets() []targets.Target {
	return []targets.Target{
		sim.Target{},
		postgres.Target{},
		etcd.Target{},
		redis.Target{},
		mysql.Target{},
		cassandra.Target{},
		dynamodb.Target{},
		spanner.Target{},
		riak.Target{},
		kafka.Target{},
		rabbitmq.Target{},
		nats.Target{},
		fromLibrary("mongodb"),
		fromLibrary("consul"),
		fromLibrary("couchdb"),
		fromLibrary("etcd-http"),
		fromLibrary("zookeeper"),
		fromLibrary("nats-kv"),
		fromLibrary("mysql-group"),
		fromLibrary("valkey"),
		fromLibrary("cockroachdb"),
		fromLibrary("tidb"),
		fromLibrary("yugabytedb"),
		fromLibrary("rqlite"),
	}
}

// fromLibrary returns the target for a file in targets/own/library.
func fromLibrary(name string) targets.Target {
	t, err := own.ReadFile("library:" + name)
	if err != nil {
		panic(err) // the file is embedded
	}
	return t
}
