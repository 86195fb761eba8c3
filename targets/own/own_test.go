package own_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/own"
	"github.com/capstan-dev/capstan/workloads"
	"github.com/capstan-dev/capstan/workloads/bank"
	"github.com/capstan-dev/capstan/workloads/counter"
	"github.com/capstan-dev/capstan/workloads/ids"
	"github.com/capstan-dev/capstan/workloads/register"
	"github.com/capstan-dev/capstan/workloads/set"
	"github.com/capstan-dev/capstan/workloads/txn"
)

// write makes a file in a new folder and returns its path.
func write(t testing.TB, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o755); err != nil {
		t.Fatal(err)
	}
	return path
}

const good = `image: debian:bookworm-slim
port: 8080
register:
  read: GET /kv/{key} -> value
  write: PUT /kv/{key} {"value":{value}}
`

func TestMistakes(t *testing.T) {
	tests := map[string]struct{ text, want string }{
		"empty":                 {"", "kv.yaml:1:1: the file is empty"},
		"syntax":                {"image: [", "kv.yaml:1:1: not YAML"},
		"url over HTTP":         {good + "url: http://${address}\n", "want a URL like postgres://"},
		"too few words":         {"endpoints: redis://a\nlock: {}\n", "workload lock needs more than single statements"},
		"open quote":            {"endpoints: redis://a\nids: {next: \"INCR 'a\"}\n", "the quote ' is not closed"},
		"unknown field":         {good + "prot: 80\n", `kv.yaml:6:1: unknown field "prot" (did you mean "port"?)`},
		"twice":                 {good + "port: 80\n", "kv.yaml:6:1: port: the field is given twice"},
		"no port":               {strings.Replace(good, "port: 8080", "", 1), "the field port is missing"},
		"nowhere":               {strings.Replace(good, "image: debian:bookworm-slim", "", 1), "want one of image, build, compose, pods and endpoints"},
		"no workload":           {"image: x\nport: 80\n", "nothing tells how to use the system"},
		"verb missing":          {strings.Replace(good, "  write: PUT /kv/{key} {\"value\":{value}}\n", "", 1), "kv.yaml:4:3: register: the request for write is missing"},
		"unknown verb":          {good + "  delete: DELETE /kv\n", `register: unknown field "delete"; there are: cas, read, write`},
		"no request":            {strings.Replace(good, "GET /kv/{key} -> value", "/kv/{key}", 1), "kv.yaml:4:9: register.read: want METHOD /PATH [BODY] [-> FIELD]"},
		"placeholder":           {strings.Replace(good, "GET /kv/{key}", "GET /kv/{kye}", 1), "unknown placeholder {kye}"},
		"argument not used":     {strings.Replace(good, "PUT /kv/{key}", "PUT /kv", 1), "the request does not use {key}"},
		"claim":                 {good + "claim: linearisable\n", `unknown consistency model "linearisable" (did you mean "linearizable"?)`},
		"claim by level":        {good + "levels: {quorum: [yes, no]}\nclaim: {quorum=of: causal}\n", `"quorum=of" is no value of a level`},
		"useless cleanup":       {good + "cleanup: DELETE /kv\n", "capstan removes the containers that it starts"},
		"quotes in a command":   {good + "command: sh -c 'exec kv'\n", "no shell reads this command; write a list"},
		"variable in a command": {good + "command: kv ${nmae}\n", `unknown variable ${nmae}`},
		"client without list":   {"image: x\nport: 80\nclient: python3 client.py\n", "the field workloads is missing"},
		"status":                {good + "fail: 200\n", "kv.yaml:6:7: fail: want a whole number from 300 to 599"},
		"condition":             {good + "error: a/b\n", "error: want a status, like 201 or 409, or a field of the answer"},
		"useless field":         {good + "workloads: register\n", "workloads: this field has a meaning only with client"},
		"path in a URL":         {"endpoints: [http://localhost/api]\n", "write the path /api into the requests"},
		"options in a URL":      {"endpoints: postgres://a/b?sslmode=prefer\n", "endpoints: sslmode=prefer; it can be disable, require"},
		"another option":        {"endpoints: mysql://a/b?timeout=3\n", "endpoints: unknown option timeout; there are: tls"},
		"options in url":        {strings.Replace(good, "register", "url: redis://${address}/1?protocol=3\nregister", 1), "url: unknown option protocol; there are: tls"},
		"two protocols":         {"endpoints: [redis://a, http://b]\n", "endpoints[1]: all endpoints must have the same protocol"},
		"user in a URL":         {"endpoints: http://me:secret@localhost\n", "write the user and the password into the field headers"},
		"no URL":                {"endpoints: [localhost]\n", "endpoints[0]: want a URL like http://127.0.0.1:8080"},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			_, err := own.ReadFile(write(t, "kv.yaml", tt.text))
			if err == nil || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("got %v, want %s", err, tt.want)
			}
		})
	}
	if _, err := own.ReadFile(write(t, "kv.yaml", good)); err != nil {
		t.Error(err)
	}
	target, err := own.ReadFile(write(t, "kv.yaml", good+"files: {/kv: not-built-yet}\n"))
	if err != nil {
		t.Fatal(err)
	}
	_, err = target.Start(t.Context(), targets.Spec{Nodes: 1})
	if err == nil || !strings.Contains(err.Error(), "kv.yaml:6:14: files./kv: stat") {
		t.Errorf("a file that does not exist: %v", err)
	}
}

