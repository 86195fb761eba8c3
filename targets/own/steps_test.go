package own_test

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/capstan-dev/capstan/history"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/own"
	"github.com/capstan-dev/capstan/workloads/register"
	"github.com/capstan-dev/capstan/workloads/set"
)

// documents is a store that takes a write only with the latest revision of its key.
type documents struct {
	mu        sync.Mutex
	values    map[string]string
	revisions map[string]int
	// If meddle is set, it answers the requests of its method.
	method string
	meddle http.HandlerFunc
}

func (d *documents) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	d.mu.Lock()
	defer d.mu.Unlock()
	key := r.URL.Path
	switch given, _ := strconv.Atoi(r.URL.Query().Get("rev")); {
	case d.meddle != nil && r.Method == d.method:
		d.meddle(w, r)
	case key == "/":
		var rows []any
		for _, v := range d.values {
			rows = append(rows, map[string]string{"value": v})
		}
		_ = json.NewEncoder(w).Encode(map[string]any{"rows": rows})
	case r.Method == http.MethodGet && d.revisions[key] == 0:
		http.Error(w, `{"reason": "missing"}`, http.StatusNotFound)
	case r.Method == http.MethodGet:
		fmt.Fprintf(w, `{"rev": %d, "value": %q}`, d.revisions[key], d.values[key])
	case given != d.revisions[key]:
		w.WriteHeader(http.StatusConflict)
	default:
		body, _ := io.ReadAll(r.Body)
		d.values[key], d.revisions[key] = strings.Trim(string(body), `"`), given+1
		fmt.Fprint(w, `{"stored": true}`)
	}
}

func (d *documents) answer(method string, status int, body string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.method, d.meddle = method, func(w http.ResponseWriter, _ *http.Request) { http.Error(w, body, status) }
}

const inSteps = `endpoints: %s
register:
  read: GET /{key} -> value|base64
  write: ['GET /{key} -> rev=rev', 'PUT /{key}{?rev} {value|base64}']
  cas: ['GET /{key} -> rev=rev now=value|base64', '{now} = {old}', 'PUT /{key}?rev={rev} {new|base64}']
set:
  add: PUT /e{element} {element|base64}
  read: GET / -> rows[].value|base64
unmet: 409
`

func serveDocuments(t *testing.T) (*documents, string) {
	d := &documents{values: map[string]string{}, revisions: map[string]int{}}
	server := httptest.NewServer(d)
	t.Cleanup(server.Close)
	return d, fmt.Sprintf(inSteps, server.URL)
}

func TestSteps(t *testing.T) {
	t.Parallel()
	d, text := serveDocuments(t)
	conn, ctx := start(t, text), t.Context()
	r := store[register.Store](t, conn)
	if s, err := r.CAS(ctx, 1, 5, 6); s.Done || err != nil {
		t.Errorf("a cas without a value: %+v, %v", s, err)
	}
	if err := errors.Join(r.Write(ctx, 1, 4), r.Write(ctx, 1, 5)); err != nil {
		t.Fatal(err)
	}
	if s, err := r.CAS(ctx, 1, 4, 6); s.Done || err != nil {
		t.Errorf("a cas of another value: %+v, %v", s, err)
	}
	if s, err := r.CAS(ctx, 1, 5, 6); !s.Done || err != nil {
		t.Errorf("a cas: %+v, %v", s, err)
	}
	if v, _, err := r.Read(ctx, 1); v != 6 || err != nil {
		t.Errorf("read %d, %v; want 6", v, err)
	}
	elements := store[set.Store](t, conn)
	err := errors.Join(elements.Add(ctx, 7), elements.Add(ctx, 8))
	all, readErr := elements.ReadAll(ctx)
	slices.Sort(all)
	if !slices.Equal(all, []int{7, 8}) || errors.Join(err, readErr) != nil {
		t.Errorf("elements %v, %v, %v; want 7 and 8", all, err, readErr)
	}

	// None of these answers shows that the register has another value.
	for _, tt := range []struct {
		name, method string
		status       int
		body         string
		noEffect     bool
	}{
		{"another revision", "PUT", 409, "", true},
		{"an error of the read", "GET", 500, "", true},
		{"the 404 of a proxy", "GET", 404, "no backend", true},
		{"a read without the field", "GET", 200, `{"rev": 3}`, true},
		{"an error of the write", "PUT", 500, "", false},
		{"an unusual answer to the write", "PUT", 200, `{"stored": false}`, false},
	} {
		d.answer(tt.method, tt.status, tt.body)
		if s, err := r.CAS(ctx, 1, 6, 7); s.Done || err == nil || errors.Is(err, history.ErrUnmet) || errors.Is(err, history.ErrNotApplied) != tt.noEffect {
			t.Errorf("%s: %+v, %v; want an error that proves no effect: %t", tt.name, s, err, tt.noEffect)
		}
	}
}

