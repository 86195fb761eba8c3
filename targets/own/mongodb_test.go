package own_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/own"
	"github.com/capstan-dev/capstan/targets/targettest"
	"github.com/capstan-dev/capstan/workloads/set"
)

// TestMongoDB logs in to a server, and reads more documents than fit into one batch.
func TestMongoDB(t *testing.T) {
	targettest.Engine(t)
	const requests = `set:
  add: '{"insert": "elements", "documents": [{"v": {element}}]}'
  read: '{"find": "elements", "batchSize": 2} -> cursor.firstBatch[].v'
ok: ok=1
`
	target, err := own.ReadFile(write(t, "mongodb.yaml", requests+`image: mongo:8.0
conda: mongodb=8.0
command: mongod --bind_ip_all --dbpath /data/db
data: /data/db
memory: 1GiB
port: 27017
url: mongodb://${address}/app
setup:
  - '{"createUser": "app", "pwd": "secret", "roles": [], "$db": "admin"}'
  - '{"createUser": "here", "pwd": "secret", "roles": [], "$db": "app"}'
  - '{"createUser": "there", "pwd": "secret", "roles": [], "$db": "users"}'
`))
	if err != nil {
		t.Fatal(err)
	}
	server := targettest.Start(t, target, targettest.Request(t, target, ""), 10*time.Minute)
	withLogin := func(login string) string {
		return fmt.Sprintf("%sendpoints: %s/app\n", requests, strings.Replace(server.(targets.Endpoints).Endpoints("n1")[0], "//", "//"+login+"@", 1))
	}
	start(t, withLogin("here:secret"))
	start(t, strings.TrimSpace(withLogin("there:secret"))+"?authSource=users")
	elements := store[set.Store](t, start(t, withLogin("app:secret")))
	for e := range 7 {
		targettest.Must(t, elements.Add(t.Context(), e))
	}
	if all, err := elements.ReadAll(t.Context()); fmt.Sprint(all) != "[0 1 2 3 4 5 6]" || err != nil {
		t.Errorf("read %v, %v", all, err)
	}

	stranger, err := own.ReadFile(write(t, "stranger.yaml", withLogin("app:wrong")))
	targettest.Must(t, err)
	sys, err := stranger.Start(t.Context(), targets.Spec{Nodes: 1})
	targettest.Must(t, err)
	defer sys.Close(context.Background())
	if _, err := sys.Open(t.Context(), "n1", 0); err == nil || !strings.Contains(err.Error(), "log in to database app: Authentication failed") {
		t.Errorf("with a wrong password: %v", err)
	}
}