// service is a system over HTTP with all operations that a file can describe.
type service struct {
	mu       sync.Mutex
	values   map[string]int
	elements []int
	balances []int
	last     int
	counter  int
}

func (s *service) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	body, _ := io.ReadAll(r.Body)
	var in struct{ Value, Old, From, To, Amount, Accounts, Balance int }
	_ = json.Unmarshal(body, &in)
	key := r.URL.Query().Get("key")
	switch r.Method + " " + r.URL.Path {
	case "GET /register":
		v, ok := s.values[key]
		if !ok {
			http.NotFound(w, r)
			return
		}
		fmt.Fprintf(w, `{"data": {"value": "%d"}}`, v)
	case "GET /omitted": // has no field for an absent value
		if v, ok := s.values[key]; ok {
			fmt.Fprintf(w, `{"value": %d}`, v)
		} else {
			fmt.Fprint(w, "{}")
		}
	case "GET /zero":
		fmt.Fprint(w, s.values[key])
	case "PUT /register":
		s.values[key] = in.Value
	case "POST /cas":
		if s.values[key] != in.Old {
			w.WriteHeader(http.StatusPreconditionFailed)
			return
		}
		s.values[key] = in.Value
	case "POST /set":
		s.elements = append(s.elements, in.Value)
	case "GET /set":
		_ = json.NewEncoder(w).Encode(s.elements)
	case "POST /open":
		s.balances = nil
		for range in.Accounts {
			s.balances = append(s.balances, in.Balance)
		}
	case "POST /transfer":
		if s.balances[in.From] < in.Amount {
			w.WriteHeader(http.StatusPreconditionFailed)
			return
		}
		s.balances[in.From] -= in.Amount
		s.balances[in.To] += in.Amount
	case "GET /balances":
		_ = json.NewEncoder(w).Encode(s.balances)
	case "POST /id":
		s.last++
		fmt.Fprint(w, "id-", s.last)
	case "POST /count":
		n, _ := strconv.Atoi(string(body))
		s.counter += n
	case "GET /count":
		fmt.Fprint(w, s.counter)
	case "GET /busy":
		w.WriteHeader(http.StatusServiceUnavailable)
	default:
		w.WriteHeader(http.StatusTeapot)
	}
}

const everything = `
endpoints: %s
claim: linearizable
unmet: 412
fail: [503]
headers: {Authorization: secret}
register:
  read: GET /register?key={key} -> data.value
  write: 'PUT /register?key={key} {"value": {value}}'
  cas: 'POST /cas?key={key} {"old": {old}, "value": {new}}'
set:
  add: 'POST /set {"value": {element}}'
  read: GET /set
bank:
  open: 'POST /open {"accounts": {accounts}, "balance": {balance}}'
  transfer: 'POST /transfer {"from": {from}, "to": {to}, "amount": {amount}}'
  read: GET /balances
ids:
  next: POST /id
counter:
  add: POST /count {delta}
  read: GET /count
`