// ready returns the error with which the system of a file gets ready.
func ready(t *testing.T, text string, levels map[string]string) error {
	t.Helper()
	target, err := own.ReadFile(write(t, "kv.yaml", text))
	if err != nil {
		t.Fatal(err)
	}
	sys, err := target.Start(t.Context(), targets.Spec{Nodes: 1, Clients: 1, Workload: "register", Levels: levels})
	if err != nil {
		t.Fatal(err)
	}
	return errors.Join(sys.Ready(t.Context()), sys.Close(t.Context()))
}

func TestWrongStepsEndTheRunEarly(t *testing.T) {
	t.Parallel()
	for want, change := range map[string][2]string{
		"a cas is refused although the key has the old value": {"now=value|base64", "now=value"},
		"has no field val":                  {"now=value|", "now=val|"},
		"write {?rev} if it may be missing": {"{?rev}", "?rev={rev}"},
	} {
		_, text := serveDocuments(t)
		if err := ready(t, strings.Replace(text, change[0], change[1], 1), nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("with %s: %v, want %q", change[1], err, want)
		}
	}
}

func TestConditions(t *testing.T) {
	t.Parallel()
	const done, unmet, unknown = "done", "unmet", "unknown"
	for _, tt := range []struct {
		field  string
		status int
		body   string
		want   string
	}{
		{"unmet: !succeeded", 200, `{"header": {}}`, unmet},
		{"unmet: !succeeded", 200, `{"succeeded": true}`, done},
		{"unmet: !succeeded", 503, `{"header": {}}`, unknown},
		{"unmet: !succeeded", 200, `{"error": "no leader"}`, unknown},
		{"unmet: =false", 200, `false`, unmet},
		{"ok: succeeded=true", 200, `{"count": 1}`, unknown},
		{"ok: [200, 202]", 202, `{"succeeded": true}`, done},
		{"ok: 200", 204, ``, unknown},
	} {
		var value atomic.Value
		var running atomic.Bool
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch body, _ := io.ReadAll(r.Body); {
			case r.Method == http.MethodPost && running.Load():
				w.WriteHeader(tt.status)
				fmt.Fprint(w, tt.body)
			case r.Method == http.MethodPost:
				w.WriteHeader(http.StatusServiceUnavailable)
			case r.Method == http.MethodPut:
				value.Store(r.URL.Path + " " + string(body))
				fmt.Fprint(w, `{"succeeded": true}`)
			default:
				if v, found := strings.CutPrefix(value.Load().(string), r.URL.Path+" "); found {
					fmt.Fprint(w, v)
				}
			}
		}))
		t.Cleanup(server.Close)
		r := store[register.Store](t, start(t, fmt.Sprintf("endpoints: %s\n%s\nregister:\n  read: GET /{key} -> ?\n  write: PUT /{key} {value}\n  cas: POST /{key}/{old} {new}\n", server.URL, tt.field)))
		running.Store(true)
		s, err := r.CAS(t.Context(), 1, 1, 2)
		got := map[bool]string{true: done, false: unmet}[s.Done]
		if err != nil {
			got = unknown
		}
		if got != tt.want || errors.Is(err, history.ErrNotApplied) {
			t.Errorf("%s, answer %d %s: %s (%v), want %s", tt.field, tt.status, tt.body, got, err, tt.want)
		}
	}
}

// TestSetupAndVariants has a server that becomes ready late, and loses the answer to its setup.
func TestSetupAndVariants(t *testing.T) {
	t.Parallel()
	d := &documents{values: map[string]string{}, revisions: map[string]int{}}
	var asked, created, synced atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/health":
			fmt.Fprintf(w, `{"members": [{"up": %t}]}`, asked.Add(1) > 2)
		case r.URL.Path == "/table" && created.Add(1) == 1:
			w.WriteHeader(http.StatusGatewayTimeout)
		case r.URL.Path == "/table":
			w.WriteHeader(http.StatusConflict)
		default:
			if r.URL.Query().Get("sync") == base64.StdEncoding.EncodeToString([]byte(">>>")) {
				synced.Add(1)
			}
			d.ServeHTTP(w, r)
		}
	}))
	defer server.Close()
	text := fmt.Sprintf(inSteps, server.URL) + `ready: GET /health -> members[].up=true
setup: PUT /table
levels: {read: [plain, ">>>"]}
variants:
  read=>>>:
    register: {read: 'GET /{key}?sync={read|base64} -> value|base64'}
`
	if err := ready(t, text, map[string]string{"read": ">>>"}); err != nil || asked.Load() < 3 || created.Load() != 2 || synced.Load() == 0 {
		t.Errorf("%v after %d questions, %d setups, %d reads of the variant", err, asked.Load(), created.Load(), synced.Load())
	}
}
