package own

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/targets"
)

const plainFile = `image: kv
port: 80
register: {read: 'GET /{key}', write: 'PUT /{key} {value}'}
`

func readFromText(t *testing.T, text string) (*Target, error) {
	path := filepath.Join(t.TempDir(), "kv.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return ReadFile(path)
}

func TestTasksReachTheirNodes(t *testing.T) {
	target, err := readFromText(t, plainFile+`leader: GET /leads -> =true
maintenance:
  compact: ['GET /status -> rev=revision', 'POST /compact/{rev}/{node}']
  resign: {on: leader, request: POST /resign}
  verify: {command: 'kvctl verify ${name}'}
`)
	if err != nil {
		t.Fatal(err)
	}
	var mu sync.Mutex
	var got []string
	note := func(node, what string) {
		mu.Lock()
		defer mu.Unlock()
		got = append(got, node+" "+what)
	}
	addresses := map[string]string{}
	for _, node := range []string{"n1", "n2"} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch r.URL.Path {
			case "/leads":
				fmt.Fprint(w, node == "n2")
			case "/status":
				fmt.Fprint(w, `{"revision": 7}`)
			default:
				note(node, r.URL.Path)
			}
		}))
		defer server.Close()
		addresses[node] = server.Listener.Addr().String()
	}
	c := newClients(target.topologies[0], targets.Spec{}, func(node string) (string, error) { return addresses[node], nil }, nil)
	c.nodes = []string{"n1", "n2"}
	nodes := &cluster.Cluster{Exec: func(_ context.Context, node string, command ...string) (string, error) {
		note(node, strings.Join(command, " "))
		return "", nil
	}}
	c.offerTasks(nodes)
	for _, name := range target.Topologies()[0].Maintenance {
		if _, err := nodes.Maintenance[name](t.Context(), "n1"); err != nil {
			t.Errorf("task %s: %v", name, err)
		}
	}
	if want := []string{"n1 /compact/7/n1", "n2 /resign", "n1 kvctl verify n1"}; !slices.Equal(got, want) {
		t.Errorf("the nodes got %q, want %q", got, want)
	}
}

func TestMistakesInMaintenance(t *testing.T) {
	for text, want := range map[string]string{
		"maintenance: {Compact: POST /c}":                    "want the name of a task",
		"maintenance: {a: {request: POST /c, command: ctl}}": "kv.yaml:4:18: maintenance.a: want either requests, or a command",
		"maintenance: {a: []}":                               "want either requests, or a command",
		"maintenance: {a: 'POST /{key}'}":                    "unknown placeholder {key}",
		"maintenance: {a: {on: leader, request: POST /c}}":   "no field leader",
		"thresholds: {a: 1}":                                 "only with the field settings",
		"transactions: lists":                                "names a collection of MongoDB",
		"maintenance: {a: POST /a}\nroles: {b: {port: 1, maintenance: {a: POST /b}}}": "two tasks of maintenance have the name a",
	} {
		if _, err := readFromText(t, plainFile+text+"\n"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", text, err, want)
		}
	}
}

func TestWhichFilesSeparateRuns(t *testing.T) {
	for text, want := range map[string]bool{
		"": true,
		"counter: {add: 'POST /n {delta}', read: GET /n}":             false,
		"counter: {add: 'POST /n{run} {delta}', read: GET /n}":        false,
		"counter: {add: 'POST /n{run} {delta}', read: 'GET /n{run}'}": true,
	} {
		target, err := readFromText(t, plainFile+text+"\n")
		if err != nil {
			t.Fatal(err)
		}
		if got := target.topologies[0].separatesRuns(); got != want {
			t.Errorf("with %q, the containers can be used again: %v, want %v", text, got, want)
		}
	}
}

func TestLevelsOfClients(t *testing.T) {
	target, err := readFromText(t, plainFile+`levels: {flag: [a, b], table: [a, b], env: [a, b], read: [a, b], unused: [a, b]}
command: kv ${flag}
setup: POST /tables/{table}
variants: {env=b: {env: {A: b}}, read=b: {register: {read: 'GET /b/{key}'}}}
`)
	if err != nil {
		t.Fatal(err)
	}
	for _, l := range target.Topologies()[0].Levels {
		if want := l.Name == "read" || l.Name == "unused"; l.OfClients != want {
			t.Errorf("level %s is one of the clients: %v, want %v", l.Name, l.OfClients, want)
		}
	}
}