// start reads a description and connects to the first node.
func start(t testing.TB, text string) io.Closer {
	t.Helper()
	target, err := own.ReadFile(write(t, "kv.yaml", text))
	if err != nil {
		t.Fatal(err)
	}
	sys, err := target.Start(t.Context(), targets.Spec{Nodes: 1, Clients: 1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { sys.Close(context.Background()) })
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	if err := sys.Ready(ctx); err != nil {
		t.Fatal(err)
	}
	c, err := sys.Open(t.Context(), "n1", 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

func store[S any](t testing.TB, conn io.Closer) S {
	t.Helper()
	s, err := workloads.StoreOf[S](conn, "operations")
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestRequests(t *testing.T) {
	server := httptest.NewServer(&service{values: map[string]int{}})
	defer server.Close()
	conn, ctx := start(t, fmt.Sprintf(everything, server.URL)), t.Context()

	r := store[register.Store](t, conn)
	if _, ok, err := r.Read(ctx, 3); ok || err != nil {
		t.Errorf("an absent key: %v, %v", ok, err)
	}
	if err := r.Write(ctx, 3, 7); err != nil {
		t.Error(err)
	}
	if swap, err := r.CAS(ctx, 3, 6, 8); swap.Done || err != nil {
		t.Errorf("a cas of another value: %+v, %v", swap, err)
	}
	if swap, err := r.CAS(ctx, 3, 7, 8); !swap.Done || err != nil {
		t.Errorf("a cas: %+v, %v", swap, err)
	}
	if v, ok, err := r.Read(ctx, 3); v != 8 || !ok || err != nil {
		t.Errorf("read %d, %v, %v, want 8", v, ok, err)
	}
	s := store[set.Store](t, conn)
	if err := s.Add(ctx, 5); err != nil {
		t.Error(err)
	}
	if all, err := s.ReadAll(ctx); len(all) != 1 || all[0] != 5 || err != nil {
		t.Errorf("read %v, %v", all, err)
	}
	b := store[bank.Store](t, conn)
	if err := b.OpenAccounts(ctx, 2, 10); err != nil {
		t.Error(err)
	}
	if done, err := b.Transfer(ctx, 0, 1, 11); done || err != nil {
		t.Errorf("a transfer of too much: %v, %v", done, err)
	}
	if done, err := b.Transfer(ctx, 0, 1, 4); !done || err != nil {
		t.Errorf("a transfer: %v, %v", done, err)
	}
	if all, err := b.Balances(ctx); fmt.Sprint(all) != "[6 14]" || err != nil {
		t.Errorf("balances %v, %v", all, err)
	}
	if id, err := store[ids.Store](t, conn).NextID(ctx); id != "id-1" || err != nil {
		t.Errorf("id %q, %v", id, err)
	}
	if _, err := workloads.StoreOf[txn.Appender](conn, "transactions on lists"); err == nil {
		t.Error("the connection offers what the file does not describe")
	}
}

// TestOutcomes checks that only an HTTP status in the file's list proves that nothing happened.
func TestOutcomes(t *testing.T) {
	server := httptest.NewServer(&service{values: map[string]int{}})
	defer server.Close()
	text := strings.NewReplacer("POST /id", "POST /unknown", "GET /balances", "GET /busy").Replace(fmt.Sprintf(everything, server.URL))
	conn := start(t, text)
	if _, err := store[ids.Store](t, conn).NextID(t.Context()); err == nil || errors.Is(err, history.ErrNotApplied) {
		t.Errorf("status 418: %v, want an unknown outcome", err)
	}
	if _, err := store[bank.Store](t, conn).Balances(t.Context()); !errors.Is(err, history.ErrNotApplied) {
		t.Errorf("status 503: %v, want a failure", err)
	}
}

const script = `#!/bin/sh
sleep 0.2
echo ready
while read line; do
  key=$(echo "$line" | sed 's/.*"key":\([0-9]*\).*/\1/')
  case "$((key % 4194304)) $line" in # each run has keys of its own
  *'"f":"write"'*) echo '{"ok": null}' ;;
  *'"f":"cas"'*) echo '{"unsupported": true}' ;;
  4194303*) echo '{"ok": 1}' ;; # the reads before the run
  4194302*) echo '{"ok": null}' ;;
  1*) echo '{"ok": 5}' ;;
  2*) echo '{"fail": "no"}' ;;
  3*) echo '{"unknown": "perhaps"}' ;;
  4*) echo 'what?' ;;
  5*) sleep 60 ;;
  *) echo '{"unsupported": true}' ;;
  esac
done
`

func TestProgram(t *testing.T) {
	server := httptest.NewServer(&service{})
	defer server.Close()
	program := write(t, "client.sh", script)
	r := store[register.Store](t, start(t, fmt.Sprintf("endpoints: %s\nclient: %s\nworkloads: register\n", server.URL, program)))
	ctx := t.Context()
	if err := r.Write(ctx, 1, 2); err != nil {
		t.Error(err)
	}
	if v, ok, err := r.Read(ctx, 1); v != 5 || !ok || err != nil {
		t.Errorf("read %d, %v, %v", v, ok, err)
	}
	if _, _, err := r.Read(ctx, 2); !errors.Is(err, history.ErrNotApplied) {
		t.Errorf("fail: %v", err)
	}
	if _, _, err := r.Read(ctx, 3); err == nil || errors.Is(err, history.ErrNotApplied) {
		t.Errorf("unknown: %v", err)
	}
	if _, _, err := r.Read(ctx, 4); err == nil || errors.Is(err, history.ErrNotApplied) || !strings.Contains(err.Error(), "what?") {
		t.Errorf("no JSON: %v", err)
	}
	if _, err := r.CAS(ctx, 9, 1, 2); !errors.Is(err, history.ErrNotOffered) {
		t.Errorf("unsupported: %v", err)
	}
	short, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
	defer cancel()
	if _, _, err := r.Read(short, 5); err == nil || errors.Is(err, history.ErrNotApplied) {
		t.Errorf("no answer in time: %v", err)
	}
	if _, _, err := r.Read(ctx, 1); !errors.Is(err, history.ErrNotApplied) {
		t.Errorf("a program that was ended: %v", err)
	}
}

// TestSecondRun checks that data of an earlier run is not reported as a violation.
func TestSecondRun(t *testing.T) {
	s := &service{values: map[string]int{}, counter: 40}
	server := httptest.NewServer(s)
	defer server.Close()
	text := fmt.Sprintf(everything, server.URL)
	for run := range 2 {
		conn, ctx := start(t, text), t.Context()
		r := store[register.Store](t, conn)
		if _, ok, err := r.Read(ctx, 3); ok || err != nil {
			t.Errorf("run %d finds a value: %v, %v", run, ok, err)
		}
		elements := store[set.Store](t, conn)
		if all, err := elements.ReadAll(ctx); len(all) > 0 || err != nil {
			t.Errorf("run %d finds elements: %v, %v", run, all, err)
		}
		if n, err := store[counter.Store](t, conn).Get(ctx); n != 0 || err != nil {
			t.Errorf("run %d finds a count: %d, %v", run, n, err)
		}
		for _, err := range []error{r.Write(ctx, 3, 7), elements.Add(ctx, 5), store[counter.Store](t, conn).AddTo(ctx, 2)} {
			if err != nil {
				t.Error(err)
			}
		}
		time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(1100 * time.Millisecond)))
	}
}

// TestClaimByLevel checks a file with a claim for each value of a level.
func TestClaimByLevel(t *testing.T) {
	target, err := own.ReadFile(write(t, "kv.yaml", good+`levels: {quorum: ["yes", "no"]}
claim: {quorum=yes: linearizable, quorum=no: causal}
`))
	if err != nil {
		t.Fatal(err)
	}
	for value, want := range map[string]string{"yes": "linearizable", "no": "causal"} {
		claims := target.Topologies()[0].ClaimsOf(targets.Spec{Levels: map[string]string{"quorum": value}})
		if claims.Operations.Model != want {
			t.Errorf("quorum=%s promises %q, want %q", value, claims.Operations.Model, want)
		}
	}
}

// TestSetup checks that each request of setup is sent until it succeeds, and the requests of cleanup at the
// end. A system becomes ready several times: before and after the workload prepares its data, and
// after the last fault.
func TestSetup(t *testing.T) {
	var asked []string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked = append(asked, r.URL.Path)
		if r.URL.Path == "/busy" && len(asked) < 3 {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	defer server.Close()
	target, err := own.ReadFile(write(t, "kv.yaml", "endpoints: "+server.URL+`
levels: {size: [small, large]}
setup:
  - POST /new/{size}
  - POST /busy
  - POST /last
cleanup: DELETE /{size}
ids: {next: POST /id}
`))
	if err != nil {
		t.Fatal(err)
	}
	sys, err := target.Start(t.Context(), targets.Spec{Nodes: 1, Levels: map[string]string{"size": "large"}})
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if err := sys.Ready(t.Context()); err != nil {
			t.Error(err)
		}
	}
	if err := sys.Close(t.Context()); err != nil {
		t.Error(err)
	}
	if got := fmt.Sprint(asked); got != "[/new/large /busy /busy /last /large]" {
		t.Errorf("the system was asked %s", got)
	}
}

// TestPageInError checks that an error does not quote a page for browsers.
func TestPageInError(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusMethodNotAllowed)
		fmt.Fprint(w, "<!DOCTYPE html>\n<title>no</title>")
	}))
	defer server.Close()
	target, err := own.ReadFile(write(t, "kv.yaml", fmt.Sprintf(everything, server.URL)))
	if err != nil {
		t.Fatal(err)
	}
	sys, err := target.Start(t.Context(), targets.Spec{Nodes: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer sys.Close(t.Context())
	if err := sys.Ready(t.Context()); err == nil || !strings.HasSuffix(err.Error(), ": 405 Method Not Allowed") {
		t.Errorf("got %v", err)
	}
}

// TestWrongPort checks a system of which one endpoint has a wrong port. The error must name this
// endpoint and the field, even if the time ends while another node is asked.
func TestWrongPort(t *testing.T) {
	server, gone := httptest.NewServer(&service{}), httptest.NewServer(nil)
	t.Cleanup(server.Close)
	gone.Close()
	target, err := own.ReadFile(write(t, "kv.yaml", fmt.Sprintf("endpoints: [%s, %s]\nregister:\n  read: GET /a/{key}\n  write: PUT /a/{key}/{value}\n", server.URL, gone.URL)))
	if err != nil {
		t.Fatal(err)
	}
	sys, err := target.Start(t.Context(), targets.Spec{Nodes: 2})
	if err != nil {
		t.Fatal(err)
	}
	defer sys.Close(t.Context())
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	err = sys.Ready(ctx)
	want := "n2: connection refused at " + strings.TrimPrefix(gone.URL, "http://") + ", which the field endpoints of kv.yaml names"
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}

// TestWrongRequests checks mistakes in a file that would look like lost data. They must lead to an
// error before the run.
func TestWrongRequests(t *testing.T) {
	for change, want := range map[string]string{
		"GET /register?key={key} -> data.value|GET /nowhere?key={key} -> data.value":               "418",
		"GET /register?key={key} -> data.value|GET /register?key={key}":                            `which field has the number, like "-> data"`,
		"GET /register?key={key} -> data.value|GET /register?key=x{key} -> data.value":             "is the request for read right?",
		"GET /register?key={key} -> data.value|GET /register?key={key} -> data.valu":               "has no field data.valu",
		"PUT /register?key={key} {\"value\": {value}}|PUT /nowhere?key={key} {\"value\": {value}}": "write: 418",
		"read: GET /set|read: GET /register?key=none":                                              "set: read: 404",
		"GET /register?key={key} -> data.value|GET /omitted?key={key} -> value":                    "the read of a key without a value fails",
		"GET /register?key={key} -> data.value|GET /zero?key={key}":                                "a key that was never written has the value 0",
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			server := httptest.NewServer(&service{values: map[string]int{}}) // all cases try the same keys
			t.Cleanup(server.Close)
			from, to, _ := strings.Cut(change, "|")
			target, err := own.ReadFile(write(t, "kv.yaml", strings.Replace(fmt.Sprintf(everything, server.URL), from, to, 1)))
			if err != nil {
				t.Fatal(err)
			}
			sys, err := target.Start(t.Context(), targets.Spec{Nodes: 1})
			if err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			defer cancel()
			if err := sys.Ready(ctx); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %v, want %s", to, err, want)
			}
		})
	}
}

