package own_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/targets/own"
)

func TestDraftKnowsTheStore(t *testing.T) {
	t.Setenv("DB_PASSWORD", "x")
	t.Setenv("OF_THE_SHELL", "hidden")
	for _, c := range []struct{ compose, services, port, more string }{
		{`{front: {image: "haproxy:2", ports: ["6000:6000"]},
			a: &n {image: "postgres:16", environment: [POSTGRES_PASSWORD=a@b, POSTGRES_DB=shop]},
			b: *n, fill: {image: "postgres:16", command: "psql -h a -f x.sql"}, metrics: {image: prom/postgres-exporter}}`,
			"a, b", "5432", "url: postgres://postgres:a%40b@${address}/shop\n"},
		{`{e1: &e {image: quay.io/coreos/etcd}, e2: *e, e3: *e, p1: &p {image: ghcr.io/zalando/spilo-16}, p2: *p}`,
			"p1, p2", "5432", "ON CONFLICT"},
		{`{m: {image: "mariadb:11", environment: {MARIADB_ROOT_PASSWORD: "${OF_THE_SHELL}"}}, web: {build: ., ports: ["80:80"]}}`,
			"m", "3306", "url: mysql://root:${DB_PASSWORD}@${address}/mysql\n"},
		{`{r1: &r {image: "redis:7", command: "redis-server --port 7001 --requirepass pw"}, r2: *r, pg: {image: postgres},
			watch: {image: "redis:7", command: "redis-server /w.conf --sentinel"},
			join: {image: "redis:7", command: "sh -c 'sleep 3; redis-cli ping'", depends_on: [r1], restart: "no"}}`,
			"r1, r2", "7001", "url: redis://:pw@${address}\n"},
		{`{d1: &d {image: percona/percona-server-mongodb}, d2: *d, look: {image: mongo-express}}`,
			"d1, d2", "27017", "url: mongodb://${address}/capstan\n"},
		{`{c: {image: scylladb/scylla}}`, "c", "9042", "url: cql://${address}\n"},
		{`{e: {image: bitnami/etcd}}`, "e", "2379", "/v3/kv/range"},
		{`{c: {image: hashicorp/consul}}`, "c", "8500", "/v1/kv/"},
		{`{z: {image: zookeeper}}`, "z", "2181", "url: zookeeper://${address}\n"},
		{`{n: {image: nats}}`, "n", "4222", "url: nats://${address}\n"},
		{`{db: {build: ., expose: [5432]}}`, "db", "5432", "url: postgres://postgres@${address}/postgres\n"},
		{`{k1: &k {image: example/kv, expose: [7000]}, k2: *k, cache: {image: redis}, lb: {image: nginx, ports: ["80:80"]}}`,
			"k1, k2", "7000", "GET /kv/"},
	} {
		dir := t.TempDir()
		putFiles(t, dir, map[string]string{"compose.yaml": "services: " + strings.ReplaceAll(c.compose, "\t", " ")})
		file := filepath.Join(dir, "system.yaml")
		text, err := own.Draft(file, own.Where{Compose: "compose.yaml"})
		if err != nil {
			t.Fatalf("%s: %v", c.compose, err)
		}
		for _, want := range []string{"\nservices: [" + c.services + "]", "\nport: " + c.port + " ", c.more} {
			if !strings.Contains(string(text), want) {
				t.Errorf("%s: want %q in\n%s", c.compose, want, text)
			}
		}
		putFiles(t, dir, map[string]string{"system.yaml": string(text)})
		if _, err := own.ReadFile(file); err != nil {
			t.Errorf("%s: want a draft that can be read: %v", c.compose, err)
		}
	}
}