// TestAccountsOfARun checks a bank whose accounts from an earlier run lack money. They must not be
// used as the accounts of this run. If the requests contain the number of the run, each run has its
// own accounts.
func TestAccountsOfARun(t *testing.T) {
	banks := map[string][]int{"": {100, 99}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		run := r.URL.Query().Get("run")
		if r.Method == "POST" && banks[run] == nil {
			banks[run] = []int{100, 100}
		}
		_ = json.NewEncoder(w).Encode(banks[run])
	}))
	defer server.Close()
	for _, tt := range []struct{ query, want string }{{"", "put the number of the run into all requests"}, {"?run={run}", ""}} {
		conn := start(t, fmt.Sprintf(`
endpoints: %s
bank:
  open: 'POST /accounts%[2]s {"accounts": {accounts}, "balance": {balance}}'
  transfer: 'PUT /accounts%[2]s {"from": {from}, "to": {to}, "amount": {amount}}'
  read: GET /accounts%[2]s
`, server.URL, tt.query))
		err := store[bank.Store](t, conn).OpenAccounts(t.Context(), 2, 100)
		if (err == nil) != (tt.want == "") || err != nil && !strings.Contains(err.Error(), tt.want) {
			t.Errorf("with %q: %v, want %q", tt.query, err, tt.want)
		}
	}
}
